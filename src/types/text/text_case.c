/*
 * types/text/text_case.c: lower, upper and initcap under a collation.
 *
 * Key idea: the ASCII letters of a text are mapped first, in a loop that the compiler vectorizes. Only if that loop has
 * met another character does the collator's own mapping run.
 */
#include <unicode/ucasemap.h>
#include <unicode/uchar.h>
#include <unicode/ustring.h>

#include "base/try.h"
#include "types/text/collator.h"
#include "types/text/text_part.h"

typedef enum Case { LOWER, UPPER, TITLE, FOLDED } Case;

enum { CAPITAL_DOTTED_I = 0x130, SMALL_DOTLESS_I = 0x131, CASE_BIT = 'a' - 'A' };

static Status finish(Ctx *cx, const char *p, size_t len, StrView *out)
{
    if (len > VALUE_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "requested length too large");
    }
    *out = strview_make(p, (uint32_t)len);
    return ST_OK;
}

/* ---- ASCII ---- */

/* Writes text.len bytes. *out_all_ascii: there was no other character. */
static Status map_ascii(Ctx *cx, Case to, Str text, char *restrict out, bool *out_all_ascii)
{
    const char first = to == LOWER ? 'A' : 'a';
    const char last = to == LOWER ? 'Z' : 'z';
    uint8_t bits = 0;
    for (Str rest = text; rest.len > 0;) {
        const Str piece = next_piece(&rest);
        for (size_t i = 0; i < piece.len; i++) {
            const char c = piece.p[i];
            out[i] = (char)(c >= first && c <= last ? c ^ CASE_BIT : c);
            bits |= (uint8_t)c;
        }
        out += piece.len;
        TRY(ctx_work(cx, piece.len / 2));
    }
    *out_all_ascii = bits <= INT8_MAX;
    return ST_OK;
}

bool collator_folds_as_ascii(const Collator *c, Str text)
{
    uint64_t bits = 0;
    size_t at = 0;
    if (!collator_knows_unicode(c)) {
        return true;
    }
    for (; text.len - at >= sizeof bits; at += sizeof bits) {
        bits |= load_u64(text.p + at);
    }
    bits |= load_few(text.p + at, text.len - at);
    return !c->turkic && (bits & UINT64_C(0x8080808080808080)) == 0;
}

/* ---- character by character ---- */

static UChar32 map_character(const Collator *c, bool upper, UChar32 code)
{
    if (code > INT8_MAX && !collator_knows_unicode(c)) {
        return code;
    }
    if (c != NULL && c->turkic && c->encoding == NULL && code == (upper ? 'i' : 'I')) {
        return upper ? CAPITAL_DOTTED_I : SMALL_DOTLESS_I;
    }
    if (code <= INT8_MAX) {
        return code >= (upper ? 'a' : 'A') && code <= (upper ? 'z' : 'Z') ? code ^ CASE_BIT : code;
    }
    const UChar32 mapped = upper ? u_toupper(code) : u_tolower(code);
    return c->encoding == NULL || byte_encoding_byte(c->encoding, (uint32_t)mapped) >= 0 ? mapped : code;
}

static bool is_in_word(const Collator *c, UChar32 code)
{
    return (code <= INT8_MAX || collator_knows_unicode(c)) && (u_isUAlphabetic(code) || u_isdigit(code));
}

static Status map_simple(Ctx *cx, const Collator *c, Case to, Arena *heap, Str text, StrView *out)
{
    const size_t room = 2 * text.len + 4; /* No character more than doubles its bytes. */
    char *p = heap_bytes(heap, room);
    size_t len = 0;
    bool in_word = false;
    if (p == NULL) {
        return ctx_nomem(cx, room);
    }
    for (size_t at = 0; at < text.len;) {
        unsigned bytes = 0;
        const UChar32 code = (UChar32)utf8_decode(text.p + at, text.len - at, &bytes);
        const bool upper = to == UPPER || (to == TITLE && !in_word);
        len += utf8_encode((uint32_t)map_character(c, upper, code), p + len);
        in_word = to == TITLE && is_in_word(c, code);
        at += bytes;
        TRY(ctx_work(cx, 4));
    }
    return finish(cx, p, len, out);
}

/* ---- by the rules of a language ---- */

static Status conversion_failed(Ctx *cx, UErrorCode code)
{
    return code == U_INDEX_OUTOFBOUNDS_ERROR
               ? err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "requested length too large")
               : err_set(cx->err, ST_INTERNAL, "case conversion failed: %s", u_errorName(code));
}

static Status map_full(Ctx *cx, const Collator *c, Case to, Arena *heap, Str text, StrView *out)
{
    UErrorCode code = U_BUFFER_OVERFLOW_ERROR;
    int32_t len = (int32_t)text.len + 16;
    char *p = NULL;
    for (int attempt = 0; attempt < 2 && code == U_BUFFER_OVERFLOW_ERROR; attempt++) {
        p = heap_bytes(heap, (size_t)len);
        if (p == NULL) {
            return ctx_nomem(cx, (size_t)len);
        }
        code = U_ZERO_ERROR;
        len = to == LOWER    ? ucasemap_utf8ToLower(c->case_map, p, len, text.p, (int32_t)text.len, &code)
              : to == FOLDED ? ucasemap_utf8FoldCase(c->case_map, p, len, text.p, (int32_t)text.len, &code)
                             : ucasemap_utf8ToUpper(c->case_map, p, len, text.p, (int32_t)text.len, &code);
    }
    TRY(U_FAILURE(code) ? conversion_failed(cx, code) : ctx_work(cx, 4 * text.len));
    return finish(cx, p, (size_t)len, out);
}

