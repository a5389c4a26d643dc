/*
 * types/json/json_make.c: objects out of arrays of text; json without its nulls.
 */
#include "base/try.h"
#include "base/work.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/heap_text.h"
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"

/* ---- json_object ---- */

static Status bad_dimensions(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
}

static Status put_pair(FnCtx *fx, const ArrayView *keys, uint32_t key, const ArrayView *values, uint32_t value,
                       StrBuf *sb)
{
    StrView v;
    if (array_is_null(keys, key)) {
        return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key");
    }
    strbuf_puts(sb, sb->len > 1 ? ", " : "");
    array_element(keys, key, &v);
    json_put_string(strview_str(&v), sb);
    strbuf_puts(sb, " : ");
    if (array_is_null(values, value)) {
        strbuf_puts(sb, "null");
    } else {
        array_element(values, value, &v);
        json_put_string(strview_str(&v), sb);
    }
    return ctx_work(fx->cx, v.len + 32);
}

/* {key,value,...}, or {{key,value},...}. */
static Status object_of_pairs(FnCtx *fx, const ArrayView *a, StrBuf *sb)
{
    Status st = ST_OK;
    if (a->ndim == 1 && a->n % 2 != 0) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "array must have even number of elements");
    }
    if (a->ndim == 2 && a->dims[1] != 2) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "array must have two columns");
    }
    if (a->ndim > 2) {
        return bad_dimensions(fx);
    }
    strbuf_putc(sb, '{');
    for (uint32_t i = 0; st == ST_OK && i < a->n; i += 2) {
        st = put_pair(fx, a, i, a, i + 1, sb);
    }
    strbuf_putc(sb, '}');
    return st;
}

static Status object_of_two(FnCtx *fx, const ArrayView *keys, const ArrayView *values, StrBuf *sb)
{
    Status st = ST_OK;
    if (keys->ndim > 1 || keys->ndim != values->ndim) {
        return bad_dimensions(fx);
    }
    if (keys->n != values->n) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "mismatched array dimensions");
    }
    strbuf_putc(sb, '{');
    for (uint32_t i = 0; st == ST_OK && i < keys->n; i++) {
        st = put_pair(fx, keys, i, values, i, sb);
    }
    strbuf_putc(sb, '}');
    return st;
}

static Status give(FnCtx *fx, Status st, StrBuf *sb, Vector *out, uint32_t row)
{
    if (st == ST_OK && !sb->failed && fx->call->result.oid == OID_JSONB) {
        st = jsonb_parse_into(fx, strbuf_str(sb), &out->heap, vec_at(out, row));
    } else if (st == ST_OK && !heap_take_text(&out->heap, sb, vec_at(out, row))) {
        st = ctx_nomem(fx->cx, sb->len);
    }
    strbuf_done(sb);
    return st;
}

KERNEL_FN(k_object)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView a;
        StrBuf sb;
        strbuf_init(&sb, fx->cx->budget);
        array_view(vec_at(args[0], row), &a);
        FAIL_IF(give(fx, object_of_pairs(fx, &a, &sb), &sb, out, row));
    }
    return ST_OK;
}

KERNEL_FN(k_object_two)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView keys, values;
        StrBuf sb;
        strbuf_init(&sb, fx->cx->budget);
        array_view(vec_at(args[0], row), &keys);
        array_view(vec_at(args[1], row), &values);
        FAIL_IF(give(fx, object_of_two(fx, &keys, &values, &sb), &sb, out, row));
    }
    return ST_OK;
}

/* ---- json_strip_nulls ---- */

typedef struct Strip {
    FnCtx *fx;
    StrBuf *out;
    bool object, in_arrays;
    uint32_t n; /* members written */
    Status status;
} Strip;

static Status strip(FnCtx *fx, Str text, bool in_arrays, StrBuf *out);

static void strip_member(void *arg, const JsonMember *m)
{
    Strip *s = arg;
    if (s->status != ST_OK || ((s->object || s->in_arrays) && json_first(m->value) == 'n')) {
        return;
    }
    strbuf_puts(s->out, s->n++ > 0 ? "," : "");
    if (s->object) {
        json_put_again(m->name, s->out);
        strbuf_putc(s->out, ':');
    }
    s->status = strip(s->fx, m->value, s->in_arrays, s->out);
}

static Status strip(FnCtx *fx, Str text, bool in_arrays, StrBuf *out)
{
    char first = json_first(text);
    if (first != '{' && first != '[') {
        text = json_trim(text);
        if (first == '"') {
            json_put_again(text, out);
        } else {
            strbuf_append(out, text.p, text.len);
        }
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_work(fx->cx, 64));
    Strip s = {.fx = fx, .out = out, .object = first == '{', .in_arrays = in_arrays};
    strbuf_putc(out, first);
    Status st = json_members(fx->cx, text, strip_member, &s);
    strbuf_putc(out, first == '{' ? '}' : ']');
    return st == ST_OK ? s.status : st;
}

KERNEL_FN(k_strip_nulls)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        FAIL_IF(json_check_escapes(fx, strview_str(vec_at(args[0], row))));
        StrBuf sb;
        strbuf_init(&sb, fx->cx->budget);
        const bool in_arrays = fx->call->nargs > 1 && *(const uint8_t *)vec_at(args[1], row) != 0;
        FAIL_IF(give(fx, strip(fx, strview_str(vec_at(args[0], row)), in_arrays, &sb), &sb, out, row));
    }
    return ST_OK;
}

KERNEL_LIST(json_make_kernel_list, K("json_object", k_object), K("json_object_two_arg", k_object_two),
            K("jsonb_object", k_object), K("jsonb_object_two_arg", k_object_two), K("json_strip_nulls", k_strip_nulls))
