/*
 * access/copy/private_page.c: see private_page.h.
 */
#include "access/copy/private_page.h"

#include "access/sparse/tuple.h"
#include "base/try.h"

static Status apply(RedoFn redo, const HeapData *data, uint8_t *page, Error *err)
{
    const WalPage change = {.id = {page_header(page)->id}, .redo = data->redo, .data = data->data, .len = data->len};
    return redo(&change, page, err);
}

Status private_page_free(uint8_t *page, uint16_t slot, uint8_t *buf, Error *err)
{
    HeapPage p;
    HeapData data;
    TRY(heap_open(page, NULL, err, &p));
    heap_free_build(&p, &slot, 1, buf, &data);
    return apply(heap_redo_free, &data, page, err);
}

Status private_page_undelete(uint8_t *page, uint16_t slot, uint32_t stamp, uint8_t *buf, Error *err)
{
    HeapPage p;
    HeapData data;
    TRY(heap_open(page, NULL, err, &p));
    heap_mark_build(&p, HEAP_REDO_UNMARK, &slot, &stamp, 1, buf, &data);
    return apply(heap_redo_mark, &data, page, err);
}

Status private_page_restore(uint8_t *page, uint16_t slot, Str list, uint32_t stamp, uint8_t *buf, Error *err)
{
    HeapPage p;
    HeapData data;
    TRY(heap_open(page, NULL, err, &p));
    TRY(heap_restore_build(&p, slot, (const uint8_t *)list.p, (uint32_t)list.len, stamp, buf, err, &data));
    return apply(heap_redo_update, &data, page, err);
}

/* ---- references ---- */

static Status replace_in_array(Ctx *cx, uint8_t *page, const HeapDir *column, LongRefFn *replace, void *arg)
{
    if (!heap_dir_ok(page, column)) {
        return heap_corrupted(cx->err, page, "an array lies outside");
    }
    PageView *views = heap_views(page, column);
    const unsigned n_slots = heap_head(page)->n_slots;
    for (unsigned slot = 0; slot < n_slots; slot++) {
        PageView *view = &views[slot]; /* that of a NULL is zero: H4 */
        if (view->len > HEAP_VIEW_INLINE && (view->ref & HEAP_REF_OVERFLOW) != 0 && heap_bit(heap_used(page), slot)) {
            PageId ref = {view->ref & ~HEAP_REF_OVERFLOW};
            TRY(replace(arg, cx, view->len, &ref));
            view->ref = ref.v | HEAP_REF_OVERFLOW;
        }
    }
    return ST_OK;
}

static Status replace_in_tuple(Ctx *cx, uint8_t *page, unsigned slot, LongRefFn *replace, void *arg)
{
    TupleCursor cursor;
    bool is_sound = tuple_open(page, slot, &cursor);
    while (is_sound && cursor.at < cursor.end) {
        HeapValue value;
        is_sound = tuple_next_long_value(page, &cursor, &value);
        if (is_sound && value.state == HEAP_OVERFLOW) {
            PageId ref = {value.view.ref};
            TRY(replace(arg, cx, value.view.len, &ref));
            store_u64(page + cursor.at - sizeof ref, ref.v); /* the entry ends with it */
        }
    }
    return is_sound ? ST_OK : heap_corrupted(cx->err, page, "a tuple is malformed");
}

Status private_page_replace_refs(Ctx *cx, uint8_t *page, LongRefFn *replace, void *arg)
{
    const HeapHead *head = heap_head(page);
    ASSERT(head->layout_id != HEAP_LAYOUT_PACKED);
    for (const HeapDir *column = heap_dir(page); column < heap_dir(page) + head->n_columns; column++) {
        if (column->width == HEAP_STRING && column->offset != 0) {
            TRY(replace_in_array(cx, page, column, replace, arg));
        }
    }
    for (unsigned slot = 0; heap_has_tuples(page) && slot < head->n_slots; slot++) {
        TRY(replace_in_tuple(cx, page, slot, replace, arg));
    }
    return ST_OK;
}
