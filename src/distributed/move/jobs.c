/*
 * distributed/move/jobs.c: the partition manager's rows of rustdb_cluster_jobs.
 *
 * A job names a goal and no step. At most one rebalancing runs. It cancels the moves that were ordered before it, and later ones wait
 * for its end.
 */
#include <stdarg.h>
#include <stdio.h>

#include "distributed/database_move/tasks.h"
#include "distributed/roster/cluster_sql.h"
#include "distributed/move/partitioner_int.h"
#include "session/worker.h"

/* ---- transactions ---- */

typedef struct Editing {
    Engine *engine;
    RosterEdit *edit; /* may be NULL */
    void *arg;
    Roster *copy; /* of the result; may be NULL */
} Editing;

static Status adopt_and_edit(void *arg, Ctx *cx, Roster *roster)
{
    const Editing *editing = arg;
    Roster *edited = editing->edit != NULL ? roster : editing->copy;
    ClusterSurvey survey;
    if (edited != roster) {
        *edited = *roster;
    }
    if (cluster_survey(editing->engine, &survey)) {
        roster_adopt(edited, &survey);
    }
    TRY(editing->edit != NULL ? editing->edit(editing->arg, cx, roster) : ST_OK);
    if (editing->copy != NULL && editing->copy != edited) {
        *editing->copy = *roster;
    }
    return ST_OK;
}

Status jobs_edit(Ctx *cx, Engine *e, RosterEdit *edit, void *arg, Roster **out_roster, Lsn *out_gate)
{
    Editing editing = {e, edit, arg, out_roster != NULL ? ARENA_NEW(cx->arena, Roster) : NULL};
    if (out_roster != NULL && editing.copy == NULL) {
        return ctx_nomem(cx, sizeof(Roster));
    }
    TRY(roster_transact(cx, e, adopt_and_edit, &editing, out_gate));
    if (out_roster != NULL) {
        *out_roster = editing.copy;
    }
    return ST_OK;
}

Status jobs_read(Partitioner *p, Roster **out_roster)
{
    Lsn gate;
    return jobs_edit(&p->cx, p->engine, NULL, NULL, out_roster, &gate);
}

/* ---- kinds of jobs ---- */

static bool is_running(const RosterJob *job, JobKind kind)
{
    return job->state == JOB_RUNNING && job->kind == kind;
}

/* The cluster manager leaves the job of a node that has joined running, until the node has its shards. */
static bool awaits_shards(const Roster *r, const RosterJob *job)
{
    bool has_joined = false;
    for (uint32_t i = 0; is_running(job, JOB_ADD) && i < r->node_count; i++) {
        has_joined |= r->nodes[i].id == job->node && r->nodes[i].state == ROSTER_SERVING;
    }
    return has_joined;
}

bool jobs_need_partitioner(const Roster *r)
{
    bool need = false;
    for (const RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        need |= is_running(job, JOB_REBALANCE) || is_running(job, JOB_MOVE) || is_running(job, JOB_MOVE_DATABASE) ||
                awaits_shards(r, job);
    }
    return need;
}

/* What ShardLinks.nodes says or is about to say; 0 = not known. */
static uint32_t count_nodes(Engine *e, const Roster *r, const ShardLayout *layout)
{
    ClusterSurvey survey;
    uint32_t present = 1, up = 0, places = r->vacancies;
    if (!cluster_survey(e, &survey)) {
        ShardNodes nodes = {0};
        e->links->nodes(e->links->arg, &nodes);
        return nodes.n;
    }
    for (const RosterNode *node = r->nodes; node < r->nodes + r->node_count; node++) {
        const SurveyMember *member = survey_member(&survey, node->id);
        places += node->state == ROSTER_SERVING;
        up += node->state == ROSTER_SERVING && member != NULL && member->is_up;
    }
    for (uint32_t i = 0; i < layout->n_groups; i++) {
        present += layout->groups[i].state == GROUP_ACTIVE || layout->groups[i].state == GROUP_FORMING;
    }
    return roster_groups_wanted(present, up, places);
}

Status partitioner_find_due(Ctx *cx, Engine *e, const Roster *roster, Oid database, WorkDue *out_due)
{
    ShardLayout layout;
    bool has_copies = false;
    *out_due = DUE_NOTHING;
    if (e->partitioner == NULL) {
        return ST_OK;
    }
    TRY(layout_load(cx, e, &layout));
    TRY(database_copies_exist(cx, e, &has_copies));
    const uint32_t n_nodes = count_nodes(e, roster, &layout);
    const PartitionTask conversion = policy_convert(&layout, database - 1);
    if (conversion.kind != TASK_NONE && conversion.database->row.database == database) {
        *out_due = DUE_IN_DATABASE;
    } else if (has_copies || (n_nodes > 0 && policy_groups_differ(&layout, n_nodes)) ||
               policy_tidy(&layout).kind != TASK_NONE || policy_convert(&layout, 0).kind != TASK_NONE) {
        *out_due = DUE_ELSEWHERE;
    }
    return ST_OK;
}

