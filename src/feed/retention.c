/*
 * feed/retention.c: a round of removing events: those that no holder needs, and those beyond the size limit.
 *
 * Key idea: a round first commits higher positions, and then deletes (F5). The positions are a horizon for each window,
 * `held` for the consumers, and `kept`, the lowest of them. At the size limit only the holder that keeps the most loses
 * events (F9): a window is shortened by the store's excess, and a consumer is lost for good.
 */
#include "feed/retention.h"

#include "catalog/other_database.h"
#include "storage/archive/clock_log.h"

enum { ROUND_WORK_US = 500 * 1000 };
/* A history that fills the store is cut in every round. */
#define CUT_LOG_INTERVAL_US INT64_C(600000000)

/* ---- new positions ---- */

typedef struct Moving {
    Round *round;
    const Holder *victim; /* NULL, or a copy of the holder that loses events; a window has its new position */
    Lsn held_was, held;
} Moving;

static bool is_victim(const Moving *m, const Holder *h)
{
    const Holder *victim = m->victim;
    return victim != NULL && victim->consumer == h->consumer && victim->database == h->database &&
           victim->table == h->table;
}

/* Moves each window's horizon up to its beginning in time. */
static Status move_windows(const Moving *m, CatView *v)
{
    Round *r = m->round;
    Lsn target = LSN_NONE;
    for (size_t i = 0; i < r->n_windows; i++) {
        Holder *w = &r->holders.v[i];
        if (i == 0 || w->window_us != w[-1].window_us) {
            const Ts begin = ts_of_time(clock_log_cutoff_us(feed_store(r->feed), w->window_us) - TS_EPOCH_US);
            bool known = false;
            TRY(commits_at_unless_damaged(r->cx, r->feed, v, begin, &target, &known));
            target = known ? lsn_min(target, r->stored) : LSN_NONE;
        }
        w->now = lsn_max(lsn_max(w->was, target), is_victim(m, w) ? m->victim->now : LSN_NONE);
    }
    return ST_OK;
}

/* Takes the victim off the list. The others' lowest position is `held`. */
static void move_consumers(Moving *m)
{
    Round *r = m->round;
    Lsn lowest = r->stored;
    size_t n = r->n_windows;
    for (size_t i = n; i < r->holders.n; i++) {
        if (!is_victim(m, &r->holders.v[i])) {
            lowest = lsn_min(lowest, r->holders.v[i].now);
            r->holders.v[n++] = r->holders.v[i];
        }
    }
    r->holders.n = n;
    m->held = lsn_max(m->held_was, lowest);
}

/* `kept` is the end of a row of rdb_commit: the last one that lies wholly at or below all holders. */
static Status move_kept(const Moving *m, CatView *v)
{
    Round *r = m->round;
    Lsn lowest = m->held;
    for (size_t i = 0; i < r->n_windows; i++) {
        lowest = lsn_min(lowest, r->holders.v[i].now);
    }
    TRY(removal_read_row(r, v, lowest));
    const CommitPoint kept = r->commits->n > 0 ? r->commits->before : commits_stored(r->feed);
    if (lsn_le(kept.position, r->kept.position) || lsn_lt(lowest, kept.position)) {
        return ST_OK;
    }
    r->kept = kept;
    TRY(horizon_set(r->cx, v, 0, HORIZON_KEPT, kept.position.v));
    return horizon_set(r->cx, v, 0, HORIZON_KEPT_TS, kept.ts.v);
}

/*
 * Deletes each horizon that `kept` has passed, since it restricts nothing any more. This also removes the horizons of
 * dropped tables.
 */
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
    for (size_t i = 0; i < r->n_windows; i++) {
        const Holder *w = &r->holders.v[i];
        if (lsn_lt(lsn_max(w->was, r->kept.position), w->now)) {
            TRY(horizon_set(r->cx, v, w->database, w->table, w->now.v));
        }
    }
    return ST_OK;
}

static Status save_loss(const Moving *m, CatView *v)
{
    const Round *r = m->round;
    Lsn cut = LSN_NONE;
    if (m->victim->consumer != 0) {
        return consumer_write_lost_locked(r->cx, v, r->feed, m->victim->consumer, m->held);
    }
    TRY(horizon_get(r->cx, v, 0, HORIZON_CUT, &cut.v));
    return horizon_set(r->cx, v, 0, HORIZON_CUT, lsn_max(cut, m->victim->now).v);
}

