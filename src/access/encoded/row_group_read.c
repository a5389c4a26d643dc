/*
 * access/encoded/row_group_read.c: the parts of a stored row group, and rebuilding a table page from them.
 *
 * A rebuilt page has the rows, slots, generations, stamps and arrays that it had. Only its strings lie elsewhere, without garbage.
 */
#include "access/encoded/row_group_format.h"

#include "access/encoded/deletes.h"
#include "access/heap/heap_width.h"
#include "access/sparse/tuple_rebuild.h"
#include "base/minmax.h"
#include "base/try.h"

enum { REBUILD_ARENA_BYTES = 48 * 1024 }; /* small enough for the allocator's cache of the thread */

/* ---- parts ---- */

Status row_group_contradiction(Ctx *cx)
{
    return err_set(cx->err, ST_CORRUPTED, "a row group contradicts itself or its table");
}

Status row_group_head(Ctx *cx, const GroupReader *group, RowGroupHead *out_head)
{
    TRY(group_read(cx, group, 0, sizeof *out_head, out_head));
    bool is_sound = out_head->format == ROW_GROUP_FORMAT && out_head->n_columns <= HEAP_COLUMNS_MAX &&
                    out_head->pages != 0 && out_head->first_row[0] == 0;
    uint32_t n_filled = 0, n_too_large = 0;
    for (size_t i = 0; i < GROUP_PAGES; i++) { /* only sums, so that it becomes vector code */
        const uint32_t rows = out_head->first_row[i + 1] - out_head->first_row[i];
        n_filled += rows > 0;
        n_too_large += rows > HEAP_SLOTS_MAX;
    }
    is_sound &= n_too_large == 0 && n_filled == (uint32_t)__builtin_popcountll(out_head->pages);
    for (uint64_t absent = ~out_head->pages; absent != 0; absent &= absent - 1) {
        const unsigned i = (unsigned)__builtin_ctzll(absent);
        is_sound &= out_head->first_row[i + 1] == out_head->first_row[i];
    }
    return is_sound ? ST_OK : group_damaged(cx, group, "the header of its row group contradicts itself");
}

Status row_group_column(Ctx *cx, const GroupReader *group, unsigned column, GroupColumn *out_column)
{
    TRY(group_read(cx, group, (uint32_t)(sizeof(RowGroupHead) + column * sizeof *out_column), sizeof *out_column,
                   out_column));
    return out_column->width >= HEAP_W1 && out_column->width <= HEAP_STRING && out_column->bytes <= group->bytes
               ? ST_OK
               : group_damaged(cx, group, "a column of its row group is malformed");
}

Status row_group_describe(Ctx *cx, const GroupReader *group, const RowGroupHead *head, const HeapLayout *layout,
                          unsigned number, GroupColumn *out_stored, const HeapValue **out_constant)
{
    static const HeapValue null = {.state = HEAP_NULL};
    ASSERT(number < layout->n_columns);
    const HeapColumn *column = &layout->columns[number];
    if (column->dropped || number >= head->n_columns) {
        *out_constant = column->dropped ? &null : &column->fill;
        return ST_OK;
    }
    TRY(row_group_column(cx, group, number, out_stored));
    *out_constant = out_stored->is_fill ? &column->fill : NULL;
    return heap_column_reads(column, out_stored->width)
               ? ST_OK
               : group_damaged(cx, group, "a column is not what its layout says");
}

Status row_group_open_column(Ctx *cx, const GroupReader *group, const GroupColumn *column, uint32_t n_rows,
                             uint8_t *room, Arena *arena, ColumnReader **out_reader)
{
    TRY(group_read(cx, group, column->offset, column->bytes, room));
    memset(room + column->bytes, 0, COLUMN_SLACK);
    return column_open(cx, arena, (Str){(const char *)room, column->bytes}, column->width, n_rows, out_reader);
}

static bool used_is_sound(const Skeleton *s)
{
    unsigned n = 0;
    for (unsigned w = 0; w < heap_words(s->head.capacity); w++) {
        const uint64_t bits = load_u64(s->used + (size_t)8 * w);
        if (bits != 0 && w * 64 + 63 - (unsigned)__builtin_clzll(bits) >= s->head.n_slots) {
            return false;
        }
        n += (unsigned)__builtin_popcountll(bits);
    }
    return n == s->head.n_used;
}

