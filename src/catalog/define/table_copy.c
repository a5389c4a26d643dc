/*
 * catalog/define/table_copy.c: fills a new catalog table with the rows of the same table of another database.
 *
 * Key idea: most rows are built in and have never changed, and they come first. Their pages are copied whole, and their
 * index entries are read in order and get the new TIDs. From the first page that is not *plain* on, rows are inserted one
 * by one, so they keep their order. A page is plain if each slot has a row that all snapshots see, without a long value.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "storage/object/page_copy.h"

enum { BATCH_ENTRIES = 256 };

typedef struct CopiedPage {
    PageId id;       /* of the copy */
    const Tid *tids; /* of the original, by slot */
    uint32_t n_rows;
} CopiedPage;

typedef struct Copying {
    const TableCopy *what;
    const HeapShape *shape;
    TableFill *fill;
    CopiedPage *pages;
    U64Map by_original; /* subscripts in `pages` */
    uint64_t n_rows;    /* of `pages` */
    bool by_rows;
    uint8_t *page; /* room for one */
} Copying;

/* ---- rows ---- */

static Status copy_row(Ctx *cx, Copying *c, Tid tid)
{
    TxnTable *from = c->what->from->heap;
    const uint16_t n = heap_newest(c->shape)->n_columns;
    uint16_t columns[CAT_COLUMNS_MAX] = {0};
    HeapValue row[CAT_COLUMNS_MAX];
    bool found = false;
    for (uint16_t i = 0; i < n; i++) {
        columns[i] = i;
    }
    TRY(txn_fetch(cx, c->what->txn, from, c->shape, tid, columns, n, row, &found));
    for (uint16_t i = 0; found && i < n; i++) {
        TRY(row[i].state == HEAP_OVERFLOW ? txn_fetch_overflow(cx, c->what->txn, from, &row[i], cx->arena) : ST_OK);
    }
    return found ? fill_add(cx, c->fill, row) : ST_OK;
}

/* ---- pages ---- */

/* Reads the page into c->page. The snapshot sees `n_rows` of its rows. */
static Status read_page(Ctx *cx, Copying *c, PageId id, uint32_t n_rows, bool *out_is_plain)
{
    const StoreObject *from = txn_table_object(c->what->from->heap);
    PageId long_values[CAT_COLUMNS_MAX];
    unsigned n_long = 0;
    BufFrame *frame = NULL;
    HeapPage p;
    TRY(buf_fix(cx, object_store(from), id, object_ref(from).id, LATCH_SHARED, &frame));
    const bool is_settled = buf_versions(frame) == NULL;
    memcpy(c->page, buf_page(frame), PAGE_BYTES);
    buf_unfix(frame);
    TRY(heap_open(c->page, c->shape, cx->err, &p));
    const bool is_dense = is_settled && !p.packed && p.n_slots == n_rows && p.n_columns <= CAT_COLUMNS_MAX;
    for (unsigned slot = 0; is_dense && n_long == 0 && slot < n_rows; slot++) {
        TRY(heap_row_chains(&p, slot, cx->err, long_values, &n_long));
    }
    *out_is_plain = is_dense && n_long == 0;
    return ST_OK;
}

static Status copy_page(Ctx *cx, Copying *c, const Tid *tids, uint32_t n_rows)
{
    bool is_plain = false;
    TRY(c->by_rows ? ST_OK : read_page(cx, c, tid_page(tids[0]), n_rows, &is_plain));
    c->by_rows = !is_plain;
    if (c->by_rows) {
        const ArenaMark mark = arena_mark(cx->arena);
        for (uint32_t i = 0; i < n_rows; i++) {
            TRY(copy_row(cx, c, tids[i]));
            arena_rewind(cx->arena, mark);
        }
        return ST_OK;
    }
    TRY(object_add_copy(cx, txn_table_object(c->what->to->heap), c->page));
    const size_t at = c->by_original.count;
    c->pages[at] = (CopiedPage){{page_header(c->page)->id}, arena_copy(cx->arena, tids, n_rows * sizeof *tids), n_rows};
    c->n_rows += n_rows;
    return c->pages[at].tids != NULL && u64map_put(&c->by_original, tid_page(tids[0]).v, at)
               ? ST_OK
               : ctx_nomem(cx, n_rows * sizeof *tids);
}

