/*
 * txn/copy_table.c: see copy_table.h.
 */
#include "txn/copy_table.h"

#include "access/copy/private_page.h"
#include "base/try.h"
#include "storage/object/page_copy.h"
#include "txn/snapshot.h"

typedef struct Copying {
    Txn *txn;
    TxnTable *from, *to;
    const HeapShape *shape;
    TidMap *map;
} Copying;

static Status copy_long_value(void *arg, Ctx *cx, uint32_t value_len, PageId *io_ref)
{
    const Copying *c = arg;
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = overflow_copy(cx, c->txn, c->from, c->to, value_len, io_ref);
    arena_rewind(cx->arena, mark);
    return st;
}

/* Copies a row that the page's image has left out by an ordinary insert, and adds it to the TID map. */
static Status insert_anew(Ctx *cx, const Copying *c, Tid tid)
{
    const HeapLayout *layout = heap_newest(c->shape);
    HeapValue *row = ARENA_ARRAY(cx->arena, HeapValue, layout->n_columns + 1U);
    HeapValue *read = ARENA_ARRAY(cx->arena, HeapValue, layout->n_columns + 1U);
    uint16_t live[HEAP_COLUMNS_MAX] = {0};
    unsigned n_live = 0;
    bool found = false;
    Tid now = TID_NONE;
    if (row == NULL || read == NULL) {
        return ctx_nomem(cx, layout->n_columns * sizeof *row);
    }
    for (uint16_t i = 0; i < layout->n_columns; i++) {
        row[i] = heap_null();
        live[n_live] = i;
        n_live += !layout->columns[i].dropped;
    }
    TRY(txn_fetch(cx, c->txn, c->from, c->shape, tid, live, n_live, read, &found));
    ASSERT(found);
    for (unsigned i = 0; i < n_live; i++) {
        if (read[i].state == HEAP_OVERFLOW) {
            TRY(txn_fetch_overflow(cx, c->txn, c->from, &read[i], cx->arena));
        }
        row[live[i]] = read[i];
    }
    TRY(txn_insert(cx, c->txn, c->to, c->shape, row, &now));
    return tid_map_add_row(cx, c->map, tid, now);
}

static Status copy_page(Ctx *cx, Copying *c, PageId id, PageImage *image)
{
    StoreObject *to = txn_table_object(c->to);
    const ArenaMark mark = arena_mark(cx->arena);
    HeapPage page;
    const Status st = page_image_read(cx, c->txn, c->from, id, image);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    TRY(heap_open(image->page, c->shape, cx->err, &page));
    if (page.n_used > 0) {
        TRY(private_page_replace_refs(cx, image->page, copy_long_value, c));
        TRY(object_add_copy(cx, to, image->page));
        TRY(tid_map_add_page(cx, c->map, id, &page));
        heap_offer_space(cx, to, heap_free_space(&page, 0));
    }
    for (uint32_t i = 0; i < image->n_left_out; i++) {
        TRY(insert_anew(cx, c, image->left_out[i]));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* A page that the table gets or gives back meanwhile has no row that the snapshot sees, unless that is cancelled. */
static Status copy_pages(Ctx *cx, Copying *c, PageImage *image)
{
    StoreObject *from = txn_table_object(c->from);
    const uint32_t n_pages = object_page_count(from);
    ReadAhead ahead = {0};
    for (uint32_t ordinal = 0; ordinal < n_pages; ordinal++) {
        PageId id;
        object_read_ahead(cx, from, &ahead, ordinal);
        if (object_page_at(from, ordinal, &id)) {
            TRY(copy_page(cx, c, id, image));
        }
        TRY(ctx_poll(cx));
    }
    return txn_snapshot_check(cx, c->txn);
}

Status txn_copy_table(Ctx *cx, Txn *t, TxnTable *from, const HeapShape *shape, TxnTable *to, TidMap *map)
{
    ASSERT(object_page_count(txn_table_object(to)) == 0 && tid_map_is_empty(map));
    PageImage *image = mem_alloc(cx->budget, sizeof *image);
    if (image == NULL) {
        return ctx_nomem(cx, sizeof *image);
    }
    const Status st = copy_pages(cx, &(Copying){t, from, to, shape, map}, image);
    mem_free(cx->budget, image, sizeof *image);
    return st;
}
