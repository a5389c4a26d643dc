/*
 * raft/send.c: sends the library's messages, with the entries' data from the log.
 *
 * After each commit the library sends every member an empty append with the new commit index, and each member answers it. That
 * would double the messages of a busy leader. Such a *notice* is held back, and the next append makes it needless. It waits longer
 * if entries have been following each other closely and the member has no readers.
 *
 * For a member that lags, the library makes its whole window of appends at once. Reading them from the disk would hold up commits
 * and heartbeats, so all but the first wait as a *backlog*, of which one append leaves in each pass of the thread.
 *
 * Raft allows any message to be late or lost.
 */
#include "raft/group_int.h"

#include "base/minmax.h"

enum {
    NOTICE_DELAY_US = 2000,
    BUSY_NOTICE_DELAY_US = 50 * 1000,
    INELIGIBLE_TIMEOUTS = 3,
    QUEUED_BYTES_MAX = 2 * ENTRY_RECORDS_BYTES, /* beyond it, appends wait in the log instead of in memory */
};

bool raft_send_bytes(RaftGroup *g, uint64_t to, WireKind kind, const Str *parts, unsigned part_count)
{
    g->counts.messages_sent++;
    return peers_send(g->peers, to, (uint8_t)kind, parts, part_count);
}

/* The last entry is not copied, so the usual append of one entry allocates nothing. */
static bool send_entries(RaftGroup *g, const RaftMessage *message, Str header)
{
    uint8_t entry_header[WIRE_ENTRY_BYTES];
    Entry entry = {0};
    strbuf_reset(&g->outgoing);
    for (uint32_t i = 1; i <= message->entry_count; i++) {
        Status status = entry_log_read(&g->cx, g->log, message->index + i, &entry);
        if (status == ST_NOT_FOUND || status == ST_OUT_OF_MEMORY) {
            err_clear(&g->err);
            return false;
        }
        if (status != ST_OK) {
            raft_end_on_log_error(g, status);
            return false;
        }
        wire_put_entry(&(EntryInfo){entry.index, entry.term, (uint32_t)entry.data.len, entry.kind == ENTRY_MEMBERS},
                       entry_header);
        if (i < message->entry_count) {
            strbuf_append(&g->outgoing, entry_header, sizeof entry_header);
            strbuf_append(&g->outgoing, entry.data.p, entry.data.len);
        }
    }
    Str parts[] = {header, strbuf_str(&g->outgoing), {(const char *)entry_header, sizeof entry_header}, entry.data};
    return !g->outgoing.failed && raft_send_bytes(g, message->peer, WIRE_MESSAGE, parts, ARRAY_LEN(parts));
}

bool raft_send_message(RaftGroup *g, const RaftMessage *message)
{
    uint8_t bytes[WIRE_MESSAGE_BYTES];
    if (message->type == MESSAGE_TIMEOUT_NOW) { /* the target's election ignores the promises of lease.c */
        g->lead.has_named_heir = g->lead.term != 0;
        raft_lease_end(g);
    }
    wire_put_message(message, bytes);
    Str header = {(const char *)bytes, sizeof bytes};
    return message->entry_count == 0 ? raft_send_bytes(g, message->peer, WIRE_MESSAGE, &header, 1)
                                     : send_entries(g, message, header);
}

void raft_send_notice(RaftGroup *g, Link *link)
{
    if (link->has_notice) {
        link->has_notice = false;
        link->commit_sent = link->notice.commit;
        raft_send_message(g, &link->notice);
    }
}

void raft_send_notices(RaftGroup *g)
{
    for (uint32_t i = 0; i < g->members.count; i++) {
        raft_send_notice(g, &g->links[i]);
    }
    g->lead.notices_due_us = 0;
}

/* ---- backlogs ---- */

static bool has_room(RaftGroup *g, const Link *link)
{
    return peers_queued_bytes(g->peers, link->id) < QUEUED_BYTES_MAX;
}

/* After a failure the library probes, and so finds what the member lacks. */
static void send_now(RaftGroup *g, Link *link, const RaftMessage *append)
{
    link->has_notice = false;
    link->commit_sent = append->commit;
    link->append_turn = g->turns;
    link->append_us = g->now_us;
    raft_batch_note_append(g, link, append);
    if (!raft_send_message(g, append)) {
        link->backlog_after = link->backlog_last = 0;
        if (g->turn.command_count < TURN_COMMANDS_MAX / 2) {
            raft_library_command(g, COMMAND_UNREACHABLE, link->id);
        }
    }
}

