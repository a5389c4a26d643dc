/*
 * incremental/live/live.c: the steps of a live query: what kind of event is due, and when the next step is (live.h).
 *
 * Every step opens a portal for the query, as a client's execution would. So the statement firewall, privileges and
 * policies are those of that moment. The stamp tells whether the consumer's rows still belong to what the query means.
 */
#include "base/rng.h"
#include "bind/derive/functions_used.h"
#include "bind/derive/walk.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "distributed/events/events.h"
#include "distributed/link/aligned.h"
#include "incremental/incremental.h"
#include "session/cluster/distribution.h"
#include "session/feed/feeds.h"
#include "incremental/live/live_int.h"
#include "session/plan_cache/plan_tables.h"
#include "types/user_fn.h"

enum { COMPARE_PAUSE_US = 100000, POLL_US = 1000000 };

/* ---- the query ---- */

static Status parse_query(Live *live, Str text)
{
    Session *s = live->session;
    session_running(s, text);
    TRY(source_new(s, text, &live->source));
    Statement *st = source_only_statement(live->source);
    if (st == NULL) {
        return err_set(&s->error, ST_SYNTAX_ERROR, "a live query must be exactly one statement");
    }
    if (st->tree->tag == AST_SELECT_STMT && !tree_creates_table_as(st->tree)) {
        return ST_OK;
    }
    const Status code = tree_is_harmless(s, st->tree) && !tree_is_planned(st->tree) && st->tree->tag != AST_SELECT_STMT
                            ? ST_FEATURE_NOT_SUPPORTED
                            : ST_READ_ONLY_SQL_TRANSACTION;
    return err_set(&s->error, code, "cannot execute %s as a live query", tree_command(s, st->tree));
}

static Status begin_transaction(Live *live)
{
    Session *s = live->session;
    session_running_prepared(s, source_only_statement(live->source));
    if (s->own->as_of.is_set) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "a live query cannot run while as_of is set");
    }
    TRY(session_begin_read_committed(s));
    s->own->block.read_only = true;
    return ST_OK;
}

/* The end of the transaction closes the portal. */
static Status open_portal(Live *live, Portal **out)
{
    Session *s = live->session;
    Statement *st = source_only_statement(live->source);
    const Status status = portal_open(s, NULL, st, NULL, 0, out);
    if (status == ST_PROTOCOL_VIOLATION && st->plan != NULL) {
        err_clear(&s->error);
        return err_set(&s->error, ST_UNDEFINED_PARAMETER, "there is no parameter $%u", st->plan->logical->n_params);
    }
    TRY(status);
    if (!(*out)->plan->logical->read_only) {
        return err_set(&s->error, ST_READ_ONLY_SQL_TRANSACTION, "a live query cannot change or lock rows");
    }
    return ST_OK;
}

/* *out_is_new: events may have been missed. */
static Status capture_tables(Live *live, const LogicalStatement *query, bool *out_is_new)
{
    Session *s = live->session;
    FeedConsumerDef def = {.kind = FEED_LIVE, .name = "", .database = s->view.database};
    for (uint32_t i = 0; i < query->n_relations; i++) {
        TRY(whole_require_changes(&s->cx, &s->view, query->relations[i], LSN_MAX, "a live query"));
    }
    TRY(delta_tables(&s->cx, query, 0, &def.tables, &def.n_tables));
    *out_is_new = !delta_consumer_serves(live->consumer, def.tables, def.n_tables);
    if (!*out_is_new) {
        return ST_OK;
    }
    feed_consumer_release(live->consumer);
    live->consumer = NULL;
    TRY(def.n_tables > 0 ? feed_consumer_new(&s->cx, engine_feed(s->engine), &def, &live->consumer) : ST_OK);
    return def.n_tables > 0 ? events_start_consumer(s, live->consumer) : ST_OK;
}

