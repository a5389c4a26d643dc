/*
 * raft/group.c: the life of the Raft thread, its clock, and the state that it shows to other threads.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "raft/group_int.h"

enum { HURRIED_TICKS = 3 };

/* ---- announcing ---- */

static void log_role(RaftGroup *g, const RaftState *before)
{
    if (g->leader != 0 && (g->leader != before->leader || g->vote.term != before->term)) {
        g->counts.elections += g->vote.term != g->counted_term;
        g->counted_term = g->vote.term;
        log_line(g->logger, LOG_INFO, "node %llu%s leads the cluster in term %llu", (unsigned long long)g->leader,
                 g->leader == g->id ? " (this node)" : "", (unsigned long long)g->vote.term);
    } else if (g->leader == 0 && before->leader != 0 && !group_has_ended(g->condition)) {
        log_line(g->logger, LOG_INFO, "node %llu no longer leads the cluster", (unsigned long long)before->leader);
    }
}

void raft_announce(RaftGroup *g)
{
    unsigned what = g->changes;
    if (what == 0) {
        return;
    }
    g->changes = 0;
    mutex_lock(&g->mutex);
    RaftState *state = &g->shared.state;
    RaftState before = *state;
    if (state->depositions != g->depositions) {
        /* Requests are for one term. */
        state->transferee = 0;
        g->shared.change = CHANGE_NONE;
    }
    state->condition = g->condition;
    state->role = g->role;
    state->term = g->vote.term;
    state->leader = g->leader;
    state->established = g->lead.established;
    state->depositions = g->depositions;
    g->shared.counts = g->counts;
    cond_broadcast(&g->cond);
    mutex_unlock(&g->mutex);
    log_role(g, &before);
    if (g->changed != NULL) {
        g->changed(g->owner, what);
    }
}

void raft_end(RaftGroup *g, RaftCondition condition, Status status)
{
    ASSERT(group_has_ended(condition) && status != ST_OK);
    if (group_has_ended(g->condition)) {
        return;
    }
    err_set(&g->err, status, NULL);
    mutex_lock(&g->mutex);
    err_copy(&g->shared.failure, &g->err);
    mutex_unlock(&g->mutex);
    g->condition = condition;
    g->changes |= RAFT_CHANGED_CONDITION;
    raft_library_close(g);
}

void raft_end_on_log_error(RaftGroup *g, Status status)
{
    raft_end(g, status == ST_LOG_LOST || status == ST_CORRUPTED ? RAFT_LOG_LOST : RAFT_FAILED, status);
}

/* ---- the thread ---- */

static void heed_requests(RaftGroup *g)
{
    if (!atomic_load(&g->has_requests)) {
        return;
    }
    mutex_lock(&g->mutex);
    /* A change of members can have to wait, so its request stands until it is proposed. */
    atomic_store(&g->has_requests, g->shared.change == CHANGE_ASKED);
    bool report_is_new = g->shared.report_is_new;
    bool resigns = g->lead.term != 0 && g->shared.resign_term == g->lead.term;
    uint64_t transferee = g->shared.state.depositions == g->depositions ? g->shared.state.transferee : 0;
    g->shared.report_is_new = false;
    mutex_unlock(&g->mutex);
    if (resigns) {
        raft_lead_abdicate(g);
    } else if (transferee != 0 && g->lead.established && g->lead.transfer == TRANSFER_NONE) {
        g->lead.transfer = TRANSFER_DRAINING;
        g->lead.transferee = transferee;
        g->lead.transfer_begun_us = g->now_us;
        g->changes |= RAFT_CHANGED_ROLE;
    }
    if (report_is_new) {
        raft_status_broadcast(g, WIRE_STATE);
    }
}

/* A broken connection mostly means a dead process. If it does not, PreVote keeps the early campaign harmless. */
static void tick_library(RaftGroup *g)
{
    bool hurries = g->leader != 0 && g->leader == g->gone_leader;
    for (int i = 0; i < (hurries ? HURRIED_TICKS : 1); i++) {
        raft_library_command(g, COMMAND_TICK, 0);
    }
    raft_library_settle(g);
}

