/*
 * txn/txn.c: the life of a transaction: id and lane at the first write, commit, abort, savepoints.
 *
 * T1  Commit order = log order = timestamp order: under commit_lock the record's place is reserved, the timestamp
 *     assigned and stored, then published; so a snapshot taken at timestamp s sees exactly the commits up to s.
 *     A distributed transaction is also seen by most snapshots from an earlier timestamp on (shared/README.md).
 * T3  Once the commit record is reserved nothing fails.
 */
#include "storage/pool/damage.h"
#include "txn/clock_watch.h"
#include "txn/next.h"
#include "txn/prepared/prepared_int.h"
#include "txn/replay/replay_int.h"
#include "txn/serial/read_set.h"
#include "txn/writers.h"

enum { PENDING_PER_RECORD = 64, PENDING_BYTES = 24 };

/* ---- begin ---- */

static Status slot_take(Ctx *cx, TxnSystem *ts, int pid, uint32_t *out_slot)
{
    mutex_lock(&ts->mutex);
    uint32_t slot = ts->free_slot;
    if (slot != UINT32_MAX) {
        ts->free_slot = ts->slots[slot].next_free;
        ts->slots[slot].pid = pid;
        if (slot >= atomic_load_explicit(&ts->slots_top, memory_order_relaxed)) { /* relaxed: changes under the mutex */
            /* seq_cst: before the snapshot reads published, as a slot's own value (T2). */
            atomic_store_explicit(&ts->slots_top, slot + 1, memory_order_seq_cst);
        }
    }
    const uint32_t limit = ts->n_slots;
    mutex_unlock(&ts->mutex);
    if (slot == UINT32_MAX) {
        return err_set(cx->err, ST_CONFIGURATION_LIMIT, "too many transactions at a time (limit %u)", limit);
    }
    *out_slot = slot;
    return ST_OK;
}

/* An empty transaction in the frame of one that is new or has ended. */
static void set_up(Txn *t, TxnSystem *ts)
{
    memset(t, 0, offsetof(Txn, home));
    t->ts = ts;
    t->pending.budget = ts->budget;
    t->reader.budget = ts->budget;
    t->retained.budget = ts->budget;
}

static Status frame_new(Ctx *cx, TxnSystem *ts, int pid, bool takes_slot, Txn **out_txn)
{
    Txn *t = mem_alloc(ts->budget, sizeof *t);
    if (t == NULL) {
        return ctx_nomem(cx, sizeof *t);
    }
    t->slot = TXN_NO_SLOT;
    Status st = takes_slot ? slot_take(cx, ts, pid, &t->slot) : ST_OK;
    if (st != ST_OK) {
        mem_free(ts->budget, t, sizeof *t);
        return st;
    }
    set_up(t, ts);
    t->home = NULL;
    t->last_lane = NULL;
    t->buf = NULL;
    t->insert = NULL;
    mutex_init(&t->undo_mutex, RANK_TXN_UNDO);
    lock_owner_init(&t->locks, ts->locks, pid);
    *out_txn = t;
    return ST_OK;
}

Status txn_new(Ctx *cx, TxnSystem *ts, int pid, Txn **out_txn)
{
    return frame_new(cx, ts, pid, true, out_txn);
}

Status txn_new_replayed(Ctx *cx, TxnSystem *ts, Txn **out_txn)
{
    return frame_new(cx, ts, 0, false, out_txn);
}

static void go_home(Txn *t);

Status txn_set_isolation(Ctx *cx, Txn *t, TxnIsolation isolation)
{
    ReadSet *reads = NULL;
    ASSERT(t->snapshot == 0);
    Status st = isolation == TXN_SERIALIZABLE && !t->read_only ? read_set_new(cx, t->ts, &reads) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    read_set_free(t->ts, t->reads);
    t->reads = reads;
    t->isolation = isolation;
    return ST_OK;
}

