/*
 * exec/sort/sort_order.c: putting sort entries in order (see sorter.h).
 *
 * Entries are dealt out by the eight highest bits in which they differ, again and again (MSD radix sort; bits that are the same for all
 * cost nothing), until few are left, which are sorted by insertion. Dealing keeps the order of equal ones. Entries that are equal in
 * all 96 bits and have more bytes borrow the next 12 of those for their bits, and are sorted in the same way. What is still equal after
 * BORROWED_BYTES_MAX is merged, comparing the bytes.
 */
#include "base/cache.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/sort/sorter.h"

enum { FEW = 24, PIECE = 1 << 16, ENTRY_KEY_BYTES = 12, BORROWED_BYTES_MAX = 16 * ENTRY_KEY_BYTES, AHEAD = 8 };

/* ---- by the bits of entries ---- */

static void insert_few(SortEntry *e, uint32_t n)
{
    for (uint32_t i = 1; i < n; i++) {
        const SortEntry x = e[i];
        uint32_t k = i;
        for (; k > 0 && x < e[k - 1]; k--) {
            e[k] = e[k - 1];
        }
        e[k] = x;
    }
}

/* A pass over millions of entries is made in pieces, so that its inner loop need not poll. */
static uint32_t piece_end(uint32_t at, uint32_t n)
{
    return n - at < PIECE ? n : at + PIECE;
}

static STATUS between_pieces(Ctx *cx, uint32_t n)
{
    return ctx_work(cx, 2 * (size_t)piece_end(0, n));
}

static STATUS copy_entries(Ctx *cx, SortEntry *to, const SortEntry *from, uint32_t n)
{
    for (uint32_t i = 0; i < n; i = piece_end(i, n)) {
        memcpy(to + i, from + i, (piece_end(i, n) - i) * sizeof *to);
        TRY(between_pieces(cx, n));
    }
    return ST_OK;
}

Status sort_deal(Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n, uint32_t out_from[SORT_BUCKETS + 1], bool *out_dealt)
{
    COUNT_PATH(sort_by_radix);
    SortEntry differ = 0;
    bool ascend = true;
    for (uint32_t i = 1; i < n;) {
        for (uint32_t end = piece_end(i, n); i < end; i++) {
            differ |= e[i] ^ e[0];
            ascend &= e[i - 1] < e[i];
        }
        TRY(between_pieces(cx, n));
    }
    *out_dealt = !ascend && differ >> 32 != 0; /* equal keys are in the order they came */
    if (!*out_dealt) {
        return ST_OK;
    }
    const uint64_t high = (uint64_t)(differ >> 64);
    const uint32_t top =
        high != 0 ? 127 - (uint32_t)__builtin_clzll(high) : 63 - (uint32_t)__builtin_clzll((uint64_t)differ);
    const uint32_t byte_shift = top >= 39 ? top - 7 : 32;
    /* The digit lies within eight bytes of the entry, which are quicker to shift than all of it. */
    const uint32_t offset = byte_shift >= 64 ? 8 : 4, shift = byte_shift - 8 * offset;
    uint32_t at[SORT_BUCKETS] = {0};
    for (uint32_t i = 0; i < n;) {
        for (uint32_t end = piece_end(i, n); i < end; i++) {
            at[(uint8_t)(load_u64((const char *)&e[i] + offset) >> shift)]++;
        }
        TRY(between_pieces(cx, n));
    }
    out_from[0] = 0;
    for (uint32_t i = 0; i < SORT_BUCKETS; i++) {
        out_from[i + 1] = out_from[i] + at[i];
        at[i] = out_from[i];
    }
    for (uint32_t i = 0; i < n;) {
        for (uint32_t end = piece_end(i, n); i < end; i++) {
            spare[at[(uint8_t)(load_u64((const char *)&e[i] + offset) >> shift)]++] = e[i];
        }
        TRY(between_pieces(cx, n));
    }
    return copy_entries(cx, e, spare, n);
}

static STATUS sort_by_bits(Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n)
{
    if (n <= FEW) {
        insert_few(e, n);
        return ST_OK;
    }
    uint32_t from[SORT_BUCKETS + 1];
    bool dealt = false;
    TRY(sort_deal(cx, e, spare, n, from, &dealt));
    for (uint32_t i = 0; i < SORT_BUCKETS && dealt; i++) {
        TRY(from[i + 1] - from[i] > 1 ? sort_by_bits(cx, e + from[i], spare, from[i + 1] - from[i]) : ST_OK);
    }
    return ST_OK;
}

/* ---- by the other bytes ---- */