/* ---- orders ---- */

typedef struct Order {
    Oid database;
    uint32_t shard;
    GroupId group;
    int64_t job;
} Order;

static RosterJob *start_rebalancing(Roster *r, int64_t now_us)
{
    RosterJob *rebalancing = roster_rebalancing(r);
    const int64_t id = rebalancing != NULL ? rebalancing->id : r->last_job + 1;
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        roster_end_job(is_running(job, JOB_MOVE) ? job : NULL, JOB_CANCELLED, now_us, "superseded by job %lld",
                       (long long)id);
    }
    return rebalancing != NULL ? rebalancing : roster_start_shard_job(r, JOB_REBALANCE, now_us);
}

static Status order_rebalancing(void *arg, Ctx *cx, Roster *r)
{
    (void)cx;
    r->vacancies = 0;
    ((Order *)arg)->job = start_rebalancing(r, os_wall_us())->id;
    return ST_OK;
}

static Status order_move(void *arg, Ctx *cx, Roster *r)
{
    const int64_t now_us = os_wall_us();
    Order *order = arg;
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        const bool is_same =
            is_running(job, JOB_MOVE) && job->database == order->database && job->shard == order->shard;
        if (is_same && job->group == order->group) {
            order->job = job->id;
            return ST_OK;
        }
        roster_end_job(is_same ? job : NULL, JOB_CANCELLED, now_us, "superseded by job %lld",
                       (long long)r->last_job + 1);
    }
    if (roster_moves_waiting(r) >= ROSTER_MOVES_MAX) {
        (void)err_set(cx->err, ST_CONFIGURATION_LIMIT, "%d moves of shards are waiting already", ROSTER_MOVES_MAX);
        err_hint(cx->err, "Call rustdb_cluster_wait() first.");
        return ST_CONFIGURATION_LIMIT;
    }
    RosterJob *job = roster_start_shard_job(r, JOB_MOVE, now_us);
    job->database = order->database;
    job->shard = order->shard;
    job->group = order->group;
    job->progress.shards_total = 1;
    roster_note(job, "waiting for its turn");
    order->job = job->id;
    return ST_OK;
}

static Status give_order(Ctx *cx, Engine *e, RosterEdit *edit, Order *order, int64_t *out_job)
{
    Lsn gate = LSN_NONE;
    TRY(jobs_edit(cx, e, edit, order, NULL, &gate));
    TRY(engine_await_log(cx, e, gate));
    partitioner_wake(e);
    *out_job = order->job;
    return ST_OK;
}

Status partitioner_order_rebalance(Ctx *cx, Engine *e, int64_t *out_job)
{
    return give_order(cx, e, order_rebalancing, &(Order){0}, out_job);
}

Status partitioner_order_move(Ctx *cx, Engine *e, Oid database, uint32_t shard, GroupId group, int64_t *out_job)
{
    return give_order(cx, e, order_move, &(Order){database, shard, group, 0}, out_job);
}

/* ---- progress ---- */

typedef struct Report {
    Partitioner *partitioner;
    char text[JOB_DETAIL_BYTES];
} Report;

static bool is_moving(const ShardMove *move, const RosterJob *job)
{
    const uint32_t shard = job->shard - move->first_shard;
    return job->database == move->database && job->group == move->to && shard < move->shards.n_shards &&
           shard_set_has(&move->shards, shard);
}

/* The rows of shards that were ordered one by one and move together are counted for the first of their jobs. */
static Status write_report(void *arg, Ctx *cx, Roster *r)
{
    const Report *report = arg;
    Partitioner *p = report->partitioner;
    RosterJob *rebalancing = p->is_rebalancing ? roster_rebalancing(r) : NULL;
    uint64_t rows = p->rows_copied;
    (void)cx;
    if (rebalancing != NULL) {
        rebalancing->progress.shards_done += p->shards_moved;
        rebalancing->progress.shards_total = rebalancing->progress.shards_done + p->shards_left;
        rebalancing->progress.rows += rows;
        roster_note(rebalancing, "%s", report->text);
    }
    p->is_cancelled = p->database_job != 0;
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        if (is_running(job, JOB_MOVE_DATABASE) && job->id == p->database_job) {
            p->is_cancelled = false;
            job->progress.rows += p->rows_copied;
            roster_note(job, "%s", report->text);
        } else if (rebalancing != NULL && awaits_shards(r, job)) {
            job->progress = rebalancing->progress;
            roster_note(job, "%s", report->text);
        } else if (!p->is_rebalancing && is_running(job, JOB_MOVE) && p->database_job == 0 &&
                   (p->move.database == 0 || is_moving(&p->move, job))) {
            job->progress.shards_done |= p->shards_moved > 0;
            job->progress.rows += rows;
            rows = 0;
            roster_note(job, "%s", report->text);
        }
    }
    return ST_OK;
}

