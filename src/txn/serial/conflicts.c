/*
 * txn/serial/conflicts.c: testing a read set against the changes of other transactions.
 *
 * Key idea: the undo records of a transaction are its write set, and they are there as long as an older snapshot is. The headers of
 * serializable commits form a list, newest first; validation walks it back to where it stopped the last time, or to the snapshot.
 */
#include "access/heap/heap_packed.h"
#include "base/minmax.h"
#include "base/try.h"
#include "txn/serial/read_set.h"
#include "txn/undo/versions_spill.h"

enum { ROWS_REMEMBERED = 65536 };

/* As Validation.since: only changes that are not committed count. They all have the place PLACE_UNKNOWN. */
#define SINCE_ALL_COMMITS (COMMIT_ABORTED - 1)

typedef struct Validation {
    TxnSystem *ts;
    const ReadSet *reads;
    uint64_t since; /* the commits up to this timestamp are dealt with */
    uint64_t
        snapshot; /* the reads have also seen the distributed transactions up to here that have arrived later; 0 = none */
    uint64_t writer_place; /* of the transaction whose records are being tested */
    uint64_t place;        /* the lowest place of a conflicting transaction so far */
    UndoReader reader;
    Arena arena;   /* of one row */
    U64Map tested; /* rows whose images were compared already, for a newer change */
    uint64_t n_records;
} Validation;

static void validation_init(Validation *v, TxnSystem *ts, const ReadSet *reads, uint64_t since)
{
    *v = (Validation){
        .ts = ts, .reads = reads, .since = since, .place = PLACE_AT_COMMIT, .reader = {.budget = ts->budget}};
    arena_init(&v->arena, ts->budget, 4 * PAGE_BYTES);
    u64map_init(&v->tested, ts->budget);
}

static void validation_done(Validation *v)
{
    undo_reader_done(&v->reader);
    arena_done(&v->arena);
    u64map_done(&v->tested);
}

static void conflict_at(Validation *v, uint64_t place)
{
    v->place = MIN(place, v->place);
}

/* Could another record of the writer still lower the place? */
static bool writer_matters(const Validation *v)
{
    return v->writer_place < v->place;
}

static Status changed_columns(Ctx *cx, const UndoRec *r, TxnColumns *out_columns)
{
    HeapList list;
    HeapValue value;
    uint16_t column = 0;
    uint8_t width = 0;
    *out_columns = 0;
    Status st = heap_list_begin(&list, undo_payload(r), r->payload_len, cx->err);
    while (st == ST_OK && (st = heap_list_next(&list, cx->err, &column, &width, &value)) == ST_OK) {
        *out_columns |= txn_column(column);
    }
    return st == ST_END ? ST_OK : st;
}

/* ---- both images of a changed row against the filters of scans ---- */

/* The tested columns of one version of a row. */
typedef struct Image {
    const TableRead *table;
    bool exists;
    bool is_unknown; /* a column has another width than when it was read */
    HeapValue values[READ_TESTED_MAX];
} Image;

static bool is_read(const Image *image)
{
    return image->exists && (image->is_unknown || table_read_matches(image->table, image->values));
}

static Status step_back(Ctx *cx, Validation *v, const UndoRec *r, Image *image)
{
    image->exists = r->type != UNDO_INSERT;
    if (r->type != UNDO_UPDATE || image->is_unknown) {
        return ST_OK;
    }
    const HeapLayout layout = {.n_columns = image->table->n_columns, .columns = image->table->columns};
    const uint8_t *list = undo_payload(r);
    if (undo_is_copy(&v->reader, r)) {
        list = arena_copy(&v->arena, list, r->payload_len);
    }
    if (list == NULL) {
        return ctx_nomem(cx, r->payload_len);
    }
    for (unsigned i = 0; i < image->table->n_tested; i++) {
        if (heap_list_apply(&layout, list, r->payload_len, &image->table->tested[i], 1, NULL, &image->values[i]) !=
            ST_OK) {
            image->is_unknown = true;
        }
    }
    return ST_OK;
}