/*
 * Missed ticks are not made up for. After a pause or a slow sync, the library would otherwise campaign, or give up the lead,
 * before the others had a chance to be heard.
 */
static void tick_if_due(RaftGroup *g)
{
    if (g->now_us < g->tick_due_us) {
        return;
    }
    int64_t interval_us = group_timeout_us(g) / ELECTION_TICKS;
    int64_t late_us = g->now_us - g->tick_due_us;
    g->ticks++;
    if (g->leader != 0) {
        g->led_us = g->now_us;
    }
    if (!raft_rest_replaces_tick(g)) {
        g->tick_due_us = (late_us < interval_us ? g->tick_due_us : g->now_us) + interval_us;
        tick_library(g);
    }
    raft_status_tick(g, late_us < interval_us ? 0 : late_us);
    Status status = entry_log_state(g->log, &g->err);
    if (status != ST_OK) {
        raft_end_on_log_error(g, status);
    } else if (g->leaves_us != 0 && g->now_us >= g->leaves_us) {
        raft_end(g, RAFT_REMOVED, err_set(&g->err, ST_ADMIN_SHUTDOWN, "this node was removed from the cluster"));
    }
}

/* Does all that needs no message. Returns when there is more. */
static int64_t work(RaftGroup *g)
{
    heed_requests(g);
    if (g->node == 0 && g->now_us >= g->silent_until_us && !group_has_ended(g->condition)) {
        raft_library_open(g);
    }
    tick_if_due(g);
    int64_t reads_due_us = raft_reads_work(g);
    int64_t due_us = raft_lead_work(g);
    raft_rest_note_work(g);
    raft_announce(g);
    if (reads_due_us < due_us) {
        due_us = reads_due_us;
    }
    if (g->node == 0 && g->silent_until_us < due_us) {
        due_us = g->silent_until_us;
    }
    return MIN(due_us, g->tick_due_us);
}

static void run(void *arg)
{
    RaftGroup *g = arg;
    while (!atomic_load(&g->is_stopping) && !group_has_ended(g->condition)) {
        int64_t due_us = work(g);
        if (!group_has_ended(g->condition)) {
            raft_receive_messages(g, due_us > g->now_us ? due_us - g->now_us : 0);
        }
    }
    if (!group_has_ended(g->condition)) {
        mutex_lock(&g->mutex);
        err_set(&g->shared.failure, ST_ADMIN_SHUTDOWN, "this node of the cluster is stopping");
        mutex_unlock(&g->mutex);
        raft_library_close(g);
    }
    atomic_store(&g->busy_since_us, 0);
    peers_flush(g->peers);
    g->changes |= RAFT_CHANGED_ROLE;
    raft_announce(g);
    raft_reads_tell_listener(g, raft_read_last(g));
}

static void thread_main(void *arg)
{
    RaftGroup *g = arg;
    g->plugin.host(run, g);
}

static void wake_for_records(void *arg)
{
    RaftGroup *g = arg;
    if (atomic_exchange(&g->wants_records, false)) {
        peers_wake(g->peers);
    }
}

/* ---- start and stop ---- */

static void init(RaftGroup *g, const RaftOptions *options)
{
    g->id = options->id;
    g->log = options->log;
    g->peers = options->peers;
    g->budget = options->budget;
    g->logger = options->logger;
    g->changed = options->changed;
    g->owner = options->owner;
    g->answers_before_sync = PLANTED("answer_before_sync");
    g->gates_on_local_sync = PLANTED("gate_on_local_sync");
    atomic_store(&g->is_eligible, true);
    raft_configure(g, options->election_timeout_us, options->log_retention_bytes);
    mutex_init(&g->mutex, RANK_LEAF);
    mutex_init(&g->listener_mutex, RANK_NONE);
    cond_init(&g->cond);
    ctx_init(&g->cx, &g->err, g->budget, NULL);
    strbuf_init(&g->inbox, g->budget);
    strbuf_init(&g->outgoing, g->budget);
    g->now_us = g->tick_due_us = g->led_us = os_monotonic_us();
    raft_lease_promise(g); /* It may have made a promise before it was restarted. */
    g->vote = entry_log_vote(g->log);
    g->shared.state.term = g->vote.term;
    g->shared.committed_lately[0] = g->shared.committed_lately[1] = entry_log_bounds(g->log).readable.end;
    os_random_bytes(&g->round.number, sizeof g->round.number);
    g->round.number /= 2; /* so that it never wraps to 0 */
}