/* A report that fails is made up for by the next. */
void jobs_report(Partitioner *p, const char *fmt, ...)
{
    Report report = {.partitioner = p};
    Error unwanted;
    Ctx cx;
    Lsn gate;
    va_list arguments;
    va_start(arguments, fmt);
    (void)vsnprintf(report.text, sizeof report.text, fmt, arguments);
    va_end(arguments);
    err_clear(&unwanted);
    ctx_init(&cx, &unwanted, p->cx.budget, NULL);
    cx.intr = &p->intr;
    p->reported_us = os_monotonic_us();
    if (jobs_edit(&cx, p->engine, write_report, &report, NULL, &gate) == ST_OK) {
        p->shards_moved = 0;
        p->rows_copied = 0;
    }
}

/* ---- starting and ending ---- */

typedef struct Settling {
    Engine *engine;
    const ShardLayout *layout;
    const ShardNodes *nodes;
    int64_t now_us;
    int64_t last_job; /* before the layout was read, which may lack the shard of a later one */
} Settling;

static void settle_move(const Settling *s, RosterJob *job)
{
    const LayoutMap *map = layout_map_of(s->layout, job->database, job->shard);
    if (map == NULL) {
        roster_end_job(job, JOB_FAILED, s->now_us, "shard %u has been dropped", job->shard);
    } else if (map->colocation.owners[job->shard - map->colocation.first_shard] == job->group) {
        job->progress.shards_done = 1;
        roster_end_job(map->colocation.with_strays.n == 0 ? job : NULL, JOB_DONE, s->now_us, "shard %u is in group %u",
                       job->shard, job->group);
    } else if (!layout_is_active(s->layout, job->group)) {
        roster_end_job(job, JOB_FAILED, s->now_us, "group %u takes no shards", job->group);
    }
}

static bool awaits_replicas(const Settling *s, RosterJob *job)
{
    const ShardLinks *links = s->engine->links;
    const bool waits = links->is_settled != NULL && !links->is_settled(links->arg);
    roster_note(waits ? job : NULL, "waiting for replicas and leaders to reach their nodes");
    return waits;
}

static const char *spread_things(const ShardLayout *layout)
{
    if (!layout->is_spreading) {
        return "shards";
    }
    return layout->n_maps > 0 ? "databases and shards" : "databases";
}

static void settle_rebalancing(const Settling *s, Roster *r)
{
    RosterJob *job = roster_rebalancing(r);
    if (job == NULL || policy_rebalance(s->layout, s->nodes, SHARDS_MAX).kind != TASK_NONE ||
        !balancer_is_done(&s->engine->partitioner->balancer, job->id)) {
        return;
    }
    job->progress.shards_total = job->progress.shards_done;
    if (!awaits_replicas(s, job)) {
        roster_end_job(job, JOB_DONE, s->now_us, "the %s are spread evenly", spread_things(s->layout));
    }
}

static Status settle(void *arg, Ctx *cx, Roster *r)
{
    const Settling *s = arg;
    const uint32_t n_nodes = count_nodes(s->engine, r, s->layout);
    (void)cx;
    if (roster_rebalancing(r) == NULL && policy_groups_differ(s->layout, s->nodes->n)) {
        roster_note(start_rebalancing(r, s->now_us), "starting");
    }
    settle_rebalancing(s, r);
    const bool is_rebalancing = roster_rebalancing(r) != NULL;
    for (RosterJob *job = r->jobs; job < r->jobs + r->job_count && !is_rebalancing; job++) {
        if (is_running(job, JOB_MOVE) && job->id <= s->last_job) {
            settle_move(s, job);
        } else if (awaits_shards(r, job) && !policy_groups_differ(s->layout, n_nodes) && !awaits_replicas(s, job)) {
            job->progress.shards_total = job->progress.shards_done;
            roster_end_job(job, JOB_DONE, s->now_us, "joined; the %s are spread", spread_things(s->layout));
        }
    }
    return ST_OK;
}

Status jobs_settle(Partitioner *p, const ShardLayout *layout, const ShardNodes *nodes, Roster **io_roster)
{
    Settling settling = {p->engine, layout, nodes, os_wall_us(), (*io_roster)->last_job};
    Lsn gate = LSN_NONE;
    TRY(jobs_edit(&p->cx, p->engine, settle, &settling, io_roster, &gate));
    return engine_await_log(&p->cx, p->engine, gate);
}
