/*
 * txn/insert.c: inserting rows, one or many, and values that go to overflow chains.
 */
#include "access/copy/long_copy.h"
#include "access/heap/fresh_slots.h"
#include "access/heap/heap_packed.h"
#include "access/sparse/page_plan.h"
#include "base/try.h"
#include "storage/frozen/frozen.h"
#include "storage/pool/damage.h"
#include "txn/copy_table.h"
#include "txn/ctid/watch_int.h"
#include "txn/objects.h"
#include "txn/serial/serial.h"
#include "txn/txn_int.h"
#include "txn/undo/versions_spill.h"

/* ---- overflow ---- */

enum { CHAIN_BODY_BYTES = 8 };
enum { COMPRESSED_BYTES_MIN = 1280 }; /* a document of 2 kB in PostgreSQL, which compresses it, has this many here */

static Status push_chain(Ctx *cx, Txn *t, TxnTable *tb, LongValueWriter *w, uint64_t number, bool *out_done)
{
    uint8_t body[CHAIN_BODY_BYTES];
    store_u64(body, number);
    mutex_lock(&t->undo_mutex);
    Status st = undo_reserve(cx, &t->ts->undo, t->lane, 0);
    if (st == ST_OK) {
        PageId before = w->head;
        uint64_t reserved_before = w->undo_reserved;
        st = long_value_write_step(cx, w, t->id, body, sizeof body, out_done);
        if (w->head.v != before.v) {
            /* Also after a failure: what was written must be undone. */
            UndoNew n = {.type = UNDO_OVERFLOW, .tid = w->head.v, .moved_to = number, .object = tb->ref};
            n.aux = (uint32_t)(w->undo_reserved - reserved_before);
            (void)undo_push(t, &n);
        }
    }
    mutex_unlock(&t->undo_mutex);
    return st == ST_OK ? ctx_poll(cx) : st;
}

/* Freeing a chain takes the table's handle. It is kept open until the transaction ends, so that a rollback needs no memory for it. */
static Status retain_table(Ctx *cx, Txn *t, const TxnTable *tb)
{
    uint64_t known;
    StoreObject *o;
    if (u64map_get(&t->retained, tb->ref.id.v, &known)) {
        return ST_OK;
    }
    Status st = object_open(cx, t->ts->store, tb->ref, &o);
    if (st == ST_OK && !u64map_put(&t->retained, tb->ref.id.v, (uintptr_t)o)) {
        object_close(o);
        st = ctx_nomem(cx, 2 * sizeof known);
    }
    return st;
}

void overflow_release_tables(Txn *t)
{
    size_t cursor = 0;
    uint64_t id, object;
    while (u64map_next(&t->retained, &cursor, &id, &object)) {
        object_close((StoreObject *)(uintptr_t)object);
    }
    u64map_done(&t->retained);
}

static bool may_compress(const TxnTable *tb, unsigned column)
{
    return (tb->uncompressed[column / 64] >> column % 64 & 1) == 0;
}

static __attribute__((noinline)) bool shrinks_to_half(Ctx *cx, const HeapView *view)
{
    LongCompressed tried;
    const Status st = long_compress(cx, (Str){heap_view_ptr(view), view->len}, &tried);
    ASSERT(st == ST_OK); /* one block is not interrupted */
    const bool shrinks = tried.bytes != NULL && tried.len <= view->len / 2;
    long_compressed_done(&tried);
    return shrinks;
}

static inline bool pays(Ctx *cx, const TxnTable *tb, const HeapLayout *l, unsigned column, const HeapValue *value)
{
    const HeapColumn *c = &l->columns[column];
    return c->width == HEAP_STRING && !c->dropped && value->state == HEAP_PRESENT &&
           UNLIKELY(value->view.len > COMPRESSED_BYTES_MIN) && value->view.len <= HEAP_INLINE_MAX &&
           may_compress(tb, column) && !heap_value_eq(HEAP_STRING, value, &c->fill) && shrinks_to_half(cx, &value->view);
}

bool overflow_pays(Ctx *cx, const TxnTable *tb, const HeapLayout *l, unsigned column, const HeapValue *value)
{
    return pays(cx, tb, l, column, value);
}