Status txn_begin_next(Ctx *cx, TxnSystem *ts, TxnIsolation isolation, bool read_only, int owner_pid, Txn **home,
                      Txn **out_txn)
{
    Txn *t = home != NULL ? *home : NULL;
    Status st = store_state(ts->store, cx->err);
    if (st != ST_OK) {
        return st;
    }
    if (t != NULL) {
        ASSERT(t->ts == ts && t->home == home && t->locks.pid == owner_pid);
        *home = NULL;
        set_up(t, ts);
    } else {
        st = txn_new(cx, ts, owner_pid, &t);
        if (st != ST_OK) {
            return st;
        }
        t->home = home;
    }
    t->read_only = read_only;
    lock_owner_begin(&t->locks);
    st = txn_set_isolation(cx, t, isolation);
    if (st != ST_OK) {
        go_home(t); /* it may hold locks of the session */
        return st;
    }
    *out_txn = t;
    return ST_OK;
}

Status txn_begin(Ctx *cx, TxnSystem *ts, TxnIsolation isolation, bool read_only, int owner_pid, Txn **out_txn)
{
    return txn_begin_next(cx, ts, isolation, read_only, owner_pid, NULL, out_txn);
}

/* Gives back what others could wait for, and the memory that only some transactions need. */
static void empty(Txn *t)
{
    TxnSystem *ts = t->ts;
    if (t->slot != TXN_NO_SLOT) {
        snapshots_end(t);
    }
    if (UNLIKELY(t->deferred != NULL)) {
        deferred_drop(t);
    }
    lock_owner_end(&t->locks);
    if (UNLIKELY(t->reads != NULL)) {
        readers_leave(ts, t->reads);
        read_set_free(ts, t->reads);
    }
    undo_reader_done(&t->reader);
    if (t->retained.count > 0) {
        overflow_release_tables(t);
    }
    VEC_DONE(&t->pending);
    if (UNLIKELY(t->notes.cap > 0)) {
        VEC_DONE(&t->notes);
    }
    if (UNLIKELY(t->tables.last != 0)) {
        u64map_done(&t->tables.ids);
    }
}

static void free_buffers(Txn *t)
{
    mem_free(t->ts->budget, t->buf, t->buf != NULL ? 2 * HEAP_DATA_MAX : 0);
    mem_free(t->ts->budget, t->insert, t->insert != NULL ? sizeof *t->insert : 0);
    t->buf = NULL;
    t->insert = NULL;
}

static void free_frame(Txn *t)
{
    TxnSystem *ts = t->ts;
    free_buffers(t);
    lock_owner_done(&t->locks);
    if (t->slot != TXN_NO_SLOT) {
        mutex_lock(&ts->mutex);
        ts->slots[t->slot].next_free = ts->free_slot;
        ts->free_slot = t->slot;
        mutex_unlock(&ts->mutex);
    }
    mutex_done(&t->undo_mutex);
    mem_free(ts->budget, t, sizeof *t);
}

void txn_free(Txn *t)
{
    empty(t);
    free_frame(t);
}

void txn_forget_home(Txn **home)
{
    if (*home != NULL) {
        free_frame(*home);
        *home = NULL;
    }
}

bool txn_home_has_locks(const Txn *resting)
{
    return resting != NULL && resting->locks.hold_count > 0;
}

void txn_rest_home(Txn **home)
{
    if (txn_home_has_locks(*home)) {
        free_buffers(*home);
    } else {
        txn_forget_home(home);
    }
}

/* It has ended as it should. */
static void go_home(Txn *t)
{
    Txn **home = t->home;
    if (UNLIKELY(t->prepared != NULL)) {
        prepared_ended(t);
    }
    empty(t);
    if (t->buf != NULL && budget_surplus(t->ts->budget) == 0) {
        free_buffers(t);
    }
    /* A table of locks that has grown is kept only while the session has locks in it. */
    if (home != NULL && *home == NULL && (t->locks.buckets == t->locks.first_buckets || t->locks.hold_count > 0)) {
        *home = t;
    } else {
        free_frame(t);
    }
}

/* ---- the first write ---- */

/*
 * A session takes its last lane again without taking it off the free list. So the list may have leased lanes, and whoever
 * meets one there drops it; its return lists it again.
 */
enum { LANE_LEASED = 1, LANE_LISTED = 2 };

