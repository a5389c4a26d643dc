/*
 * feed/retention.c: removes the events that no window and no consumer needs, and the oldest beyond the size limit.
 *
 * Key idea: everything that needs events is a position: `held` for the consumers, a horizon for each table with
 * history, and `kept`, the lowest of them. A round first commits higher positions, and then deletes. Up to `kept` whole
 * rows of rdb_commit go, with their batches. Above it, only the batches of those transactions go that a position has just
 * passed and that touch no table with a lower horizon. A crash in between leaves garbage, which goes when `kept` passes.
 */
#include <stdlib.h>

#include "feed/feed_int.h"

enum { DELETES_PER_TRANSACTION = 1024 };
/* After so long a round returns, so that the commit queue is stored in between. */
enum { SWEEP_US = 500 * 1000 };

typedef struct Window {
    Oid database, table;
    int64_t window_us;
    Lsn was, now; /* its events are whole after these, before the round and after it */
} Window;

typedef struct Round {
    Ctx *cx;
    Feed *feed;
    Commits *commits;
    VEC(Window) windows; /* by the length of the window */
    Lsn forced;          /* the size limit takes all up to here */
    Lsn held_was, held;
    CommitPoint kept;
    /* Deleting: */
    uint32_t commit, batch; /* the next ones, in `commits` */
    uint64_t freed_bytes;
    bool is_done;
} Round;

/* ---- new positions ---- */

static int by_length(const void *a, const void *b)
{
    const int64_t x = ((const Window *)a)->window_us, y = ((const Window *)b)->window_us;
    return (x > y) - (x < y);
}

static Status load_windows(Round *r, CatView *v)
{
    CatRowSet rows;
    TRY(cat_find(r->cx, v, rdb_history_relation_index, NULL, 0, &rows));
    r->windows.n = 0;
    for (uint32_t i = 0; i < rows.n; i++) {
        const HeapValue *values = rows.rows[i].values;
        Window w = {.database = cat_get_oid(&values[rdb_history_dbid]),
                    .table = cat_get_oid(&values[rdb_history_relid]),
                    .window_us = values[rdb_history_window_us].i64};
        TRY(horizon_get(r->cx, v, w.database, w.table, &w.was.v));
        w.now = w.was = lsn_max(lsn_max(w.was, r->kept.position), (Lsn){values[rdb_history_since].u64});
        TRY(VEC_PUSH(&r->windows, w) ? ST_OK : ctx_nomem(r->cx, sizeof w));
    }
    if (r->windows.n > 1) {
        qsort(r->windows.v, r->windows.n, sizeof *r->windows.v, by_length);
    }
    return ST_OK;
}

/* Moves each window's horizon up to its beginning in time. *io_lowest falls to the lowest of them. */
static Status move_windows(Round *r, CatView *v, Lsn *io_lowest)
{
    const int64_t now_us = os_wall_us() - TS_EPOCH_US;
    Lsn target = LSN_NONE;
    for (Window *w = r->windows.v; w < r->windows.v + r->windows.n; w++) {
        bool known = true;
        if (w == r->windows.v || w->window_us != w[-1].window_us) {
            TRY(commits_at(r->cx, r->feed, v, ts_of_time(now_us - w->window_us), &target, &known));
            target = lsn_max(known ? lsn_min(target, r->held) : LSN_NONE, r->forced);
        }
        w->now = lsn_max(w->was, target);
        *io_lowest = lsn_min(*io_lowest, w->now);
    }
    return ST_OK;
}

/* `kept` is the end of a row of rdb_commit: the last one that lies wholly at or below `lowest`. */
static Status move_kept(Round *r, CatView *v, Lsn lowest)
{
    KeyedRow row;
    TRY(commits_row(r->cx, v, lowest, &row, r->commits));
    const CommitPoint kept = row.found ? r->commits->before : commits_stored(r->feed);
    if (lsn_le(kept.position, r->kept.position)) {
        return ST_OK;
    }
    r->kept = kept;
    TRY(horizon_set(r->cx, v, 0, HORIZON_KEPT, kept.position.v));
    return horizon_set(r->cx, v, 0, HORIZON_KEPT_TS, kept.ts.v);
}

/* A horizon that `kept` has passed says nothing any more. So those of dropped tables go too. */
static Status save_windows(Round *r, CatView *v)
{
    CatRowSet rows;
    TRY(cat_find(r->cx, v, rdb_horizon_relation_index, NULL, 0, &rows));
    for (const CatRow *row = rows.rows; row < rows.rows + rows.n; row++) {
        if (cat_get_oid(&row->values[rdb_horizon_dbid]) != 0 &&
            row->values[rdb_horizon_value].u64 <= r->kept.position.v) {
            TRY(cat_delete(r->cx, v, CAT_rdb_horizon, row));
        }
    }
    for (const Window *w = r->windows.v; w < r->windows.v + r->windows.n; w++) {
        if (lsn_lt(lsn_max(w->was, r->kept.position), w->now)) {
            TRY(horizon_set(r->cx, v, w->database, w->table, w->now.v));
        }
    }
    return ST_OK;
}

