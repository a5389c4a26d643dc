/*
 * txn/serial/validate.c: checking a read set against the changes of other transactions.
 *
 * Key idea: the undo records of a transaction are its write set, and they are there as long as an older snapshot is. The headers of
 * serializable commits form a list, newest first; validation walks it back to where it stopped the last time, or to the snapshot.
 *
 * S2  A serializable transaction that has changed something commits only under serial_mutex, and only after its reads were checked against
 *     the whole list as it is then.
 * S3  What a prepared transaction has read stays as it is until it commits: no serializable transaction that changes it commits or is prepared.
 */
#include "access/heap_packed.h"
#include "base/planted.h"
#include "base/try.h"
#include "txn/serial/read_set.h"
#include "txn/undo/versions_spill.h"

enum {
    ROUNDS_MAX = 4,     /* of validation without the mutex */
    RECORDS_FEW = 1024, /* a round that met no more leaves little to the next */
    ROWS_REMEMBERED = 65536,
};

typedef struct Validation {
    TxnSystem *ts;
    const ReadSet *reads;
    uint64_t since; /* the reads are known to hold at this timestamp */
    uint64_t snapshot; /* they have also seen the distributed transactions up to here that have arrived later; 0 = none */
    UndoReader reader;
    Arena arena;   /* of one row */
    U64Map tested; /* rows whose images were compared already, for a newer change */
    uint64_t n_records;
} Validation;

static void validation_init(Validation *v, TxnSystem *ts, const ReadSet *reads, uint64_t since)
{
    *v = (Validation){.ts = ts, .reads = reads, .since = since, .reader = {.budget = ts->budget}};
    arena_init(&v->arena, ts->budget, 4 * PAGE_BYTES);
    u64map_init(&v->tested, ts->budget);
}

static void validation_done(Validation *v)
{
    undo_reader_done(&v->reader);
    arena_done(&v->arena);
    u64map_done(&v->tested);
}

static void sort_reads(ReadSet *reads)
{
    if (!reads->everything) {
        spans_sort(&reads->spans);
    }
}

static Status conflict_if(Ctx *cx, bool conflict)
{
    if (!conflict) {
        return ST_OK;
    }
    Status st = err_set(cx->err, ST_SERIALIZATION_FAILURE,
                        "could not serialize access due to read/write dependencies among transactions");
    err_hint(cx->err, "The transaction might succeed if retried.");
    return st;
}

/* ---- both images of a changed row against the filters of scans ---- */

/* The tested columns of one version of a row. */
typedef struct Image {
    const TableRead *table;
    bool exists;
    HeapValue values[READ_TESTED_MAX];
} Image;

static Status test_image(Ctx *cx, const Image *image)
{
    return conflict_if(cx, image->exists && table_read_matches(image->table, image->values));
}

static Status step_back(Ctx *cx, Validation *v, const UndoRec *r, Image *image)
{
    image->exists = r->type != UNDO_INSERT;
    if (r->type != UNDO_UPDATE) {
        return ST_OK;
    }
    const HeapLayout layout = {.n_columns = image->table->n_columns, .columns = image->table->columns};
    const uint8_t *list = undo_payload(r);
    if (undo_is_copy(&v->reader, r) && (list = arena_copy(&v->arena, list, r->payload_len)) == NULL) {
        return ctx_nomem(cx, r->payload_len);
    }
    for (unsigned i = 0; i < image->table->n_tested; i++) {
        if (heap_list_apply(&layout, list, r->payload_len, &image->table->tested[i], 1, NULL, &image->values[i]) !=
            ST_OK) {
            return conflict_if(cx, true); /* the column has been widened since it was read */
        }
    }
    return ST_OK;
}

