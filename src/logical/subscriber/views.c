/*
 * logical/subscriber/views.c: the system views of subscriptions, and the functions that steer one.
 */
#include "catalog/objects/origin.h"
#include "logical/functions.h"
#include "logical/subscriber/worker.h"
#include "session/engine/paused_work.h"

/* ---- views ---- */

typedef struct Seen {
    bool is_running;
    int32_t pid;
    WorkerReport report;
} Seen;

static void look_at(Engine *e, Oid subscription, Seen *out)
{
    const Worker *w = workers_enter(e, subscription);
    *out = w != NULL ? (Seen){!w->is_done, atomic_load(&w->pid), w->report} : (Seen){0};
    workers_leave(e);
}

static const void *unless_zero(const void *value)
{
    return load_u64(value) != 0 ? value : NULL;
}

static StrView view_of(Str text)
{
    return strview_make(text.p, (uint32_t)text.len);
}

static Status add_workers(FnCtx *fx, SrfState *state, Oid subscription, const Seen *seen)
{
    const StreamProgress *p = &seen->report.stream;
    const void *cells[] = {&subscription,
                           NULL,
                           &seen->pid,
                           unless_zero(&p->received_lsn),
                           unless_zero(&p->sent_us),
                           unless_zero(&p->receipt_us),
                           unless_zero(&p->reported_lsn),
                           unless_zero(&p->reported_us)};
    TRY(seen->pid != 0 ? srf_add(fx, state, cells) : ST_OK);
    for (unsigned i = 0; i < COPIERS_MAX; i++) {
        const void *copier[ARRAY_LEN(cells)] = {&subscription, &seen->report.copiers[i].table,
                                                &seen->report.copiers[i].pid};
        TRY(seen->report.copiers[i].table != 0 ? srf_add(fx, state, copier) : ST_OK);
    }
    return ST_OK;
}

static Status worker_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    CatRowSet all;
    Seen seen;
    TRY(logical_caller(fx, &s));
    TRY(cat_find(&s->cx, &s->view, pg_subscription_oid_index, NULL, 0, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        const Oid subscription = cat_get_oid(&all.rows[i].values[pg_subscription_oid]);
        if (values[0] == NULL || load_u32(values[0]) == subscription) {
            look_at(s->engine, subscription, &seen);
            TRY(add_workers(fx, state, subscription, &seen));
        }
    }
    return ST_OK;
}

static Status statistics_row(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    Seen seen;
    TRY(logical_caller(fx, &s));
    look_at(s->engine, load_u32(values[0]), &seen);
    const WorkerReport *r = &seen.report;
    return srf_add(fx, state,
                   (const void *[]){values[0], &r->apply_errors, &r->copy_errors, unless_zero(&r->reset_us)});
}

/* An error may quote a row, so only superusers see it. */
static Status add_subscription(FnCtx *fx, SrfState *state, const Session *s, const HeapValue *row)
{
    static const char *const states[] = {"starting", "copying", "following", "paused", "failed"};
    Seen seen;
    look_at(s->engine, cat_get_oid(&row[pg_subscription_oid]), &seen);
    const WorkerReport *r = &seen.report;
    const bool is_paused =
        background_is_paused(s->engine, BACKGROUND_SUBSCRIPTION, cat_get_oid(&row[pg_subscription_subdbid]),
                             cat_get_oid(&row[pg_subscription_oid]));
    const char *word = row[pg_subscription_subenabled].u8 == 0             ? "disabled"
                       : is_paused                                         ? "paused"
                       : !seen.is_running                                  ? "stopped"
                       : r->error[0] != '\0' && r->state != WORKER_COPYING ? "failed"
                                                                           : states[r->state];
    const StrView name = view_of(cat_get_str(&row[pg_subscription_subname])), shown = view_of(str_from(word));
    const StrView error = view_of(s->superuser ? str_from(r->error) : STR_LIT("<insufficient privilege>"));
    return srf_add(fx, state,
                   (const void *[]){&name, &shown, unless_zero(&r->stream.applied_lsn), &r->stream.transactions,
                                    &r->stream.changes, &r->stream.missing_rows, r->error[0] != '\0' ? &error : NULL,
                                    unless_zero(&r->error_lsn)});
}

static Status subscription_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    CatRowSet all;
    (void)values;
    TRY(logical_caller(fx, &s));
    TRY(cat_find(&s->cx, &s->view, pg_subscription_subname_index, (HeapValue[]){cat_oid(s->view.database)}, 1, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        TRY(add_subscription(fx, state, s, all.rows[i].values));
    }
    return ST_OK;
}

/* ---- functions ---- */

static Status k_option(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Session *s = NULL;
    TRY(logical_caller(fx, &s));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const ArenaMark mark = arena_mark(s->cx.arena);
        CatSubscription sub;
        const Status st = catalog_subscription(&s->cx, &s->view, load_u32(vec_at(args[0], row)), &sub);
        arena_rewind(s->cx.arena, mark);
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
        *(bool *)vec_at(out, row) = *(const bool *)vec_at(args[1], row) ? sub.only_local : sub.run_as_owner;
    }
    return ST_OK;
}

