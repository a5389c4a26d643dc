/*
 * txn/row.c: locking, updating and deleting one row.
 *
 * Every change: admission; page latched exclusively; chain_check says whether the row may be changed; everything that can fail
 * (version table room, undo room, building the change); then log, undo record, version table, which cannot fail.
 *
 * X1  The record's undo entry is appended before undo_mutex is released, so a checkpoint dumps both or neither.
 * X2  A row's chain gets an entry for each change of a running transaction before its page latch is released: nobody sees
 *     an unfinished change without its undo.
 *
 * Queues, and how locks follow a row that moves: ROW_LOCKS.md.
 */
#include "access/encoded/deletes.h"
#include "access/long/long_borrowed.h"
#include "access/sparse/page_plan.h"
#include "base/try.h"
#include "storage/object/page_owner.h"
#include "storage/store_feature.h"
#include "txn/carry.h"
#include "txn/ctid/watch_int.h"
#include "txn/prepared/prepared_int.h"
#include "txn/shrink/row_page.h"
#include "txn/undo/versions_spill.h"
#include "txn/wait_context.h"

/* ---- a request for a row ---- */

typedef struct RowChange {
    Txn *t;
    TxnTable *tb;
    Tid tid; /* follows the row */
    TxnRowLock strength;
    uint64_t seen;
    const HeapShape *shape; /* NULL where columns are not read */
    bool deletes;           /* the request is a DELETE */
    bool has_handed_over;   /* the move that this request ends has updated the row already */
    bool changed;           /* by a commit that the caller has not seen: the row is only locked */
    bool queued;            /* has its turn in the queue of the address `queue` */
    Tid queue;
    /* A KEY SHARE lock that is being extended to the addresses where an unfinished transaction has moved the row. */
    struct {
        UndoPtr record; /* 0 = none */
        UndoPtr before; /* the transaction's last record before it */
        Tid from;       /* where it began */
        UndoPtr move;   /* the record of the unfinished move that has led to `tid`; 0 = none */
        bool is_stale;  /* that move has been committed or rolled back since */
    } partial;
    /* results, while latched */
    BufFrame *frame;
    HeapPage page;
    unsigned slot;
    ChainCheck check;
    bool is_frozen;    /* the row may be changed, but its page must first thaw, or get a patch */
    uint32_t undo_wal; /* bytes of log that undoing the change takes; 0: the row was not changed */
} RowChange;

static uint64_t effective(const Txn *t, TxnSeen seen)
{
    return t->crosscheck != 0 ? t->crosscheck : seen.ts.v > t->snapshot ? seen.ts.v : t->snapshot;
}

/* Does the transaction hold the row in this strength or a greater one? */
static bool holds(const RowChange *rc, TxnRowLock strength)
{
    return rc->check.held >> strength != 0;
}

/* R5: a rollback marks the move's record before it takes the new version from its page. Inside an epoch. */
static Status check_move(Ctx *cx, RowChange *rc)
{
    TxnId mover = TXN_NONE;
    ASSERT(rc->partial.record != 0);
    TRY(chain_holder(cx, rc->t->ts, rc->partial.move, &mover));
    rc->partial.is_stale = mover.v == 0;
    return ST_OK;
}

static Status latch_row(Ctx *cx, RowChange *rc)
{
    Status st = row_page_fix(cx, rc->tb, tid_page(rc->tid), LATCH_EXCLUSIVE, &rc->frame);
    if (st != ST_OK) {
        return st;
    }
    st = heap_open(buf_page(rc->frame), rc->shape, cx->err, &rc->page);
    epoch_enter(rc->t->ts->epoch);
    st = st == ST_OK ? snapshot_valid(cx, rc->t->ts, effective(rc->t, (TxnSeen){TS_NONE})) : st;
    if (UNLIKELY(rc->partial.move != 0) && st == ST_OK) {
        st = check_move(cx, rc);
    }
    if (st == ST_OK && !rc->partial.is_stale && heap_find(&rc->page, rc->tid, &rc->slot)) {
        st = chain_check(cx, rc->t, rc->frame, &rc->page, rc->slot, rc->strength, rc->seen, &rc->check);
    } else {
        rc->check = (ChainCheck){.verdict = CHAIN_GONE};
    }
    epoch_leave(rc->t->ts->epoch);
    if (st != ST_OK) {
        buf_unfix(rc->frame);
    }
    return st;
}

