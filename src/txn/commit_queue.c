/*
 * txn/commit_queue.c: a ring of commits that grows outside the commit lock (see commit_queue.h).
 */
#include "txn/commit_queue.h"

#include "base/try.h"
#include "txn/txn_int.h"

enum { FIRST_CAPACITY = 256 };
enum { COMMIT_RECORD_BYTES = 32 }; /* exactly, whereas wal_record_bytes is a bound; the commit asserts it */

void txn_mark_events(Txn *t, const CommitNote *note)
{
    ASSERT(t->state == TXN_ACTIVE && t->id.v != 0);
    t->has_events = true;
    t->events = *note;
}

Lsn commit_record_start(Lsn position)
{
    return (Lsn){position.v - COMMIT_RECORD_BYTES};
}

Lsn txn_last_change(const Txn *t)
{
    return (Lsn){t->last_lsn.v > 0 ? t->last_lsn.v - 1 : 0};
}

/* Relaxed, here and below: the ring is read under the commit lock, and the counters order nothing. */
static size_t capacity_of(const CommitQueue *q)
{
    return atomic_load_explicit(&q->capacity, memory_order_relaxed);
}

static QueuedCommit *entry_at(const CommitQueue *q, size_t i)
{
    return &q->ring[(q->head + i) & (capacity_of(q) - 1)];
}

static Status grow(Ctx *cx, TxnSystem *ts, size_t capacity)
{
    CommitQueue *q = &ts->commit_queue;
    QueuedCommit *spare = mem_alloc(ts->budget, capacity * sizeof *spare);
    size_t spare_capacity = capacity;
    if (spare == NULL) {
        return ctx_nomem(cx, capacity * sizeof *spare);
    }
    spin_lock(&ts->commit_lock);
    if (capacity_of(q) < capacity) {
        QueuedCommit *larger = spare;
        for (size_t i = 0; i < q->n; i++) {
            larger[i] = *entry_at(q, i);
        }
        spare = q->ring;
        spare_capacity = capacity_of(q);
        q->ring = larger;
        q->head = 0;
        atomic_store_explicit(&q->capacity, capacity, memory_order_relaxed);
    }
    spin_unlock(&ts->commit_lock);
    mem_free(ts->budget, spare, spare_capacity * sizeof *spare);
    return ST_OK;
}

Status commit_queue_promise(Ctx *cx, TxnSystem *ts)
{
    CommitQueue *q = &ts->commit_queue;
    const size_t needed = atomic_fetch_add_explicit(&q->promised, 1, memory_order_relaxed) + 1;
    if (LIKELY(needed <= capacity_of(q))) {
        return ST_OK;
    }
    size_t capacity = FIRST_CAPACITY;
    while (capacity < needed) {
        capacity *= 2;
    }
    const Status st = grow(cx, ts, capacity);
    if (st != ST_OK) {
        commit_queue_unpromise(ts);
    }
    return st;
}

void commit_queue_unpromise(TxnSystem *ts)
{
    atomic_fetch_sub_explicit(&ts->commit_queue.promised, 1, memory_order_relaxed);
}

void commit_queue_push_locked(TxnSystem *ts, const QueuedCommit *entry)
{
    CommitQueue *q = &ts->commit_queue;
    ASSERT(q->n < capacity_of(q));
    *entry_at(q, q->n++) = *entry;
}

Status commit_queue_replay(Ctx *cx, TxnSystem *ts, const QueuedCommit *entry)
{
    TRY(commit_queue_promise(cx, ts));
    spin_lock(&ts->commit_lock);
    commit_queue_push_locked(ts, entry);
    spin_unlock(&ts->commit_lock);
    return ST_OK;
}

/* How many entries are at or below the limit. */
static size_t count_up_to(const CommitQueue *q, CommitPoint limit)
{
    size_t low = 0, high = q->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const CommitPoint at = entry_at(q, middle)->at;
        if (lsn_le(at.position, limit.position) && at.ts.v <= limit.ts.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool commit_queue_read(TxnSystem *ts, Lsn after, QueuedCommit *out, uint32_t max, uint32_t *out_n)
{
    const CommitQueue *q = &ts->commit_queue;
    uint32_t n = 0;
    spin_lock(&ts->commit_lock);
    const bool is_here = lsn_le(q->trimmed.position, after);
    for (size_t i = count_up_to(q, (CommitPoint){after, {UINT64_MAX}}); is_here && i < q->n && n < max; i++) {
        out[n++] = *entry_at(q, i);
    }
    spin_unlock(&ts->commit_lock);
    *out_n = n;
    return is_here;
}

CommitPoint commit_queue_newest(TxnSystem *ts, CommitPoint limit)
{
    const CommitQueue *q = &ts->commit_queue;
    spin_lock(&ts->commit_lock);
    const size_t n = count_up_to(q, limit);
    const CommitPoint newest = n > 0 ? entry_at(q, n - 1)->at : q->trimmed;
    spin_unlock(&ts->commit_lock);
    return newest;
}

void commit_queue_trim(TxnSystem *ts, CommitPoint stored)
{
    CommitQueue *q = &ts->commit_queue;
    spin_lock(&ts->commit_lock);
    ASSERT(lsn_le(q->trimmed.position, stored.position));
    const size_t n = count_up_to(q, (CommitPoint){stored.position, {UINT64_MAX}});
    q->head += n;
    q->n -= n;
    q->trimmed = stored;
    spin_unlock(&ts->commit_lock);
    atomic_fetch_sub_explicit(&q->promised, n, memory_order_relaxed);
}

size_t commit_queue_length(TxnSystem *ts)
{
    return atomic_load_explicit(&ts->commit_queue.promised, memory_order_relaxed);
}

Lsn commit_queue_needs(TxnSystem *ts)
{
    const CommitQueue *q = &ts->commit_queue;
    spin_lock(&ts->commit_lock);
    const Lsn needed = q->n > 0 ? commit_record_start(entry_at(q, 0)->at.position) : LSN_MAX;
    spin_unlock(&ts->commit_lock);
    return needed;
}

void commit_queue_done(TxnSystem *ts)
{
    mem_free(ts->budget, ts->commit_queue.ring, capacity_of(&ts->commit_queue) * sizeof(QueuedCommit));
}