static Status write_positions(void *arg, Ctx *cx, CatView *v)
{
    Round *r = arg;
    Lsn lowest = r->held;
    TRY(load_windows(r, v));
    TRY(move_windows(r, v, &lowest));
    TRY(move_kept(r, v, lowest));
    TRY(save_windows(r, v));
    return lsn_lt(r->held_was, r->held) ? horizon_set(cx, v, 0, HORIZON_HELD, r->held.v) : ST_OK;
}

/* No position passes the last stored commit, so every table that has a commit below one of them is in rdb_history. */
static Status move_positions(Round *r)
{
    Feed *f = r->feed;
    const Lsn stored = commits_stored(f).position;
    mutex_lock(&f->write_mutex);
    const Lsn hold = consumers_hold_locked(f);
    f->unswept_to = hold.v != LSN_MAX.v ? feed_last_position(f) : f->unswept_to;
    r->kept = f->kept;
    r->held_was = f->held;
    r->held = lsn_max(lsn_max(lsn_min(hold, stored), r->forced), f->held);
    const Status st = feed_transact(r->cx, f, write_positions, r);
    if (st == ST_OK) {
        mutex_lock(&f->mutex);
        f->kept = r->kept;
        f->held = r->held;
        mutex_unlock(&f->mutex);
        consumers_lose_locked(f);
    }
    mutex_unlock(&f->write_mutex);
    return st;
}

/* ---- deleting ---- */

/* The transaction lowers the store's size by r->freed_bytes. */
static Status save_size(Round *r, CatView *v)
{
    const uint64_t bytes = atomic_load(&r->feed->bytes);
    r->freed_bytes = r->freed_bytes < bytes ? r->freed_bytes : bytes;
    return horizon_set(r->cx, v, 0, HORIZON_BYTES, bytes - r->freed_bytes);
}

static Status transact_deleting(Round *r, FeedWork *work)
{
    r->freed_bytes = 0;
    TRY(feed_transact(r->cx, r->feed, work, r));
    atomic_fetch_sub(&r->feed->bytes, r->freed_bytes);
    return ST_OK;
}

/* Deletes the next batches of r->commits. */
static Status delete_some(void *arg, Ctx *cx, CatView *v)
{
    Round *r = arg;
    for (unsigned n = 0; n < DELETES_PER_TRANSACTION && r->commit < r->commits->n; n++) {
        const QueuedCommit *c = &r->commits->v[r->commit];
        const ArenaMark mark = arena_mark(cx->arena);
        KeyedRow row;
        TRY(batch_get(cx, v, c->xid, r->batch, KEYED_SHORT, &row));
        TRY(row.found ? keyed_delete(cx, v, CAT_rdb_event, &row) : ST_OK);
        r->freed_bytes += row.found ? row.values[rdb_event_data].view.len + BATCH_OVERHEAD_BYTES : 0;
        arena_rewind(cx->arena, mark);
        if (++r->batch >= c->note.n_batches) {
            r->commit++;
            r->batch = 0;
        }
    }
    return save_size(r, v);
}

static bool is_stopping(const Round *r)
{
    return atomic_load(&r->feed->stop) != 0;
}

static Status delete_batches(Round *r)
{
    r->commit = r->batch = 0;
    while (r->commit < r->commits->n && !is_stopping(r)) {
        TRY(transact_deleting(r, delete_some));
    }
    return ST_OK;
}

typedef struct RowRead {
    Round *round;
    Lsn after;
} RowRead;

static Status read_row(void *arg, Ctx *cx, CatView *v)
{
    const RowRead *read = arg;
    KeyedRow row;
    return commits_row(cx, v, read->after, &row, read->round->commits);
}

static Status delete_first_row(void *arg, Ctx *cx, CatView *v)
{
    Round *r = arg;
    KeyedRow row;
    TRY(commits_row(cx, v, LSN_NONE, &row, r->commits));
    TRY(keyed_delete(cx, v, CAT_rdb_commit, &row));
    r->freed_bytes = (uint64_t)r->commits->n * COMMIT_ENTRY_BYTES;
    return save_size(r, v);
}

/* The last position in the row that r->commits has; LSN_MAX if there was no row. */
static Lsn row_end(const Round *r)
{
    return r->commits->n > 0 ? r->commits->v[r->commits->n - 1].at.position : LSN_MAX;
}

/* Deletes the rows up to `kept`, oldest first. r->is_done: none is left, and r->commits has the first that stays. */
static Status sweep(Round *r, int64_t until_us)
{
    r->is_done = false;
    while (os_monotonic_us() < until_us && !is_stopping(r)) {
        TRY(feed_transact(r->cx, r->feed, read_row, &(RowRead){.round = r}));
        if (lsn_lt(r->kept.position, row_end(r))) {
            r->is_done = true;
            return ST_OK;
        }
        TRY(delete_batches(r));
        TRY(is_stopping(r) ? ST_OK : transact_deleting(r, delete_first_row));
    }
    return ST_OK;
}

