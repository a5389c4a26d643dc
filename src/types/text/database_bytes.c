/*
 * types/text/database_bytes.c: see database_bytes.h.
 */
#include "types/text/database_bytes.h"

#include "base/try.h"
#include "base/work.h"
#include "types/text/encoding.h"

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_NAME;
}

Status text_to_database_bytes(Ctx *cx, const ByteEncoding *e, Arena *arena, Str *io_text)
{
    if (e == NULL || ascii_prefix(*io_text) == io_text->len) {
        return ST_OK;
    }
    char *bytes = arena_alloc(arena, io_text->len + 1);
    if (bytes == NULL) {
        return ctx_nomem(cx, io_text->len);
    }
    *io_text = (Str){bytes, byte_encoding_encode(e, *io_text, bytes)};
    bytes[io_text->len] = '\0';
    return ctx_work(cx, io_text->len);
}

Status text_from_database_bytes(Ctx *cx, const ByteEncoding *e, Arena *arena, Str *io_bytes)
{
    if (e == NULL || ascii_prefix(*io_bytes) == io_bytes->len) {
        return ST_OK;
    }
    const size_t len = byte_encoding_decode(e, *io_bytes, NULL);
    if (len > VALUE_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "string is too long");
    }
    char *text = arena_alloc(arena, len + 1);
    if (text == NULL) {
        return ctx_nomem(cx, len);
    }
    *io_bytes = (Str){text, byte_encoding_decode(e, *io_bytes, text)};
    text[len] = '\0';
    return ctx_work(cx, len);
}

/* ---- kernels ---- */

/* Makes `io_vector`, a copy of an argument that shares its values, refer to their bytes instead. */
static Status encode_argument(FnCtx *fx, const uint16_t *sel, uint32_t n, Vector *io_vector)
{
    const bool is_constant = io_vector->kind == VEC_CONSTANT;
    const uint32_t rows = is_constant ? 1 : sel_bound(sel, n);
    StrView *encoded = ARENA_ARRAY(fx->arena, StrView, rows);
    if (encoded == NULL) {
        return ctx_nomem(fx->cx, rows * sizeof *encoded);
    }
    for (uint32_t i = 0; i < (is_constant ? 1 : n); i++) {
        const uint32_t row = is_constant ? 0 : sel_row(sel, i);
        Str text = vec_is_null(io_vector, row) ? STR_LIT("") : strview_str(vec_at(io_vector, row));
        TRY(text_to_database_bytes(fx->cx, fn_encoding(fx), fx->arena, &text));
        encoded[row] = strview_make(text.p, (uint32_t)text.len);
    }
    io_vector->data = encoded;
    return ST_OK;
}

static Status decode_results(FnCtx *fx, const uint16_t *sel, uint32_t n, Vector *io_results)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (vec_is_null(io_results, row)) {
            continue;
        }
        StrView *result = vec_at(io_results, row);
        const StrView bytes = *result;
        Str text = strview_str(&bytes);
        TRY(text_from_database_bytes(fx->cx, fn_encoding(fx), &io_results->heap, &text));
        *result = strview_make(text.p, (uint32_t)text.len);
    }
    return ST_OK;
}

Status run_on_database_bytes(FnKernel *kernel, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                             Vector *out)
{
    const FnCall *call = fx->call;
    Vector encoded[FN_CALL_ARGS];
    const Vector *given[FN_CALL_ARGS] = {0};
    ASSERT(call->nargs <= FN_CALL_ARGS && fn_encoding(fx) != NULL);
    for (unsigned i = 0; i < call->nargs; i++) {
        given[i] = args[i];
        if (is_text(call->args[i].oid)) {
            encoded[i] = *args[i];
            TRY(encode_argument(fx, sel, n, &encoded[i]));
            given[i] = &encoded[i];
        }
    }
    TRY(kernel(fx, given, sel, n, out));
    return is_text(call->result.oid) ? decode_results(fx, sel, n, out) : ST_OK;
}

/* ---- values from outside ---- */

Status json_check_escape(const FnCtx *fx, uint32_t point)
{
    const ByteEncoding *e = fn_encoding(fx);
    if (LIKELY(e == NULL) || byte_encoding_check_escape(e, point, NULL) == ST_OK) {
        return ST_OK;
    }
    const Status st = err_set(fx->cx->err, ST_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
    err_detail(fx->cx->err, "Unicode escape value could not be translated to the server's encoding %s.",
               encoding_name(byte_encoding_id(e)));
    return st;
}

static Status check_value(FnCtx *fx, const ValueType *t, const StrView *value, StrBuf *scratch)
{
    Str text = strview_str(value);
    if (!is_text(t->oid)) {
        strbuf_reset(scratch);
        TRY(type_out(fx, t, value, scratch));
        if (scratch->failed) {
            return ctx_nomem(fx->cx, scratch->len);
        }
        text = strbuf_str(scratch);
    }
    TRY(byte_encoding_check(fn_encoding(fx), text, fx->cx->err));
    return ctx_work(fx->cx, text.len);
}

Status vector_check_encoding(FnCtx *fx, const ValueType *t, const Vector *v, const uint16_t *sel, uint32_t n)
{
    if (fn_encoding(fx) == NULL || t->phys != P_STR || t->oid == OID_BYTEA || t->oid == OID_NUMERIC) {
        return ST_OK;
    }
    Status st = ST_OK;
    StrBuf scratch;
    strbuf_init(&scratch, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const uint32_t row = sel_row(sel, i);
        if (!vec_is_null(v, row)) {
            st = check_value(fx, t, vec_at(v, row), &scratch);
        }
    }
    strbuf_done(&scratch);
    return st;
}
