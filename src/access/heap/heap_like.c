/*
 * access/heap/heap_like.c: LIKE under C collation on UTF-8 bytes. Patterns without `_` and with % only at the ends are one
 * comparison or search; others are matched with one point of return: the last % (an earlier one never has to be tried
 * again, since % takes what it likes), so the time is at most length times pattern.
 */
#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "access/heap/heap_int.h"

enum { LITERAL = 0, ANY_ONE = 1, ANY_MANY = 2 };

static void classify(HeapLike *l)
{
    const uint8_t *wild = l->wild;
    size_t n = l->text.len;
    size_t first = 0;
    size_t last = n;
    while (first < n && wild[first] == ANY_MANY) {
        first++;
    }
    while (last > first && wild[last - 1] == ANY_MANY) {
        last--;
    }
    for (size_t i = first; i < last; i++) {
        if (wild[i] != LITERAL) {
            l->kind = HEAP_LIKE_GENERAL;
            return;
        }
    }
    l->kind = first > 0 ? (last < n || first == n ? HEAP_LIKE_CONTAINS : HEAP_LIKE_SUFFIX)
                        : (last < n ? HEAP_LIKE_PREFIX : HEAP_LIKE_EXACT);
    l->text = (Str){l->text.p + first, last - first};
}

Status heap_like_compile(Ctx *cx, Arena *arena, Str pattern, int escape, HeapLike *out)
{
    char *text = arena_alloc(arena, pattern.len + 1);
    uint8_t *wild = arena_alloc(arena, pattern.len + 1);
    uint32_t *run = arena_alloc(arena, (pattern.len + 1) * sizeof *run);
    if (text == NULL || wild == NULL || run == NULL) {
        return ctx_nomem(cx, pattern.len + 1);
    }
    size_t n = 0;
    for (size_t i = 0; i < pattern.len; i++) {
        char c = pattern.p[i];
        uint8_t w = c == '%' ? ANY_MANY : c == '_' ? ANY_ONE : LITERAL;
        if ((int)(unsigned char)c == escape) {
            if (++i == pattern.len) {
                return err_set(cx->err, ST_INVALID_ESCAPE_SEQUENCE, "LIKE pattern must not end with escape character");
            }
            c = pattern.p[i];
            w = LITERAL;
        }
        text[n] = c;
        wild[n++] = w;
    }
    run[n] = 0;
    for (size_t i = n; i-- > 0;) {
        run[i] = wild[i] == LITERAL ? run[i + 1] + 1 : 0;
    }
    *out = (HeapLike){.text = {text, n}, .wild = wild, .run = run};
    classify(out);
    return ST_OK;
}

/* Bytes of the character that begins at p (valid UTF-8; anything else counts as one byte). */
static size_t character(const char *p, size_t len)
{
    size_t n = 1;
    while (n < len && ((unsigned char)p[n] & 0xc0) == 0x80) {
        n++;
    }
    return n;
}

/* ---- searching ---- */

/* By the first letter. */
static const char *find_by_letter(const char *p, size_t len, const char *text, size_t n)
{
    const char *end = p + (len - n) + 1;
    while ((p = memchr(p, text[0], (size_t)(end - p))) != NULL) {
        if (memcmp(p, text, n) == 0) {
            return p;
        }
        p++;
    }
    return NULL;
}

#ifdef __SSE2__
enum { BLOCK = 16 };

static inline uint32_t equal_letters(const char *p, char letter)
{
    __m128i bytes = _mm_loadu_si128((const __m128i *)(const void *)p);
    return (uint32_t)_mm_movemask_epi8(_mm_cmpeq_epi8(bytes, _mm_set1_epi8(letter)));
}

/* Of the places that the bits name, counted from p, the first one where the text stands. */
static inline const char *first_of(uint32_t places, const char *p, const char *text, size_t n)
{
    for (; places != 0; places &= places - 1) {
        const char *at = p + __builtin_ctz(places);
        if (memcmp(at, text, n) == 0) {
            return at;
        }
    }
    return NULL;
}

