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

/*
 * Places are loaded a group ahead of their use. Where a load may not pass a store whose address is unknown, as on hosts that disable
 * speculative store bypass, each store would otherwise wait for the load before it.
 */
void symbol_expand_at(const SymbolTable *table, const uint8_t *codes, size_t n, const uint16_t *places, char *out)
{
    size_t done = 0;
    uint64_t ahead[2] = {load_u64(places), load_u64(places + 4)};
    for (; done + 8 <= n; done += 8) {
        const uint64_t group[2] = {ahead[0], ahead[1]};
        ahead[0] = load_u64(places + done + 8);
        ahead[1] = load_u64(places + done + 12);
#pragma GCC unroll 8
        for (size_t i = 0; i < 8; i++) {
            memcpy(out + (uint16_t)(group[i / 4] >> (i % 4 * 16)), table->bytes[codes[done + i]], SYMBOL_BYTES_MAX);
        }
    }
    (void)symbol_expand(table, codes + done, n - done, out + places[done]);
}
