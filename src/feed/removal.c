/*
 * feed/removal.c: deletes the events that no holder needs.
 *
 * Key idea: up to `kept`, whole rows of rdb_commit go, with their batches (the sweep). Above it the rows stay, and only the
 * batches of released commits go (thinning). A crash in between leaves garbage, which goes when `kept` passes it or when the
 * ledger weighs it.
 *
 * What is damaged is passed over. It stays on disk until a repair, and is not counted in the store's size.
 */
#include <stdlib.h>

#include "base/minmax.h"
#include "feed/retention.h"
#include "storage/pool/damage.h"

enum { DELETES_PER_TRANSACTION = 1024 };

/* ---- damage ---- */

static Status pass_damage(Round *r, Status st)
{
    if (!status_is_damage(st)) {
        return st;
    }
    if (!r->state->has_met_damage) {
        log_error(r->feed->log, LOG_WARNING, r->cx->err,
                  "removing old changes from the event store; the damaged ones are given up");
    }
    r->state->has_met_damage = true;
    err_clear(r->cx->err);
    return ST_OK;
}

Status removal_read_row(Round *r, CatView *v, Lsn after)
{
    KeyedRow row;
    const Status st = commits_row(r->cx, v, after, &row, r->commits);
    TRY(pass_damage(r, st));
    return st == ST_OK ? ST_OK : pass_damage(r, commits_row_past_damage(r->cx, r->feed, v, after, r->commits));
}

Status removal_find_batch(Round *r, CatView *v, const QueuedCommit *c, uint32_t number, KeyedRow *out_row)
{
    const Status st = batch_get(r->cx, v, c->xid, number, KEYED_SHORT, out_row);
    out_row->found = st == ST_OK && out_row->found;
    return pass_damage(r, st);
}

/* The size of what is given up cannot be read, so the rest is weighed again. */
static void give_up(Round *r)
{
    ledger_reset(&r->state->ledger, true);
}

/* ---- deleting ---- */

typedef struct Deleting {
    Round *round;
    Lsn after;              /* the row at hand is the first above it */
    uint32_t commit, batch; /* the next ones, in round->commits */
    uint64_t freed_bytes;
} Deleting;

static Status save_size(Deleting *d, CatView *v)
{
    const uint64_t bytes = atomic_load(&d->round->feed->bytes);
    d->freed_bytes = MIN(d->freed_bytes, bytes);
    return horizon_set(d->round->cx, v, 0, HORIZON_BYTES, bytes - d->freed_bytes);
}

static Status transact(Deleting *d, FeedWork *work)
{
    Round *r = d->round;
    d->freed_bytes = 0;
    const Status st = feed_transact(r->cx, r->feed, work, d);
    if (st != ST_OK) { /* the ledger lacks what has been rolled back */
        ledger_reset(&r->state->ledger, r->state->ledger.is_active);
        return st;
    }
    atomic_fetch_sub(&r->feed->bytes, d->freed_bytes);
    return ST_OK;
}

static Status delete_batch(Deleting *d, CatView *v, const QueuedCommit *c)
{
    Round *r = d->round;
    KeyedRow row;
    Status st = batch_get(r->cx, v, c->xid, d->batch, KEYED_SHORT, &row);
    st = st == ST_OK && row.found ? keyed_delete(r->cx, v, CAT_rdb_event, &row) : st;
    TRY(pass_damage(r, st));
    if (st != ST_OK) {
        give_up(r);
        return ST_OK;
    }
    d->freed_bytes += batch_stored_bytes(&row);
    ledger_remove_batch(&r->state->ledger, c, batch_stored_bytes(&row));
    return ST_OK;
}

static Status delete_some(void *arg, Ctx *cx, CatView *v)
{
    Deleting *d = arg;
    const Commits *commits = d->round->commits;
    for (unsigned n = 0; n < DELETES_PER_TRANSACTION && d->commit < commits->n; n++) {
        const QueuedCommit *c = &commits->v[d->commit];
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(delete_batch(d, v, c));
        arena_rewind(cx->arena, mark);
        if (++d->batch >= c->note.n_batches) {
            d->commit++;
            d->batch = 0;
        }
    }
    return d->freed_bytes > 0 ? save_size(d, v) : ST_OK;
}

/* Deletes the batches of round->commits. *out_done is false if the store stops meanwhile. */
static Status delete_batches(Deleting *d, bool *out_done)
{
    const Round *r = d->round;
    d->commit = d->batch = 0;
    while (d->commit < r->commits->n && atomic_load(&r->feed->stop) == 0) {
        TRY(transact(d, delete_some));
    }
    *out_done = d->commit == r->commits->n;
    return ST_OK;
}

