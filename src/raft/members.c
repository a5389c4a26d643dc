/*
 * raft/members.c: the list of members, and changing it by one.
 *
 * A membership entry has the whole new list. So a replica that starts from a base copy needs no earlier list, and one that has
 * missed several changes applies only the last. For the library the entry is a ConfChange, which it allows one at a time.
 */
#include <stdio.h>

#include "base/try.h"
#include "raft/group_int.h"

enum { FAREWELL_TIMEOUTS = 6 };

STATIC_ASSERT((int)RAFT_MEMBERS_MAX <= (int)ENTRY_MEMBERS_MAX && (int)RAFT_ADDRESS_BYTES == (int)ENTRY_ADDRESS_BYTES,
              "the log keeps every list of members");

const RaftMember *raft_members_find(const RaftMembers *members, uint64_t id)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->at[i].id == id) {
            return &members->at[i];
        }
    }
    return NULL;
}

uint32_t raft_members_voters(const RaftMembers *members)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < members->count; i++) {
        voters += members->at[i].voter;
    }
    return voters;
}

Link *raft_members_link(RaftGroup *g, uint64_t id)
{
    const RaftMember *member = raft_members_find(&g->members, id);
    return member != NULL ? &g->links[member - g->members.at] : NULL;
}

/* Keeps the order of the ids. */
static void insert(RaftMembers *members, uint64_t id, bool voter, const char *address)
{
    ASSERT(members->count < RAFT_MEMBERS_MAX);
    uint32_t place = members->count++;
    for (; place > 0 && members->at[place - 1].id > id; place--) {
        members->at[place] = members->at[place - 1];
    }
    members->at[place] = (RaftMember){.id = id, .voter = voter};
    snprintf(members->at[place].address, RAFT_ADDRESS_BYTES, "%s", address);
}

/* ---- applying ---- */

static void tell_peers(RaftGroup *g)
{
    for (uint32_t i = 0; i < g->members.count; i++) {
        if (raft_members_find(&g->new_members, g->members.at[i].id) == NULL) {
            peers_remove(g->peers, g->members.at[i].id);
        }
    }
    for (uint32_t i = 0; i < g->new_members.count; i++) {
        const RaftMember *member = &g->new_members.at[i];
        if (member->id != g->id && peers_set_address(g->peers, member->id, member->address, &g->err) != ST_OK) {
            log_error(g->logger, LOG_WARNING, &g->err, "noting the address of a node");
            err_clear(&g->err);
        }
    }
}

/* Makes `new_members` the list. What is known about a member that stays is kept. Not inlined, for its large frame. */
__attribute__((noinline)) static void adopt(RaftGroup *g)
{
    const RaftMembers *list = &g->new_members;
    tell_peers(g);
    Link links[RAFT_MEMBERS_MAX];
    Heard heard[RAFT_MEMBERS_MAX];
    mutex_lock(&g->mutex);
    for (uint32_t i = 0; i < list->count; i++) {
        const Link *old = raft_members_link(g, list->at[i].id);
        links[i] = old != NULL ? *old : (Link){.id = list->at[i].id};
        heard[i] = old != NULL ? g->shared.heard[old - g->links] : (Heard){.at_us = g->now_us};
        heard[i].status.member = list->at[i];
    }
    memcpy(g->links, links, list->count * sizeof links[0]);
    memcpy(g->shared.heard, heard, list->count * sizeof heard[0]);
    g->members = g->shared.members = *list;
    g->shared.state.members_index = list->index;
    if (g->shared.change == CHANGE_PROPOSED) {
        g->shared.change = CHANGE_NONE;
    }
    mutex_unlock(&g->mutex);
    g->changes |= RAFT_CHANGED_MEMBERS;
}

static STATUS store(RaftGroup *g, const Entry *entry)
{
    if (entry->kind != ENTRY_MEMBERS || !wire_get_members(entry->data, &g->new_members)) {
        return err_set(&g->err, ST_LOG_LOST, "entry %llu of the log is not a valid list of members",
                       (unsigned long long)entry->index);
    }
    g->new_members.index = entry->index;
    EntryMembers *stored = &g->stored_members;
    memset(stored, 0, sizeof *stored);
    stored->index = entry->index;
    stored->n = g->new_members.count;
    for (uint32_t i = 0; i < g->new_members.count; i++) {
        stored->v[i].id = g->new_members.at[i].id;
        stored->v[i].is_voter = g->new_members.at[i].voter;
        memcpy(stored->v[i].address, g->new_members.at[i].address, RAFT_ADDRESS_BYTES);
    }
    return entry_log_set_members(&g->cx, g->log, stored);
}

static STATUS load_stored(RaftGroup *g)
{
    const EntryMembers *stored = &g->stored_members;
    entry_log_members(g->log, &g->stored_members);
    g->new_members = (RaftMembers){.index = stored->index};
    for (uint64_t i = 0; i < stored->n && i < RAFT_MEMBERS_MAX; i++) {
        if (stored->v[i].id != 0 && raft_members_find(&g->new_members, stored->v[i].id) == NULL) {
            insert(&g->new_members, stored->v[i].id, stored->v[i].is_voter != 0, stored->v[i].address);
        }
    }
    if (g->new_members.count != stored->n || raft_members_voters(&g->new_members) == 0) {
        return err_set(&g->err, ST_LOG_LOST, "the stored list of the cluster's members is not valid");
    }
    adopt(g);
    return ST_OK;
}

