/*
 * feed/commits.c: the list of commits with events: its older part in rdb_commit, its newer part in the commit queue.
 *
 * Key idea: a row holds a run of commits and names the one before them, so a reader can tell that nothing is missing
 * (F2). Commits leave the queue only after their row has committed, so whoever asks the queue first misses none.
 */
#include "base/minmax.h"
#include "feed/feed_int.h"
#include "storage/archive/clock_log.h"
#include "storage/archive/text.h"
#include "storage/pool/damage.h"
#include "txn/distributed.h"

enum { ROW_HEAD_BYTES = 16 };
/* A row also ends after so many bytes of events, for the size limit removes whole rows. */
enum { ROW_EVENT_BYTES = 128 * 1024 };
enum { ROWS_PER_TRANSACTION = 64 };
enum { CLOCK_SKEW_US = 60000000 };

Ts ts_of_time(int64_t time_us)
{
    const int64_t last_us = (int64_t)(UINT64_MAX >> TS_COUNTER_BITS) - TS_EPOCH_US;
    if (time_us < -TS_EPOCH_US || time_us >= last_us) {
        return (Ts){time_us < 0 ? 0 : UINT64_MAX};
    }
    return (Ts){((uint64_t)(time_us + TS_EPOCH_US + 1) << TS_COUNTER_BITS) - 1};
}

/* Timestamps use all 64 bits, and the index orders signed numbers. */
static HeapValue ts_key(Ts ts)
{
    return heap_i64((int64_t)(ts.v ^ UINT64_C(1) << 63));
}

Status batch_get(Ctx *cx, CatView *v, TxnId xid, uint32_t number, KeyedRead how, KeyedRow *out_row)
{
    const HeapValue key[] = {heap_i64((int64_t)xid.v), heap_i64(number)};
    TRY(keyed_get(cx, v, rdb_event_xid_index, key, how, out_row));
    const bool is_short = out_row->found && out_row->values[rdb_event_data].view.len < BATCH_HEAD_BYTES;
    return is_short ? feed_damaged(cx, "a batch") : ST_OK;
}

/* ---- rows ---- */

static size_t encode_row(const Commits *commits, char *out)
{
    char *at = out + ROW_HEAD_BYTES;
    store_u64(out, commits->before.position.v);
    store_u64(out + 8, commits->before.ts.v);
    for (const QueuedCommit *c = commits->v; c < commits->v + commits->n; c++, at += COMMIT_ENTRY_BYTES) {
        store_u64(at, c->at.position.v);
        store_u64(at + 8, c->at.ts.v);
        store_u64(at + 16, c->xid.v);
        store_u64(at + 24, c->note.tables);
        store_u32(at + 32, c->note.database);
        store_u32(at + 36, c->note.n_batches);
    }
    return (size_t)(at - out);
}

static Status decode_row(Ctx *cx, const KeyedRow *row, Commits *out)
{
    const Str data = cat_get_str(&row->values[rdb_commit_data]);
    const size_t n = data.len > ROW_HEAD_BYTES ? (data.len - ROW_HEAD_BYTES) / COMMIT_ENTRY_BYTES : 0;
    if (n == 0 || n > COMMITS_PER_ROW || data.len != ROW_HEAD_BYTES + n * COMMIT_ENTRY_BYTES) {
        return feed_damaged(cx, "a list of commits");
    }
    out->before = (CommitPoint){{load_u64(data.p)}, {load_u64(data.p + 8)}};
    out->n = (uint32_t)n;
    for (size_t i = 0; i < n; i++) {
        const char *at = data.p + ROW_HEAD_BYTES + i * COMMIT_ENTRY_BYTES;
        out->v[i] = (QueuedCommit){
            .at = {{load_u64(at)}, {load_u64(at + 8)}},
            .xid = {load_u64(at + 16)},
            .note = {.tables = load_u64(at + 24), .database = load_u32(at + 32), .n_batches = load_u32(at + 36)}};
    }
    return ST_OK;
}

