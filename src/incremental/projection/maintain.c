/*
 * incremental/projection/maintain.c: fills one projection, or applies the events since its position (README.md).
 *
 * Each piece of work binds the query anew, in a frame with the owner's rights, so no definition can be out of date. The
 * stamp tells whether the stored state still belongs to that query.
 */
#include <stdio.h>

#include "base/rng.h"
#include "bind/derive/walk.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/earlier_keys.h"
#include "catalog/upgrade/features.h"
#include "distributed/events/events.h"
#include "distributed/link/aligned.h"
#include "incremental/incremental.h"
#include "incremental/projection/projection_int.h"
#include "os/thread.h"
#include "session/access/code_privileges.h"
#include "session/engine/paused_work.h"
#include "session/plan_cache/plan_tables.h"
#include "types/search/config.h"
#include "types/text/collator.h"
#include "types/text/nested_collator.h"
#include "types/user_fn.h"

enum { CONSUMER_NAME_BYTES = 24 };

typedef struct Work {
    Session *session;
    const CatRelation *view;
    CatProjection stored;
    Pass *pass;
    bool is_overdue; /* projection_pass */
    /* Within the frame: */
    DeltaShape *shape;
    uint64_t functions; /* a hash of the definitions of the users' functions that it calls */
    const Oid *tables;
    uint32_t n_tables;
    ViewRows rows;
} Work;

/* ---- the consumer ---- */

static void consumer_name(Oid database, Oid view, char out[CONSUMER_NAME_BYTES])
{
    (void)snprintf(out, CONSUMER_NAME_BYTES, "%u.%u", database, view);
}

FeedConsumer *projection_consumer(Engine *e, Oid database, Oid view)
{
    char name[CONSUMER_NAME_BYTES];
    consumer_name(database, view, name);
    return feed_consumer_find(engine_feed(e), FEED_PROJECTION, name);
}

static uint64_t token_of(FeedConsumer *c)
{
    return c != NULL && feed_consumer_def(c)->data.len == sizeof(uint64_t) ? load_u64(feed_consumer_def(c)->data.p) : 0;
}

bool projection_is_held_by(const CatProjection *p, FeedConsumer *c)
{
    return p->stamp != 0 && p->consumer == token_of(c) && (c == NULL || !feed_consumer_is_lost(c));
}

static Status drop_consumer(Work *w)
{
    FeedConsumer *c = w->pass->consumer;
    TRY(c != NULL ? feed_consumer_drop(&w->session->cx, c) : ST_OK);
    feed_consumer_release(c);
    w->pass->consumer = NULL;
    return ST_OK;
}

static Status renew_consumer(Work *w)
{
    Session *s = w->session;
    char name[CONSUMER_NAME_BYTES];
    uint64_t token = 0;
    TRY(drop_consumer(w));
    if (w->n_tables == 0) {
        return ST_OK;
    }
    TRY(txn_assign_id(&s->cx, s->txn));
    consumer_name(s->view.database, w->view->oid, name);
    os_random_bytes(&token, sizeof token);
    token |= 1;
    const FeedConsumerDef def = {.kind = FEED_PROJECTION,
                                 .name = name,
                                 .database = s->view.database,
                                 .tables = w->tables,
                                 .n_tables = w->n_tables,
                                 .durable = true,
                                 .relation = w->view->oid,
                                 .creator = txn_id(s->txn),
                                 .data = {(const char *)&token, sizeof token}};
    TRY(feed_consumer_new(&s->cx, engine_feed(s->engine), &def, &w->pass->consumer));
    /* With its short lock_timeout, a worker would never finish waiting for overlapping writers. */
    const int64_t timeout_us = s->own->config.lock_timeout_us;
    s->own->config.lock_timeout_us = s->own->options.internal ? 0 : timeout_us;
    const Status st = events_start_consumer(s, w->pass->consumer);
    s->own->config.lock_timeout_us = timeout_us;
    return st;
}