/* Has any routine changed since the last call? The query may call it through another one. */
static bool have_routines_changed(Live *live)
{
    Session *s = live->session;
    if (live->has_result && cat_reads_are_valid(&live->routines, s->engine->catalog)) {
        return false;
    }
    cat_reads_done(&live->routines);
    cat_reads_init(&live->routines, s->engine->catalog, &s->budget, 1);
    CatReadSet *outer = catalog_record_reads(&s->view, &live->routines);
    catalog_note_scan(&s->view, CAT_pg_proc);
    (void)catalog_record_reads(&s->view, outer);
    return true;
}

static bool is_builtin(const FnRow *fn)
{
    return !(fn->flags & FN_USER);
}

/* Within the session, any change of a setting or a type counts. */
static uint64_t stamp_of(const Live *live, const DeltaShape *shape, uint64_t wording)
{
    const Session *s = live->session;
    uint64_t stamp = mix64(wording ^ (shape->obstacle == NULL ? shape->stamp : 0));
    stamp = mix64(stamp ^ s->own->config.serial);
    return mix64(stamp ^ atomic_load(&s->engine->type_changes));
}

/* DDL makes the query run again anyway, so a function that only reads the catalog does not count. */
static ExprVisit find_hidden_reads(void *arg, const Expr *e)
{
    *(bool *)arg |= (expr_properties(e) & (FN_READS_CLOCK | FN_READS_SESSION | FN_READS_STORAGE)) != 0;
    return EXPR_DESCEND;
}

/* Can the result change without an event: by the clock, a catalog, a file, or a table that only a routine reads? */
static Status needs_polling(Live *live, const LogicalStatement *query, bool *out)
{
    *out |= query->reads_source;
    for (uint32_t i = 0; i < query->n_relations; i++) {
        const CatRelation *rel = query->relations[i];
        *out |= rel->oid < OID_FIRST_NORMAL || (rel->kind != 'v' && !delta_can_follow(rel));
    }
    return logical_walk_exprs(query->query, find_hidden_reads, out, &live->session->error);
}

/* ---- one step ---- */

/* Takes the snapshot; in all groups that `query` reads, unless that is NULL. */
static Status find_position(Live *live, const LogicalStatement *query, Lsn *out)
{
    Session *s = live->session;
    const Lsn held = live->consumer != NULL ? feed_consumer_position(live->consumer) : LSN_NONE;
    TRY(block_statement(s, NULL));
    TRY(query != NULL ? aligned_view_begin(s, query) : ST_OK);
    TRY(feed_snapshot_position(&s->cx, engine_feed(s->engine), &s->view, out));
    *out = lsn_max(*out, held);
    return ST_OK;
}

/* Most commits concern other tables, and then the query need not even be looked at. */
static Status skip_commits(Live *live, LiveEvent *io_event, bool *out_is_current)
{
    Session *s = live->session;
    FeedReader *reader = NULL;
    const FeedCommit *commit = NULL;
    const bool is_poll_due = live->polls && os_monotonic_us() - live->last_run_us >= POLL_US;
    if (!live->has_result || is_poll_due || live->definitions != atomic_load(&s->engine->definitions) ||
        (live->consumer != NULL && feed_consumer_is_lost(live->consumer))) {
        return ST_OK;
    }
    Status st = find_position(live, NULL, &io_event->lsn);
    if (st == ST_OK && live->consumer != NULL && lsn_lt(live->position, io_event->lsn)) {
        st = open_changes(live->session, live->consumer, live->position, io_event->lsn, &reader);
        st = st == ST_OK ? feed_next_commit(&s->cx, &s->view, reader, &commit) : st;
        feed_reader_free(reader);
    }
    *out_is_current = st == ST_OK && commit == NULL;
    if (st == ST_SNAPSHOT_TOO_OLD) { /* The consumer has just been lost. */
        err_clear(&s->error);
        return ST_OK;
    }
    return st;
}

static Status advance(Live *live, const DeltaShape *shape, LiveEvent *io_event)
{
    FeedReader *reader = NULL;
    if (live->has_result && (live->consumer == NULL || live->position.v == io_event->lsn.v)) {
        return ST_OK;
    }
    TRY(live->consumer != NULL ? open_changes(live->session, live->consumer, live->position, io_event->lsn, &reader)
                               : ST_RETRY);
    const Status st = live_advance(live, shape, reader, !live->has_result, io_event);
    feed_reader_free(reader);
    return st;
}

