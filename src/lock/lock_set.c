/*
 * lock/lock_set.c: see lock_set.h.
 *
 * Key idea: holding a set is one hold on the fast path, under a tag of the set's own. A request that closes the lock of a table also
 * looks into the sets that it finds there, and grants their owners a hold of that table. Those holds go when the set's does.
 *
 * L11  While an owner holds a set, it has a hold of each closed lock of the set's tables. The owner enters the set and then reads the
 *      counts of closed locks, so by the argument of L10 either the closer finds the set, or the owner asks for that lock itself.
 */
#include <stdlib.h>

#include "base/try.h"
#include "lock/lock_int.h"

/* ---- sets ---- */

static size_t set_bytes(uint32_t n)
{
    return sizeof(LockSet) + n * sizeof(LockSetMember);
}

static int by_hash(const void *a, const void *b)
{
    const LockSetMember *x = a, *y = b;
    return x->hash != y->hash ? (x->hash > y->hash) - (x->hash < y->hash)
                              : (x->table > y->table) - (x->table < y->table);
}

LockSet *lock_set_new(LockManager *mgr, uint64_t database, const uint32_t *tables, uint32_t n, LockMode mode)
{
    ASSERT((lock_mask(mode) & LOCK_WEAK_MODES) != 0);
    LockSet *set = mem_alloc0(mgr->budget, set_bytes(n));
    if (set == NULL) {
        return NULL;
    }
    atomic_init(&set->references, 1);
    set->budget = mgr->budget;
    set->database = database;
    set->mode = mode;
    set->n = n;
    for (uint32_t i = 0; i < n; i++) {
        const LockTag tag = lock_tag_table(database, tables[i]);
        set->members[i] = (LockSetMember){lock_tag_hash(&tag), tables[i]};
    }
    qsort(set->members, n, sizeof *set->members, by_hash);
    return set;
}

LockSet *lock_set_keep(LockSet *set)
{
    atomic_fetch_add_explicit(&set->references, 1, memory_order_relaxed); /* relaxed: the caller has one */
    return set;
}

void lock_set_free(LockSet *set)
{
    /* Acquire and release: the last one to leave frees what the others have read. */
    if (set != NULL && atomic_fetch_sub_explicit(&set->references, 1, memory_order_acq_rel) == 1) {
        mem_free(set->budget, set, set_bytes(set->n));
    }
}

static bool has_table(const LockSet *set, const LockTag *tag, uint64_t hash)
{
    const LockSetMember wanted = {hash, tag->field[1]};
    return tag->kind == LOCK_KIND_TABLE && tag->field[0] == set->database &&
           bsearch(&wanted, set->members, set->n, sizeof wanted, by_hash) != NULL;
}

/* ---- the owner's side ---- */

static Status try_members(Ctx *cx, LockOwner *owner, const LockSet *set, bool only_closed)
{
    for (uint32_t i = 0; i < set->n; i++) {
        if (!only_closed || lock_may_be_closed(owner->mgr, set->members[i].hash)) {
            const LockTag tag = lock_set_tag(set, i);
            TRY(lock_acquire(cx, owner, &tag, set->mode, LOCK_TRY, -1));
        }
    }
    return ST_OK;
}

/* Waiting with the set held would take the tables in another order than definitions do, and lead to deadlocks. */
Status lock_set_try(Ctx *cx, LockOwner *owner, LockSet *set)
{
    const LockTag tag = {LOCK_KIND_TABLE, {set->database, 0, (uintptr_t)set}};
    const uint64_t hash = lock_tag_hash(&tag);
    const LockMark before = lock_mark(owner);
    LockMask own;
    if (lock_owner_find(owner, &tag, hash, set->mode, &own) != NULL) {
        return ST_OK;
    }
    LockHold *hold = lock_fast_acquire(owner, &tag, hash, set->mode, set);
    if (hold == NULL) {
        return ST_WOULD_BLOCK;
    }
    (void)lock_set_keep(set);
    lock_owner_add(owner, hold);
    lock_owner_count(owner, hold, LOCK_SCOPE_TXN);
    /* Acquire, as in lock_may_be_closed. */
    const bool is_any_closed = atomic_load_explicit(&owner->mgr->n_closed, memory_order_acquire) > 0;
    const Status st = is_any_closed ? try_members(cx, owner, set, true) : ST_OK;
    if (st != ST_OK) {
        lock_release_since(owner, before);
    }
    return st;
}

void lock_set_released(LockManager *mgr, LockHold *hold)
{
    for (LockHold *member = hold->members, *next; member != NULL; member = next) {
        LockPartition *p = lock_partition(mgr, member->hash);
        next = member->members;
        mutex_lock(&p->mutex);
        member->lock->n_of_sets--;
        lock_ungrant_locked(mgr, member);
        lock_partition_unlock(p);
    }
    lock_set_free(hold->set);
}

LockMask lock_set_modes(const LockOwner *owner, const LockTag *tag, uint64_t hash)
{
    LockFastPath *fast = (LockFastPath *)(uintptr_t)&owner->fast; /* only its spin lock changes */
    LockMask modes = 0;
    spin_lock(&fast->lock);
    for (unsigned i = 0; i < fast->count; i++) {
        const LockSet *set = fast->holds[i]->set;
        modes |= set != NULL && has_table(set, tag, hash) ? lock_mask(set->mode) : 0;
    }
    spin_unlock(&fast->lock);
    return modes;
}

Status lock_sets_dissolve(Ctx *cx, LockOwner *owner)
{
    for (LockHold *hold = owner->holds[LOCK_SCOPE_TXN].newest, *older; hold != NULL; hold = older) {
        older = hold->scope[LOCK_SCOPE_TXN].prev;
        if (hold->set != NULL) {
            const Status st = try_members(cx, owner, hold->set, false);
            ASSERT(st != ST_WOULD_BLOCK); /* L11 */
            TRY(st);
            (void)lock_release(owner, &hold->tag, hold->mode);
        }
    }
    return ST_OK;
}

/* ---- the side of strong requests ---- */

/* The hold of a set that has the lock's table, and no hold of that lock from an earlier closing; NULL = none. */
static LockHold *set_to_share_locked(const LockFastPath *fast, const Lock *lock)
{
    for (unsigned i = 0; i < fast->count; i++) {
        LockHold *hold = fast->holds[i];
        if (hold->set != NULL && has_table(hold->set, &lock->tag, lock->hash)) {
            const LockHold *member = hold->members;
            while (member != NULL && member->lock != lock) {
                member = member->members;
            }
            if (member == NULL) {
                return hold;
            }
        }
    }
    return NULL;
}

/* Memory is taken outside of the spin lock, so the set is looked for twice. */
bool lock_sets_share_locked(LockOwner *owner, Lock *lock)
{
    LockFastPath *fast = &owner->fast;
    LockHold *spare = NULL;
    for (;;) {
        spin_lock(&fast->lock);
        LockHold *of = set_to_share_locked(fast, lock);
        if (of != NULL && spare != NULL) {
            *spare = (LockHold){.lock = lock,
                                .owner = owner,
                                .mode = of->mode,
                                .members = of->members,
                                .tag = lock->tag,
                                .hash = lock->hash};
            of->members = spare;
            lock_grant_locked(spare);
            lock->n_of_sets++;
        }
        spin_unlock(&fast->lock);
        if (of == NULL) {
            mem_free(owner->mgr->budget, spare, spare != NULL ? sizeof *spare : 0);
            return true;
        }
        if (spare != NULL) {
            spare = NULL;
        } else if ((spare = mem_alloc(owner->mgr->budget, sizeof *spare)) == NULL) {
            return false;
        }
    }
}