static Status write_long_value(Ctx *cx, Txn *t, TxnTable *tb, LongValueWriter *w)
{
    const uint64_t number = ++t->next_chain;
    Status st = ST_OK;
    for (bool done = false; st == ST_OK && !done;) {
        st = push_chain(cx, t, tb, w, number, &done);
    }
    t->undo_wal += w->undo_reserved;
    return st;
}

Status overflow_copy(Ctx *cx, Txn *t, TxnTable *from, TxnTable *to, uint32_t value_len, PageId *io_ref)
{
    LongValueWriter w = {0};
    TRY(retain_table(cx, t, to));
    epoch_enter(t->ts->epoch); /* as in txn_fetch_overflow */
    Status st = snapshot_valid(cx, t->ts, t->snapshot);
    if (st == ST_OK) {
        st = long_value_copy_begin(cx, &w, &to->heap, overflow_owner(from->object), *io_ref, value_len);
    }
    epoch_leave(t->ts->epoch);
    if (st == ST_OK) {
        st = write_long_value(cx, t, to, &w);
        *io_ref = w.head;
    }
    long_value_write_done(&w);
    return st;
}

Status overflow_store(Ctx *cx, Txn *t, TxnTable *tb, unsigned column, HeapValue *io_value)
{
    LongValueWriter w;
    TRY(retain_table(cx, t, tb));
    const Str value = {heap_view_ptr(&io_value->view), io_value->view.len};
    Status st = long_value_write_begin(cx, &w, &tb->heap, t->slot, value, may_compress(tb, column));
    if (st == ST_OK) {
        st = write_long_value(cx, t, tb, &w);
    }
    if (st == ST_OK) {
        *io_value = long_value_written(&w);
    }
    long_value_write_done(&w);
    return st;
}

Status txn_fetch_overflow(Ctx *cx, Txn *t, TxnTable *tb, HeapValue *io_value, Arena *arena)
{
    uint32_t len = io_value->view.len;
    char *p = arena_alloc(arena, len);
    if (p == NULL) {
        return ctx_nomem(cx, len);
    }
    epoch_enter(t->ts->epoch); /* only the snapshot keeps the chain from being freed (O1) */
    Status st = snapshot_valid(cx, t->ts, t->snapshot);
    st = st == ST_OK ? long_value_read(cx, overflow_owner(tb->object), (PageId){io_value->view.ref}, len, p) : st;
    epoch_leave(t->ts->epoch);
    if (st == ST_OK) {
        *io_value = heap_string(p, len);
    }
    return st;
}

/* *out_row is a copy of the row in which the flagged values are in chains, or `row` itself when none is flagged. */
static Status push_values(Ctx *cx, Txn *t, TxnTable *tb, const HeapLayout *l, const HeapValue *row, const bool *push,
                          const HeapValue **out_row)
{
    Status st = ST_OK;
    HeapValue *copy = NULL;
    for (unsigned i = 0; st == ST_OK && i < l->n_columns; i++) {
        if (!push[i]) {
            continue;
        }
        if (copy == NULL) {
            copy = arena_copy(cx->arena, row, l->n_columns * sizeof *row);
        }
        st = copy != NULL ? overflow_store(cx, t, tb, i, &copy[i]) : ctx_nomem(cx, l->n_columns * sizeof *row);
    }
    *out_row = copy != NULL ? copy : row;
    return st;
}

static Status pack_row(Ctx *cx, Txn *t, TxnTable *tb, const HeapLayout *l, const HeapValue **io_row)
{
    HeapValue *pieces;
    TRY(heap_pack(cx, l, *io_row, &pieces));
    *io_row = pieces;
    HeapValue *tail = &pieces[HEAP_PACKED_TAIL];
    const bool is_long = tail->state == HEAP_PRESENT && tail->view.len > HEAP_VIEW_INLINE;
    return is_long ? overflow_store(cx, t, tb, HEAP_COLUMNS_MAX, tail) : ST_OK;
}

