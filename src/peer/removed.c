/*
 * peer/removed.c: the nodes that are refused for ever. Their file is a list of 64-bit ids.
 *
 * The acceptor writes it, so that the Raft thread does not wait for a sync. A removal that a crash loses is told again by the log.
 */
#include "base/try.h"
#include "peer/peer_int.h"
#include "peer/small_file.h"

enum { REMOVED_MAX = 64 * 1024 };

bool peers_is_removed(Peers *p, NodeId node)
{
    uint64_t unused = 0;
    mutex_lock(&p->mutex);
    const bool is_removed = u64map_get(&p->removed, node, &unused);
    mutex_unlock(&p->mutex);
    return is_removed;
}

static bool remove_locked(Peers *p, NodeId id)
{
    uint64_t unused = 0;
    if (u64map_get(&p->removed, id, &unused) || p->removed.count == REMOVED_MAX || !u64map_put(&p->removed, id, 0)) {
        return false;
    }
    Node *node = peers_find(p, id);
    if (node != NULL) {
        node->is_removed = true;
    }
    for (Worker *w = p->workers; w != NULL; w = w->next) {
        if (w->node == id) {
            atomic_fetch_or(&w->intr, INTR_TERMINATE);
        }
    }
    p->has_unsaved_removals = p->config.vfs != NULL;
    return true;
}

void peers_remove(Peers *p, NodeId node)
{
    if (node == p->identity.node || node == 0 || node == UINT64_MAX) {
        return;
    }
    mutex_lock(&p->mutex);
    const bool is_new = remove_locked(p, node);
    mutex_unlock(&p->mutex);
    if (is_new) {
        peers_tell_poller(p);
        p->endpoint->ops->wake_acceptor(p->endpoint);
    }
}

void peers_export_removed(Peers *p, StrBuf *out)
{
    size_t cursor = 0;
    uint64_t id = 0, unused = 0;
    mutex_lock(&p->mutex);
    while (u64map_next(&p->removed, &cursor, &id, &unused)) {
        strbuf_append(out, &id, sizeof id);
    }
    mutex_unlock(&p->mutex);
}

void peers_import_removed(Peers *p, Str ids)
{
    for (size_t at = 0; at + sizeof(NodeId) <= ids.len; at += sizeof(NodeId)) {
        peers_remove(p, load_u64(ids.p + at));
    }
}

/* The list is a second safeguard: Raft ignores a node that is no member. So a damaged file does not stop the node. */
Status peers_load_removed(Peers *p, Error *err)
{
    const size_t room = REMOVED_MAX * sizeof(NodeId);
    bool exists = false;
    size_t len = 0;
    TRY(p->config.vfs != NULL ? vfs_exists(p->config.vfs, PEER_REMOVED_FILE, err, &exists) : ST_OK);
    if (!exists) {
        return ST_OK;
    }
    char *ids = mem_alloc(p->config.budget, room);
    Status st = ids != NULL ? peer_file_read(p->config.vfs, PEER_REMOVED_FILE, room, err, ids, &len)
                            : err_set(err, ST_OUT_OF_MEMORY, NULL);
    if (st == ST_OK) {
        peers_import_removed(p, (Str){ids, len});
        p->has_unsaved_removals = false;
    } else if (st == ST_CORRUPTED) {
        log_error(p->config.log, LOG_WARNING, err, "the list of removed nodes is lost");
        err_clear(err);
        st = ST_OK;
    }
    mem_free(p->config.budget, ids, ids != NULL ? room : 0);
    return st;
}

bool peers_save_removed(Peers *p)
{
    StrBuf ids;
    Error err;
    err_clear(&err);
    strbuf_init(&ids, p->config.budget);
    peers_export_removed(p, &ids);
    const Status st = ids.failed ? err_set(&err, ST_OUT_OF_MEMORY, NULL)
                                 : peer_file_write(p->config.vfs, PEER_REMOVED_FILE, strbuf_str(&ids), &err);
    strbuf_done(&ids);
    if (st != ST_OK) {
        peers_complain(p, LOG_WARNING, &err, "could not save the list of removed nodes");
    }
    return st == ST_OK;
}