/* Links a new undo record into the row's chain. */
static void chain_add(RowChange *rc, UndoNew *n)
{
    ASSERT(!rc->check.leaving); /* R3 */
    n->prev_row = rc->check.keep;
    n->flags |= rc->check.foreign_locks ? UNDO_LOCKS_BELOW : 0;
    n->tid = rc->tid.v;
    n->object = rc->tb->ref;
    UndoPtr ptr = undo_push(rc->t, n);
    versions_set(page_versions(rc->frame), rc->slot, ptr);
}

/* ---- locking the latched row ---- */

/* One record, which stands in no chain, serves all the addresses. */
static Status extend_lock(Ctx *cx, RowChange *rc)
{
    Txn *t = rc->t;
    ASSERT(rc->strength == TXN_KEY_SHARE);
    if (rc->partial.record == 0) {
        UndoNew n = {.type = UNDO_LOCK, .aux = TXN_KEY_SHARE, .tid = rc->tid.v, .object = rc->tb->ref};
        rc->partial.from = rc->tid;
        rc->partial.before = t->last;
        rc->partial.record = undo_push(t, &n);
    }
    return carried_add(cx, t->ts, rc->frame, rc->tb->ref, (CarriedLock){rc->partial.record, t->header, rc->tid});
}

static Status lock_latched(Ctx *cx, RowChange *rc)
{
    if (holds(rc, rc->strength)) {
        return ST_OK;
    }
    if (rc->check.leaving || rc->partial.record != 0) {
        return extend_lock(cx, rc);
    }
    TRY(versions_reserve(cx, rc->t->ts, rc->frame, rc->tb->ref, 1));
    chain_add(rc, &(UndoNew){.type = UNDO_LOCK, .aux = rc->strength});
    return ST_OK;
}

/* ---- waiting for others ---- */

void txn_set_wait_context(Ctx *cx, const char *doing, TxnTable *tb, Tid tid, const char *relation)
{
    err_context(cx->err, "while %s tuple (%u,%u) in relation \"%s\"", doing,
                object_page_ordinal(txn_table_object(tb), tid_page(tid)), tid_slot(tid) + 1, relation);
}

/* These conflict with one another as the strengths do. */
static const LockMode queue_modes[] = {[TXN_KEY_SHARE] = LOCK_ACCESS_SHARE,
                                       [TXN_SHARE] = LOCK_ROW_SHARE,
                                       [TXN_NO_KEY_UPDATE] = LOCK_EXCLUSIVE,
                                       [TXN_UPDATE] = LOCK_ACCESS_EXCLUSIVE};

static Status join_queue(Ctx *cx, RowChange *rc)
{
    LockTag tag = lock_tag_row(rc->tb->database, rc->tb->relation, rc->tid);
    TRY(lock_acquire(cx, &rc->t->locks, &tag, queue_modes[rc->strength], LOCK_WAIT, -1));
    rc->queued = true;
    rc->queue = rc->tid;
    return ST_OK;
}

static void leave_queue(const RowChange *rc)
{
    if (rc->queued) {
        LockTag tag = lock_tag_row(rc->tb->database, rc->tb->relation, rc->queue);
        (void)lock_release(&rc->t->locks, &tag, queue_modes[rc->strength]);
    }
}

/* R2: the request begins again without its partial lock, for which the mover may be waiting by now. */
static Status retreat(Ctx *cx, RowChange *rc)
{
    TRY(rollback_to(cx, rc->t, rc->partial.before));
    lock_txn_ended(rc->t->ts->locks, rc->t->id);
    rc->partial.record = rc->partial.move = 0;
    rc->partial.is_stale = false;
    rc->tid = rc->partial.from;
    return ST_OK;
}

/*
 * Somebody stands in the way. First a place in the row's queue is taken, so that waiters get their turn in order
 * (PostgreSQL's heavyweight tuple lock); with it the row is looked at again, and then the one in the way is waited for.
 * A transaction that holds a weaker lock on the row does not queue: those in the queue may be waiting for it.
 */
