/*
 * access/heap/rows_ahead.c: see rows_ahead.h.
 */
#include "access/heap/rows_ahead.h"

#include "access/encoded/row_group.h"
#include "access/heap/heap_int.h"
#include "access/long/long_borrowed.h"
#include "storage/frozen/frozen.h"

/* Each round finds the pages that those of the round before point to. Rows drop out once nothing of them is missing. */
static void read_frozen(Ctx *cx, const RowsWanted *rows, Tid *tids, uint32_t n)
{
    for (unsigned round = 0; round < ROW_READ_ROUNDS && n > 0; round++) {
        PageStream stream;
        uint32_t left = 0;
        page_stream_init(&stream, cx, object_store(rows->table), BUF_AHEAD);
        for (uint32_t i = 0; i < n && stream.room > 0; i++) {
            if (row_group_find_missing(&stream, rows->table, rows->layout, tids[i], rows->columns, rows->n_columns)) {
                tids[left++] = tids[i];
            }
        }
        page_stream_finish(&stream);
        n = left;
    }
}

void long_value_read_ahead(PageStream *stream, PageId ref)
{
    page_stream_add(stream, long_ref_page(ref));
}

static void read_rows(Ctx *cx, const RowsWanted *rows, const Tid *tids, uint32_t n, BufUse use)
{
    Tid frozen[READ_WINDOW_MAX];
    uint32_t n_frozen = 0;
    const PageMark mark = page_mark(cx);
    PageStream stream;
    page_stream_init(&stream, cx, object_store(rows->table), use);
    for (uint32_t i = 0; i < n && n_frozen < ARRAY_LEN(frozen) && stream.room > 0; i++) {
        if (i == 0 || !page_eq(tid_page(tids[i - 1]), tid_page(tids[i]))) {
            page_stream_add(&stream, tid_page(tids[i]));
            if (stream.n_frozen > n_frozen) {
                frozen[n_frozen++] = tids[i];
            }
        }
    }
    page_stream_finish(&stream);
    read_frozen(cx, rows, frozen, n_frozen);
    relation_count_pages(rows->counts, cx, mark);
}

void rows_read_ahead(Ctx *cx, const RowsWanted *rows, const Tid *tids, uint32_t n)
{
    read_rows(cx, rows, tids, n, BUF_AHEAD);
}

/* The window's size counts pages, and its end rows. */
void rows_read_listed_ahead(Ctx *cx, const RowsWanted *rows, const Tid *tids, size_t n, size_t at,
                            ReadWindow *io_window)
{
    Store *s = object_store(rows->table);
    const uint32_t most = read_window_next(cx, s, io_window, at, n);
    uint64_t pages = 0;
    size_t end = at;
    while (pages < most && end < n) {
        end++;
        pages += end == n || !page_eq(tid_page(tids[end - 1]), tid_page(tids[end]));
    }
    if (end > at) {
        const BufUse use = page_stream_scan_use(s, pages * n / (end - at), pages * at / (end - at));
        read_rows(cx, rows, tids + at, (uint32_t)(end - at), rows->will_change ? BUF_AHEAD : use);
        io_window->end = end;
    }
}

void rows_read_ahead_by_keys(Ctx *cx, BTree *index, RelationCounts *index_counts, EntryList *keys,
                             const RowsWanted *rows)
{
    Tid tids[2 * READ_WINDOW_MAX];
    const PageMark mark = page_mark(cx);
    const uint32_t n = btree_read_keys_ahead(cx, index, keys, tids, rows != NULL ? ARRAY_LEN(tids) : 0);
    relation_count_pages(index_counts, cx, mark);
    if (rows != NULL) {
        rows_read_ahead(cx, rows, tids, n);
    }
}

void ahead_list_add(EntryList *keys, BTreeBytes key)
{
    const bool is_listed = key.len > 0 && key.len <= BTREE_ENTRY_MAX && entry_list_add(keys, key, TID_NONE, false);
    (void)is_listed;
}