/* The record has made or replaced a version that passes a filter. */
static Status test_version(Ctx *cx, Validation *v, const TableRead *table, const UndoRec *r, const WriterEnd *end)
{
    UndoReader reader;
    const UndoRec *header = NULL;
    TxnColumns changed = 0;
    if (r->type == UNDO_UPDATE) {
        TRY(changed_columns(cx, r, &changed));
        if ((changed & table->filtered_columns) == 0) {
            return ST_OK;
        }
    }
    if (v->since == SINCE_ALL_COMMITS) {
        conflict_at(v, PLACE_UNKNOWN);
    } else if (end->ts != 0) {
        TRY(undo_head(cx, &v->ts->undo, &reader, r->header, &header));
        const uint64_t place = header != NULL ? ((const UndoHeader *)(const void *)header)->serial_place : 0;
        conflict_at(v, place != 0 ? place : PLACE_AT_COMMIT); /* a transaction at another level has none */
    }
    return ST_OK;
}

/* From the page's version back to the one as of v->since. */
static Status test_chain(Ctx *cx, Validation *v, UndoPtr ptr, Image *image)
{
    for (bool newer_is_read = is_read(image); ptr != 0;) {
        const UndoRec *r = NULL;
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
            TRY(step_back(cx, v, r, image));
            const bool older_is_read = is_read(image);
            if (newer_is_read || older_is_read) {
                TRY(test_version(cx, v, image->table, r, &end));
            }
            newer_is_read = older_is_read;
        }
        ptr = atomic_load_explicit(&r->prev_row, memory_order_acquire);
    }
    return ST_OK;
}

static Status test_slot(Ctx *cx, Validation *v, const TableRead *table, BufFrame *f, unsigned slot)
{
    const HeapLayout layout = {.n_columns = table->n_columns, .columns = table->columns};
    const HeapLayout *layouts = &layout;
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
        err_clear(cx->err);
        image.is_unknown = true;
    }
    return test_chain(cx, v, versions_head(page_versions(f), slot), &image);
}

/* One test covers all changes of the row. */
static Status test_row(Ctx *cx, Validation *v, const TableRead *table, ObjId object, Tid tid)
{
    const Tid place = tid_make(tid_page(tid), tid_slot(tid), 0);
    BufFrame *f = NULL;
    uint64_t unused = 0;
    if (u64map_get(&v->tested, place.v, &unused)) {
        return ST_OK;
    }
    if (v->tested.count < ROWS_REMEMBERED && !u64map_put(&v->tested, place.v, 0)) {
        return ctx_nomem(cx, sizeof place);
    }
    TRY(table_page_fix(cx, v->ts, tid_page(tid), object, LATCH_SHARED, &f));
    Status st = test_slot(cx, v, table, f, tid_slot(tid));
    buf_unfix(f);
    return st;
}

/* ---- one undo record ---- */

static Status test_update_or_delete(Ctx *cx, Validation *v, const UndoRec *r)
{
    const TableRead *table = read_set_table(v->reads, (PageId){r->object_header});
    const KeySpan *row = read_set_row(v->reads, (PageId){r->object_header}, (Tid){r->tid});
    const bool deletes = r->type == UNDO_DELETE;
    TxnColumns changed = 0;
    if (table == NULL && row == NULL) {
        return ST_OK;
    }
    if (!deletes) {
        TRY(changed_columns(cx, r, &changed));
    }
    if ((row != NULL && (deletes || (row->columns & changed) != 0)) ||
        (table != NULL && table->whole && (deletes || (table->whole_columns & changed) != 0))) {
        conflict_at(v, v->writer_place);
    } else if (table != NULL && (deletes || (table->filtered_columns & changed) != 0)) {
        TRY(test_row(cx, v, table, (ObjId){r->object}, (Tid){r->tid}));
    }
    return ST_OK;
}

static Status test_insert(Ctx *cx, Validation *v, const UndoRec *r)
{
    const TableRead *table = read_set_table(v->reads, (PageId){r->object_header});
    if (table != NULL && table->whole) {
        conflict_at(v, v->writer_place);
    }
    for (unsigned i = 0; table != NULL && i < r->n && writer_matters(v); i++) {
        TRY(test_row(cx, v, table, (ObjId){r->object}, tid_make(undo_page(r), undo_slot(r, i), 0)));
    }
    return ST_OK;
}