Status open_changes(Session *s, FeedConsumer *c, Lsn after, Lsn until, FeedReader **out)
{
    const FeedConsumerDef *def = feed_consumer_def(c);
    const FeedQuery query = {.tables = def->tables,
                             .n_tables = def->n_tables,
                             .after = after,
                             .until = until,
                             .consumer = c,
                             .visible = true};
    return feed_reader_new(&s->cx, engine_feed(s->engine), &s->view, &query, out);
}

Status projection_next_commit(Session *s, FeedConsumer *c, Lsn after, Lsn until, FeedCommit *out_commit)
{
    FeedReader *reader = NULL;
    const FeedCommit *commit = NULL;
    *out_commit = (FeedCommit){0};
    if (c == NULL || lsn_le(until, after)) {
        return ST_OK;
    }
    TRY(open_changes(s, c, after, until, &reader));
    const Status st = feed_next_commit(&s->cx, &s->view, reader, &commit);
    if (st == ST_OK && commit != NULL) {
        *out_commit = *commit;
    }
    feed_reader_free(reader);
    return st;
}

/* The position of the snapshot, but never one that the consumer has left behind. */
static Status find_position(Session *s, Lsn at_least, Lsn *out)
{
    Lsn seen = LSN_NONE;
    TRY(feed_snapshot_position(&s->cx, engine_feed(s->engine), &s->view, &seen));
    *out = lsn_max(seen, at_least);
    return ST_OK;
}

/* The same for a snapshot by which the query is to run, in all groups. */
static Status find_shared_position(Work *w, Lsn at_least)
{
    TRY(aligned_view_begin(w->session, w->shape->statement));
    return find_position(w->session, at_least, &w->pass->position);
}

static Lsn held_position(FeedConsumer *c)
{
    return c != NULL ? feed_consumer_position(c) : LSN_NONE;
}

/* ---- the state of groups ---- */

static Status get_state(void *arg, uint32_t leaf, Str key, Str *out_state)
{
    Work *w = arg;
    return catalog_state_get(&w->session->cx, &w->session->view, &(CatStateKey){w->view->oid, (uint8_t)leaf, key},
                             out_state);
}

static Status put_state(void *arg, uint32_t leaf, Str key, Str state)
{
    Work *w = arg;
    return catalog_state_put(&w->session->cx, &w->session->view, &(CatStateKey){w->view->oid, (uint8_t)leaf, key},
                             state);
}

static Status each_state(void *arg, uint32_t leaf, Status (*fn)(void *fn_arg, Str state), void *fn_arg)
{
    Work *w = arg;
    return catalog_state_each(&w->session->cx, &w->session->view, w->view->oid, (uint8_t)leaf, fn, fn_arg);
}

/* ---- the stamp ---- */

typedef struct FunctionWalk {
    Work *work;
    Status failed;
    bool may_be_corrected; /* releases before format 6 may have stored other results */
    bool nests_collations; /* so may those before format 8 */
} FunctionWalk;

static bool names_search_object(const Expr *e)
{
    return e->type.oid == OID_REGCONFIG || e->type.oid == OID_REGDICTIONARY;
}

static ExprVisit stamp_call(void *arg, const Expr *e)
{
    FunctionWalk *walk = arg;
    const UserFn *u =
        e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF
            ? user_fn(e->u.call->call.fn)
            : NULL;
    if (expr_is_const(e) ? !expr_is_null_const(e) && names_search_object(e) && (Oid)e->u.value->i32 >= OID_FIRST_NORMAL
                         : names_search_object(e)) {
        walk->work->functions = mix64(walk->work->functions ^ ts_lookup_hash(walk->work->session->facts.search));
    }
    const TsLookup *search = walk->work->session->facts.search;
    if ((u != NULL || names_search_object(e)) && search != NULL && search->stems_as_18) {
        walk->work->functions = mix64(walk->work->functions + 1);
    }
    if (u != NULL && walk->failed == ST_OK) {
        walk->failed = function_stamp(walk->work->session, u->quantified != NULL ? u->quantified->oid : u->row.oid,
                                      &walk->work->functions);
    }
    walk->may_be_corrected |=
        e->kind == EXPR_COLLATE || u != NULL || builtin_may_be_corrected(&walk->work->session->cx, e);
    walk->nests_collations |= type_nests_texts(e->type.oid) && e->type.collator != NULL;
    return walk->failed == ST_OK ? EXPR_DESCEND : EXPR_STOP;
}

