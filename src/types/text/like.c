/*
 * types/text/like.c: LIKE, ILIKE and SIMILAR's helper like_escape.
 *
 * Key idea: matching walks bytes; only '_' needs to know where characters begin. '%' is handled without recursion: when
 * a mismatch follows, matching starts again one character further from the last '%', which is enough because an earlier
 * '%' need never take more (so the cost is at most pattern times text).
 */
#include "types/kernels.h"
#include "types/text/collator.h"

#define STR(v) strview_str(&(v))

typedef enum Match { MATCH_NO, MATCH_YES, MATCH_BAD_ESCAPE, MATCH_INTERRUPTED } Match;

enum { STEPS_COUNTED = 16384 }; /* of one match at once; shorter ones count as the length of the text */

static inline char fold(char c, bool nocase)
{
    return nocase && c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
}

static bool is_literal(Str p, size_t at)
{
    return at < p.len && p.p[at] != '%' && p.p[at] != '_' && p.p[at] != '\\';
}

/*
 * The first place from `at` on where the two bytes of `pair` may stand, in either case; eight places are tried at once. It may stop
 * short of that, but always where a character begins. t.len if there is none.
 */
static size_t skip_to_pair(Str t, size_t at, const char *pair, bool utf8)
{
    const uint64_t ones = UINT64_C(0x0101010101010101), case_bits = ones * 0x20;
    const uint64_t first = ones * (uint8_t)pair[0] | case_bits, second = ones * (uint8_t)pair[1] | case_bits;
    if (t.len <= sizeof ones) {
        return at;
    }
    const size_t last = t.len - sizeof ones - 1, give_up = at + STEPS_COUNTED;
    while (at + 1 < t.len) {
        const size_t from = at < last ? at : last;
        const uint64_t differ =
            ((load_u64(t.p + from) | case_bits) ^ first) | ((load_u64(t.p + from + 1) | case_bits) ^ second);
        const uint64_t zeros = ~(((differ & ones * 0x7f) + ones * 0x7f) | differ) & ones * 0x80;
        const uint64_t ahead = zeros >> 8 * (at - from);
        if (ahead != 0) {
            return at + (size_t)__builtin_ctzll(ahead) / 8;
        }
        at = from + sizeof ones;
        if (at > give_up) {
            return utf8 ? utf8_clip(t.p, t.len, at) : at;
        }
    }
    return t.len;
}

static Match like(Ctx *cx, Str t, Str p, bool utf8, bool nocase)
{
    size_t ti = 0;
    size_t pi = 0;
    size_t star_p = SIZE_MAX; /* position behind the last '%', and the text position tried for it */
    size_t star_t = 0;
    size_t steps = 0; /* not yet told to ctx_work */
    for (;;) {
        if (pi < p.len && p.p[pi] == '%') {
            star_p = ++pi;
            star_t = ti;
            continue;
        }
        if (ti == t.len) {
            return pi == p.len ? MATCH_YES : MATCH_NO;
        }
        bool ok = false;
        if (pi < p.len && p.p[pi] == '_') {
            ti += utf8 ? utf8_prefix_bytes(t.p + ti, t.len - ti, 1) : 1;
            pi++;
            ok = true;
        } else if (pi < p.len) {
            size_t at = pi;
            if (p.p[at] == '\\' && ++at == p.len) {
                return MATCH_BAD_ESCAPE;
            }
            ok = fold(p.p[at], nocase) == fold(t.p[ti], nocase);
            if (ok) {
                pi = at + 1;
                ti++;
            }
        }
        if (!ok) {
            if (star_p == SIZE_MAX) {
                return MATCH_NO;
            }
            steps += ti - star_t + 1;
            if (UNLIKELY(steps > STEPS_COUNTED)) {
                if (ctx_work(cx, steps) != ST_OK) {
                    return MATCH_INTERRUPTED;
                }
                steps = 0;
            }
            star_t += utf8 ? utf8_prefix_bytes(t.p + star_t, t.len - star_t, 1) : 1;
            ti = is_literal(p, star_p) && is_literal(p, star_p + 1) ? skip_to_pair(t, star_t, p.p + star_p, utf8) : star_t;
            steps += ti - star_t;
            star_t = ti;
            pi = star_p;
        }
    }
}

/* ILIKE where letters beyond ASCII count: both sides are put into lower case, as in PostgreSQL. */
static Match like_lowered(FnCtx *fx, Str text, Str pattern)
{
    StrView lower[2];
    const ArenaMark mark = arena_mark(fx->arena);
    Match m = MATCH_INTERRUPTED;
    if (collator_lower(fx->cx, fn_collator(fx), fx->arena, text, &lower[0]) == ST_OK &&
        collator_lower(fx->cx, fn_collator(fx), fx->arena, pattern, &lower[1]) == ST_OK) {
        m = like(fx->cx, STR(lower[0]), STR(lower[1]), true, false);
    }
    arena_rewind(fx->arena, mark);
    return m;
}

/*
 * Where each character has one small form, only the capital dotted I and the Kelvin sign have theirs in ASCII. So an ASCII pattern
 * needs no other case mapping unless the text may have one of these.
 */
