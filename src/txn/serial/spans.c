/*
 * txn/serial/spans.c: a set of key ranges in bounded memory (see spans.h).
 */
#include "txn/serial/spans.h"

#include <stdlib.h>

void spans_init(SpanSet *s, Budget *budget, size_t limit_bytes)
{
    ASSERT(limit_bytes < UINT32_MAX / 2);
    *s = (SpanSet){.spans = {.budget = budget}, .limit_bytes = limit_bytes};
    strbuf_init(&s->bytes, budget);
}

void spans_done(SpanSet *s)
{
    VEC_DONE(&s->spans);
    strbuf_done(&s->bytes);
}

static Str bytes_of(const SpanSet *s, SpanKey key)
{
    return (Str){s->bytes.p + key.at, key.len};
}

static bool ends_after(const SpanSet *s, const KeySpan *span, Str key)
{
    return span->high.len == 0 || str_cmp(bytes_of(s, span->high), key) > 0;
}

static bool ends_later(const SpanSet *s, const KeySpan *a, const KeySpan *b)
{
    return b->high.len != 0 && ends_after(s, a, bytes_of(s, b->high));
}

static int compare_start(const SpanSet *s, const KeySpan *span, uint64_t object, Str key)
{
    if (span->object != object) {
        return span->object < object ? -1 : 1;
    }
    return str_cmp(bytes_of(s, span->low), key);
}

/* ---- searching ---- */

static const KeySpan *find_sorted(const SpanSet *s, uint64_t object, Str key)
{
    size_t low = 0;
    size_t high = s->sorted;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare_start(s, &s->spans.v[middle], object, key) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const KeySpan *span = low > 0 ? &s->spans.v[low - 1] : NULL;
    return span != NULL && span->object == object && ends_after(s, span, key) ? span : NULL;
}

const KeySpan *spans_find(const SpanSet *s, uint64_t object, BTreeBytes key)
{
    ASSERT(s->sorted == s->spans.n);
    return find_sorted(s, object, (Str){(const char *)key.p, key.len});
}

bool spans_has_object(const SpanSet *s, uint64_t object)
{
    for (size_t i = 0; i < s->spans.n; i++) {
        if (s->spans.v[i].object == object) {
            return true;
        }
    }
    return false;
}

/* ---- sorting and coarsening ---- */

static int compare_spans(const void *a, const void *b, void *set)
{
    const KeySpan *other = b;
    return compare_start(set, a, other->object, bytes_of(set, other->low));
}

static void absorb(const SpanSet *s, KeySpan *span, const KeySpan *next)
{
    span->columns |= next->columns;
    if (ends_later(s, next, span)) {
        span->high = next->high;
    }
}

void spans_sort(SpanSet *s)
{
    KeySpan *v = s->spans.v;
    size_t n = 1;
    if (s->sorted == s->spans.n) {
        return;
    }
    qsort_r(v, s->spans.n, sizeof *v, compare_spans, s);
    for (size_t i = 1; i < s->spans.n; i++) {
        if (v[n - 1].object == v[i].object && ends_after(s, &v[n - 1], bytes_of(s, v[i].low))) {
            absorb(s, &v[n - 1], &v[i]);
        } else {
            v[n++] = v[i];
        }
    }
    s->sorted = s->spans.n = n;
}

/* How many spans the object with the most has; *out_bytes is what all spans need. */
static size_t measure(const SpanSet *s, size_t *out_bytes)
{
    size_t most = 0, run = 0, bytes = 0;
    for (size_t i = 0; i < s->spans.n; i++) {
        const KeySpan *span = &s->spans.v[i];
        run = i > 0 && span[-1].object == span->object ? run + 1 : 1;
        most = run > most ? run : most;
        bytes += sizeof *span + span->low.len + span->high.len;
    }
    *out_bytes = bytes;
    return most;
}

