/*
 * raft/receive.c: checks the messages of other replicas, and steps them.
 *
 * All messages of one poll normally go into one turn, so a follower syncs once for all the appends that came during its last
 * sync. The library trusts its input and panics at what it cannot explain, so whatever would make it panic is caught here.
 */
#include "raft/group_int.h"

enum {
    INBOX_BYTES_MAX = 2 * PEER_QUEUE_BYTES_MAX,
    INBOX_HEADER_BYTES = 12, /* the sender and the length */
};

static void step(RaftGroup *g, const RaftMessage *message)
{
    RaftCommand *command = raft_library_command(g, COMMAND_STEP, 0);
    if (command != NULL) {
        command->message = *message;
        command->message.first_entry = g->turn.received_count;
        g->turn.received_count += message->entry_count;
    }
}

/* The leader's log begins after the entry that the message names. If this log has that entry, an append can go on from it. */
static void receive_snapshot(RaftGroup *g, RaftMessage *message)
{
    raft_library_settle(g);
    EntryPosition own;
    if (g->node == 0 || message->term < g->vote.term || message->term == g->lead.term) {
        return;
    }
    if (message->index <= g->commit ||
        (entry_log_position(g->log, message->index, &own) && own.term == message->log_term)) {
        message->type = MESSAGE_APPEND;
        message->commit = message->index;
        step(g, message);
        return;
    }
    Status status = err_set(&g->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                            "the log of node %llu begins after entry %llu, which this node lacks",
                            (unsigned long long)message->peer, (unsigned long long)message->index);
    raft_end(g, RAFT_NEEDS_BASE_COPY, status);
    g->leader = message->peer;
}

/* A heartbeat commits only what its receiver has acknowledged, and that was synced. */
static void receive_heartbeat(RaftGroup *g, const RaftMessage *message)
{
    if (message->commit > g->last_index) {
        raft_library_settle(g);
    }
    if (message->commit <= g->last_index || message->term < g->vote.term) {
        step(g, message);
        return;
    }
    Status status =
        err_set(&g->err, ST_LOG_LOST, "this node has acknowledged entry %llu, but its log ends at entry %llu",
                (unsigned long long)message->commit, (unsigned long long)g->last_index);
    err_detail(&g->err, "The directory was restored from a copy, or the disk has lost writes that it had confirmed.");
    raft_end(g, RAFT_LOG_LOST, status);
}

static void receive_append_answer(RaftGroup *g, const RaftMessage *message)
{
    if (!message->reject && message->index > g->last_index) {
        /* In an earlier term the log may have been longer. */
        g->counts.messages_refused += message->term >= g->vote.term;
        return;
    }
    Link *link = raft_members_link(g, message->peer);
    if (link != NULL && !message->reject && message->term == g->lead.term && message->index > link->match) {
        link->match = message->index;
        raft_batch_note_answer(g, link);
    }
    step(g, message);
}

static void receive_append(RaftGroup *g, const RaftMessage *message)
{
    bool may_cut = message->entry_count > 0 && message->index < g->last_index;
    step(g, message);
    if (may_cut) {
        raft_library_settle(g); /* the checks of later messages need the true end of the log */
    }
}

static void receive_message(RaftGroup *g, uint64_t from, Str bytes)
{
    Turn *turn = &g->turn;
    if (turn->command_count >= TURN_COMMANDS_MAX / 2 || turn->received_count + APPEND_ENTRIES_MAX > TURN_ENTRIES_MAX) {
        raft_library_settle(g);
    }
    RaftMessage message;
    if (!wire_get_message(bytes, &message, turn->received + turn->received_count,
                          g->received_data + turn->received_count)) {
        g->counts.messages_refused++;
        return;
    }
    message.peer = from;
    if (!raft_lease_admits(g, &message)) {
        return;
    }
    switch (message.type) {
    case MESSAGE_APPEND: receive_append(g, &message); break;
    case MESSAGE_APPEND_ANSWER: receive_append_answer(g, &message); break;
    case MESSAGE_HEARTBEAT: receive_heartbeat(g, &message); break;
    case MESSAGE_HEARTBEAT_ANSWER:
        raft_reads_note_answer(g, &message);
        step(g, &message);
        break;
    case MESSAGE_SNAPSHOT: receive_snapshot(g, &message); break;
    case MESSAGE_TIMEOUT_NOW:
        /* On this message the library campaigns even with committed changes of membership that it has not applied. */
        raft_library_settle(g);
        step(g, &message);
        raft_library_settle(g);
        break;
    default: step(g, &message); break;
    }
}