Status raft_start(const RaftOptions *options, Error *err, RaftGroup **out_group)
{
    ASSERT(options->id != 0);
    RaftPlugin plugin = {0};
    TRY(raft_plugin_open(err, &plugin));
    RaftGroup *g = mem_alloc0(options->budget, sizeof *g);
    if (g == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    g->plugin = plugin;
    init(g, options);
    Status status = raft_members_load(g);
    if (status == ST_OK) {
        entry_log_on_records(g->log, wake_for_records, g);
        status = os_thread_start("raft", thread_main, g, err, &g->thread);
    } else if (err != NULL) {
        err_copy(err, &g->err);
    }
    if (status != ST_OK) {
        entry_log_on_records(g->log, NULL, NULL);
        raft_free(g);
        return status;
    }
    *out_group = g;
    return ST_OK;
}

void raft_stop(RaftGroup *g)
{
    if (g->thread == NULL) {
        return;
    }
    atomic_store(&g->is_stopping, true);
    peers_wake(g->peers);
    os_thread_join(g->thread);
    g->thread = NULL;
    entry_log_on_records(g->log, NULL, NULL);
}

void raft_free(RaftGroup *g)
{
    if (g == NULL) {
        return;
    }
    raft_stop(g);
    strbuf_done(&g->outgoing);
    strbuf_done(&g->inbox);
    cond_done(&g->cond);
    mutex_done(&g->listener_mutex);
    mutex_done(&g->mutex);
    mem_free(g->budget, g, sizeof *g);
}

/* ---- for other threads ---- */

void raft_request_locked(RaftGroup *g)
{
    ASSERT(mutex_held(&g->mutex));
    atomic_store(&g->has_requests, true);
    mutex_unlock(&g->mutex);
    peers_wake(g->peers);
    mutex_lock(&g->mutex);
}

Status raft_failure_locked(RaftGroup *g, Error *err)
{
    if (g->shared.failure.status != ST_OK && err != NULL && err->status == ST_OK) {
        err_copy(err, &g->shared.failure);
    }
    return g->shared.failure.status;
}

Status raft_wait_locked(Ctx *cx, RaftGroup *g, int64_t deadline_us)
{
    TRY(raft_failure_locked(g, cx->err));
    int64_t left_us = deadline_us - os_monotonic_us();
    if (left_us <= 0 || cond_wait_for(&g->cond, &g->mutex, MIN(left_us, INTERRUPT_CHECK_US))) {
        if (cx->intr == NULL || atomic_load(cx->intr) == 0) {
            return ST_OK;
        }
    }
    mutex_unlock(&g->mutex);
    Status status = ctx_poll(cx);
    mutex_lock(&g->mutex);
    return status;
}

RaftState raft_state(RaftGroup *g)
{
    mutex_lock(&g->mutex);
    RaftState state = g->shared.state;
    mutex_unlock(&g->mutex);
    EntryBounds bounds = entry_log_bounds(g->log);
    state.committed = bounds.readable.end;
    state.flushed = bounds.synced.end;
    return state;
}

Status raft_failure(RaftGroup *g, Error *err)
{
    mutex_lock(&g->mutex);
    Status status = raft_failure_locked(g, err);
    mutex_unlock(&g->mutex);
    return status;
}

void raft_configure(RaftGroup *g, int64_t election_timeout_us, uint64_t log_retention_bytes)
{
    ASSERT(election_timeout_us >= ELECTION_TICKS);
    atomic_store(&g->election_timeout_us, election_timeout_us);
    entry_log_set_retention(g->log, log_retention_bytes);
}

void raft_set_eligible(RaftGroup *g, bool eligible)
{
    atomic_store(&g->is_eligible, eligible);
}

void raft_prefer_successors(RaftGroup *g, uint32_t places)
{
    atomic_store(&g->preferred_successors, places);
}