Status raft_members_load(RaftGroup *g)
{
    TRY(load_stored(g));
    EntryBounds bounds = entry_log_bounds(g->log);
    EntryPosition position;
    EntryPosition before;
    if (!entry_log_position(g->log, bounds.commit, &position)) {
        return ST_OK;
    }
    for (; position.index > g->members.index && entry_log_position(g->log, position.index - 1, &before);
         position = before) {
        Entry entry = {0};
        Status status = before.end.v == position.end.v ? entry_log_read(&g->cx, g->log, position.index, &entry) : ST_OK;
        if (status != ST_OK) {
            return status == ST_NOT_FOUND ? ST_OK : status;
        }
        if (entry.kind == ENTRY_MEMBERS) {
            TRY(store(g, &entry));
            adopt(g);
            break;
        }
    }
    return ST_OK;
}

static void tell(RaftGroup *g, CommandKind kind, const RaftMember *member, const char *what)
{
    RaftCommand *command = raft_library_command(g, kind, member->id);
    ASSERT(command != NULL);
    log_line(g->logger, LOG_INFO, "node %llu at %s %s the cluster", (unsigned long long)member->id, member->address,
             what);
}

/* New voters come first, because the library allows no moment without one. */
static void tell_library(RaftGroup *g)
{
    for (int voters = 1; voters >= 0; voters--) {
        for (uint32_t i = 0; i < g->new_members.count; i++) {
            const RaftMember *member = &g->new_members.at[i];
            const RaftMember *old = raft_members_find(&g->members, member->id);
            if (member->voter == voters && (old == NULL || old->voter != member->voter)) {
                tell(g, voters ? COMMAND_MAKE_VOTER : COMMAND_MAKE_LEARNER, member,
                     voters ? "is now a voter of" : "is now a learner of");
            }
        }
    }
    for (uint32_t i = 0; i < g->members.count; i++) {
        if (raft_members_find(&g->new_members, g->members.at[i].id) == NULL) {
            tell(g, COMMAND_REMOVE, &g->members.at[i], "was removed from");
        }
    }
}

void raft_members_apply(RaftGroup *g, uint64_t index)
{
    Entry entry = {0};
    Status status = entry_log_read(&g->cx, g->log, index, &entry);
    if (status != ST_OK || (status = store(g, &entry)) != ST_OK) {
        raft_end_on_log_error(g, status);
        return;
    }
    const RaftMember *self = raft_members_find(&g->new_members, g->id);
    if (self == NULL && raft_members_find(&g->members, g->id) != NULL) {
        /* The others may not know of a leader's last commit, and then need its vote and its log once more. */
        g->leaves_us = g->now_us + 1 + (g->role == RAFT_LEADER ? FAREWELL_TIMEOUTS * group_timeout_us(g) : 0);
    }
    raft_lease_end(g); /* The voters that promised may be no majority of the new members. */
    raft_announce(g);  /* a caller that waits for its own change must first learn of a lost lead */
    raft_send_notices(g);
    tell_library(g);
    adopt(g);
    raft_reads_abandon_confirmation(g);
    /* A leader can inherit the entry that removes it. The library would go on leading. */
    if (g->role == RAFT_LEADER && (self == NULL || !self->voter)) {
        raft_lead_abdicate(g);
    }
}

/* ---- proposing ---- */

void raft_members_propose(RaftGroup *g)
{
    if (!atomic_load(&g->has_requests)) {
        return;
    }
    size_t len = 0;
    mutex_lock(&g->mutex);
    if (g->shared.change == CHANGE_ASKED && g->shared.state.depositions == g->depositions) {
        g->shared.change = CHANGE_PROPOSED;
        len = wire_put_members(&g->shared.wanted_members, g->members_data);
    }
    mutex_unlock(&g->mutex);
    if (len > 0) {
        g->proposal = (Str){(const char *)g->members_data, len};
        raft_library_command(g, COMMAND_PROPOSE_MEMBERS, len);
        raft_library_settle(g);
    }
}

/* ---- for other threads ---- */

void raft_members(RaftGroup *g, RaftMembers *out_members)
{
    mutex_lock(&g->mutex);
    *out_members = g->shared.members;
    mutex_unlock(&g->mutex);
}

typedef struct Change {
    RaftChangeKind kind;
    uint64_t id;
    const char *address;
    int64_t deadline_us;
} Change;

static STATUS refuse(Error *err, const Change *change, const char *why)
{
    return err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %llu %s", (unsigned long long)change->id, why);
}

