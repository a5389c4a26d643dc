/*
 * access/encoded/symbol.h: string compression that replaces frequent substrings (symbols) of 1 to 8 bytes with one-byte
 * codes.
 *
 * After Boncz, Neumann and Leis, "FSST: Fast Random Access String Compression", VLDB 2020, but without an escape code:
 * every byte that occurs in the strings is a symbol too. So expansion has no branch, and any sequence of codes is
 * valid.
 */
#ifndef RDB_ACCESS_ENCODED_SYMBOL_H
#define RDB_ACCESS_ENCODED_SYMBOL_H

#include "base/ctx.h"
#include "base/str.h"

enum { SYMBOL_CODES = 256, SYMBOL_BYTES_MAX = 8 };

typedef struct SymbolTable {
    uint8_t bytes[SYMBOL_CODES][SYMBOL_BYTES_MAX]; /* padded with zeros */
    uint8_t last[SYMBOL_CODES];                    /* the length less one */
} SymbolTable;
STATIC_ASSERT(sizeof(SymbolTable) == 2304, "on-disk format");

/* Strings that follow one another: string i has the bytes from starts[i] to starts[i + 1], and starts[0] is 0. */
typedef struct SymbolStrings {
    const uint8_t *bytes; /* followed by SYMBOL_BYTES_MAX readable ones */
    const uint32_t *starts;
    uint32_t n;
} SymbolStrings;

/*
 * Trains a symbol table on the strings, which must not all be empty, and compresses them with it. The table and the
 * codes are allocated in `arena`. *out_table is NULL if the codes would take more than `bytes_max` bytes, or if a
 * sample predicts that. Fails only with ST_OUT_OF_MEMORY.
 */
STATUS symbol_compress(Ctx *cx, Arena *arena, const SymbolStrings *strings, size_t bytes_max,
                       const SymbolTable **out_table, SymbolStrings *out_codes);

/* Returns whether no symbol of the table is longer than SYMBOL_BYTES_MAX. The functions below rely on that. */
bool symbol_table_is_valid(const SymbolTable *table);

/* Decompresses `n` codes into `out`, which has room for n * SYMBOL_BYTES_MAX bytes. Returns the length of the text. */
size_t symbol_expand(const SymbolTable *table, const uint8_t *codes, size_t n, char *out);

/*
 * Decompresses `n` codes into `out`, faster than symbol_expand, given in `places` the offset at which each symbol
 * begins and the one at which the last ends. It loads and ignores seven further offsets.
 */
void symbol_expand_at(const SymbolTable *table, const uint8_t *codes, size_t n, const uint16_t *places, char *out);

#endif
