/*
 * txn/purge/dead_rows.c: freeing the deleted rows that no snapshot sees, many at a time.
 *
 * Key idea: purge and the sweep only list such rows. The list is sorted by table and address, and each table's rows go together: their
 * index entries (dead_entries.c), then their slots, with one record for a page. While a row is listed its version table keeps the entry
 * of its delete, so checkpoints know its page (Y2), and a crash or a failure loses nothing.
 * Some rows are put off on the way (cold_rows.c, waiting_rows.h).
 *
 * G1  A deleted row goes in this order: index entries, then in one record its slot and the promise to free its chains.
 */
#include "txn/purge/dead_rows.h"

#include <stdlib.h>

#include "access/encoded/deletes.h"
#include "access/heap/heap_packed.h"
#include "access/long/long_borrowed.h"
#include "base/sort.h"
#include "base/try.h"
#include "storage/frozen/frozen.h"
#include "storage/pool/resident.h"
#include "txn/carry.h"
#include "txn/repair/damaged.h"
#include "txn/replay/replay_int.h"
#include "txn/shrink/row_page.h"
#include "txn/undo/versions_spill.h"

enum { PURGE_BODY_BYTES = 8 + OBJECT_BODY_BYTES, KEPT_ROWS = 1024 /* the list keeps so much room between passes */ };
enum { SCATTERED_ROWS = 4 }; /* on a page, on average, at most */

/* ---- one row ---- */

bool is_dead(const BufFrame *f, const HeapPage *p, unsigned slot, UndoPtr ptr)
{
    HeapRow row = heap_row(p, slot);
    UndoPtr head = versions_head(page_versions(f), slot);
    return row.used && row.deleted && (head == 0 || head == ptr);
}

static bool is_still_dead(const BufFrame *f, const HeapPage *p, const DeadRow *row)
{
    return is_dead(f, p, tid_slot(row->tid), row->ptr) && tid_eq(heap_tid(p, tid_slot(row->tid)), row->tid);
}

/* heap_row_chains without the values that the row has handed over (G5). */
static Status owned_chains(Ctx *cx, const HeapPage *p, unsigned slot, PageId *out_chains, unsigned *out_n)
{
    unsigned n = 0;
    TRY(heap_row_chains(p, slot, cx->err, out_chains, &n));
    *out_n = 0;
    for (unsigned i = 0; i < n; i++) {
        if (!long_ref_is_borrowed(out_chains[i])) {
            out_chains[(*out_n)++] = out_chains[i];
        }
    }
    return ST_OK;
}

/* Reads all columns of a packed row, and adds the chains of its values to that of its tail. */
static Status read_packed(Ctx *cx, Purge *pg, const HeapPage *p, unsigned slot, const uint16_t *columns, DeadValues *v)
{
    Ctx sub = *cx;
    unsigned n = 0;
    sub.arena = &pg->arena;
    if (v->n_chains > 1) {
        return err_set(cx->err, ST_CORRUPTED, "a packed row has more than one tail");
    }
    Status st = heap_packed_chains(&sub, pg->ts->store, p, slot, v->chains + v->n_chains, NULL, &n);
    v->n_chains += n;
    return st == ST_OK ? heap_packed_read(&sub, pg->ts->store, p, slot, columns, v->n, v->values) : st;
}

