/*
 * types/extensions/row.c: runs kernels that are written for one row, and has the kernels that all types of extensions
 * share: input, output and comparison by their TypeOps.
 */
#include "types/extensions/row.h"

#include "types/ops.h"

static Status store_result(RowCall *r, Vector *out, uint32_t row)
{
    if (r->is_null) {
        vec_set_null(out, row);
        return ST_OK;
    }
    if (out->phys != P_STR) {
        memcpy(vec_at(out, row), &r->value, phys_bytes((PhysType)out->phys));
        return ST_OK;
    }
    if (r->text.len > VALUE_BYTES_MAX) {
        return err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "requested length too large");
    }
    if (r->text.failed || !heap_str(&out->heap, r->text.p, r->text.len, vec_at(out, row))) {
        return ctx_nomem(r->cx, r->text.len);
    }
    return ctx_work(r->cx, r->text.len);
}

Status row_run(RowFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    RowCall r = {.fx = fx, .cx = fx->cx, .arena = fx->arena, .n_args = fx->call->nargs};
    Status st = ST_OK;
    ASSERT(r.n_args <= FN_CALL_ARGS && r.arena != &out->heap);
    strbuf_init(&r.text, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(r.arena);
        for (unsigned k = 0; k < r.n_args; k++) {
            r.args[k] = vec_is_null(args[k], row) ? NULL : vec_at(args[k], row);
        }
        r.is_null = false;
        strbuf_reset(&r.text);
        st = fn(&r);
        st = st == ST_OK ? store_result(&r, out, row) : st;
        st = st == ST_OK ? ST_OK : fn_fail(fx, row, st);
        arena_rewind(r.arena, mark);
    }
    strbuf_done(&r.text);
    return st;
}

Status row_give_array(RowCall *r, ArrayBuilder *b)
{
    StrView array;
    TRY(array_builder_finish(b, r->cx, r->arena, &array));
    return row_give(r, strview_str(&array));
}

void *row_alloc(RowCall *r, size_t n, size_t item_bytes)
{
    void *p = arena_alloc(r->arena, n * item_bytes);
    if (p == NULL) {
        (void)ctx_nomem(r->cx, n * item_bytes);
    }
    return p;
}

Str array_string(const ArrayView *array, uint32_t i)
{
    ASSERT(array->elem_phys == P_STR && i < array->n);
    if (array_is_null(array, i)) {
        return (Str){NULL, 0};
    }
    const char *ends = array->values;
    const uint32_t from = i == 0 ? 0 : load_u32(ends + (size_t)(i - 1) * sizeof(uint32_t));
    return (Str){array->bytes + from, load_u32(ends + (size_t)i * sizeof(uint32_t)) - from};
}

Status array_add_string(Ctx *cx, ArrayBuilder *b, Str s)
{
    const StrView view = strview_make(s.p != NULL ? s.p : "", (uint32_t)s.len);
    return array_builder_add(b, s.p != NULL ? &view : NULL, true) ? ctx_work(cx, s.len + 1) : ctx_nomem(cx, s.len);
}

/* ---- kernels of all types ---- */

KERNEL1(k_in, StrView, StrView, FAIL_IF(type_in(fx, &fx->call->result, strview_str(&a), &out->heap, &r));)

ROW_FN(out)
{
    return type_out(r->fx, &r->fx->call->args[0], r->args[0], &r->text);
}

ROW_FN(send)
{
    return type_send(r->fx, &r->fx->call->args[0], r->args[0], &r->text);
}

static int compare(const FnCtx *fx, const StrView *a, const StrView *b)
{
    const ValueType *t = &fx->call->args[0];
    const int order = type_ops(t->oid)->compare(t, a, b);
    return (order > 0) - (order < 0);
}

static uint64_t hash(const FnCtx *fx, const StrView *v)
{
    const ValueType *t = &fx->call->args[0];
    return type_ops(t->oid)->hash(t, v);
}

KERNEL2(k_eq, StrView, StrView, uint8_t, r = compare(fx, &a, &b) == 0;)
KERNEL2(k_ne, StrView, StrView, uint8_t, r = compare(fx, &a, &b) != 0;)
KERNEL2(k_lt, StrView, StrView, uint8_t, r = compare(fx, &a, &b) < 0;)
KERNEL2(k_le, StrView, StrView, uint8_t, r = compare(fx, &a, &b) <= 0;)
KERNEL2(k_gt, StrView, StrView, uint8_t, r = compare(fx, &a, &b) > 0;)
KERNEL2(k_ge, StrView, StrView, uint8_t, r = compare(fx, &a, &b) >= 0;)
KERNEL2(k_cmp, StrView, StrView, int32_t, r = compare(fx, &a, &b);)
KERNEL2(k_smaller, StrView, StrView, StrView, r = compare(fx, &a, &b) < 0 ? a : b;)
KERNEL2(k_larger, StrView, StrView, StrView, r = compare(fx, &a, &b) > 0 ? a : b;)
KERNEL1(k_hash, StrView, int32_t, r = (int32_t)hash(fx, &a);)
KERNEL1(k_same, StrView, StrView, r = a;)

KERNEL_LIST(extension_kernel_list, K("extension_in", k_in), K("extension_out", k_out), K("extension_send", k_send),
            K("extension_eq", k_eq), K("extension_ne", k_ne), K("extension_lt", k_lt), K("extension_le", k_le),
            K("extension_gt", k_gt), K("extension_ge", k_ge), K("extension_cmp", k_cmp),
            K("extension_smaller", k_smaller), K("extension_larger", k_larger), K("extension_hash", k_hash),
            K("extension_same", k_same))
