/*
 * distributed/roster/functions.c: the SQL functions that manage a cluster.
 *
 * They check privileges, write the audit record, and hand the order to the manager. A rollback does not undo an order.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "catalog/upgrade/upgrade.h"
#include "distributed/config/report.h"
#include "distributed/database_move/database_move.h"
#include "session/replica/founding.h"
#include "session/audit/audit.h"
#include "session/cluster/group_ops.h"
#include "distributed/roster/cluster_sql.h"
#include "distributed/roster/manager_ops.h"
#include "session/core.h"
#include "session/replica/replica.h"
#include "distributed/move/partitioner.h"
#include "types/datetime/datetime.h"

enum { WAIT_POLL_US = 20000, SECOND_US = 1000000, DAY_S = 86400, TOKEN_LIFETIME_DAYS_MAX = 30, ARENA_BYTES = 4096 };

bool cluster_survey(Engine *e, ClusterSurvey *out_survey)
{
    const EngineCluster *cluster = engine_cluster(e);
    if (cluster == NULL || cluster->manager == NULL) {
        return false;
    }
    cluster->manager->survey(cluster->manager_arg, out_survey);
    return true;
}

ClusterRequest cluster_request_of(const Ctx *cx)
{
    const Session *s = cx->session;
    return s != NULL ? (ClusterRequest){s->pid, s->own->activity.query_start_us} : (ClusterRequest){0};
}

bool cluster_request_is_running(Engine *e, ClusterRequest request)
{
    struct Activity a;
    return sessions_activity(e, request.pid, &a) && a.active && a.query_start_us == request.begun_us;
}

/* ---- one call ---- */

typedef struct Call {
    FnCtx *fx;
    Session *s;
    const char *name;
    const EngineCluster *cluster; /* NULL on a single server */
    const Vector *const *args;
    Vector *out;
    uint32_t row;
} Call;

static Status each_row(Status (*fn)(const Call *call), FnCtx *fx, const Vector *const *args, const uint16_t *sel,
                       uint32_t n, Vector *out)
{
    Call call = {.fx = fx, .s = fx->cx->session, .name = fx->call->fn->name, .args = args, .out = out};
    if (call.s == NULL) {
        return fn_fail(fx, sel_row(sel, 0),
                       err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                               "function %s outside of a session is not supported", call.name));
    }
    call.cluster = engine_cluster(call.s->engine);
    for (uint32_t i = 0; i < n; i++) {
        call.row = sel_row(sel, i);
        memset(vec_at(out, call.row), 0, phys_bytes((PhysType)out->phys));
        TRY(fn_fail(fx, call.row, fn(&call)));
    }
    return ST_OK;
}

