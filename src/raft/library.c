/*
 * raft/library.c: runs the library's turns, and carries out each Ready in the order that Raft needs:
 *
 *     end a lost term > store term and vote > append > a leader sends > sync > the others send > store members > commit
 */
#include "raft/group_int.h"

enum {
    MESSAGES_IN_FLIGHT = 24, /* to one member */
    /* Election timeouts of silence after a full disk, so that a leader which needs this replica steps down. */
    STALL_TIMEOUTS = 3,
};

/* ---- the stored log, for the plug-in ---- */

static uint64_t term_of(void *arg, uint64_t index)
{
    RaftGroup *g = arg;
    EntryPosition position;
    return entry_log_position(g->log, index, &position) ? position.term : UINT64_MAX;
}

/* Only an entry without records has to be read, to learn its kind. */
static uint32_t describe(void *arg, uint64_t index, uint32_t count, uint64_t bytes_max, EntryInfo *out_entries)
{
    RaftGroup *g = arg;
    EntryPosition before;
    EntryPosition position;
    if (!entry_log_position(g->log, index - 1, &before)) {
        return 0;
    }
    uint64_t bytes = 0;
    uint32_t n = 0;
    for (; n < count && entry_log_position(g->log, index + n, &position); n++) {
        EntryInfo info = {index + n, position.term, (uint32_t)(position.end.v - before.end.v), false};
        bytes += info.size;
        if (n > 0 && bytes > bytes_max) {
            break;
        }
        if (info.size == 0) {
            Entry entry;
            if (entry_log_read(&g->cx, g->log, info.index, &entry) != ST_OK) {
                break; /* run_turn finds the error in g->err */
            }
            info.is_members = entry.kind == ENTRY_MEMBERS;
        }
        out_entries[n] = info;
        before = position;
    }
    return n;
}

/* ---- opening and closing ---- */

static void end_on_panic(RaftGroup *g, const char *text)
{
    raft_end(g, RAFT_FAILED, err_set(&g->err, ST_INTERNAL, "the Raft library has failed: %s", text));
}

void raft_library_open(RaftGroup *g)
{
    ASSERT(g->node == 0 && g->lead.term == 0);
    uint64_t voters[RAFT_MEMBERS_MAX];
    uint64_t learners[RAFT_MEMBERS_MAX];
    EntryBounds bounds = entry_log_bounds(g->log);
    g->vote = entry_log_vote(g->log);
    g->commit = bounds.commit;
    g->last_index = bounds.last.index;
    NodeSetup setup = {
        .id = g->id,
        .term = g->vote.term,
        .vote = g->vote.vote,
        .commit = bounds.commit,
        .applied = bounds.commit, /* G5 */
        .first_index = bounds.base.index + 1,
        .last_index = bounds.last.index,
        .message_bytes_max = ENTRY_RECORDS_BYTES,
        .election_ticks = ELECTION_TICKS,
        .heartbeat_ticks = HEARTBEAT_TICKS,
        .messages_in_flight = MESSAGES_IN_FLIGHT,
        .voters = voters,
        .learners = learners,
        .log = g,
        .term_of = term_of,
        .describe = describe,
    };
    os_random_bytes(&setup.seed, sizeof setup.seed);
    for (uint32_t i = 0; i < g->members.count; i++) {
        const RaftMember *member = &g->members.at[i];
        *(member->voter ? &voters[setup.voter_count++] : &learners[setup.learner_count++]) = member->id;
    }
    g->node = g->plugin.open(&setup);
    if (g->node == 0) {
        end_on_panic(g, setup.failure);
    } else if (setup.voter_count == 1 && voters[0] == g->id) {
        raft_library_command(g, COMMAND_CAMPAIGN, 0);
        raft_library_settle(g);
    }
}

void raft_library_close(RaftGroup *g)
{
    raft_lead_end(g);
    if (g->node != 0) {
        g->plugin.close(g->node);
    }
    g->node = 0;
    g->role = RAFT_FOLLOWER;
    g->leader = 0;
    g->has_more = false;
    g->turn.command_count = g->turn.received_count = 0;
    g->changes |= RAFT_CHANGED_ROLE;
}