/*
 * Sixteen places at a time, of which only those are looked at where the text's first and last letter fit (W. Mula, "SIMD-friendly algorithms for
 * substring searching"). Nothing is read beyond the string: fewer places than a block are seen through two blocks that end with it.
 */
static const char *find_by_blocks(const char *p, size_t len, const char *text, size_t n)
{
    size_t places = len - n + 1;
    const char *found = NULL;
    while (places >= BLOCK && found == NULL) {
        found = first_of(equal_letters(p, text[0]) & equal_letters(p + n - 1, text[n - 1]), p, text, n);
        p += BLOCK;
        places -= BLOCK;
    }
    if (found != NULL || places == 0) {
        return found;
    }
    const char *end = p + places - 1 + n; /* of the string, which is at least a block long */
    const char *last = end - BLOCK;
    uint32_t ends = equal_letters(last, text[n - 1]) >> (BLOCK - places);
    size_t back = p > last ? (size_t)(p - last) : 0; /* p's block would pass the end */
    return first_of(equal_letters(p - back, text[0]) >> back & ends, p, text, n);
}
#endif

/* The first place of the text, n > 0, or NULL. memmem prepares a table per call, which pays for long strings only. */
static const char *find(const char *p, size_t len, const char *text, size_t n)
{
    enum { SHORT = 256 };
    if (n > len) {
        return NULL;
    }
    if (len > SHORT) {
        return memmem(p, len, text, n);
    }
#ifdef __SSE2__
    if (len >= BLOCK) {
        return find_by_blocks(p, len, text, n);
    }
#endif
    return find_by_letter(p, len, text, n);
}

/* ---- matching ---- */

/* Where the pattern from `star` on, behind a %, may begin: at its first letters. false: nowhere. */
static bool next_start(const HeapLike *l, size_t star, const char *p, size_t at, size_t len, size_t *out)
{
    if (l->run[star] == 0) {
        *out = at;
        return true;
    }
    const char *found = find(p + at, len - at, l->text.p + star, l->run[star]);
    *out = found != NULL ? (size_t)(found - p) : len;
    return found != NULL;
}

static bool match_general(const HeapLike *l, const char *p, size_t len)
{
    size_t at = 0;     /* in p */
    size_t pat = 0;    /* in the pattern */
    size_t back = len; /* where in p the last % would stop next */
    size_t star = SIZE_MAX;
    while (at < len) {
        if (pat < l->text.len && l->wild[pat] == ANY_MANY) {
            star = ++pat;
            if (!next_start(l, star, p, at, len, &back)) {
                return false;
            }
            at = back + l->run[star];
            pat = star + l->run[star];
        } else if (pat < l->text.len && l->wild[pat] == ANY_ONE) {
            at += character(p + at, len - at);
            pat++;
        } else if (pat < l->text.len && l->text.p[pat] == p[at]) {
            at++;
            pat++;
        } else if (star != SIZE_MAX && back < len) {
            size_t next = back + character(p + back, len - back);
            if (!next_start(l, star, p, next, len, &back)) {
                return false;
            }
            at = back + l->run[star];
            pat = star + l->run[star];
        } else {
            return false;
        }
    }
    while (pat < l->text.len && l->wild[pat] == ANY_MANY) {
        pat++;
    }
    return pat == l->text.len;
}

bool heap_like_match(const HeapLike *l, const char *p, size_t len)
{
    size_t n = l->text.len;
    if (l->kind == HEAP_LIKE_GENERAL) {
        return match_general(l, p, len);
    }
    if (n > len || (l->kind == HEAP_LIKE_EXACT && n != len)) {
        return false;
    }
    if (l->kind == HEAP_LIKE_CONTAINS) {
        return n == 0 || find(p, len, l->text.p, n) != NULL;
    }
    return n == 0 || memcmp(l->kind == HEAP_LIKE_SUFFIX ? p + (len - n) : p, l->text.p, n) == 0;
}
