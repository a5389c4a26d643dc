/*
 * copy/copy_value.c: the fields of text and CSV become values. Nothing here uses the session, so any thread may do it.
 */
#include "copy/copy_int.h"

uint8_t copy_reader_of(const ValueType *t)
{
    switch (t->oid) {
    case OID_INT2: return COPY_READ_I16;
    case OID_INT4: return COPY_READ_I32;
    case OID_INT8: return COPY_READ_I64;
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BPCHAR: return COPY_READ_TEXT;
    default: return COPY_READ_TYPE;
    }
}

/* Digits alone, as nearly always; everything else is type_in's. */
static bool read_digits(Str text, unsigned max, int64_t *out)
{
    const char *p = text.p, *end = p + text.len;
    bool negative = text.len > 1 && *p == '-';
    int64_t v = 0;
    p += negative;
    if (p == end || (size_t)(end - p) > max) {
        return false;
    }
    for (; p < end; p++) {
        unsigned digit = (unsigned)(*p - '0');
        if (digit > 9) {
            return false;
        }
        v = v * 10 + digit;
    }
    *out = negative ? -v : v;
    return true;
}

/* text, varchar(n) and char(n) that is not too long; its encoding was checked with the line's. */
static bool read_text(const ValueType *t, Str text, Vector *v, uint32_t row)
{
    size_t chars = t->typmod >= 4 ? (size_t)t->typmod - 4 : VALUE_BYTES_MAX;
    StrView *out = (StrView *)v->data + row;
    if (text.len > chars) {
        return false;
    }
    size_t pad = t->oid == OID_BPCHAR && t->typmod >= 4 ? chars - utf8_length(text.p, text.len) : 0;
    if (pad == 0) {
        return heap_str(&v->heap, text.p, text.len, out);
    }
    char few[STRVIEW_INLINE];
    size_t len = text.len + pad;
    char *p = len <= sizeof few ? few : heap_bytes(&v->heap, len);
    if (p == NULL || len > VALUE_BYTES_MAX) {
        return false;
    }
    memcpy(p, text.p, text.len);
    memset(p + text.len, ' ', pad);
    *out = strview_make(p, (uint32_t)len);
    return true;
}

static bool read_fast(const CopyColumn *col, Str text, Vector *v, uint32_t row)
{
    int64_t i;
    switch (col->reader) {
    case COPY_READ_I16:
        if (read_digits(text, 4, &i)) {
            ((int16_t *)v->data)[row] = (int16_t)i;
            return true;
        }
        return false;
    case COPY_READ_I32:
        if (read_digits(text, 9, &i)) {
            ((int32_t *)v->data)[row] = (int32_t)i;
            return true;
        }
        return false;
    case COPY_READ_I64:
        if (read_digits(text, 18, &i)) {
            ((int64_t *)v->data)[row] = i;
            return true;
        }
        return false;
    case COPY_READ_TEXT: return read_text(&col->type, text, v, row);
    default: return false;
    }
}

Str copy_forced(const Copy *c, const CopyColumn *col, Str text)
{
    if (text.p == NULL) {
        return col->flags & COPY_FORCE_NOT_NULL ? c->o.null : text;
    }
    return col->flags & COPY_FORCE_NULL && str_eq(text, c->o.null) ? (Str){0} : text;
}

Status copy_read_value(FnCtx *fx, const CopyColumn *col, Str text, Vector *v, uint32_t row)
{
    if (text.p == NULL) {
        vec_set_null(v, row);
        return ST_OK;
    }
    return read_fast(col, text, v, row) ? ST_OK : type_in(fx, &col->type, text, &v->heap, vec_at(v, row));
}