/* Moves out the values that would fit the row but are worth compressing. *io_row becomes a copy if there are any. */
static Status push_compressible(Ctx *cx, Txn *t, TxnTable *tb, const HeapLayout *l, const HeapValue **io_row)
{
    HeapValue *copy = NULL;
    for (unsigned i = 0; i < l->n_columns; i++) {
        if (LIKELY(!pays(cx, tb, l, i, &(*io_row)[i]))) {
            continue;
        }
        if (copy == NULL && (copy = arena_copy(cx->arena, *io_row, l->n_columns * sizeof *copy)) == NULL) {
            return ctx_nomem(cx, l->n_columns * sizeof *copy);
        }
        *io_row = copy;
        TRY(overflow_store(cx, t, tb, i, &copy[i]));
    }
    return ST_OK;
}

/* The row as it goes into a page, with its long values moved out. *io_shape becomes heap_packed_shape if it is packed. */
static Status plan_row(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape **io_shape, const HeapValue *row,
                       const HeapValue **out_row)
{
    const HeapLayout *l = heap_newest(*io_shape);
    TRY(push_compressible(cx, t, tb, l, &row));
    *out_row = row;
    if (heap_row_is_small(l, row)) {
        return ST_OK;
    }
    bool *push = arena_alloc0(cx->arena, l->n_columns + 1u);
    if (push == NULL) {
        return ctx_nomem(cx, l->n_columns);
    }
    const bool fits = heap_row_plan(l, row, push);
    TRY(push_values(cx, t, tb, l, row, push, out_row));
    if (fits) {
        return ST_OK;
    }
    *io_shape = &heap_packed_shape;
    return pack_row(cx, t, tb, l, out_row);
}

/* ---- into one page ---- */

typedef struct InsertJob {
    Txn *t;
    TxnTable *tb;
    const HeapShape *shape;
    const HeapValue *const *rows;
    uint32_t n;
    uint32_t done;
    Tid *tids;
    Lsn *lsns;        /* NULL = not wanted */
    bool refills;     /* the page at hand has free slots that have had rows, and they may be taken */
    bool keeps_order; /* no row goes back to a page that the transaction has moved on from */
} InsertJob;

static void fill_builder(InsertJob *j, HeapInsert *b)
{
    b->headroom = page_plan_headroom(&j->tb->heap, b->layout, j->rows[j->done], b->has_tuples);
    while (j->done < j->n && b->data.len < HEAP_DATA_MAX / 2 &&
           heap_insert_add(b, j->rows[j->done], &j->tids[j->done]) == HEAP_FITS) {
        j->done++;
    }
}

/* The page takes at least one row: logs them with their undo. */
static Status log_rows(Ctx *cx, InsertJob *j, StoreOp *op, BufFrame *f, HeapInsert *b)
{
    Txn *t = j->t;
    heap_insert_end(b);
    Status st = versions_reserve(cx, t->ts, f, j->tb->ref, b->n_rows);
    if (st != ST_OK) {
        return st;
    }
    uint8_t body[OBJECT_BODY_BYTES];
    put_object(body, j->tb->ref);
    const uint8_t flags = t->for_all.v != 0 && t->for_all.v == j->tb->ref.id.v ? UNDO_FOR_ALL : 0;
    Lsn lsn = heap_log(op, f, &b->data, flags, t->id, body, sizeof body);
    UndoNew n = {.type = UNDO_INSERT,
                 .n = b->n_rows,
                 .payload = b->slots,
                 .payload_len = b->n_rows * 2u,
                 .lsn = lsn,
                 .tid = buf_page_id(f).v,
                 .flags = flags,
                 .object = j->tb->ref};
    UndoPtr ptr = undo_push(t, &n);
    for (unsigned i = 0; i < b->n_rows; i++) {
        versions_set(page_versions(f), b->slots[i], ptr);
    }
    for (unsigned back = b->n_rows; j->lsns != NULL && back > 0; back--) {
        j->lsns[j->done - back] = (Lsn){lsn.v - back}; /* each row takes at least its slot's two bytes of the record */
    }
    return ST_OK;
}