Status lane_new(Ctx *cx, TxnSystem *ts, UndoLane **out_lane)
{
    UndoLane *lane = mem_alloc0(ts->budget, sizeof *lane);
    if (lane == NULL) {
        return ctx_nomem(cx, sizeof *lane);
    }
    atomic_init(&lane->use, LANE_LEASED);
    mutex_lock(&ts->mutex);
    lane->next_all = ts->all_lanes;
    ts->all_lanes = lane;
    mutex_unlock(&ts->mutex);
    *out_lane = lane;
    return ST_OK;
}

static Status lane_lease(Ctx *cx, TxnSystem *ts, UndoLane *last, UndoLane **out_lane)
{
    if (last != NULL && (atomic_fetch_or(&last->use, LANE_LEASED) & LANE_LEASED) == 0) {
        *out_lane = last;
        return ST_OK;
    }
    UndoLane *lane = NULL;
    mutex_lock(&ts->mutex);
    while (lane == NULL && ts->free_lanes != NULL) {
        UndoLane *first = ts->free_lanes;
        ts->free_lanes = first->next_free;
        const uint8_t use = atomic_exchange(&first->use, LANE_LEASED);
        ASSERT((use & LANE_LISTED) != 0);
        lane = (use & LANE_LEASED) == 0 ? first : NULL;
    }
    mutex_unlock(&ts->mutex);
    if (lane == NULL) {
        return lane_new(cx, ts, out_lane);
    }
    *out_lane = lane;
    return ST_OK;
}

static void lane_return(TxnSystem *ts, UndoLane *lane)
{
    atomic_store_explicit(&lane->running_bytes, 0, memory_order_relaxed); /* relaxed, both: estimates */
    atomic_store_explicit(&lane->running_rows, 0, memory_order_relaxed);
    const uint8_t use = atomic_exchange(&lane->use, LANE_LISTED);
    ASSERT((use & LANE_LEASED) != 0);
    if ((use & LANE_LISTED) == 0) {
        mutex_lock(&ts->mutex);
        lane->next_free = ts->free_lanes;
        ts->free_lanes = lane;
        mutex_unlock(&ts->mutex);
    }
}

