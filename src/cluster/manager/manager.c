/*
 * cluster/manager/manager.c: the manager's thread.
 *
 * On every node it notes whether the node is drained. At the leader it makes passes: each asks plan_next, commits the roster, and
 * then takes one step with no lock held.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "cluster/manager/manager_int.h"
#include "distributed/move/partitioner.h"
#include "session/replica/replica.h"
#include "session/worker.h"

enum {
    BUSY_TICK_US = 20 * 1000,   /* while a job waits for a member */
    MOVING_PASS_US = 50 * 1000, /* while replicas or leads of further groups move */
    IDLE_PASS_US = 500 * 1000,
    CHANGE_TIMEOUT_US = 10 * 1000 * 1000,
    RETRY_US = 200 * 1000,
    HAND_OVER_RETRY_US = 5 * 1000 * 1000, /* each attempt holds transactions back */
    REQUEST_GRACE_US = 2 * 1000 * 1000,   /* for the request that has ordered a hand-over */
    REPLY_GRACE_US = 100 * 1000,          /* and then for its reply */
    REQUEST_POLL_US = 2 * 1000,
};

void manager_wake(Manager *m)
{
    atomic_fetch_add(&m->wake_count, 1);
    os_unpark(&m->wake_count, 1);
}

bool manager_is_draining(const Manager *m)
{
    return atomic_load(&m->is_draining);
}

static void note_own_state(Manager *m, RosterState state)
{
    atomic_store(&m->is_draining, state == ROSTER_DRAINING || state == ROSTER_LEAVING);
}

/* ---- steps ---- */

typedef struct FailedSwitchover {
    int64_t job;
    const char *why;
} FailedSwitchover;

static Status decide_failure(void *arg, const Situation *s, ClusterSurvey *survey, Error *err)
{
    const FailedSwitchover *failed = arg;
    RosterJob *job = roster_switchover(s->roster);
    (void)survey;
    (void)err;
    roster_end_job(job != NULL && job->id == failed->job ? job : NULL, JOB_FAILED, s->now_us, "%s", failed->why);
    return ST_OK;
}

/* A hand-over closes the session that has ordered it, so its reply goes first. Writes go on meanwhile. */
static Status await_reply(Ctx *cx, Manager *m)
{
    mutex_lock(&m->marks_mutex);
    const ClusterRequest orderer = m->orderer;
    mutex_unlock(&m->marks_mutex);
    int64_t answered_us = 0;
    while (cluster_request_is_running(atomic_load(&m->engine), orderer) &&
           os_monotonic_us() < atomic_load(&m->ordered_us) + REQUEST_GRACE_US) {
        TRY(ctx_interrupted(cx));
        os_sleep_us(REQUEST_POLL_US);
        answered_us = os_monotonic_us();
    }
    const int64_t ordered_us = atomic_load(&m->ordered_us);
    const int64_t grace_us = MAX(answered_us, ordered_us) + REPLY_GRACE_US - os_monotonic_us();
    if (grace_us > 0) {
        os_sleep_us(grace_us);
    }
    return ST_OK;
}

static Status hand_over(Ctx *cx, Manager *m, const Step *step)
{
    TRY(await_reply(cx, m));
    const Status st = cluster_node_switchover(cx, m->node, step->node, SWITCHOVER_PLANNED);
    if (st == ST_OK || atomic_load(&m->interrupts) != 0) {
        return st;
    }
    if (step->switchover == 0) {
        m->hand_over_retry_us = os_monotonic_us() + HAND_OVER_RETRY_US;
        return st;
    }
    Error why;
    err_copy(&why, cx->err);
    err_clear(cx->err);
    log_error(m->log, LOG_WARNING, &why, "switching over");
    FailedSwitchover failed = {step->switchover, why.message != NULL ? why.message : status_text(st)};
    return manager_decide(cx, m, decide_failure, &failed);
}

