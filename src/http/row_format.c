/*
 * http/row_format.c: what the formats share.
 */
#include "http/row_format.h"

#include "base/try.h"

const char *row_column_name(const RowWriter *w, uint32_t column)
{
    const char *name = w->columns->v[column].name;
    return name != NULL ? name : "?column?";
}

Status row_text(RowWriter *w, const Chunk *chunk, uint32_t row, uint32_t column, Str *out_text)
{
    const Vector *v = &chunk->columns[column];
    const ValueType *type = &w->columns->v[column].type;
    if (vec_is_null(v, row)) {
        *out_text = (Str){0};
        return ST_OK;
    }
    if (type->oid == OID_TEXT || type->oid == OID_VARCHAR || type->oid == OID_BPCHAR || type->oid == OID_JSON) {
        *out_text = strview_str(vec_at(v, row));
        return ST_OK;
    }
    strbuf_reset(w->text);
    TRY(type_out(&w->fx, type, vec_at(v, row), w->text));
    *out_text = strbuf_str(w->text);
    return w->text->failed ? ctx_nomem(w->fx.cx, w->text->len) : ST_OK;
}