static Status seek_row(Ctx *cx, CatView *v, CatIndexNo index, HeapValue key, KeyedRow *out_row, Commits *out)
{
    const ArenaMark mark = arena_mark(cx->arena);
    out->n = 0;
    TRY(keyed_seek(cx, v, index, &key, KEYED_WHOLE, out_row));
    TRY(out_row->found ? decode_row(cx, out_row, out) : ST_OK);
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

Status commits_row(Ctx *cx, CatView *v, Lsn after, KeyedRow *out_row, Commits *out)
{
    return seek_row(cx, v, rdb_commit_position_index, heap_i64((int64_t)after.v + 1), out_row, out);
}

static Status is_readable(Ctx *cx, CatView *v, uint64_t after, Commits *out, bool *out_is)
{
    KeyedRow row;
    const Status st = commits_row(cx, v, (Lsn){after}, &row, out);
    *out_is = st == ST_OK;
    if (status_is_damage(st)) {
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

/* The key of a damaged row cannot be read, so its end is searched for: by doubling steps, and then by bisection. */
Status commits_row_past_damage(Ctx *cx, Feed *f, CatView *v, Lsn after, Commits *out)
{
    const uint64_t end = wal_end(feed_store(f)).v;
    uint64_t low = after.v, high = after.v;
    bool is_past = false;
    KeyedRow row;
    for (uint64_t step = 1; !is_past && high < end; step *= 2) {
        low = high;
        high = MIN(low + step, end);
        TRY(is_readable(cx, v, high, out, &is_past));
    }
    while (is_past && low + 1 < high) {
        const uint64_t middle = low + (high - low) / 2;
        bool is_middle_past = false;
        TRY(is_readable(cx, v, middle, out, &is_middle_past));
        *(is_middle_past ? &high : &low) = middle;
    }
    TRY(commits_row(cx, v, (Lsn){high}, &row, out));
    return row.found ? ST_OK : commits_row(cx, v, after, &row, out);
}

/* ---- reading ---- */

Status commits_after(Ctx *cx, Feed *f, CatView *v, Lsn after, Commits *out)
{
    KeyedRow row;
    uint32_t passed = 0;
    if (commit_queue_read(f->txns, after, out->v, COMMITS_PER_ROW, &out->n)) {
        return ST_OK;
    }
    TRY(commits_row(cx, v, after, &row, out));
    if (!row.found || lsn_lt(after, out->before.position)) {
        return feed_gone(cx, after);
    }
    while (passed < out->n && lsn_le(out->v[passed].at.position, after)) {
        passed++;
    }
    out->n -= passed;
    memmove(out->v, out->v + passed, out->n * sizeof *out->v);
    return out->n > 0 ? ST_OK : feed_damaged(cx, "a list of commits");
}

Status commits_at(Ctx *cx, Feed *f, CatView *v, Ts ts, Lsn *out_position, bool *out_known)
{
    CommitPoint newest = commit_queue_newest(f->txns, (CommitPoint){LSN_MAX, ts});
    if (newest.ts.v > ts.v) {
        const ArenaMark mark = arena_mark(cx->arena);
        Commits *commits = arena_alloc(cx->arena, sizeof *commits);
        KeyedRow row;
        TRY(commits != NULL ? ST_OK : ctx_nomem(cx, sizeof *commits));
        TRY(seek_row(cx, v, rdb_commit_ts_index, ts_key(ts), &row, commits));
        newest = row.found ? commits->before : newest;
        for (uint32_t i = 0; i < commits->n && commits->v[i].at.ts.v <= ts.v; i++) {
            newest = commits->v[i].at;
        }
        arena_rewind(cx->arena, mark);
    }
    *out_known = newest.ts.v <= ts.v;
    *out_position = newest.position;
    return ST_OK;
}

Status commits_at_unless_damaged(Ctx *cx, Feed *f, CatView *v, Ts ts, Lsn *out_position, bool *out_known)
{
    const Status st = commits_at(cx, f, v, ts, out_position, out_known);
    if (!status_is_damage(st)) {
        return st;
    }
    err_clear(cx->err);
    *out_known = false;
    return ST_OK;
}

CommitPoint commits_stored(Feed *f)
{
    return commit_queue_newest(f->txns, (CommitPoint){LSN_NONE, TS_NONE});
}

Lsn feed_last_position(Feed *f)
{
    return commit_queue_newest(f->txns, COMMIT_POINT_MAX).position;
}

Status feed_snapshot_position(Ctx *cx, Feed *f, CatView *v, Lsn *out_position)
{
    const Ts snapshot = txn_snapshot_ts(v->txn);
    Lsn position = LSN_NONE;
    bool known = false;
    ASSERT(snapshot.v != 0);
    txn_read_in_log_order(v->txn);
    TRY(commits_at(cx, f, v, snapshot, &position, &known));
    if (!known) {
        return err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "the changes since this snapshot are no longer kept");
    }
    txn_raise_gate(v->txn, position);
    *out_position = position;
    return ST_OK;
}

static Status refuse_moment(Ctx *cx)
{
    const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "that moment cannot be found, because the times of commits were ahead of the clock");
    err_hint(cx->err, "The server's clock has been set back. Set as_of to a WAL position.");
    return st;
}

/* The order of a period's commits in time is unknown, and so is how soon they have followed the commit before them. */
static Status check_period(Ctx *cx, Feed *f, CatView *v, const DoubtfulPeriod *period, Lsn position)
{
    Lsn before = LSN_NONE, last = LSN_NONE;
    bool is_kept = false, is_last_kept = false;
    TRY(commits_at(cx, f, v, ts_of_time(period->from_us - TS_EPOCH_US), &before, &is_kept));
    TRY(commits_at(cx, f, v, ts_of_time(period->until_us - TS_EPOCH_US), &last, &is_last_kept));
    if (!is_last_kept || (is_kept && (lsn_lt(position, before) || before.v == last.v))) {
        return ST_OK;
    }
    const Status st = refuse_moment(cx);
    err_detail(cx->err, "The commits with such times lie between the positions %s and %s.", position_text(before).text,
               position_text(last).text);
    return st;
}

static Status check_periods(Ctx *cx, Feed *f, CatView *v, int64_t time_us, Lsn position)
{
    DoubtfulPeriods periods = clock_log_periods(feed_store(f));
    if (periods.is_open) {
        periods.v[periods.n - 1].until_us = INT64_MAX;
    }
    for (const DoubtfulPeriod *p = periods.v; p < periods.v + periods.n; p++) {
        if (time_us < p->until_us - TS_EPOCH_US) {
            TRY(check_period(cx, f, v, p, position));
        }
    }
    return ST_OK;
}

/* The times of commits never fall. If the next one is ahead of the clock, it may have happened before `time_us`. */
Status feed_position_at(Ctx *cx, Feed *f, CatView *v, int64_t time_us, Lsn *out_position)
{
    const Lsn last = feed_last_position(f);
    Lsn position = LSN_NONE, present = LSN_NONE;
    bool known = false;
    TRY(commits_at(cx, f, v, ts_of_time(time_us), &position, &known));
    if (!known) {
        return err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "the changes since that time are no longer kept");
    }
    TRY(check_periods(cx, f, v, time_us, position));
    TRY(commits_at(cx, f, v, ts_of_time(os_wall_us() - TS_EPOCH_US + CLOCK_SKEW_US), &present, &known));
    if (lsn_le(present, position) && lsn_lt(position, last)) {
        return refuse_moment(cx);
    }
    *out_position = position;
    return ST_OK;
}

