/*
 * txn/outcome.c: what became of recent transactions (see outcome.h).
 */
#include "txn/outcome.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "txn/replay/replay_int.h"
#include "txn/snapshot.h"
#include "txn/writers.h"

void outcome_note_commit(TxnSystem *ts, Txn *t, TxnId id, uint64_t commit_ts)
{
    Outcomes *o = &ts->outcomes;
    const size_t place = atomic_load(&ts->commits) % OUTCOME_COMMITS;
    o->commits[place].id = id.v;
    o->commits[place].ts = commit_ts;
    if (t != NULL) {
        atomic_fetch_add(&ts->unpurged, 1);
        atomic_store_explicit(&t->committed_at, commit_ts, memory_order_release);
    }
    count_own(&ts->commits, 1);
}

void outcome_note_abort(TxnSystem *ts, TxnId id)
{
    Outcomes *o = &ts->outcomes;
    mutex_lock(&ts->mutex);
    uint64_t *place = &o->aborted[id.v % OUTCOME_ABORTS];
    o->known_from =
        *place >= o->known_from && *place != id.v ? *place + 1 : o->known_from; /* txn_give_up notes it twice */
    *place = id.v;
    mutex_unlock(&ts->mutex);
}

static bool is_recent_commit(TxnSystem *ts, TxnId id)
{
    const Outcomes *o = &ts->outcomes;
    bool found = false;
    spin_lock(&ts->commit_lock);
    const uint64_t n_commits = atomic_load(&ts->commits);
    for (uint64_t back = 0; !found && back < n_commits && back < OUTCOME_COMMITS; back++) {
        found = o->commits[(n_commits - 1 - back) % OUTCOME_COMMITS].id == id.v;
    }
    spin_unlock(&ts->commit_lock);
    return found;
}

/* Returns the next id, once every transaction with a lower one is in the list of running ones or has ended. */
static uint64_t settled_next_id(TxnSystem *ts)
{
    /* Acquire: the flag of whoever took an id is visible, and then its place in the list. */
    const uint64_t next = atomic_load_explicit(&ts->next_txn, memory_order_acquire);
    const uint32_t top = atomic_load_explicit(&ts->slots_top, memory_order_acquire);
    for (uint32_t i = 0; i < top; i++) {
        while (atomic_load_explicit(&ts->slots[i].numbering, memory_order_acquire)) {
            os_yield();
        }
    }
    return next;
}

/* A transaction that is still listed after its commit counts as running, unless the snapshot sees the commit. One that was given up does not. */
static bool runs_for(const Txn *other, uint64_t snapshot)
{
    const uint64_t at = atomic_load_explicit(&other->committed_at, memory_order_acquire);
    return at == 0 ? !is_given_up(other->ts, other->id) : at > snapshot;
}

TxnOutcome txn_outcome(Txn *t, TxnId id)
{
    TxnSystem *ts = t->ts;
    if (id.v >= settled_next_id(ts)) {
        return OUTCOME_FUTURE;
    }
    Writers writers = writers_open(ts);
    const Txn *other = writers_next(&writers);
    while (other != NULL && other->id.v != id.v) {
        other = writers_next(&writers);
    }
    const bool runs = other != NULL && runs_for(other, atomic_load_explicit(&ts->published, memory_order_acquire));
    TxnOutcome outcome = runs                                                  ? OUTCOME_RUNNING
                         : ts->outcomes.aborted[id.v % OUTCOME_ABORTS] == id.v ? OUTCOME_ABORTED
                         : id.v < ts->outcomes.known_from || ts->abandoned     ? OUTCOME_FORGOTTEN
                                                                               : OUTCOME_COMMITTED;
    writers_close(&writers);
    /* Another leader may have given the id to a transaction of which the log has nothing. So only a replayed commit counts. */
    if (!runs && outcome != OUTCOME_ABORTED && ts->replayer != NULL && id.v < atomic_load(&ts->replayer->led_from)) {
        if (!is_recent_commit(ts, id)) {
            return OUTCOME_FORGOTTEN;
        }
        outcome = OUTCOME_COMMITTED;
    }
    if (outcome == OUTCOME_COMMITTED) {
        const Lsn end = wal_end(ts->store);
        wal_request_soon(ts->store, end);
        txn_raise_gate(t, end);
    }
    return outcome;
}

typedef struct Ids {
    uint64_t *v;
    size_t n, capacity; /* n counts also those that found no room */
} Ids;

static void add(Ids *ids, uint64_t id)
{
    if (ids->n < ids->capacity) {
        ids->v[ids->n] = id;
    }
    ids->n++;
}

/* The list comes first: whoever has left it by then is in the ring. False if the ring does not reach back. */
static bool collect_unseen(TxnSystem *ts, uint64_t snapshot, Ids *ids)
{
    const Outcomes *o = &ts->outcomes;
    Writers writers = writers_open(ts);
    for (const Txn *other; (other = writers_next(&writers)) != NULL;) {
        if (runs_for(other, snapshot)) {
            add(ids, other->id.v);
        }
    }
    writers_close(&writers);
    spin_lock(&ts->commit_lock);
    const uint64_t n_commits = atomic_load(&ts->commits);
    uint64_t back = 0;
    for (; back < n_commits && back < OUTCOME_COMMITS; back++) {
        const size_t place = (n_commits - 1 - back) % OUTCOME_COMMITS;
        if (o->commits[place].ts <= snapshot) {
            break;
        }
        add(ids, o->commits[place].id);
    }
    spin_unlock(&ts->commit_lock);
    return back < OUTCOME_COMMITS;
}

static int compare_ids(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

Status txn_snapshot_ids(Ctx *cx, Txn *t, SnapshotIds *out_ids)
{
    enum { SPARE_IDS = 64 };
    const uint64_t snapshot = txn_snapshot_ts(t).v;
    uint64_t xmax = settled_next_id(t->ts);
    Ids ids = {0};
    if (t->snapshot != 0 && t->kept_views == 0) { /* Relaxed: this transaction stored it. */
        xmax = atomic_load_explicit(&t->ts->slots[t->slot].next_txn, memory_order_relaxed);
    }
    do {
        ids = (Ids){ARENA_ARRAY(cx->arena, uint64_t, ids.n + SPARE_IDS), 0, ids.n + SPARE_IDS};
        if (ids.v == NULL) {
            return ctx_nomem(cx, ids.capacity * sizeof *ids.v);
        }
        if (!collect_unseen(t->ts, snapshot, &ids)) {
            return err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "snapshot is too old to be listed by transaction IDs");
        }
    } while (ids.n > ids.capacity);
    qsort(ids.v, ids.n, sizeof *ids.v, compare_ids);
    /* As in PostgreSQL, xmax follows the last transaction that has ended. */
    for (; ids.n > 0 && ids.v[ids.n - 1] + 1 >= xmax; ids.n--) {
        xmax = MIN(ids.v[ids.n - 1], xmax);
    }
    *out_ids = (SnapshotIds){.xmin = ids.n > 0 ? ids.v[0] : xmax, .xmax = xmax, .running = ids.v};
    uint64_t last = 0;
    for (size_t i = 0; i < ids.n; i++) {
        if (ids.v[i] != last && ids.v[i] != t->id.v) {
            last = ids.v[out_ids->n_running++] = ids.v[i];
        }
    }
    return ST_OK;
}