static ExprVisit find_changeable(void *arg, const Expr *e)
{
    const bool calls = e->kind == EXPR_CALL || e->kind == EXPR_SET || e->kind == EXPR_ANY_ALL ||
                       e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF;
    *(bool *)arg |= expr_volatility(e) != 'i' || (calls && user_fn(e->u.call->call.fn) != NULL);
    return EXPR_DESCEND;
}

/* No event tells whether a policy, a view, a function or the session was the same when the consumer got its rows. */
static bool may_resume(const Live *live, const LogicalStatement *query, Lsn position)
{
    if (live->has_result || live->position.v == LSN_NONE.v || lsn_lt(position, live->position)) {
        return false;
    }
    bool may_differ = query->depends_on_role || query->inlines_routine;
    Error ignored;
    err_clear(&ignored);
    for (uint32_t i = 0; i < query->n_relations; i++) {
        may_differ |= query->relations[i]->kind == 'v';
    }
    return logical_walk_exprs(query->query, find_changeable, &may_differ, &ignored) == ST_OK && !may_differ;
}

static Status follow(Live *live, const DeltaShape *shape, bool continues, LiveEvent *io_event)
{
    const bool advances = continues || may_resume(live, shape->statement, io_event->lsn);
    const Status st = advances ? advance(live, shape, io_event) : ST_RETRY;
    if (!delta_may_refill(st)) {
        return st;
    }
    err_clear(&live->session->error);
    return live_fill(live, shape, io_event);
}

/* ST_RETRY if a table has been altered since the cursor. */
static Status check_unaltered(Live *live, FeedReader *reader)
{
    Session *s = live->session;
    const FeedCommit *commit = NULL;
    const FeedChange *change = NULL;
    for (const ArenaMark mark = arena_mark(s->cx.arena);; arena_rewind(s->cx.arena, mark)) {
        TRY(change == NULL ? feed_next_commit(&s->cx, &s->view, reader, &commit) : ST_OK);
        if (commit == NULL) {
            return ST_OK;
        }
        TRY(feed_next_change(&s->cx, &s->view, reader, &change));
        TRY(change != NULL && change->op == FEED_SCHEMA ? ST_RETRY : ST_OK);
    }
}

/* Learns which rows the consumer has, by running the query as of its cursor. ST_RETRY: that cannot be known. */
static Status recall_result(Live *live, const LogicalStatement *query, Lsn until)
{
    Session *s = live->session;
    const AsOf present = s->own->as_of;
    FeedReader *reader = NULL;
    Plan *plan = NULL;
    bool is_repeatable = false;
    TRY(delta_is_repeatable(&s->cx, query->query, &is_repeatable));
    TRY(is_repeatable && live->consumer != NULL
            ? open_changes(live->session, live->consumer, live->position, until, &reader)
            : ST_RETRY);
    Status st = check_unaltered(live, reader);
    feed_reader_free(reader);
    TRY(st);
    s->own->as_of = (AsOf){.is_set = true, .moment = {MOMENT_POSITION, (int64_t)live->position.v}};
    st = plan_new(s, source_only_statement(live->source)->tree, live->source->text, NULL, 0, &plan);
    st = st == ST_OK ? live_compare(live, plan, true, &(LiveEvent){0}) : st;
    s->own->as_of = present;
    plan_drop(s, plan);
    live_drop_rows(live);
    return st;
}

static Status run_again(Live *live, const Plan *plan, bool continues, LiveEvent *io_event)
{
    if (may_resume(live, plan->logical, io_event->lsn)) {
        const Status st = recall_result(live, plan->logical, io_event->lsn);
        TRY(delta_may_refill(st) ? ST_OK : st);
        err_clear(&live->session->error);
        continues = st == ST_OK;
    }
    TRY(needs_polling(live, plan->logical, &live->polls));
    return live_compare(live, plan, !continues, io_event);
}