static Status read_latched(Ctx *cx, Purge *pg, const HeapPage *p, unsigned slot, DeadValues *v)
{
    uint16_t *columns = arena_alloc(&pg->arena, (v->n + 1u) * sizeof *columns);
    char *strings = arena_alloc(&pg->arena, PAGE_BYTES);
    v->values = arena_alloc(&pg->arena, (v->n + 1u) * sizeof *v->values);
    v->chains = arena_alloc(&pg->arena, (p->packed ? HEAP_ROW_CHAINS_MAX : p->n_columns + 1u) * sizeof *v->chains);
    if (columns == NULL || strings == NULL || v->values == NULL || v->chains == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    for (uint16_t c = 0; c < v->n; c++) {
        columns[c] = c;
    }
    TRY(owned_chains(cx, p, slot, v->chains, &v->n_chains));
    return p->packed ? read_packed(cx, pg, p, slot, columns, v)
                     : heap_read(p, slot, columns, v->n, strings, cx->err, v->values);
}

Status dead_row_read(Ctx *cx, const DeadTable *d, DeadRow *row, DeadValues *out)
{
    BufFrame *f;
    HeapPage p;
    arena_reset(&d->pg->arena);
    TRY(table_page_fix(cx, d->pg->ts, tid_page(row->tid), d->table.id, LATCH_SHARED, &f));
    Status st = heap_open(buf_page(f), d->shape, cx->err, &p);
    const unsigned slot = tid_slot(row->tid);
    *out =
        (DeadValues){.is_dead = st == ST_OK && is_dead(f, &p, slot, row->ptr), .n = heap_newest(d->shape)->n_columns};
    if (out->is_dead) {
        row->tid = heap_tid(&p, slot);
        st = read_latched(cx, d->pg, &p, slot, out);
    }
    buf_unfix(f);
    return st;
}

Status dead_row_survive(Ctx *cx, const DeadTable *d, DeadRow *row, Status st)
{
    if (!status_is_damage(st)) {
        return st;
    }
    row->state = 0;
    return damaged_leave_row(cx, d->pg->ts, row, &d->pg->damage_logged);
}

/* ---- the rows of one page ---- */

typedef Status PageWork(Ctx *cx, const DeadTable *d, DeadRow *rows, size_t n);

static size_t end_of_page(const DeadTable *d, size_t from)
{
    size_t to = from;
    while (to < d->n && page_eq(tid_page(d->rows[to].tid), tid_page(d->rows[from].tid))) {
        to++;
    }
    return to;
}

/* A frozen page is never read ahead, but rebuilt when it is used. */
static bool is_evicted(const DeadTable *d, size_t at)
{
    const PageId page = tid_page(d->rows[at].tid);
    return !buf_resident(d->pg->ts->store, page) && !page_is_frozen(d->pg->ts->store, page);
}

/* The window's size counts pages, and its end rows. */
void dead_rows_read_ahead(Ctx *cx, const DeadTable *d, size_t at, ReadWindow *io_window)
{
    PageStream stream;
    /* A busy pool may have evicted it since, and would evict the following pages while this one is read alone. */
    if (at < io_window->end && is_evicted(d, at)) {
        io_window->end = at;
    }
    uint32_t pages = read_window_next(cx, d->pg->ts->store, io_window, at, d->n);
    if (pages == 0) {
        return;
    }
    page_stream_init(&stream, cx, d->pg->ts->store, BUF_AHEAD);
    for (; pages > 0 && at < d->n; pages--, at = end_of_page(d, at)) {
        page_stream_add(&stream, tid_page(d->rows[at].tid));
    }
    page_stream_finish(&stream);
    io_window->end = at;
}

typedef enum PageUse { ONLY_VERSIONS, READS_PAGES } PageUse;

/* Damage leaves the rows of that page. */
static Status each_page(Ctx *cx, const DeadTable *d, PageUse use, PageWork *work)
{
    ReadWindow window = {0};
    for (size_t from = 0, to = 0; from < d->n; from = to) {
        to = end_of_page(d, from);
        if (use == READS_PAGES) {
            dead_rows_read_ahead(cx, d, from, &window);
        }
        TRY(ctx_poll(cx));
        const Status st = work(cx, d, d->rows + from, to - from);
        for (size_t i = from; st != ST_OK && i < to; i++) {
            TRY(dead_row_survive(cx, d, &d->rows[i], st));
        }
    }
    return ST_OK;
}

static Status examine_latched(Ctx *cx, BufFrame *f, DeadRow *rows, size_t n)
{
    HeapPage p;
    PageId chains[HEAP_COLUMNS_MAX];
    unsigned confirmed = HEAP_SLOTS_MAX; /* the last slot: a row may be listed twice */
    TRY(heap_open(buf_page(f), NULL, cx->err, &p));
    ASSERT(p.n_columns <= ARRAY_LEN(chains));
    for (DeadRow *row = rows; row < rows + n; row++) {
        const unsigned slot = tid_slot(row->tid);
        unsigned n_chains = 0;
        if ((row->state & DEAD_CONFIRMED) == 0 || slot == confirmed || !is_dead(f, &p, slot, row->ptr)) {
            row->state = 0;
            continue;
        }
        TRY(owned_chains(cx, &p, slot, chains, &n_chains));
        row->state |= n_chains > 0 || p.packed ? DEAD_HAS_CHAINS : 0;
        row->tid = heap_tid(&p, slot);
        confirmed = slot;
    }
    return ST_OK;
}

/* Asks the page: are the confirmed rows dead, what are their exact addresses, and do they own chains? */
static Status examine_rows(Ctx *cx, const DeadTable *d, DeadRow *rows, size_t n)
{
    BufFrame *f;
    TRY(table_page_fix(cx, d->pg->ts, tid_page(rows->tid), d->table.id, LATCH_SHARED, &f));
    const Status st = examine_latched(cx, f, rows, n);
    buf_unfix(f);
    return st;
}

/*
 * After a pass that failed half way, a slot may be another row's. It is not if the version table still names the row's
 * delete. The latch is exclusive, so it also waits for those who read the row's borrowed values (G6).
 */
static Status confirm_by_versions(Ctx *cx, const DeadTable *d, DeadRow *rows, size_t n)
{
    BufFrame *f;
    unsigned confirmed = HEAP_SLOTS_MAX;
    TRY(table_page_fix_versions(cx, d->pg->ts, tid_page(rows->tid), &f));
    for (DeadRow *row = rows; row < rows + n; row++) {
        const unsigned slot = tid_slot(row->tid);
        row->state = 0;
        if (slot != confirmed && row->ptr != 0 && versions_head(page_versions(f), slot) == row->ptr) {
            row->state = DEAD_CONFIRMED | DEAD_HAS_VERSION;
            confirmed = slot;
        }
    }
    buf_unfix_versions(f);
    return ST_OK;
}

/* Reads the page only for rows without a version, such as those of the sweep. */
static Status confirm_rows(Ctx *cx, const DeadTable *d, DeadRow *rows, size_t n)
{
    bool has_doubts = false;
    TRY(confirm_by_versions(cx, d, rows, n));
    for (DeadRow *row = rows; row < rows + n; row++) {
        has_doubts |= row->state == 0;
        row->state |= DEAD_CONFIRMED;
    }
    const Status st = has_doubts ? examine_rows(cx, d, rows, n) : ST_OK;
    if (st != ST_CORRUPTED || !row_page_is_gone(cx, d->pg->ts, d->table, tid_page(rows->tid))) {
        return st;
    }
    err_clear(cx->err); /* an earlier pass has removed the rows, and their page was freed */
    for (DeadRow *row = rows; row < rows + n; row++) {
        row->state = 0;
    }
    return ST_OK;
}

/* 0: the row stays. */
static unsigned state_for_free(const DeadRow *row)
{
    return (row->state & DEAD_UNSURE) != 0 ? 0 : row->state & (DEAD_CONFIRMED | DEAD_HAS_CHAINS);
}

/* What one record frees: the rows in this state, with these chains. */
typedef struct Freeing {
    const DeadRow *rows;
    size_t n;
    unsigned state;
    const PageId *chains;
    unsigned n_chains;
} Freeing;

/*
 * Frees, with one WAL record, the slots of the latched page whose rows are still dead. It also queues the frees of
 * their overflow chains, and removes their version entries.
 */
static Status log_free(Ctx *cx, const DeadTable *d, StoreOp *op, BufFrame *f, const Freeing *what)
{
    TxnSystem *ts = d->pg->ts;
    const uint64_t horizon = d->pg->census.horizon;
    uint8_t body[PURGE_BODY_BYTES + 8 * HEAP_ROW_CHAINS_MAX];
    uint16_t slots[HEAP_SLOTS_MAX];
    unsigned n = 0;
    HeapPage p;
    HeapData data;
    HeapDelete freeing;
    TRY(heap_open(buf_page(f), NULL, cx->err, &p));
    for (const DeadRow *row = what->rows; row < what->rows + what->n; row++) {
        if (state_for_free(row) == what->state && is_still_dead(f, &p, row)) {
            slots[n++] = (uint16_t)tid_slot(row->tid);
        }
    }
    if (n == 0) {
        return ST_OK;
    }
    TRY(pending_reserve(cx, ts, what->n_chains));
    TRY(heap_delete_resume(cx, f, slots[0], &freeing));
    store_u64(body, horizon);
    put_object(body + 8, d->table);
    for (size_t i = 0; i < what->n_chains; i++) {
        store_u64(body + PURGE_BODY_BYTES + 8 * i, what->chains[i].v);
    }
    heap_free_build(&p, slots, n, d->pg->buf, &data);
    const Lsn lsn =
        heap_delete_log(op, &freeing, &data, REC_PURGE, TXN_NONE, body, PURGE_BODY_BYTES + 8 * what->n_chains);
    heap_delete_end(&freeing);
    for (unsigned i = 0; i < what->n_chains; i++) {
        pending_put(ts, (PendingFree){d->table, what->chains[i], horizon, lsn.v});
    }
    PageVersions *v = page_versions(f);
    while (n-- > 0) { /* from the end, where a sparse table moves nothing */
        if (versions_head(v, slots[n]) != 0) {
            carried_forget(ts, v, slots[n]);
            versions_remove(v, slots[n]);
            versions_sub_delete(ts, v);
        }
    }
    versions_trim(ts, f);
    return ST_OK;
}

/* Reserves WAL, takes the locks and the latch, and calls log_free. Then it reports the page's free space. */
static Status free_slots(Ctx *cx, const DeadTable *d, const Freeing *what)
{
    TxnSystem *ts = d->pg->ts;
    const uint32_t most = what->n < HEAP_SLOTS_MAX ? (uint32_t)what->n : HEAP_SLOTS_MAX;
    /* The sweep runs beside transactions and must not take their reserve. */
    const OpNeed need = {.wal_bytes =
                             wal_record_bytes(1, heap_slots_bytes(most) + PURGE_BODY_BYTES + 8 * what->n_chains) +
                             patch_wal_bytes(PATCH_BYTES_MAX),
                         .frames = 3,
                         .is_undo = what->rows->ptr != 0};
    StoreOp op;
    BufFrame *f;
    HeapSpace space = {0};
    StoreObject *table = NULL;
    SYNC_POINT("purge.before_free");
    TRY(op_begin(cx, ts->store, &need, &op));
    mutex_lock(&ts->free_mutex);
    mutex_lock(&ts->pending_mutex);
    Status st = table_page_fix(cx, ts, tid_page(what->rows->tid), d->table.id, LATCH_EXCLUSIVE, &f);
    if (st == ST_OK) {
        st = log_free(cx, d, &op, f, what);
        space = st == ST_OK ? space_after_free(f) : space;
        buf_unfix(f);
    }
    mutex_unlock(&ts->pending_mutex);
    mutex_unlock(&ts->free_mutex);
    op_end(&op);
    if (st == ST_OK) {
        space_offer(cx, ts, d->table, space, &table);
        object_close(table);
    }
    return st;
}

static Status free_with_chains(Ctx *cx, const DeadTable *d, DeadRow *row)
{
    DeadValues v;
    TRY(dead_row_read(cx, d, row, &v));
    const Freeing what = {row, 1, DEAD_CONFIRMED | DEAD_HAS_CHAINS, v.chains, v.n_chains};
    return v.is_dead ? free_slots(cx, d, &what) : ST_OK;
}

static Status free_rows(Ctx *cx, const DeadTable *d, DeadRow *rows, size_t n)
{
    bool any = false, any_plain = false;
    for (const DeadRow *row = rows; row < rows + n && !any; row++) {
        any = state_for_free(row) != 0;
    }
    if (any) {
        TRY(examine_rows(cx, d, rows, n));
    }
    for (DeadRow *row = rows; row < rows + n; row++) {
        const unsigned state = state_for_free(row);
        any_plain |= state == DEAD_CONFIRMED;
        TRY(state > DEAD_CONFIRMED ? dead_row_survive(cx, d, row, free_with_chains(cx, d, row)) : ST_OK);
    }
    return any_plain ? free_slots(cx, d, &(Freeing){.rows = rows, .n = n, .state = DEAD_CONFIRMED}) : ST_OK;
}

/* ---- the rows of one table ---- */

/* The whole table goes, or is gone. */
static Status forget_rows(Ctx *cx, const DeadTable *d, DeadRow *rows, size_t n)
{
    for (const DeadRow *row = rows; row < rows + n; row++) {
        TRY(drop_entry(cx, d->pg->ts, d->table, tid_page(row->tid), tid_slot(row->tid), row->ptr));
    }
    return ST_OK;
}

static Status free_unsure(Ctx *cx, const DeadTable *d)
{
    TRY(dead_entries_of_unsure(cx, d));
    for (size_t i = 0; i < d->n; i++) {
        d->rows[i].state &= (uint8_t)~DEAD_UNSURE;
    }
    return each_page(cx, d, READS_PAGES, free_rows);
}

/* Moves them to the front, over rows that are done with. */
static DeadTable unsure_rows(const DeadTable *d)
{
    DeadTable unsure = *d;
    unsure.n = 0;
    for (size_t i = 0; i < d->n; i++) {
        if ((d->rows[i].state & DEAD_CONFIRMED) != 0 && (d->rows[i].state & DEAD_UNSURE) != 0) {
            unsure.rows[unsure.n++] = d->rows[i];
        }
    }
    return unsure;
}

/* The rows from `from` on, of at most so many pages. */
static DeadTable slice_at(const DeadTable *d, size_t from, size_t pages)
{
    DeadTable slice = *d;
    size_t to = from;
    for (; to < d->n && pages > 0; pages--) {
        to = end_of_page(d, to);
    }
    slice.rows += from;
    slice.n = to - from;
    return slice;
}

typedef struct PageCounts {
    size_t all, missing; /* from the pool */
} PageCounts;

static PageCounts count_pages(const DeadTable *d)
{
    PageCounts pages = {0};
    for (size_t at = 0; at < d->n; at = end_of_page(d, at)) {
        pages.all++;
        pages.missing += !buf_resident(d->pg->ts->store, tid_page(d->rows[at].tid));
    }
    return pages;
}

static Status free_by_keys(Ctx *cx, const DeadTable *d, size_t slice_pages)
{
    for (size_t from = 0; from < d->n;) {
        const DeadTable slice = slice_at(d, from, slice_pages);
        TRY(dead_entries_by_keys(cx, &slice));
        TRY(each_page(cx, &slice, READS_PAGES, free_rows));
        from += slice.n;
    }
    const DeadTable unsure = unsure_rows(d);
    return unsure.n == 0 || waiting_rows_add(&unsure) ? ST_OK : free_unsure(cx, &unsure);
}

/*
 * The pages of scattered rows are fetched once. Going by addresses needs them only at the end. Going by keys takes
 * slices whose pages stay in the pool; that costs little more, since so few entries hardly share leaves.
 */
static Status free_new_rows(Ctx *cx, const DeadTable *d)
{
    TxnSystem *ts = d->pg->ts;
    TRY(each_page(cx, d, d->rows->ptr != 0 ? ONLY_VERSIONS : READS_PAGES, confirm_rows));
    const size_t slice_pages = (size_t)page_stream_limit(ts->store) + 1;
    const PageCounts pages = count_pages(d);
    const bool is_scattered = d->n <= SCATTERED_ROWS * pages.all, is_cold = pages.missing > slice_pages;
    const Status st = dead_entries_by_addresses(cx, d, is_scattered && is_cold ? 1 : ts->sweep_rows);
    if (st == ST_NOT_FOUND) {
        return free_by_keys(cx, d, is_scattered ? slice_pages : SIZE_MAX);
    }
    TRY(st);
    waiting_rows_make_due(ts, d->table.id);
    return each_page(cx, d, READS_PAGES, free_rows);
}

static Status free_waiting_rows(Ctx *cx, const DeadTable *d)
{
    TRY(each_page(cx, d, ONLY_VERSIONS, confirm_by_versions));
    return free_unsure(cx, d);
}

/* Calls `work`, unless the table is dropped or its definition is damaged. */
static Status free_table(Ctx *cx, DeadTable *d, Status (*work)(Ctx *cx, const DeadTable *d))
{
    TxnSystem *ts = d->pg->ts;
    const Status st = ts->hooks.shape(ts->hooks.arg, cx, d->table, &d->shape);
    if (st == ST_NOT_FOUND) {
        err_clear(cx->err);
        return each_page(cx, d, ONLY_VERSIONS, forget_rows);
    }
    if (st != ST_OK) {
        for (size_t i = 0; i < d->n; i++) {
            TRY(dead_row_survive(cx, d, &d->rows[i], st));
        }
        return ST_OK;
    }
    return work(cx, d);
}

/* ---- the list ---- */

static int by_address(const void *a, const void *b)
{
    const DeadRow *x = a, *y = b;
    if (x->table.id.v != y->table.id.v) {
        return x->table.id.v < y->table.id.v ? -1 : 1;
    }
    return (x->tid.v > y->tid.v) - (x->tid.v < y->tid.v);
}

static int compare_rows(const void *a, const void *b, void *arg)
{
    (void)arg;
    return by_address(a, b);
}

static Status sort_rows(Ctx *cx, DeadRow *rows, size_t n)
{
    size_t sorted = 1;
    while (sorted < n && by_address(&rows[sorted - 1], &rows[sorted]) <= 0) {
        sorted++;
    }
    const Status st = sorted < n ? sort_array(cx, rows, n, sizeof *rows, compare_rows, NULL) : ST_OK;
    if (st == ST_OUT_OF_MEMORY) { /* purge is what gives memory back */
        err_clear(cx->err);
        qsort(rows, n, sizeof *rows, by_address);
        return ST_OK;
    }
    return st;
}

Status dead_rows_free_waiting(Ctx *cx, DeadTable *d)
{
    if (d->n == 0) {
        return ST_OK;
    }
    TRY(sort_rows(cx, d->rows, d->n));
    return free_table(cx, d, free_waiting_rows);
}

static Status free_listed(Ctx *cx, Purge *pg)
{
    TxnSystem *ts = pg->ts;
    TRY(horizon_announce(cx, ts, pg->census.horizon));
    TRY(sort_rows(cx, ts->dead.v, ts->dead.n));
    while (ts->dead.n > 0) {
        DeadTable d = {.pg = pg, .table = ts->dead.v[ts->dead.n - 1].table, .rows = ts->dead.v + ts->dead.n};
        for (; d.rows > ts->dead.v && d.rows[-1].table.id.v == d.table.id.v; d.rows--) {
            d.n++;
        }
        U64Map unsure;
        u64map_init(&unsure, ts->budget);
        d.unsure = &unsure;
        const Status st = free_table(cx, &d, free_new_rows);
        u64map_done(&unsure);
        TRY(st);
        ts->dead.n -= d.n;
    }
    if (ts->dead.cap > KEPT_ROWS) {
        VEC_DONE(&ts->dead);
    }
    return ST_OK;
}

Status dead_rows_free(Ctx *cx, Purge *pg)
{
    TxnSystem *ts = pg->ts;
    if (ts->dead.n == 0) {
        return ST_OK;
    }
    pace_batch_begin(&ts->pace, ts->dead.n, os_monotonic_us());
    const Status st = free_listed(cx, pg);
    pace_batch_end(&ts->pace, os_monotonic_us());
    return st;
}

Status purge_deleted(Ctx *cx, Purge *pg, DeadRow row)
{
    TxnSystem *ts = pg->ts;
    if (pg->only_forgets) { /* the leader frees the row; until then its page is on the sweep list */
        return drop_entry(cx, ts, row.table, tid_page(row.tid), tid_slot(row.tid), row.ptr);
    }
    if (ts->dead.n * sizeof row >= txn_batch_bytes(ts) || !VEC_RESERVE(&ts->dead, 1)) {
        TRY(dead_rows_free(cx, pg));
    }
    return VEC_PUSH(&ts->dead, row) ? ST_OK : ctx_nomem(cx, sizeof row);
}