Status row_group_skeleton(Ctx *cx, const RowGroupHead *head, ColumnReader *skeletons, unsigned index, Arena *arena,
                          Skeleton *out_skeleton)
{
    HeapView view;
    uint64_t nulls[HEAP_WORDS_MAX];
    HeapColumnOut out = {.data = &view, .nulls = nulls};
    TRY(column_decode(cx, skeletons, skeleton_row(head, index), 1, NULL, arena, &out));
    return row_group_parse_skeleton(cx, head, index, view, out_skeleton);
}

Status row_group_parse_skeleton(Ctx *cx, const RowGroupHead *head, unsigned index, HeapView view,
                                Skeleton *out_skeleton)
{
    Skeleton s;
    if (view.len < sizeof s.head) {
        return row_group_contradiction(cx);
    }
    memcpy(&s.head, view.ptr, sizeof s.head);
    s.front = (Str){view.ptr, heap_deleted_at(s.head.n_columns, s.head.capacity) - PAGE_HEADER_BYTES};
    if (s.head.n_columns != head->n_columns || s.head.capacity > HEAP_SLOTS_MAX || s.head.n_slots > s.head.capacity ||
        s.head.n_used != head->first_row[index + 1] - head->first_row[index] ||
        view.len != s.front.len + s.head.capacity) {
        return row_group_contradiction(cx);
    }
    s.used = (const uint8_t *)view.ptr + heap_used_at(s.head.n_columns) - PAGE_HEADER_BYTES;
    s.generations = (const uint8_t *)view.ptr + s.front.len;
    *out_skeleton = s;
    return used_is_sound(&s) ? ST_OK : row_group_contradiction(cx);
}

/* ---- rebuilding a page ---- */

typedef struct Rebuilding {
    Ctx *cx;
    const GroupReader *group;
    RowGroupHead head;
    unsigned index;
    uint8_t *page; /* NULL if only skeletons are wanted */
    Arena arena;
    uint32_t column_offset; /* of the one that is being read */
    uint64_t nulls[HEAP_WORDS_MAX];
} Rebuilding;

/* Short columns that follow one another come from the disk at once, with the head of the long one behind them. */
static Status read_ahead(const Rebuilding *r)
{
    uint32_t from = 0;
    PageStream stream;
    page_stream_init(&stream, r->cx, r->group->store, BUF_AHEAD);
    for (unsigned column = 0; column <= skeletons_column(&r->head); column++) {
        GroupColumn c;
        TRY(row_group_column(r->cx, r->group, column, &c));
        if (c.bytes >= LONG_COLUMN_BYTES) {
            (void)group_read_ahead(&stream, r->group, from, c.offset + COLUMN_SLACK);
            from = c.offset + c.bytes;
        }
    }
    (void)group_read_ahead(&stream, r->group, from, r->group->bytes);
    page_stream_finish(&stream);
    return ST_OK;
}

static Status read_column(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes)
{
    const Rebuilding *r = arg;
    return group_read(r->cx, r->group, r->column_offset + offset, len, out_bytes);
}

/* For n of the column's rows. A column in the first page is read in place. */
static Status open_rows(Rebuilding *r, const GroupColumn *c, uint32_t n_rows, uint32_t first, uint32_t n,
                        ColumnReader **out_reader)
{
    const Str at_hand = group_first_bytes(r->group);
    if (c->offset % 8 == 0 && (size_t)c->offset + c->bytes + COLUMN_SLACK <= at_hand.len) {
        return column_open(r->cx, &r->arena, (Str){at_hand.p + c->offset, c->bytes}, c->width, n_rows, out_reader);
    }
    const ColumnSource source = {read_column, r, c->bytes, arena_alloc(&r->arena, c->bytes + (size_t)COLUMN_SLACK)};
    if (source.room == NULL) {
        return ctx_nomem(r->cx, c->bytes);
    }
    r->column_offset = c->offset;
    return column_open_rows(r->cx, &r->arena, &source, c->width, n_rows, first, n, out_reader);
}

/* For the rows of the page. */
static Status open_column(Rebuilding *r, unsigned column, unsigned width, ColumnReader **out_reader)
{
    GroupColumn c;
    TRY(row_group_column(r->cx, r->group, column, &c));
    if (c.width != width || c.is_fill) {
        return row_group_contradiction(r->cx);
    }
    const bool is_skeleton = column == skeletons_column(&r->head);
    const uint32_t *first_row = &r->head.first_row[r->index];
    return open_rows(r, &c, column_rows(&r->head, column),
                     is_skeleton ? skeleton_row(&r->head, r->index) : first_row[0],
                     is_skeleton ? 1 : first_row[1] - first_row[0], out_reader);
}