static Status wait_turn(Ctx *cx, RowChange *rc, LockWait wait, const char *doing)
{
    TRY(rc->partial.record != 0 ? retreat(cx, rc) : ST_OK);
    /* To its client it has ended. A loser has none, and must not hold up a queue. */
    if (wait != LOCK_WAIT && is_given_up(rc->t->ts, rc->check.wait_for) && !is_loser(rc->t->ts, rc->check.wait_for)) {
        return wait_for_writer(cx, rc->t, rc->check.wait_for, rc->check.wait_record);
    }
    if (wait == LOCK_TRY) {
        return ST_WOULD_BLOCK;
    }
    if (wait == LOCK_NOWAIT) {
        return err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "could not obtain lock on row");
    }
    if (!rc->queued && rc->check.held == 0) {
        return join_queue(cx, rc);
    }
    Status st = wait_for_writer(cx, rc->t, rc->check.wait_for, rc->check.wait_record);
    if (st != ST_OK && rc->tb->name != NULL) {
        txn_set_wait_context(cx, doing, rc->tb, rc->tid, rc->tb->name);
    }
    return st;
}

/* ---- the loop around every change of an existing row ---- */

/* Makes the change on the latched row: everything fallible, then log and undo. ST_RETRY is not allowed. */
typedef Status (*ChangeFn)(Ctx *cx, RowChange *rc, StoreOp *op, void *arg);

typedef struct ChangePlan {
    OpNeed need;
    uint32_t undo_payload;
    ChangeFn fn; /* NULL: the row is only locked */
    void *arg;
    bool only_locks; /* and no change is to follow */
    bool only_marks; /* a frozen page can take that */
} ChangePlan;

static Status change_latched(Ctx *cx, RowChange *rc, const ChangePlan *plan, StoreOp *op)
{
    if (UNLIKELY(rc->has_handed_over)) {
        ASSERT(rc->check.verdict == CHAIN_SELF && !rc->check.by_later);
        rc->check.verdict = rc->check.wait_record != 0 ? CHAIN_WAIT : CHAIN_FREE;
    }
    const bool writes = rc->check.verdict == CHAIN_FREE && plan->fn != NULL && !rc->changed;
    rc->is_frozen = writes && !plan->only_marks && buf_is_frozen(rc->frame);
    if (writes) {
        return rc->is_frozen ? ST_OK : plan->fn(cx, rc, op, plan->arg);
    }
    switch (rc->check.verdict) {
    case CHAIN_FREE: return lock_latched(cx, rc);
    case CHAIN_CHANGED: return rc->t->isolation == TXN_READ_COMMITTED ? lock_latched(cx, rc) : ST_OK;
    default: return ST_OK;
    }
}

static Status try_change(Ctx *cx, RowChange *rc, const ChangePlan *plan)
{
    Txn *t = rc->t;
    StoreOp op;
    TRY(versions_make_room(cx, t->ts));
    Status st = op_begin(cx, t->ts->store, &plan->need, &op);
    if (st != ST_OK) {
        return st;
    }
    rc->undo_wal = 0;
    mutex_lock(&t->undo_mutex);
    st = undo_reserve(cx, &t->ts->undo, t->lane, plan->undo_payload);
    if (st == ST_OK) {
        st = latch_row(cx, rc);
        if (st == ST_OK) {
            st = change_latched(cx, rc, plan, &op);
            versions_trim(t->ts, rc->frame); /* made for a change that then was not */
            buf_unfix(rc->frame);
        } else if (st == ST_NOT_FOUND) {
            rc->check = (ChainCheck){.verdict = CHAIN_GONE};
            rc->is_frozen = false;
            st = row_page_missed(cx, t, effective(t, (TxnSeen){TS_NONE}), st);
        }
    }
    mutex_unlock(&t->undo_mutex);
    op_end(&op);
    rollback_keep_reserve(t, plan->need.undo_wal_bytes, rc->undo_wal);
    return st;
}

static Status not_serializable(Ctx *cx, const char *change)
{
    return err_set(cx->err, ST_SERIALIZATION_FAILURE, "could not serialize access due to concurrent %s", change);
}

/* Has the row another address to visit? If it was held before, the mover carries that lock. */
static bool goes_on(const RowChange *rc)
{
    const ChainCheck *c = &rc->check;
    return c->verdict == CHAIN_MOVED || c->verdict == CHAIN_PASSED || (c->leaving && c->held == 0);
}

