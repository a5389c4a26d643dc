/*
 * session/replica/upgrade.c: upgrading the catalog of a running replica (see session/engine/format.h).
 */
#include "catalog/shard/groups.h"
#include "catalog/upgrade/upgrade.h"
#include "session/engine/format.h"
#include "session/engine/part.h"
#include "session/invalidation.h"
#include "session/replica/replica_int.h"
#include "session/transaction/two_phase.h"
#include "txn/losers/losers.h"

enum { ARENA_BYTES = 4096, LOCK_WAIT_US = 1000 * 1000 };

int engine_active_format(const Engine *e)
{
    return catalog_active_format(e->catalog);
}

bool engine_needs_upgrade(const Engine *e)
{
    return catalog_needs_upgrade(e->catalog);
}

Status engine_follow_format(Engine *e, Error *err)
{
    Ctx cx;
    Arena arena;
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    const Status st = catalog_follow_format(&cx, e->catalog);
    arena_done(&arena);
    return st;
}

/* Takes the lock that blocks DDL. All DDL queues behind a wait for this lock, so the wait is kept short. */
static Status keep_definitions_out(Ctx *cx, CatView *v)
{
    const LockTag members = catalog_members_tag();
    const Status st = lock_acquire(cx, txn_lock_owner(v->txn), &members, LOCK_EXCLUSIVE, LOCK_WAIT, LOCK_WAIT_US);
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(cx->err);
    (void)err_set(cx->err, st, "a transaction that has run a definition or changed a reference table is in the way");
    err_hint(cx->err, "The upgrade is tried again. If the transaction is prepared, commit it or roll it back.");
    return st;
}

/*
 * Upgrades the catalog. The upgrade has transactions of its own. This one holds the lock, and tells all sessions that
 * their plans are outdated.
 */
static Status upgrade_and_announce(void *engine, Ctx *cx, CatView *v)
{
    Engine *e = engine;
    TRY(keep_definitions_out(cx, v));
    TRY(catalog_upgrade(cx, e->catalog));
    TRY(parts_step(cx, e, STEP_UPGRADE));
    engine_announce_definitions(e, DID_DEFINE);
    atomic_fetch_add(&e->type_changes, 1);
    TRY(txn_assign_id(cx, v->txn));
    return replica_note_announcement(cx, v->txn, DID_DEFINE | DID_CHANGE_TYPES);
}

Status engine_upgrade(Engine *e, _Atomic uint32_t *intr, Error *err)
{
    Ctx cx;
    Lsn gate = LSN_NONE;
    ASSERT(e->replica != NULL && !engine_follows(e));
    ctx_init(&cx, err, &e->budget, NULL);
    cx.intr = intr;
    TRY(txn_wait_losers(&cx, e->txns));
    TRY(engine_transact(&cx, e, upgrade_and_announce, e, &gate));
    wal_request(engine_store(e), gate);
    return ST_OK;
}
