/*
 * session/past/differences.c: the rows by which a table at a moment differs from a snapshot of it, from the event store.
 *
 * The changes between the two positions are taken back. If the snapshot is the older one, as it can be at REPEATABLE
 * READ, they are applied instead. TRUNCATE and rewrites do not keep what older snapshots need, so the changes after the
 * snapshot are searched for those as well.
 */
#include "bind/range/hierarchy.h"
#include "catalog/shard/placement.h"
#include "exec/scan/past.h"
#include "feed/format.h"
#include "feed/reader.h"
#include "session/core.h"
#include "session/feed/feeds.h"
#include "session/cluster/distribution.h"

typedef struct Comparison {
    Session *s;
    Feed *feed;
    const LogicalScan *scan;
    const PastSink *sink;
    Lsn moment, snapshot;
    HeapValue *values; /* one row of the table */
} Comparison;

/* ---- the moment ---- */

static Status too_old(const Comparison *c, const char *detail)
{
    const Status st = err_set(&c->s->error, ST_SNAPSHOT_TOO_OLD, "the history of \"%s\" does not reach back to as_of",
                              c->scan->relation->name);
    err_detail(&c->s->error, "%s", detail);
    return st;
}

static Status position_at(Comparison *c, int64_t time_us, const FeedHistory *history)
{
    Session *s = c->s;
    if (time_us < s->facts.transaction_us &&
        (uint64_t)s->facts.transaction_us - (uint64_t)time_us > (uint64_t)history->window_us) {
        return too_old(c, "The moment lies before the window that the option \"history\" sets.");
    }
    return feed_position_at(&s->cx, c->feed, &s->view, time_us, &c->moment);
}

/*
 * Sets c->moment to the WAL position of `moment`. Fails if the table's history cannot be read here, or does not reach
 * back that far.
 */
static Status find_moment(Comparison *c, ExecMoment moment)
{
    Session *s = c->s;
    const CatRelation *rel = c->scan->relation;
    FeedHistory history;
    if (moment.kind == MOMENT_NONE) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "parameter \"as_of\" names no moment");
    }
    if (cat_is_distributed(rel) || !session_owns_database(s)) {
        return placement_refuse(
            &s->cx, "Each group has a history of its own. Read the past of other tables, in the home group.",
            "cannot read %s \"%s\" as of an earlier moment in group %u",
            cat_is_distributed(rel) ? "distributed table" : "table", rel->name, session_group(s));
    }
    TRY(feed_history(&s->cx, c->feed, &s->view, rel->oid, &history));
    if (history.window_us == 0) {
        const Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                  "cannot read \"%s\" as of an earlier moment, because it has no history", rel->name);
        err_hint(&s->error, "ALTER TABLE ... SET (history = '7 days') records changes from then on.");
        return st;
    }
    c->moment = (Lsn){(uint64_t)moment.value};
    TRY(moment.kind == MOMENT_TIME ? position_at(c, moment.value, &history) : ST_OK);
    return c->moment.v < history.whole_after.v || c->moment.v == 0
               ? too_old(c, "Its changes were not yet recorded at that moment, or are no longer kept.")
               : ST_OK;
}

/* ---- the transaction's own changes, which have no position yet ---- */

/* Neither test alone is exact. The lock is also held before the first row of INSERT INTO t SELECT ... FROM past_of_t(). */
static bool may_have_written(const Session *s, const CatRelation *rel)
{
    const FeedCapture *capture = s->own->capture.feed;
    const LockTag tag = lock_tag_table(s->view.database, rel->oid);
    const LockOwner *owner = txn_lock_owner(s->txn);
    return capture != NULL && feed_capture_may_have_changed(capture, rel->oid) &&
           (lock_held(owner, &tag, LOCK_ROW_EXCLUSIVE) || lock_held(owner, &tag, LOCK_ACCESS_EXCLUSIVE));
}

static Status refuse_own_changes(const Comparison *c)
{
    const Hierarchy *h = c->scan->hierarchy;
    for (uint32_t i = 0; i < (h != NULL ? h->n_members : 1); i++) {
        const CatRelation *rel = h != NULL ? h->members[i].rel : c->scan->relation;
        if (may_have_written(c->s, rel)) {
            return err_set(&c->s->error, ST_ACTIVE_SQL_TRANSACTION,
                           "cannot read \"%s\" as of an earlier moment in a transaction that changes it", rel->name);
        }
    }
    return ST_OK;
}

/* ---- committed changes ---- */