/* ---- storing ---- */

typedef struct Storing {
    Feed *feed;
    Lsn durable;
    CommitPoint last;
    uint64_t n_commits, bytes;
    bool more;
} Storing;

/* Replay knows only a commit's transaction. */
static Status recover_note(Ctx *cx, Feed *f, CatView *v, QueuedCommit *c)
{
    KeyedRow row = {.found = true};
    while (row.found) {
        const ArenaMark mark = arena_mark(cx->arena);
        const bool is_first = c->note.n_batches == 0;
        TRY(batch_get(cx, v, c->xid, c->note.n_batches, is_first ? KEYED_WHOLE : KEYED_SHORT, &row));
        const HeapValue *data = &row.values[rdb_event_data];
        if (row.found) {
            c->note.database = is_first ? load_u32(cat_get_str(data).p + BATCH_DATABASE) : c->note.database;
            c->note.bytes += data->view.len;
            c->note.n_batches++;
        }
        arena_rewind(cx->arena, mark);
    }
    c->note.tables = commit_table_bits(cx, f, v, c);
    return ST_OK;
}

/* Leaves in `commits` those of the next row. */
static Status take_queued(Ctx *cx, CatView *v, Storing *s, Commits *commits)
{
    uint32_t n = 0;
    uint64_t bytes = 0;
    const bool is_queued = commit_queue_read(s->feed->txns, s->last.position, commits->v, COMMITS_PER_ROW, &n);
    ASSERT(is_queued);
    commits->before = s->last;
    commits->n = 0;
    while (commits->n < n && bytes < ROW_EVENT_BYTES && lsn_le(commits->v[commits->n].at.position, s->durable)) {
        QueuedCommit *c = &commits->v[commits->n++];
        TRY(c->note.n_batches == 0 ? recover_note(cx, s->feed, v, c) : ST_OK);
        bytes += COMMIT_ENTRY_BYTES + c->note.bytes + (uint64_t)c->note.n_batches * BATCH_OVERHEAD_BYTES;
        ASSERT(lsn_le(s->last.position, c->at.position)); /* F2 */
        s->last = c->at;
    }
    s->bytes += bytes;
    s->n_commits += commits->n;
    return ST_OK;
}