static Status read_skeleton(Rebuilding *r, Skeleton *out_skeleton)
{
    ColumnReader *reader = NULL;
    TRY((r->head.pages >> r->index & 1) != 0 ? ST_OK : row_group_contradiction(r->cx));
    TRY(open_column(r, skeletons_column(&r->head), HEAP_STRING, &reader));
    return row_group_skeleton(r->cx, &r->head, reader, r->index, &r->arena, out_skeleton);
}

static Status put_skeleton(Rebuilding *r)
{
    Skeleton s = {0};
    TRY(read_skeleton(r, &s));
    page_header(r->page)->format = HEAP_FORMAT;
    *heap_head(r->page) = s.head;
    if (!heap_head_ok(r->page) || s.head.strings_start != PAGE_BODY_END || s.head.n_deleted != 0) {
        return row_group_contradiction(r->cx);
    }
    memcpy(r->page + PAGE_HEADER_BYTES, s.front.p, s.front.len);
    memcpy(heap_generations(r->page), s.generations, s.head.capacity);
    return ST_OK;
}

/* The values lie densely at the start of `array`; moves each to its slot, the last first. `nulls` may be NULL. */
static void spread(const Rebuilding *r, uint8_t *array, unsigned bytes, PageU64 *nulls)
{
    const HeapHead *h = heap_head(r->page);
    unsigned row = h->n_used;
    for (unsigned slot = h->n_slots; slot-- > 0;) {
        if (!heap_bit(heap_used(r->page), slot)) {
            memset(array + (size_t)slot * bytes, 0, bytes);
            continue;
        }
        row--;
        memmove(array + (size_t)slot * bytes, array + (size_t)row * bytes, bytes);
        if (nulls != NULL && heap_bit(r->nulls, row)) {
            heap_bit_set(nulls, slot);
        }
    }
}

static Status move_strings_in(const Rebuilding *r, HeapView *views)
{
    HeapHead *h = heap_head(r->page);
    for (HeapView *v = views; v < views + h->n_used; v++) {
        if (v->len <= HEAP_VIEW_INLINE) {
            continue;
        }
        if (v->len > (uint32_t)(h->strings_start - h->arrays_end)) {
            return row_group_contradiction(r->cx);
        }
        h->strings_start = (uint16_t)(h->strings_start - v->len);
        memcpy(r->page + h->strings_start, v->ptr, v->len);
        v->ref = h->strings_start;
    }
    return ST_OK;
}

static Status put_values(Rebuilding *r, unsigned column, unsigned width, uint8_t *array, PageU64 *nulls)
{
    const HeapHead *h = heap_head(r->page);
    ColumnReader *reader = NULL;
    HeapColumnOut out = {.data = array, .nulls = r->nulls};
    ASSERT(width >= HEAP_W1 && width <= HEAP_STRING);
    arena_reset(&r->arena);
    TRY(open_column(r, column, width, &reader));
    TRY(column_decode(r->cx, reader, r->head.first_row[r->index], h->n_used, NULL, &r->arena, &out));
    TRY(width == HEAP_STRING ? move_strings_in(r, out.data) : ST_OK);
    if (h->n_used < h->n_slots) {
        spread(r, array, heap_width_bytes(width), out.any_null ? nulls : NULL);
    } else if (out.any_null && nulls != NULL) {
        memcpy(nulls, r->nulls, heap_words(h->n_used) * sizeof *nulls);
    }
    return ST_OK;
}

static Status put_sparse_columns(Rebuilding *r, TupleRebuild *tuples)
{
    const unsigned n_rows = heap_head(r->page)->n_used;
    tuple_rebuild_begin(tuples, r->page);
    for (unsigned c = 0; c < r->head.n_columns; c++) {
        const HeapDir *d = &heap_dir(r->page)[c];
        if ((d->flags & HEAP_DIR_VALUES) == 0) {
            continue;
        }
        arena_reset(&r->arena);
        ColumnReader *reader = NULL;
        HeapColumnOut out = {.data = arena_alloc(&r->arena, n_rows * sizeof(HeapView)), .nulls = r->nulls};
        if (out.data == NULL) {
            return ctx_nomem(r->cx, n_rows * sizeof(HeapView));
        }
        TRY(open_column(r, c, d->width, &reader));
        TRY(column_decode(r->cx, reader, r->head.first_row[r->index], n_rows, NULL, &r->arena, &out));
        if (!tuple_rebuild_add(tuples, c, &out)) {
            return row_group_contradiction(r->cx);
        }
    }
    return tuple_rebuild_finish(tuples) ? ST_OK : row_group_contradiction(r->cx);
}