Status txn_start_writing(Ctx *cx, Txn *t, TxnId id)
{
    TxnSystem *ts = t->ts;
    if (t->id.v != 0) {
        return ST_OK;
    }
    if (t->read_only) {
        return err_set(cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot write in a read-only transaction");
    }
    const bool is_replayed = id.v != 0;
    if (UNLIKELY(ts->replayer != NULL) && !is_replayed && txn_is_follower(ts)) {
        return store_follower_error(cx->err);
    }
    if (t->buf == NULL) {
        t->buf = mem_alloc(ts->budget, 2 * HEAP_DATA_MAX);
        if (t->buf == NULL) {
            return ctx_nomem(cx, 2 * HEAP_DATA_MAX);
        }
    }
    Status st = lane_lease(cx, ts, t->last_lane, &t->lane);
    if (st != ST_OK) {
        return st;
    }
    t->last_lane = t->lane;
    st = undo_reserve(cx, &ts->undo, t->lane, sizeof(UndoHeader));
    if (st != ST_OK) {
        lane_return(ts, t->lane);
        t->lane = NULL;
        return st;
    }
    _Atomic bool *numbering = id.v == 0 && t->slot != TXN_NO_SLOT ? &ts->slots[t->slot].numbering : NULL;
    if (numbering != NULL) {
        atomic_store_explicit(numbering, true, memory_order_relaxed); /* Relaxed: published with the id. */
    }
    if (id.v == 0) {
        id.v = atomic_fetch_add_explicit(&ts->next_txn, 1, memory_order_release);
    }
    atomic_store_explicit(&t->committed_at, 0, memory_order_relaxed); /* Relaxed: published by the list's mutex. */
    t->id = id;
    t->undo_bytes = 0;
    t->header = t->last = undo_append_header(t->lane, id, 0);
    undo_pin(&ts->undo, t->header, true);
    /* Complete before a checkpoint can find it. One that passed over its number already has begun before its first record. */
    mutex_lock(&ts->mutex);
    /* Under the mutex: a checkpoint that does not see the transaction lets go of the log only before this. */
    t->undo_from = is_replayed ? LSN_NONE : wal_end(ts->store);
    atomic_store_explicit(&t->lane->writer, t, memory_order_relaxed); /* Relaxed: under the mutex. */
    mutex_unlock(&ts->mutex);
    if (numbering != NULL) {
        atomic_store_explicit(numbering, false, memory_order_release);
    }
    lock_owner_set_txn(&t->locks, t->id);
    return ST_OK;
}

Status txn_assign_id(Ctx *cx, Txn *t)
{
    return txn_start_writing(cx, t, TXN_NONE);
}

/* ---- leaving the session ---- */

/* Takes ts->mutex at a moment when no checkpoint is reading the transaction; none can find it while that is held. */
static void lock_list_between_dumps(Txn *t)
{
    mutex_lock(&t->ts->mutex);
    while (!mutex_try_lock(&t->undo_mutex)) { /* once for each checkpoint at most */
        mutex_unlock(&t->ts->mutex);
        mutex_lock(&t->undo_mutex);
        mutex_unlock(&t->undo_mutex);
        mutex_lock(&t->ts->mutex);
    }
    mutex_unlock(&t->undo_mutex);
}

Status txn_detach(Ctx *cx, Txn **io_txn)
{
    Txn *from = *io_txn, *to = NULL;
    TxnSystem *ts = from->ts;
    ASSERT(from->lane != NULL);
    Status st = frame_new(cx, ts, 0, !from->is_shared, &to); /* max_transactions has no room for those */
    if (st != ST_OK) {
        return st;
    }
    st = lock_transfer(cx, txn_lock_owner(from), txn_lock_owner(to));
    if (st != ST_OK) {
        txn_free(to);
        return st;
    }
    lock_owner_set_txn(txn_lock_owner(to), from->id);
    lock_owner_set_txn(txn_lock_owner(from), TXN_NONE);
    snapshots_end(from);
    lock_list_between_dumps(from);
    memcpy(to, from, offsetof(Txn, home));
    to->buf = from->buf;
    to->insert = from->insert;
    from->buf = NULL;
    from->insert = NULL;
    atomic_store(&to->lane->writer, to);
    mutex_unlock(&ts->mutex);
    set_up(from, ts);
    go_home(from);
    *io_txn = to;
    return ST_OK;
}

/* ---- the end ---- */

UndoHeader *txn_header(Txn *t)
{
    const UndoRec *r = NULL;
    Ctx none;
    Error err;
    err_clear(&err);
    ctx_init(&none, &err, t->ts->budget, NULL);
    /* Pinned in memory: cannot fail. */
    Status st = undo_head(&none, &t->ts->undo, &t->reader, t->header, &r);
    ASSERT(st == ST_OK && r != NULL && r->type == UNDO_BEGIN);
    return (UndoHeader *)(uintptr_t)r;
}

/* A checkpoint that found the transaction in the list may still hold its mutex: it lets go before the memory does. */
static void unlist(Txn *t)
{
    writers_leave(t);
    mutex_lock(&t->undo_mutex);
    mutex_unlock(&t->undo_mutex);
}

/* Gives back everything that only a running writer has; the end was published before. */
static void leave(Txn *t)
{
    TxnSystem *ts = t->ts;
    if (UNLIKELY(t->mark != 0)) {
        mark_end(t);
    }
    undo_pin(&ts->undo, t->header, false);
    lock_txn_ended(ts->locks, t->id);
    unlist(t);
    op_release_undo(ts->store, t->undo_wal);
    t->undo_wal = 0;
    if (UNLIKELY(t->log_kept > 0)) {
        wal_release_kept(ts->store, t->log_kept);
    }
    lane_return(ts, t->lane);
    t->lane = NULL;
    lock_owner_set_txn(&t->locks, TXN_NONE);
}
void txn_end_writing(Txn *t, uint64_t commit_ts, Lsn lsn)
{
    UndoHeader *h = txn_header(t);
    mutex_lock(&t->undo_mutex); /* not while a checkpoint reads the undo: purge may take it away now */
    h->commit_lsn = h->gate_lsn = lsn.v;
    atomic_store_explicit(&h->commit_ts, commit_ts, memory_order_seq_cst);
    t->ended = true;
    mutex_unlock(&t->undo_mutex);
    leave(t);
}

void txn_end_replayed(Txn *t)
{
    undo_rewind(&t->ts->undo, t->lane, t->header);
    leave(t);
}

/* Its LSNs stay zero: what a follower replays is durable. */
void txn_publish_replayed(TxnSystem *ts, Txn *t, const QueuedCommit *commit, bool has_events)
{
    const uint64_t commit_ts = commit->at.ts.v;
    UndoHeader *h = t != NULL ? txn_header(t) : NULL;
    spin_lock(&ts->commit_lock);
    if (t != NULL) { /* seq_cst, and the order: as in commit_point. */
        atomic_store_explicit(&h->commit_ts, commit_ts, memory_order_seq_cst);
    }
    if (has_events) {
        commit_queue_push_locked(ts, commit);
    }
    outcome_note_commit(ts, t, commit->xid, commit_ts);
    atomic_store_explicit(&ts->published, commit_ts, memory_order_seq_cst);
    spin_unlock(&ts->commit_lock);
    if (t != NULL) {
        leave(t);
    }
}

void txn_abort_replayed(TxnSystem *ts, Txn *t, TxnId id)
{
    atomic_fetch_add_explicit(&ts->aborts, 1, memory_order_relaxed);
    outcome_note_abort(ts, id);
    if (t != NULL) {
        txn_end_writing(t, COMMIT_ABORTED, LSN_NONE);
    }
}

/* The frees that become due with the commit go ahead of its record, so that the record itself is small. */
Status log_pending(Ctx *cx, Txn *t, bool is_undo)
{
    size_t i = 0;
    uint8_t flags = UNDO_PIECE_FIRST;
    if (t->pending.n == 0 && !t->pending_logged) {
        return ST_OK;
    }
    do {
        uint8_t body[PENDING_PER_RECORD * PENDING_BYTES];
        uint32_t n = (uint32_t)(t->pending.n - i < PENDING_PER_RECORD ? t->pending.n - i : PENDING_PER_RECORD);
        for (uint32_t k = 0; k < n; k++, i++) {
            put_object(body + k * PENDING_BYTES, t->pending.v[i].object);
            store_u64(body + k * PENDING_BYTES + 16, t->pending.v[i].chain.v);
        }
        OpNeed need = {.wal_bytes = wal_record_bytes(0, n * PENDING_BYTES), .is_undo = is_undo};
        StoreOp op;
        Status st = op_begin(cx, t->ts->store, &need, &op);
        if (st != ST_OK) {
            return st;
        }
        (void)store_log(&op, WAL_TXN_PENDING, flags, t->id, NULL, 0, body, n * PENDING_BYTES);
        op_end(&op);
        flags = 0;
        t->pending_logged = true;
    } while (i < t->pending.n);
    return ST_OK;
}

uint64_t txn_commit_wal_bytes(const Txn *t)
{
    uint64_t records = t->pending.n / PENDING_PER_RECORD + 1;
    return records * wal_record_bytes(0, PENDING_PER_RECORD * PENDING_BYTES) + wal_record_bytes(0, COMMIT_BODY_BYTES);
}

/* PREPARE has set that much aside. */
static bool log_is_reserved(const Txn *t)
{
    return t->prepared != NULL;
}

/* Admission comes first: it may block, which the holder of serial_mutex must not. */
static Status admit_commit(Ctx *cx, Txn *t)
{
    OpNeed need = {.wal_bytes = wal_record_bytes(0, COMMIT_BODY_BYTES), .is_undo = log_is_reserved(t)};
    Status st = validation_due(t) ? validate_ahead(cx, t) : ST_OK;
    st = st == ST_OK ? op_begin(cx, t->ts->store, &need, &t->commit_op) : st;
    if (st == ST_OK && validation_due(t)) {
        st = validate_last(cx, t);
        if (st != ST_OK) {
            op_end(&t->commit_op);
        }
    }
    return st;
}

/* A transaction with events also needs a place in the commit queue. */
static Status admit_queued(Ctx *cx, Txn *t)
{
    Status st = commit_queue_promise(cx, t->ts);
    if (st != ST_OK) {
        return st;
    }
    st = admit_commit(cx, t);
    if (st != ST_OK) {
        commit_queue_unpromise(t->ts);
    }
    return st;
}

Status txn_commit_begin(Ctx *cx, Txn *t)
{
    ASSERT(t->state == TXN_ACTIVE && t->deferred == NULL);
    if (UNLIKELY(t->reads != NULL) && !validation_due(t)) {
        TRY(validate_reader(cx, t));
    }
    if (t->id.v == 0) {
        t->state = TXN_COMMITTING;
        return ST_OK;
    }
    if (UNLIKELY(atomic_load(&t->ts->shared.n_holds) > 0)) {
        const Status waited = commit_hold_wait(cx, t->ts);
        if (waited != ST_OK) {
            return waited;
        }
    }
    txn_watch_clock(cx, t->ts);
    mutex_lock(&t->undo_mutex);
    Status st = log_pending(cx, t, log_is_reserved(t));
    mutex_unlock(&t->undo_mutex);
    if (st == ST_OK) {
        st = pending_promise(cx, t->ts, t->pending.n);
    }
    if (st == ST_OK) {
        st = t->has_events ? admit_queued(cx, t) : admit_commit(cx, t);
        if (st != ST_OK) {
            pending_unpromise(t->ts, t->pending.n);
        }
    }
    if (st == ST_OK) {
        t->state = TXN_COMMITTING;
    }
    return st;
}

/* The short critical section: place in the log, timestamp, publication. */
static uint64_t commit_point(Txn *t, WalSpace *out_space)
{
    TxnSystem *ts = t->ts;
    UndoHeader *h = txn_header(t);
    const uint64_t now = txn_clock(ts);
    if (UNLIKELY(t->mark != 0)) {
        ASSERT(t->shared_ts >= t->mark);
        atomic_store(&h->shared_ts, t->shared_ts); /* until the commit it serves as a higher mark */
    }
    uint64_t place = 0;
    if (validation_due(t)) {
        place = t->reads->place;
        h->last = t->last;
        h->older_serial = atomic_load_explicit(&ts->newest_serial, memory_order_relaxed); /* relaxed: serial_mutex */
    }
    SYNC_POINT("txn.before_commit_point");
    spin_lock(&ts->commit_lock);
    *out_space = wal_reserve(&t->commit_op, COMMIT_BODY_BYTES);
    uint64_t last = atomic_load_explicit(&ts->published, memory_order_relaxed);
    uint64_t mine = now > last ? now : last + 1;
    h->serial_place = place < mine ? place : mine;
    h->commit_lsn = out_space->end.v;
    h->gate_lsn = t->async_commit ? t->gate.v : h->commit_lsn;
    /* seq_cst: before the ender asks who waits (lock_wait_txn); a reader that sees it sees commit_lsn. */
    atomic_store_explicit(&h->commit_ts, mine, memory_order_seq_cst);
    SYNC_POINT("txn.before_publication");
    if (t->note != NULL) {
        ts->commit_hook(t->note, mine, out_space->end);
    }
    if (t->has_events) {
        ASSERT(commit_record_start(out_space->end).v == out_space->start.v);
        commit_queue_push_locked(ts, &(QueuedCommit){{out_space->end, {mine}}, t->id, t->events});
    }
    outcome_note_commit(ts, t, t->id, mine);
    atomic_store_explicit(&ts->published, mine, memory_order_seq_cst);
    spin_unlock(&ts->commit_lock);
    if (validation_due(t)) {
        validation_publish(t, place < mine ? place : mine);
    }
    return mine;
}

/* Caller holds pending_mutex since before the commit point: a checkpoint's list has these frees exactly if the commit's
 * record is before it. */
static void pend_frees(Txn *t, uint64_t commit_ts, Lsn lsn)
{
    TxnSystem *ts = t->ts;
    for (size_t i = 0; i < t->pending.n; i++) {
        pending_commit(ts, t->pending.v[i], commit_ts, lsn);
    }
    ts->pending_promised -= t->pending.n;
}

Lsn txn_commit_finish(Ctx *cx, Txn *t)
{
    (void)cx;
    ASSERT(t->state == TXN_COMMITTING);
    TxnSystem *ts = t->ts;
    Lsn gate = t->gate;
    t->state = TXN_ENDED;
    if (t->id.v != 0) {
        WalSpace space;
        uint8_t body[COMMIT_BODY_BYTES];
        bool frees = t->pending.n > 0;
        if (frees) {
            mutex_lock(&ts->pending_mutex);
        }
        mutex_lock(&t->undo_mutex); /* not while a checkpoint reads the undo */
        uint64_t commit_ts = commit_point(t, &space);
        t->ended = true;
        mutex_unlock(&t->undo_mutex);
        store_u64(body, commit_ts);
        wal_fill(&t->commit_op, &space, WAL_TXN_COMMIT, t->has_events ? COMMIT_HAS_EVENTS : 0, t->id, body, sizeof body);
        op_end(&t->commit_op);
        if (frees) {
            pend_frees(t, commit_ts, space.end);
            mutex_unlock(&ts->pending_mutex);
        }
        leave(t);
        if (UNLIKELY(t->notes.n > 0)) { /* Followers hold its locks until they get the record, whoever waits for it. */
            wal_request(ts->store, space.end);
        }
        if (t->async_commit) {
            wal_request_soon(ts->store, space.end);
        } else {
            gate = space.end;
        }
    } else if (t->note != NULL) {
        ts->commit_hook(t->note, 0, gate);
    }
    go_home(t);
    return lsn_le(gate, wal_durable(ts->store)) ? LSN_NONE : gate;
}

Status txn_commit(Ctx *cx, Txn *t, Lsn *out_gate)
{
    Status st = txn_commit_begin(cx, t);
    if (st == ST_OK) {
        *out_gate = txn_commit_finish(cx, t);
    }
    return st;
}

/* Damage that a rollback cannot pass over is met again by every start, which must report it as what it is. */
static Status stop_after_rollback(Ctx *cx, TxnSystem *ts, Status st)
{
    if (!status_is_damage(st)) {
        return store_stop(ts->store, "rolling back; the engine stops, restart recovers", cx->err);
    }
    Error cause;
    damage_hint(cx->err);
    err_copy(&cause, cx->err);
    Status stopped = store_stop(ts->store, "rolling back; the engine stops", ts->recovering ? &cause : cx->err);
    return ts->recovering ? st : stopped;
}

Status txn_abort(Ctx *cx, Txn *t)
{
    TxnSystem *ts = t->ts;
    Status st = ST_OK;
    if (t->state == TXN_COMMITTING && t->id.v != 0) {
        if (validation_due(t)) {
            validation_end(t);
        }
        op_end(&t->commit_op);
        pending_unpromise(ts, t->pending.n);
        if (t->has_events) {
            commit_queue_unpromise(ts);
        }
    }
    t->state = TXN_ENDED;
    if (t->id.v != 0) {
        validation_withdraw(t);
        if (UNLIKELY(t->mark != 0)) {
            mark_withdraw(t);
        }
        st = rollback_all(cx, t);
        atomic_fetch_add_explicit(&ts->aborts, 1, memory_order_relaxed);
        if (st == ST_OK) {
            outcome_note_abort(ts, t->id);
            txn_end_writing(t, COMMIT_ABORTED, LSN_NONE);
        } else {
            /*
             * Its changes stand unfinished in the pages. A later checkpoint would not know of its undo records any more, so there must
             * be none: the log as it is undoes them at the next start.
             */
            st = stop_after_rollback(cx, ts, st);
            txn_abandon(t);
            lock_txn_ended(ts->locks, t->id); /* its waiters learn that the engine has stopped */
        }
    }
    go_home(t);
    return st;
}

/* A rollback that could not be completed: the transaction stays "running" for all who look, for ever (until restart). */
void txn_abandon(Txn *t)
{
    unlist(t);
    mutex_lock(&t->ts->mutex);
    t->ts->abandoned = true;
    mutex_unlock(&t->ts->mutex);
    t->lane = NULL; /* never handed out again */
}

/* ---- savepoints ---- */

void txn_savepoint(Txn *t, TxnSavepoint *out)
{
    *out = (TxnSavepoint){.undo = t->last, .n_pending = t->pending.n, .locks = lock_mark(&t->locks)};
}

Status txn_rollback_to(Ctx *cx, Txn *t, const TxnSavepoint *sp)
{
    Status st = ST_OK;
    if (UNLIKELY(t->deferred != NULL)) {
        deferred_roll_back(t, sp->undo);
    }
    if (t->id.v != 0) {
        st = rollback_to(cx, t, sp->undo == 0 ? t->header : sp->undo);
    }
    if (st == ST_OK) {
        mutex_lock(&t->undo_mutex);
        t->pending.n = sp->n_pending;
        mutex_unlock(&t->undo_mutex);
        if (t->reads != NULL) { /* what was read stays recorded, so the tables and indexes that it names must stay */
            lock_release_since_but_weak(&t->locks, sp->locks);
        } else {
            lock_release_since(&t->locks, sp->locks);
        }
        /* Who waits for a row or key that was given back looks again, and waits on for what was not. */
        if (t->id.v != 0) {
            lock_txn_ended(t->ts->locks, t->id);
        }
    }
    return st;
}

/* ---- small things ---- */

Status txn_too_large(Ctx *cx, size_t bytes)
{
    Status st = ctx_nomem(cx, bytes);
    err_hint(cx->err, "Raise memory_limit, or change fewer rows in one transaction.");
    return st;
}

TxnId txn_id(const Txn *t)
{
    return t->id;
}
Lsn txn_gate(const Txn *t)
{
    return t->gate;
}
LockOwner *txn_lock_owner(Txn *t)
{
    return &t->locks;
}
Ts txn_snapshot_ts(const Txn *t)
{
    return (Ts){t->snapshot};
}
TxnIsolation txn_isolation(const Txn *t)
{
    return t->isolation;
}

void txn_set_commit_hook(TxnSystem *ts, TxnCommitHook *hook)
{
    ts->commit_hook = hook;
}

void txn_set_commit_note(Txn *t, void *note)
{
    ASSERT(t->ts->commit_hook != NULL);
    t->note = note;
}

void txn_set_async_commit(Txn *t, bool async)
{
    t->async_commit = async;
}

void txn_raise_gate(Txn *t, Lsn lsn)
{
    t->gate = lsn_max(t->gate, lsn);
}

Lsn txn_take_gate(Txn *t)
{
    Lsn gate = t->gate;
    t->gate = LSN_NONE;
    return gate;
}

/* ---- appending undo records ---- */

UndoPtr undo_push(Txn *t, const UndoNew *n)
{
    UndoPtr ptr;
    UndoRec *r = undo_begin_append(t->lane, n->payload_len, &ptr);
    r->type = (uint8_t)n->type;
    atomic_init(&r->flags, n->flags);
    r->n = n->n;
    r->command = t->command;
    r->old_stamp = n->old_stamp;
    r->txn = t->id.v;
    r->header = t->header;
    atomic_init(&r->prev_row, n->prev_row);
    r->prev_txn = t->last;
    r->tid = n->tid;
    r->moved_to = n->moved_to;
    r->object = n->object.id.v;
    r->object_header = n->object.header.v;
    r->lsn = n->lsn.v;
    r->aux = n->aux;
    if (n->payload_len > 0) {
        memcpy(r + 1, n->payload, n->payload_len);
    }
    undo_publish(t->lane, r);
    t->changed |= n->type != UNDO_LOCK;
    t->undo_bytes += r->len;
    if (UNLIKELY(t->undo_bytes >= t->ts->config.large_undo_bytes) && undo_is_change(r)) {
        changed_tables_add(&t->tables, t->ts->budget, n->object.id);
    }
    count_own(&t->lane->running_bytes, r->len);
    count_own(&t->lane->running_rows, n->n + 1u);
    t->last = ptr;
    t->last_lsn = lsn_max(t->last_lsn, n->lsn);
    return ptr;
}