RaftCommand *raft_library_command(RaftGroup *g, CommandKind kind, uint64_t argument)
{
    if (g->node == 0 || g->turn.command_count == TURN_COMMANDS_MAX) {
        return NULL;
    }
    RaftCommand *command = &g->turn.commands[g->turn.command_count++];
    command->kind = kind;
    command->argument = argument;
    return command;
}

/* ---- one Ready ---- */

static void note_role(RaftGroup *g, const RaftReady *ready)
{
    RaftRole role = ready->role == LIBRARY_LEADER      ? RAFT_LEADER
                    : ready->role == LIBRARY_CANDIDATE ? RAFT_CANDIDATE
                                                       : RAFT_FOLLOWER;
    if (role == g->role && ready->term == g->vote.term && ready->leader == g->leader) {
        return;
    }
    raft_lead_end(g);
    g->role = role;
    g->leader = ready->leader;
    g->changes |= RAFT_CHANGED_ROLE;
    if (role == RAFT_LEADER) {
        ASSERT(ready->entry_count > 0);
        raft_lead_begin(g, ready->term, ready->entries[ready->entry_count - 1].index);
    }
}

static bool store_vote(RaftGroup *g, const RaftReady *ready)
{
    if (ready->term == g->vote.term && ready->vote == g->vote.vote) {
        return true;
    }
    /* G1: the term never falls, and a replica votes once in it. */
    ASSERT(ready->term > g->vote.term || (ready->term == g->vote.term && g->vote.vote == 0));
    g->vote = (EntryVote){ready->term, ready->vote};
    Status status = entry_log_set_vote(&g->cx, g->log, g->vote);
    if (status != ST_OK) {
        raft_end_on_log_error(g, status);
    }
    return status == ST_OK;
}

/*
 * Finds the data of the Ready's entries. Index and term identify a received entry (Raft's Log Matching Property). The
 * entries that a leader makes itself are empty, except for this turn's proposal.
 */
static void find_data(RaftGroup *g, const RaftReady *ready, uint32_t received_count)
{
    for (uint32_t i = 0; i < ready->entry_count; i++) {
        const EntryInfo *info = &ready->entries[i];
        g->entries[i] = (Entry){info->index, info->term, info->is_members ? ENTRY_MEMBERS : ENTRY_NORMAL, {"", 0}};
    }
    for (uint32_t i = 0; i < received_count; i++) {
        const EntryInfo *info = &g->turn.received[i];
        uint64_t place = info->index - ready->entries[0].index;
        if (place < ready->entry_count && g->entries[place].term == info->term &&
            ready->entries[place].is_members == info->is_members) {
            g->entries[place].data = g->received_data[i];
        }
    }
    if (g->proposal.len != 0) {
        ASSERT(g->role == RAFT_LEADER); /* G6 */
        ASSERT(ready->entry_count == 1 && ready->entries[0].size > 0);
        g->entries[0].data = g->proposal;
    }
}

/* The library believes that the entries are stored, so it is closed, and opened again from what is. */
static void stall(RaftGroup *g)
{
    if (g->condition != RAFT_STALLED) {
        log_error(g->logger, LOG_ERROR, &g->err, "appending to the cluster's log");
        g->condition = RAFT_STALLED;
        g->changes |= RAFT_CHANGED_CONDITION;
    }
    err_clear(&g->err);
    g->silent_until_us = g->now_us + STALL_TIMEOUTS * group_timeout_us(g);
    raft_lead_abdicate(g);
}

