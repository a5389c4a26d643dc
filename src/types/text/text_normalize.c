/*
 * types/text/text_normalize.c: normalize() and IS NORMALIZED, by ICU. ASCII is the same in all forms.
 *
 * ICU cannot be interrupted, and orders a run of combining marks in quadratic time. So it gets the text in pieces that
 * end where a character cannot combine with the one before, and a piece without such a place has a limit.
 */
#include <unicode/unorm2.h>
#include <unicode/ustring.h>
#include <unicode/utf8.h>

#include "base/try.h"
#include "types/kernels.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

static Status find_form(FnCtx *fx, Str name, const UNormalizer2 **out)
{
    static const char *const names[] = {"NFC", "NFD", "NFKC", "NFKD"};
    UErrorCode code = U_ZERO_ERROR;
    unsigned i = 0;
    if (fn_encoding(fx) != NULL) {
        return err_set(fx->cx->err, ST_SYNTAX_ERROR,
                       "Unicode normalization can only be performed if server encoding is UTF8");
    }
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

/* A piece ends at the first boundary after PIECE_CHARS characters. Unicode's stream-safe format has runs of 30 marks. */
enum { PIECE_CHARS = 256, RUN_CHARS_MAX = 2048, PIECE_UNITS_MAX = 2 * (PIECE_CHARS + RUN_CHARS_MAX) };

/* Takes the next piece off a text that is not empty, as UTF-16. */
static Status take_piece(FnCtx *fx, const UNormalizer2 *form, Str *io_rest, UChar units[PIECE_UNITS_MAX],
                         int32_t *out_n)
{
    size_t at = 0, steps = 0;
    int32_t n = 0;
    for (unsigned chars = 0, run = 0; at < io_rest->len; chars++) {
        size_t next = at;
        UChar32 c;
        U8_NEXT_OR_FFFD((const uint8_t *)io_rest->p, next, io_rest->len, c);
        run = unorm2_hasBoundaryBefore(form, c) ? 0 : run + 1;
        if (run == 0 && chars >= PIECE_CHARS) {
            break;
        }
        if (run > RUN_CHARS_MAX) {
            Status st = err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "text cannot be normalized");
            err_detail(fx->cx->err, "It has more than %d combining characters in a row.", RUN_CHARS_MAX);
            return st;
        }
        U16_APPEND_UNSAFE(units, n, c);
        steps += 8 + run;
        at = next;
    }
    *io_rest = (Str){io_rest->p + at, io_rest->len - at};
    *out_n = n;
    return ctx_work(fx->cx, steps);
}

static Status append_normalized(FnCtx *fx, const UNormalizer2 *form, const UChar *from, int32_t n, StrBuf *out)
{
    enum { GROWTH_MAX = 18 }; /* of U+FDFA */
    UErrorCode code = U_ZERO_ERROR;
    const int32_t room = n * GROWTH_MAX + 1;
    int32_t bytes = 0;
    UChar *to = arena_alloc(fx->arena, (size_t)room * sizeof *to);
    char *text = arena_alloc(fx->arena, (size_t)room * 3); /* a unit is three bytes at most, a pair of them four */
    if (to == NULL || text == NULL) {
        return ctx_nomem(fx->cx, (size_t)room * 5);
    }
    const int32_t units = unorm2_normalize(form, from, n, to, room, &code);
    u_strToUTF8(text, room * 3, &bytes, to, units, &code);
    if (U_FAILURE(code)) {
        return err_set(fx->cx->err, ST_INTERNAL, "ICU: %s", u_errorName(code));
    }
    strbuf_append(out, text, (size_t)bytes);
    return out->failed ? ctx_nomem(fx->cx, out->len) : out->len > VALUE_BYTES_MAX ? too_long(fx) : ST_OK;
}

static Status normalize(FnCtx *fx, Str s, Str form_name, Arena *heap, StrView *out)
{
    const UNormalizer2 *form = NULL;
    TRY(find_form(fx, form_name, &form));
    if (is_ascii(s)) {
        return heap_str(heap, s.p, s.len, out) ? ST_OK : ctx_nomem(fx->cx, s.len);
    }
    Status st = ST_OK;
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    while (st == ST_OK && s.len > 0) {
        UChar units[PIECE_UNITS_MAX];
        int32_t n = 0;
        ArenaMark mark = arena_mark(fx->arena);
        st = take_piece(fx, form, &s, units, &n);
        st = st == ST_OK ? append_normalized(fx, form, units, n, &text) : st;
        arena_rewind(fx->arena, mark);
    }
    if (st == ST_OK && !heap_str(heap, text.p, text.len, out)) {
        st = ctx_nomem(fx->cx, text.len);
    }
    strbuf_done(&text);
    return st;
}
KERNEL2(k_normalize, StrView, StrView, StrView, FAIL_IF(normalize(fx, STR(a), STR(b), &out->heap, &r));)

static Status is_normalized(FnCtx *fx, Str s, Str form_name, uint8_t *out)
{
    const UNormalizer2 *form = NULL;
    TRY(find_form(fx, form_name, &form));
    *out = 1;
    for (Str rest = is_ascii(s) ? (Str){0} : s; *out && rest.len > 0;) {
        UErrorCode code = U_ZERO_ERROR;
        UChar units[PIECE_UNITS_MAX];
        int32_t n = 0;
        TRY(take_piece(fx, form, &rest, units, &n));
        *out = (uint8_t)unorm2_isNormalized(form, units, n, &code);
    }
    return ST_OK;
}
KERNEL2(k_is_normalized, StrView, StrView, uint8_t, FAIL_IF(is_normalized(fx, STR(a), STR(b), &r));)

KERNEL_LIST(normalize_kernel_list, K("unicode_normalize_func", k_normalize),
            K("unicode_is_normalized", k_is_normalized))