/* Ends with the verdict at the row's last address. Each round more follows a wait for another transaction, one of its moves or their end, or a thaw. */
static Status pursue(Ctx *cx, RowChange *rc, const ChangePlan *plan, LockWait wait)
{
    for (;;) {
        TRY(try_change(cx, rc, plan));
        if (UNLIKELY(rc->is_frozen)) {
            TRY((plan->only_marks ? heap_delete_prepare : page_thaw)(cx, rc->tb->object, tid_page(rc->tid)));
            continue;
        }
        if (UNLIKELY(rc->partial.is_stale)) {
            TRY(retreat(cx, rc));
            TRY(ctx_poll(cx));
            continue;
        }
        if (rc->partial.record != 0 && rc->check.verdict != CHAIN_GONE) {
            TRY(places_log(cx, rc->t->ts, &(CarriedLock){.record = rc->partial.record}, 1, rc->tid));
        }
        TRY(ctx_poll(cx));
        const ChainVerdict verdict = rc->check.verdict;
        rc->changed |= verdict == CHAIN_CHANGED || verdict == CHAIN_MOVED;
        if (rc->changed && rc->t->isolation != TXN_READ_COMMITTED) {
            return not_serializable(cx, "update");
        }
        if (verdict == CHAIN_WAIT) {
            TRY(wait_turn(cx, rc, wait, plan->only_locks ? "locking" : rc->deletes ? "deleting" : "updating"));
        } else if (goes_on(rc)) {
            SYNC_POINT("txn.row.follow");
            rc->tid = rc->check.moved_to;
            rc->partial.move = rc->check.leaving ? rc->check.keep : 0; /* R3: the delete is the chain's head */
        } else {
            return ST_OK;
        }
    }
}

static Status change_row(Ctx *cx, RowChange *rc, const ChangePlan *plan, LockWait wait, TxnRowResult *out_result,
                         Tid *out_tid)
{
    TRY(txn_assign_id(cx, rc->t));
    Status st = pursue(cx, rc, plan, wait);
    leave_queue(rc);
    TRY(st);
    const ChainCheck *c = &rc->check;
    if (c->deleted_after && rc->t->isolation != TXN_READ_COMMITTED) {
        return not_serializable(cx, plan->only_locks || c->left_table ? "update" : "delete"); /* PostgreSQL's words */
    }
    if (c->deleted_after && c->left_table) {
        return err_set(cx->err, ST_SERIALIZATION_FAILURE,
                       "tuple to be locked was already moved to another partition due to concurrent update");
    }
    /* An unfinished move that leads nowhere has been rolled back: the row is where the lock already is. */
    if (c->verdict == CHAIN_GONE && (rc->partial.record == 0 || c->deleted_after)) {
        *out_result = TXN_ROW_GONE;
    } else if (c->verdict == CHAIN_SELF) {
        *out_result = TXN_ROW_SELF;
        rc->t->met_later_command = c->by_later;
    } else if (rc->changed) {
        *out_result = TXN_ROW_CHANGED;
        *out_tid = rc->partial.record != 0 ? rc->partial.from : rc->tid;
    } else {
        *out_result = TXN_ROW_OK;
    }
    return ST_OK;
}

/* ---- lock ---- */

Status txn_lock_row(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnRowLock strength, LockWait wait, TxnSeen seen,
                    TxnRowResult *out_result, Tid *out_tid)
{
    RowChange rc = {.t = t, .tb = tb, .tid = tid, .strength = strength, .seen = effective(t, seen)};
    ChangePlan plan = {.need = {.frames = 1}, .only_locks = true};
    return change_row(cx, &rc, &plan, wait, out_result, out_tid);
}

/* The first step of a change that takes several. */
static Status lock_for_change(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnRowLock strength, TxnSeen seen,
                              TxnRowResult *out_result, Tid *out_tid)
{
    RowChange rc = {.t = t, .tb = tb, .tid = tid, .strength = strength, .seen = effective(t, seen)};
    return change_row(cx, &rc, &(ChangePlan){.need = {.frames = 1}}, LOCK_WAIT, out_result, out_tid);
}

/* ---- delete ---- */

enum { DELETE_BODY_BYTES = OBJECT_BODY_BYTES + 4 + 8 };

typedef struct DeleteArg {
    Tid moved_to;
    CarriedLocks followers; /* result: the locks of others on a row that keeps its key */
} DeleteArg;

