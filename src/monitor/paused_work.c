/*
 * monitor/paused_work.c: paused background work in the log, the metrics, rustdb_paused_work and rustdb_resume_work.
 *
 * The watch knows numbers only. Names come from the catalog, and work whose object has been dropped is not shown.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/observe/metrics_text.h"
#include "catalog/other_database.h"
#include "catalog/shard/database_owner.h"
#include "monitor/monitor_int.h"
#include "os/crash_watch.h"
#include "session/audit/audit.h"
#include "session/cluster/links.h"
#include "types/srf.h"

enum { OID_GET_PAUSED_WORK = 16070 };

static const char *const kind_names[BACKGROUND_KINDS] = {"projection", "job", "subscription", "analyze", "freezing"};

/* ---- listing ---- */

typedef struct Listed {
    PausedWork work;
    bool is_dropped;
    char database[CAT_NAME_MAX + 1], name[CAT_NAME_MAX + 1]; /* "" = none */
} Listed;

static Status find_name(void *arg, Ctx *cx, CatView *v)
{
    Listed *l = arg;
    const bool is_relation = l->work.key.kind != BACKGROUND_SUBSCRIPTION;
    const HeapValue oid = cat_oid((Oid)l->work.key.id);
    CatRow row;
    TRY(cat_find_one(cx, v, is_relation ? pg_class_oid_index : pg_subscription_oid_index, &oid, 1, &row));
    l->is_dropped = row.values == NULL;
    if (row.values != NULL) {
        const Str name =
            cat_get_str(is_relation ? &row.values[pg_class_relname] : &row.values[pg_subscription_subname]);
        (void)snprintf(l->name, sizeof l->name, "%.*s", (int)name.len, name.p);
    }
    return ST_OK;
}

static Status find_names(void *arg, Ctx *cx, CatView *v)
{
    Listed *l = arg;
    CatObject database = {0};
    bool is_absent = false;
    TRY(catalog_object(cx, v, CAT_DATABASE, l->work.key.database, &database));
    memcpy(l->database, database.name, sizeof l->database);
    l->is_dropped = database.oid == 0;
    if (l->is_dropped || l->work.key.kind == BACKGROUND_JOB) {
        return ST_OK;
    }
    TRY(catalog_database_is_absent(cx, v, database.oid, &is_absent));
    return is_absent ? ST_OK : catalog_in_database(cx, v, database.oid, find_name, l);
}

typedef Status ListedVisit(void *arg, const Listed *l);

/* Work is listed without its names if the catalog cannot be read. */
static Status each_paused(Ctx *cx, Engine *e, ListedVisit *visit, void *arg)
{
    PausedWork work;
    for (const BackgroundKey *at = NULL; crash_watch_next_paused(e->crash_watch, at, &work); at = &work.key) {
        Listed l = {.work = work};
        if (work.key.database != 0 && engine_transact(cx, e, find_names, &l, NULL) != ST_OK) {
            err_clear(cx->err);
        }
        TRY(l.is_dropped ? ST_OK : visit(arg, &l));
    }
    return ST_OK;
}

/* ---- the log and the metrics ---- */

static void log_work(const Engine *e, LogLevel level, const Listed *l, const char *news)
{
    const BackgroundKey *key = &l->work.key;
    if (key->database == 0) {
        log_line(e->log, level, "%s in group %u %s", kind_names[key->kind], key->group, news);
    } else {
        log_line(e->log, level, "%s %" PRId64 "%s%s%s of database \"%s\" %s", kind_names[key->kind], key->id,
                 l->name[0] != '\0' ? " (" : "", l->name, l->name[0] != '\0' ? ")" : "", l->database, news);
    }
}

static Status warn(void *engine, const Listed *l)
{
    log_work(engine, LOG_WARNING, l, "is paused, as it was running at two crashes in a row; see rustdb_paused_work");
    return ST_OK;
}

void paused_work_warn(Ctx *cx, Engine *e)
{
    if (e->links != NULL && e->links->here != GROUP_HOME) {
        return;
    }
    if (crash_watch_pauses_all(e->crash_watch)) {
        log_line(e->log, LOG_WARNING,
                 "safe mode: projections, jobs, subscriptions, automatic ANALYZE and freezing are paused");
    }
    (void)each_paused(cx, e, warn, e);
}

static Status count(void *by_kind, const Listed *l)
{
    ((unsigned *)by_kind)[l->work.key.kind]++;
    return ST_OK;
}

