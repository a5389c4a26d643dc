/*
 * catalog/salvage/rows.c: reading a table's rows from whichever pages say that they belong to it.
 */
#include "access/heap/heap_packed.h"
#include "base/try.h"
#include "catalog/salvage/salvage_int.h"

static Status read_long_value(Ctx *cx, StoreObject *table, HeapValue *io_value)
{
    const uint32_t len = io_value->view.len;
    char *bytes = arena_alloc(cx->arena, len);
    if (bytes == NULL) {
        return ctx_nomem(cx, len);
    }
    TRY(long_value_read(cx, overflow_owner(table), (PageId){io_value->view.ref}, len, bytes));
    *io_value = heap_string(bytes, len);
    return ST_OK;
}

static Status read_packed_row(Ctx *cx, StoreObject *table, const HeapPage *page, unsigned slot, HeapValue *out_row)
{
    const uint16_t n = page->layout->n_columns;
    uint16_t *columns = ARENA_ARRAY(cx->arena, uint16_t, n + 1U);
    if (columns == NULL) {
        return ctx_nomem(cx, n * sizeof *columns);
    }
    for (uint16_t c = 0; c < n; c++) {
        columns[c] = c;
    }
    TRY(heap_packed_read(cx, object_store(table), page, slot, columns, n, out_row));
    for (uint16_t c = 0; c < n; c++) {
        if (page->layout->columns[c].dropped) {
            out_row[c] = heap_null();
        } else if (out_row[c].state == HEAP_OVERFLOW) {
            TRY(read_long_value(cx, table, &out_row[c]));
        }
    }
    return ST_OK;
}

/* `strings` has room for a page. */
static Status read_row(Ctx *cx, StoreObject *table, const HeapPage *page, unsigned slot, char *strings,
                       HeapValue *out_row)
{
    for (uint16_t c = 0; c < page->layout->n_columns; c++) {
        HeapValue *v = &out_row[c];
        const HeapColumn *column = &page->layout->columns[c];
        if (column->dropped) {
            *v = heap_null();
            continue;
        }
        TRY(heap_read(page, slot, &c, 1, strings, cx->err, v));
        if (v->state == HEAP_OVERFLOW) {
            TRY(read_long_value(cx, table, v));
        } else if (column->width == HEAP_STRING && v->state == HEAP_PRESENT && heap_view_ptr(&v->view) == strings) {
            strings += v->view.len; /* the strings of a checked page do not overlap, so all fit */
        }
    }
    return ST_OK;
}

static Status read_slots(Ctx *cx, RowReader *r, StoreObject *table, const HeapPage *page)
{
    HeapValue *row = ARENA_ARRAY(cx->arena, HeapValue, page->layout->n_columns + 1U);
    char *strings = arena_alloc(cx->arena, PAGE_BYTES);
    if (row == NULL || strings == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    for (unsigned slot = 0; slot < page->n_slots; slot++) {
        const HeapRow state = heap_row(page, slot);
        if (!state.used || state.deleted) {
            r->deleted += state.used;
            continue;
        }
        const ArenaMark mark = arena_mark(cx->arena);
        Status st =
            page->packed ? read_packed_row(cx, table, page, slot, row) : read_row(cx, table, page, slot, strings, row);
        if (st == ST_CORRUPTED) {
            err_clear(cx->err);
            r->unreadable++;
        } else {
            TRY(st);
            r->rows++;
            TRY(r->fn(r->arg, cx, row, heap_tid(page, slot)));
        }
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* Works on a copy of the page, since the reader's function may write and wait. */
static Status read_copy(Ctx *cx, RowReader *r, StoreObject *table, PageId id)
{
    BufFrame *f;
    HeapPage page;
    Status st = buf_fix(cx, r->store, id, r->table.id, LATCH_SHARED, &f);
    if (st == ST_CORRUPTED) { /* set aside since the survey; salvage_judge counts it */
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    const uint8_t *copy = arena_copy(cx->arena, buf_page(f), PAGE_BYTES);
    buf_unfix(f);
    if (copy == NULL) {
        return ctx_nomem(cx, PAGE_BYTES);
    }
    if (heap_open(copy, r->shape, NULL, &page) != ST_OK) {
        r->unreadable++; /* one at least */
        return ST_OK;
    }
    if (heap_page_check(copy, NULL) != ST_OK) {
        r->unreadable += page.n_used;
        return ST_OK;
    }
    return read_slots(cx, r, table, &page);
}

Status salvage_read_page(Ctx *cx, RowReader *r, PageId page)
{
    StoreObject *table;
    TRY(object_open(cx, r->store, r->table, &table));
    const ArenaMark mark = arena_mark(cx->arena);
    Status st = read_copy(cx, r, table, page);
    arena_rewind(cx->arena, mark);
    object_close(table);
    return st == ST_OK ? ctx_poll(cx) : st;
}

static Status read_surveyed_page(void *arg, Ctx *cx, PageId page)
{
    return salvage_read_page(cx, arg, page);
}

Status salvage_read_rows(Ctx *cx, RowReader *r)
{
    StoreObject *table; /* held, so that its map is loaded once and not for each page */
    TRY(object_open(cx, r->store, r->table, &table));
    Status st = salvage_table_pages(cx, r->store, r->table.id, read_surveyed_page, r);
    object_close(table);
    return st;
}