/* For each database the bits of the tables whose events are needed somewhere in (.., to]. */
static Status needed_tables(const Round *r, Lsn to, U64Map *out)
{
    for (const Window *w = r->windows.v; w < r->windows.v + r->windows.n; w++) {
        uint64_t bits = 0;
        (void)u64map_get(out, w->database, &bits);
        if (lsn_lt(w->now, to) && !u64map_put(out, w->database, bits | table_bit(w->table))) {
            return ctx_nomem(r->cx, sizeof bits);
        }
    }
    return ST_OK;
}

static void leave_unneeded(Commits *commits, Lsn from, Lsn to, const U64Map *needed)
{
    uint32_t n = 0;
    for (const QueuedCommit *c = commits->v; c < commits->v + commits->n; c++) {
        uint64_t bits = 0;
        (void)u64map_get(needed, c->note.database, &bits);
        if (lsn_lt(from, c->at.position) && lsn_le(c->at.position, to) && (c->note.tables & bits) == 0) {
            commits->v[n++] = *c;
        }
    }
    commits->n = n;
}

/* Deletes the batches of the transactions in (from, to] that no window needs. */
static Status thin(Round *r, Lsn from, Lsn to)
{
    U64Map needed;
    from = lsn_max(from, r->kept.position);
    to = lsn_min(to, r->held);
    u64map_init(&needed, r->cx->budget);
    Status st = lsn_lt(from, to) ? needed_tables(r, to, &needed) : ST_OK;
    while (st == ST_OK && lsn_lt(from, to) && !is_stopping(r)) {
        st = feed_transact(r->cx, r->feed, read_row, &(RowRead){.round = r, .after = from});
        if (st == ST_OK) {
            const Lsn end = row_end(r);
            leave_unneeded(r->commits, from, to, &needed);
            st = delete_batches(r);
            from = end;
        }
    }
    u64map_done(&needed);
    return st;
}

/* What the consumers have passed, and then what each length of window has. */
static Status thin_all(Round *r)
{
    TRY(lsn_lt(r->held_was, r->feed->unswept_to) ? thin(r, r->held_was, r->held) : ST_OK);
    for (size_t i = 0, end = 0; i < r->windows.n; i = end) {
        Lsn from = LSN_MAX, to = LSN_NONE;
        for (; end < r->windows.n && r->windows.v[end].window_us == r->windows.v[i].window_us; end++) {
            const Window *w = &r->windows.v[end];
            from = lsn_lt(w->was, w->now) ? lsn_min(from, w->was) : from;
            to = lsn_lt(w->was, w->now) ? lsn_max(to, w->now) : to;
        }
        TRY(thin(r, from, to));
    }
    return ST_OK;
}

/* ---- a round ---- */

static void warn_of_size(Feed *f, bool was_forced)
{
    const uint64_t bytes = atomic_load(&f->bytes), max_bytes = atomic_load(&f->max_bytes);
    if ((bytes > max_bytes / 2 || was_forced) && !f->has_warned) {
        log_line(f->log, LOG_WARNING,
                 "the event store has taken more than half of the %llu MB that it may; at the limit its oldest changes "
                 "are removed, though a consumer or a history needs them (see rustdb_event_holders)",
                 (unsigned long long)(max_bytes >> 20));
    }
    f->has_warned = bytes > max_bytes / 2 || was_forced || (f->has_warned && bytes > max_bytes / 4);
}

static Status run(Round *r)
{
    Feed *f = r->feed;
    const int64_t until_us = os_monotonic_us() + SWEEP_US;
    TRY(move_positions(r));
    TRY(thin_all(r));
    TRY(sweep(r, until_us));
    while (r->is_done && r->commits->n > 0 && atomic_load(&f->bytes) > atomic_load(&f->max_bytes)) {
        r->forced = row_end(r);
        TRY(move_positions(r));
        TRY(thin_all(r));
        TRY(sweep(r, until_us));
    }
    return ST_OK;
}

Status retention_run(Ctx *cx, Feed *f, bool *out_more)
{
    Round r = {.cx = cx, .feed = f, .windows = {.budget = cx->budget}};
    r.commits = mem_alloc(cx->budget, sizeof *r.commits);
    const Status st = r.commits != NULL ? run(&r) : ctx_nomem(cx, sizeof *r.commits);
    warn_of_size(f, r.forced.v != 0);
    *out_more = !r.is_done && !is_stopping(&r);
    mem_free(cx->budget, r.commits, r.commits != NULL ? sizeof *r.commits : 0);
    VEC_DONE(&r.windows);
    return st;
}
