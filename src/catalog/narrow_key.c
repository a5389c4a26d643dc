/*
 * catalog/narrow_key.c: see narrow_key.h.
 */
#include "catalog/narrow_key.h"

static void put_big_endian(StrBuf *out, uint64_t number, unsigned bytes)
{
    while (bytes-- > 0) {
        strbuf_putc(out, (char)(number >> (8 * bytes)));
    }
}

void narrow_key_append_start(StrBuf *out)
{
    put_big_endian(out, KEY_ESCAPE, 2);
}

void narrow_key_append(const CatKeyColumn *c, const HeapValue *value, StrBuf *out)
{
    ASSERT((c->narrow_bytes == 2 || c->narrow_bytes == 4) && (c->type.phys == P_I32 || c->type.phys == P_I64));
    const int64_t given = c->type.phys == P_I32 ? (int32_t)value->u32 : value->i64;
    const int64_t number = c->desc ? ~given : given, limit = INT64_C(1) << (8 * c->narrow_bytes - 1);
    if (number < -limit) {
        narrow_key_append_start(out);
    } else if (number < limit) {
        strbuf_putc(out, 1);
        put_big_endian(out, (uint64_t)(number + limit), c->narrow_bytes);
        return;
    } else {
        strbuf_putc(out, 1);
        put_big_endian(out, UINT64_MAX, c->narrow_bytes + 1U);
    }
    put_big_endian(out, (uint64_t)number, sizeof number); /* all on one side have the same sign */
}

size_t narrow_key_decode(const CatKeyColumn *c, const uint8_t *key, size_t len, HeapValue *out)
{
    ASSERT(len > 0 && (c->narrow_bytes == 2 || c->narrow_bytes == 4));
    const size_t head = key[0] == 1 ? 1U + c->narrow_bytes : 1;
    const bool is_wide = len > head && key[head] == KEY_ESCAPE;
    const size_t end = is_wide ? head + 1 + sizeof(uint64_t) : head;
    if (end > len) {
        return 0;
    }
    uint64_t number = 0;
    for (size_t i = is_wide ? head + 1 : 1; i < end; i++) {
        number = number << 8 | key[i];
    }
    number -= is_wide ? 0 : UINT64_C(1) << (8 * c->narrow_bytes - 1);
    *out = end == 1 ? heap_null() : heap_i64((int64_t)(c->desc ? ~number : number));
    return end;
}