static Status mark_row(Ctx *cx, RowChange *rc, StoreOp *op, DeleteArg *d, HeapDelete *marking)
{
    Txn *t = rc->t;
    const bool keeps_key = rc->strength < TXN_UPDATE && !holds(rc, TXN_UPDATE);
    TRY(versions_reserve(cx, t->ts, rc->frame, rc->tb->ref, 1));
    TRY(keeps_key ? carry_collect(cx, t, rc->frame, rc->slot, &d->followers) : ST_OK);
    uint8_t body[DELETE_BODY_BYTES];
    uint16_t slot = (uint16_t)rc->slot;
    uint32_t old_stamp = heap_row(&rc->page, rc->slot).stamp;
    uint32_t stamp = (uint32_t)t->id.v;
    HeapData data;
    put_object(body, rc->tb->ref);
    store_u32(body + 16, old_stamp);
    store_u64(body + 20, d->moved_to.v);
    heap_mark_build(&rc->page, HEAP_REDO_MARK, &slot, &stamp, 1, t->buf, &data);
    const uint8_t flags = keeps_key ? UNDO_KEEPS_KEY : 0;
    Lsn lsn = heap_delete_log(op, marking, &data, flags, t->id, body, sizeof body);
    UndoNew n = {.type = UNDO_DELETE, .old_stamp = old_stamp, .moved_to = d->moved_to.v, .lsn = lsn};
    n.flags = flags;
    chain_add(rc, &n);
    versions_add_delete(t->ts, page_versions(rc->frame));
    if (d->moved_to.v != 0 && d->moved_to.v != MOVED_TO_OTHER_TABLE) {
        move_remember(rc->tb, (MovedRow){rc->tid, old_stamp}, (MovedRow){d->moved_to, stamp}, lsn);
    }
    rc->undo_wal = rollback_delete_bytes();
    return ST_OK;
}

static Status do_delete(Ctx *cx, RowChange *rc, StoreOp *op, void *arg)
{
    HeapDelete marking;
    Status st = heap_delete_begin(cx, rc->frame, &marking);
    rc->is_frozen = st == ST_NOT_FOUND;
    if (st == ST_OK) {
        st = mark_row(cx, rc, op, arg, &marking);
        heap_delete_end(&marking);
    }
    return rc->is_frozen ? ST_OK : st;
}

static ChangePlan delete_plan(DeleteArg *arg)
{
    uint32_t redo = wal_record_bytes(1, heap_mark_bytes(1) + DELETE_BODY_BYTES) + patch_wal_bytes(1);
    uint32_t undo = rollback_delete_bytes();
    return (ChangePlan){.need = {.wal_bytes = redo, .undo_wal_bytes = undo, .frames = 3}, .fn = do_delete, .arg = arg, .only_marks = true};
}

static Status delete_row(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, Tid moved_to, TxnRowResult *out_result,
                         Tid *out_tid)
{
    DeleteArg arg = {.moved_to = moved_to};
    RowChange rc = {.t = t, .tb = tb, .tid = tid, .strength = TXN_UPDATE, .seen = effective(t, seen), .deletes = true};
    ChangePlan plan = delete_plan(&arg);
    Status st = change_row(cx, &rc, &plan, LOCK_WAIT, out_result, out_tid);
    ctx_count(cx, COUNT_ROWS_DELETED, st == ST_OK && *out_result == TXN_ROW_OK);
    return st;
}

Status txn_delete(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid)
{
    TRY(pace_delete(cx, &t->ts->pace));
    return delete_row(cx, t, tb, tid, seen, TID_NONE, out_result, out_tid);
}

Status txn_delete_moved(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid)
{
    TRY(pace_delete(cx, &t->ts->pace));
    return delete_row(cx, t, tb, tid, seen, (Tid){MOVED_TO_OTHER_TABLE}, out_result, out_tid);
}

/* ---- update in place ---- */

enum { UPDATE_BODY_BYTES = OBJECT_BODY_BYTES + 4 + 4 }; /* the before image follows */

typedef struct UpdateArg {
    const uint16_t *columns;
    const HeapValue *values;
    unsigned n;
    bool hands_over; /* the old values get another owner, and are not freed */
    bool no_room;
} UpdateArg;

/* Chains that the update lets go of are freed when its commit is older than every snapshot. */
static Status note_old_chains(Ctx *cx, Txn *t, ObjectRef object, const uint8_t *list, uint32_t len)
{
    HeapList it;
    uint16_t column;
    uint8_t width;
    HeapValue v;
    Status st = heap_list_begin(&it, list, len, cx->err);
    while (st == ST_OK && (st = heap_list_next(&it, cx->err, &column, &width, &v)) == ST_OK) {
        if (v.state == HEAP_OVERFLOW && !VEC_PUSH(&t->pending, ((PendingFree){object, {v.view.ref}, 0, 0}))) {
            return txn_too_large(cx, sizeof(PendingFree));
        }
    }
    return st == ST_END ? ST_OK : st;
}