static Status give(const Comparison *c, const FeedChange *change, const FeedRow *row, int sign)
{
    if (row->values == NULL) {
        return ST_OK;
    }
    TRY(feed_row_in(&c->s->cx, &c->s->view, change->table, row, c->scan->relation, c->values));
    return c->sink->take(c->sink->arg, &(PastRow){.values = c->values, .table = change->table->oid, .sign = sign});
}

/*
 * Passes on the rows of one change that lies between the moment and the snapshot, with the signs that take the snapshot
 * to the moment. Fails if a rewrite or truncation makes that impossible.
 */
static Status take_change(const Comparison *c, Lsn position, const FeedChange *change)
{
    const bool after_moment = position.v > c->moment.v, after_snapshot = position.v > c->snapshot.v;
    const bool rewrites = change->op == FEED_SCHEMA && (change->flags & (FEED_REWRITTEN | FEED_DROPPED)) != 0;
    if (change->table == NULL ||
        (c->scan->hierarchy == NULL && change->table->oid != c->scan->relation->oid)) { /* ONLY */
        return ST_OK;
    }
    if (rewrites && after_moment) {
        return too_old(c, "Since then it has been rewritten, or has gained or lost a partition or child.");
    }
    if ((rewrites || change->op == FEED_TRUNCATE) && after_snapshot) {
        return err_set(
            &c->s->error, ST_SERIALIZATION_FAILURE,
            "could not read \"%s\" as of an earlier moment, because it was truncated or rewritten concurrently",
            c->scan->relation->name);
    }
    if (after_moment == after_snapshot) {
        return ST_OK;
    }
    const int sign = after_moment ? 1 : -1;
    TRY(give(c, change, &change->old_row, sign));
    return give(c, change, &change->new_row, -sign);
}

static Status take_transaction(const Comparison *c, FeedReader *reader, Lsn position)
{
    Ctx *cx = &c->s->cx;
    for (;;) {
        const FeedChange *change = NULL;
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(ctx_poll(cx));
        TRY(feed_next_change(cx, &c->s->view, reader, &change));
        TRY(change != NULL ? take_change(c, position, change) : ST_OK);
        arena_rewind(cx->arena, mark);
        if (change == NULL) {
            return ST_OK;
        }
    }
}

static Status take_transactions(const Comparison *c, FeedReader *reader)
{
    Ctx *cx = &c->s->cx;
    for (;;) {
        const FeedCommit *commit = NULL;
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(feed_next_commit(cx, &c->s->view, reader, &commit));
        if (commit == NULL) {
            return ST_OK;
        }
        TRY(take_transaction(c, reader, commit->position));
        arena_rewind(cx->arena, mark);
    }
}

/*
 * Reads the table's events between `moment` and the statement's snapshot, and passes on the rows in which the two
 * differ.
 */
static Status compare(Comparison *c, ExecMoment moment)
{
    Session *s = c->s;
    const CatRelation *rel = c->scan->relation;
    FeedReader *reader = NULL;
    c->values = ARENA_ARRAY(s->cx.arena, HeapValue, rel->n_columns + 1u);
    TRY(c->values != NULL ? ST_OK : ctx_nomem(&s->cx, rel->n_columns * sizeof *c->values));
    TRY(find_moment(c, moment));
    TRY(refuse_own_changes(c));
    TRY(feed_snapshot_position(&s->cx, c->feed, &s->view, &c->snapshot));
    const Lsn last = feed_last_position(c->feed);
    const bool snapshot_is_older = c->snapshot.v < c->moment.v && c->snapshot.v < last.v;
    const FeedQuery query = {.tables = &rel->oid,
                             .n_tables = 1,
                             .after = snapshot_is_older ? lsn_max(c->snapshot, (Lsn){1}) : c->moment,
                             .until = lsn_max(last, c->moment),
                             .visible = true,
                             .truncated_rows = true};
    TRY(feed_reader_new(&s->cx, c->feed, &s->view, &query, &reader));
    const Status st = take_transactions(c, reader);
    feed_reader_free(reader);
    return st;
}

static Status differences(const ExecEnv *env, const LogicalScan *table, const PastSink *sink)
{
    enum { ARENA_BYTES = 8192 };
    Session *s = env->cx->session;
    ASSERT(s != NULL && env->txn == s->txn);
    Comparison c = {.s = s, .feed = engine_feed(s->engine), .scan = table, .sink = sink};
    Arena arena, *outer = s->cx.arena;
    counter_add(s->engine->stats.past_scans, 1);
    arena_init(&arena, &s->budget, ARENA_BYTES);
    s->cx.arena = &arena;
    const Status st = compare(&c, env->as_of);
    s->cx.arena = outer;
    arena_done(&arena);
    return st;
}

const ExecPast as_of_past = {.differences = differences};
