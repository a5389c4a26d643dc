/*
 * txn/serial/validate.c: finding a transaction's place in the serial order. README.md has the argument.
 *
 * S2  A serializable transaction commits only under serial_mutex, and only at a place that is above all commits that it has seen,
 *     before all that have changed its reads, and behind all that have read what it changes.
 * S3  A prepared transaction always has such a place: a transaction that would leave it none fails.
 */
#include "base/testing/planted.h"
#include "base/try.h"
#include "txn/serial/read_set.h"

enum {
    ROUNDS_MAX = 4,     /* of validation without the mutex */
    RECORDS_FEW = 1024, /* a round that met no more leaves little to the next */
};

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static Status refuse(Ctx *cx)
{
    Status st = err_set(cx->err, ST_SERIALIZATION_FAILURE,
                        "could not serialize access due to read/write dependencies among transactions");
    err_hint(cx->err, "The transaction might succeed if retried.");
    return st;
}

static Status refuse_for_prepared(Ctx *cx, const ReadSet *prepared)
{
    const Status st = refuse(cx);
    if (prepared->is_shared) {
        err_detail(cx->err, "Reason code: Canceled on conflict with a distributed transaction that is committing.");
    } else {
        err_detail(cx->err, "Reason code: Canceled on conflict with prepared transaction %llu.",
                   (unsigned long long)prepared->id.v);
        err_hint(cx->err, "Retry when that transaction has ended; pg_prepared_xacts lists it.");
    }
    return st;
}

/* ---- the commits since the snapshot ---- */

static Status validate_round(Ctx *cx, Txn *t, uint64_t *out_records)
{
    TxnId writer = TXN_NONE;
    TRY(conflicts_with_commits(cx, t, &writer, out_records));
    if (t->reads->place > t->reads->floor) {
        return ST_OK;
    }
    const Status st = refuse(cx);
    err_detail(cx->err, "Reason code: Canceled on a change by transaction %llu to what this one has read.",
               (unsigned long long)writer.v);
    return st;
}

/* Starts again from the snapshot, since more may have been read since an earlier validation. */
static void begin_search(Txn *t, uint64_t floor, uint64_t place)
{
    read_set_sort(t->reads);
    t->reads->validated = 0;
    t->reads->validated_ts = t->first_snapshot != 0 ? t->first_snapshot : UINT64_MAX;
    t->reads->floor = floor;
    t->reads->place = place;
}

static Status validate_rounds(Ctx *cx, Txn *t)
{
    uint64_t n_records = UINT64_MAX;
    for (unsigned round = 0; round < ROUNDS_MAX && n_records > RECORDS_FEW; round++) {
        TRY(validate_round(cx, t, &n_records));
    }
    return ST_OK;
}

static uint64_t floor_of_writer(const Txn *t)
{
    if (!t->ts->readers.are_known) {
        return FLOOR_OF_COMMIT;
    }
    return t->newest_seen > t->first_snapshot ? t->newest_seen : t->first_snapshot;
}

Status validate_ahead(Ctx *cx, Txn *t)
{
    if (t->reads->prepared) {
        return ST_OK;
    }
    begin_search(t, floor_of_writer(t), PLACE_AT_COMMIT);
    return validate_rounds(cx, t);
}

/* ---- the last step ---- */

/* It keeps its run token: those who wait for the mutex may hold all the others. */
static void ctx_for_mutex(const Ctx *outer, Ctx *out)
{
    ctx_init(out, outer->err, outer->budget, NULL);
    out->intr = outer->intr;
    atomic_init(&out->intr_masked,
                atomic_load_explicit(&outer->intr_masked, memory_order_relaxed)); /* relaxed: its own */
}

/* Behind every commit so far, and before every later one. */
static uint64_t place_of_now(const TxnSystem *ts)
{
    return atomic_load(&ts->published) + 1;
}