Status paused_work_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    unsigned by_kind[BACKGROUND_KINDS] = {0};
    TRY(each_paused(cx, e, count, by_kind));
    metrics_write_gauge(out, "rustdb_safe_mode", "1 if the server was started without background work.",
                        crash_watch_pauses_all(e->crash_watch));
    metrics_write_family(out, METRIC_GAUGE, "rustdb_paused_work", "Background work that is paused after two crashes.");
    for (BackgroundKind kind = 0; kind < BACKGROUND_KINDS; kind++) {
        metrics_write_sample(out, "rustdb_paused_work", "kind", kind_names[kind], by_kind[kind]);
    }
    return ST_OK;
}

/* ---- rustdb_paused_work ---- */

static Status has_role(FnCtx *fx, Oid role, bool *out_has)
{
    return fx->cx->session != NULL ? session_has_role(fx->cx->session, role, out_has)
                                   : err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "this function needs a session");
}

typedef struct Showing {
    FnCtx *fx;
    SrfState *state;
} Showing;

static const void *text_cell(const char *text, StrView *out_view)
{
    *out_view = strview_make(text, (uint32_t)strlen(text));
    return text[0] != '\0' ? out_view : NULL;
}

static Status add_row(void *arg, const Listed *l)
{
    const Showing *showing = arg;
    const BackgroundKey *key = &l->work.key;
    const int64_t crashed_us = l->work.crashed_us - EPOCH_2000_US;
    StrView texts[3];
    const void *cells[] = {text_cell(kind_names[key->kind], &texts[0]),
                           key->database != 0 ? &key->id : NULL,
                           text_cell(l->database, &texts[1]),
                           text_cell(l->name, &texts[2]),
                           &key->group,
                           &crashed_us};
    return srf_add(showing->fx, showing->state, cells);
}

/* The rows name objects of all databases. */
static Status get_paused_work(FnCtx *fx, SrfState *state, const void *const *values)
{
    bool may = false;
    (void)values;
    TRY(has_role(fx, ROLE_READ_ALL_STATS, &may));
    TRY(may ? ST_OK : has_role(fx, ROLE_ADMINISTRATOR, &may));
    return may ? each_paused(fx->cx, fx->cx->session->engine, add_row, &(Showing){fx, state}) : ST_OK;
}

/* ---- rustdb_resume_work ---- */

typedef struct Resuming {
    Session *session;
    const StrView *kind, *database; /* these three: NULL = any */
    const int64_t *id;
    int32_t n_resumed;
} Resuming;

static bool matches(const StrView *wanted, const char *text)
{
    return wanted == NULL || str_eq(strview_str(wanted), str_from(text));
}

static Status resume_if_named(void *arg, const Listed *l)
{
    Resuming *r = arg;
    const BackgroundKey key = l->work.key;
    if (matches(r->kind, kind_names[key.kind]) && matches(r->database, l->database) &&
        (r->id == NULL || *r->id == key.id)) {
        TRY(crash_watch_resume(r->session->engine->crash_watch, key, &r->session->error));
        log_work(r->session->engine, LOG_INFO, l, "is resumed");
        r->n_resumed++;
    }
    return ST_OK;
}

static Status resume(FnCtx *fx, Resuming *r)
{
    bool may = false, is_kind = false;
    TRY(has_role(fx, ROLE_ADMINISTRATOR, &may));
    if (!may) {
        return err_set(fx->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function rustdb_resume_work");
    }
    for (BackgroundKind kind = 0; kind < BACKGROUND_KINDS; kind++) {
        is_kind |= matches(r->kind, kind_names[kind]);
    }
    if (!is_kind) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                       "the kind must be projection, job, subscription, analyze or freezing");
    }
    TRY(session_audit_action(r->session, AUDIT_ADMIN, STR_LIT("")));
    return each_paused(fx->cx, r->session->engine, resume_if_named, r);
}

static const void *argument(const Vector *v, uint32_t row)
{
    return vec_is_null(v, row) ? NULL : vec_at(v, row);
}

static Status k_resume_work(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        Resuming r = {.session = fx->cx->session,
                      .kind = argument(args[0], row),
                      .id = argument(args[1], row),
                      .database = argument(args[2], row)};
        TRY(fn_fail(fx, row, resume(fx, &r)));
        *(int32_t *)vec_at(out, row) = r.n_resumed;
    }
    return ST_OK;
}

Status paused_work_register(Registry *registry, Error *err)
{
    static const KernelDef kernel = {.src = "rustdb_resume_work", .kernel = k_resume_work};
    static const SrfDef rows = {.fn = OID_GET_PAUSED_WORK, .rows = get_paused_work, .flags = FN_READS_SESSION};
    registry_add_srfs(registry, &rows, 1);
    return registry_add_kernels(registry, &kernel, 1, err);
}
