/*
 * access/heap/heap_filter.c: predicates on the columns of a page: the whitelist of what may run under a latch. Fixed widths
 * go through the range kernels; strings are compared row by row, mostly by length and prefix in the view.
 */
#include "access/heap/heap_int.h"
#include "access/heap/heap_range.h"
#include "access/heap/heap_width.h"
#include "access/key_filter.h"
#include "access/sparse/tuple.h"
#include "access/value_filter.h"

typedef enum Answer { NO, YES, UNDECIDED } Answer;

/* ---- strings ---- */

/* A string value: bytes unless it is in overflow, of which length and the first 4 bytes are known. */
typedef struct StringRef {
    const HeapView *view;
    const char *p; /* NULL = overflow */
} StringRef;

static uint32_t big_endian_prefix(const HeapView *v)
{
    uint32_t w;
    memcpy(&w, v->prefix, 4);
    return __builtin_bswap32(w);
}

static Answer string_eq(StringRef s, const HeapView *c)
{
    uint64_t a;
    uint64_t b;
    memcpy(&a, s.view, 8);
    memcpy(&b, c, 8);
    if (a != b) { /* length and first 4 bytes at once */
        return NO;
    }
    if (s.p == NULL) {
        return UNDECIDED;
    }
    return memcmp(s.p, heap_view_ptr(c), c->len) == 0 ? YES : NO;
}

/* Order by memcmp, a prefix first. The prefixes are padded with zeros, so they decide when they differ. */
static Answer string_order(StringRef s, const HeapView *c, HeapTest test)
{
    uint32_t a = big_endian_prefix(s.view);
    uint32_t b = big_endian_prefix(c);
    int cmp = a < b ? -1 : a > b;
    if (cmp == 0) {
        if (s.p == NULL) {
            return UNDECIDED;
        }
        uint32_t len = s.view->len < c->len ? s.view->len : c->len;
        cmp = memcmp(s.p, heap_view_ptr(c), len);
        if (cmp == 0) {
            cmp = s.view->len < c->len ? -1 : s.view->len > c->len;
        }
    }
    bool yes = test == HEAP_LT ? cmp < 0 : test == HEAP_LE ? cmp <= 0 : test == HEAP_GT ? cmp > 0 : cmp >= 0;
    return yes ? YES : NO;
}

static Answer string_like(StringRef s, const HeapLike *l)
{
    if (s.p != NULL) {
        return heap_like_match(l, s.p, s.view->len) ? YES : NO;
    }
    if (l->kind == HEAP_LIKE_PREFIX || l->kind == HEAP_LIKE_EXACT) {
        size_t n = l->text.len < 4 ? l->text.len : 4;
        if (memcmp(s.view->prefix, l->text.p, n) != 0 || (l->kind == HEAP_LIKE_EXACT && l->text.len != s.view->len)) {
            return NO;
        }
        return l->kind == HEAP_LIKE_PREFIX && n == l->text.len ? YES : UNDECIDED;
    }
    return UNDECIDED;
}

static Answer negate(Answer a)
{
    return a == UNDECIDED ? a : a == YES ? NO : YES;
}

static Answer string_test(StringRef s, const HeapPredicate *pred)
{
    Answer best = NO;
    switch (pred->test) {
    case HEAP_EQ: return string_eq(s, &pred->value.view);
    case HEAP_NE: return negate(string_eq(s, &pred->value.view));
    case HEAP_LIKE: return string_like(s, pred->like);
    case HEAP_NOT_LIKE: return negate(string_like(s, pred->like));
    case HEAP_IN:
        for (uint32_t i = 0; i < pred->n_in && best != YES; i++) {
            Answer a = string_eq(s, &pred->in[i].view);
            best = a != NO ? a : best;
        }
        return best;
    default: return string_order(s, &pred->value.view, (HeapTest)pred->test);
    }
}

/* ---- 16 bytes ---- */

static int compare_w16(const uint8_t *a, const uint8_t *b, HeapOrder order)
{
    if (order == HEAP_BYTES) {
        return memcmp(a, b, 16);
    }
    unsigned __int128 x;
    unsigned __int128 y;
    memcpy(&x, a, 16);
    memcpy(&y, b, 16);
    if (order == HEAP_SIGNED) {
        unsigned __int128 sign = (unsigned __int128)1 << 127;
        x ^= sign;
        y ^= sign;
    }
    return x < y ? -1 : x > y;
}

static bool w16_test(const uint8_t *x, const HeapPredicate *pred)
{
    if (pred->test == HEAP_IN) {
        for (uint32_t i = 0; i < pred->n_in; i++) {
            if (memcmp(x, pred->in[i].bytes, 16) == 0) {
                return true;
            }
        }
        return false;
    }
    int cmp = compare_w16(x, pred->value.bytes, (HeapOrder)pred->order);
    switch (pred->test) {
    case HEAP_EQ: return cmp == 0;
    case HEAP_NE: return cmp != 0;
    case HEAP_LT: return cmp < 0;
    case HEAP_LE: return cmp <= 0;
    case HEAP_GT: return cmp > 0;
    default: return cmp >= 0;
    }
}