/* ucasemap_utf8ToTitle changes its map, which threads share; so this goes by way of UTF-16. */
static Status title_full(Ctx *cx, const Collator *c, Arena *heap, Str text, StrView *out)
{
    enum { GROWTH_MAX = 3, BYTES_PER_UNIT = 3 };
    const size_t units_max = GROWTH_MAX * text.len + 1;
    UErrorCode code = U_ZERO_ERROR;
    int32_t count = 0;
    if (units_max > INT32_MAX / BYTES_PER_UNIT) {
        return conversion_failed(cx, U_INDEX_OUTOFBOUNDS_ERROR);
    }
    const size_t bytes = (text.len + units_max) * sizeof(UChar);
    UChar *units = mem_alloc(cx->budget, bytes);
    if (units == NULL) {
        return ctx_nomem(cx, bytes);
    }
    UChar *titled = units + text.len;
    (void)u_strFromUTF8(units, (int32_t)text.len, &count, text.p, (int32_t)text.len, &code);
    count = u_strToTitle(titled, (int32_t)units_max, units, count, NULL, c->case_locale, &code);
    char *p = U_SUCCESS(code) ? heap_bytes(heap, BYTES_PER_UNIT * (size_t)count + 1) : NULL;
    if (p != NULL) {
        (void)u_strToUTF8(p, BYTES_PER_UNIT * count + 1, &count, titled, count, &code);
    }
    mem_free(cx->budget, units, bytes);
    TRY(U_FAILURE(code) ? conversion_failed(cx, code) : p == NULL ? ctx_nomem(cx, text.len) : ST_OK);
    TRY(ctx_work(cx, 32 * text.len + WORK_NODE));
    return finish(cx, p, (size_t)count, out);
}

/* Returns the length of the first run of characters that are all in a word, or all outside of one. */
static size_t length_of_run(const Collator *c, Str text, size_t *out_first_bytes)
{
    unsigned bytes = 0;
    const bool in_word = is_in_word(c, (UChar32)utf8_decode(text.p, text.len, &bytes));
    size_t len = *out_first_bytes = bytes;
    while (len < text.len && is_in_word(c, (UChar32)utf8_decode(text.p + len, text.len - len, &bytes)) == in_word) {
        len += bytes;
    }
    return len;
}