/*
 * REVOKE does not wait for readers. So one may commit after the portal has checked the privileges, and the snapshot may
 * include rows that were written after that REVOKE.
 */
static Status check_rights_again(Session *s, const LogicalStatement *query)
{
    for (uint32_t i = 0; i < query->n_relations; i++) {
        CatRelation *now = NULL;
        if (query->wanted[i] != 0) {
            TRY(catalog_relation(&s->cx, &s->view, query->relations[i]->oid, &now));
            const Status st = catalog_may_use_columns(&s->cx, &s->view, now, query->wanted[i], query->uses,
                                                      query->n_uses, query->as[i]);
            catalog_release(now);
            TRY(st);
        }
    }
    return ST_OK;
}

static Status run_query(Live *live, LiveEvent *io_event)
{
    Session *s = live->session;
    const uint64_t definitions = atomic_load(&s->engine->definitions);
    Portal *p = NULL;
    DeltaShape *shape = NULL;
    bool has_missed = false;
    TRY(session_prepare(s));
    const bool routines_changed = have_routines_changed(live);
    for (bool is_current = false; !is_current;) { /* again if shards or partitions have changed meanwhile */
        portals_drop(s, 0, NULL);
        TRY(open_portal(live, &p));
        TRY(plan_lock_shards(s, p->plan, &is_current));
        if (is_current) {
            TRY(plan_lock_all_members(s, p->plan, &is_current));
        }
    }
    const LogicalStatement *query = p->plan->logical;
    TRY(capture_tables(live, query, &has_missed));
    const RoleShare *share = &s->own->role_share;
    TRY(share->statements_max > 0 && share->turn == TURN_NONE ? role_turn_await(s) : ST_OK);
    TRY(find_position(live, query, &io_event->lsn));
    TRY(check_rights_again(s, query));
    TRY(delta_shape(&(ExprBuilder){&s->cx, s->cx.arena, &s->engine->registry}, query, DELTA_IN_SESSION, &shape));
    TRY(live_set_columns(live, shape->obstacle != NULL ? p->columns : &query->query->output));
    uint64_t wording = 0;
    TRY(live_wording(live, query, &wording));
    live->position = live->has_result || wording == live->wording ? live->position : LSN_NONE;
    live->wording = wording;
    const uint64_t stamp = stamp_of(live, shape, wording);
    const bool is_same = live->has_result && stamp == live->stamp;
    /* Under an older format no event tells that shards have left home, and the query must be refused then. */
    live->polls = aligned_view(s) != NULL && !feature_is_active(s->view.catalog, FEATURE_GATHERED_CHANGES);
    /* A row that a function's old body has added cannot be taken back by its new one. */
    const bool continues = is_same && !has_missed && (!routines_changed || logical_calls_only(query, is_builtin));
    TRY(shape->obstacle == NULL ? follow(live, shape, continues, io_event)
                                : run_again(live, p->plan, is_same, io_event));
    live->has_result = true;
    live->stamp = stamp;
    live->definitions = live->checked = definitions;
    live->last_run_us = os_monotonic_us();
    return ST_OK;
}

static Status step(Live *live, LiveEvent *io_event)
{
    Session *s = live->session;
    bool is_current = false;
    TRY(begin_transaction(live));
    TRY(skip_commits(live, io_event, &is_current));
    TRY(is_current ? ST_OK : run_query(live, io_event));
    TRY(block_commit(s, NULL));
    return wal_wait(&s->cx, engine_store(s->engine), lsn_max(session_gate(s), io_event->lsn)); /* Q3 */
}

static int64_t time_left_us(int64_t since_us, int64_t period_us)
{
    return since_us + period_us - os_monotonic_us();
}