/* A row that a function's old body has added to a sum cannot be taken back by its new one. */
static Status stamp_functions(Work *w, const LogicalQuery *query)
{
    FunctionWalk walk = {.work = w};
    w->functions = 0;
    TRY(logical_walk_exprs(query, stamp_call, &walk, &w->session->error));
    if (walk.may_be_corrected) { /* Until the feature is active, such a release may compute a shard's part. */
        w->functions = mix64(w->functions + 1 + feature_is_active(w->session->view.catalog, FEATURE_CORRECTED_KEYS));
    }
    w->functions = walk.nests_collations ? mix64(w->functions + 1) : w->functions;
    return walk.failed;
}

/* Never 0. New storage means that rows may have moved or gone: a rewrite, a copied database, a repair. */
static uint64_t stamp_of(const Work *w)
{
    uint64_t stamp = mix64(mix64(w->shape->stamp ^ w->functions) ^ w->view->object.id.v);
    for (uint32_t i = 0; i < w->shape->n_leaves; i++) {
        const DeltaLeaf *leaf = &w->shape->leaves[i];
        stamp = mix64(stamp ^ (delta_is_grouping(leaf) ? 0 : leaf->node->u.scan.relation->object.id.v));
    }
    return mix64(stamp ^ ((uint64_t)collator_library_version() << 8 | KEY_VERSION)) | 1;
}

/* ---- pieces of work, each in a frame ---- */

typedef Status WorkFn(Work *w);

static Status check_only(Work *w)
{
    (void)w;
    return ST_OK;
}

static Status fill(Work *w)
{
    Session *s = w->session;
    const DeltaStore store = {w, get_state, put_state, each_state};
    TRY(delta_consumer_serves(w->pass->consumer, w->tables, w->n_tables) ? ST_OK : renew_consumer(w));
    TRY(view_rows_clear(&w->rows));
    TRY(txn_assign_id(&s->cx, s->txn));
    const Lsn held = held_position(w->pass->consumer), filled_at = wal_end(engine_store(s->engine));
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    Status st = find_shared_position(w, held);
    st = st == ST_OK
             ? delta_fill(&(DeltaQuery){s, w->shape, &store, w->rows.type}, &(DeltaSink){view_rows_add, &w->rows})
             : st;
    st = st == ST_OK ? view_rows_flush(&w->rows) : st;
    txn_fresh_end(s->txn, fresh);
    TRY(st);
    w->pass->outcome = PASS_REBUILT;
    w->pass->n_rows = w->rows.n_added;
    const CatProjection filled = {.view = w->view->oid,
                                  .position = w->pass->position,
                                  .consumer = token_of(w->pass->consumer),
                                  .stamp = stamp_of(w),
                                  .filler = txn_id(s->txn),
                                  .filled_at = filled_at};
    return catalog_set_projection(&s->cx, &s->view, &filled);
}

static Status find_change(Work *w, Lsn after, RowMap *change)
{
    Session *s = w->session;
    const DeltaStore store = {w, get_state, put_state, each_state};
    DeltaEvents events = {.known_xid = w->stored.filler, .known_before = w->stored.filled_at};
    TRY(find_shared_position(w, after));
    if (w->pass->consumer == NULL || w->pass->position.v == after.v) {
        return ST_OK;
    }
    TRY(open_changes(s, w->pass->consumer, after, w->pass->position, &events.reader));
    const Status st = delta_advance(&(DeltaQuery){s, w->shape, &store, w->rows.type}, &events, change);
    feed_reader_free(events.reader);
    return st;
}