/* The whole run goes into lower case, because the form of a sigma depends on what stands before it. */
static Status append_titled(Ctx *cx, const Collator *c, Arena *scratch, Str run, size_t first_bytes, StrBuf *out)
{
    const Str first = {run.p, first_bytes};
    StrView titled = {0}, lower_first = {0}, lower = {0};
    TRY(first_bytes == 1 ? map_simple(cx, c, UPPER, scratch, first, &titled)
                         : title_full(cx, c, scratch, first, &titled));
    TRY(map_full(cx, c, LOWER, scratch, first, &lower_first));
    TRY(map_full(cx, c, LOWER, scratch, run, &lower));
    strbuf_append(out, strview_ptr(&titled), titled.len);
    strbuf_append(out, strview_ptr(&lower) + lower_first.len, lower.len - lower_first.len);
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* Under PG_UNICODE_FAST a word is a run of letters and digits, and not what ICU takes for one. */
static Status title_by_runs(Ctx *cx, const Collator *c, Arena *heap, Str text, StrView *out)
{
    Arena scratch;
    StrBuf titled;
    Status st = ST_OK;
    arena_init(&scratch, cx->budget, 1024);
    strbuf_init(&titled, cx->budget);
    while (text.len > 0 && st == ST_OK) {
        size_t first_bytes = 0;
        const size_t len = length_of_run(c, text, &first_bytes);
        arena_reset(&scratch);
        st = append_titled(cx, c, &scratch, (Str){text.p, len}, first_bytes, &titled);
        text = (Str){text.p + len, text.len - len};
    }
    if (st == ST_OK) {
        const char *copy = titled.len > 0 ? arena_copy(heap, titled.p, titled.len) : "";
        st = copy != NULL ? finish(cx, copy, titled.len, out) : ctx_nomem(cx, titled.len);
    }
    strbuf_done(&titled);
    arena_done(&scratch);
    return st;
}

static Status map_by_language(Ctx *cx, const Collator *c, Case to, Arena *heap, Str text, StrView *out)
{
    if (to == TITLE && !collator_sorts_by_icu(c)) {
        return title_by_runs(cx, c, heap, text, out);
    }
    return to == TITLE ? title_full(cx, c, heap, text, out) : map_full(cx, c, to, heap, text, out);
}

/*
 * Returns the length of a first piece of at least WORK_PIECE bytes, or of all. It ends before a character that belongs to no
 * word and is not ignored by the rules of case, so neither side affects the case of the other.
 */
static size_t length_of_piece(Str text)
{
    static const char separators[] = " \t\n()[]{}<>/|=+*-!?", *const ideographic_full_stop = "\xe3\x80\x82";
    for (size_t at = WORK_PIECE; at + 3 < text.len; at++) {
        if (memchr(separators, text.p[at], sizeof separators - 1) != NULL ||
            memcmp(text.p + at, ideographic_full_stop, 3) == 0) {
            return at;
        }
    }
    return text.len;
}

static Status append_pieces(Ctx *cx, const Collator *c, Case to, Arena *scratch, Str text, StrBuf *out)
{
    while (text.len > 0) {
        const size_t len = length_of_piece(text);
        StrView piece;
        arena_reset(scratch);
        TRY(map_by_language(cx, c, to, scratch, (Str){text.p, len}, &piece));
        strbuf_append(out, strview_ptr(&piece), piece.len);
        if (out->failed) {
            return ctx_nomem(cx, out->len);
        }
        text = (Str){text.p + len, text.len - len};
    }
    return ST_OK;
}

/* ICU cannot be interrupted, so it gets a long text in pieces. */
static Status map_in_pieces(Ctx *cx, const Collator *c, Case to, Arena *heap, Str text, StrView *out)
{
    Arena scratch;
    StrBuf mapped;
    if (length_of_piece(text) == text.len) {
        return map_by_language(cx, c, to, heap, text, out);
    }
    arena_init(&scratch, cx->budget, WORK_PIECE);
    strbuf_init(&mapped, cx->budget);
    Status st = append_pieces(cx, c, to, &scratch, text, &mapped);
    arena_done(&scratch);
    if (st == ST_OK) {
        const char *copy = arena_copy(heap, mapped.p, mapped.len);
        st = copy != NULL ? finish(cx, copy, mapped.len, out) : ctx_nomem(cx, mapped.len);
    }
    strbuf_done(&mapped);
    return st;
}

/* Puts the control character SUB for each character that the database's encoding lacks, as ICU's converters do. */
static Status substitute_lacking(Ctx *cx, const ByteEncoding *e, Arena *heap, StrView *io_text)
{
    const Str text = strview_str(io_text);
    char *p = heap_bytes(heap, text.len);
    size_t len = 0;
    unsigned bytes = 0;
    if (p == NULL) {
        return ctx_nomem(cx, text.len);
    }
    for (size_t at = 0; at < text.len; at += bytes) {
        const uint32_t code = utf8_decode(text.p + at, text.len - at, &bytes);
        len += utf8_encode(byte_encoding_byte(e, code) >= 0 ? code : 0x1a, p + len);
        TRY(ctx_work(cx, 4));
    }
    return finish(cx, p, len, io_text);
}

/* ---- the functions ---- */

static Status map_beyond_ascii(Ctx *cx, const Collator *c, Case to, Arena *heap, Str text, StrView *out)
{
    if (c == NULL || c->casing != CASING_FULL) {
        return map_simple(cx, c, to, heap, text, out);
    }
    TRY(map_in_pieces(cx, c, to, heap, text, out));
    return c->encoding != NULL ? substitute_lacking(cx, c->encoding, heap, out) : ST_OK;
}

static Status map_case(Ctx *cx, const Collator *c, Case to, Arena *heap, Str text, StrView *out)
{
    if (to == TITLE) {
        return map_beyond_ascii(cx, c, to, heap, text, out);
    }
    bool all_ascii = false;
    char *p = heap_bytes(heap, text.len);
    if (p == NULL) {
        return ctx_nomem(cx, text.len);
    }
    TRY(map_ascii(cx, to == FOLDED ? LOWER : to, text, p, &all_ascii));
    if (!collator_knows_unicode(c) || (all_ascii && !c->turkic)) {
        return finish(cx, p, text.len, out);
    }
    return map_beyond_ascii(cx, c, to, heap, text, out);
}

Status collator_lower(Ctx *cx, const Collator *c, Arena *heap, Str text, StrView *out_text)
{
    return map_case(cx, c, LOWER, heap, text, out_text);
}

KERNEL1(k_lower, StrView, StrView, FAIL_IF(map_case(fx->cx, fn_collator(fx), LOWER, &out->heap, STR(a), &r));)
KERNEL1(k_upper, StrView, StrView, FAIL_IF(map_case(fx->cx, fn_collator(fx), UPPER, &out->heap, STR(a), &r));)
KERNEL1(k_initcap, StrView, StrView, FAIL_IF(map_case(fx->cx, fn_collator(fx), TITLE, &out->heap, STR(a), &r));)

KERNEL1(k_casefold, StrView, StrView, FAIL_IF(map_case(fx->cx, fn_collator(fx), FOLDED, &out->heap, STR(a), &r));)

KERNEL_LIST(case_kernel_list, K("lower", k_lower, FN_COLLATES_LOWER), K("upper", k_upper, FN_COLLATES_UPPER),
            K("initcap", k_initcap, FN_COLLATES_INITCAP), K("casefold", k_casefold))
