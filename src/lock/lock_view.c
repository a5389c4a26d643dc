/*
 * lock/lock_view.c: what pg_locks and pg_blocking_pids show. Everything is copied under one mutex at a time and handed
 * out with none held, so a callback may allocate, lock and fail as it likes.
 */
#include <stdlib.h>

#include "base/map.h"
#include "lock/give_way.h"
#include "lock/lock_int.h"

typedef VEC(LockInfo) InfoVec;

static TxnId txn_of(const LockOwner *o)
{
    return (TxnId){atomic_load_explicit(&o->txn, memory_order_relaxed)}; /* relaxed: a moment's value */
}

static LockInfo held_info(const LockOwner *o, LockTag tag, LockMode mode)
{
    uint64_t virtual_txn = atomic_load_explicit(&o->virtual_txn, memory_order_relaxed); /* relaxed: as above */
    return (LockInfo){.tag = tag,
                      .mode = mode,
                      .granted = true,
                      .pid = o->pid,
                      .owner_serial = o->serial,
                      .virtual_txn = virtual_txn,
                      .txn = txn_of(o)};
}

static LockInfo wait_info(const LockOwner *o)
{
    LockInfo info = held_info(o, o->wait.tag, o->wait.mode);
    info.granted = false;
    info.since_wall_us = o->wait.since_wall_us;
    return info;
}

static LockInfo fast_info(const LockOwner *o, LockTag tag, LockMode mode)
{
    LockInfo info = held_info(o, tag, mode);
    info.fast_path = true;
    return info;
}

static bool copy_lock(const Lock *lock, InfoVec *infos)
{
    for (const LockHold *h = lock->holds; h != NULL; h = h->lock_next) {
        if (!VEC_PUSH(infos, held_info(h->owner, h->tag, h->mode))) {
            return false;
        }
    }
    for (const LockOwner *o = lock->first; o != NULL; o = o->wait.next) {
        if (!VEC_PUSH(infos, wait_info(o))) {
            return false;
        }
    }
    return lock->watcher == NULL || VEC_PUSH(infos, wait_info(lock->watcher));
}

static bool copy_partition(LockPartition *p, InfoVec *infos)
{
    bool ok = true;
    mutex_lock(&p->mutex);
    for (size_t i = 0; i < p->bucket_count && ok; i++) {
        for (const Lock *lock = p->buckets[i]; lock != NULL && ok; lock = lock->chain) {
            ok = copy_lock(lock, infos);
        }
    }
    mutex_unlock(&p->mutex);
    return ok;
}

static bool copy_txn_waiters(LockManager *mgr, LockTxnBucket *b, InfoVec *infos)
{
    LockPartition *p = lock_txn_partition(mgr, b);
    bool ok = true;
    mutex_lock(&p->mutex);
    for (const LockOwner *o = b->first; o != NULL && ok; o = o->wait.next) {
        ok = VEC_PUSH(infos, wait_info(o));
    }
    mutex_unlock(&p->mutex);
    return ok;
}

static bool copy_fast_hold(const LockOwner *o, const LockFastCopy *hold, InfoVec *infos)
{
    bool ok = true;
    for (uint32_t i = 0; ok && i < (hold->set != NULL ? hold->set->n : 1); i++) {
        ok = VEC_PUSH(infos, fast_info(o, hold->set != NULL ? lock_set_tag(hold->set, i) : hold->tag, hold->mode));
    }
    return ok;
}

/* What is recorded with the owner alone. */
static bool copy_owner(LockOwner *o, InfoVec *infos, bool *io_has_sets)
{
    bool ok = true;
    LockFastCopy holds[LOCK_FAST_HOLDS];
    for (unsigned i = lock_fast_copy(o, holds); i-- > 0;) {
        ok = ok && copy_fast_hold(o, &holds[i], infos);
        *io_has_sets |= holds[i].set != NULL;
        lock_set_free(holds[i].set);
    }
    LockInfo running = fast_info(o, (LockTag){LOCK_KIND_VIRTUAL, {o->serial}}, LOCK_EXCLUSIVE);
    running.tag.field[1] = running.virtual_txn;
    if (!ok || (running.virtual_txn != 0 && !o->is_secondary && !VEC_PUSH(infos, running))) {
        return false;
    }
    TxnId txn = txn_of(o);
    return txn.v == 0 || VEC_PUSH(infos, held_info(o, lock_tag_txn(txn), LOCK_EXCLUSIVE));
}

static bool copy_shard(LockShard *s, InfoVec *infos, bool *io_has_sets)
{
    bool ok = true;
    mutex_lock(&s->mutex);
    for (LockOwner *o = s->owners; o != NULL && ok; o = o->registry_next) {
        ok = copy_owner(o, infos, io_has_sets);
    }
    mutex_unlock(&s->mutex);
    return ok;
}

static int by_owner_and_lock(const void *a, const void *b)
{
    uint64_t keys[2][7];
    for (int i = 0; i < 2; i++) {
        const LockInfo *x = i == 0 ? a : b;
        const uint64_t key[] = {x->owner_serial, x->tag.kind, x->tag.field[0], x->tag.field[1], x->tag.field[2], x->mode, x->granted};
        memcpy(keys[i], key, sizeof key);
    }
    return memcmp(keys[0], keys[1], sizeof keys[0]);
}