static Status change_members(Ctx *cx, Manager *m, const Step *step)
{
    static const struct {
        RaftChangeKind kind;
        const char *result;
    } changes[] = {[STEP_ADD] = {RAFT_ADD_LEARNER, "has been added as a learner"},
                   [STEP_PROMOTE] = {RAFT_PROMOTE, "is a voter now"},
                   [STEP_DEMOTE] = {RAFT_DEMOTE, "is a learner now"},
                   [STEP_REMOVE] = {RAFT_REMOVE, "has been removed"}};
    TRY(raft_change_members(cx, m->group, changes[step->kind].kind, step->node,
                            step->kind == STEP_ADD ? step->address : NULL, CHANGE_TIMEOUT_US));
    log_line(m->log, LOG_INFO, "cluster: node %u %s", step->node, changes[step->kind].result);
    return ST_OK;
}

/* ---- passes ---- */

typedef struct Pass {
    Manager *m;
    Step step;
    bool is_busy; /* a job may go on at any moment */
    bool has_moving_groups;
} Pass;

/* The groups are steered by the committed roster (M1). The partition manager then learns of the changes before their jobs end. */
static Step plan_with_groups(Pass *pass, const Situation *s)
{
    Groups *groups = pass->m->groups;
    Situation held = *s;
    groups_note_placed_databases(groups, partitioner_has_placed_databases(atomic_load(&pass->m->engine)));
    const LayoutPlan *layout = groups_steer(groups, s->roster, s->survey, true);
    held.holds = &layout->holds;
    s->roster->vacancies = layout->vacancies;
    const Step step = plan_next(&held);
    pass->has_moving_groups = !groups_steer(groups, s->roster, s->survey, false)->is_settled;
    return step;
}

static Status load_groups(Ctx *cx, Manager *m)
{
    Engine *e = atomic_load(&m->engine);
    Lsn gate = LSN_NONE;
    TRY(groups_load(cx, m->groups, e, &gate));
    return engine_await_log(cx, e, gate);
}

static Status decide_step(void *arg, const Situation *s, ClusterSurvey *survey, Error *err)
{
    Pass *pass = arg;
    (void)err;
    manager_apply_probes(pass->m, survey);
    pass->step = pass->m->groups != NULL ? plan_with_groups(pass, s) : plan_next(s);
    const RosterNode *self = roster_node(s->roster, survey->self);
    note_own_state(pass->m, self != NULL ? self->state : ROSTER_SERVING);
    pass->is_busy = roster_switchover(s->roster) != NULL;
    for (uint32_t i = 0; i < s->roster->node_count; i++) {
        const RosterNode *node = &s->roster->nodes[i];
        pass->is_busy |= node->state != ROSTER_INVITED && roster_job_of(s->roster, node->id) != NULL;
    }
    return ST_OK;
}

bool manager_leads(Manager *m)
{
    return !engine_is_follower(atomic_load(&m->engine)) && raft_state(m->group).role == RAFT_LEADER;
}

static Status lead(Ctx *cx, Manager *m, int64_t *out_pause_us)
{
    Pass pass = {.m = m};
    manager_probe(cx, m);
    TRY(m->groups != NULL ? load_groups(cx, m) : ST_OK);
    TRY(manager_decide(cx, m, decide_step, &pass));
    const Step *step = &pass.step;
    const bool is_held_back =
        step->kind == STEP_HAND_OVER && step->switchover == 0 && os_monotonic_us() < m->hand_over_retry_us;
    if (step->kind == STEP_NONE || is_held_back || !manager_leads(m)) {
        *out_pause_us = pass.is_busy ? BUSY_TICK_US : pass.has_moving_groups ? MOVING_PASS_US : IDLE_PASS_US;
        return ST_OK;
    }
    TRY(step->kind == STEP_HAND_OVER ? hand_over(cx, m, step) : change_members(cx, m, step));
    *out_pause_us = 0;
    return ST_OK;
}

static Status follow(Ctx *cx, Manager *m, Engine *e)
{
    const Lsn replayed = engine_replayed_lsn(e);
    RosterState state = ROSTER_SERVING;
    if (replayed.v != m->looked_at.v) {
        TRY(roster_state_of(cx, e, peers_identity(m->peers)->cluster, (uint32_t)peers_self(m->peers), &state));
        note_own_state(m, state);
        m->looked_at = replayed;
    }
    return ST_OK;
}