static Status advance(Work *w)
{
    Session *s = w->session;
    FeedConsumer *c = w->pass->consumer;
    RowMap change;
    if (w->stored.stamp != stamp_of(w) || !projection_is_held_by(&w->stored, c) ||
        !delta_consumer_serves(c, w->tables, w->n_tables)) {
        return ST_RETRY;
    }
    const Lsn after = lsn_max(w->stored.position, held_position(c));
    bag_init(&change, &s->budget);
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    Status st = find_change(w, after, &change);
    st = st == ST_OK ? view_rows_change(&w->rows, &change) : st;
    txn_fresh_end(s->txn, fresh);
    row_map_clear(&change);
    if (st != ST_OK || txn_id(s->txn).v == 0) { /* Where nothing was written, the consumer's position says enough. */
        return st;
    }
    w->pass->outcome = PASS_UPDATED;
    w->pass->n_rows = w->rows.n_added + w->rows.n_removed;
    w->stored.position = w->pass->position;
    return catalog_set_projection(&s->cx, &s->view, &w->stored);
}

static Status analyse(Work *w, const LogicalStatement *query)
{
    Session *s = w->session;
    for (uint32_t i = 0; i < query->n_relations; i++) {
        if (cat_is_distributed(query->relations[i]) && !feature_is_active(s->view.catalog, FEATURE_GATHERED_CHANGES)) {
            return placement_refuse(&s->cx, "Upgrade all nodes first.",
                                    "an incremental materialized view cannot use distributed table \"%s\"",
                                    query->relations[i]->name);
        }
    }
    TRY(delta_shape(&(ExprBuilder){&s->cx, s->cx.arena, &s->engine->registry}, query, DELTA_STORED, &w->shape));
    if (w->shape->obstacle != NULL) {
        const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "an incremental materialized view cannot use %s",
                                  w->shape->obstacle);
        err_hint(&s->error, "It can use immutable expressions, filters, joins, UNION ALL, DISTINCT, and GROUP BY "
                            "with count, sum, avg, min and max.");
        return st;
    }
    TRY(w->shape->needs_format_4
            ? feature_require(s->view.catalog, FEATURE_MORE_INCREMENTAL_QUERIES, w->view->name, &s->error)
            : ST_OK);
    TRY(stamp_functions(w, query->query));
    return delta_tables(&s->cx, query, w->view->oid, &w->tables, &w->n_tables);
}

/*
 * A restore defines the view before it grants privileges and refreshes the view's sources. So privileges and
 * unpopulated sources are checked only if the query is to be run (`is_run`).
 */
static Status bind_query(Session *s, Frame *frame, bool is_run, Source **out_source, Plan **out_plan)
{
    static const char sql[] = "SELECT * FROM projection";
    if (is_run) {
        return view_plan(s, frame, sql, out_source, out_plan);
    }
    TRY(source_own(s, str_from(sql), out_source));
    const Oid role = s->view.role;
    s->view.role = OID_ADMIN;
    const Status st = plan_new_over(s, (*out_source)->statements[0].tree, (*out_source)->text, NULL, 0,
                                    frame->options.over, out_plan);
    s->view.role = role;
    return st;
}

/* The plans for the changes may read other partitions than that of the whole query. */
static Status bind_and_lock(Session *s, Frame *frame, bool is_run, Source **out_source, Plan **out_plan)
{
    for (;;) { /* Each further round follows the DDL of another transaction. */
        bool is_current = false;
        TRY(bind_query(s, frame, is_run, out_source, out_plan));
        TRY(plan_lock_all_members(s, *out_plan, &is_current));
        if (is_current) {
            return ST_OK;
        }
        plan_drop(s, *out_plan);
        source_release(s, *out_source);
        *out_plan = NULL;
        *out_source = NULL;
    }
}

