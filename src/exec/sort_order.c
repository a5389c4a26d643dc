/*
 * exec/sort_order.c: putting sort entries in order (see sorter.h).
 *
 * Entries are dealt out by the eight highest bits in which they differ, again and again (MSD radix sort; bits that are the same for all
 * cost nothing), until few are left, which are sorted by insertion. Dealing keeps the order of equal ones. What is equal in all 96
 * bits and has more bytes is merged, comparing those.
 */
#include "base/try.h"
#include "base/work.h"
#include "exec/sorter.h"

enum { FEW = 24, PIECE = 1 << 16 };

static const StrView *rest_of(const Sorter *s, SortEntry e)
{
    const TupleColumn *c = &s->rows.columns[s->n_columns];
    return (const StrView *)(const void *)(tuple_at(&s->rows, (uint32_t)e) + c->at);
}

static bool comes_before(const Sorter *s, SortEntry a, SortEntry b)
{
    if (s->has_rest && sort_same_key(a, b)) {
        int c = strview_cmp(rest_of(s, a), rest_of(s, b));
        if (c != 0) {
            return c < 0;
        }
    }
    return a < b;
}

static void insert_few(const Sorter *s, SortEntry *e, uint32_t n)
{
    for (uint32_t i = 1; i < n; i++) {
        SortEntry x = e[i];
        uint32_t k = i;
        if (!s->has_rest) { /* numbers are all there is */
            for (; k > 0 && x < e[k - 1]; k--) {
                e[k] = e[k - 1];
            }
        } else {
            for (; k > 0 && comes_before(s, x, e[k - 1]); k--) {
                e[k] = e[k - 1];
            }
        }
        e[k] = x;
    }
}

/* Comparing strings of megabytes takes its time: so much for ctx_work. */
static size_t cost_of(const Sorter *s, const SortEntry *e, uint32_t n)
{
    size_t cost = 4 * (size_t)n;
    for (uint32_t i = 0; i < n && s->has_rest; i++) {
        cost += WORK_CACHE_MISS + rest_of(s, e[i])->len / 8;
    }
    return cost;
}

/* A pass over millions of entries is made in pieces, so that its inner loop need not poll. */
static uint32_t piece_end(uint32_t at, uint32_t n)
{
    return n - at < PIECE ? n : at + PIECE;
}

static STATUS between_pieces(const Sorter *s, uint32_t n)
{
    return ctx_work(s->op->exec->cx, 2 * (size_t)piece_end(0, n));
}

static STATUS copy_entries(const Sorter *s, SortEntry *to, const SortEntry *from, uint32_t n)
{
    for (uint32_t i = 0; i < n; i = piece_end(i, n)) {
        memcpy(to + i, from + i, (piece_end(i, n) - i) * sizeof *to);
        TRY(between_pieces(s, n));
    }
    return ST_OK;
}

/* Runs of FEW are sorted and merged, back and forth between e and spare. */
static STATUS merge_rest(const Sorter *s, SortEntry *e, SortEntry *spare, uint32_t n)
{
    for (uint32_t at = 0; at < n; at += FEW) {
        uint32_t some = n - at < FEW ? n - at : FEW;
        insert_few(s, e + at, some);
        Status st = ctx_work(s->op->exec->cx, cost_of(s, e + at, some) * some / 4);
        if (st != ST_OK) {
            return st;
        }
    }
    SortEntry *from = e;
    SortEntry *to = spare;
    for (uint64_t width = FEW; width < n; width *= 2) {
        for (uint64_t at = 0; at < n; at += 2 * width) {
            uint64_t a = at;
            uint64_t middle = at + width < n ? at + width : n;
            uint64_t b = middle;
            uint64_t end = at + 2 * width < n ? at + 2 * width : n;
            for (uint64_t i = at; i < end; i++) {
                bool take_b = a == middle || (b < end && comes_before(s, from[b], from[a]));
                to[i] = from[take_b ? b++ : a++];
                Status st = ctx_work(s->op->exec->cx, cost_of(s, to + i, 1));
                if (st != ST_OK) {
                    return st;
                }
            }
        }
        SortEntry *sorted = to;
        to = from;
        from = sorted;
    }
    return from != e ? copy_entries(s, e, from, n) : ST_OK;
}

static STATUS deal_out(const Sorter *s, SortEntry *e, SortEntry *spare, uint32_t n)
{
    SortEntry differ = 0;
    for (uint32_t i = 1; i < n;) {
        for (uint32_t end = piece_end(i, n); i < end; i++) {
            differ |= e[i] ^ e[0];
        }
        TRY(between_pieces(s, n));
    }
    if (differ >> 32 == 0) {
        return s->has_rest ? merge_rest(s, e, spare, n) : ST_OK; /* otherwise they are in the order they came */
    }
    uint64_t high = (uint64_t)(differ >> 64);
    uint32_t top = high != 0 ? 127 - (uint32_t)__builtin_clzll(high) : 63 - (uint32_t)__builtin_clzll((uint64_t)differ);
    uint32_t shift = top >= 39 ? top - 7 : 32;
    uint32_t from[257] = {0};
    for (uint32_t i = 0; i < n;) {
        for (uint32_t end = piece_end(i, n); i < end; i++) {
            from[(uint8_t)(e[i] >> shift) + 1]++;
        }
        TRY(between_pieces(s, n));
    }
    for (uint32_t i = 0; i < 256; i++) {
        from[i + 1] += from[i];
    }
    uint32_t at[256];
    memcpy(at, from, sizeof at);
    for (uint32_t i = 0; i < n;) {
        for (uint32_t end = piece_end(i, n); i < end; i++) {
            spare[at[(uint8_t)(e[i] >> shift)]++] = e[i];
        }
        TRY(between_pieces(s, n));
    }
    TRY(copy_entries(s, e, spare, n));
    for (uint32_t i = 0; i < 256; i++) {
        uint32_t some = from[i + 1] - from[i];
        Status st = ST_OK;
        if (some > FEW) {
            st = deal_out(s, e + from[i], spare, some);
        } else {
            insert_few(s, e + from[i], some);
            st = ctx_work(s->op->exec->cx, cost_of(s, e + from[i], some));
        }
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

Status sort_entries(Sorter *s, SortEntry *spare)
{
    if (s->n_entries <= FEW) {
        insert_few(s, s->entries, s->n_entries);
        return ST_OK;
    }
    return deal_out(s, s->entries, spare, s->n_entries);
}
