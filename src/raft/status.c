/*
 * raft/status.c: what the replicas know about each other.
 *
 * With every heartbeat, each replica sends its state and its owner's report to all members. Raft's safety rests on none of it.
 * It serves the views, the choice of the next leader, and the decision how much log to keep.
 */
#include "raft/group_int.h"

#include "base/minmax.h"

static void note_locked(RaftGroup *g, uint32_t place, const WireState *state, int64_t now_us)
{
    RaftPeerStatus *status = &g->shared.heard[place].status;
    g->shared.heard[place].at_us = now_us;
    status->heard = true;
    status->condition = state->condition;
    status->role = state->role;
    status->term = state->term;
    status->flushed = state->flushed;
    status->committed = state->committed;
    status->report_len = (uint32_t)state->report.len;
    memcpy(status->report, state->report.p, state->report.len);
}

void raft_status_broadcast(RaftGroup *g, WireKind kind)
{
    uint8_t report[RAFT_REPORT_BYTES_MAX];
    mutex_lock(&g->mutex);
    size_t report_len = g->shared.report_len;
    memcpy(report, g->shared.report, report_len);
    mutex_unlock(&g->mutex);
    EntryBounds bounds = entry_log_bounds(g->log);
    WireState state = {
        .condition = g->condition,
        .role = g->role,
        .term = g->vote.term,
        .readable_index = bounds.readable.index,
        .flushed = bounds.synced.end,
        .committed = bounds.readable.end,
        .report = {(const char *)report, report_len},
    };
    uint8_t header[WIRE_STATE_BYTES];
    wire_put_state(&state, header);
    Str parts[] = {{(const char *)header, sizeof header}, state.report};
    for (uint32_t i = 0; i < g->members.count; i++) {
        if (g->links[i].id != g->id) {
            raft_send_bytes(g, g->links[i].id, kind, parts, ARRAY_LEN(parts));
        }
    }
}

void raft_status_receive(RaftGroup *g, uint64_t from, const WireState *state)
{
    Link *link = raft_members_link(g, from);
    if (link == NULL) {
        return;
    }
    link->readable_index = state->readable_index;
    uint32_t place = (uint32_t)(link - g->links);
    int64_t now_us = os_monotonic_us();
    mutex_lock(&g->mutex);
    const RaftPeerStatus *before = &g->shared.heard[place].status;
    if (!str_eq(state->report, (Str){(const char *)before->report, before->report_len})) {
        g->changes |= RAFT_CHANGED_REPORT;
    }
    note_locked(g, place, state, now_us);
    mutex_unlock(&g->mutex);
}

/*
 * While a member has not reported its state, all of the log is kept. This also covers a member that is fetching its
 * base copy.
 */
static void keep_log(RaftGroup *g)
{
    uint64_t needed = UINT64_MAX;
    for (uint32_t i = 0; i < g->members.count; i++) {
        if (g->links[i].id != g->id && g->links[i].readable_index < needed) {
            needed = g->links[i].readable_index;
        }
    }
    entry_log_keep_from(g->log, needed);
}

void raft_status_tick(RaftGroup *g, int64_t lost_us)
{
    Lsn committed = entry_log_bounds(g->log).readable.end;
    mutex_lock(&g->mutex);
    g->shared.counts = g->counts;
    if (g->ticks % ELECTION_TICKS == 0) {
        g->shared.committed_lately[0] = g->shared.committed_lately[1];
        g->shared.committed_lately[1] = committed;
    }
    /* Time in which this thread did not run does not count as silence of the other members. */
    for (uint32_t i = 0; i < g->members.count && lost_us > 0; i++) {
        int64_t *at_us = &g->shared.heard[i].at_us;
        *at_us = MIN(*at_us + lost_us, g->now_us);
    }
    mutex_unlock(&g->mutex);
    if (g->ticks % HEARTBEAT_TICKS == 1 || lost_us > 0 || raft_is_resting(g)) {
        raft_status_broadcast(g, raft_is_resting(g) && g->role == RAFT_LEADER ? WIRE_REST : WIRE_STATE);
        keep_log(g);
    }
}

/* ---- for other threads ---- */

bool raft_status_answers_locked(RaftGroup *g, uint32_t place, int64_t now_us)
{
    const Heard *heard = &g->shared.heard[place];
    return heard->status.member.id == g->id || (heard->status.heard && heard->status.condition == RAFT_RUNNING &&
                                                now_us - heard->at_us < group_timeout_us(g));
}

void raft_publish(RaftGroup *g, const void *report, size_t len, bool is_urgent)
{
    ASSERT(len <= RAFT_REPORT_BYTES_MAX);
    mutex_lock(&g->mutex);
    if (!str_eq((Str){report, len}, (Str){(const char *)g->shared.report, g->shared.report_len})) {
        memcpy(g->shared.report, report, len);
        g->shared.report_len = (uint32_t)len;
        if (is_urgent) {
            g->shared.report_is_new = true;
            raft_request_locked(g);
        }
    }
    mutex_unlock(&g->mutex);
}

static void describe_locked(RaftGroup *g, uint32_t place, const RaftState *own, RaftPeerStatus *out_status)
{
    Shared *shared = &g->shared;
    int64_t now_us = os_monotonic_us();
    if (shared->members.at[place].id == g->id) {
        Str report = {(const char *)shared->report, shared->report_len};
        note_locked(g, place,
                    &(WireState){own->condition, own->role, own->term, 0, own->flushed, own->committed, report},
                    now_us);
    }
    *out_status = shared->heard[place].status;
    out_status->silent_us = now_us - shared->heard[place].at_us;
    out_status->report_age_us = out_status->heard ? out_status->silent_us : 0;
    out_status->caught_up =
        raft_status_answers_locked(g, place, now_us) && lsn_le(shared->committed_lately[0], out_status->flushed);
}

void raft_status(RaftGroup *g, RaftStatus *out_status)
{
    const int64_t busy_since_us = atomic_load(&g->busy_since_us);
    out_status->busy_us = busy_since_us != 0 ? os_monotonic_us() - busy_since_us : 0;
    out_status->state = raft_state(g);
    mutex_lock(&g->mutex);
    out_status->counts = g->shared.counts;
    out_status->count = g->shared.members.count;
    for (uint32_t i = 0; i < out_status->count; i++) {
        describe_locked(g, i, &out_status->state, &out_status->at[i]);
    }
    mutex_unlock(&g->mutex);
}

bool raft_peer_status(RaftGroup *g, uint64_t id, RaftPeerStatus *out_status)
{
    RaftState own = raft_state(g);
    mutex_lock(&g->mutex);
    const RaftMember *member = raft_members_find(&g->shared.members, id);
    if (member != NULL) {
        describe_locked(g, (uint32_t)(member - g->shared.members.at), &own, out_status);
    }
    mutex_unlock(&g->mutex);
    return member != NULL;
}
