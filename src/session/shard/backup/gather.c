/*
 * session/shard/backup/gather.c: a restore waits until home has all shards (see backup.h).
 *
 * The further groups of the backup run in the restoring process, as those of debug_groups do. There is one node, so the partition
 * manager drains and retires them by itself, once their transactions in doubt have been resolved.
 */
#include "session/shard/backup/backup_int.h"

enum {
    LOOK_EVERY_US = 50 * 1000,
    PATIENCE_US =
        60 * 1000 * 1000,     /* without progress: a prepared transaction of a user can keep a shard where it is */
    PROGRESS_BYTES = 1 << 20, /* of home's log; the notes of a job that fails are far less */
};

static Status read_members(void *out_members, Ctx *cx, CatView *v)
{
    return catalog_member_groups(cx, v, out_members);
}

static Status count_members(Ctx *cx, Engine *e, GroupList *out_members)
{
    Lsn gate = LSN_NONE;
    TRY(engine_transact(cx, e, read_members, out_members, &gate));
    return wal_wait(cx, engine_store(e), gate);
}

static Status require_all(Ctx *cx, Engine *e, const GroupList *members)
{
    for (uint32_t i = 1; i < members->n; i++) {
        if (e->links == NULL) {
            const Status st =
                err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                        "the cluster had group %u at the target, which is not in the backup", members->v[i]);
            err_hint(cx->err, "Restore to an earlier target, or restore a later backup to its end.");
            return st;
        }
        if (!e->links->is_replicated(e->links->arg, members->v[i])) {
            return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u of the backup cannot be recovered",
                           members->v[i]);
        }
    }
    return ST_OK;
}

Status restore_gather_groups(Ctx *cx, Engine *e, bool *out_is_whole)
{
    Store *store = engine_store(e);
    GroupList members = {0};
    TRY(count_members(cx, e, &members));
    TRY(require_all(cx, e, &members));
    Lsn seen = wal_end(store);
    for (int64_t seen_us = os_monotonic_us(); members.n > 1 && os_monotonic_us() - seen_us < PATIENCE_US;) {
        const uint32_t n_before = members.n;
        os_sleep_us(LOOK_EVERY_US);
        TRY(count_members(cx, e, &members));
        if (members.n != n_before || wal_end(store).v - seen.v >= PROGRESS_BYTES) {
            seen = wal_end(store);
            seen_us = os_monotonic_us();
        }
    }
    *out_is_whole = members.n == 1;
    return ST_OK;
}