/*
 * May `mover`, which is t's read set or a prepared one, take this place? Not if a transaction that stays behind it has read
 * what it changes. The prepared readers of t's changes are left to move_prepared_locked.
 */
static Status may_move_locked(Ctx *cx, Txn *t, const ReadSet *mover, uint64_t place, bool *out_may)
{
    TxnSystem *ts = t->ts;
    ReadSet *later = NULL;
    bool conflict = false;
    *out_may = false;
    if (place <= mover->floor || place <= atomic_load(&ts->readers.floor)) {
        return ST_OK;
    }
    TRY(read_set_new(cx, ts, &later));
    readers_collect_locked(ts, place, later);
    if (mover->prepared) {
        read_set_merge(later, t->reads);
        for (ReadSet *other = ts->prepared_reads; other != NULL; other = other->next) {
            if (other != mover && other->place >= place) {
                read_set_merge(later, other);
            }
        }
    }
    read_set_sort(later);
    const Status st = conflicts_with_changes(cx, t, later, mover->prepared ? mover->last : t->last, &conflict);
    read_set_free(ts, later);
    *out_may = !conflict;
    return st;
}

/*
 * Puts `t` before the prepared transactions that change its reads. A transaction that commits now is before their commits
 * anyway, unless they are marked. One that `prepares` may commit later than they do.
 */
static Status precede_prepared_locked(Ctx *cx, Txn *t, bool prepares)
{
    ReadSet *reads = t->reads;
    for (const ReadSet *other = t->ts->prepared_reads; other != NULL; other = other->next) {
        const bool may_commit_first = prepares || (other->is_shared && !PLANTED("no_validation_at_marks"));
        const uint64_t place = may_commit_first ? lower(other->place, place_of_now(t->ts)) : other->place;
        bool conflict = false;
        if (place < reads->place) {
            TRY(conflicts_with_changes(cx, t, reads, other->last, &conflict));
        }
        if (conflict && place <= reads->floor) {
            return refuse_for_prepared(cx, other);
        }
        reads->place = conflict ? place : reads->place;
    }
    return ST_OK;
}

/* Puts the prepared transactions whose reads `t` changes before it. Their new places stay valid if `t` fails after all. */
static Status move_prepared_locked(Ctx *cx, Txn *t)
{
    const uint64_t place = lower(t->reads->place, place_of_now(t->ts));
    for (ReadSet *other = t->ts->prepared_reads; other != NULL; other = other->next) {
        bool conflict = false, may = false;
        if (other->place >= place || !t->ts->readers.are_known) {
            TRY(conflicts_with_changes(cx, t, other, t->last, &conflict));
        }
        if (conflict) {
            TRY(may_move_locked(cx, t, other, place, &may));
            if (!may) {
                return refuse_for_prepared(cx, other);
            }
            other->place = place;
        }
    }
    return ST_OK;
}

static Status validate_locked(const Ctx *outer, Txn *t, bool prepares)
{
    uint64_t n_records;
    bool may = true;
    Ctx cx;
    ctx_for_mutex(outer, &cx);
    TRY(validate_round(&cx, t, &n_records));
    TRY(precede_prepared_locked(&cx, t, prepares));
    if (t->reads->place != PLACE_AT_COMMIT) {
        TRY(may_move_locked(&cx, t, t->reads, t->reads->place, &may));
    }
    if (!may) {
        const Status st = refuse(&cx);
        err_detail(cx.err, "Reason code: Canceled on identification as a pivot, during commit attempt.");
        return st;
    }
    return move_prepared_locked(&cx, t);
}

static Status end_reader_locked(const Ctx *outer, Txn *t)
{
    uint64_t n_records;
    Ctx cx;
    ctx_for_mutex(outer, &cx);
    if (t->reads->is_overtaken) {
        TRY(validate_round(&cx, t, &n_records));
    }
    TRY(precede_prepared_locked(&cx, t, false));
    readers_end_locked(t, t->first_snapshot);
    return ST_OK;
}