static Status read_row(void *arg, Ctx *cx, CatView *v)
{
    const Deleting *d = arg;
    (void)cx;
    return removal_read_row(d->round, v, d->after);
}

/* ---- the sweep ---- */

static Status delete_row(void *arg, Ctx *cx, CatView *v)
{
    Deleting *d = arg;
    Round *r = d->round;
    KeyedRow row;
    TRY(commits_row(cx, v, r->commits->before.position, &row, r->commits));
    TRY(keyed_delete(cx, v, CAT_rdb_commit, &row));
    d->freed_bytes = (uint64_t)r->commits->n * COMMIT_ENTRY_BYTES;
    ledger_remove_entries(&r->state->ledger, r->commits);
    return save_size(d, v);
}

Status removal_sweep(Round *r, bool *out_done)
{
    Retention *state = r->state;
    *out_done = false;
    while (!round_is_over(r)) {
        Deleting d = {.round = r, .after = state->swept_to};
        bool is_empty = false;
        TRY(feed_transact(r->cx, r->feed, read_row, &d));
        const Lsn before = lsn_min(r->commits->n > 0 ? r->commits->before.position : r->stored, r->kept.position);
        if (state->has_met_damage && lsn_lt(state->swept_to, before)) { /* the rows in between cannot be read */
            state->swept_to = before;
            give_up(r);
        }
        *out_done = lsn_lt(r->kept.position, round_row_end(r));
        TRY(*out_done ? ST_OK : delete_batches(&d, &is_empty));
        if (!is_empty) {
            return ST_OK;
        }
        TRY(transact(&d, delete_row));
        state->swept_to = round_row_end(r);
    }
    return ST_OK;
}

/* ---- thinning ---- */

Status removal_release(Round *r, Lsn from, Lsn to)
{
    const CommitRange range = {lsn_max(from, r->kept.position), to};
    return !lsn_lt(range.from, range.to) || VEC_PUSH(&r->state->released, range) ? ST_OK
                                                                                 : ctx_nomem(r->cx, sizeof range);
}

static int by_start(const void *a, const void *b)
{
    const uint64_t x = ((const CommitRange *)a)->from.v, y = ((const CommitRange *)b)->from.v;
    return (x > y) - (x < y);
}

/* Leaves the ranges ascending and apart, and none that is empty. */
static void merge_released(Round *r)
{
    CommitRange *ranges = r->state->released.v;
    size_t n = 0;
    if (r->state->released.n > 1) {
        qsort(ranges, r->state->released.n, sizeof *ranges, by_start);
    }
    for (size_t i = 0; i < r->state->released.n; i++) {
        const CommitRange next = {lsn_max(ranges[i].from, r->kept.position), ranges[i].to};
        if (n > 0 && lsn_le(next.from, ranges[n - 1].to)) {
            ranges[n - 1].to = lsn_max(ranges[n - 1].to, next.to);
        } else if (lsn_lt(next.from, next.to)) {
            ranges[n++] = next;
        }
    }
    r->state->released.n = n;
}

static void leave_unneeded(Round *r, CommitRange range)
{
    Commits *commits = r->commits;
    uint32_t n = 0;
    for (const QueuedCommit *c = commits->v; c < commits->v + commits->n; c++) {
        if (lsn_lt(range.from, c->at.position) && lsn_le(c->at.position, range.to) && !holders_need(r, c)) {
            commits->v[n++] = *c;
        }
    }
    commits->n = n;
}

static Status thin_next_row(Round *r, CommitRange *io_range)
{
    Deleting d = {.round = r, .after = io_range->from};
    bool is_done = false;
    TRY(feed_transact(r->cx, r->feed, read_row, &d));
    const Lsn end = lsn_min(round_row_end(r), r->stored);
    leave_unneeded(r, *io_range);
    TRY(delete_batches(&d, &is_done));
    io_range->from = is_done ? end : io_range->from;
    return ST_OK;
}

/* What lies above the last stored commit waits for a later round. */
Status removal_thin(Round *r, bool *out_done)
{
    merge_released(r);
    *out_done = false;
    for (size_t i = 0; i < r->state->released.n; i++) {
        CommitRange *range = &r->state->released.v[i];
        while (lsn_lt(range->from, lsn_min(range->to, r->stored))) {
            if (round_is_over(r)) {
                return ST_OK;
            }
            TRY(thin_next_row(r, range));
        }
    }
    *out_done = true;
    return ST_OK;
}
