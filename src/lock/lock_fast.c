/*
 * lock/lock_fast.c: the fast path for weak table locks.
 *
 * Key idea, as in PostgreSQL (storage/lmgr/README, "Fast Path Locking"): the three modes that queries and DML take never
 * conflict with each other. While nobody holds or wants a strong mode, an owner records them in an array of its own and
 * writes no memory that other threads use. The first strong request closes the fast path for its table and moves all such
 * holds into the shared lock, so queues and the search for deadlocks never have to know about them.
 *
 * L9   A lock is closed exactly while a strong mode is granted or awaited; LockManager.closed counts the closed locks.
 * L10  No owner has a fast hold of a closed lock. The closer raises the count and then takes each owner's fast.lock; an
 *      owner reads the count under its fast.lock. So either the closer finds the hold, or the owner sees the count.
 */
#include "lock/lock_int.h"

static _Atomic uint32_t *closed_count(LockManager *mgr, uint64_t hash)
{
    return &mgr->closed[hash >> LOCK_CLOSED_SHIFT];
}

static void add_locked(LockFastPath *fast, LockHold *hold)
{
    ASSERT(fast->count < LOCK_FAST_HOLDS);
    hold->fast_index = fast->count;
    fast->holds[fast->count++] = hold;
}

static void remove_locked(LockFastPath *fast, LockHold *hold)
{
    ASSERT(fast->holds[hold->fast_index] == hold);
    LockHold *last = fast->holds[--fast->count];
    last->fast_index = hold->fast_index;
    fast->holds[last->fast_index] = last;
}

/* ---- the owner's side ---- */

/* Only an owner without a spare hold allocates one, so it never has more than LOCK_FAST_HOLDS + 1. */
static LockHold *take_spare(LockOwner *owner)
{
    LockHold *hold = owner->fast.spares;
    if (hold == NULL) {
        return mem_alloc(owner->mgr->budget, sizeof *hold);
    }
    owner->fast.spares = hold->chain;
    return hold;
}

static void keep_spare(LockOwner *owner, LockHold *hold)
{
    hold->chain = owner->fast.spares;
    owner->fast.spares = hold;
}

LockHold *lock_fast_acquire(LockOwner *owner, const LockTag *tag, uint64_t hash, LockMode mode, LockSet *set)
{
    LockFastPath *fast = &owner->fast;
    LockHold *hold = take_spare(owner);
    if (hold == NULL) {
        return NULL;
    }
    *hold = (LockHold){.owner = owner, .mode = mode, .set = set, .tag = *tag, .hash = hash};
    spin_lock(&fast->lock);
    bool granted = fast->count < LOCK_FAST_HOLDS && (set != NULL || !lock_may_be_closed(owner->mgr, hash));
    if (granted) {
        SYNC_POINT("lock.fast.open");
        add_locked(fast, hold);
    }
    spin_unlock(&fast->lock);
    if (!granted) {
        keep_spare(owner, hold);
        return NULL;
    }
    return hold;
}

bool lock_fast_release(LockHold *hold)
{
    LockOwner *owner = hold->owner;
    spin_lock(&owner->fast.lock);
    bool is_fast = hold->lock == NULL;
    if (is_fast) {
        remove_locked(&owner->fast, hold);
    }
    spin_unlock(&owner->fast.lock);
    if (is_fast) {
        keep_spare(owner, hold);
    }
    return is_fast;
}

void lock_fast_done(LockOwner *owner)
{
    ASSERT(owner->fast.count == 0);
    while (owner->fast.spares != NULL) {
        mem_free(owner->mgr->budget, take_spare(owner), sizeof(LockHold));
    }
}

/* The partition's mutex keeps closers away while the hold is in neither array. */
void lock_hand_over_locked(LockHold *hold, LockOwner *to)
{
    LockOwner *from = hold->owner;
    if (hold->lock != NULL) {
        hold->owner = to;
        return;
    }
    spin_lock(&from->fast.lock);
    remove_locked(&from->fast, hold);
    spin_unlock(&from->fast.lock);
    hold->owner = to;
    spin_lock(&to->fast.lock);
    add_locked(&to->fast, hold);
    spin_unlock(&to->fast.lock);
}

