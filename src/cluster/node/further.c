/*
 * cluster/node/further.c: what a replica tells its replica entry (cluster/groups), and how the replica of a further group gets its id.
 */
#include <inttypes.h>

#include "base/try.h"
#include "cluster/node/node_int.h"

/* An id may have been added and removed while this node heard nothing, and is then refused for ever. */
enum { DRAW_AGAIN_US = 10 * 1000 * 1000, LOOK_EVERY_US = 20 * 1000 };

void node_tell_entry(ClusterNode *node, const RaftStatus *status)
{
    ReplicaStatus *own = &node->status;
    if (node->entry == NULL) {
        return;
    }
    if (own->id != cluster_node_id(node)) {
        *own = (ReplicaStatus){.id = cluster_node_id(node)};
    }
    own->phase = cluster_node_phase(node);
    own->hangs = status != NULL && (monitor_findings(node) & NODE_HANGS) != 0;
    own->is_new = node->mark.id != own->id;
    own->leads = status != NULL && own->phase == NODE_LEADING && status->state.role == RAFT_LEADER;
    own->replayed = status != NULL ? node->watch.report.replayed : LSN_NONE;
    if (status != NULL) {
        const KeyringStatus keys = keyring_status(entry_log_keyring(node->entry_log));
        const bool has_same_members =
            own->member_count == status->count && own->members_index == status->state.members_index;
        own->flags = monitor_published_flags(node);
        own->term = status->state.term;
        own->flushed = status->state.flushed;
        own->key_id = keys.key_id;
        own->cipher = keys.cipher;
        own->is_converting = keys.state == ENCRYPTION_CONVERTING;
        own->members_index = status->state.members_index;
        own->member_count = status->count;
        for (uint32_t i = 0; i < status->count; i++) {
            const RaftMember *m = &status->at[i].member;
            const NodeKey key =
                has_same_members && own->members[i].id == m->id ? own->members[i].node : node_key(m->address);
            own->members[i] = (StatusMember){m->id, key, m->voter, m->id == own->id || status->at[i].caught_up};
        }
    }
    replica_entry_tell(node->entry, own);
}

bool cluster_node_is_vacating(const ClusterNode *node)
{
    return node->entry != NULL && replica_entry_is_vacating(node->entry);
}

void node_fill_table(ClusterNode *node)
{
    node->table = (EngineCluster){.node_id = cluster_node_id(node)};
    if (node->entry != NULL) {
        replica_entry_fill_table(node->entry, &node->table);
    }
}

Vfs *node_settings_vfs(const ClusterNode *node)
{
    return node->table.node_vfs != NULL ? node->table.node_vfs : node->vfs;
}

/* The id is stored only when the group has added it, so the former data stay until then (N3). */
Status node_await_admission(Ctx *cx, ClusterNode *node)
{
    PeerIdentity next = {0};
    uint64_t members_index = 0;
    for (int64_t draw_us = 0;
         next.node == 0 || !replica_entry_is_admitted(node->entry, next.node, &next, &members_index);) {
        const uint32_t seen = atomic_load(&node->events);
        TRY(ctx_poll(cx));
        if (os_monotonic_us() >= draw_us) {
            draw_us = os_monotonic_us() + DRAW_AGAIN_US;
            next.node = replica_entry_draw_id(node->entry);
            atomic_store(&node->id, next.node);
            node_tell_entry(node, NULL);
        }
        os_park(&node->events, seen, LOOK_EVERY_US);
    }
    TRY(identity_file_save(&node->identity_file, &next, cx->err));
    node->identity = next;
    node->status.members_index = members_index;
    log_line(node->log, LOG_NOTICE, "added to the group as node %" PRIu64, next.node);
    return ST_OK;
}