static Status do_update(Ctx *cx, RowChange *rc, StoreOp *op, void *arg)
{
    UpdateArg *u = arg;
    Txn *t = rc->t;
    uint32_t freed;
    uint32_t list_len;
    HeapData data;
    uint8_t *body = t->buf + HEAP_DATA_MAX;
    if (!u->hands_over && UNLIKELY(table_is_watched(rc->tb))) { /* W1: the watch has begun since txn_update asked */
        u->no_room = true;
        return lock_latched(cx, rc);
    }
    HeapFit fit = heap_update_build(&rc->page, rc->slot, u->columns, u->values, u->n, versions_reserved(rc->frame),
                                    (uint32_t)t->id.v, t->buf, &data, &freed);
    if (UNLIKELY(fit != HEAP_FITS) &&
        page_lay_out_again(t, op, rc->frame, rc->shape, fit == HEAP_NO_ROOM ? page_plan_shrink(&rc->page) : 0, &rc->page)) {
        fit = heap_update_build(&rc->page, rc->slot, u->columns, u->values, u->n, versions_reserved(rc->frame),
                                (uint32_t)t->id.v, t->buf, &data, &freed);
    }
    if (fit != HEAP_FITS) {
        page_plan_note_growth(&rc->tb->heap, &rc->page, rc->slot, u->columns, u->values, u->n);
        learnt_growth_save(&t->ts->learnt_growth, &rc->tb->heap);
        u->no_room = true;
        return lock_latched(cx, rc); /* the move that follows keeps this turn */
    }
    Status st = heap_before_image(&rc->page, rc->slot, u->columns, u->n, cx->err, body + UPDATE_BODY_BYTES, &list_len);
    if (st == ST_OK) {
        st = versions_reserve(cx, t->ts, rc->frame, rc->tb->ref, 1);
    }
    if (st == ST_OK && !u->hands_over) {
        st = note_old_chains(cx, t, rc->tb->ref, body + UPDATE_BODY_BYTES, list_len);
    }
    if (st != ST_OK) {
        return st;
    }
    uint32_t old_stamp = heap_row(&rc->page, rc->slot).stamp;
    put_object(body, rc->tb->ref);
    store_u32(body + 16, old_stamp);
    store_u32(body + 20, freed);
    const uint8_t flags = holds(rc, TXN_UPDATE) ? UNDO_FOR_UPDATE : 0;
    Lsn lsn = heap_log(op, rc->frame, &data, flags, t->id, body, UPDATE_BODY_BYTES + list_len);
    UndoNew n = {.type = UNDO_UPDATE,
                 .old_stamp = old_stamp,
                 .flags = flags,
                 .aux = freed,
                 .lsn = lsn,
                 .payload = body + UPDATE_BODY_BYTES,
                 .payload_len = list_len};
    chain_add(rc, &n);
    page_versions(rc->frame)->reserved += freed;
    rc->undo_wal = rollback_update_bytes(list_len);
    return ST_OK;
}

/* `before`: the most bytes of the before image. */
static inline OpNeed update_need(const HeapLayout *l, const UpdateArg *u, uint32_t before)
{
    const uint32_t redo = heap_update_bytes_max(l, u->columns, u->values, u->n);
    return (OpNeed){.wal_bytes = wal_record_bytes(1, redo + UPDATE_BODY_BYTES + before) +
                                 wal_record_bytes(1, heap_relayout_bytes_max(l)),
                    .undo_wal_bytes = rollback_update_bytes(before),
                    .frames = 2};
}

/* Values too long for the page go to chains first; *out_values is the array to use, in the arena if it had to change. */
static Status spill_values(Ctx *cx, Txn *t, TxnTable *tb, const uint16_t *columns, const HeapValue *values,
                           const bool *push, unsigned n, const HeapValue **out_values)
{
    *out_values = values;
    HeapValue *copy = NULL;
    for (unsigned i = 0; i < n; i++) {
        if (!push[i]) {
            continue;
        }
        if (copy == NULL) {
            copy = arena_copy(cx->arena, values, n * sizeof *values);
            if (copy == NULL) {
                return ctx_nomem(cx, n * sizeof *values);
            }
        }
        Status st = overflow_store(cx, t, tb, columns[i], &copy[i]);
        if (st != ST_OK) {
            return st;
        }
        *out_values = copy;
    }
    return ST_OK;
}

