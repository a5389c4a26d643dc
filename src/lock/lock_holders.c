/*
 * lock/lock_holders.c: waiting for the present holders of a table lock (see lock_holders.h).
 *
 * Key idea: the holds are marked, and the waiter stands beside the queue as the lock's watcher; the release of a marked hold wakes it. Its
 * own SHARE UPDATE EXCLUSIVE keeps the lock in existence, and makes it the only watcher.
 */
#include "lock/lock_holders.h"

#include "lock/lock_int.h"

/* Also clears the marks of an earlier wait that was given up. */
static bool mark_holds_locked(LockOwner *owner, Lock *lock, LockMode mode)
{
    const bool has_all = lock_fast_close_locked(owner->mgr, lock); /* for a moment, to bring the fast holds in */
    lock_fast_reopen_locked(owner->mgr, lock);
    for (LockHold *h = lock->holds; h != NULL; h = h->lock_next) {
        h->watched = h->owner != owner && (lock_conflicts(mode) & lock_mask(h->mode)) != 0;
    }
    return has_all;
}

static uint32_t count_marked_locked(const Lock *lock, int32_t *out_some_pid)
{
    uint32_t count = 0;
    for (const LockHold *h = lock->holds; h != NULL; h = h->lock_next) {
        if (h->watched) {
            *out_some_pid = h->owner->pid;
            count++;
        }
    }
    return count;
}

STATUS lock_wait_holders(Ctx *cx, LockOwner *owner, const LockTag *table, LockMode mode, LockHoldersReport *report,
                         void *arg)
{
    ASSERT(table->kind == LOCK_KIND_TABLE && lock_held(owner, table, LOCK_SHARE_UPDATE_EXCLUSIVE));
    uint64_t hash = lock_tag_hash(table);
    LockPartition *p = lock_partition(owner->mgr, hash);
    int32_t pid = 0;
    mutex_lock(&p->mutex);
    Lock *lock = lock_find_locked(p, table, hash);
    if (!mark_holds_locked(owner, lock, mode)) {
        mutex_unlock(&p->mutex);
        return ctx_nomem(cx, sizeof(LockHold));
    }
    Status st = ST_OK;
    uint32_t total = count_marked_locked(lock, &pid);
    for (uint32_t left = total; st == ST_OK && left > 0; left = count_marked_locked(lock, &pid)) {
        lock_watch_locked(lock, owner, mode);
        mutex_unlock(&p->mutex);
        report(arg, total, total - left, pid);
        st = lock_sleep(cx, owner, -1);
        mutex_lock(&p->mutex);
    }
    mutex_unlock(&p->mutex);
    const LockHost *host = &owner->mgr->host;
    const bool tells_host = st == ST_OK && mode == LOCK_ACCESS_EXCLUSIVE && host->outwaited_readers != NULL;
    return tells_host ? host->outwaited_readers(cx, table) : st;
}
