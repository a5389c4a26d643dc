/*
 * raft/lead.c: a leader's term: proposing the engine's records, and handing over.
 *
 * Group commit: while an entry is not committed, records gather in the ring, and become one entry when it is. Only if the
 * commit takes longer than PIPELINE_DELAY_US beyond the leader's own sync, as over a long distance, do entries overlap.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "raft/group_int.h"

enum {
    PIPELINE_DELAY_US = 2000,
    UNCOMMITTED_ENTRIES_MAX = 32,
};

static void forget_links(RaftGroup *g)
{
    for (uint32_t i = 0; i < g->members.count; i++) {
        g->links[i] = (Link){.id = g->links[i].id, .readable_index = g->links[i].readable_index};
    }
}

void raft_lead_begin(RaftGroup *g, uint64_t term, uint64_t first_index)
{
    ASSERT(g->lead.term == 0);
    g->lead = (Lead){.term = term, .first_index = first_index};
    forget_links(g);
}

void raft_lead_end(RaftGroup *g)
{
    if (g->lead.term == 0) {
        return;
    }
    raft_lease_end(g);
    entry_log_end_term(g->log, g->lead.term); /* G4 */
    g->lead = (Lead){0};
    forget_links(g);
    atomic_store(&g->wants_records, false);
    g->depositions++;
    g->changes |= RAFT_CHANGED_ROLE;
}

/* Among the other voters that answer, the preferred ones first; 0 = there is none. */
static uint64_t furthest_voter_locked(RaftGroup *g, const Link *links)
{
    const Shared *shared = &g->shared;
    int64_t now_us = os_monotonic_us();
    uint64_t best = 0;
    uint64_t best_position = 0;
    for (uint32_t i = 0; i < shared->members.count; i++) {
        const RaftMember *member = &shared->members.at[i];
        uint64_t position = links != NULL ? links[i].match : shared->heard[i].status.flushed.v;
        position += (atomic_load(&g->preferred_successors) >> i & 1) != 0 ? WIRE_NUMBER_END : 0;
        if (member->voter && member->id != g->id && raft_status_answers_locked(g, i, now_us) &&
            (best == 0 || position > best_position)) {
            best = member->id;
            best_position = position;
        }
    }
    return best;
}

void raft_lead_abdicate(RaftGroup *g)
{
    if (g->lead.term != 0) {
        mutex_lock(&g->mutex);
        uint64_t heir = furthest_voter_locked(g, g->links);
        mutex_unlock(&g->mutex);
        raft_send_notices(g);
        if (heir != 0) {
            raft_send_message(g, &(RaftMessage){.type = MESSAGE_TIMEOUT_NOW, .peer = heir, .term = g->lead.term});
        }
    }
    raft_library_close(g);
}

/* ---- proposing ---- */

/* Returns whether there were records. */
static bool propose_records(RaftGroup *g)
{
    /* Before the look at the ring, so that no wake-up is lost. */
    atomic_store(&g->wants_records, true);
    Str data = entry_log_peek(g->log, g->lead.term);
    if (data.len == 0) {
        return false;
    }
    atomic_store(&g->wants_records, false);
    entry_log_taken(g->log);
    g->proposal = data;
    g->lead.entry_gap_us = g->now_us - g->lead.entry_us;
    g->lead.entry_us = g->now_us;
    raft_library_command(g, COMMAND_PROPOSE, data.len);
    raft_library_settle(g);
    /* An entry that is half full gains little by waiting for more. */
    g->lead.next_entry_us = data.len < ENTRY_RECORDS_BYTES / 2 ? g->now_us + PIPELINE_DELAY_US : 0;
    return true;
}

static int64_t propose_when_due(RaftGroup *g)
{
    uint64_t uncommitted = g->last_index - g->commit;
    if (uncommitted >= UNCOMMITTED_ENTRIES_MAX) {
        return INT64_MAX;
    }
    if (uncommitted > 0 && g->now_us < g->lead.next_entry_us) {
        return g->lead.next_entry_us;
    }
    if (!propose_records(g)) {
        if (g->lead.transfer == TRANSFER_DRAINING) {
            g->lead.transfer = TRANSFER_COMMITTING;
        }
        return INT64_MAX;
    }
    return g->last_index > g->commit ? g->lead.next_entry_us : 0;
}

/* ---- transfer ---- */

