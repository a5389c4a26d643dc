/*
 * feed/holders.c: the windows and consumers of a round, and which commits they need.
 *
 * Key idea: only the oldest holder of each source matters. When that position rises from one round to the next, the
 * commits in between are released, whether a holder has moved, was dropped or was lost.
 */
#include <stdlib.h>

#include "feed/retention.h"

enum { SOURCE_DATABASE = 64 }; /* after the table bits */

static int by_length(const void *a, const void *b)
{
    const int64_t x = ((const Holder *)a)->window_us, y = ((const Holder *)b)->window_us;
    return (x > y) - (x < y);
}

static Status load_window(Round *r, CatView *v, const HeapValue *row)
{
    Holder w = {.database = cat_get_oid(&row[rdb_history_dbid]),
                .table = cat_get_oid(&row[rdb_history_relid]),
                .window_us = row[rdb_history_window_us].i64};
    w.tables = table_bit(w.table);
    TRY(horizon_get(r->cx, v, w.database, w.table, &w.was.v));
    w.now = w.was = lsn_max(lsn_max(w.was, r->kept.position), (Lsn){row[rdb_history_since].u64});
    return VEC_PUSH(&r->holders, w) ? ST_OK : ctx_nomem(r->cx, sizeof w);
}

Status holders_load_locked(Round *r, CatView *v)
{
    CatRowSet rows;
    TRY(cat_find(r->cx, v, rdb_history_relation_index, NULL, 0, &rows));
    r->holders.n = 0;
    for (uint32_t i = 0; i < rows.n; i++) {
        TRY(load_window(r, v, rows.rows[i].values));
    }
    r->n_windows = r->holders.n;
    if (r->n_windows > 1) {
        qsort(r->holders.v, r->n_windows, sizeof *r->holders.v, by_length);
    }
    return consumers_list_locked(r->cx, r->feed, &r->holders);
}

/* ---- sources ---- */

static Holder *oldest_of(const Round *r, uint64_t source)
{
    uint64_t index = 0;
    return u64map_get(&r->oldest, source, &index) ? &r->holders.v[index] : NULL;
}

/* A holder without a predecessor in the last round, as after a start, releases what it has passed in this one. */
static Status add_to_source(Round *r, size_t index, unsigned bit)
{
    const Holder *h = &r->holders.v[index];
    const uint64_t source = table_key(h->database, bit);
    const Holder *other = oldest_of(r, source);
    uint64_t before = LSN_MAX.v;
    (void)u64map_get(&r->state->needed_after, source, &before);
    const bool is_noted = u64map_put(&r->state->needed_after, source, lsn_min((Lsn){before}, h->was).v) &&
                          ((other != NULL && lsn_le(other->now, h->now)) || u64map_put(&r->oldest, source, index));
    return is_noted ? ST_OK : ctx_nomem(r->cx, sizeof source);
}

static Status find_oldest(Round *r)
{
    u64map_clear(&r->oldest);
    for (size_t i = 0; i < r->holders.n; i++) {
        TRY(r->holders.v[i].needs_all ? add_to_source(r, i, SOURCE_DATABASE) : ST_OK);
        for (uint64_t bits = r->holders.v[i].tables; bits != 0; bits &= bits - 1) {
            TRY(add_to_source(r, i, (unsigned)__builtin_ctzll(bits)));
        }
    }
    return ST_OK;
}

Status holders_settle(Round *r)
{
    U64Map *needed_after = &r->state->needed_after;
    const Lsn last = feed_last_position(r->feed);
    uint64_t source = 0, value = 0;
    TRY(find_oldest(r));
    for (size_t cursor = 0; u64map_next(needed_after, &cursor, &source, &value);) {
        const Holder *h = oldest_of(r, source);
        TRY(removal_release(r, (Lsn){value}, h != NULL ? h->now : last));
    }
    u64map_clear(needed_after);
    for (size_t cursor = 0; u64map_next(&r->oldest, &cursor, &source, &value);) {
        TRY(u64map_put(needed_after, source, r->holders.v[value].now.v) ? ST_OK : ctx_nomem(r->cx, sizeof source));
    }
    return ST_OK;
}

/* ---- commits ---- */

Holder *holders_oldest(const Round *r, Oid database, uint64_t tables)
{
    Holder *oldest = oldest_of(r, table_key(database, SOURCE_DATABASE));
    for (; tables != 0; tables &= tables - 1) {
        Holder *h = oldest_of(r, table_key(database, (unsigned)__builtin_ctzll(tables)));
        oldest = h != NULL && (oldest == NULL || lsn_lt(h->now, oldest->now)) ? h : oldest;
    }
    return oldest;
}

bool holder_needs(const Holder *h, const QueuedCommit *c)
{
    return h->database == c->note.database && (h->needs_all || (h->tables & c->note.tables) != 0) &&
           lsn_lt(h->now, c->at.position);
}

bool holders_need(const Round *r, const QueuedCommit *c)
{
    const Holder *h = holders_oldest(r, c->note.database, c->note.tables);
    return h != NULL && holder_needs(h, c);
}