/* ---- the side of strong requests ---- */

static bool share_holds(LockOwner *owner, Lock *lock)
{
    LockFastPath *fast = &owner->fast;
    bool has_sets = false;
    spin_lock(&fast->lock);
    for (unsigned i = fast->count; i-- > 0;) { /* downwards: a gap is filled with a hold that was looked at */
        LockHold *hold = fast->holds[i];
        has_sets |= hold->set != NULL;
        if (hold->hash == lock->hash && lock_tag_eq(&hold->tag, &lock->tag)) {
            remove_locked(fast, hold);
            hold->lock = lock;
            lock_grant_locked(hold);
        }
    }
    spin_unlock(&fast->lock);
    return !has_sets || lock_sets_share_locked(owner, lock);
}

bool lock_fast_close_locked(LockManager *mgr, Lock *lock)
{
    bool ok = true;
    if (lock->closed) {
        return true;
    }
    lock->closed = true;
    /* Relaxed: an owner's fast.lock publishes it, and its shard's mutex to an owner that registers later. */
    atomic_fetch_add_explicit(closed_count(mgr, lock->hash), 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&mgr->n_closed, 1, memory_order_relaxed);
    for (size_t i = 0; i < LOCK_SHARDS; i++) {
        LockShard *s = &mgr->shards[i];
        mutex_lock(&s->mutex);
        for (LockOwner *owner = s->owners; owner != NULL; owner = owner->registry_next) {
            ok = ok && share_holds(owner, lock);
        }
        mutex_unlock(&s->mutex);
    }
    return ok;
}

void lock_fast_reopen_locked(LockManager *mgr, Lock *lock)
{
    if (lock->closed && ((lock->granted_mask | lock->wait_mask) & LOCK_STRONG_MODES) == 0) {
        lock->closed = false;
        /* Release: pairs with lock_may_be_closed. */
        atomic_fetch_sub_explicit(closed_count(mgr, lock->hash), 1, memory_order_release);
        atomic_fetch_sub_explicit(&mgr->n_closed, 1, memory_order_release);
    }
}

/* ---- looking at it ---- */

unsigned lock_fast_copy(LockOwner *owner, LockFastCopy out[LOCK_FAST_HOLDS])
{
    LockFastPath *fast = &owner->fast;
    spin_lock(&fast->lock);
    unsigned count = fast->count;
    for (unsigned i = 0; i < count; i++) {
        const LockHold *hold = fast->holds[i];
        out[i] = (LockFastCopy){hold->tag, hold->mode, hold->set != NULL ? lock_set_keep(hold->set) : NULL};
    }
    spin_unlock(&fast->lock);
    return count;
}

void lock_fast_check_locked(LockManager *mgr, const Lock *lock)
{
    bool is_strong = ((lock->granted_mask | lock->wait_mask) & LOCK_STRONG_MODES) != 0;
    ASSERT(lock->closed == (is_strong && lock->tag.kind == LOCK_KIND_TABLE));
    if (!lock->closed) {
        return;
    }
    ASSERT(atomic_load_explicit(closed_count(mgr, lock->hash), memory_order_relaxed) >
           0); /* relaxed: under its mutex */
    for (size_t i = 0; i < LOCK_SHARDS; i++) {
        LockShard *s = &mgr->shards[i];
        mutex_lock(&s->mutex);
        for (LockOwner *owner = s->owners; owner != NULL; owner = owner->registry_next) {
            LockFastCopy holds[LOCK_FAST_HOLDS];
            for (unsigned k = lock_fast_copy(owner, holds); k-- > 0;) {
                ASSERT(!lock_tag_eq(&holds[k].tag, &lock->tag));
                lock_set_free(holds[k].set);
            }
        }
        mutex_unlock(&s->mutex);
    }
}