/* From the page's version back: tests the one that `change` made, and the one as of v->since. Those in between nobody has read. */
static Status test_chain(Ctx *cx, Validation *v, UndoPtr ptr, UndoPtr change, Image *image)
{
    while (ptr != 0) {
        const UndoRec *r;
        UndoReader header;
        WriterEnd end;
        TRY(undo_get(cx, &v->ts->undo, &v->reader, ptr, &r));
        if (r == NULL) {
            break;
        }
        if (r->type != UNDO_LOCK) {
            TRY(chain_writer_end(cx, v->ts, &header, r->header, &end));
            if (end.ts != 0 && (end.ts <= v->since || chain_seen_from(r, &end) <= v->snapshot)) {
                break;
            }
            TRY(ptr == change ? test_image(cx, image) : ST_OK);
            TRY(step_back(cx, v, r, image));
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return test_image(cx, image);
}

static Status test_slot(Ctx *cx, Validation *v, const TableRead *table, BufFrame *f, unsigned slot, UndoPtr change)
{
    const HeapLayout layout = {.n_columns = table->n_columns, .columns = table->columns}, *layouts = &layout;
    HeapPage p;
    TRY(heap_open(buf_page(f), &(HeapShape){&layouts, 1}, cx->err, &p));
    Image image = {.table = table, .exists = !heap_row(&p, slot).deleted};
    arena_reset(&v->arena);
    char *strings = arena_alloc(&v->arena, PAGE_BYTES);
    if (strings == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    Ctx sub = *cx;
    sub.arena = &v->arena;
    Status st = p.packed ? heap_packed_read(&sub, v->ts->store, &p, slot, table->tested, table->n_tested, image.values)
                         : heap_read(&p, slot, table->tested, table->n_tested, strings, cx->err, image.values);
    if (st != ST_OK && st != ST_CORRUPTED) {
        return st;
    }
    if (st != ST_OK) {
        err_clear(cx->err); /* a column that the reader added and took back may have another width by now */
        return conflict_if(cx, true);
    }
    return test_chain(cx, v, versions_head(page_versions(f), slot), change, &image);
}

/* Changes are met newest first, so one test covers all earlier changes of the row. */
static Status test_row(Ctx *cx, Validation *v, const TableRead *table, ObjId object, Tid tid, UndoPtr change)
{
    const Tid place = tid_make(tid_page(tid), tid_slot(tid), 0);
    BufFrame *f;
    uint64_t unused;
    if (u64map_get(&v->tested, place.v, &unused)) {
        return ST_OK;
    }
    if (v->tested.count < ROWS_REMEMBERED && !u64map_put(&v->tested, place.v, 0)) {
        return ctx_nomem(cx, sizeof place);
    }
    TRY(table_page_fix(cx, v->ts, tid_page(tid), object, LATCH_SHARED, &f));
    Status st = test_slot(cx, v, table, f, tid_slot(tid), change);
    buf_unfix(f);
    return st;
}

/* ---- one undo record ---- */

static Status changed_columns(Ctx *cx, const UndoRec *r, TxnColumns *out_columns)
{
    HeapList list;
    HeapValue value;
    uint16_t column;
    uint8_t width;
    *out_columns = 0;
    Status st = heap_list_begin(&list, undo_payload(r), r->payload_len, cx->err);
    while (st == ST_OK && (st = heap_list_next(&list, cx->err, &column, &width, &value)) == ST_OK) {
        *out_columns |= txn_column(column);
    }
    return st == ST_END ? ST_OK : st;
}

static Status test_update_or_delete(Ctx *cx, Validation *v, UndoPtr ptr, const UndoRec *r)
{
    const TableRead *table = read_set_table(v->reads, (PageId){r->object_header});
    const KeySpan *row = read_set_row(v->reads, (PageId){r->object_header}, (Tid){r->tid});
    const bool deletes = r->type == UNDO_DELETE;
    TxnColumns changed = 0;
    if (table == NULL && row == NULL) {
        return ST_OK;
    }
    TRY(deletes ? ST_OK : changed_columns(cx, r, &changed));
    TRY(conflict_if(cx, row != NULL && (deletes || (row->columns & changed) != 0)));
    if (table == NULL) {
        return ST_OK;
    }
    TRY(conflict_if(cx, table->whole && (deletes || (table->whole_columns & changed) != 0)));
    return deletes || (table->filtered_columns & changed) != 0
               ? test_row(cx, v, table, (ObjId){r->object}, (Tid){r->tid}, ptr)
               : ST_OK;
}

static Status test_insert(Ctx *cx, Validation *v, UndoPtr ptr, const UndoRec *r)
{
    const TableRead *table = read_set_table(v->reads, (PageId){r->object_header});
    if (table == NULL) {
        return ST_OK;
    }
    TRY(conflict_if(cx, table->whole));
    for (unsigned i = 0; i < r->n; i++) {
        Tid tid = tid_make(undo_page(r), undo_slot(r, i), 0);
        TRY(test_row(cx, v, table, (ObjId){r->object}, tid, ptr));
    }
    return ST_OK;
}

static Status test_entries(Ctx *cx, const Validation *v, const UndoRec *r)
{
    BTreeBytes left = {undo_payload(r), r->payload_len};
    BTreeEntry entry;
    while (btree_entry_next(&left, &entry)) {
        TRY(conflict_if(cx, read_set_has_key(v->reads, r, entry.key)));
    }
    return ST_OK;
}

/* Tests the record at *io_ptr, which then is the one before it in its transaction, or 0. Inside an epoch. */
static Status test_record(Ctx *cx, Validation *v, Txn *t, UndoPtr *io_ptr)
{
    const UndoPtr ptr = *io_ptr;
    const UndoRec *r;
    TRY(snapshot_valid(cx, v->ts, t->first_snapshot));
    TRY(undo_get(cx, &v->ts->undo, &t->reader, ptr, &r));
    ASSERT(r != NULL); /* it is newer than t's snapshot */
    *io_ptr = r->prev_txn;
    switch (r->type) {
    case UNDO_INSERT: return test_insert(cx, v, ptr, r);
    case UNDO_UPDATE:
    case UNDO_DELETE: return test_update_or_delete(cx, v, ptr, r);
    case UNDO_INDEX_INSERT: return test_entries(cx, v, r);
    default: return ST_OK;
    }
}

/* The changes of one transaction, from its last record back. `t` is who asks. */
static Status test_changes(Ctx *cx, Validation *v, Txn *t, UndoPtr ptr)
{
    Status st = conflict_if(cx, v->reads->everything);
    for (; st == ST_OK && ptr != 0; v->n_records++) {
        epoch_enter(v->ts->epoch);
        st = test_record(cx, v, t, &ptr);
        epoch_leave(v->ts->epoch);
        st = st == ST_OK ? ctx_poll(cx) : st;
    }
    return st;
}

/* ---- the commits since the snapshot ---- */

typedef struct SerialCommit {
    uint64_t ts; /* 0: purged */
    uint64_t shared_ts;
    TxnId id;
    UndoPtr last, older;
} SerialCommit;

static Status read_commit(Ctx *cx, Txn *t, UndoPtr header, SerialCommit *out)
{
    const UndoRec *r = NULL;
    *out = (SerialCommit){.ts = 0};
    epoch_enter(t->ts->epoch);
    Status st = snapshot_valid(cx, t->ts, t->first_snapshot);
    st = st == ST_OK ? undo_head(cx, &t->ts->undo, &t->reader, header, &r) : st;
    if (st == ST_OK && r != NULL) {
        const UndoHeader *h = (const UndoHeader *)(const void *)r;
        /* Relaxed: it was stored before the header entered the list. */
        *out = (SerialCommit){.ts = atomic_load_explicit(&h->commit_ts, memory_order_relaxed),
                              .shared_ts = atomic_load_explicit(&h->shared_ts, memory_order_relaxed),
                              .id = {r->txn},
                              .last = h->last,
                              .older = h->older_serial};
    }
    epoch_leave(t->ts->epoch);
    return st;
}

static Status test_commits(Ctx *cx, Validation *v, Txn *t, UndoPtr newest)
{
    uint64_t newest_ts = v->since;
    SerialCommit commit;
    for (UndoPtr header = newest; header != t->reads->validated; header = commit.older) {
        TRY(read_commit(cx, t, header, &commit));
        if (commit.ts <= v->since) {
            break;
        }
        newest_ts = header == newest ? commit.ts : newest_ts;
        if (commit.shared_ts != 0 && commit.shared_ts <= v->snapshot) {
            continue;
        }
        sort_reads(t->reads);
        Status st = test_changes(cx, v, t, commit.last);
        if (st == ST_SERIALIZATION_FAILURE) {
            err_detail(cx->err, "Reason code: Canceled on a change by transaction %llu to what this one has read.",
                       (unsigned long long)commit.id.v);
        }
        TRY(st);
    }
    t->reads->validated = newest;
    t->reads->validated_ts = newest_ts;
    return ST_OK;
}

static Status validate_round(Ctx *cx, Txn *t, uint64_t *out_records)
{
    /* Acquire: with the header come its transaction's records. */
    const UndoPtr newest = atomic_load_explicit(&t->ts->newest_serial, memory_order_acquire);
    Validation v;
    *out_records = 0;
    if (newest == t->reads->validated) {
        return ST_OK;
    }
    validation_init(&v, t->ts, t->reads, t->reads->validated_ts);
    v.snapshot = t->in_log_order ? 0 : t->first_snapshot;
    Status st = test_commits(cx, &v, t, newest);
    *out_records = v.n_records;
    validation_done(&v);
    return st;
}

Status validate_ahead(Ctx *cx, Txn *t)
{
    uint64_t n_records = UINT64_MAX;
    if (t->reads->prepared) {
        return ST_OK;
    }
    t->reads->validated = 0; /* more may have been read since an earlier call */
    t->reads->validated_ts = t->first_snapshot != 0 ? t->first_snapshot : UINT64_MAX;
    for (unsigned round = 0; round < ROUNDS_MAX && n_records > RECORDS_FEW; round++) {
        TRY(validate_round(cx, t, &n_records));
    }
    return ST_OK;
}

/* ---- the last step ---- */

/* Changes that are not committed, from the record `last` back. One side is t and the other is `prepared`. */
static Status test_undecided(Ctx *cx, Txn *t, const ReadSet *reads, UndoPtr last, const ReadSet *prepared)
{
    Validation v;
    validation_init(&v, t->ts, reads, COMMIT_ABORTED - 1);
    Status st = test_changes(cx, &v, t, last);
    validation_done(&v);
    if (st == ST_SERIALIZATION_FAILURE && prepared->is_shared) {
        err_detail(cx->err, "Reason code: Canceled on conflict with a distributed transaction that is committing.");
    } else if (st == ST_SERIALIZATION_FAILURE) {
        err_detail(cx->err, "Reason code: Canceled on conflict with prepared transaction %llu.",
                   (unsigned long long)prepared->id.v);
        err_hint(cx->err, "Retry when that transaction has ended; pg_prepared_xacts lists it.");
    }
    return st;
}

/* Who commits now comes before all that are prepared, unless they are marked. Who `prepares` may come before or after any. */
static Status validate_locked(const Ctx *outer, Txn *t, bool prepares)
{
    uint64_t n_records;
    Ctx cx; /* keeps its run token: those who wait for the mutex may hold all the others */
    ctx_init(&cx, outer->err, outer->budget, NULL);
    cx.intr = outer->intr;
    atomic_init(&cx.intr_masked,
                atomic_load_explicit(&outer->intr_masked, memory_order_relaxed)); /* relaxed: its own */
    TRY(validate_round(&cx, t, &n_records));
    for (const ReadSet *other = t->ts->prepared_reads; other != NULL; other = other->next) {
        TRY(test_undecided(&cx, t, other, t->last, other));
        if (prepares || (other->is_shared && !PLANTED("no_validation_at_marks"))) {
            sort_reads(t->reads);
            TRY(test_undecided(&cx, t, t->reads, other->last, other));
        }
    }
    return ST_OK;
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

void validation_publish(Txn *t)
{
    if (t->reads->prepared) {
        leave_prepared_locked(t->reads);
    }
    /* Release: who validates ahead, without the mutex, finds the header complete. */
    atomic_store_explicit(&t->ts->newest_serial, t->header, memory_order_release);
    validation_end(t);
}

Status validate_prepare(Ctx *cx, Txn *t)
{
    sort_reads(t->reads);
    TRY(validate_ahead(cx, t));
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
    sort_reads(t->reads);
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
