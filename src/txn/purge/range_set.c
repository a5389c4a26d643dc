/*
 * txn/purge/range_set.c: ranges of dead index entries (see range_set.h).
 *
 * Key idea: a range that grew at its end would always be too young for a statement that began a moment ago, and that one would read all
 * of it. So neighbours merge only when the result spans less time than it is old. A snapshot then reads no more entries than died
 * during its own life, and the number of ranges is logarithmic. After a second anything merges, and so does what is small.
 */
#include "txn/purge/range_set.h"

#include <string.h>

#include "base/minmax.h"

#define SETTLED_TS (UINT64_C(1000000) << 12)
enum { FEW_ENTRIES = 32 };

bool range_end_set(RangeEnd *end, BTreePlace place)
{
    if (place.key.len > RANGE_KEY_MAX) {
        return false;
    }
    if (place.key.len > 0) {
        memcpy(end->key, place.key.p, place.key.len);
    }
    end->len = place.key.len;
    end->tid = place.tid;
    return true;
}

static int compare(const RangeEnd *a, const RangeEnd *b)
{
    return btree_place_cmp(range_end_place(a), range_end_place(b));
}

static bool is_same(const RangeEnd *a, const RangeEnd *b)
{
    return a->tid == b->tid && a->len == b->len && memcmp(a->key, b->key, a->len) == 0;
}

/* The number of ranges that end at or before the place. */
static uint32_t count_before(const RangeSet *s, BTreePlace place)
{
    uint32_t low = 0, high = s->n;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (btree_place_cmp(range_end_place(&s->v[middle].high), place) <= 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* The number of ranges that begin before the place. */
static uint32_t count_begun(const RangeSet *s, const RangeEnd *place)
{
    const uint32_t n = count_before(s, range_end_place(place));
    return n < s->n && compare(&s->v[n].low, place) < 0 ? n + 1 : n;
}

/* The first range that a scan from the place meets; not below s->n: none. */
static uint32_t first_ahead(const RangeSet *s, bool backward, const RangeEnd *place)
{
    return backward ? count_begun(s, place) - 1 : count_before(s, range_end_place(place));
}

bool range_set_next(const RangeSet *s, bool backward, const RangeEnd *place, RangeEnd *out_begin)
{
    const uint32_t next = first_ahead(s, backward, place);
    if (next < s->n) {
        *out_begin = backward ? s->v[next].high : s->v[next].low;
    }
    return next < s->n;
}

bool range_set_skip(const RangeSet *s, uint64_t snapshot, bool backward, RangeEnd *io_place, Lsn *io_gate)
{
    uint32_t i = first_ahead(s, backward, io_place);
    for (; i < s->n; i = backward ? i - 1 : i + 1) { /* below 0 it wraps around */
        const DeadRange *r = &s->v[i];
        if (backward ? compare(&r->high, io_place) < 0 : compare(&r->low, io_place) > 0) {
            break;
        }
        if (r->ts > snapshot) {
            return false;
        }
        *io_place = backward ? r->low : r->high;
        *io_gate = lsn_max(*io_gate, r->gate);
    }
    return true;
}

static void remove_at(RangeSet *s, uint32_t at)
{
    memmove(s->v + at, s->v + at + 1, (--s->n - at) * sizeof *s->v);
}

static uint64_t later_ts(const DeadRange *a, const DeadRange *b)
{
    return MAX(a->ts, b->ts);
}

static uint64_t earlier_first_ts(const DeadRange *a, const DeadRange *b)
{
    return MIN(a->first_ts, b->first_ts);
}

static void join(DeadRange *left, const DeadRange *right)
{
    left->high = right->high;
    left->ts = later_ts(left, right);
    left->first_ts = earlier_first_ts(left, right);
    left->entries = MIN(left->entries + right->entries, UINT32_MAX);
    left->gate = lsn_max(left->gate, right->gate);
}

/* Joins the oldest two neighbours. A range that is dropped leaves a gap, which keeps others from merging: that comes last. */
static void make_room(RangeSet *s)
{
    uint32_t oldest = 0, smallest = 0;
    for (uint32_t i = 1; i < s->n; i++) {
        const DeadRange *r = &s->v[i];
        smallest = r->entries < s->v[smallest].entries ? i : smallest;
        if ((oldest == 0 || later_ts(r - 1, r) < later_ts(&s->v[oldest - 1], &s->v[oldest])) &&
            is_same(&r[-1].high, &r->low)) {
            oldest = i;
        }
    }
    if (oldest > 0) {
        join(&s->v[oldest - 1], &s->v[oldest]);
    }
    remove_at(s, oldest > 0 ? oldest : smallest);
}

/* The range overlaps no other. */
static void insert(RangeSet *s, const DeadRange *range)
{
    if (compare(&range->low, &range->high) >= 0) {
        return;
    }
    if (s->n == RANGES_MAX) {
        make_room(s);
    }
    const uint32_t at = count_before(s, range_end_place(&range->low));
    ASSERT(at == s->n || compare(&range->high, &s->v[at].low) <= 0);
    memmove(s->v + at + 1, s->v + at, (s->n++ - at) * sizeof *s->v);
    s->v[at] = *range;
}

static bool merge(DeadRange *left, const DeadRange *right, uint64_t now)
{
    const uint64_t ts = later_ts(left, right), age = now > ts ? now - ts : 0;
    const bool is_due =
        ts - earlier_first_ts(left, right) <= age || age >= SETTLED_TS || left->entries + right->entries <= FEW_ENTRIES;
    if (!is_due || !is_same(&left->high, &right->low)) {
        return false;
    }
    join(left, right);
    return true;
}

static void merge_all(RangeSet *s, uint64_t now)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        if ((kept == 0 || !merge(&s->v[kept - 1], &s->v[i], now)) && kept++ != i) {
            s->v[kept - 1] = s->v[i];
        }
    }
    s->n = kept;
}

void range_set_add(RangeSet *s, DeadRange range, bool backward, uint64_t now)
{
    const uint32_t next = first_ahead(s, backward, backward ? &range.high : &range.low);
    if (next < s->n && backward && compare(&s->v[next].high, &range.low) > 0) {
        range.low = s->v[next].high;
    } else if (next < s->n && !backward && compare(&s->v[next].low, &range.high) < 0) {
        range.high = s->v[next].low;
    }
    insert(s, &range);
    merge_all(s, now);
}

void range_set_cut(RangeSet *s, BTreePlace entry)
{
    const uint32_t at = count_before(s, entry);
    if (at == s->n || btree_place_cmp(range_end_place(&s->v[at].low), entry) > 0) {
        return;
    }
    DeadRange left = s->v[at];
    DeadRange right = left; /* either may have all the entries */
    remove_at(s, at);
    if (range_end_set(&left.high, entry) && range_end_set(&right.low, (BTreePlace){entry.key, entry.tid + 1})) {
        insert(s, &left);
        insert(s, &right);
    }
}

void range_set_expire(RangeSet *s, uint64_t horizon)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        if (s->v[i].ts > horizon && kept++ != i) {
            s->v[kept - 1] = s->v[i];
        }
    }
    s->n = kept;
}