Status live_step(Live *live, LiveEvent *out_event)
{
    Session *s = live->session;
    LiveEvent event = {.lsn = live->has_result ? live->position : LSN_NONE};
    event.wording = live->wording;
    live_drop_rows(live);
    event.wait_us = live->compares ? time_left_us(live->last_run_us, COMPARE_PAUSE_US) : 0;
    if (event.wait_us > 0) {
        *out_event = event;
        return ST_OK;
    }
    session_settings_refresh(s->settings);
    session_enter(s);
    TRY(session_leave(s, SESSION_GUARDED(s, step(live, &event))));
    TRY(session_end_of_batch(s));
    live->position = event.lsn;
    event.wording = live->wording;
    if (live->consumer != NULL) {
        feed_consumer_advance(live->consumer, live->position);
        feed_watch(engine_feed(s->engine), &live->watch, live->position);
    }
    const int64_t poll_us = time_left_us(live->last_run_us, POLL_US);
    event.wait_us = !live->polls ? 0 : poll_us > 0 ? poll_us : 1;
    *out_event = event;
    return ST_OK;
}

static Status open_for_rights(Live *live)
{
    Portal *p = NULL;
    TRY(begin_transaction(live));
    TRY(session_prepare(live->session));
    TRY(open_portal(live, &p));
    return block_commit(live->session, NULL);
}

/* A slow consumer can take any time over the rows of one event. */
static Status check_rights(Live *live)
{
    Session *s = live->session;
    const uint64_t definitions = atomic_load(&s->engine->definitions);
    if (LIKELY(definitions == live->checked)) {
        return ST_OK;
    }
    live->checked = definitions;
    session_enter(s);
    TRY(session_leave(s, SESSION_GUARDED(s, open_for_rights(live))));
    return session_end_of_batch(s);
}

Status live_row(Live *live, Str *out_json)
{
    const Chunk *chunk = NULL;
    uint32_t row = 0;
    if (live->next_row == live->rows.n_rows) {
        live_drop_rows(live);
        return ST_END;
    }
    TRY(check_rights(live));
    TRY(session_leave(live->session, exec_kept_read(live->rows.kept, live->next_row++, &chunk, &row)));
    *out_json = strview_str(vec_at(&chunk->columns[0], row));
    return ST_OK;
}

/* ---- opening ---- */

static Status open_query(Live *live, Str text)
{
    Session *s = live->session;
    Portal *p = NULL;
    bool is_new = false;
    TRY(parse_query(live, text));
    TRY(begin_transaction(live));
    session_log_statement(s, source_only_statement(live->source)->tree, NULL);
    TRY(open_portal(live, &p));
    audit_portal_begins(s, p);
    TRY(portal_audit(s, p));
    return capture_tables(live, p->plan->logical, &is_new);
}

Status live_open(Session *s, const LiveOptions *options, Live **out_live)
{
    ASSERT(s->txn == NULL && options->wake != NULL);
    session_settings_refresh(s->settings);
    session_enter(s);
    Live *live = mem_alloc0(&s->budget, sizeof *live);
    if (live == NULL) {
        return session_leave(s, ctx_nomem(&s->cx, sizeof *live));
    }
    *live = (Live){.session = s,
                   .watch = {.wake = options->wake, .arg = options->owner},
                   .position = options->after,
                   .wording = options->wording,
                   .text_type = value_type_of(OID_TEXT)};
    s->sys.runs_live_query = true;
    row_map_init(&live->memory, &s->budget, sizeof(Str));
    arena_init(&live->arena, &s->budget, LIVE_ARENA_BYTES);
    strbuf_init(&live->text, &s->budget);
    Status st = session_leave(s, SESSION_GUARDED(s, open_query(live, options->query)));
    st = st == ST_OK ? session_end_of_batch(s) : st;
    if (st != ST_OK) {
        live_close(live);
        return st;
    }
    *out_live = live;
    return ST_OK;
}

void live_close(Live *live)
{
    if (live == NULL) {
        return;
    }
    Session *s = live->session;
    s->sys.runs_live_query = false;
    feed_unwatch(engine_feed(s->engine), &live->watch);
    feed_consumer_release(live->consumer);
    live_forget(live);
    cat_reads_done(&live->routines);
    arena_done(&live->arena);
    strbuf_done(&live->text);
    source_release(s, live->source);
    mem_free(&s->budget, live, sizeof *live);
}