static void abandon_transfer(RaftGroup *g)
{
    g->lead.transfer = TRANSFER_NONE;
    g->changes |= RAFT_CHANGED_ROLE;
    mutex_lock(&g->mutex);
    g->shared.state.transferee = 0;
    mutex_unlock(&g->mutex);
}

/* The library drops proposals during its transfer, and the engine's open commits would end with an unknown outcome. */
static void drive_transfer(RaftGroup *g)
{
    Lead *lead = &g->lead;
    int64_t spent_us = g->now_us - lead->transfer_begun_us;
    if (lead->transfer == TRANSFER_DRAINING && spent_us > group_timeout_us(g) / 4) {
        lead->transfer = TRANSFER_COMMITTING;
    }
    if (lead->transfer == TRANSFER_COMMITTING && g->commit == g->last_index) {
        lead->transfer = TRANSFER_RUNNING;
        raft_library_command(g, COMMAND_TRANSFER, lead->transferee);
        raft_library_settle(g);
    }
    if (lead->transfer == TRANSFER_RUNNING ? g->turn.ready.transferee == 0
                                           : lead->transfer != TRANSFER_NONE && spent_us > group_timeout_us(g)) {
        abandon_transfer(g);
    }
}

int64_t raft_lead_work(RaftGroup *g)
{
    Lead *lead = &g->lead;
    int64_t due_us = INT64_MAX;
    /* G6: the turn of a proposal has no other command, so the library cannot have lost the lead and drop it. */
    ASSERT(g->turn.command_count == 0);
    drive_transfer(g);
    raft_batch_end_due(g);
    if (lead->established && lead->transfer == TRANSFER_NONE) {
        raft_members_propose(g);
    }
    if (lead->established && lead->transfer <= TRANSFER_DRAINING) {
        due_us = propose_when_due(g);
        if (lead->transfer == TRANSFER_COMMITTING) {
            due_us = 0;
        }
    }
    int64_t backlogs_due_us = raft_send_backlogs(g);
    due_us = MIN(backlogs_due_us, due_us);
    if (lead->notices_due_us != 0 && g->now_us >= lead->notices_due_us) {
        raft_send_notices(g);
    }
    return lead->notices_due_us != 0 && lead->notices_due_us < due_us ? lead->notices_due_us : due_us;
}

/* ---- for other threads ---- */

bool raft_allow_writes(RaftGroup *g, uint64_t term)
{
    RaftState state = raft_state(g);
    /* If the lead is lost right after this look, the log has been told, and refuses. */
    if (!state.established || state.term != term || entry_log_lead(g->log, term, NULL) != ST_OK) {
        return false;
    }
    peers_wake(g->peers);
    return true;
}

void raft_resign(RaftGroup *g, uint64_t term)
{
    mutex_lock(&g->mutex);
    if (term > g->shared.resign_term) {
        g->shared.resign_term = term;
    }
    raft_request_locked(g);
    mutex_unlock(&g->mutex);
}

static STATUS transfer_locked(Ctx *cx, RaftGroup *g, uint64_t target)
{
    RaftState *state = &g->shared.state;
    TRY(raft_failure_locked(g, cx->err));
    if (!state->established) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this node does not lead the cluster");
    }
    if (state->transferee != 0) {
        return err_set(cx->err, ST_OBJECT_IN_USE, "the lead is already being handed to node %llu",
                       (unsigned long long)state->transferee);
    }
    if (target == 0 && (target = furthest_voter_locked(g, NULL)) == 0) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "no other voter of the cluster answers");
    }
    const RaftMember *member = raft_members_find(&g->shared.members, target);
    if (member == NULL || !member->voter || target == g->id) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %llu is not another voter of the cluster",
                       (unsigned long long)target);
    }
    uint64_t depositions = state->depositions;
    state->transferee = target;
    raft_request_locked(g);
    while (state->depositions == depositions) {
        if (state->transferee != target) {
            return err_set(cx->err, ST_QUERY_CANCELED, "node %llu did not take over the lead in time",
                           (unsigned long long)target);
        }
        TRY(raft_wait_locked(cx, g, INT64_MAX));
    }
    return ST_OK;
}

Status raft_transfer(Ctx *cx, RaftGroup *g, uint64_t target)
{
    ctx_wait_begin(cx, WAIT_LOG);
    mutex_lock(&g->mutex);
    Status status = transfer_locked(cx, g, target);
    mutex_unlock(&g->mutex);
    ctx_wait_end(cx);
    return status;
}
