/*
 * cluster/node/member.c: a node's life under one id: getting the id, getting the data, and giving the id up.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "cluster/node/node_int.h"
#include "storage/pool/damage.h"

static const char *listen_address(ClusterNode *node)
{
    const Str address = server_setting(node->settings, SETTING_cluster_listen_address).s;
    return address.len > 0 ? address.p : NULL;
}

static bool is_ending(ClusterNode *node)
{
    return atomic_load(&node->intr) != 0;
}

static void pause_after_failure(ClusterNode *node)
{
    const int64_t until_us = os_monotonic_us() + node_next_pause_us(node);
    for (uint32_t seen = atomic_load(&node->events); !is_ending(node) && os_monotonic_us() < until_us;
         seen = atomic_load(&node->events)) {
        node_attend(node, seen);
    }
}

/* ---- the id ---- */

static JoinOptions join_options(ClusterNode *node)
{
    return (JoinOptions){.vfs = node->vfs,
                         .log = node->log,
                         .address = node->options.address,
                         .listen_address = listen_address(node),
                         .host = node->options.host,
                         .seal = &node->identity_file.seal};
}

static Status obtain_id(Ctx *cx, ClusterNode *node)
{
    const JoinOptions options = join_options(node);
    PeerIdentity *identity = &node->identity;
    if (identity->node != 0 && !join_is_rejoining(identity)) {
        return ST_OK;
    }
    node_set_phase(node, NODE_JOINING);
    if (node_is_further(node)) {
        return node_await_admission(cx, node);
    }
    if (identity->node == 0) {
        TRY(join_cluster(cx, &options, str_from(node->options.join_token), identity));
    } else {
        TRY(join_again(cx, &options, NULL, 0, identity));
    }
    log_line(node->log, LOG_NOTICE, "admitted to the cluster as node %" PRIu64, identity->node);
    return ST_OK;
}

/* A full disk holds the node up, as it does during a copy. Both steps can be repeated: asking again is the same request (J2). */
static Status when_there_is_room(Ctx *cx, ClusterNode *node, Status (*step)(Ctx *cx, ClusterNode *node))
{
    Status st = step(cx, node);
    while (st == ST_DISK_FULL) {
        log_error(node->log, LOG_ERROR, cx->err, "joining the cluster");
        err_clear(cx->err);
        pause_after_failure(node);
        TRY(ctx_poll(cx));
        st = step(cx, node);
    }
    return st;
}

void node_remember_members(ClusterNode *node)
{
    if (raft_state(node->group).members_index == node->members_index) {
        return;
    }
    RaftMembers members;
    PeerIdentity next = node->identity;
    Error err;
    raft_members(node->group, &members);
    memset(next.contacts, 0, sizeof next.contacts);
    next.contact_count = 0;
    for (uint32_t i = 0; i < members.count && next.contact_count < PEER_CONTACTS_MAX; i++) {
        if (members.at[i].id != next.node) {
            PeerContact *contact = &next.contacts[next.contact_count++];
            contact->node = members.at[i].id;
            (void)snprintf(contact->address, sizeof contact->address, "%s", members.at[i].address);
        }
    }
    const bool differs = memcmp(next.contacts, node->identity.contacts, sizeof next.contacts) != 0;
    err_clear(&err);
    if (differs && identity_file_save(&node->identity_file, &next, &err) != ST_OK) {
        log_error(node->log, LOG_WARNING, &err, "storing the addresses of the other nodes");
    }
    node->identity = next;
    node->members_index = members.index;
    if (node->groups != NULL) {
        groups_know_nodes(node->groups, &node->identity);
    }
}

static Status note_rejoining(Ctx *cx, ClusterNode *node)
{
    const JoinOptions options = join_options(node);
    return join_begin_again(cx, &options, node->identity.contacts, node->identity.contact_count);
}

/* N3. The data stay until the cluster has granted the next id: they may be the last copy. */
static Status give_up_id(Ctx *cx, ClusterNode *node)
{
    Error *err = cx->err;
    if (node->identity.contact_count == 0) {
        const Status st = err_set(err, ST_CORRUPTED, "the log of the cluster's only node is damaged");
        err_hint(err, "Restore a backup, or run \"rustdb cluster force\" on the data directory.");
        return st;
    }
    log_line(node->log, LOG_WARNING,
             "node %" PRIu64 " no longer votes: it asks the leader for a new id, and then copies the data again",
             node->identity.node);
    TRY(when_there_is_room(cx, node, note_rejoining));
    return identity_file_load(&node->identity_file, err, &node->identity);
}

/* ---- the data ---- */

static Status discard_former_data(Ctx *cx, ClusterNode *node)
{
    if (node->mark.id != 0 && node->mark.id != node->identity.node) {
        TRY(base_copy_discard(cx, node->vfs));
        node->watch = (NodeWatch){0};
        node->retry_us = 0;
        node->has_untried_copy = true;
    }
    return node->mark.id != node->identity.node ? node_write_mark(node, 0, false, cx->err) : ST_OK;
}