static void fill_new_page(InsertJob *j, const HeapPlace *pl, BufFrame *f, RowSample *sample)
{
    Txn *t = j->t;
    PagePlan plan;
    page_plan_new(&j->tb->heap, heap_newest(j->shape), j->rows + j->done, j->n - j->done, sample, &plan);
    heap_insert_begin_new(t->insert, j->shape, buf_page_id(f), j->tb->ref.id, pl->ordinal, plan.capacity,
                          (uint32_t)t->id.v, t->buf);
    if (plan.has_tuples) {
        heap_insert_use_tuples(t->insert, plan.sparse);
    }
    fill_builder(j, t->insert);
    ASSERT(t->insert->n_rows > 0); /* the plan saw to that */
}

bool page_lay_out_again(Txn *t, StoreOp *op, BufFrame *f, const HeapShape *shape, unsigned capacity, HeapPage *io_page)
{
    HeapData relayout;
    if (!heap_relayout_build(io_page, capacity, versions_reserved(f), t->buf, &relayout)) {
        return false;
    }
    (void)heap_log(op, f, &relayout, 0, TXN_NONE, NULL, 0);
    const Status st = heap_open(buf_page(f), shape, NULL, io_page);
    ASSERT(st == ST_OK);
    return true;
}

static bool takes_rows(InsertJob *j, const HeapPage *p, BufFrame *f)
{
    Txn *t = j->t;
    heap_insert_begin(t->insert, p, versions_reserved(f) + page_plan_held(&j->tb->heap, p), (uint32_t)t->id.v, t->buf);
    if (!j->refills) {
        heap_insert_only_fresh_slots(t->insert);
    }
    fill_builder(j, t->insert);
    return t->insert->n_rows > 0;
}

/* The page may be laid out again twice: for added columns, and with another number of slots. ST_RETRY: it takes no row. */
static Status fill_old_page(Ctx *cx, InsertJob *j, StoreOp *op, BufFrame *f, RowSample *sample)
{
    HeapPage p;
    TRY(heap_open(buf_page(f), j->shape, cx->err, &p));
    j->refills = p.n_used < p.n_slots && !page_withholds_slots(j->t->ts, buf_page(f));
    if (p.packed != (j->shape == &heap_packed_shape) ||
        (p.n_columns < p.layout->n_columns && !page_lay_out_again(j->t, op, f, j->shape, 0, &p))) {
        return ST_RETRY;
    }
    if (takes_rows(j, &p, f)) {
        return ST_OK;
    }
    const bool withholds = !j->refills && p.n_used < p.n_slots; /* It lacks no room, so a new layout is of no use. */
    const unsigned capacity = withholds ? 0 : page_plan_resize(&p, j->t->insert);
    if (capacity > 0 && page_lay_out_again(j->t, op, f, j->shape, capacity, &p) && takes_rows(j, &p, f)) {
        return ST_OK;
    }
    if (j->n - j->done < SAMPLE_ROWS) {
        row_sample_add_page(sample, &p);
    }
    return ST_RETRY;
}

/* ST_RETRY: not in this page. */
static Status try_page(Ctx *cx, InsertJob *j, StoreOp *op, HeapPlace *pl, BufFrame *f, RowSample *sample)
{
    const uint32_t from = j->done;
    if (pl->is_new) {
        fill_new_page(j, pl, f, sample);
    } else {
        TRY(fill_old_page(cx, j, op, f, sample));
    }
    const Status st = log_rows(cx, j, op, f, j->t->insert);
    if (st != ST_OK) {
        j->done = from;
    } else if (!pl->is_new && j->refills) {
        page_note_refilled(j->t->ts, buf_page(f), pl->hint);
    }
    return st;
}

/*
 * A later, shorter row could still fit the page. It would then be read before the rows that came first, and people
 * expect a table that they have loaded to have the order of their file. The room is offered again when a row is freed.
 */
static void leave_page(Ctx *cx, const InsertJob *j, HeapPlace *pl, BufFrame *f)
{
    const bool closes = j->keeps_order && page_eq(buf_page_id(f), j->t->filled);
    heap_place_reject(cx, pl, f, versions_reserved(f));
    if (closes) {
        object_note_space(cx, j->tb->object, pl->ordinal, 0);
    }
}

