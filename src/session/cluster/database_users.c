/*
 * session/cluster/database_users.c: see database_users.h.
 *
 * A request to a follower has three numbers, as in replica/offload_format.h: the database, an LSN, and the patience.
 */
#include "session/cluster/database_users.h"

#include "catalog/shard/database_owner.h"
#include "session/core.h"
#include "session/replica/engine_cluster.h"
#include "session/replica/offload.h"
#include "session/replica/offload_format.h"
#include "session/replica/replica.h"
#include "session/worker.h"

enum { POLL_US = 2 * 1000, REPLAY_WAIT_US = 1000 * 1000 };

/* ---- in one engine ---- */

/* A user is a lock owner together with the number of its present hold, which LockInfo has as `virtual_txn`. */
typedef struct Users {
    Oid database;
    U64Map first; /* serial of the owner -> that number, at the first look */
    bool is_first_look, has_failed;
    uint32_t n_left;
} Users;

static void note_user(void *users, const LockInfo *info)
{
    Users *u = users;
    uint64_t hold = 0;
    if (!info->granted || !catalog_is_ownership_tag(&info->tag) || info->tag.field[0] != u->database) {
        return;
    }
    if (u->is_first_look) {
        u->has_failed |= !u64map_put(&u->first, info->owner_serial, info->virtual_txn);
    }
    u->n_left += u64map_get(&u->first, info->owner_serial, &hold) && hold == info->virtual_txn;
}

static Status watch_users(Ctx *cx, Engine *e, Users *users, int64_t patience_us)
{
    const int64_t until_us = os_monotonic_us() + patience_us;
    for (users->is_first_look = true;; users->is_first_look = false) {
        users->n_left = 0;
        TRY(lock_each(cx, txn_locks(e->txns), note_user, users));
        if (users->has_failed) {
            return ctx_nomem(cx, sizeof(uint64_t));
        }
        TRY(ctx_poll(cx));
        if (users->n_left == 0 || os_monotonic_us() >= until_us) {
            return ST_OK;
        }
        ctx_wait_begin(cx, WAIT_SLEEP);
        os_sleep_us(POLL_US + patience_us / 100);
        ctx_wait_end(cx);
    }
}

Status database_users_outwait(Ctx *cx, Engine *e, Oid database, int64_t patience_us, bool *out_have_ended)
{
    Users users = {.database = database};
    ASSERT(patience_us >= 0);
    u64map_init(&users.first, cx->budget);
    const Status st = watch_users(cx, e, &users, patience_us);
    u64map_done(&users.first);
    TRY(st);
    *out_have_ended = users.n_left == 0;
    return ST_OK;
}

/* ---- on followers ---- */

Status database_users_outwait_on_followers(Ctx *cx, Engine *e, Oid database, int64_t patience_us, bool *out_have_ended)
{
    const EngineCluster *cluster = e->cluster;
    if (cluster == NULL || cluster->route == NULL) {
        *out_have_ended = true;
        return ST_OK;
    }
    const Lsn lsn = wal_end(engine_store(e));
    const uint64_t request[] = {database, lsn.v, (uint64_t)patience_us};
    TRY(engine_await_log(cx, e, lsn));
    return cluster->route->ask_for_users(cluster->route_arg, cx, (Str){(const char *)request, sizeof request},
                                         REPLAY_WAIT_US + patience_us, out_have_ended);
}

Status database_users_serve(Ctx *cx, Engine *e, Str request, bool *out_have_ended)
{
    OffloadReader r = {.left = request};
    const uint64_t database = offload_take_number(&r);
    const Lsn lsn = {offload_take_number(&r)};
    const uint64_t patience_us = offload_take_number(&r);
    if (r.is_broken || database > UINT32_MAX || patience_us > INT32_MAX) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid request to wait for the users of a database");
    }
    const Status st = engine_wait_replayed(cx, e, lsn, REPLAY_WAIT_US);
    if (st == ST_WOULD_BLOCK) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node does not follow the leader closely");
    }
    TRY(st);
    return database_users_outwait(cx, e, (Oid)database, (int64_t)patience_us, out_have_ended);
}