/* Returns how long the next pass may wait, unless an order comes. */
static int64_t make_pass(Manager *m)
{
    Engine *e = atomic_load(&m->engine);
    int64_t pause_us = raft_is_resting(m->group) && engine_is_follower(e) ? IDLE_PASS_US : MANAGER_TICK_US;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, m->budget, NULL);
    cx.intr = &m->interrupts;
    Status st = ST_OK;
    if (engine_is_follower(e)) {
        st = follow(&cx, m, e);
    } else if (manager_leads(m)) {
        st = lead(&cx, m, &pause_us);
    }
    if (st != ST_OK && st != m->last_failure && atomic_load(&m->interrupts) == 0 && manager_leads(m)) {
        log_error(m->log, LOG_WARNING, &err, "managing the cluster");
    }
    m->last_failure = st;
    return st == ST_OK ? pause_us : RETRY_US;
}

static void run(void *arg)
{
    Manager *m = arg;
    uint32_t answered = 0;
    int64_t due_us = 0;
    while (atomic_load(&m->interrupts) == 0) {
        const uint32_t asked = atomic_load(&m->wake_count);
        manager_mark_commits(m);
        if (asked != answered || os_monotonic_us() >= due_us) {
            answered = asked;
            manager_config_tend(m);
            const int64_t pause_us = make_pass(m);
            due_us = os_monotonic_us() + pause_us;
        }
        const int64_t left_us = due_us - os_monotonic_us();
        if (left_us > 0 && atomic_load(&m->interrupts) == 0) {
            os_park(&m->wake_count, asked,
                    raft_is_resting(m->group) || left_us < MANAGER_TICK_US ? left_us : MANAGER_TICK_US);
        }
    }
}

/* ---- start and stop ---- */

Status manager_new(ClusterNode *node, EngineCluster *io_table, Error *err, Manager **out_manager)
{
    Manager *m = mem_alloc0(cluster_node_budget(node), sizeof *m);
    if (m == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    m->node = node;
    m->group = cluster_node_group(node);
    m->peers = cluster_node_peers(node);
    m->groups = cluster_node_groups(node);
    m->budget = cluster_node_budget(node);
    m->log = cluster_node_log(node);
    mutex_init(&m->marks_mutex, RANK_LEAF);
    io_table->manager = &manager_ops;
    io_table->manager_arg = m;
    strbuf_init(&m->config.files.rules, m->budget);
    io_table->config = &manager_config_ops;
    io_table->config_arg = m;
    *out_manager = m;
    return ST_OK;
}

static void wake_for_groups(void *m)
{
    manager_wake(m);
}

Status manager_start(Manager *m, Engine *engine, Error *err)
{
    Ctx cx;
    ctx_init(&cx, err, m->budget, NULL);
    atomic_store(&m->engine, engine);
    manager_keys_start(m);
    config_service_start(m);
    if (m->groups != NULL) {
        groups_wake_manager(m->groups, wake_for_groups, m);
    }
    TRY(follow(&cx, m, engine));
    TRY(os_thread_start("manager", run, m, err, &m->thread));
    return join_service_open(m->budget, m->log, m->peers, manager_redeem, m, err, &m->joins);
}

void manager_stop(Manager *m)
{
    if (m == NULL) {
        return;
    }
    atomic_store(&m->interrupts, INTR_TERMINATE);
    manager_wake(m);
    manager_keys_stop(m);
    config_service_stop(m);
    join_service_close(m->joins);
    m->joins = NULL;
    if (m->thread != NULL) {
        os_thread_join(m->thread);
        m->thread = NULL;
    }
    if (m->groups != NULL) {
        groups_wake_manager(m->groups, NULL, NULL);
    }
}

void manager_free(Manager *m)
{
    if (m != NULL) {
        ASSERT(m->thread == NULL && m->joins == NULL);
        manager_keys_done(m);
        strbuf_done(&m->config.files.rules);
        mutex_done(&m->marks_mutex);
        mem_free(m->budget, m, sizeof *m);
    }
}
