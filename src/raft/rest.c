/*
 * raft/rest.c: a group without traffic *rests*: its replicas stop ticking, and make no call of the library.
 *
 * Key idea: the leader sends its state as WIRE_REST, four times in an election timeout, and each follower answers with its own.
 * That message stands for a heartbeat. A follower that misses it makes up for the ticks that it has left out, so a dead
 * leader is replaced no later than otherwise. Raft's safety does not depend on ticks, and so not on this file.
 */
#include "base/testing/planted.h"
#include "raft/group_int.h"

enum {
    QUIET_TIMEOUTS = 2,              /* without entries and reads, before a rest begins */
    BEAT_TICKS = ELECTION_TICKS / 4, /* between two WIRE_REST */
    PATIENCE_TICKS = 2 * BEAT_TICKS, /* a rest ends after so long a silence */
};
STATIC_ASSERT(PATIENCE_TICKS <= ELECTION_TICKS / 2, "G11: a follower that was paused has time to hear its leader");

static int64_t tick_us(RaftGroup *g)
{
    return group_timeout_us(g) / ELECTION_TICKS;
}

void raft_rest_end(RaftGroup *g)
{
    g->rest.is_ordered = false;
    if (!raft_is_resting(g)) {
        return;
    }
    atomic_store(&g->is_resting, false);
    g->changes |= RAFT_CHANGED_REST;
    g->tick_due_us = os_monotonic_us();
    const int64_t missed = g->role == RAFT_FOLLOWER ? (g->tick_due_us - g->rest.beat_us) / tick_us(g) : 0;
    for (int64_t i = 1; i < missed && i < PATIENCE_TICKS; i++) { /* The tick that is due now is the last. */
        raft_library_command(g, COMMAND_TICK, 0);
    }
}

/* ---- the leader ---- */

static bool is_quiet(RaftGroup *g)
{
    return g->lead.established && g->lead.transfer == TRANSFER_NONE && g->lead.confirming == 0 &&
           g->commit == g->last_index && g->now_us - g->rest.active_us >= QUIET_TIMEOUTS * group_timeout_us(g);
}

static bool are_all_level(RaftGroup *g)
{
    bool are_level = true;
    mutex_lock(&g->mutex);
    for (uint32_t i = 0; are_level && i < g->members.count; i++) {
        const Link *link = &g->links[i];
        const Heard *heard = &g->shared.heard[i];
        are_level = link->id == g->id ||
                    (link->match == g->last_index && link->readable_index == g->last_index &&
                     heard->status.term == g->lead.term && heard->status.role == RAFT_FOLLOWER &&
                     heard->status.condition == RAFT_RUNNING && g->now_us - heard->at_us < PATIENCE_TICKS * tick_us(g));
    }
    mutex_unlock(&g->mutex);
    return are_level;
}

void raft_rest_note_work(RaftGroup *g)
{
    const uint64_t work = g->last_index + g->read_contexts + g->depositions;
    const bool has_worked = work != g->rest.work;
    if (has_worked) {
        g->rest.work = work;
        g->rest.active_us = g->now_us;
    }
    if (raft_is_resting(g) && (has_worked || g->lead.transfer != TRANSFER_NONE)) {
        raft_rest_end(g);
        raft_library_settle(g);
    }
}

/* ---- every replica ---- */

bool raft_rest_receive(RaftGroup *g, uint64_t from, uint64_t term)
{
    if (g->role != RAFT_FOLLOWER || from != g->leader || term != g->vote.term) {
        raft_rest_end(g);
        return false;
    }
    g->rest.is_ordered = true;
    g->tick_due_us = os_monotonic_us();
    return raft_is_resting(g);
}

bool raft_rest_replaces_tick(RaftGroup *g)
{
    const bool leads = g->role == RAFT_LEADER;
    const bool rests = leads ? atomic_load(&g->allows_rest) && is_quiet(g) && are_all_level(g)
                             : g->rest.is_ordered || (raft_is_resting(g) && PLANTED("rest_outlives_leader"));
    if (!rests) {
        raft_rest_end(g);
        return false;
    }
    atomic_store(&g->is_resting, true);
    g->rest.is_ordered = false;
    g->rest.beat_us = g->now_us;
    g->tick_due_us = g->now_us + (leads ? BEAT_TICKS : PATIENCE_TICKS) * tick_us(g);
    return true;
}

/* ---- for other threads ---- */

void raft_allow_rest(RaftGroup *g, bool allows)
{
    atomic_store(&g->allows_rest, allows);
}

bool raft_is_resting(RaftGroup *g)
{
    return atomic_load(&g->is_resting);
}