/* ST_RETRY: the page at *out_ordinal has room, but is frozen. */
static Status try_insert(Ctx *cx, InsertJob *j, uint32_t *out_ordinal)
{
    Txn *t = j->t;
    const HeapLayout *l = heap_newest(j->shape);
    uint32_t left = j->n - j->done;
    uint32_t rows = left < HEAP_SLOTS_MAX ? left : HEAP_SLOTS_MAX;
    /* One row needs little; many fill a page, so a page's worth bounds them. */
    uint32_t data = rows == 1 ? heap_insert_bytes_max(l, j->rows[j->done]) : HEAP_DATA_MAX;
    OpNeed need = {.wal_bytes = wal_record_bytes(2, data + OBJECT_BODY_BYTES + 64) +
                                2 * HEAP_PLACE_TRIES * wal_record_bytes(1, heap_relayout_bytes_max(l)),
                   .undo_wal_bytes = rollback_insert_bytes(rows),
                   .frames = 4,
                   .new_pages = 1,
                   .object = j->tb->object};
    StoreOp op;
    TRY(versions_make_room(cx, t->ts));
    Status st = op_begin(cx, t->ts->store, &need, &op);
    if (st != ST_OK) {
        return st;
    }
    const uint32_t done_before = j->done;
    mutex_lock(&t->undo_mutex);
    st = undo_reserve(cx, &t->ts->undo, t->lane, rows * 2);
    if (st == ST_OK) {
        HeapPlace pl;
        BufFrame *f;
        RowSample sample;
        sample.n_rows = 0;
        heap_place_begin(&pl, &j->tb->heap, t->slot, heap_row_bytes(l, j->rows[j->done]));
        while ((st = heap_place_next(cx, &op, &pl, &f)) == ST_OK) {
            st = try_page(cx, j, &op, &pl, f, &sample);
            if (st == ST_RETRY) {
                leave_page(cx, j, &pl, f);
                continue;
            }
            if (st == ST_OK) {
                t->filled = j->keeps_order ? buf_page_id(f) : t->filled;
                heap_place_done(cx, &pl, f, versions_reserved(f));
                buf_unfix(f);
            } else if (pl.is_new) {
                versions_trim(t->ts, f);
                op_abandon(&op, &f, 1);
            } else {
                versions_trim(t->ts, f);
                buf_unfix(f);
            }
            break;
        }
        *out_ordinal = pl.ordinal;
    }
    mutex_unlock(&t->undo_mutex);
    op_end(&op);
    rollback_keep_reserve(t, need.undo_wal_bytes, st == ST_OK ? rollback_insert_bytes(j->done - done_before) : 0);
    return st;
}

static Status insert_some(Ctx *cx, InsertJob *j)
{
    uint32_t ordinal = ORDINAL_NONE;
    Status st;
    while (UNLIKELY((st = try_insert(cx, j, &ordinal)) == ST_RETRY)) {
        PageId id;
        TRY(object_page_at(j->tb->object, ordinal, &id) ? page_thaw(cx, j->tb->object, id) : ST_OK);
        TRY(ctx_poll(cx));
    }
    return st;
}

static Status insert_ready(Ctx *cx, Txn *t)
{
    Status st = txn_assign_id(cx, t);
    if (st == ST_OK && t->insert == NULL) {
        t->insert = mem_alloc(t->ts->budget, sizeof *t->insert);
        st = t->insert != NULL ? ST_OK : ctx_nomem(cx, sizeof *t->insert);
    }
    return st;
}

/* Inserts the job's rows up to row `end`. */
static Status insert_until(Ctx *cx, InsertJob *j, uint32_t end)
{
    j->n = end;
    while (j->done < end) {
        TRY(insert_some(cx, j));
        TRY(ctx_poll(cx));
    }
    return ST_OK;
}

Status txn_insert_many(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *const *rows, uint32_t n,
                       Tid *out_tids)
{
    return txn_insert_many_at(cx, t, tb, shape, rows, n, out_tids, NULL);
}

