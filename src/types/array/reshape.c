/*
 * types/array/reshape.c: see reshape.h.
 */
#include "types/array/reshape.h"

#include "base/try.h"
#include "base/work.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/array/record.h"

static Status reshape_array(FnCtx *fx, const RecordReshape *change, const ValueType *t, const StrView *value,
                            Arena *heap, StrView *out)
{
    ValueType element = value_type_of(OID_RECORD);
    ArrayBuilder b;
    ArrayView a;
    TRY(record_element_type(fx, t, &element));
    array_view(value, &a);
    array_builder_init(&b, fx->arena, a.elem);
    for (uint32_t i = 0; i < a.n; i++) {
        StrView old, now;
        const bool is_null = array_is_null(&a, i);
        if (!is_null) {
            array_element(&a, i, &old);
            TRY(record_reshape(fx, change, &element, &old, fx->arena, &now));
        }
        TRY(array_builder_add(&b, is_null ? NULL : &now, false) ? ST_OK : ctx_nomem(fx->cx, sizeof now));
    }
    return array_builder_finish_dims(&b, fx->cx, a.ndim, a.dims, a.lower, heap, out);
}

static Status put_fields(FnCtx *fx, const RecordReshape *change, const ValueType *t, const StrView *value, StrBuf *out)
{
    RecordWalk walk = record_walk(value);
    RecordFields fields = {0};
    TRY(record_type_fields(fx, t, &fields));
    record_begin(fields.n, false, out);
    for (uint32_t i = 0; i < fields.n; i++) {
        const ValueType *declared = &fields.types[i];
        RecordField field = {.is_null = true};
        StrView inner;
        if (t->domain == change->type && i == change->removed) {
            (void)record_next(&walk, &field);
        }
        if (!record_next(&walk, &field) || field.is_null) {
            record_put(declared, NULL, NULL, out);
        } else if (field.type.oid != declared->oid) {
            return err_set(fx->cx->err, ST_DATATYPE_MISMATCH, "attribute %u of a stored record has the wrong type",
                           i + 1);
        } else if (type_is_composite_or_array(declared)) {
            TRY(record_reshape(fx, change, declared, (const StrView *)(const void *)field.value, fx->arena, &inner));
            record_put(&field.type, NULL, &inner, out);
        } else {
            record_put(&field.type, NULL, field.value, out);
        }
    }
    return ST_OK;
}

Status record_reshape(FnCtx *fx, const RecordReshape *change, const ValueType *t, const StrView *value, Arena *heap,
                      StrView *out_value)
{
    StrBuf record;
    ASSERT(type_holds_records(t->oid));
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_work(fx->cx, value->len)
                                      : err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    if (t->oid != OID_RECORD) {
        return reshape_array(fx, change, t, value, heap, out_value);
    }
    strbuf_init(&record, fx->cx->budget);
    Status st = put_fields(fx, change, t, value, &record);
    if (st == ST_OK && (record.failed || !heap_str(heap, record.p, record.len, out_value))) {
        st = ctx_nomem(fx->cx, record.len);
    }
    strbuf_done(&record);
    return st;
}