/* Later rows go into the room that the last page has. */
static Status offer_last_page(Ctx *cx, const Copying *c)
{
    HeapPage p;
    TRY(heap_open(c->page, c->shape, cx->err, &p));
    object_note_freed(cx, txn_table_object(c->what->to->heap), page_header(c->page)->ordinal, heap_space_class(&p, 0));
    return ST_OK;
}

/* ---- index entries ---- */

/* TID_NONE: the row is in no page that was copied, or is gone. */
static Tid new_tid(const Copying *c, Tid tid)
{
    uint64_t at = 0;
    const CopiedPage *p = u64map_get(&c->by_original, tid_page(tid).v, &at) ? &c->pages[at] : NULL;
    return p != NULL && tid_slot(tid) < p->n_rows && tid_eq(p->tids[tid_slot(tid)], tid)
               ? tid_make(p->id, tid_slot(tid), tid_generation(tid))
               : TID_NONE;
}

static Status copy_entries(Ctx *cx, Copying *c, unsigned index, BTreeCursor *cursor)
{
    Tid tids[BATCH_ENTRIES];
    BTreeItem items[BATCH_ENTRIES];
    BTreeBatch batch = {.tids = tids, .items = items, .bytes = c->page, .max = BATCH_ENTRIES, .bytes_max = PAGE_BYTES};
    uint64_t n = 0;
    do {
        TRY(btree_cursor_next(cx, cursor, &batch));
        for (uint32_t i = 0; i < batch.n; i++) {
            const Tid tid = new_tid(c, tids[i]);
            TRY(tid_eq(tid, TID_NONE) ? ST_OK
                                      : fill_add_entry(cx, c->fill, index, btree_batch_entry(&batch, i).key, tid));
            n += !tid_eq(tid, TID_NONE);
        }
    } while (batch.n > 0);
    return n == c->n_rows
               ? ST_OK
               : err_set(cx->err, ST_INDEX_CORRUPTED, "an index of the template's \"%s\" does not fit its rows",
                         cat_table_defs[c->what->no].name);
}

/* ---- the whole ---- */

/* A page that the original gets meanwhile has no row that the snapshot sees. */
static Status copy_all(Ctx *cx, Copying *c, uint32_t n_pages)
{
    const TableCopy *what = c->what;
    Tid *tids = arena_alloc(cx->arena, HEAP_SLOTS_MAX * sizeof *tids);
    c->page = arena_alloc(cx->arena, PAGE_BYTES);
    c->pages = ARENA_ARRAY(cx->arena, CopiedPage, n_pages);
    if (tids == NULL || c->page == NULL || c->pages == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    for (uint32_t ordinal = 0; ordinal < n_pages; ordinal++) {
        HeapBatch batch = {.strings = NULL};
        uint64_t recheck[HEAP_WORDS_MAX] = {0};
        bool more = false;
        TRY(txn_scan_page(cx, what->txn, what->from->heap, c->shape, ordinal, NULL, 0, NULL, 0, &batch, tids, recheck,
                          &more));
        TRY(batch.n_rows > 0 ? copy_page(cx, c, tids, batch.n_rows) : ST_OK);
        TRY(ctx_poll(cx));
    }
    TRY(c->n_rows > 0 && !c->by_rows ? offer_last_page(cx, c) : ST_OK);
    for (unsigned x = 0; c->n_rows > 0 && x < what->catalog->indexes[what->no].n; x++) {
        BTreeCursor *cursor = NULL;
        TRY(btree_cursor_open(cx, what->from->index[x], &(BTreeRange){.only_tid = TID_NONE}, &cursor));
        const Status st = copy_entries(cx, c, x, cursor);
        btree_cursor_close(cursor);
        TRY(st);
    }
    return fill_finish(cx, c->fill);
}

Status table_copy(Ctx *cx, const TableCopy *what)
{
    const uint32_t n_pages = object_page_count(txn_table_object(what->from->heap));
    const ArenaMark mark = arena_mark(cx->arena);
    Copying c = {.what = what, .shape = &what->catalog->shapes[what->no].shape};
    if (n_pages == 0) {
        return ST_OK;
    }
    TRY(fill_new(cx, what->catalog, what->txn, what->to, what->no, &c.fill));
    u64map_init(&c.by_original, cx->budget);
    const Status st = copy_all(cx, &c, n_pages);
    u64map_done(&c.by_original);
    fill_free(cx, c.fill);
    arena_rewind(cx->arena, mark);
    return st;
}
