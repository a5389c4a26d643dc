/*
 * access/encoded/symbol_expand.c: codes to text. Each code stores 8 bytes, and the next one overwrites what was too much.
 */
#include "access/encoded/symbol.h"

bool symbol_table_is_valid(const SymbolTable *table)
{
    uint64_t all = 0;
    for (unsigned i = 0; i < SYMBOL_CODES; i += 8) {
        all |= load_u64(table->last + i);
    }
    return (all & ~UINT64_C(0x0707070707070707)) == 0;
}

size_t symbol_expand(const SymbolTable *table, const uint8_t *codes, size_t n, char *out)
{
    size_t at = 0;
    for (size_t i = 0; i < n; i++) {
        const size_t code = codes[i];
        memcpy(out + at, table->bytes[code], SYMBOL_BYTES_MAX);
        at += table->last[code] + (size_t)1;
    }
    return at;
}

void symbol_expand_placed(const SymbolTable *table, const uint8_t *codes, size_t n, char *out, uint16_t *out_places)
{
    ASSERT(n * SYMBOL_BYTES_MAX <= UINT16_MAX);
    size_t at = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < n; i++) {
        const size_t code = codes[i];
        const size_t len = table->last[code] + (size_t)1;
        memcpy(out + at, table->bytes[code], SYMBOL_BYTES_MAX);
        out_places[i] = (uint16_t)at;
        at += len;
    }
    out_places[n] = (uint16_t)at;
}