static const StrView *rest_of(const Sorter *s, SortEntry e)
{
    const TupleColumn *c = &s->rows.columns[s->n_columns];
    return (const StrView *)(const void *)(tuple_at(&s->rows, (uint32_t)e) + c->at);
}

/* Of entries with equal bits, back and forth between e and spare. Comparing strings of megabytes takes its time. */
static STATUS merge_by_rest(const Sorter *s, Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n)
{
    COUNT_PATH(sort_long_ties);
    SortEntry *from = e;
    SortEntry *to = spare;
    for (uint64_t width = 1; width < n; width *= 2) {
        for (uint64_t at = 0; at < n; at += 2 * width) {
            uint64_t a = at;
            const uint64_t middle = at + width < n ? at + width : n;
            uint64_t b = middle;
            const uint64_t end = at + 2 * width < n ? at + 2 * width : n;
            for (uint64_t i = at; i < end; i++) {
                const bool take_b = a == middle || (b < end && strview_cmp(rest_of(s, from[b]), rest_of(s, from[a])) < 0);
                to[i] = from[take_b ? b++ : a++];
                TRY(ctx_work(cx, WORK_CACHE_MISS + rest_of(s, to[i])->len / 8));
            }
        }
        SortEntry *sorted = to;
        to = from;
        from = sorted;
    }
    return from != e ? copy_entries(cx, e, from, n) : ST_OK;
}

/* The bytes from `offset` on as the bits of an entry, as if zeros followed. */
static SortEntry borrowed_bits(const StrView *rest, uint32_t offset)
{
    const uint32_t len = rest->len > offset ? rest->len - offset : 0;
    const char *p = strview_ptr(rest) + (len > 0 ? offset : 0);
    const uint64_t first = len >= 8 ? load_u64(p) : load_few(p, len);
    const uint64_t second = len <= 8 ? 0 : load_few(p + 8, len < ENTRY_KEY_BYTES ? len - 8 : 4);
    return (SortEntry)__builtin_bswap64(first) << 64 | __builtin_bswap64(second);
}

/* Rows and their bytes are in no cache: first the row is asked for, and when it has come, what it points to. */
static void prefetch_ties(const Sorter *s, const SortEntry *e, uint32_t at, uint32_t n, uint32_t offset)
{
    const uint64_t far = (uint64_t)at + 2 * AHEAD, near = (uint64_t)at + AHEAD;
    if (far + 1 < n && (sort_same_key(e[far], e[far - 1]) || sort_same_key(e[far], e[far + 1]))) {
        cache_prefetch(rest_of(s, e[far]));
    }
    if (near + 1 < n && (sort_same_key(e[near], e[near - 1]) || sort_same_key(e[near], e[near + 1]))) {
        const StrView *rest = rest_of(s, e[near]);
        cache_prefetch(strview_ptr(rest) + (rest->len > offset ? offset : 0));
    }
}

/* The entries are in the order of their bits, and those with equal bits are equal in `offset` bytes more. The bits stay as they are. */
static STATUS break_ties(const Sorter *s, Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n, uint32_t offset)
{
    for (uint32_t first = 0, end = 1; first + 1 < n; first = end++) {
        const SortEntry bits = e[first] >> 32 << 32;
        if (!sort_same_key(bits, e[end])) {
            prefetch_ties(s, e, first, n, offset);
            TRY(ctx_round(cx, first));
            continue;
        }
        bool has_more = false;
        for (end = first; end < n && sort_same_key(bits, e[end]); end++) {
            prefetch_ties(s, e, end, n, offset);
            const StrView *rest = rest_of(s, e[end]);
            has_more |= rest->len > offset + ENTRY_KEY_BYTES;
            e[end] = offset < BORROWED_BYTES_MAX ? borrowed_bits(rest, offset) | (uint32_t)e[end] : e[end];
            TRY(ctx_round(cx, end));
        }
        if (offset >= BORROWED_BYTES_MAX) {
            TRY(merge_by_rest(s, cx, e + first, spare, end - first));
            continue;
        }
        TRY(sort_by_bits(cx, e + first, spare, end - first));
        TRY(has_more ? break_ties(s, cx, e + first, spare, end - first, offset + ENTRY_KEY_BYTES) : ST_OK);
        for (uint32_t i = first; i < end; i++) {
            e[i] = bits | (uint32_t)e[i];
        }
    }
    return ST_OK;
}

Status sort_range(const Sorter *s, Ctx *cx, SortEntry *e, SortEntry *spare, uint32_t n)
{
    TRY(sort_by_bits(cx, e, spare, n));
    return s->has_rest ? break_ties(s, cx, e, spare, n, 0) : ST_OK;
}