#define CLUSTER_FN(name)                                                                                               \
    static Status name##_row(const Call *call);                                                                        \
    static Status name(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)             \
    {                                                                                                                  \
        return each_row(name##_row, fx, args, sel, n, out);                                                            \
    }                                                                                                                  \
    static Status name##_row(const Call *call)

static const void *argument(const Call *call, unsigned i)
{
    return vec_at(call->args[i], call->row);
}

static Status must_be_in_cluster(const Call *call)
{
    if (call->cluster != NULL && call->cluster->manager != NULL) {
        return ST_OK;
    }
    Error *err = call->fx->cx->err;
    if (session_group(call->s) != GROUP_HOME) {
        (void)err_set(err, ST_FEATURE_NOT_SUPPORTED, "%s() is not supported outside the home group", call->name);
        err_hint(err, "Connect with cluster_route = leader.");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    (void)err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this server is not a node of a cluster");
    err_hint(err,
             "Restart it with \"rustdb serve --data DIR --cluster HOST:PORT\". It becomes the first node, and keeps "
             "its data.");
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

/* The groups of debug_groups have shards, but no nodes. */
static Status must_have_groups(const Call *call)
{
    return call->s->engine->partitioner != NULL ? ST_OK : must_be_in_cluster(call);
}

static Status must_have_role(const Call *call, Oid role)
{
    bool has = false;
    TRY(session_has_role(call->s, role, &has));
    return has ? ST_OK
               : err_set(call->fx->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", call->name);
}

static Status begin_order(const Call *call, const char *object)
{
    if (engine_is_follower(call->s->engine) || *call->s->sys.read_only) {
        Error *err = call->fx->cx->err;
        (void)err_set(err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s() in a read-only transaction", call->name);
        if (engine_is_follower(call->s->engine)) {
            err_hint(err, "This node is a follower. Connect with cluster_route = leader.");
        }
        return ST_READ_ONLY_SQL_TRANSACTION;
    }
    return session_audit_action(call->s, AUDIT_ADMIN, str_from(object));
}

/* ---- orders ---- */

/* A month is 30 days. */
static Status read_lifetime(Error *err, const Interval *lifetime, int64_t *out_us)
{
    const int64_t seconds = ((int64_t)lifetime->months * 30 + lifetime->days) * DAY_S + lifetime->time_us / SECOND_US;
    if (seconds < 1 || seconds > (int64_t)TOKEN_LIFETIME_DAYS_MAX * DAY_S) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE,
                       "the lifetime of a join token must be between 1 second and %d days", TOKEN_LIFETIME_DAYS_MAX);
    }
    *out_us = seconds * SECOND_US;
    return ST_OK;
}

static Status return_text(const Call *call, const StrBuf *text)
{
    const char *copy = text->failed ? NULL : arena_copy(&call->out->heap, text->p, text->len);
    if (copy == NULL) {
        return ctx_nomem(call->fx->cx, text->len);
    }
    *(StrView *)vec_at(call->out, call->row) = strview_make(copy, (uint32_t)text->len);
    return ST_OK;
}

/* Whoever has the token gets all data, and can become the leader. So it takes a superuser. */
CLUSTER_FN(add_node)
{
    Ctx *cx = call->fx->cx;
    const Str address = strview_str(argument(call, 0));
    char object[sizeof "node at " + SURVEY_ADDRESS_BYTES];
    int64_t lifetime_us = 0;
    StrBuf token;
    (void)snprintf(object, sizeof object, "node at %.*s", (int)address.len, address.p);
    TRY(session_must_be_superuser(call->s, "must be superuser to add a node"));
    TRY(read_lifetime(cx->err, argument(call, 1), &lifetime_us));
    TRY(must_be_in_cluster(call));
    TRY(begin_order(call, object));
    strbuf_init(&token, cx->budget);
    Status st = call->cluster->manager->invite(call->cluster->manager_arg, cx, address, lifetime_us, &token);
    st = st == ST_OK ? return_text(call, &token) : st;
    strbuf_done(&token);
    return st == ST_OK ? engine_confirm_cluster(call->s->engine, cx->err) : st;
}

CLUSTER_FN(confirm_cluster)
{
    TRY(session_must_be_superuser(call->s, "must be superuser to confirm a cluster"));
    TRY(must_be_in_cluster(call));
    TRY(begin_order(call, "cluster"));
    *(uint8_t *)vec_at(call->out, call->row) = engine_is_unconfirmed(call->s->engine);
    return engine_confirm_cluster(call->s->engine, call->fx->cx->err);
}

static Status order(const Call *call, JobKind kind)
{
    const int32_t node = *(const int32_t *)argument(call, 0);
    char object[sizeof "node -2147483648"];
    (void)snprintf(object, sizeof object, "node %d", node);
    TRY(must_have_role(call, ROLE_ADMINISTRATOR));
    TRY(must_be_in_cluster(call));
    TRY(begin_order(call, object));
    TRY(call->cluster->manager->order(call->cluster->manager_arg, call->fx->cx, kind, (uint32_t)node,
                                      vec_at(call->out, call->row)));
    /*
     * The order's commit becomes the session's gate. So the reply needs no further Raft round, which a hand-over could
     * cut off.
     */
    block_raise_gate(&call->s->own->block, wal_durable(engine_store(call->s->engine)));
    return ST_OK;
}

CLUSTER_FN(drain_node)
{
    return order(call, *(const uint8_t *)argument(call, 1) != 0 ? JOB_DRAIN : JOB_RESUME);
}

CLUSTER_FN(remove_node)
{
    return order(call, JOB_REMOVE);
}

CLUSTER_FN(switchover)
{
    return order(call, JOB_SWITCHOVER);
}

/* ---- orders for shards ---- */

CLUSTER_FN(rebalance)
{
    TRY(must_have_role(call, ROLE_ADMINISTRATOR));
    TRY(must_have_groups(call));
    TRY(begin_order(call, "all shards"));
    return partitioner_order_rebalance(call->fx->cx, call->s->engine, vec_at(call->out, call->row));
}

static Status must_be_shard(Ctx *cx, CatView *v, int32_t shard)
{
    CatColocation *all = NULL;
    uint32_t n = 0;
    TRY(catalog_colocations(cx, v, &all, &n));
    for (uint32_t i = 0; i < n; i++) {
        if ((uint32_t)shard - all[i].first_shard < all[i].n_shards) {
            return ST_OK;
        }
    }
    (void)err_set(cx->err, ST_UNDEFINED_OBJECT, "shard %d does not exist in this database", shard);
    err_hint(cx->err, "rustdb_shards lists the shards.");
    return ST_UNDEFINED_OBJECT;
}

static Status must_take_shards(Ctx *cx, CatView *v, int32_t group)
{
    GroupState state = group == GROUP_HOME ? GROUP_ACTIVE : GROUP_RETIRED;
    CatGroup *all = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &all, &n));
    for (uint32_t i = 0; i < n; i++) {
        state = all[i].id == (GroupId)group ? all[i].state : state;
    }
    if (state == GROUP_RETIRED) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "group %d does not exist", group);
    }
    return state == GROUP_ACTIVE ? ST_OK
                                 : err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %d is being %s", group,
                                           state == GROUP_FORMING ? "founded" : "drained");
}

