/*
 * types/text/text_replace.c: functions that look for strings in strings: replacing and splitting.
 */
#include "types/array/array.h"
#include "types/text/text_part.h"

/* ---- replacing ---- */

static Status replace(FnCtx *fx, Arena *heap, const StrView *v, Str from, Str to, StrView *out)
{
    Str s = strview_str(v);
    size_t hits = 0;
    for (Str rest = s; from.len > 0;) {
        int64_t at;
        Status st = text_find(fx->cx, rest, from, &at);
        if (st != ST_OK) {
            return st;
        }
        if (at < 0) {
            break;
        }
        hits++;
        rest.p += (size_t)at + from.len;
        rest.len -= (size_t)at + from.len;
    }
    if (hits == 0) {
        *out = *v;
        return ST_OK;
    }
    if (to.len > 0 && hits > VALUE_BYTES_MAX / to.len) {
        return too_long(fx);
    }
    size_t len = s.len - hits * from.len + hits * to.len;
    char *p = len <= VALUE_BYTES_MAX ? heap_bytes(heap, len) : NULL;
    if (p == NULL) {
        return len > VALUE_BYTES_MAX ? too_long(fx) : ctx_nomem(fx->cx, len);
    }
    char *w = p;
    for (size_t i = 0; i < hits; i++) {
        int64_t at;
        Status st = text_find(fx->cx, s, from, &at);
        st = st != ST_OK ? st : text_copy(fx->cx, w, (Str){s.p, (size_t)at});
        st = st != ST_OK ? st : text_copy(fx->cx, w + at, to);
        if (st != ST_OK) {
            return st;
        }
        w += (size_t)at + to.len;
        s.p += (size_t)at + from.len;
        s.len -= (size_t)at + from.len;
    }
    Status st = text_copy(fx->cx, w, s);
    *out = strview_make(p, (uint32_t)len);
    return st;
}
KERNEL3(k_replace, StrView, StrView, StrView, StrView, FAIL_IF(replace(fx, &out->heap, &a, STR(b), STR(c), &r));)

/* Character i of `to` for character i of `from`; without a partner it is dropped. */
static Status translate(FnCtx *fx, Arena *heap, Str s, Str from, Str to, StrView *out)
{
    char *p = heap_bytes(heap, s.len * 4);
    size_t n = 0;
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len * 4);
    }
    for (size_t i = 0; i < s.len;) {
        size_t w = utf8_prefix_bytes(s.p + i, s.len - i, 1);
        size_t f = 0;
        size_t t = 0;
        bool hit = false;
        while (f < from.len && !hit) {
            size_t fw = utf8_prefix_bytes(from.p + f, from.len - f, 1);
            hit = fw == w && memcmp(from.p + f, s.p + i, w) == 0;
            if (!hit) {
                f += fw;
                t += t < to.len ? utf8_prefix_bytes(to.p + t, to.len - t, 1) : 0;
            }
        }
        if (!hit) {
            memcpy(p + n, s.p + i, w);
            n += w;
        } else if (t < to.len) {
            size_t tw = utf8_prefix_bytes(to.p + t, to.len - t, 1);
            memcpy(p + n, to.p + t, tw);
            n += tw;
        }
        i += w;
        CHECK_WORK(f + 2)
    }
    *out = strview_make(p, (uint32_t)n);
    return ST_OK;
}
KERNEL3(k_translate, StrView, StrView, StrView, StrView,
        FAIL_IF(translate(fx, &out->heap, STR(a), STR(b), STR(c), &r));)

/* ---- splitting ---- */

/* The n-th field (from the end when negative); empty when there is none. */
static Status split_part(FnCtx *fx, const StrView *v, Str sep, int32_t n, StrView *out)
{
    Str s = strview_str(v);
    if (n == 0) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "field position must not be zero");
    }
    *out = part("", 0);
    if (s.len == 0) {
        return ST_OK;
    }
    if (sep.len == 0) {
        if (n == 1 || n == -1) {
            *out = *v;
        }
        return ST_OK;
    }
    int64_t fields = 1;
    if (n < 0) {
        for (Str rest = s;; fields++) {
            int64_t at;
            Status st = text_find(fx->cx, rest, sep, &at);
            if (st != ST_OK) {
                return st;
            }
            if (at < 0) {
                break;
            }
            rest.p += (size_t)at + sep.len;
            rest.len -= (size_t)at + sep.len;
        }
        if (fields + n + 1 <= 0) {
            return ST_OK;
        }
    }
    int64_t wanted = n > 0 ? n : fields + n + 1;
    for (int64_t i = 1;; i++) {
        int64_t at;
        Status st = text_find(fx->cx, s, sep, &at);
        if (st != ST_OK) {
            return st;
        }
        if (i == wanted) {
            *out = part(s.p, at < 0 ? s.len : (size_t)at);
            return ST_OK;
        }
        if (at < 0) {
            return ST_OK;
        }
        s.p += (size_t)at + sep.len;
        s.len -= (size_t)at + sep.len;
    }
}
KERNEL3(k_split_part, StrView, StrView, int32_t, StrView, FAIL_IF(split_part(fx, &a, STR(b), c, &r));)

/* string_to_array: separator NULL = every character; null_text NULL = none. */
Status split_to_array(FnCtx *fx, Arena *heap, Str s, const StrView *sep, const StrView *null_text, StrView *out)
{
    ArrayBuilder b;
    array_builder_init(&b, fx->arena, OID_TEXT);
    while (s.len > 0 || (b.n > 0 && sep != NULL && sep->len > 0)) {
        int64_t at = -1;
        size_t step = 0;
        if (sep == NULL) {
            at = (int64_t)utf8_prefix_bytes(s.p, s.len, 1);
        } else if (sep->len > 0) {
            Status st = text_find(fx->cx, s, strview_str(sep), &at);
            if (st != ST_OK) {
                return st;
            }
            step = sep->len;
        }
        CHECK_WORK(16)
        size_t len = at < 0 ? s.len : (size_t)at;
        StrView item = strview_make(s.p, (uint32_t)len);
        bool is_null = null_text != NULL && strview_eq(&item, null_text);
        if (!array_builder_add(&b, is_null ? NULL : &item, false)) {
            return ctx_nomem(fx->cx, 0);
        }
        if (at < 0) {
            break;
        }
        s.p += len + step;
        s.len -= len + step;
    }
    return array_builder_finish(&b, fx->cx, heap, out);
}

static Status to_array_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        if (vec_is_null(args[0], row)) {
            NULL_RESULT
        }
        const StrView *sep = vec_is_null(args[1], row) ? NULL : vec_at(args[1], row);
        const StrView *null_text = fx->call->nargs < 3 || vec_is_null(args[2], row) ? NULL : vec_at(args[2], row);
        FAIL_IF(split_to_array(fx, &out->heap, strview_str(vec_at(args[0], row)), sep, null_text, vec_at(out, row)));
    }
    return ST_OK;
}
KERNEL_FN(k_text_to_array)
{
    return to_array_rows(fx, args, sel, n, out);
}

/* clang-format off */
KERNEL_LIST(replace_kernel_list,
    K("replace_text", k_replace, FN_COLLATES_SEARCH), K("translate", k_translate), K("split_part", k_split_part, FN_COLLATES_SEARCH),
    K("text_to_array", k_text_to_array, KERNEL_CALLED_ON_NULL | FN_COLLATES_SEARCH), K("text_to_array_null", k_text_to_array, KERNEL_CALLED_ON_NULL | FN_COLLATES_SEARCH))
/* clang-format on */