/* ---- columns ---- */

static void filter_fixed(const HeapPredicate *pred, unsigned width, const uint8_t *data, unsigned n, uint64_t *words)
{
    HeapRange range;
    bool is_float = pred->order == HEAP_FLOAT;
    if (pred->test == HEAP_IN_KEYS) {
        key_filter_apply(pred->keys, heap_width_bytes(width), data, n, words);
        return;
    }
    if (pred->test != HEAP_IN) {
        heap_range(width, (HeapOrder)pred->order, (HeapTest)pred->test, &pred->value, &range);
        heap_range_apply(width, is_float, data, n, &range, words);
        return;
    }
    uint64_t any[HEAP_WORDS_MAX] = {0};
    for (uint32_t i = 0; i < pred->n_in; i++) {
        uint64_t one[HEAP_WORDS_MAX];
        memcpy(one, words, 8 * heap_words(n));
        heap_range(width, (HeapOrder)pred->order, HEAP_EQ, &pred->in[i], &range);
        heap_range_apply(width, is_float, data, n, &range, one);
        for (unsigned w = 0; w < heap_words(n); w++) {
            any[w] |= one[w];
        }
    }
    memcpy(words, any, 8 * heap_words(n));
}

static void filter_w16(const HeapPredicate *pred, const uint8_t *data, unsigned n, uint64_t *words)
{
    for (unsigned w = 0; w < heap_words(n); w++) {
        for (uint64_t bits = words[w]; bits != 0; bits &= bits - 1) {
            unsigned i = (unsigned)__builtin_ctzll(bits);
            if (!w16_test(data + 16 * (size_t)(w * 64 + i), pred)) {
                words[w] &= ~(UINT64_C(1) << i);
            }
        }
    }
}

static void filter_strings(const HeapPage *p, const PageView *views, unsigned n, const HeapPredicate *pred, uint64_t *words,
                           uint64_t *recheck)
{
    for (unsigned w = 0; w < heap_words(n); w++) {
        for (uint64_t bits = words[w]; bits != 0; bits &= bits - 1) {
            unsigned i = (unsigned)__builtin_ctzll(bits);
            const HeapView *v = &views[w * 64 + i];
            bool overflow = v->len > HEAP_VIEW_INLINE && (v->ref & HEAP_REF_OVERFLOW) != 0;
            if (!heap_view_ok(p->page, v)) {
                continue; /* the copy will report it */
            }
            StringRef s = {v, overflow                     ? NULL
                              : v->len <= HEAP_VIEW_INLINE ? v->inl
                                                           : (const char *)p->page + (v->ref & ~HEAP_REF_SHARED)};
            Answer a = string_test(s, pred);
            if (a == NO) {
                words[w] &= ~(UINT64_C(1) << i);
            } else if (a == UNDECIDED) {
                ASSERT(recheck != NULL);
                recheck[w] |= UINT64_C(1) << i;
            }
        }
    }
}

bool heap_value_may_pass(const HeapPredicate *pred, unsigned width, const HeapValue *v)
{
    if (pred->test == HEAP_IS_NULL || pred->test == HEAP_IS_NOT_NULL) {
        return (v->state == HEAP_NULL) == (pred->test == HEAP_IS_NULL);
    }
    if (v->state == HEAP_NULL) {
        return pred->nulls_pass;
    }
    if (width == HEAP_STRING) {
        return string_test((StringRef){&v->view, v->state == HEAP_OVERFLOW ? NULL : heap_view_ptr(&v->view)}, pred) !=
               NO;
    }
    uint64_t word = 1;
    if (width == HEAP_W16) {
        return w16_test(v->bytes, pred);
    }
    filter_fixed(pred, width, v->bytes, 1, &word);
    return word != 0;
}

/* Values of a column, as an array of the page has them. */
typedef struct StoredValues {
    const uint8_t *data;
    const PageU64 *nulls; /* NULL: none */
    unsigned n;
    unsigned width;
} StoredValues;

static void filter_stored(const HeapPage *p, const HeapPredicate *pred, const StoredValues *s, uint64_t *bits,
                          uint64_t *recheck)
{
    const unsigned words = heap_words(s->n);
    uint64_t selected_nulls[HEAP_WORDS_MAX];
    for (unsigned w = 0; w < words; w++) {
        uint64_t null = s->nulls != NULL ? s->nulls[w] : 0;
        selected_nulls[w] = bits[w] & null;
        bits[w] &= pred->test == HEAP_IS_NULL ? null : ~null;
    }
    if (pred->test == HEAP_IS_NULL || pred->test == HEAP_IS_NOT_NULL) {
        return;
    }
    const unsigned width = p->layout->columns[pred->column].width;
    if (!heap_predicate_fits(pred, width, s->width)) {
        heap_filter_resized(pred, &p->layout->columns[pred->column], s->width, s->data, NULL, s->n, bits);
    } else if (s->width == HEAP_STRING) {
        filter_strings(p, (const PageView *)(const void *)s->data, s->n, pred, bits, recheck);
    } else if (s->width == HEAP_W16) {
        filter_w16(pred, s->data, s->n, bits);
    } else {
        filter_fixed(pred, s->width, s->data, s->n, bits);
    }
    for (unsigned w = 0; pred->nulls_pass && w < words; w++) {
        bits[w] |= selected_nulls[w];
    }
}