Status txn_update(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                  const HeapValue *values, unsigned n, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid,
                  bool *out_no_room)
{
    const HeapLayout *l = heap_newest(shape);
    bool *push = arena_alloc0(cx->arena, n + 1u);
    if (push == NULL) {
        return ctx_nomem(cx, n);
    }
    bool spills = false;
    for (unsigned i = 0; i < n; i++) {
        push[i] = l->columns[columns[i]].width == HEAP_STRING && values[i].state == HEAP_PRESENT &&
                  (values[i].view.len > HEAP_INLINE_MAX || overflow_pays(cx, tb, l, columns[i], &values[i]));
        spills |= push[i];
    }
    UndoPtr before_chains = 0;
    *out_no_room = false;
    const uint32_t before = heap_before_bytes_max(l, columns, n);
    /* The old values might not fit a record, and a move needs none of them. In a watched table the ctid must change. */
    if (UPDATE_BODY_BYTES + before > HEAP_DATA_MAX || UNLIKELY(table_is_watched(tb))) {
        TRY(lock_for_change(cx, t, tb, tid, TXN_NO_KEY_UPDATE, seen, out_result, out_tid));
        *out_no_room = *out_result == TXN_ROW_OK;
        return ST_OK;
    }
    if (spills) { /* the lock comes first: it must stay when the chains are taken back */
        TRY(lock_for_change(cx, t, tb, tid, TXN_NO_KEY_UPDATE, seen, out_result, out_tid));
        if (*out_result != TXN_ROW_OK) {
            return ST_OK;
        }
        before_chains = t->last;
        TRY(spill_values(cx, t, tb, columns, values, push, n, &values));
    }
    UpdateArg arg = {.columns = columns, .values = values, .n = n};
    ChangePlan plan = {.need = update_need(l, &arg, before), .undo_payload = before, .fn = do_update, .arg = &arg};
    RowChange rc = {
        .t = t, .tb = tb, .tid = tid, .strength = TXN_NO_KEY_UPDATE, .seen = effective(t, seen), .shape = shape};
    TRY(change_row(cx, &rc, &plan, LOCK_WAIT, out_result, out_tid));
    ASSERT(!spills || *out_result == TXN_ROW_OK);
    *out_no_room = arg.no_room;
    ctx_count(cx, COUNT_ROWS_UPDATED, *out_result == TXN_ROW_OK && !arg.no_room);
    return spills && arg.no_room ? rollback_to(cx, t, before_chains) : ST_OK;
}

/* ---- the long values of a row that moves ---- */

/* The long values that the new version names, ascending by column. do_hand_over leaves those that it has got. */
typedef struct HandOver {
    uint16_t *columns;
    HeapValue *values;
    unsigned n;
} HandOver;

/* An update in place makes the old version's references borrowed ones, so its undo gives the values back (G5). */
static Status do_hand_over(Ctx *cx, RowChange *rc, StoreOp *op, void *arg)
{
    HandOver *h = arg;
    UpdateArg update = {.columns = h->columns, .values = h->values, .hands_over = true};
    for (unsigned i = 0; i < h->n && !rc->page.packed; i++) {
        HeapValue stored;
        TRY(heap_read(&rc->page, rc->slot, &h->columns[i], 1, (char *)rc->t->buf, cx->err, &stored));
        if (stored.state == HEAP_OVERFLOW && stored.view.ref == h->values[i].view.ref &&
            !long_value_is_borrowed(&stored)) {
            stored.view.ref |= LONG_REF_BORROWED;
            h->columns[update.n] = h->columns[i];
            h->values[update.n++] = stored;
        }
    }
    if (update.n > 0) {
        TRY(do_update(cx, rc, op, &update));
    }
    h->n = update.no_room ? 0 : update.n;
    return ST_OK;
}

static bool is_reference(const HeapLayout *l, const HeapValue *row, unsigned column)
{
    return row[column].state == HEAP_OVERFLOW && l->columns[column].width == HEAP_STRING && !l->columns[column].dropped;
}