static void send_from_backlog(RaftGroup *g, Link *link)
{
    EntryPosition before = {0};
    EntryPosition next;
    RaftMessage append = {.type = MESSAGE_APPEND,
                          .peer = link->id,
                          .term = g->lead.term,
                          .index = link->backlog_after,
                          .commit = g->commit,
                          .entry_count = 1};
    if (!entry_log_position(g->log, append.index, &before)) {
        link->backlog_after = link->backlog_last = 0; /* recycled; the member rejects the next append */
        return;
    }
    append.log_term = before.term;
    while (append.entry_count < APPEND_ENTRIES_MAX && append.index + append.entry_count < link->backlog_last &&
           entry_log_position(g->log, append.index + append.entry_count + 1, &next) &&
           next.end.v - before.end.v <= ENTRY_RECORDS_BYTES) {
        append.entry_count++;
    }
    link->backlog_after += append.entry_count;
    send_now(g, link, &append);
}

int64_t raft_send_backlogs(RaftGroup *g)
{
    int64_t due_us = INT64_MAX;
    for (Link *link = g->links; link < g->links + g->members.count; link++) {
        if (link->batch_due_us != 0) {
            due_us = MIN(link->batch_due_us, due_us);
        } else if (link_has_backlog(link) && has_room(g, link)) {
            send_from_backlog(g, link);
            due_us = link_has_backlog(link) ? 0 : due_us;
        }
    }
    return due_us;
}

/* ---- the library's messages ---- */

static void send_append_with_entries(RaftGroup *g, Link *link, const RaftMessage *append)
{
    raft_batch_decide(g, link, append);
    if (!link_has_backlog(link) || link->backlog_last != append->index) {
        link->backlog_after = append->index;
    }
    link->backlog_last = append->index + append->entry_count;
    link->has_notice = false;
    if (link->batch_due_us == 0 && link->backlog_after == append->index && link->append_turn != g->turns &&
        has_room(g, link)) {
        link->backlog_after = link->backlog_last;
        send_now(g, link, append);
    }
}

static void send_append(RaftGroup *g, Link *link, const RaftMessage *message)
{
    if (message->entry_count > 0) {
        send_append_with_entries(g, link, message);
        return;
    }
    if (link_has_backlog(link)) {
        return; /* it would overtake the backlog, whose appends carry the commit index too */
    }
    link->has_notice = message->commit > link->commit_sent;
    if (!link->has_notice) {
        raft_send_message(g, message);
        return;
    }
    link->notice = *message;
    const bool expects_append = g->lead.entry_gap_us < BUSY_NOTICE_DELAY_US && g->now_us >= link->urgent_until_us;
    const int64_t due_us = g->now_us + (expects_append ? BUSY_NOTICE_DELAY_US : NOTICE_DELAY_US);
    if (g->lead.notices_due_us == 0 || due_us < g->lead.notices_due_us) {
        g->lead.notices_due_us = due_us;
    }
}

static void send_as_leader(RaftGroup *g, const RaftMessage *message)
{
    /* A turn can depose the leader after it has made the message, and the log may then have other entries. */
    Link *link = raft_members_link(g, message->peer);
    if (message->term != g->lead.term || link == NULL) {
        return;
    }
    if (message->type == MESSAGE_APPEND) {
        send_append(g, link, message);
        return;
    }
    if (message->type == MESSAGE_HEARTBEAT && g->lead.spares_heartbeats &&
        link->helped_context != message->context - 1) {
        link->has_heartbeat = true;
        link->heartbeat = *message;
        return;
    }
    if (message->type == MESSAGE_TIMEOUT_NOW) {
        raft_send_notice(g, link);
    } else if (message->type == MESSAGE_SNAPSHOT) {
        /* The member fetches a base copy by itself. The library goes back to probing, and so finds it when it has. */
        raft_library_command(g, COMMAND_SNAPSHOT_FAILED, message->peer);
    }
    raft_send_message(g, message);
}

/*
 * An ineligible replica still lets its election timer expire: until it expires, the replica refuses to vote for others.
 */
static bool may_campaign(RaftGroup *g)
{
    return (atomic_load(&g->is_eligible) && g->condition == RAFT_RUNNING) ||
           g->now_us - g->led_us >= INELIGIBLE_TIMEOUTS * group_timeout_us(g);
}

static bool is_of_leader(const RaftMessage *message)
{
    return message->type == MESSAGE_APPEND || message->type == MESSAGE_HEARTBEAT || message->type == MESSAGE_SNAPSHOT ||
           message->type == MESSAGE_TIMEOUT_NOW;
}

void raft_send_ready(RaftGroup *g, bool of_leader)
{
    const RaftReady *ready = &g->turn.ready;
    for (uint32_t i = 0; i < ready->message_count && g->node != 0; i++) {
        const RaftMessage *message = &ready->messages[i];
        if (is_of_leader(message) != of_leader) {
            continue;
        }
        if (of_leader) {
            send_as_leader(g, message);
        } else if (message->type != MESSAGE_PRE_VOTE || may_campaign(g)) {
            raft_send_message(g, message);
        }
    }
    bool holds_any = false;
    for (uint32_t i = 0; i < g->members.count; i++) {
        holds_any |= g->links[i].has_notice;
    }
    if (!holds_any) {
        g->lead.notices_due_us = 0;
    }
}