static Status store_rows(void *arg, Ctx *cx, CatView *v)
{
    Storing *s = arg;
    Commits *commits = arena_alloc(cx->arena, sizeof *commits);
    char *data = arena_alloc(cx->arena, ROW_HEAD_BYTES + COMMITS_PER_ROW * COMMIT_ENTRY_BYTES);
    TRY(commits != NULL && data != NULL ? ST_OK : ctx_nomem(cx, sizeof *commits));
    for (unsigned i = 0; i < ROWS_PER_TRANSACTION && s->more; i++) {
        TRY(take_queued(cx, v, s, commits));
        s->more = commits->n > 0;
        const HeapValue values[] = {heap_i64((int64_t)s->last.position.v), ts_key(s->last.ts),
                                    heap_string(data, (uint32_t)encode_row(commits, data))};
        TRY(s->more ? cat_insert(cx, v, CAT_rdb_commit, values) : ST_OK);
    }
    return horizon_set(cx, v, 0, HORIZON_BYTES, atomic_load(&s->feed->bytes) + s->bytes);
}

Status commits_store(Ctx *cx, Feed *f)
{
    const Lsn durable = wal_durable(feed_store(f));
    const Lsn end = commit_queue_newest(f->txns, (CommitPoint){durable, {UINT64_MAX}}).position;
    while (lsn_lt(commits_stored(f).position, end)) {
        Storing s = {.feed = f, .durable = end, .last = commits_stored(f), .more = true};
        TRY(feed_transact(cx, f, store_rows, &s));
        commit_queue_trim(f->txns, s.last);
        atomic_fetch_add(&f->bytes, s.bytes);
        atomic_fetch_add(&f->written_bytes, s.bytes);
        atomic_fetch_add(&f->commits, s.n_commits);
    }
    return ST_OK;
}