static Status copy_data(Ctx *cx, ClusterNode *node, bool *out_has_data)
{
    node_set_phase(node, NODE_COPYING);
    TRY(base_copy_fetch(cx, node->peers, node->copy_from, node->vfs, node->log, NULL));
    return base_copy_install(cx, node->vfs, node->log, out_has_data);
}

/* ST_LOG_LOST: Raft has run here under this id, and its files are gone (N4). */
static Status have_data(Ctx *cx, ClusterNode *node, bool is_left_behind)
{
    bool has_data = false;
    TRY(discard_former_data(cx, node));
    TRY(base_copy_install(cx, node->vfs, node->log, &has_data));
    if (!has_data && node->mark.id != 0) {
        return err_set(cx->err, ST_LOG_LOST, "files of the data directory \"%s\" are missing", vfs_root(node->vfs));
    }
    if (is_left_behind) {
        log_line(node->log, LOG_NOTICE,
                 "the leader no longer has the log that this node lacks: copying the data again");
        TRY(copy_data(cx, node, &has_data));
    }
    while (!has_data) {
        log_line(node->log, LOG_NOTICE, "copying the data from another node");
        TRY(copy_data(cx, node, &has_data));
    }
    return ST_OK;
}

static NodeStep after_failed_copy(ClusterNode *node, Status st, const Error *err)
{
    if (is_ending(node)) {
        return STEP_END;
    }
    if (st == ST_LOG_LOST || status_is_damage(st)) {
        log_error(node->log, LOG_ERROR, err, "looking at the data directory");
        return STEP_REJOIN;
    }
    if (st != ST_DISK_FULL && !node->has_served) {
        return node_fail(node, err);
    }
    log_error(node->log, LOG_ERROR, err, "copying the data");
    return STEP_REOPEN_LOG;
}

/* ---- the whole ---- */

static void on_removed(void *node)
{
    node_note_removal(node);
}

Status node_open_peers(ClusterNode *node, Error *err)
{
    PeerTerm terms[PEER_TERMS_MAX];
    const unsigned term_count = join_terms(node->format.stored, terms);
    const PeersConfig config = {.budget = &node->budget,
                                .log = node->log,
                                .identity = &node->identity,
                                .address = node->options.address,
                                .listen_address = listen_address(node),
                                .terms = terms,
                                .term_count = term_count,
                                .vfs = node->vfs,
                                .host = node->options.host,
                                .silence_us = node_setting(node, SETTING_cluster_election_timeout),
                                .on_removed = on_removed,
                                .arg = node,
                                .hub = node->entry != NULL ? replica_entry_hub(node->entry) : NULL,
                                .tenant = node->entry != NULL ? replica_entry_tenant(node->entry) : 0};
    return peers_open(&config, err, &node->peers);
}

static NodeStep run_replicas(Ctx *cx, ClusterNode *node)
{
    NodeStep step = STEP_GO_ON;
    while (step != STEP_REJOIN && step != STEP_END) {
        err_clear(cx->err);
        const Status st = have_data(cx, node, step == STEP_BASE_COPY);
        step = st == ST_OK ? node_run_replica(node) : after_failed_copy(node, st, cx->err);
        if (step == STEP_REOPEN_LOG) {
            pause_after_failure(node);
            step = is_ending(node) ? STEP_END : step;
        }
    }
    return step;
}

static void announce_id(ClusterNode *node)
{
    char cluster[PEER_CLUSTER_TEXT_BYTES];
    if (node_is_further(node)) {
        log_line(node->log, LOG_NOTICE, "this replica is node %" PRIu64 " of its group", node->identity.node);
        return;
    }
    peer_cluster_text(&node->identity, cluster);
    log_line(node->log, LOG_NOTICE, "node %" PRIu64 " of cluster %s, at %s", node->identity.node, cluster,
             node->options.address);
    if (node->groups != NULL) {
        groups_know_nodes(node->groups, &node->identity);
    }
}

static NodeStep run_member(Ctx *cx, ClusterNode *node)
{
    if (when_there_is_room(cx, node, obtain_id) != ST_OK || node_open_peers(node, cx->err) != ST_OK) {
        return node_fail(node, cx->err);
    }
    atomic_store(&node->id, node->identity.node);
    announce_id(node);
    const NodeStep step = run_replicas(cx, node);
    peers_close(node->peers);
    node->peers = NULL;
    err_clear(cx->err);
    return step == STEP_REJOIN && give_up_id(cx, node) != ST_OK ? node_fail(node, cx->err) : step;
}

void node_run(ClusterNode *node)
{
    Error err;
    Ctx cx;
    do {
        err_clear(&err);
        node_context(node, &err, &cx);
    } while (run_member(&cx, node) == STEP_REJOIN);
    if (!atomic_load(&node->is_removed) || node_is_further(node)) { /* The supervisor deletes such a replica. */
        return;
    }
    err_clear(&err);
    if (node_write_mark(node, cluster_node_id(node), true, &err) != ST_OK) {
        log_error(node->log, LOG_WARNING, &err, "noting the removal of this node");
    }
    err_clear(&node->failure);
    (void)!node_refuse_removed(node, ST_ADMIN_SHUTDOWN, &node->failure);
}