CLUSTER_FN(move_shard)
{
    Ctx *cx = call->fx->cx;
    Session *s = call->s;
    const int32_t shard = *(const int32_t *)argument(call, 0), group = *(const int32_t *)argument(call, 1);
    char object[sizeof "shard -2147483648 to group -2147483648"];
    (void)snprintf(object, sizeof object, "shard %d to group %d", shard, group);
    TRY(must_have_role(call, ROLE_ADMINISTRATOR));
    TRY(must_have_groups(call));
    TRY(must_be_shard(cx, &s->view, shard));
    TRY(must_take_shards(cx, &s->view, group));
    TRY(begin_order(call, object));
    return partitioner_order_move(cx, s->engine, s->view.database, (uint32_t)shard, (GroupId)group,
                                  vec_at(call->out, call->row));
}

/* ---- orders for databases ---- */

/* Any group takes these orders, because the client's database may be in any. */
static Status find_database_to_move(const Call *call, CatObject *out_database)
{
    Ctx *cx = call->fx->cx;
    Session *s = call->s;
    const Str name = strview_str(argument(call, 0));
    TRY(must_have_role(call, ROLE_ADMINISTRATOR));
    if (session_group(s) == GROUP_HOME) {
        TRY(must_have_groups(call));
    }
    TRY(catalog_object_named(cx, &s->view, CAT_DATABASE, 0, name, out_database));
    return out_database->oid != 0
               ? ST_OK
               : err_set(cx->err, ST_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist", (int)name.len, name.p);
}

CLUSTER_FN(move_database)
{
    const int32_t group = *(const int32_t *)argument(call, 1);
    char object[sizeof "database  to group -2147483648" + CAT_NAME_MAX];
    CatObject database = {0};
    TRY(find_database_to_move(call, &database));
    TRY(must_take_shards(call->fx->cx, &call->s->view, group));
    (void)snprintf(object, sizeof object, "database %s to group %d", database.name, group);
    TRY(begin_order(call, object));
    return database_move_order(call->s, database.oid, (GroupId)group, vec_at(call->out, call->row));
}

CLUSTER_FN(cancel_move)
{
    char object[sizeof "database " + CAT_NAME_MAX];
    CatObject database = {0};
    TRY(find_database_to_move(call, &database));
    (void)snprintf(object, sizeof object, "database %s", database.name);
    TRY(begin_order(call, object));
    return database_move_cancel(call->s, database.oid, vec_at(call->out, call->row));
}

/* ---- rustdb_cluster_wait ---- */

/* The jobs that had ended before the wait began do not concern it. */
typedef struct Watch {
    Oid database; /* of the client */
    bool has_begun, is_running, concerns_shards;
    int64_t last_job_before;
    uint32_t count;
    int64_t running_before[ROSTER_JOBS_MAX];
} Watch;

static void begin_watch(Watch *w, const Roster *r)
{
    w->has_begun = true;
    for (uint32_t i = 0; i < r->job_count; i++) {
        w->last_job_before = r->jobs[i].id;
        if (r->jobs[i].state == JOB_RUNNING) {
            w->running_before[w->count++] = r->jobs[i].id;
        }
    }
}

static bool is_watched(const Watch *w, const RosterJob *job)
{
    bool is = job->id > w->last_job_before;
    for (uint32_t i = 0; !is && i < w->count; i++) {
        is = w->running_before[i] == job->id;
    }
    return is;
}

static Status job_failed(Ctx *cx, const RosterJob *job)
{
    return job->node != 0
               ? err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "job %lld (%s, node %u) has failed: %s",
                         (long long)job->id, job_kind_name(job->kind), job->node, job->detail)
               : err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "job %lld (%s) has failed: %s",
                         (long long)job->id, job_kind_name(job->kind), job->detail);
}