/* The selected rows of one word of the selection are made into an array, and filtered as one. */
static __attribute__((noinline)) void filter_sparse(const HeapPage *p, const HeapPredicate *pred, const HeapDir *d,
                                                    unsigned w, HeapSelection *sel, HeapSelection *recheck)
{
    _Alignas(16) uint8_t values[64 * sizeof(HeapView)];
    uint16_t slots[64];
    unsigned n = 0;
    TupleScan tuples;
    for (uint64_t bits = sel->bits[w]; bits != 0; bits &= bits - 1) {
        slots[n++] = (uint16_t)(w * 64 + (unsigned)__builtin_ctzll(bits));
    }
    uint64_t nulls = 0, undecided = 0;
    tuple_scan_begin(&tuples, slots, n);
    if (n == 0 || !tuple_scan_column(p->page, &tuples, pred->column, values, &nulls)) {
        return; /* the copy will report it */
    }
    uint64_t passed = UINT64_MAX >> (64 - n);
    filter_stored(p, pred, &(StoredValues){values, &nulls, n, d->width}, &passed, &undecided);
    for (sel->bits[w] = 0; passed != 0; passed &= passed - 1) {
        heap_bit_set(sel->bits, slots[__builtin_ctzll(passed)]);
    }
    for (; undecided != 0; undecided &= undecided - 1) {
        ASSERT(recheck != NULL);
        heap_bit_set(recheck->bits, slots[__builtin_ctzll(undecided)]);
    }
}

static void filter_column(const HeapPage *p, const HeapPredicate *pred, HeapSelection *sel, HeapSelection *recheck)
{
    const HeapDir *d;
    HeapValue v;
    unsigned words = heap_words(p->n_slots);
    if (!heap_locate(p, pred->column, &d, &v)) {
        return; /* the copy will report it */
    }
    if (d == NULL) {
        /* An absent column: one answer for all rows. */
        if (!heap_value_may_pass(pred, p->layout->columns[pred->column].width, &v)) {
            memset(sel->bits, 0, 8 * words);
        }
    } else if (d->offset != 0) {
        const PageU64 *nulls = (d->flags & HEAP_DIR_NULLS) != 0 ? heap_nulls_const(p->page, d) : NULL;
        filter_stored(p, pred, &(StoredValues){p->page + d->offset, nulls, p->n_slots, d->width}, sel->bits,
                      recheck != NULL ? recheck->bits : NULL);
    } else {
        for (unsigned w = 0; w < words; w++) {
            filter_sparse(p, pred, d, w, sel, recheck);
        }
    }
}

unsigned heap_filter(const HeapPage *p, const HeapPredicate *preds, unsigned n, HeapSelection *io_sel,
                     HeapSelection *io_recheck)
{
    ASSERT(io_sel->n_words == heap_words(p->n_slots));
    heap_selection_clip(p, io_sel);
    for (unsigned i = 0; i < n; i++) {
        filter_column(p, &preds[i], io_sel, io_recheck);
    }
    if (io_recheck != NULL) { /* a row that a later predicate took out needs no second look */
        io_recheck->n_words = io_sel->n_words;
        for (unsigned w = 0; w < io_sel->n_words; w++) {
            io_recheck->bits[w] &= io_sel->bits[w];
        }
    }
    return heap_selection_count(io_sel);
}

static void filter_views(const HeapPredicate *pred, const HeapView *views, unsigned n, uint64_t *words)
{
    for (unsigned w = 0; w < heap_words(n); w++) {
        for (uint64_t bits = words[w]; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            const HeapView *v = &views[w * 64 + i];
            words[w] ^= (uint64_t)(string_test((StringRef){v, heap_view_ptr(v)}, pred) == NO) << i;
        }
    }
}

void heap_filter_values(const HeapPredicate *pred, unsigned width, const void *values, const uint64_t *nulls,
                        unsigned n, uint64_t *io_words)
{
    uint64_t selected_nulls[HEAP_WORDS_MAX];
    const unsigned words = heap_words(n);
    ASSERT(n <= HEAP_SLOTS_MAX);
    for (unsigned w = 0; w < words; w++) {
        selected_nulls[w] = nulls != NULL ? io_words[w] & nulls[w] : 0;
        io_words[w] = pred->test == HEAP_IS_NULL ? selected_nulls[w] : io_words[w] ^ selected_nulls[w];
    }
    if (pred->test == HEAP_IS_NULL || pred->test == HEAP_IS_NOT_NULL) {
        return;
    }
    if (width == HEAP_STRING) {
        filter_views(pred, values, n, io_words);
    } else if (width == HEAP_W16) {
        filter_w16(pred, values, n, io_words);
    } else {
        filter_fixed(pred, width, values, n, io_words);
    }
    for (unsigned w = 0; pred->nulls_pass && w < words; w++) {
        io_words[w] |= selected_nulls[w];
    }
}
