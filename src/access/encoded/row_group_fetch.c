/*
 * access/encoded/row_group_fetch.c: reading one row from a row group, without rebuilding its page.
 */
#include "access/encoded/read_map.h"

#include "access/heap/heap_width.h"
#include "base/try.h"

enum { FETCH_ARENA_BYTES = 8 * 1024 };

typedef struct RowFetch {
    const HeapLayout *layout;
    Tid tid;
    const uint16_t *columns; /* NULL: the first n */
    unsigned n;
    HeapValue *values; /* NULL: only their pages are wanted */
    bool is_found;
    /* of one attempt */
    Ctx *cx;
    GroupReader group;
    RowGroupHead head;
    Arena arena;
    uint32_t column_offset; /* of the one that is being read */
} RowFetch;

static Status read_column(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes)
{
    const RowFetch *f = arg;
    return group_read(f->cx, &f->group, f->column_offset + offset, len, out_bytes);
}

/* A string lasts until the next call. With ST_WOULD_BLOCK, the pages that the value needs have been asked for. */
static Status read_value(RowFetch *f, const GroupColumn *c, uint32_t n_rows, uint32_t row, HeapValue *out_value)
{
    const ColumnSource source = {.read = read_column, .arg = f, .bytes = c->bytes};
    arena_reset(&f->arena);
    f->column_offset = c->offset;
    const Status st = column_read_value(f->cx, &f->arena, &source, c->width, n_rows, row, out_value);
    if (st == ST_WOULD_BLOCK) {
        read_map_request(f->cx, &f->group, c, row);
    }
    return st;
}

/* Sets is_found, and then the row's number among those of its page. */
static Status find_row(RowFetch *f, unsigned index, uint32_t *out_row)
{
    const unsigned slot = tid_slot(f->tid), column = skeletons_column(&f->head);
    GroupColumn stored;
    HeapValue bytes;
    Skeleton s = {0};
    TRY(row_group_column(f->cx, &f->group, column, &stored));
    if (stored.width != HEAP_STRING) {
        return row_group_contradiction(f->cx);
    }
    TRY(read_value(f, &stored, column_rows(&f->head, column), skeleton_row(&f->head, index), &bytes));
    TRY(row_group_parse_skeleton(f->cx, &f->head, index, bytes.view, &s));
    f->is_found = slot < s.head.n_slots && (s.used[slot / 8] >> slot % 8 & 1) != 0 &&
                  s.generations[slot] == tid_generation(f->tid);
    *out_row = 0;
    for (unsigned w = 0; f->is_found && w <= slot / 64; w++) {
        const uint64_t before = w < slot / 64 ? UINT64_MAX : (UINT64_C(1) << slot % 64) - 1;
        *out_row += (uint32_t)__builtin_popcountll(load_u64(s.used + (size_t)8 * w) & before);
    }
    return ST_OK;
}

/*
 * Reads one column of a row and converts it to the layout's width. `out_value` is NULL if only the value's pages are
 * wanted.
 */
static Status fetch_value(RowFetch *f, unsigned column, uint32_t row, HeapValue *out_value)
{
    GroupColumn stored = {0};
    const HeapValue *constant = NULL;
    HeapValue value;
    TRY(row_group_describe(f->cx, &f->group, &f->head, f->layout, column, &stored, &constant));
    if (constant == NULL) {
        TRY(read_value(f, &stored, column_rows(&f->head, column), row, &value));
    }
    if (out_value == NULL) {
        return ST_OK;
    }
    if (constant != NULL) {
        *out_value = *constant;
        return ST_OK;
    }
    if (!heap_resize_value(stored.width, &f->layout->columns[column], &value)) {
        return row_group_contradiction(f->cx);
    }
    if (heap_out_of_line(f->layout->columns[column].width, &value) > 0) {
        value.view.ptr = arena_copy(f->cx->arena, value.view.ptr, value.view.len);
        if (value.view.ptr == NULL) {
            return ctx_nomem(f->cx, value.view.len);
        }
    }
    *out_value = value;
    return ST_OK;
}

/* ST_WOULD_BLOCK comes only after each column has named the pages that it lacks, so that they are read together. */
static Status fetch_row(RowFetch *f)
{
    const unsigned index = (unsigned)(tid_page(f->tid).v - f->group.first_page.v);
    TRY(row_group_head(f->cx, &f->group, &f->head));
    const uint32_t first = f->head.first_row[index], n_rows = f->head.first_row[index + 1] - first;
    if (n_rows == 0) {
        return row_group_contradiction(f->cx);
    }
    /* While the skeleton is on the disk, the slot is a good guess of the row. */
    uint32_t row = tid_slot(f->tid) < n_rows ? tid_slot(f->tid) : n_rows - 1;
    Status st = find_row(f, index, &row);
    bool lacks_pages = st == ST_WOULD_BLOCK;
    if (!lacks_pages && (st != ST_OK || !f->is_found)) {
        return st;
    }
    for (unsigned i = 0; i < f->n; i++) {
        HeapValue *value = f->values != NULL && !lacks_pages ? &f->values[i] : NULL;
        st = fetch_value(f, f->columns != NULL ? f->columns[i] : i, first + row, value);
        if (st != ST_OK && st != ST_WOULD_BLOCK) {
            return st;
        }
        lacks_pages |= st == ST_WOULD_BLOCK;
    }
    return lacks_pages ? ST_WOULD_BLOCK : ST_OK;
}

/* `missing` is as in GroupReader. */
static Status try_fetch(Ctx *cx, StoreObject *o, RowFetch *f, PageStream *missing)
{
    TRY(group_open_for_page(cx, o, tid_page(f->tid), &f->group));
    f->cx = cx;
    f->group.missing = missing;
    arena_init(&f->arena, store_budget(f->group.store), FETCH_ARENA_BYTES);
    const Status st = fetch_row(f);
    arena_done(&f->arena);
    group_close(&f->group);
    return st;
}

Status row_group_fetch(Ctx *cx, StoreObject *o, const HeapLayout *layout, Tid tid, const uint16_t *columns, unsigned n,
                       HeapValue *out_values, bool *out_found)
{
    RowFetch f = {.layout = layout, .tid = tid, .columns = columns, .n = n, .values = out_values};
    Status st = ST_WOULD_BLOCK;
    for (unsigned round = 0; st == ST_WOULD_BLOCK && round <= ROW_READ_ROUNDS; round++) {
        PageStream stream;
        page_stream_init(&stream, cx, object_store(o), BUF_AHEAD);
        st = try_fetch(cx, o, &f, round < ROW_READ_ROUNDS ? &stream : NULL);
        page_stream_finish(&stream);
    }
    TRY(st);
    *out_found = f.is_found;
    return ST_OK;
}

bool row_group_find_missing(PageStream *stream, StoreObject *o, const HeapLayout *layout, Tid tid,
                            const uint16_t *columns, unsigned n)
{
    RowFetch f = {.layout = layout, .tid = tid, .columns = columns, .n = columns != NULL ? n : layout->n_columns};
    QuietCtx quiet;
    return try_fetch(quiet_ctx(&quiet, stream->cx), o, &f, stream) == ST_WOULD_BLOCK;
}
