/*
 * lock/lock_waits.c: see lock_waits.h. A victim is noted in the manager and woken to search for deadlocks, where it finds the note.
 */
#include "lock/lock_waits.h"

#include <stdio.h>

#include "base/map.h"
#include "base/minmax.h"
#include "lock/lock_int.h"

bool lock_has_waits(LockManager *mgr, uint64_t newest)
{
    bool found = false;
    for (LockShard *s = mgr->shards; s < mgr->shards + LOCK_SHARDS && !found; s++) {
        mutex_lock(&s->mutex);
        for (const LockOwner *o = s->waiting; o != NULL && !found; o = o->note.next) {
            found = o->note.seq <= newest;
        }
        mutex_unlock(&s->mutex);
    }
    return found;
}

/* ---- the edges ---- */

typedef struct Waiting {
    const LockOwner *owner; /* not to be followed */
    int32_t pid;
    LockTag tag;
    uint64_t seq;
} Waiting;

typedef struct Graph {
    VEC(Waiting) waits;
    U64Map runners; /* transaction id -> pid */
    VEC(int32_t) blockers;
    bool failed;
} Graph;

static void copy_shard(LockShard *s, uint64_t newest, Graph *g)
{
    mutex_lock(&s->mutex);
    for (const LockOwner *o = s->owners; o != NULL && !g->failed; o = o->registry_next) {
        const uint64_t txn = atomic_load_explicit(&o->txn, memory_order_relaxed); /* relaxed: a moment's value */
        const Waiting w = {o, o->pid, o->note.tag, o->note.seq};
        g->failed = (txn != 0 && !u64map_put(&g->runners, txn, (uint32_t)o->pid)) ||
                    (o->note.listed && w.seq <= newest && !VEC_PUSH(&g->waits, w));
    }
    mutex_unlock(&s->mutex);
}

static void add_blocker(void *arg, const LockOwner *waiter, const LockOwner *blocker, bool queued)
{
    Graph *g = arg;
    (void)waiter;
    (void)queued;
    g->failed |= !VEC_PUSH(&g->blockers, blocker->pid);
}

static void find_blockers(LockManager *mgr, const Waiting *w, Graph *g)
{
    uint64_t pid;
    g->blockers.n = 0;
    if (w->tag.kind != LOCK_KIND_TRANSACTION) {
        (void)lock_each_blocker(mgr, w->owner, w->seq, &w->tag, add_blocker, g);
    } else if (u64map_get(&g->runners, w->tag.field[0], &pid) &&
               lock_txn_is_queued(mgr, (TxnId){w->tag.field[0]}, w->seq)) {
        g->failed |= !VEC_PUSH(&g->blockers, (int32_t)pid);
    }
}

Status lock_each_wait(Ctx *cx, LockManager *mgr, uint64_t newest, Status (*fn)(void *arg, const LockWaitEdge *edge),
                      void *arg)
{
    Graph g = {.waits = {.budget = cx->budget}, .blockers = {.budget = cx->budget}};
    Status st = ST_OK;
    u64map_init(&g.runners, cx->budget);
    for (size_t i = 0; i < LOCK_SHARDS; i++) {
        copy_shard(&mgr->shards[i], newest, &g);
    }
    for (size_t i = 0; i < g.waits.n && st == ST_OK && !g.failed; i++) {
        const Waiting *w = &g.waits.v[i];
        find_blockers(mgr, w, &g);
        for (size_t k = 0; k < g.blockers.n && st == ST_OK; k++) {
            st = fn(arg, &(LockWaitEdge){w->pid, g.blockers.v[k], w->seq});
        }
    }
    u64map_done(&g.runners);
    VEC_DONE(&g.blockers);
    VEC_DONE(&g.waits);
    return st == ST_OK && g.failed ? ctx_nomem(cx, sizeof(Waiting)) : st;
}

/* ---- victims ---- */

void lock_cancel_wait(LockManager *mgr, int32_t pid, uint64_t wait, Str detail)
{
    mutex_lock(&mgr->graph);
    for (LockShard *s = mgr->shards; s < mgr->shards + LOCK_SHARDS; s++) {
        mutex_lock(&s->mutex);
        for (LockOwner *o = s->waiting; o != NULL; o = o->note.next) {
            if (o->pid == pid && o->note.seq == wait) {
                LockVictim *victim = &mgr->victims[mgr->n_victims++ % LOCK_VICTIMS];
                victim->seq = wait;
                (void)snprintf(victim->detail, sizeof victim->detail, "%.*s", (int)MIN(detail.len, LOCK_DETAIL_BYTES),
                               detail.p);
                atomic_store(&o->moved, true);
                lock_owner_wake(o);
            }
        }
        mutex_unlock(&s->mutex);
    }
    mutex_unlock(&mgr->graph);
}

Status lock_leave_if_victim(Ctx *cx, LockOwner *owner)
{
    LockManager *mgr = owner->mgr;
    LockVictim victim = {.seq = 0};
    mutex_lock(&mgr->graph);
    for (const LockVictim *v = mgr->victims; v < mgr->victims + LOCK_VICTIMS; v++) {
        if (v->seq == owner->note.seq) {
            victim = *v;
        }
    }
    mutex_unlock(&mgr->graph);
    if (victim.seq == 0 || !lock_leave(owner)) {
        return ST_OK;
    }
    lock_count_event(&mgr->deadlocks);
    const Status st = err_set(cx->err, ST_DEADLOCK_DETECTED, NULL);
    err_detail(cx->err, "%s", victim.detail);
    return st;
}
