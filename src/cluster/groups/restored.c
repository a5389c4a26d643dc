/*
 * cluster/groups/restored.c: a further group that was restored on a machine of its own, and comes with a node that joins.
 *
 * Two replicas that founded the same group would both take writes. So such a replica is in its node's status from the
 * start, and founds its group only when all members of home are up and none of them reports one (G6). Of two that race,
 * each sees the other.
 */
#include <inttypes.h>

#include "backup/groups.h"
#include "base/try.h"
#include "cluster/groups/groups_int.h"
#include "storage/archive/history.h"
#include "storage/archive/side_file.h"

void groups_note_history(Groups *g, uint64_t history)
{
    atomic_store(&g->home_history, history);
}

static Status read_history(Ctx *cx, Groups *g, StrBuf *text, HistoryId *out_history)
{
    TRY(side_file_read(cx, g->vfs, RESTORED_GROUP_FILE, text));
    return history_id_parse(strbuf_str(text), out_history)
               ? ST_OK
               : err_set(cx->err, ST_CORRUPTED, "file \"%s\" is damaged; restore the group again", RESTORED_GROUP_FILE);
}

Status restored_recognize(ReplicaEntry *entry, Error *err)
{
    Groups *g = entry->groups;
    HistoryId history = {0};
    bool is_restored = false;
    StrBuf text;
    Ctx cx;
    TRY(vfs_exists(g->vfs, RESTORED_GROUP_FILE, err, &is_restored));
    ctx_init(&cx, err, g->budget, NULL);
    strbuf_init(&text, g->budget);
    const Status st = is_restored ? read_history(&cx, g, &text, &history) : ST_OK;
    strbuf_done(&text);
    entry->restored_with = history.v;
    return st;
}

static Status find_rival_locked(const Groups *g, GroupId group, Error *err)
{
    const int64_t now_us = os_monotonic_us();
    uint32_t n_up = 0, n_members = 0;
    for (const Neighbour *n = g->neighbours + 1; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        if (n->id != 0 && node_status_replica(n->status, group) != NULL) {
            const Status st =
                err_set(err, ST_DUPLICATE_OBJECT, "node %" PRIu32 " has group %" PRIu32 " too", n->id, group);
            err_hint(err, "Restore each group on one machine only. Remove this node, or the other one.");
            return st;
        }
        n_members += n->id != 0;
        n_up += n->id != 0 && neighbour_is_up_locked(g, n, now_us);
    }
    return n_members > 0 && n_up == n_members ? ST_OK : ST_WOULD_BLOCK;
}

Status restored_admit(ReplicaEntry *entry, Error *err)
{
    Groups *g = entry->groups;
    const uint64_t history = atomic_load(&g->home_history);
    Ctx cx;
    if (history != entry->restored_with) {
        return history == 0
                   ? ST_WOULD_BLOCK
                   : err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                             "group %" PRIu32 " was restored with the --moment of another cluster", entry->group);
    }
    mutex_lock(&g->mutex);
    const Status st = find_rival_locked(g, entry->group, err);
    mutex_unlock(&g->mutex);
    TRY(st);
    ctx_init(&cx, err, g->budget, NULL);
    TRY(side_file_remove(&cx, g->vfs, RESTORED_GROUP_FILE));
    entry->restored_with = 0;
    return ST_OK;
}
