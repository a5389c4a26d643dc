/*
 * access/encoded/symbol.h: strings as one-byte codes for symbols of 1 to 8 bytes.
 *
 * After Boncz, Neumann and Leis, "FSST: Fast Random Access String Compression", VLDB 2020, but without an escape code: every byte
 * that occurs in the strings is a symbol too. So expansion has no branch, and any sequence of codes is valid.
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
 * Finds a table for the strings and gives their codes, all in `arena`. *out_table is NULL if the codes would take more than
 * `bytes_max`, or a sample says so. ST_OUT_OF_MEMORY.
 */
STATUS symbol_compress(Ctx *cx, Arena *arena, const SymbolStrings *strings, size_t bytes_max,
                       const SymbolTable **out_table, SymbolStrings *out_codes);

/* No symbol is longer than SYMBOL_BYTES_MAX. The functions below rely on it. */
bool symbol_table_is_valid(const SymbolTable *table);
/* `out` has room for n * SYMBOL_BYTES_MAX bytes. Returns the length of the text. */
size_t symbol_expand(const SymbolTable *table, const uint8_t *codes, size_t n, char *out);
/* The same, faster, given where each symbol begins and where the last one ends. Seven more places are loaded and ignored. */
void symbol_expand_at(const SymbolTable *table, const uint8_t *codes, size_t n, const uint16_t *places, char *out);

#endif