/* An owner may hold a table by several sets, and by itself too. */
static void drop_repeated(InfoVec *infos)
{
    size_t n = 0;
    qsort(infos->v, infos->n, sizeof *infos->v, by_owner_and_lock);
    for (size_t i = 0; i < infos->n; i++) {
        if (n > 0 && by_owner_and_lock(&infos->v[n - 1], &infos->v[i]) == 0) {
            infos->v[n - 1].fast_path &= infos->v[i].fast_path;
        } else {
            infos->v[n++] = infos->v[i];
        }
    }
    infos->n = n;
}

/* Owners come first: holds move from there to the partitions and never back, so none is missed. */
static bool copy_all(LockManager *mgr, InfoVec *infos)
{
    bool has_sets = false;
    for (size_t i = 0; i < LOCK_SHARDS; i++) {
        if (!copy_shard(&mgr->shards[i], infos, &has_sets)) {
            return false;
        }
    }
    for (size_t i = 0; i < LOCK_PARTITIONS; i++) {
        if (!copy_partition(&mgr->partitions[i], infos)) {
            return false;
        }
    }
    for (size_t i = 0; i < LOCK_TXN_BUCKETS; i++) {
        LockTxnBucket *b = &mgr->txn_buckets[i];
        /* Relaxed: a waiter that is just coming may be missed. */
        if (atomic_load_explicit(&b->waiters, memory_order_relaxed) > 0 && !copy_txn_waiters(mgr, b, infos)) {
            return false;
        }
    }
    if (has_sets) {
        drop_repeated(infos);
    }
    return true;
}

bool lock_is_wanted(LockManager *mgr, const LockTag *tag)
{
    uint64_t hash = lock_tag_hash(tag);
    LockPartition *p = lock_partition(mgr, hash);
    mutex_lock(&p->mutex);
    const Lock *lock = lock_find_locked(p, tag, hash);
    bool wanted = lock != NULL && lock->first != NULL;
    mutex_unlock(&p->mutex);
    return wanted;
}

STATUS lock_each(Ctx *cx, LockManager *mgr, void (*fn)(void *arg, const LockInfo *info), void *arg)
{
    InfoVec infos = {.budget = cx->budget};
    Status st = ST_OK;
    if (copy_all(mgr, &infos)) {
        for (size_t i = 0; i < infos.n; i++) {
            fn(arg, &infos.v[i]);
        }
    } else {
        st = ctx_nomem(cx, (infos.n + 1) * sizeof *infos.v);
    }
    VEC_DONE(&infos);
    return st;
}

/* ---- who blocks whom ---- */

typedef struct Wanted {
    LockPids *holders, *queue;
    U64Map listed; /* the same pids: an owner can be in the way with several modes */
    bool failed;
} Wanted;

static void add_pid(void *arg, const LockOwner *waiter, const LockOwner *blocker, bool queued)
{
    Wanted *w = arg;
    (void)waiter;
    uint64_t key = (uint32_t)blocker->pid, unused;
    if (!u64map_get(&w->listed, key, &unused)) {
        w->failed |= !u64map_put(&w->listed, key, 0) || !VEC_PUSH(queued ? w->queue : w->holders, blocker->pid);
    }
}

/* Copies the wait of one owner of that pid: *out_waiter is not to be followed. */
static bool find_wait(LockManager *mgr, int32_t pid, const LockOwner **out_waiter, LockWaitNote *out_note)
{
    for (size_t i = 0; i < LOCK_SHARDS; i++) {
        LockShard *s = &mgr->shards[i];
        mutex_lock(&s->mutex);
        const LockOwner *o = s->waiting;
        while (o != NULL && o->pid != pid) {
            o = o->note.next;
        }
        if (o != NULL) {
            *out_waiter = o;
            *out_note = o->note;
        }
        mutex_unlock(&s->mutex);
        if (o != NULL) {
            return true;
        }
    }
    return false;
}

static void add_runner(LockManager *mgr, uint64_t txn, Wanted *w)
{
    for (size_t i = 0; i < LOCK_SHARDS; i++) {
        LockShard *s = &mgr->shards[i];
        mutex_lock(&s->mutex);
        for (const LockOwner *o = s->owners; o != NULL; o = o->registry_next) {
            if (txn_of(o).v == txn) {
                w->failed |= !VEC_PUSH(w->holders, o->pid);
            }
        }
        mutex_unlock(&s->mutex);
    }
}

bool lock_who_blocks(LockManager *mgr, int32_t pid, LockPids *holders, LockPids *queue)
{
    const LockOwner *waiter;
    LockWaitNote note;
    Wanted w = {.holders = holders, .queue = queue};
    if (!find_wait(mgr, pid, &waiter, &note)) {
        return true;
    }
    u64map_init(&w.listed, holders->budget);
    /* The note outlasts the wait until the waiter runs again: only its queue says whether it is still blocked. */
    if (note.tag.kind != LOCK_KIND_TRANSACTION) {
        lock_each_blocker(mgr, waiter, note.seq, &note.tag, add_pid, &w);
    } else if (lock_txn_is_queued(mgr, (TxnId){note.tag.field[0]}, note.seq)) {
        add_runner(mgr, note.tag.field[0], &w);
    }
    u64map_done(&w.listed);
    return !w.failed;
}

STATUS lock_blockers(Ctx *cx, LockManager *mgr, int32_t pid, void (*fn)(void *arg, int32_t blocker_pid), void *arg)
{
    LockPids pids = {.budget = cx->budget};
    const Status st = lock_who_blocks(mgr, pid, &pids, &pids) ? ST_OK : ctx_nomem(cx, (pids.n + 1) * sizeof *pids.v);
    for (size_t i = 0; st == ST_OK && i < pids.n; i++) {
        fn(arg, pids.v[i]);
    }
    VEC_DONE(&pids);
    return st;
}
