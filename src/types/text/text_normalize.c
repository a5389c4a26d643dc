/*
 * types/text/text_normalize.c: normalize() and IS NORMALIZED, by ICU. ASCII is the same in all forms.
 */
#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#include "types/kernels.h"
#include "types/text/text_part.h"

static Status find_form(FnCtx *fx, Str name, const UNormalizer2 **out)
{
    static const char *const names[] = {"NFC", "NFD", "NFKC", "NFKD"};
    UErrorCode code = U_ZERO_ERROR;
    unsigned i = 0;
    while (i < ARRAY_LEN(names) && (strlen(names[i]) != name.len || strncasecmp(names[i], name.p, name.len) != 0)) {
        i++;
    }
    if (i == ARRAY_LEN(names)) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid normalization form: %.*s", (int)name.len,
                       name.p);
    }
    *out = i == 0   ? unorm2_getNFCInstance(&code)
           : i == 1 ? unorm2_getNFDInstance(&code)
           : i == 2 ? unorm2_getNFKCInstance(&code)
                    : unorm2_getNFKDInstance(&code);
    return U_SUCCESS(code) ? ST_OK : err_set(fx->cx->err, ST_INTERNAL, "ICU: %s", u_errorName(code));
}

static bool is_ascii(Str s)
{
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] & 0x80) {
            return false;
        }
    }
    return true;
}

/* ICU works on UTF-16: never more units than bytes. */
static Status to_units(FnCtx *fx, Str s, UChar **out, int32_t *out_n)
{
    UErrorCode code = U_ZERO_ERROR;
    *out = arena_alloc(fx->arena, (s.len + 1) * sizeof **out);
    if (*out == NULL) {
        return ctx_nomem(fx->cx, s.len * sizeof **out);
    }
    u_strFromUTF8(*out, (int32_t)s.len + 1, out_n, s.p, (int32_t)s.len, &code);
    return U_SUCCESS(code) ? ctx_work(fx->cx, s.len) : err_set(fx->cx->err, ST_INTERNAL, "ICU: %s", u_errorName(code));
}

static Status normalized(FnCtx *fx, const UNormalizer2 *form, Str s, Arena *heap, StrView *out)
{
    UErrorCode code = U_ZERO_ERROR;
    UChar *from;
    int32_t n, bytes = 0;
    Status st = to_units(fx, s, &from, &n);
    if (st != ST_OK) {
        return st;
    }
    int32_t units = unorm2_normalize(form, from, n, NULL, 0, &code);
    UChar *to = arena_alloc(fx->arena, ((size_t)units + 1) * sizeof *to);
    char *text = arena_alloc(fx->arena, (size_t)units * 3 + 1); /* a unit is three bytes at most, a pair of them four */
    if (to == NULL || text == NULL) {
        return ctx_nomem(fx->cx, (size_t)units * 5);
    }
    code = U_ZERO_ERROR;
    unorm2_normalize(form, from, n, to, units + 1, &code);
    u_strToUTF8(text, units * 3 + 1, &bytes, to, units, &code);
    if (U_FAILURE(code)) {
        return err_set(fx->cx->err, ST_INTERNAL, "ICU: %s", u_errorName(code));
    }
    return heap_str(heap, text, (size_t)bytes, out) ? ST_OK : ctx_nomem(fx->cx, (size_t)bytes);
}

static Status normalize(FnCtx *fx, Str s, Str form_name, Arena *heap, StrView *out)
{
    enum { BYTES_MAX = INT32_MAX / 64 }; /* a character may become eighteen */
    const UNormalizer2 *form = NULL;
    Status st = find_form(fx, form_name, &form);
    if (st != ST_OK) {
        return st;
    }
    if (is_ascii(s)) {
        return heap_str(heap, s.p, s.len, out) ? ST_OK : ctx_nomem(fx->cx, s.len);
    }
    if (s.len > BYTES_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "text is too long to be normalized");
    }
    ArenaMark mark = arena_mark(fx->arena);
    st = normalized(fx, form, s, heap, out);
    arena_rewind(fx->arena, mark);
    return st;
}
KERNEL2(k_normalize, StrView, StrView, StrView, FAIL_IF(normalize(fx, STR(a), STR(b), &out->heap, &r));)

static Status is_normalized(FnCtx *fx, Str s, Str form_name, uint8_t *out)
{
    const UNormalizer2 *form = NULL;
    UErrorCode code = U_ZERO_ERROR;
    UChar *units;
    int32_t n;
    Status st = find_form(fx, form_name, &form);
    *out = 1;
    if (st != ST_OK || is_ascii(s)) {
        return st;
    }
    ArenaMark mark = arena_mark(fx->arena);
    st = to_units(fx, s, &units, &n);
    if (st == ST_OK) {
        *out = (uint8_t)unorm2_isNormalized(form, units, n, &code);
    }
    arena_rewind(fx->arena, mark);
    return st;
}
KERNEL2(k_is_normalized, StrView, StrView, uint8_t, FAIL_IF(is_normalized(fx, STR(a), STR(b), &r));)

KERNEL_LIST(normalize_kernel_list, K("unicode_normalize_func", k_normalize),
            K("unicode_is_normalized", k_is_normalized))