static Status write_positions(void *arg, Ctx *cx, CatView *v)
{
    Moving *m = arg;
    TRY(holders_load_locked(m->round, v));
    TRY(move_windows(m, v));
    move_consumers(m);
    TRY(move_kept(m, v));
    TRY(save_windows(m->round, v));
    TRY(m->victim != NULL ? save_loss(m, v) : ST_OK);
    return lsn_lt(m->held_was, m->held) ? horizon_set(cx, v, 0, HORIZON_HELD, m->held.v) : ST_OK;
}

/* No position passes the last stored commit, so every table that has a commit below one of them is in rdb_history. */
static Status move_positions(Round *r, const Holder *victim)
{
    Feed *f = r->feed;
    mutex_lock(&f->write_mutex);
    Moving m = {.round = r, .victim = victim, .held_was = f->held};
    r->kept = f->kept;
    const Status st = feed_transact(r->cx, f, write_positions, &m);
    if (st == ST_OK) {
        ASSERT(lsn_le(f->kept.position, r->kept.position));                             /* F5 */
        ASSERT(lsn_le(f->held, m.held) && lsn_le(m.held, lsn_max(f->held, r->stored))); /* F5 */
        mutex_lock(&f->mutex);
        f->kept = r->kept;
        f->held = m.held;
        mutex_unlock(&f->mutex);
    }
    if (st == ST_OK && victim != NULL && victim->consumer != 0) {
        consumer_lose_locked(f, victim->consumer, victim->bytes);
    }
    mutex_unlock(&f->write_mutex);
    return st == ST_OK ? holders_settle(r) : st;
}

/* ---- the size limit ---- */

typedef struct Cut {
    Round *round;
    Holder victim;
    bool is_oldest; /* so the list of commits shrinks with it */
    uint64_t excess_bytes;
} Cut;

/* Moves the window row by row, until it has passed the excess. */
static Status find_cut(void *arg, Ctx *cx, CatView *v)
{
    Cut *cut = arg;
    Round *r = cut->round;
    Holder *w = &cut->victim;
    uint64_t passed_bytes = 0;
    (void)cx;
    do {
        TRY(removal_read_row(r, v, w->now));
        for (const QueuedCommit *c = r->commits->v; c < r->commits->v + r->commits->n; c++) {
            uint64_t bytes = 0;
            TRY(holder_needs(w, c) ? commit_bytes(r, v, c, &bytes) : ST_OK);
            passed_bytes += bytes + (cut->is_oldest ? COMMIT_ENTRY_BYTES : 0);
        }
        w->now = lsn_min(round_row_end(r), r->stored);
    } while (passed_bytes < cut->excess_bytes && lsn_lt(w->now, r->stored) && !round_is_over(r));
    return ST_OK;
}

static Status log_cut_in_database(void *arg, Ctx *cx, CatView *v)
{
    const Cut *cut = arg;
    const Holder *w = &cut->victim;
    CatRelation *rel = NULL;
    CatObject database, schema;
    TRY(catalog_object(cx, v, CAT_DATABASE, w->database, &database));
    TRY(catalog_relation(cx, v, w->table, &rel));
    const Status st = catalog_object(cx, v, CAT_SCHEMA, rel->schema, &schema);
    if (st == ST_OK) {
        log_line(cut->round->feed->log, LOG_WARNING,
                 "the history of table \"%s.%s\" in database \"%s\" is cut short at %X/%X: the event store has reached "
                 "max_event_store_size, and this history kept the most (%llu kB)",
                 schema.name, rel->name, database.name, (unsigned)(w->now.v >> 32), (unsigned)w->now.v,
                 (unsigned long long)(w->bytes >> 10));
    }
    catalog_release(rel);
    return st;
}

static Status log_cut(void *arg, Ctx *cx, CatView *v)
{
    return catalog_in_database(cx, v, ((const Cut *)arg)->victim.database, log_cut_in_database, arg);
}

static void report_cut(Cut *cut)
{
    Round *r = cut->round;
    const uint64_t key = table_key(cut->victim.database, cut->victim.table), now_us = (uint64_t)os_monotonic_us();
    uint64_t logged_us = 0;
    atomic_fetch_add(&r->feed->history_cuts, 1);
    if (u64map_get(&r->state->cuts_logged, key, &logged_us) && now_us < logged_us + CUT_LOG_INTERVAL_US) {
        return;
    }
    if (feed_transact(r->cx, r->feed, log_cut, cut) != ST_OK || !u64map_put(&r->state->cuts_logged, key, now_us)) {
        err_clear(r->cx->err); /* the table has just been dropped, or the next cut tries again */
    }
}