static void test_entries(Validation *v, const UndoRec *r)
{
    BTreeBytes left = {undo_payload(r), r->payload_len};
    BTreeEntry entry;
    while (writer_matters(v) && btree_entry_next(&left, &entry)) {
        if (read_set_has_key(v->reads, r, entry.key)) {
            conflict_at(v, v->writer_place);
        }
    }
}

/* Tests the record at *io_ptr, which then is the one before it in its transaction, or 0. Inside an epoch. */
static Status test_record(Ctx *cx, Validation *v, Txn *t, UndoPtr *io_ptr)
{
    const UndoRec *r = NULL;
    TRY(snapshot_valid(cx, v->ts, t->first_snapshot));
    TRY(undo_get(cx, &v->ts->undo, &t->reader, *io_ptr, &r));
    ASSERT(r != NULL); /* it is newer than t's snapshot */
    *io_ptr = r->prev_txn;
    switch (r->type) {
    case UNDO_INSERT: return test_insert(cx, v, r);
    case UNDO_UPDATE:
    case UNDO_DELETE: return test_update_or_delete(cx, v, r);
    case UNDO_INDEX_INSERT: test_entries(v, r); return ST_OK;
    default: return ST_OK;
    }
}

/* The changes of the transaction at `place`, from its last record back. `t` is the caller's. */
static Status test_changes(Ctx *cx, Validation *v, Txn *t, UndoPtr ptr, uint64_t place)
{
    v->writer_place = place;
    if (v->reads->everything) {
        conflict_at(v, place);
    }
    for (; ptr != 0 && writer_matters(v); v->n_records++) {
        epoch_enter(v->ts->epoch);
        const Status st = test_record(cx, v, t, &ptr);
        epoch_leave(v->ts->epoch);
        TRY(st);
        TRY(ctx_poll(cx));
    }
    return ST_OK;
}

Status conflicts_with_changes(Ctx *cx, Txn *t, const ReadSet *reads, UndoPtr last, bool *out_conflict)
{
    Validation v;
    validation_init(&v, t->ts, reads, SINCE_ALL_COMMITS);
    const Status st = read_set_is_empty(reads) ? ST_OK : test_changes(cx, &v, t, last, PLACE_UNKNOWN);
    *out_conflict = v.place != PLACE_AT_COMMIT;
    validation_done(&v);
    return st;
}

/* ---- the commits since the snapshot ---- */

typedef struct SerialCommit {
    uint64_t ts; /* 0: purged */
    uint64_t shared_ts;
    uint64_t place;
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
                              .place = h->serial_place,
                              .id = {r->txn},
                              .last = h->last,
                              .older = h->older_serial};
    }
    epoch_leave(t->ts->epoch);
    return st;
}

static Status test_commits(Ctx *cx, Validation *v, Txn *t, UndoPtr newest, TxnId *out_last)
{
    uint64_t newest_ts = v->since;
    SerialCommit commit;
    for (UndoPtr header = newest; header != t->reads->validated && v->place > t->reads->floor; header = commit.older) {
        TRY(read_commit(cx, t, header, &commit));
        if (commit.ts <= v->since) {
            break;
        }
        newest_ts = header == newest ? commit.ts : newest_ts;
        if (commit.shared_ts != 0 && commit.shared_ts <= v->snapshot) {
            continue;
        }
        TRY(test_changes(cx, v, t, commit.last, commit.place));
        *out_last = commit.id;
        v->n_records++;
    }
    t->reads->validated = newest;
    t->reads->validated_ts = newest_ts;
    t->reads->place = v->place;
    return ST_OK;
}

Status conflicts_with_commits(Ctx *cx, Txn *t, TxnId *out_last, uint64_t *out_records)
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
    v.place = t->reads->place;
    const Status st = test_commits(cx, &v, t, newest, out_last);
    *out_records = v.n_records;
    validation_done(&v);
    return st;
}