static Status hand_over(Ctx *cx, RowChange rc, const HeapValue *row, HandOver *h)
{
    const HeapLayout *l = heap_newest(rc.shape);
    h->columns = ARENA_ARRAY(cx->arena, uint16_t, l->n_columns);
    h->values = ARENA_ARRAY(cx->arena, HeapValue, l->n_columns);
    if (h->columns == NULL || h->values == NULL) {
        return ctx_nomem(cx, l->n_columns * sizeof *row);
    }
    for (uint16_t c = 0; c < l->n_columns; c++) {
        if (is_reference(l, row, c)) {
            h->columns[h->n] = c;
            h->values[h->n++] = row[c];
        }
    }
    const UpdateArg all = {.columns = h->columns, .values = h->values, .n = h->n};
    const uint32_t before = heap_list_bytes_max(l, h->columns, h->values, h->n);
    const ChangePlan plan = {.need = update_need(l, &all, before), .undo_payload = before, .fn = do_hand_over, .arg = h};
    TxnRowResult result = TXN_ROW_OK;
    ASSERT(UPDATE_BODY_BYTES + before <= HEAP_DATA_MAX);
    TRY(change_row(cx, &rc, &plan, LOCK_WAIT, &result, &(Tid){0}));
    ASSERT(result == TXN_ROW_OK); /* the row is locked */
    return ST_OK;
}

/*
 * Makes *io_row a row that owns all the long values that it names. The locked row of `rc` hands over those that it has in the same
 * column; the others are read, to be stored again.
 */
static __attribute__((noinline)) Status own_long_values(Ctx *cx, RowChange *rc, const HeapValue **io_row)
{
    const HeapLayout *l = heap_newest(rc->shape);
    HandOver handed = {.n = 0};
    HeapValue *row = arena_copy(cx->arena, *io_row, l->n_columns * sizeof *row);
    if (row == NULL) {
        return ctx_nomem(cx, l->n_columns * sizeof *row);
    }
    if (store_allows(rc->t->ts->store, STORE_SHARED_VALUES)) {
        TRY(hand_over(cx, *rc, row, &handed));
        SYNC_POINT("txn.row.handed_over");
    }
    for (unsigned c = 0, next = 0; c < l->n_columns; c++) {
        if (next < handed.n && handed.columns[next] == c) {
            next++;
        } else if (is_reference(l, row, c)) {
            TRY(txn_fetch_overflow(cx, rc->t, rc->tb, &row[c], cx->arena));
        }
    }
    rc->has_handed_over = handed.n > 0;
    *io_row = row;
    return ST_OK;
}

static bool has_references(const HeapLayout *l, const HeapValue *row)
{
    for (unsigned c = 0; c < l->n_columns; c++) {
        if (is_reference(l, row, c)) {
            return true;
        }
    }
    return false;
}

/* ---- move ---- */

/*
 * The row is locked first, so that nobody changes it meanwhile; then its new version is inserted; then the
 * old one is marked deleted with the new TID in its undo record, for those who wait for it to follow. The KEY SHARE locks that
 * it has at that moment are carried over; later ones find their way by the mark (R1).
 */
Status txn_move(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const HeapValue *row,
                TxnRowLock strength, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid)
{
    const HeapLayout *l = heap_newest(shape);
    ASSERT(strength >= TXN_NO_KEY_UPDATE);
    TRY(pace_delete(cx, &t->ts->pace));
    Status st = lock_for_change(cx, t, tb, tid, strength, seen, out_result, out_tid);
    if (st != ST_OK || *out_result != TXN_ROW_OK) {
        return st;
    }
    RowChange rc = {.t = t, .tb = tb, .tid = tid, .strength = strength, .seen = effective(t, seen)};
    if (UNLIKELY(has_references(l, row))) {
        rc.shape = shape;
        TRY(own_long_values(cx, &rc, &row));
    }
    DeleteArg arg = {.followers = {.budget = t->ts->budget}};
    TRY(insert_version(cx, t, tb, shape, row, &arg.moved_to));
    ChangePlan plan = delete_plan(&arg);
    st = change_row(cx, &rc, &plan, LOCK_WAIT, out_result, out_tid);
    if (st == ST_OK && arg.followers.n > 0) {
        st = carry_to(cx, t, tb, arg.moved_to, &arg.followers);
        st = st == ST_OK ? places_log(cx, t->ts, arg.followers.v, arg.followers.n, arg.moved_to) : st;
    }
    VEC_DONE(&arg.followers);
    if (st == ST_OK) {
        ASSERT(*out_result == TXN_ROW_OK); /* locked above */
        *out_tid = arg.moved_to;
        ctx_count(cx, COUNT_ROWS_UPDATED, 1);
    }
    return st;
}

bool txn_changed_by_later_command(const Txn *t)
{
    return t->met_later_command;
}