static Status reset_statistics(Session *s, SuperuserCall *call)
{
    CatRowSet all;
    TRY(cat_find(&s->cx, &s->view, pg_subscription_oid_index, NULL, 0, &all));
    for (uint32_t i = 0; i < all.n; i++) {
        const Oid subscription = cat_get_oid(&all.rows[i].values[pg_subscription_oid]);
        Worker *w = workers_enter(s->engine, subscription);
        if (w != NULL && (call->values[0] == NULL || load_u32(call->values[0]) == subscription)) {
            w->report.apply_errors = w->report.copy_errors = 0;
            w->report.reset_us = os_wall_us() - EPOCH_2000_US;
        }
        workers_leave(s->engine);
    }
    return ST_OK;
}

static Status named(Session *s, const SuperuserCall *call, Oid *out_oid)
{
    const Str name = call->values[0] != NULL ? strview_str(call->values[0]) : STR_LIT("");
    TRY(catalog_subscription_named(&s->cx, &s->view, name, out_oid));
    return *out_oid != 0
               ? ST_OK
               : err_set(&s->error, ST_UNDEFINED_OBJECT, "subscription \"%.*s\" does not exist", (int)name.len, name.p);
}

static Status pause_locked(Session *s, Worker *w, const void *lsn)
{
    if (w == NULL) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the subscription does not run on this server");
    }
    if (w->paused_by != 0 && w->paused_by != s->pid) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "the subscription is paused by PID %d", w->paused_by);
    }
    atomic_fetch_add(&s->engine->subscriber->n_pauses, (uint32_t)((lsn != NULL) - (w->paused_by != 0)));
    w->paused_by = lsn != NULL ? s->pid : 0;
    atomic_store(&w->pause_lsn, lsn != NULL ? load_u64(lsn) : NOT_PAUSED);
    return ST_OK;
}

static Status pause_subscription(Session *s, SuperuserCall *call)
{
    Oid subscription = 0;
    TRY(named(s, call, &subscription));
    const Status st = pause_locked(s, workers_enter(s->engine, subscription), call->values[1]);
    workers_leave(s->engine);
    return st;
}

/* The changes between the copy and the subscription's position would be lost. */
static Status refuse_passed(Session *s, Oid subscription, uint64_t lsn)
{
    char room[SUBSCRIPTION_ORIGIN_BYTES], text[LSN_TEXT_BYTES];
    OriginProgress progress;
    Oid origin = 0;
    TRY(catalog_origin_named(&s->cx, &s->view, subscription_origin_name(subscription, room), &origin));
    TRY(catalog_origin_progress(&s->cx, &s->view, origin, &progress));
    return progress.remote_lsn <= lsn ? ST_OK
                                      : err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                                "the subscription is already at %s, past that position",
                                                lsn_to_text(progress.remote_lsn, text));
}

static Status set_copy_position(Session *s, SuperuserCall *call)
{
    const Oid table = load_u32(call->values[1]);
    CatRelation *rel = NULL;
    Oid subscription = 0;
    TRY(block_may_write(s, call->name));
    TRY(named(s, call, &subscription));
    TRY(subscription_lock(s, subscription, LOCK_ACCESS_EXCLUSIVE));
    TRY(named(s, call, &subscription));
    TRY(refuse_passed(s, subscription, load_u64(call->values[2])));
    TRY(catalog_open_oid(&s->cx, &s->view, table, LOCK_ACCESS_SHARE, &rel));
    const Status st = subscription_check_table(s, rel);
    catalog_release(rel);
    TRY(st);
    return catalog_store_subscribed(&s->cx, &s->view, subscription,
                                    (CatSubscribed){table, true, load_u64(call->values[2])});
}

Status subscription_check_table(Session *s, const CatRelation *rel)
{
    return rel->kind == 'r' && rel->oid >= OID_FIRST_NORMAL && rel->persistence != 't'
               ? ST_OK
               : err_set(&s->error, ST_WRONG_OBJECT_TYPE, "cannot use relation \"%s\" as logical replication target",
                         rel->name);
}

SUPERUSER_KERNEL(k_reset_statistics, reset_statistics)
SUPERUSER_KERNEL(k_pause, pause_subscription)
SUPERUSER_KERNEL(k_set_copy_position, set_copy_position)

Status subscriber_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {
        {.src = "pg_stat_reset_subscription_stats", .kernel = k_reset_statistics, .since_format = 4},
        {.src = "rustdb_pause_subscription", .kernel = k_pause},
        {.src = "rustdb_subscription_option", .kernel = k_option, .flags = FN_READS_SESSION | FN_ASKS_PRIVILEGES},
        {.src = "rustdb_set_copy_position", .kernel = k_set_copy_position}};
    static const SrfDef srfs[] = {
        {.fn = 6118, .rows = worker_rows, .flags = FN_READS_SESSION},        /* pg_stat_get_subscription */
        {.fn = 6231, .rows = statistics_row, .flags = FN_READS_SESSION},     /* pg_stat_get_subscription_stats */
        {.fn = 16260, .rows = subscription_rows, .flags = FN_READS_SESSION}, /* rustdb_get_subscriptions */
    };
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
    TRY(origins_register(registry, err));
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