/* ST_END: the list is as wanted already. */
static STATUS edit(RaftMembers *list, const Change *change, Error *err)
{
    const RaftMember *found = raft_members_find(list, change->id);
    if (found == NULL && change->kind == RAFT_ADD_LEARNER) {
        if (list->count == RAFT_MEMBERS_MAX) {
            return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "a cluster can have at most %d nodes", RAFT_MEMBERS_MAX);
        }
        insert(list, change->id, false, change->address);
        return ST_OK;
    }
    if (found == NULL) {
        return change->kind == RAFT_REMOVE ? ST_END : refuse(err, change, "is not a member of the cluster");
    }
    RaftMember *member = &list->at[found - list->at];
    if (change->kind == RAFT_ADD_LEARNER) {
        return strcmp(member->address, change->address) == 0 ? ST_END : refuse(err, change, "has another address");
    }
    if (change->kind == RAFT_REMOVE) {
        memmove(member, member + 1, (size_t)(&list->at[--list->count] - member) * sizeof *member);
        return ST_OK;
    }
    if (member->voter == (change->kind == RAFT_PROMOTE)) {
        return ST_END;
    }
    member->voter = !member->voter;
    return ST_OK;
}

static bool keeps_majority_locked(RaftGroup *g, const RaftMembers *list)
{
    int64_t now_us = os_monotonic_us();
    uint32_t answering = 0;
    for (uint32_t i = 0; i < g->shared.members.count; i++) {
        const RaftMember *member = raft_members_find(list, g->shared.members.at[i].id);
        answering += member != NULL && member->voter && raft_status_answers_locked(g, i, now_us);
    }
    return 2 * answering > raft_members_voters(list);
}

static STATUS wait_for_turn_locked(Ctx *cx, RaftGroup *g, const Change *change)
{
    const Shared *shared = &g->shared;
    TRY(raft_failure_locked(g, cx->err));
    while (shared->state.role == RAFT_LEADER && (!shared->state.established || shared->change != CHANGE_NONE)) {
        if (os_monotonic_us() >= change->deadline_us) {
            return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "an earlier change of the cluster's members or leader is not committed yet");
        }
        TRY(raft_wait_locked(cx, g, change->deadline_us));
    }
    if (shared->state.role != RAFT_LEADER) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "this node does not lead the cluster");
    }
    return ST_OK;
}

static STATUS ask_and_wait_locked(Ctx *cx, RaftGroup *g, const Change *change)
{
    Shared *shared = &g->shared;
    const RaftState before = shared->state;
    shared->change = CHANGE_ASKED;
    raft_request_locked(g);
    Status status = ST_OK;
    /*
     * While this replica stays leader, the next list of members is the one requested here. The Raft thread announces a
     * lost leadership before it adopts another leader's list.
     */
    while (status == ST_OK && shared->state.depositions == before.depositions) {
        if (shared->state.members_index != before.members_index) {
            return ST_OK;
        }
        if (os_monotonic_us() >= change->deadline_us) {
            break;
        }
        status = raft_wait_locked(cx, g, change->deadline_us);
    }
    if (shared->change == CHANGE_ASKED && shared->state.depositions == before.depositions &&
        shared->state.members_index == before.members_index) {
        shared->change = CHANGE_NONE;
    }
    if (status != ST_OK) {
        return status;
    }
    return err_set(cx->err, ST_TRANSACTION_RESOLUTION_UNKNOWN,
                   "the change of node %llu was not confirmed by a majority", (unsigned long long)change->id);
}

static STATUS change_locked(Ctx *cx, RaftGroup *g, const Change *change)
{
    TRY(wait_for_turn_locked(cx, g, change));
    RaftMembers *list = &g->shared.wanted_members;
    *list = g->shared.members;
    Status status = edit(list, change, cx->err);
    if (status != ST_OK) {
        return status == ST_END ? ST_OK : status;
    }
    if (change->id == g->id) {
        return refuse(cx->err, change, "leads the cluster, and must hand over first");
    }
    if (raft_members_voters(list) != raft_members_voters(&g->shared.members) && !keeps_majority_locked(g, list)) {
        return refuse(cx->err, change, "cannot be changed now: the voters that answer would be no majority");
    }
    return ask_and_wait_locked(cx, g, change);
}

Status raft_change_members(Ctx *cx, RaftGroup *g, RaftChangeKind kind, uint64_t id, const char *address,
                           int64_t timeout_us)
{
    ASSERT(id != 0);
    Change change = {kind, id, address, timeout_us < 0 ? INT64_MAX : os_monotonic_us() + timeout_us};
    if (kind == RAFT_ADD_LEARNER) {
        TRY(peer_address_check(address, cx->err));
        if (strlen(address) >= RAFT_ADDRESS_BYTES) {
            return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the address of a node is too long");
        }
        if (peers_is_removed(g->peers, id)) {
            return refuse(cx->err, &change, "was removed from the cluster, and its id cannot be used again");
        }
    }
    ctx_wait_begin(cx, WAIT_LOG);
    mutex_lock(&g->mutex);
    Status status = change_locked(cx, g, &change);
    mutex_unlock(&g->mutex);
    ctx_wait_end(cx);
    return status;
}