/* Its place is right behind its snapshot, so only the transactions that have moved before that matter. */
Status validate_reader(Ctx *cx, Txn *t)
{
    Mutex *mutex = &t->ts->serial_mutex;
    if (!t->reads->is_running) {
        return ST_OK;
    }
    begin_search(t, t->first_snapshot, t->first_snapshot + 1);
    mutex_lock(mutex);
    if (t->reads->is_overtaken) {
        mutex_unlock(mutex);
        TRY(validate_rounds(cx, t));
        mutex_lock(mutex);
    }
    const Status st = end_reader_locked(cx, t);
    mutex_unlock(mutex);
    return st;
}

Status validate_last(Ctx *cx, Txn *t)
{
    SYNC_POINT("txn.before_last_validation");
    mutex_lock(&t->ts->serial_mutex);
    Status st = t->reads->prepared ? ST_OK : validate_locked(cx, t, false);
    if (st != ST_OK) {
        validation_end(t);
    }
    return st;
}

void validation_end(Txn *t)
{
    mutex_unlock(&t->ts->serial_mutex);
}

static void enter_prepared_locked(Txn *t)
{
    ReadSet *reads = t->reads;
    readers_leave_locked(t->ts, reads);
    reads->prepared = true;
    reads->id = t->id;
    reads->is_shared = t->is_shared;
    reads->last = t->last;
    reads->link = &t->ts->prepared_reads;
    reads->next = *reads->link;
    if (reads->next != NULL) {
        reads->next->link = &reads->next;
    }
    *reads->link = reads;
}

static void leave_prepared_locked(ReadSet *reads)
{
    reads->prepared = false;
    *reads->link = reads->next;
    if (reads->next != NULL) {
        reads->next->link = reads->link;
    }
}

void validation_publish(Txn *t, uint64_t place)
{
    if (t->reads->prepared) {
        leave_prepared_locked(t->reads);
    }
    /* Release: who validates ahead, without the mutex, finds the header complete. */
    atomic_store_explicit(&t->ts->newest_serial, t->header, memory_order_release);
    if (t->ts->readers.are_known) {
        readers_overtake_locked(t->ts, place);
        readers_end_locked(t, place);
    }
    validation_end(t);
}

Status validate_prepare(Ctx *cx, Txn *t)
{
    /* Snapshots that are to be safe would have to wait for a prepared transaction that has moved. */
    begin_search(t, t->reads->modes.deferrable ? FLOOR_OF_COMMIT : floor_of_writer(t), PLACE_AT_COMMIT);
    TRY(validate_rounds(cx, t));
    mutex_lock(&t->ts->serial_mutex);
    Status st = validate_locked(cx, t, true);
    if (st == ST_OK) {
        enter_prepared_locked(t);
    }
    mutex_unlock(&t->ts->serial_mutex);
    return st;
}

void validation_restore(Txn *t)
{
    t->changed = true;
    read_set_sort(t->reads);
    mutex_lock(&t->ts->serial_mutex);
    enter_prepared_locked(t);
    mutex_unlock(&t->ts->serial_mutex);
}

void validation_withdraw(Txn *t)
{
    if (t->reads != NULL && t->reads->prepared) {
        mutex_lock(&t->ts->serial_mutex);
        leave_prepared_locked(t->reads);
        mutex_unlock(&t->ts->serial_mutex);
    }
}

/* ---- unique keys ---- */

/*
 * Whoever looked for a key, did not find it and then cannot insert it has seen what no serial order explains, and is to retry. The refusal
 * itself is a read, which matters if the transaction goes on from a savepoint.
 */
Status validate_duplicate(Ctx *cx, Txn *t, TxnTable *tb, Tid other)
{
    bool visible;
    txn_read_row(t, tb, other, 0);
    TRY(txn_visible(cx, t, tb, other, &visible));
    TRY(visible ? ST_OK : validate_ahead(cx, t));
    return ST_UNIQUE_VIOLATION;
}