/* Immutable functions depend on these, and a definition must get the same rows as a worker. The frame undoes it. */
static Status fix_settings(Session *s)
{
    static const char *const settings[][2] = {{"search_path", "\"$user\", public"},
                                              {"extra_float_digits", "1"},
                                              {"bytea_output", "hex"},
                                              {"xmlbinary", "base64"}};
    StrBuf now;
    Status st = code_privileges_impose(s, SETTING_LOCAL);
    strbuf_init(&now, &s->budget);
    for (size_t i = 0; st == ST_OK && i < ARRAY_LEN(settings); i++) {
        const Str name = str_from(settings[i][0]), value = str_from(settings[i][1]);
        strbuf_reset(&now);
        const bool is_set = setting_show(s->settings, name, &now) && !now.failed && str_eq(strbuf_str(&now), value);
        st = is_set ? ST_OK : session_set(s, name, value, true);
    }
    strbuf_done(&now);
    return st == ST_OK ? session_prepare(s) : st;
}

static Status in_frame(Work *w, WorkFn *fn, bool can_be_undone)
{
    Session *s = w->session;
    BindGiven names[VIEW_NAMES];
    const GivenRelations given = {names, VIEW_NAMES};
    const FrameOptions options = {.snapshot = FRAME_SEES_NEWEST,
                                  .role = w->view->owner,
                                  .becomes_user = true,
                                  .internal = true,
                                  .defines = true,
                                  .savepoint = can_be_undone,
                                  .refreshed = w->view->oid,
                                  .refreshes_query = true,
                                  .over = &given};
    Frame *frame = NULL;
    Source *source = NULL;
    Plan *query = NULL;
    view_names(w->view, names);
    TRY(frame_push(s, &options, &frame));
    Status st = view_rows_open(s, frame, w->view, &w->rows);
    st = st == ST_OK ? fix_settings(s) : st;
    st = st == ST_OK ? bind_and_lock(s, frame, fn != check_only, &source, &query) : st;
    /* Which functions are inlined depends on the owner and the privileges, which a restore sets later. Its REFRESH decides. */
    st = st == ST_OK && !(fn == check_only && frame->restores) ? analyse(w, plan_logical(query)) : st;
    st = st == ST_OK ? fn(w) : st;
    aligned_view_end(s);
    view_rows_close(&w->rows);
    plan_drop(s, query);
    source_release(s, source);
    return frame_pop(frame, st);
}

/* ---- definitions ---- */

static Status for_definition(Session *s, Oid view, WorkFn *fn, Pass *pass)
{
    CatRelation *rel = NULL;
    TRY(txn_assign_id(&s->cx, s->txn));
    TRY(catalog_relation(&s->cx, &s->view, view, &rel));
    pass->consumer = projection_consumer(s->engine, s->view.database, view);
    const Status st = in_frame(&(Work){.session = s, .view = rel, .pass = pass}, fn, false);
    feed_consumer_release(pass->consumer);
    catalog_release(rel);
    TRY(st);
    TRY(session_prepare(s)); /* the session's own search path again */
    return projections_note(&s->cx, s->engine, s->view.database, view, txn_id(s->txn));
}

Status projection_reset(Session *s, Oid view)
{
    TRY(catalog_state_clear(&s->cx, &s->view, view));
    return catalog_set_projection(&s->cx, &s->view, &(CatProjection){.view = view});
}

