/*
 * types/key_extent.c: see key_extent.h. The keys are made in compare.c.
 */
#include "types/key_extent.h"

#include "types/key_decode.h"
#include "types/numeric/key_length.h"
#include "types/text/collator.h"

/* A deterministic collation of ICU has the text behind its sort key. */
static uint8_t zeros_of_text(const Collator *c)
{
    return collator_sorts_by_icu(c) && c->deterministic ? 2 : 1;
}

KeyExtent type_key_extent(const ValueType *t)
{
    switch (t->oid) {
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_NAME:
    case OID_BPCHAR: return (KeyExtent){KEY_END_ZEROS, zeros_of_text(collator_order(t->collator))};
    case OID_FLOAT4:
    case OID_FLOAT8: return (KeyExtent){KEY_END_FIXED, sizeof(double)};
    case OID_INTERVAL: return (KeyExtent){KEY_END_FIXED, 2 * sizeof(uint64_t)};
    case OID_NUMERIC: return (KeyExtent){KEY_END_NUMERIC, 0};
    case OID_BYTEA: return (KeyExtent){KEY_END_BYTEA, 0};
    default: break;
    }
    const KeyForm form = type_key_form(t);
    if (form == KEY_FORM_SIGNED || form == KEY_FORM_UNSIGNED || form == KEY_FORM_BYTES) {
        return (KeyExtent){KEY_END_FIXED, (uint8_t)phys_bytes((PhysType)t->phys)};
    }
    return type_is_enum(t->oid) ? (KeyExtent){KEY_END_ZEROS, 1} : (KeyExtent){KEY_END_UNKNOWN, 0};
}

/* The offset behind the next such byte; 0: there is none. */
static size_t behind(Str bytes, size_t from, uint8_t byte)
{
    const char *found = memchr(bytes.p + from, byte, bytes.len - from);
    return found != NULL ? (size_t)(found - bytes.p) + 1 : 0;
}

/* A zero byte of the value is followed by FF, and the final one by 01. */
static size_t bytea_length(Str bytes, uint8_t flip)
{
    for (size_t at = behind(bytes, 0, flip); at > 0 && at < bytes.len; at = behind(bytes, at + 1, flip)) {
        if (((uint8_t)bytes.p[at] ^ flip) == 1) {
            return at + 1;
        }
    }
    return 0;
}

size_t type_key_length(KeyExtent extent, Str bytes, bool is_complemented)
{
    const uint8_t flip = is_complemented ? 0xff : 0;
    switch (extent.end) {
    case KEY_END_FIXED: return extent.count <= bytes.len ? extent.count : 0;
    case KEY_END_NUMERIC: return num_key_length(bytes, flip);
    case KEY_END_BYTEA: return bytea_length(bytes, flip);
    default: break;
    }
    ASSERT(extent.end == KEY_END_ZEROS && extent.count <= 2);
    const size_t first = behind(bytes, 0, flip);
    return extent.count == 2 ? behind(bytes, first, flip) : first;
}
