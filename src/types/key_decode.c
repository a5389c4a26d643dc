/*
 * types/key_decode.c: see key_decode.h. The keys are made in compare.c.
 */
#include "types/key_decode.h"

#include <math.h>

#include "types/numeric/numeric.h"
#include "types/text/collator.h"

KeyForm type_key_form(const ValueType *t)
{
    switch (t->oid) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return KEY_FORM_SIGNED;
    case OID_BOOL:
    case OID_OID: return KEY_FORM_UNSIGNED;
    case OID_UUID: return KEY_FORM_BYTES;
    case OID_FLOAT4:
    case OID_FLOAT8: return KEY_FORM_FLOAT;
    case OID_NUMERIC: return t->phys != P_STR ? KEY_FORM_DECIMAL : KEY_FORM_OPAQUE;
    case OID_TEXT:
    case OID_VARCHAR: return collator_order(t->collator) == NULL ? KEY_FORM_TEXT : KEY_FORM_OPAQUE;
    default: return KEY_FORM_OPAQUE;
    }
}

/* Each of these returns the length of the key, or 0. */

static size_t decode_fixed(KeyForm form, size_t bytes, Str key, uint8_t *out)
{
    if (key.len < bytes) {
        return 0;
    }
    for (size_t i = 0; i < bytes; i++) {
        const uint8_t sign = i == 0 && form == KEY_FORM_SIGNED ? 0x80 : 0;
        out[form == KEY_FORM_BYTES ? i : bytes - 1 - i] = (uint8_t)key.p[i] ^ sign;
    }
    return bytes;
}

static size_t decode_float(const ValueType *t, Str key, void *out)
{
    double value;
    if (key.len < sizeof value) {
        return 0;
    }
    const uint64_t stored = load_be64(key.p), bits = stored >> 63 ? stored ^ UINT64_C(1) << 63 : ~stored;
    memcpy(&value, &bits, sizeof value);
    if (t->oid == OID_FLOAT4) {
        memcpy(out, &(float){(float)value}, sizeof(float));
    } else {
        memcpy(out, &value, sizeof value);
    }
    return value == 0 || isnan(value) ? 0 : sizeof value;
}

static size_t decode_decimal(const ValueType *t, Str key, void *out)
{
    Int128 coefficient = 0;
    const size_t len = num_key_decode_i128(key, t->scale, &coefficient);
    memcpy(out, &coefficient, phys_bytes((PhysType)t->phys));
    return len;
}

static size_t decode_text(Str key, void *out)
{
    const char *end = memchr(key.p, 0, key.len);
    if (end == NULL) {
        return 0;
    }
    const StrView view = strview_make(key.p, (uint32_t)(end - key.p));
    memcpy(out, &view, sizeof view);
    return (size_t)view.len + 1;
}

bool type_key_decode(const ValueType *t, KeyForm form, Str *io_key, void *out)
{
    ASSERT(form != KEY_FORM_OPAQUE);
    size_t len;
    switch (form) {
    case KEY_FORM_FLOAT: len = decode_float(t, *io_key, out); break;
    case KEY_FORM_DECIMAL: len = decode_decimal(t, *io_key, out); break;
    case KEY_FORM_TEXT: len = decode_text(*io_key, out); break;
    default: len = decode_fixed(form, phys_bytes((PhysType)t->phys), *io_key, out); break;
    }
    *io_key = (Str){io_key->p + len, io_key->len - len};
    return len > 0;
}