Status projection_set(Session *s, Oid view, bool is_incremental)
{
    CatRelation *rel = NULL;
    CatProjection stored = {0};
    TRY(catalog_open_oid(&s->cx, &s->view, view, LOCK_EXCLUSIVE, &rel));
    catalog_release(rel);
    if (!is_incremental) {
        return catalog_drop_projection(&s->cx, &s->view, view);
    }
    TRY(catalog_projection(&s->cx, &s->view, view, &stored));
    if (stored.view != 0) {
        return ST_OK;
    }
    TRY(for_definition(s, view, check_only, &(Pass){0}));
    return projection_reset(s, view);
}

Status projection_fill(Session *s, Oid view, uint64_t *out_rows)
{
    Pass pass = {0};
    TRY(for_definition(s, view, fill, &pass));
    *out_rows = pass.n_rows;
    return ST_OK;
}

/* ---- a worker's pass ---- */

/*
 * A lock, an interrupt or a read-only engine says nothing about the projection itself. Neither do the classes 40, 53,
 * 57, 58 and 72, unless they last.
 */
static bool is_transient(const Work *w, Status st)
{
    static const char classes[][3] = {"40", "53", "57", "58", "72"};
    const bool lasts = w->is_overdue || w->stored.error.p != NULL;
    for (size_t i = 0; !lasts && i < ARRAY_LEN(classes); i++) {
        if (strncmp(status_sqlstate(st), classes[i], 2) == 0) {
            return st != ST_CONFIGURATION_LIMIT;
        }
    }
    return !delta_may_refill(st) || st == ST_READ_ONLY_SQL_TRANSACTION;
}

/* The commit counts as DDL, so the projections and live queries that read the view look at it again. */
static Status announce_state(Work *w)
{
    Session *s = w->session;
    TRY(catalog_touch_relation(&s->cx, &s->view, w->view->oid));
    session_note_catalog_changes(s);
    return ST_OK;
}

/*
 * The next attempt computes all rows, and needs no event. But the consumer stays: to start another, the worker would
 * have to wait for all writers of the tables.
 */
static Status pass_over_events(Work *w)
{
    FeedConsumer *c = w->pass->consumer;
    if (held_position(c).v == LSN_NONE.v || feed_consumer_is_lost(c)) {
        return drop_consumer(w);
    }
    w->pass->position = lsn_max(held_position(c), feed_last_position(engine_feed(w->session->engine)));
    return ST_OK;
}

static Status mark_failed(Work *w, Status cause)
{
    Session *s = w->session;
    const bool had_failed = w->stored.error.p != NULL;
    (void)err_set(&s->error, cause, NULL); /* if none is recorded */
    frame_name_types(s);
    const char *message = arena_strdup(s->cx.arena, s->error.message);
    err_clear(&s->error);
    TRY(message != NULL ? ST_OK : ctx_nomem(&s->cx, ERROR_TEXT_BYTES));
    w->pass->outcome = had_failed ? PASS_FAILED_AGAIN : PASS_FAILED;
    w->pass->n_rows = 0;
    if (!had_failed || !str_eq(w->stored.error, str_from(message))) {
        log_line(s->engine->log, LOG_WARNING, "projection \"%s\" has stopped: %s", w->view->name, message);
        if (projection_is_held_by(&w->stored, w->pass->consumer)) {
            w->stored.position = lsn_max(w->stored.position, held_position(w->pass->consumer));
        }
        w->stored.error = str_from(message);
        w->stored.stamp = 0;
        TRY(catalog_set_projection(&s->cx, &s->view, &w->stored));
    }
    if (!had_failed) {
        TRY(announce_state(w));
    }
    return pass_over_events(w);
}

/*
 * A worker logs in as the administrator. It switches session_user to the view's owner, so that code which checks
 * session_user does not treat the owner as the administrator.
 */
static Status become_owner(Work *w)
{
    Session *s = w->session;
    CatObject owner = {0};
    if (w->view->owner == s->session_role) {
        return ST_OK;
    }
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, w->view->owner, &owner));
    return session_set(s, STR_LIT("session_authorization"), str_from(owner.name), true);
}