/* Joins the spans two by two in the objects that have more than `spared`. */
static void join_pairs(SpanSet *s, size_t spared)
{
    KeySpan *v = s->spans.v;
    size_t n = 0;
    for (size_t first = 0, end = 0; first < s->spans.n; first = end) {
        while (end < s->spans.n && v[end].object == v[first].object) {
            end++;
        }
        for (size_t i = first; i < end; i++) {
            if (end - first > spared && (i - first) % 2 == 1) {
                absorb(s, &v[n - 1], &v[i]);
            } else {
                v[n++] = v[i];
            }
        }
    }
    s->sorted = s->spans.n = n;
}

static void move_key(const SpanSet *s, SpanKey *io_key, StrBuf *to)
{
    Str bytes = bytes_of(s, *io_key);
    io_key->at = (uint32_t)to->len;
    strbuf_append(to, bytes.p, bytes.len);
}

static bool drop_unused_bytes(SpanSet *s)
{
    StrBuf used;
    strbuf_init(&used, s->bytes.budget);
    for (size_t i = 0; i < s->spans.n; i++) {
        move_key(s, &s->spans.v[i].low, &used);
        move_key(s, &s->spans.v[i].high, &used);
    }
    strbuf_done(&s->bytes);
    s->bytes = used;
    return !used.failed;
}

/* To half of the limit, so that the cost of sorting is spread over as many additions. Each round halves `most`. */
static bool shrink(SpanSet *s)
{
    size_t bytes;
    spans_sort(s);
    for (size_t most = measure(s, &bytes); bytes > s->limit_bytes / 2; most = measure(s, &bytes)) {
        if (most == 1) {
            return false;
        }
        join_pairs(s, most / 2);
    }
    return drop_unused_bytes(s);
}

/* ---- adding ---- */

/*
 * Appends the first key of a bound or, with `after`, the first one behind all its keys. Where there is none the result is empty, which
 * as either end of a span means that it is open.
 */
static SpanKey put_edge(StrBuf *to, const BTreeBound *bound, bool after)
{
    const size_t at = to->len;
    size_t len = bound->key.len;
    if (bound->edge == BTREE_UNBOUNDED) {
        return (SpanKey){0, 0};
    }
    const bool cut = len > BTREE_ENTRY_MAX; /* no key is so long: the bound stands just behind its first bytes */
    if (cut || (after && !bound->prefix)) {
        strbuf_append(to, bound->key.p, cut ? BTREE_ENTRY_MAX : len);
        strbuf_putc(to, '\0');
    } else if (after) {
        while (len > 0 && bound->key.p[len - 1] == 0xff) {
            len--;
        }
        if (len > 0) {
            strbuf_append(to, bound->key.p, len - 1);
            strbuf_putc(to, (char)(bound->key.p[len - 1] + 1));
        }
    } else {
        strbuf_append(to, bound->key.p, len);
    }
    return (SpanKey){(uint32_t)at, (uint32_t)(to->len - at)};
}

static bool adds_nothing(const SpanSet *s, const KeySpan *span)
{
    const Str low = bytes_of(s, span->low);
    const KeySpan *known = find_sorted(s, span->object, low);
    return !ends_after(s, span, low) ||
           (known != NULL && !ends_later(s, span, known) && (span->columns & ~known->columns) == 0);
}

bool spans_add(SpanSet *s, uint64_t object, const BTreeRange *range, TxnColumns columns)
{
    const size_t before = s->bytes.len;
    KeySpan span = {.object = object, .columns = columns};
    span.low = put_edge(&s->bytes, &range->lower, range->lower.edge == BTREE_EXCLUSIVE);
    span.high = put_edge(&s->bytes, &range->upper, range->upper.edge == BTREE_INCLUSIVE);
    if (s->bytes.failed) {
        return false;
    }
    if (adds_nothing(s, &span)) {
        s->bytes.len = before;
        return true;
    }
    return VEC_PUSH(&s->spans, span) && (s->spans.n * sizeof span + s->bytes.len <= s->limit_bytes || shrink(s));
}