/* The database of the client, also where another group waits for it. */
static Status find_own_database(Ctx *cx, Session *s, Oid *out_database)
{
    CatObject database = {.oid = s->view.database};
    const AuditDeputy *deputy = s->own->cluster.audit_deputy;
    if (deputy != NULL) {
        TRY(catalog_object_named(cx, &s->view, CAT_DATABASE, 0, str_from(deputy->client->database), &database));
    }
    *out_database = database.oid;
    return ST_OK;
}

/* A change of the database's owner would wait for this transaction for ever. */
static Status refuse_in_own_database(Ctx *cx, const char *fate)
{
    (void)err_set(cx->err, ST_OBJECT_IN_USE, "cannot wait in a database that %s", fate);
    err_hint(cx->err, "Call rustdb_cluster_wait() in the database postgres.");
    return ST_OBJECT_IN_USE;
}

static Status refuse_own_move(Ctx *cx, Session *s, Oid database, Roster *r)
{
    const RosterJob *job = roster_database_move(r, database);
    CatDatabaseOwner row;
    if (job == NULL) {
        return ST_OK;
    }
    TRY(catalog_database_owner(cx, &s->view, database, &row));
    return job->group == MAX(row.owner, GROUP_HOME) ? ST_OK : refuse_in_own_database(cx, "is to move");
}

static Status look_at_jobs(Ctx *cx, Session *s, Watch *w, Roster **out_roster)
{
    ClusterSurvey survey;
    Roster *r = NULL;
    TRY(engine_state(s->engine, cx->err));
    TRY(roster_load(cx, &s->view, &r));
    if (cluster_survey(s->engine, &survey)) {
        roster_adopt(r, &survey);
    }
    if (!w->has_begun) {
        begin_watch(w, r);
    }
    w->is_running = w->concerns_shards = false;
    for (uint32_t i = 0; i < r->job_count; i++) {
        const RosterJob *job = &r->jobs[i];
        w->is_running |= job->state == JOB_RUNNING;
        w->concerns_shards |= job->state == JOB_RUNNING && job->node == 0;
        TRY(job->state == JOB_FAILED && is_watched(w, job) ? job_failed(cx, job) : ST_OK);
    }
    *out_roster = r;
    return refuse_own_move(cx, s, w->database, r);
}

/* The step to a new format has no job (cluster/node/format.c). */
static bool is_upgrade_due(Engine *e)
{
    const EngineCluster *cluster = engine_cluster(e);
    ClusterSurvey survey;
    if (!cluster_survey(e, &survey)) {
        return false;
    }
    if (catalog_active_format(e->catalog) == CATALOG_FORMAT) {
        return cluster->groups != NULL && cluster->groups->is_upgrading(cluster->groups_arg);
    }
    bool are_all_able = true;
    for (const SurveyMember *m = survey.at; m < survey.at + survey.count; m++) {
        are_all_able &= m->is_up && m->newest_format >= CATALOG_FORMAT;
    }
    return are_all_able;
}

/*
 * Work on shards becomes due before its job exists, and the job may still run when the work is no longer due. So the
 * jobs are read both before and after partitioner_find_due.
 */
static Status look_at_work(Ctx *cx, Session *s, Watch *w)
{
    Roster *r = NULL;
    WorkDue due = DUE_NOTHING;
    TRY(look_at_jobs(cx, s, w, &r));
    if (w->is_running) {
        return ST_OK;
    }
    if (is_upgrade_due(s->engine)) {
        w->is_running = w->concerns_shards = true; /* It needs the same lock. */
        return ST_OK;
    }
    TRY(partitioner_find_due(cx, s->engine, r, w->database, &due));
    if (due == DUE_IN_DATABASE) {
        return refuse_in_own_database(cx, "has yet to follow cluster_spread_databases");
    }
    if (due != DUE_NOTHING) {
        partitioner_wake(s->engine);
        w->is_running = w->concerns_shards = true;
        return ST_OK;
    }
    return look_at_jobs(cx, s, w, &r);
}

