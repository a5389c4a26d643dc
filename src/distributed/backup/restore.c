/*
 * distributed/backup/restore.c: the further groups in a restore: their targets, and waiting until home has all shards.
 *
 * They run in the restoring process, as those of debug_groups do. There is one node, so the partition manager drains and retires
 * them by itself, once their transactions in doubt have been resolved.
 */
#include "distributed/backup/backup_int.h"
#include "distributed/commit/commit.h"
#include "distributed/link/hooks.h"
#include "distributed/move/partitioner.h"
#include "storage/archive/upkeep.h"

enum {
    LOOK_EVERY_US = 50 * 1000,
    /* Without progress: a prepared transaction of a user can keep a shard where it is. */
    PATIENCE_US = 60 * 1000 * 1000,
    PROGRESS_BYTES = 1 << 20, /* of log; the notes of a job that fails are far less */
};

/* ---- one group ---- */

Status restore_refuse_new_group(Error *err, GroupId group)
{
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED,
                              "the cluster had group %u at the target, which is not in the backup", group);
    err_hint(err, "Restore a backup that was taken after the group was added, or choose an earlier target.");
    return st;
}

static Status take_keyring(Ctx *cx, Vfs *archive, const char *directory)
{
    BackupLabel label = {0};
    Vfs *copy = NULL;
    TRY(vfs_open_dir(cx->budget, directory, false, cx->err, &copy));
    Status st = backup_label_read(cx, copy, &label);
    st = st == ST_OK ? archive_take_keyring(cx, archive, label.history, &label, copy) : st;
    vfs_free(copy);
    return st;
}

/* K5 */
Status restore_prepare_group(Ctx *cx, const Restore *home, GroupId group, const char *directory, Restore *out_restore)
{
    Restore r = {.target = RESTORE_TO_END, .commit_time = home->commit_time, .commit_ts = home->commit_ts};
    if (home->archive == NULL) {
        *out_restore = r;
        return ST_OK;
    }
    ASSERT(home->target == RESTORE_TO_TIME || home->target == RESTORE_BEFORE_XID);
    if (home->finds_only) {
        r = *home;
    } else {
        r.target = RESTORE_TO_TIME;
        r.wants_all = home->wants_all;
        r.time_us = home->target == RESTORE_TO_TIME ? home->time_us : home->first_left_out.time_us;
        r.before_ts = home->target == RESTORE_TO_TIME ? home->before_ts : home->first_left_out.ts;
    }
    TRY(archive_open_group(cx, home->archive, group, &r.archive));
    const Status st = take_keyring(cx, r.archive, directory);
    if (st != ST_OK) {
        vfs_free(r.archive);
        return st;
    }
    *out_restore = r;
    return ST_OK;
}

/* ---- gathering ---- */

static Status count_groups(void *out_count, Ctx *cx, CatView *v)
{
    CatGroup *groups = NULL;
    uint32_t n = 0, *count = out_count;
    TRY(catalog_groups(cx, v, &groups, &n));
    *count = 0;
    for (uint32_t i = 0; i < n; i++) {
        *count += groups[i].id != GROUP_HOME && groups[i].state != GROUP_RETIRED;
    }
    return ST_OK;
}

/* The further groups, and one for home's decisions: a single server would never delete them. */
static Status count_left(Ctx *cx, Engine *e, uint32_t *out_left)
{
    Lsn gate = LSN_NONE;
    uint32_t n_groups = 0;
    bool is_settled = false;
    TRY(engine_transact(cx, e, count_groups, &n_groups, &gate));
    TRY(wal_wait(cx, engine_store(e), gate));
    TRY(n_groups == 0 ? shard_is_settled(cx, e, GROUP_HOME, &is_settled) : ST_OK);
    *out_left = n_groups + !is_settled;
    return ST_OK;
}

typedef struct Gathering {
    uint32_t n_left;
    PartitionerTotals totals;
    uint64_t log_bytes;       /* when they last counted as progress */
    int64_t progress_us;      /* when there last was any */
    int64_t failing_since_us; /* the first failure since something has last moved; 0 = none */
} Gathering;

/* A growing log is progress, unless the move that wrote it fails. Otherwise its repetitions would count for ever. */
static void note_progress(Gathering *g, Engine *e, uint32_t n_left)
{
    const PartitionerTotals totals = partitioner_totals(e);
    const uint64_t log_bytes = local_groups_log_bytes(e); /* it falls when a group is deleted */
    const int64_t now_us = os_monotonic_us();
    const bool has_moved = n_left != g->n_left || totals.n_moved != g->totals.n_moved;
    if (has_moved || log_bytes < g->log_bytes || log_bytes - g->log_bytes >= PROGRESS_BYTES) {
        g->log_bytes = log_bytes;
        g->progress_us = now_us;
    }
    if (has_moved) {
        g->failing_since_us = 0;
    } else if (totals.n_failures != g->totals.n_failures) {
        if (g->failing_since_us == 0) {
            g->failing_since_us = now_us;
        }
        g->progress_us = g->failing_since_us;
    }
    g->n_left = n_left;
    g->totals = totals;
}

static Status await_moves(Ctx *cx, Engine *e, bool *out_is_whole)
{
    Gathering g = {.log_bytes = local_groups_log_bytes(e), .progress_us = os_monotonic_us()};
    TRY(count_left(cx, e, &g.n_left));
    while (g.n_left > 0 && os_monotonic_us() - g.progress_us < PATIENCE_US) {
        uint32_t n_left = 0;
        os_sleep_us(LOOK_EVERY_US);
        TRY(count_left(cx, e, &n_left));
        note_progress(&g, e, n_left);
    }
    *out_is_whole = g.n_left == 0;
    return ST_OK;
}

Status restore_further_members(Ctx *cx, Engine *e, GroupList *out_members)
{
    TRY(backup_read_members(cx, e, out_members));
    group_list_remove(out_members, GROUP_HOME);
    return ST_OK;
}

Status restore_gather_groups(Ctx *cx, Engine *e, bool *out_is_whole)
{
    GroupList members = {0};
    if (e->links != NULL) { /* it has opened all members */
        TRY(partitioner_start(e, cx->err));
        return await_moves(cx, e, out_is_whole);
    }
    TRY(restore_further_members(cx, e, &members));
    TRY(members.n > 0 ? restore_refuse_new_group(cx->err, members.v[0]) : ST_OK);
    *out_is_whole = true;
    return ST_OK;
}
