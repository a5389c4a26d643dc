/*
 * types/array/reshape.c: see reshape.h.
 */
#include "types/array/reshape.h"

#include "base/try.h"
#include "base/work.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/array/record.h"

bool layout_has_changed(LayoutChange change)
{
    const RecordLayout *was = change.was, *now = change.now;
    if (was == NULL || now == NULL || was == now) {
        return false;
    }
    bool has = was->n != now->n;
    for (uint32_t i = 0; !has && i < was->n; i++) {
        has = was->attnums[i] != now->attnums[i] || type_declared(&was->types[i]) != type_declared(&now->types[i]) ||
              layout_has_changed((LayoutChange){was->inner[i], now->inner[i]});
    }
    return has;
}

uint32_t layout_field(const RecordLayout *layout, int16_t attnum)
{
    for (uint32_t i = 0; i < layout->n; i++) {
        if (layout->attnums[i] == attnum) {
            return i;
        }
    }
    return RESHAPE_NO_FIELD;
}

static Status reshape_array(Ctx *cx, LayoutChange change, const StrView *value, Arena *heap, StrView *out)
{
    ArrayBuilder b;
    ArrayView a;
    array_view(value, &a);
    array_builder_init(&b, cx->arena, a.elem);
    for (uint32_t i = 0; i < a.n; i++) {
        StrView old, now;
        const bool is_null = array_is_null(&a, i);
        if (!is_null) {
            array_element(&a, i, &old);
            TRY(record_reshape(cx, change, OID_RECORD, &old, cx->arena, &now));
        }
        TRY(array_builder_add(&b, is_null ? NULL : &now, false) ? ST_OK : ctx_nomem(cx, sizeof now));
    }
    return array_builder_finish_dims(&b, cx, a.ndim, a.dims, a.lower, heap, out);
}

static Status put_fields(Ctx *cx, LayoutChange change, const StrView *value, StrBuf *out)
{
    const RecordLayout *was = change.was, *now = change.now;
    RecordWalk walk = record_walk(value);
    record_begin(now->n, false, out);
    for (uint32_t i = 0, next = 0; i < now->n; i++) {
        const ValueType *declared = &now->types[i];
        RecordField field = {.is_null = true};
        bool is_there = false;
        for (; next < was->n && !is_there && was->attnums[next] <= now->attnums[i]; next++) {
            is_there = record_next(&walk, &field) && was->attnums[next] == now->attnums[i];
        }
        if (!is_there || field.is_null) {
            record_put(declared, NULL, NULL, out);
        } else if (field.type.oid != declared->oid || was->types[next - 1].domain != declared->domain) {
            return err_set(cx->err, ST_DATATYPE_MISMATCH, "attribute %u of a record has changed its type", i + 1);
        } else if (now->inner[i] != NULL && was->inner[next - 1] != NULL) {
            StrView inner;
            TRY(record_reshape(cx, (LayoutChange){was->inner[next - 1], now->inner[i]}, declared->oid,
                               (const StrView *)(const void *)field.value, cx->arena, &inner));
            record_put(&field.type, NULL, &inner, out);
        } else {
            record_put(&field.type, NULL, field.value, out);
        }
    }
    return ST_OK;
}

Status record_reshape(Ctx *cx, LayoutChange change, Oid type, const StrView *value, Arena *heap, StrView *out_value)
{
    StrBuf record;
    ASSERT(type_holds_records(type));
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_work(cx, value->len) : err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    if (type != OID_RECORD) {
        return reshape_array(cx, change, value, heap, out_value);
    }
    strbuf_init(&record, cx->budget);
    Status st = put_fields(cx, change, value, &record);
    if (st == ST_OK && (record.failed || !heap_str(heap, record.p, record.len, out_value))) {
        st = ctx_nomem(cx, record.len);
    }
    strbuf_done(&record);
    return st;
}