/* The partition manager would wait for the transaction for ever, and no search for deadlocks sees that. */
static Status refuse_own_locks(Ctx *cx, Session *s)
{
    const LockOwner *owner = txn_lock_owner(s->txn);
    const LockTag members = catalog_members_tag();
    bool holds = lock_held(owner, &members, LOCK_SHARE);
    CatColocation *all = NULL;
    uint32_t n = 0;
    if (s->view.database != 0) { /* otherwise it waits for a session whose database is placed in another group */
        TRY(catalog_colocations(cx, &s->view, &all, &n));
    }
    for (uint32_t i = 0; i < n && !holds; i++) {
        Oid *tables = NULL;
        uint32_t n_tables = 0;
        TRY(catalog_colocated_tables(cx, &s->view, all[i].id, &tables, &n_tables));
        for (uint32_t k = 0; k < n_tables; k++) {
            const LockTag tag = lock_tag_table(s->view.database, tables[k]);
            holds |= lock_held(owner, &tag, LOCK_ACCESS_SHARE);
        }
    }
    if (!holds) {
        return ST_OK;
    }
    (void)err_set(cx->err, ST_ACTIVE_SQL_TRANSACTION, "cannot wait for shards to move in this transaction");
    err_detail(cx->err, "It has run a definition, or has used a distributed table or changed a reference table.");
    err_hint(cx->err, "Call rustdb_cluster_wait() in a transaction of its own.");
    return ST_ACTIVE_SQL_TRANSACTION;
}

static Status wait_for_jobs(Ctx *cx, Session *s)
{
    Watch watch = {0};
    session_forgo_drain(s);
    TRY(find_own_database(cx, s, &watch.database));
    for (bool has_checked_locks = false;; has_checked_locks |= watch.concerns_shards) {
        TRY(ctx_poll(cx));
        TRY(look_at_work(cx, s, &watch));
        TRY(watch.concerns_shards && !has_checked_locks ? refuse_own_locks(cx, s) : ST_OK);
        arena_reset(cx->arena);
        if (!watch.is_running) {
            return ST_OK;
        }
        ctx_wait_begin(cx, WAIT_SLEEP);
        os_sleep_us(WAIT_POLL_US);
        ctx_wait_end(cx);
    }
}

CLUSTER_FN(cluster_wait)
{
    Ctx *cx = call->fx->cx;
    Arena arena, *outer = cx->arena;
    TRY(must_have_role(call, ROLE_READ_ALL_STATS));
    TRY(must_have_groups(call));
    arena_init(&arena, cx->budget, ARENA_BYTES);
    cx->arena = &arena;
    const Status st = wait_for_jobs(cx, call->s);
    cx->arena = outer;
    arena_done(&arena);
    return st;
}

CLUSTER_FN(node_id)
{
    if (call->cluster == NULL) {
        vec_set_null(call->out, call->row);
    } else {
        *(int32_t *)vec_at(call->out, call->row) = (int32_t)call->cluster->node_id;
    }
    return ST_OK;
}

Status cluster_sql_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {
        {.src = "rustdb_add_node", .kernel = add_node},
        {.src = "rustdb_confirm_cluster", .kernel = confirm_cluster},
        {.src = "rustdb_drain_node", .kernel = drain_node},
        {.src = "rustdb_remove_node", .kernel = remove_node},
        {.src = "rustdb_switchover", .kernel = switchover},
        {.src = "rustdb_cluster_wait", .kernel = cluster_wait},
        {.src = "rustdb_node_id", .kernel = node_id, .flags = FN_READS_SESSION},
        {.src = "rustdb_rebalance", .kernel = rebalance},
        {.src = "rustdb_move_shard", .kernel = move_shard},
        {.src = "rustdb_move_database", .kernel = move_database},
        {.src = "rustdb_cancel_move", .kernel = cancel_move},
    };
    cluster_views_register(registry);
    config_view_register(registry);
    cluster_databases_register(registry);
    TRY(cluster_shards_register(registry, err));
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