static Status put_tuples(Rebuilding *r)
{
    TupleRebuild *tuples = mem_alloc(r->arena.budget, sizeof *tuples);
    if (tuples == NULL) {
        return ctx_nomem(r->cx, sizeof *tuples);
    }
    const Status st = put_sparse_columns(r, tuples);
    mem_free(r->arena.budget, tuples, sizeof *tuples);
    return st;
}

static Status put_columns(Rebuilding *r)
{
    for (unsigned c = 0; c < r->head.n_columns; c++) {
        const HeapDir *d = &heap_dir(r->page)[c];
        if (d->offset != 0) {
            TRY(heap_dir_ok(r->page, d) ? put_values(r, c, d->width, r->page + d->offset, heap_nulls(r->page, d))
                                        : row_group_contradiction(r->cx));
        }
    }
    if ((heap_head(r->page)->flags & HEAP_UNIFORM) == 0) {
        TRY(put_values(r, stamps_column(&r->head), HEAP_W4, (uint8_t *)heap_stamps(r->page), NULL));
    }
    return heap_has_tuples(r->page) ? put_tuples(r) : ST_OK;
}

static Status rebuild(Rebuilding *r)
{
    Patch patch;
    TRY(row_group_head(r->cx, r->group, &r->head));
    TRY(read_ahead(r));
    TRY(put_skeleton(r));
    TRY(group_read_patch(r->cx, r->group, r->index, &patch));
    TRY(deletes_free_all(&patch, r->page) ? ST_OK : put_columns(r));
    TRY(deletes_apply(r->cx, &patch, r->page));
#ifdef RDB_SLOW_CHECKS
    TRY(heap_page_check(r->page, r->cx->err));
#endif
    return ST_OK;
}

static Status rebuild_with(Ctx *cx, Budget *budget, const GroupReader *group, unsigned index, uint8_t *page)
{
    Rebuilding r = {.cx = cx, .group = group, .index = index, .page = page};
    arena_init(&r.arena, budget, REBUILD_ARENA_BYTES);
    const Status st = rebuild(&r);
    arena_done(&r.arena);
    return st;
}

/*
 * The memory is the store's: to the statement this is a read from the disk. It may exceed the limit for a moment, by one
 * column, because rollback and purge need the page to give memory back.
 */
Status row_group_rebuild_page(Ctx *cx, const GroupReader *group, unsigned index, uint8_t *page)
{
    Status st = rebuild_with(cx, store_budget(group->store), group, index, page);
    if (st == ST_OUT_OF_MEMORY) {
        Budget overdraft;
        err_clear(cx->err);
        memset(page + PAGE_HEADER_BYTES, 0, PAGE_BODY_BYTES);
        budget_init(&overdraft, "rebuilding a page beyond the limit", NULL, 0, 0);
        st = rebuild_with(cx, &overdraft, group, index, page);
        budget_done(&overdraft);
    }
    return st;
}

static Status find_most_slots(Rebuilding *r, uint32_t *out_slots)
{
    uint32_t most = 0;
    TRY(row_group_head(r->cx, r->group, &r->head));
    for (uint64_t left = r->head.pages; left != 0; left &= left - 1) {
        Skeleton s = {0};
        r->index = (unsigned)__builtin_ctzll(left);
        arena_reset(&r->arena);
        TRY(read_skeleton(r, &s));
        most = MAX(s.head.n_slots, most);
    }
    *out_slots = most;
    return ST_OK;
}

Status row_group_most_slots(Ctx *cx, const GroupReader *group, uint32_t *out_slots)
{
    Rebuilding r = {.cx = cx, .group = group};
    arena_init(&r.arena, store_budget(group->store), REBUILD_ARENA_BYTES);
    const Status st = find_most_slots(&r, out_slots);
    arena_done(&r.arena);
    return st;
}