Status txn_insert_many_at(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *const *rows,
                          uint32_t n, Tid *out_tids, Lsn *out_lsns)
{
    Status st = insert_ready(cx, t);
    const HeapValue **planned = st == ST_OK ? arena_alloc(cx->arena, n * sizeof *planned) : NULL;
    if (st == ST_OK && planned == NULL) {
        st = ctx_nomem(cx, n * sizeof *planned);
    }
    InsertJob j = {
        .t = t, .tb = tb, .shape = shape, .rows = planned, .tids = out_tids, .lsns = out_lsns, .keeps_order = true};
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        const HeapShape *stored = shape;
        st = plan_row(cx, t, tb, &stored, rows[i], &planned[i]);
        if (st == ST_OK && stored != j.shape) { /* packed rows and others do not share a page */
            st = insert_until(cx, &j, i);
            j.shape = stored;
        }
    }
    st = st == ST_OK ? insert_until(cx, &j, n) : st;
    ctx_count(cx, COUNT_ROWS_INSERTED, j.done);
    return st;
}

Status txn_insert(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *row, Tid *out_tid)
{
    ctx_count(cx, COUNT_ROWS_INSERTED, 1);
    return insert_version(cx, t, tb, shape, row, out_tid);
}

Status insert_version(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *row, Tid *out_tid)
{
    const HeapValue *planned;
    Status st = insert_ready(cx, t);
    if (st == ST_OK) {
        st = plan_row(cx, t, tb, &shape, row, &planned);
    }
    if (st != ST_OK) {
        return st;
    }
    InsertJob j = {.t = t, .tb = tb, .shape = shape, .rows = &planned, .n = 1, .tids = out_tid};
    return insert_some(cx, &j);
}

void txn_insert_for_all(Txn *t, const TxnTable *tb)
{
    t->for_all = tb != NULL ? tb->ref.id : (ObjId){0};
}

/* ---- slots that are free again ---- */

HeapSpace space_after_free(BufFrame *f)
{
    HeapPage p;
    return heap_open(buf_page(f), NULL, NULL, &p) == ST_OK ? heap_free_space(&p, versions_reserved(f)) : (HeapSpace){0};
}

void space_offer(Ctx *cx, TxnSystem *ts, ObjectRef table, HeapSpace space, StoreObject **io_open)
{
    if (space.space_class == 0) {
        return;
    }
    if (*io_open == NULL || object_ref(*io_open).id.v != table.id.v) {
        object_close(*io_open);
        *io_open = NULL;
        if (object_open(cx, ts->store, table, io_open) != ST_OK) {
            err_clear(cx->err); /* a hint */
            return;
        }
    }
    heap_offer_space(cx, *io_open, space);
}

/* ---- objects ---- */

static Status new_id(Ctx *cx, const Txn *t, ObjectLogging logging, ObjId *out_id)
{
    TRY(object_new_id(cx, t->ts->store, out_id));
    out_id->v |= logging == TXN_UNLOGGED ? OBJECT_UNLOGGED : 0;
    return ST_OK;
}

Status txn_create_table(Ctx *cx, Txn *t, ObjectRef *out_ref)
{
    return txn_create_table_as(cx, t, TXN_LOGGED, out_ref);
}

Status txn_create_table_as(Ctx *cx, Txn *t, ObjectLogging logging, ObjectRef *out_ref)
{
    ObjId id;
    Lsn lsn;
    Status st = txn_assign_id(cx, t);
    if (st == ST_OK) {
        st = new_id(cx, t, logging, &id);
    }
    if (st != ST_OK) {
        return st;
    }
    mutex_lock(&t->undo_mutex);
    st = undo_reserve(cx, &t->ts->undo, t->lane, 0);
    if (st == ST_OK) {
        st = object_create(cx, t->ts->store, id, SPACE_MAIN, WAL_TXN_CREATE, t->id, NULL, 0, NULL, out_ref, &lsn);
    }
    if (st == ST_OK) {
        t->undo_wal += OBJECT_CREATE_UNDO_BYTES;
        UndoNew n = {.type = UNDO_CREATE, .object = *out_ref, .lsn = lsn};
        (void)undo_push(t, &n);
    }
    mutex_unlock(&t->undo_mutex);
    return st;
}