static Status make_room(Round *r, uint64_t excess_bytes, bool *out_has_victim)
{
    const Holder *oldest = NULL, *heaviest = ledger_heaviest(r, &oldest);
    *out_has_victim = heaviest != NULL;
    if (heaviest == NULL) {
        return ST_OK;
    }
    Cut cut = {.round = r, .victim = *heaviest, .is_oldest = heaviest == oldest, .excess_bytes = excess_bytes};
    const bool is_window = heaviest->consumer == 0;
    TRY(is_window ? feed_transact(r->cx, r->feed, find_cut, &cut) : ST_OK);
    TRY(move_positions(r, &cut.victim));
    if (is_window) {
        report_cut(&cut);
    }
    return ST_OK;
}

/* ---- a round ---- */

/* The ledger is ready before the limit is reached. */
static void watch_size(Round *r, uint64_t max_bytes)
{
    if (atomic_load(&r->feed->bytes) <= max_bytes / 2) {
        return;
    }
    if (!r->state->has_warned) {
        log_line(r->feed->log, LOG_WARNING,
                 "the event store has taken more than half of the %llu MB that it may; at the limit the consumer or "
                 "history that keeps the most loses changes (see rustdb_event_holders)",
                 (unsigned long long)(max_bytes >> 20));
    }
    r->state->has_warned = r->state->ledger.is_active = true;
}

static Status remove_unneeded(Round *r, uint64_t max_bytes, bool *out_done)
{
    TRY(removal_sweep(r, out_done));
    TRY(*out_done ? removal_thin(r, out_done) : ST_OK);
    if (!*out_done) {
        return ST_OK;
    }
    watch_size(r, max_bytes);
    TRY(ledger_weigh(r, out_done));
    return *out_done ? removal_thin(r, out_done) : ST_OK;
}

static Status run(Round *r, bool *out_done)
{
    Feed *f = r->feed;
    const uint64_t max_bytes = atomic_load(&f->max_bytes);
    TRY(move_positions(r, NULL));
    TRY(remove_unneeded(r, max_bytes, out_done));
    for (bool has_victim = true; *out_done && has_victim && atomic_load(&f->bytes) > max_bytes;) {
        TRY(make_room(r, atomic_load(&f->bytes) - max_bytes, &has_victim));
        TRY(remove_unneeded(r, max_bytes, out_done));
    }
    if (*out_done && atomic_load(&f->bytes) <= max_bytes / 4) {
        r->state->has_warned = false;
        ledger_reset(&r->state->ledger, false);
    }
    if (*out_done) {
        atomic_store(&f->stored_message_bytes, ledger_message_bytes(&r->state->ledger));
    }
    return ST_OK;
}

Status retention_run(Ctx *cx, Feed *f, bool *out_more)
{
    Round r = {.cx = cx,
               .feed = f,
               .state = f->retention,
               .until_us = os_monotonic_us() + ROUND_WORK_US,
               .stored = commits_stored(f).position,
               .holders = {.budget = cx->budget}};
    bool is_done = false;
    ASSERT(!atomic_load(&f->follows)); /* F8 */
    u64map_init(&r.oldest, cx->budget);
    r.commits = mem_alloc(cx->budget, sizeof *r.commits);
    const Status st = r.commits != NULL ? run(&r, &is_done) : ctx_nomem(cx, sizeof *r.commits);
    *out_more = !is_done && atomic_load(&f->stop) == 0;
    mem_free(cx->budget, r.commits, r.commits != NULL ? sizeof *r.commits : 0);
    u64map_done(&r.oldest);
    VEC_DONE(&r.holders);
    return st;
}

Retention *retention_new(Budget *budget)
{
    Retention *state = mem_alloc0(budget, sizeof *state);
    if (state != NULL) {
        state->released.budget = budget;
        u64map_init(&state->needed_after, budget);
        u64map_init(&state->cuts_logged, budget);
        ledger_init(&state->ledger, budget);
    }
    return state;
}

void retention_free(Retention *state, Budget *budget)
{
    if (state != NULL) {
        VEC_DONE(&state->released);
        u64map_done(&state->needed_after);
        u64map_done(&state->cuts_logged);
        ledger_done(&state->ledger);
        mem_free(budget, state, sizeof *state);
    }
}