static Status audit_pass(Work *w)
{
    Session *s = w->session;
    CatObject schema = {0};
    if (w->pass->outcome != PASS_UPDATED && w->pass->outcome != PASS_REBUILT) {
        return ST_OK;
    }
    TRY(session_prepare(s));
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, w->view->schema, &schema));
    const char *name = arena_printf(s->cx.arena, "%s.%s", schema.name, w->view->name);
    return name != NULL
               ? audit_work(s, name, w->pass->outcome == PASS_UPDATED ? "update projection" : "rebuild projection")
               : ctx_nomem(&s->cx, CAT_NAME_MAX);
}

static Status maintain(Work *w)
{
    Session *s = w->session;
    TRY(catalog_projection(&s->cx, &s->view, w->view->oid, &w->stored));
    if (w->stored.view == 0 || !w->view->populated) {
        w->pass->outcome = PASS_ABSENT;
        return drop_consumer(w);
    }
    TRY(become_owner(w));
    Status st = in_frame(w, advance, true);
    if (delta_may_refill(st)) {
        log_line(s->engine->log, LOG_DEBUG, "projection \"%s\" is rebuilt: %s", w->view->name,
                 st == ST_RETRY ? "its change cannot be derived" : s->error.message);
        err_clear(&s->error);
        st = in_frame(w, fill, true);
    }
    if (st != ST_OK) {
        return is_transient(w, st) ? st : mark_failed(w, st);
    }
    if (w->stored.error.p != NULL) {
        log_line(s->engine->log, LOG_INFO, "projection \"%s\" has recovered", w->view->name);
        TRY(announce_state(w));
    }
    return audit_pass(w);
}

/* Most commits concern other tables. Passing over those takes no lock and writes nothing. */
static Status skip_commits(Session *s, Pass *pass, bool *out_is_current)
{
    const Lsn held = held_position(pass->consumer);
    FeedCommit next = {0};
    if (held.v == LSN_NONE.v || feed_consumer_is_lost(pass->consumer)) {
        return ST_OK;
    }
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    Status st = find_position(s, held, &pass->position);
    st = st == ST_OK ? projection_next_commit(s, pass->consumer, held, pass->position, &next) : st;
    txn_fresh_end(s->txn, fresh);
    *out_is_current = next.position.v == LSN_NONE.v;
    return st;
}

Status projection_pass(Session *s, Oid view, bool is_thorough, bool is_overdue, Pass *out_pass)
{
    CatRelation *rel = NULL;
    bool is_current = false;
    *out_pass = (Pass){.consumer = projection_consumer(s->engine, s->view.database, view)};
    const bool is_paused = background_is_paused(s->engine, BACKGROUND_PROJECTION, s->view.database, view);
    TRY(is_thorough || is_paused ? ST_OK : skip_commits(s, out_pass, &is_current));
    if (is_current) {
        return ST_OK;
    }
    feed_consumer_release(out_pass->consumer); /* REFRESH may replace it until we have the lock */
    *out_pass = (Pass){0};
    if (is_paused) {
        CatProjection stored = {0};
        TRY(catalog_projection(&s->cx, &s->view, view, &stored));
        out_pass->outcome = stored.view != 0 ? PASS_PAUSED : PASS_ABSENT;
        return ST_OK;
    }
    Status st = catalog_open_oid_wait(&s->cx, &s->view, view, LOCK_ROW_EXCLUSIVE, LOCK_NOWAIT, &rel);
    if (st == ST_UNDEFINED_TABLE) { /* The store drops its consumer. */
        err_clear(&s->error);
        out_pass->outcome = PASS_ABSENT;
        return ST_OK;
    }
    TRY(st);
    out_pass->consumer = projection_consumer(s->engine, s->view.database, view);
    st = maintain(&(Work){.session = s, .view = rel, .pass = out_pass, .is_overdue = is_overdue});
    catalog_release(rel);
    return st;
}