static bool ascii_case_is_enough(const Collator *c, Str text, bool pattern_has_i_or_k)
{
    if (c->casing != CASING_SIMPLE) {
        return collator_folds_as_ascii(c, text);
    }
    return !pattern_has_i_or_k || (memchr(text.p, 0xc4, text.len) == NULL && memchr(text.p, 0xe2, text.len) == NULL) ||
           (memmem(text.p, text.len, "\xc4\xb0", 2) == NULL && memmem(text.p, text.len, "\xe2\x84\xaa", 3) == NULL);
}

static bool has_i_or_k(Str pattern)
{
    bool found = false;
    for (size_t i = 0; i < pattern.len; i++) {
        found |= fold(pattern.p[i], true) == 'i' || fold(pattern.p[i], true) == 'k';
    }
    return found;
}

static Status like_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out, bool utf8,
                        bool nocase, bool negate)
{
    const Collator *casing = nocase && collator_knows_unicode(fn_collator(fx)) ? fn_collator(fx) : NULL;
    bool pattern_is_ascii = false, pattern_has_i_or_k = false;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        Str text = strview_str(vec_at(args[0], row));
        Str pattern = strview_str(vec_at(args[1], row));
        if (casing != NULL && (i == 0 || args[1]->kind != VEC_CONSTANT)) {
            pattern_is_ascii = collator_folds_as_ascii(casing, pattern);
            pattern_has_i_or_k = has_i_or_k(pattern);
        }
        bool plain = casing == NULL || (pattern_is_ascii && ascii_case_is_enough(casing, text, pattern_has_i_or_k));
        Match m = plain ? like(fx->cx, text, pattern, utf8, nocase) : like_lowered(fx, text, pattern);
        if (m != MATCH_INTERRUPTED && ctx_work(fx->cx, text.len) != ST_OK) {
            m = MATCH_INTERRUPTED;
        }
        if (UNLIKELY(m == MATCH_BAD_ESCAPE)) {
            FAIL(ST_INVALID_ESCAPE_SEQUENCE, "LIKE pattern must not end with escape character");
        }
        if (UNLIKELY(m == MATCH_INTERRUPTED)) {
            return fn_fail(fx, row, fx->cx->err->status);
        }
        ((uint8_t *)out->data)[row] = (m == MATCH_YES) != negate;
    }
    return ST_OK;
}

KERNEL_FN(k_like)
{
    return like_rows(fx, args, sel, n, out, true, false, false);
}
KERNEL_FN(k_nlike)
{
    return like_rows(fx, args, sel, n, out, true, false, true);
}
KERNEL_FN(k_ilike)
{
    return like_rows(fx, args, sel, n, out, true, true, false);
}
KERNEL_FN(k_nilike)
{
    return like_rows(fx, args, sel, n, out, true, true, true);
}
KERNEL_FN(k_bytealike)
{
    return like_rows(fx, args, sel, n, out, false, false, false);
}
KERNEL_FN(k_byteanlike)
{
    return like_rows(fx, args, sel, n, out, false, false, true);
}

/* Rewrites a pattern from the given escape character to backslash. */
static Status like_escape(FnCtx *fx, Arena *heap, Str p, Str escape, StrView *out)
{
    char *w = heap_bytes(heap, p.len * 2 + 1);
    size_t n = 0;
    bool after_escape = false;
    if (w == NULL) {
        return ctx_nomem(fx->cx, p.len * 2);
    }
    if (escape.len > 0 && utf8_prefix_bytes(escape.p, escape.len, 1) != escape.len) {
        Status st = err_set(fx->cx->err, ST_INVALID_ESCAPE_SEQUENCE, "invalid escape string");
        err_hint(fx->cx->err, "Escape string must be empty or one character.");
        return st;
    }
    bool same = escape.len == 1 && escape.p[0] == '\\';
    for (size_t i = 0; i < p.len;) {
        if (!same && escape.len > 0 && !after_escape && p.len - i >= escape.len &&
            memcmp(p.p + i, escape.p, escape.len) == 0) {
            w[n++] = '\\';
            i += escape.len;
            after_escape = true;
            continue;
        }
        if (!same && p.p[i] == '\\' && !after_escape) {
            w[n++] = '\\';
        }
        w[n++] = p.p[i++];
        after_escape = false;
    }
    *out = strview_make(w, (uint32_t)n);
    return ST_OK;
}
KERNEL2(k_like_escape, StrView, StrView, StrView, FAIL_IF(like_escape(fx, &out->heap, STR(a), STR(b), &r));)

/* clang-format off */
KERNEL_LIST(like_kernel_list,
    K("textlike", k_like, FN_COLLATES_LIKE), K("textnlike", k_nlike, FN_COLLATES_LIKE), K("bpcharlike", k_like), K("bpcharnlike", k_nlike),
    K("namelike", k_like, FN_COLLATES_LIKE), K("namenlike", k_nlike, FN_COLLATES_LIKE), K("texticlike", k_ilike, FN_COLLATES_ILIKE), K("texticnlike", k_nilike, FN_COLLATES_ILIKE),
    K("bpchariclike", k_ilike), K("bpcharicnlike", k_nilike), K("nameiclike", k_ilike, FN_COLLATES_ILIKE), K("nameicnlike", k_nilike, FN_COLLATES_ILIKE),
    K("bytealike", k_bytealike), K("byteanlike", k_byteanlike), K("like_escape", k_like_escape),
    K("like_escape_bytea", k_like_escape))
/* clang-format on */