Status txn_create_index(Ctx *cx, Txn *t, BTreeRef *out_ref)
{
    return txn_create_index_as(cx, t, TXN_LOGGED, out_ref);
}

Status txn_create_index_as(Ctx *cx, Txn *t, ObjectLogging logging, BTreeRef *out_ref)
{
    BTreeCreate how = {.space = SPACE_MAIN, .wal_type = WAL_TXN_CREATE};
    Lsn lsn = LSN_NONE;
    Status st = txn_assign_id(cx, t);
    if (st == ST_OK) {
        st = new_id(cx, t, logging, &how.id);
    }
    if (st != ST_OK) {
        return st;
    }
    how.txn = t->id;
    mutex_lock(&t->undo_mutex);
    st = undo_reserve(cx, &t->ts->undo, t->lane, 0);
    if (st == ST_OK) {
        *out_ref = (BTreeRef){{OBJ_NONE, PAGE_NONE}, PAGE_NONE};
        st = btree_create(cx, t->ts->store, &how, out_ref, &lsn);
        if (out_ref->object.id.v != 0) {
            t->undo_wal += OBJECT_CREATE_UNDO_BYTES;
            UndoNew n = {.type = UNDO_CREATE, .object = out_ref->object, .lsn = lsn};
            (void)undo_push(t, &n);
        }
    }
    mutex_unlock(&t->undo_mutex);
    return st;
}

static Status drop_object(Ctx *cx, Txn *t, ObjectRef ref, FreeRule rule)
{
    if (!object_is_unlogged(ref.id)) { /* temporary tables take no part in SERIALIZABLE */
        txn_retire_storage(t);
    }
    Status st = txn_assign_id(cx, t);
    if (st == ST_OK) {
        mutex_lock(&t->undo_mutex);
        bool ok = VEC_PUSH(&t->pending, ((PendingFree){ref, PAGE_NONE, rule, 0}));
        mutex_unlock(&t->undo_mutex);
        st = ok ? ST_OK : ctx_nomem(cx, sizeof(PendingFree));
    }
    return st;
}

Status txn_drop_object(Ctx *cx, Txn *t, ObjectRef ref)
{
    return drop_object(cx, t, ref, FREE_AT_HORIZON);
}

Status txn_drop_locked_object(Ctx *cx, Txn *t, ObjectRef ref)
{
    return drop_object(cx, t, ref, FREE_AT_COMMIT);
}

/* ---- handles ---- */

Status txn_table_open(Ctx *cx, TxnSystem *ts, ObjectRef ref, TxnTable **out_table)
{
    TRY(losers_await_links(cx, ts, ref.id));
    TxnTable *tb = mem_alloc0(ts->budget, sizeof *tb);
    if (tb == NULL) {
        return ctx_nomem(cx, sizeof *tb);
    }
    Status st = object_open(cx, ts->store, ref, &tb->object);
    if (st != ST_OK) {
        mem_free(ts->budget, tb, sizeof *tb);
        return st;
    }
    tb->ts = ts;
    tb->ref = ref;
    tb->relation = ref.id.v;
    heap_table_init(&tb->heap, tb->object);
    learnt_growth_load(&ts->learnt_growth, &tb->heap);
    *out_table = tb;
    return ST_OK;
}

void txn_table_set_relation(TxnTable *tb, uint32_t database, uint32_t oid, const char *name)
{
    tb->database = database;
    tb->relation = oid;
    tb->name = name;
    object_set_name(tb->object, "table", name);
}

void txn_table_skip_compression(TxnTable *tb, unsigned column)
{
    ASSERT(column < HEAP_COLUMNS_MAX);
    tb->uncompressed[column / 64] |= UINT64_C(1) << column % 64;
}

void txn_table_close(TxnTable *tb)
{
    if (tb != NULL) {
        learnt_growth_lower(&tb->ts->learnt_growth, &tb->heap);
        object_close(tb->object);
        mem_free(tb->ts->budget, tb, sizeof *tb);
    }
}

StoreObject *txn_table_object(TxnTable *tb)
{
    return tb->object;
}