static bool append(RaftGroup *g, const RaftReady *ready, uint32_t received_count)
{
    find_data(g, ready, received_count);
    Status status = entry_log_append(&g->cx, g->log, g->entries, ready->entry_count, ready->commit);
    if (status == ST_OK) {
        g->last_index = ready->entries[ready->entry_count - 1].index;
        g->counts.entries += ready->entry_count;
        if (g->condition == RAFT_STALLED) {
            log_line(g->logger, LOG_INFO, "the cluster's log can be written again");
            g->condition = RAFT_RUNNING;
            g->changes |= RAFT_CHANGED_CONDITION;
        }
    } else if (status == ST_DISK_FULL || status == ST_OUT_OF_MEMORY) {
        stall(g);
    } else if (status == ST_PROTOCOL_VIOLATION && g->role != RAFT_LEADER) {
        log_error(g->logger, LOG_WARNING, &g->err, "appending a leader's entries");
        err_clear(&g->err);
        g->counts.messages_refused++;
        raft_library_close(g);
    } else {
        raft_end_on_log_error(g, status);
    }
    return status == ST_OK;
}

static bool sync_log(RaftGroup *g)
{
    g->counts.syncs++;
    Status status = entry_log_sync(&g->cx, g->log);
    g->now_us = os_monotonic_us();
    if (status != ST_OK) {
        raft_end_on_log_error(g, status);
    }
    return status == ST_OK;
}

/* Returns false if the library has been closed. */
static bool store_and_send(RaftGroup *g, const RaftReady *ready, uint32_t received_count)
{
    ASSERT(g->lead.term == 0 || g->lead.term == ready->term); /* G4 */
    /* G2. A lone voter commits its entry before the sync, and a learner must not hear of that while a crash can undo it. */
    bool sends_first = g->role == RAFT_LEADER && ready->commit <= g->last_index;
    bool has_entries = ready->entry_count > 0;
    if (!store_vote(g, ready) || (has_entries && !append(g, ready, received_count))) {
        return false;
    }
    ASSERT(g->vote.term == ready->term && g->vote.vote == ready->vote); /* G1 */
    if (sends_first) {
        raft_send_ready(g, true);
    }
    if (g->answers_before_sync) {
        raft_send_ready(g, false);
    }
    if (has_entries && g->node != 0) {
        peers_flush(g->peers);
        if (!sync_log(g)) {
            return false;
        }
    }
    if (!sends_first) {
        raft_send_ready(g, true);
    }
    if (!g->answers_before_sync) {
        raft_send_ready(g, false);
    }
    return g->node != 0;
}

static void apply(RaftGroup *g, const RaftReady *ready)
{
    /*
     * G5. The log may recycle entries that it knows as committed, so it is told of a commit only after the entry has
     * been applied.
     */
    if (ready->members_index > g->members.index) {
        raft_members_apply(g, ready->members_index);
    }
    if (group_has_ended(g->condition)) {
        return;
    }
    ASSERT(ready->applied >= g->commit && ready->applied <= g->last_index); /* G3 */
    g->commit = ready->applied;
    entry_log_commit(g->log, g->gates_on_local_sync && g->role == RAFT_LEADER ? g->last_index : g->commit);
    if (g->role != RAFT_LEADER) {
        return;
    }
    if (!g->lead.established && g->commit >= g->lead.first_index) {
        g->lead.established = true;
        g->changes |= RAFT_CHANGED_ROLE;
    }
    if (ready->read_context != 0) {
        raft_reads_confirmed(g, ready->read_context, ready->read_index);
    }
}

static void run_turn(RaftGroup *g)
{
    Turn *turn = &g->turn;
    g->turns++;
    turn->first_index = entry_log_bounds(g->log).base.index + 1;
    turn->last_index = g->last_index;
    bool has_worked = g->plugin.turn(g->node, turn);
    uint32_t received_count = turn->received_count;
    turn->command_count = turn->received_count = 0;
    if (g->err.status != ST_OK) {
        raft_end_on_log_error(g, g->err.status);
    } else if (!has_worked) {
        end_on_panic(g, turn->failure);
    } else {
        g->has_more = turn->ready.more;
        note_role(g, &turn->ready);
        if (store_and_send(g, &turn->ready, received_count)) {
            apply(g, &turn->ready);
        }
    }
    g->proposal = (Str){0};
}

void raft_library_settle(RaftGroup *g)
{
    while (g->node != 0 && (g->turn.command_count > 0 || g->has_more)) {
        run_turn(g);
    }
}