/* Runs deep in the transport's stack, and so only keeps the message. */
static void keep_message(RaftGroup *g, uint64_t from, Str payload)
{
    if (g->node == 0 || g->inbox.len + payload.len > INBOX_BYTES_MAX ||
        !strbuf_reserve(&g->inbox, INBOX_HEADER_BYTES + payload.len)) {
        return;
    }
    uint8_t header[INBOX_HEADER_BYTES];
    store_u64(header, from);
    store_u32(header + 8, (uint32_t)payload.len);
    strbuf_append(&g->inbox, header, sizeof header);
    strbuf_append(&g->inbox, payload.p, payload.len);
}

static void receive_rest(RaftGroup *g, uint64_t from, const WireState *state)
{
    raft_status_receive(g, from, state);
    if (!raft_rest_receive(g, from, state->term)) {
        uint8_t bytes[WIRE_MESSAGE_BYTES];
        wire_put_message(&(RaftMessage){.type = MESSAGE_HEARTBEAT, .term = state->term}, bytes);
        keep_message(g, from, (Str){(const char *)bytes, sizeof bytes});
    }
}

static void on_message(void *arg, NodeId from, uint8_t kind, Str payload)
{
    RaftGroup *g = arg;
    WireRead read;
    WireState state;
    g->counts.messages_received++;
    if (from == g->gone_leader) {
        g->gone_leader = 0;
    }
    if (from == 0 || from == g->id) {
        g->counts.messages_refused++;
    } else if (kind == WIRE_MESSAGE) {
        if (g->role != RAFT_LEADER) {
            raft_rest_end(g);
        }
        keep_message(g, from, payload);
    } else if ((kind == WIRE_READ_REQUEST || kind == WIRE_READ_ANSWER) && wire_get_read(payload, &read)) {
        raft_reads_receive(g, from, (WireKind)kind, &read);
    } else if (kind == WIRE_STATE && wire_get_state(payload, &state)) {
        raft_status_receive(g, from, &state);
    } else if (kind == WIRE_REST && wire_get_state(payload, &state)) {
        receive_rest(g, from, &state);
    } else {
        g->counts.messages_refused += kind <= WIRE_REST; /* others are a later version's */
    }
}

static void on_unreachable(void *arg, NodeId node)
{
    RaftGroup *g = arg;
    if (g->role == RAFT_LEADER) {
        raft_library_command(g, COMMAND_UNREACHABLE, node);
    } else if (node == g->leader) {
        g->gone_leader = node;
        raft_rest_end(g);
    }
}

void raft_receive_messages(RaftGroup *g, int64_t timeout_us)
{
    atomic_store_explicit(&g->busy_since_us, 0, memory_order_relaxed); /* relaxed, both: only a measurement */
    peers_poll(g->peers, timeout_us, &(PeerReceiver){on_message, on_unreachable, g});
    g->now_us = os_monotonic_us();
    atomic_store_explicit(&g->busy_since_us, g->now_us, memory_order_relaxed);
    if (atomic_load(&g->is_stopping)) {
        return;
    }
    for (size_t at = 0; at < g->inbox.len && g->node != 0;) {
        Str bytes = {g->inbox.p + at + INBOX_HEADER_BYTES, load_u32(g->inbox.p + at + 8)};
        receive_message(g, load_u64(g->inbox.p + at), bytes);
        at += INBOX_HEADER_BYTES + bytes.len;
    }
    raft_library_settle(g);
    strbuf_reset(&g->inbox);
}
