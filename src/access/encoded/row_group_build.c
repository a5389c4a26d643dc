/*
 * access/encoded/row_group_build.c: which pages a row group can describe, and encoding them.
 */
#include "access/encoded/row_group_format.h"

#include "access/encoded/read_map.h"
#include "access/sparse/tuple.h"
#include "base/minmax.h"
#include "base/try.h"

/* ---- which pages ---- */

static bool has_long_value(const uint8_t *page, const HeapDir *d)
{
    const PageView *views = heap_views_const(page, d);
    for (unsigned slot = 0; slot < heap_head_const(page)->n_slots; slot++) {
        if (views[slot].len > HEAP_VIEW_INLINE && (views[slot].ref & HEAP_REF_OVERFLOW) != 0 &&
            heap_bit(heap_used_const(page), slot)) {
            return true;
        }
    }
    return false;
}

static bool tuples_are_short(const uint8_t *page)
{
    for (unsigned slot = 0; slot < heap_head_const(page)->n_slots; slot++) {
        TupleCursor cursor;
        HeapValue v;
        if (!tuple_open(page, slot, &cursor) || !tuple_next_long_value(page, &cursor, &v) || v.state == HEAP_OVERFLOW) {
            return false;
        }
    }
    return true;
}

bool row_group_takes(const uint8_t *page)
{
    const HeapHead *h = heap_head_const(page);
    if (!heap_head_ok(page) || h->n_used == 0 || h->n_deleted != 0 || h->layout_id == HEAP_LAYOUT_PACKED) {
        return false;
    }
    for (const HeapDir *d = heap_dir_const(page); d < heap_dir_const(page) + h->n_columns; d++) {
        if (d->offset != 0 &&
            (!heap_dir_ok(page, d) || d->shared_len != 0 || (d->width == HEAP_STRING && has_long_value(page, d)))) {
            return false;
        }
    }
    return !heap_has_tuples(page) || tuples_are_short(page);
}

bool row_group_page_is_uniform(const uint8_t *page)
{
    return (heap_head_const(page)->flags & HEAP_UNIFORM) != 0;
}

bool row_group_page_is_dense(const uint8_t *page)
{
    HeapPage p;
    return heap_open(page, NULL, NULL, &p) == ST_OK && heap_space_class(&p, 0) <= SPACE_CLASS_MAX / 2;
}

static bool is_fill(const HeapDir *d)
{
    return d->offset == 0 && (d->flags & HEAP_DIR_FILL) != 0;
}

/* A fill is known to the layout alone, so a column has it in all pages of a row group or in none. */
static bool have_same_columns(const uint8_t *a, const uint8_t *b)
{
    const unsigned n = heap_head_const(a)->n_columns;
    bool same = n == heap_head_const(b)->n_columns;
    for (unsigned c = 0; same && c < n; c++) {
        const HeapDir *x = &heap_dir_const(a)[c], *y = &heap_dir_const(b)[c];
        same = x->width == y->width && is_fill(x) == is_fill(y);
    }
    return same;
}

/* The largest set of pages with the same columns. */
static uint64_t choose_pages(const uint8_t *const *pages, uint64_t left)
{
    uint64_t best = 0;
    while (__builtin_popcountll(left) > __builtin_popcountll(best)) {
        const uint8_t *model = pages[__builtin_ctzll(left)];
        uint64_t alike = 0;
        for (uint64_t bits = left; bits != 0; bits &= bits - 1) {
            alike |= have_same_columns(model, pages[__builtin_ctzll(bits)]) ? bits & -bits : 0;
        }
        best = __builtin_popcountll(alike) > __builtin_popcountll(best) ? alike : best;
        left &= ~alike;
    }
    return best;
}

/* ---- the values of a column ---- */

typedef struct Building {
    Ctx *cx;
    Arena *arena;
    const uint8_t *const *pages;
    Str previous;
    RowGroupHead head;
    GroupColumn *columns;
    Str *encoded;    /* of each */
    uint8_t *values; /* of the column at hand, for all rows */
    uint64_t *nulls;
    uint8_t *decoded;     /* room for HEAP_SLOTS_MAX values */
    TupleCursor *cursors; /* of each row */
} Building;

static void copy_used(const uint8_t *page, const uint8_t *array, unsigned bytes, uint8_t *to)
{
    const HeapHead *h = heap_head_const(page);
    if (h->n_used == h->n_slots) {
        memcpy(to, array, (size_t)h->n_used * bytes);
        return;
    }
    for (unsigned slot = 0; slot < h->n_slots; slot++) {
        if (heap_bit(heap_used_const(page), slot)) {
            memcpy(to, array + (size_t)slot * bytes, bytes);
            to += bytes;
        }
    }
}

static void gather_nulls(const Building *b, const uint8_t *page, const HeapDir *d, uint32_t row)
{
    for (unsigned slot = 0; slot < heap_head_const(page)->n_slots; slot++) {
        if (heap_bit(heap_used_const(page), slot)) {
            b->nulls[row / 64] |= (uint64_t)(d->offset == 0 || heap_bit(heap_nulls_const(page, d), slot)) << row % 64;
            row++;
        }
    }
}

static void gather_sparse(const Building *b, const uint8_t *page, unsigned column, uint32_t row)
{
    const size_t bytes = heap_width_bytes(heap_dir_const(page)[column].width);
    for (unsigned slot = 0; slot < heap_head_const(page)->n_slots; slot++) {
        if (heap_bit(heap_used_const(page), slot)) {
            HeapValue v;
            const bool is_read = tuple_read(page, slot, column, &b->cursors[row], &v);
            ASSERT(is_read && v.state != HEAP_OVERFLOW); /* the page has been checked */
            if (v.state == HEAP_NULL) {
                heap_bit_set(b->nulls, row);
                v.view = (HeapView){0};
            }
            memcpy(b->values + row++ * bytes, v.bytes, bytes);
        }
    }
}

static void gather_page(const Building *b, const uint8_t *page, unsigned column, uint32_t row)
{
    const HeapDir *d = &heap_dir_const(page)[column];
    const unsigned bytes = heap_width_bytes(d->width), n = heap_head_const(page)->n_used;
    uint8_t *to = b->values + (size_t)row * bytes;
    if (d->offset == 0 || (d->flags & HEAP_DIR_NULLS) != 0) {
        gather_nulls(b, page, d, row);
    }
    if (d->offset == 0) {
        memset(to, 0, (size_t)n * bytes);
        return;
    }
    copy_used(page, page + d->offset, bytes, to);
    HeapView *views = (HeapView *)(void *)to;
    for (unsigned i = 0; d->width == HEAP_STRING && i < n; i++) {
        if (views[i].len > HEAP_VIEW_INLINE) {
            views[i].ptr = (const char *)page + views[i].ref;
        }
    }
}

static void gather_stamps(const Building *b, const uint8_t *page, uint32_t row)
{
    const HeapHead *h = heap_head_const(page);
    uint8_t *to = b->values + (size_t)row * sizeof h->stamp;
    if ((h->flags & HEAP_UNIFORM) == 0) {
        copy_used(page, (const uint8_t *)heap_stamps_const(page), sizeof h->stamp, to);
        return;
    }
    for (unsigned i = 0; i < h->n_used; i++) {
        store_u32(to + i * sizeof h->stamp, h->stamp);
    }
}

static Status gather_skeleton(const Building *b, const uint8_t *page, uint32_t row)
{
    HeapHead h = *heap_head_const(page);
    const uint32_t front = heap_deleted_at(h.n_columns, h.capacity) - PAGE_HEADER_BYTES;
    char *skeleton = arena_alloc(b->arena, front + h.capacity);
    if (skeleton == NULL) {
        return ctx_nomem(b->cx, front + h.capacity);
    }
    h.strings_start = PAGE_BODY_END;
    h.garbage = 0;
    memcpy(skeleton, page + PAGE_HEADER_BYTES, front);
    memcpy(skeleton, &h, sizeof h);
    memcpy(skeleton + front, heap_generations_const(page), h.capacity);
    ((HeapView *)(void *)b->values)[row] = heap_view(skeleton, front + h.capacity);
    return ST_OK;
}

static Status gather_column(const Building *b, unsigned column)
{
    const RowGroupHead *h = &b->head;
    memset(b->nulls, 0, heap_words(h->first_row[GROUP_PAGES]) * sizeof *b->nulls);
    for (uint64_t bits = h->pages; bits != 0; bits &= bits - 1) {
        const unsigned i = (unsigned)__builtin_ctzll(bits);
        if (column == skeletons_column(h)) {
            TRY(gather_skeleton(b, b->pages[i], skeleton_row(h, i)));
        } else if (column == stamps_column(h)) {
            gather_stamps(b, b->pages[i], h->first_row[i]);
        } else if ((heap_dir_const(b->pages[i])[column].flags & HEAP_DIR_VALUES) != 0) {
            gather_sparse(b, b->pages[i], column, h->first_row[i]);
        } else {
            gather_page(b, b->pages[i], column, h->first_row[i]);
        }
    }
    return ST_OK;
}

/* ---- encoding ---- */

static bool views_equal(const HeapView *a, const HeapView *b, uint32_t n)
{
    bool equal = true;
    for (uint32_t i = 0; equal && i < n; i++) {
        equal = a[i].len <= HEAP_VIEW_INLINE
                    ? memcmp(&a[i], &b[i], sizeof *a) == 0
                    : memcmp(&a[i], &b[i], offsetof(HeapView, ref)) == 0 && memcmp(a[i].ptr, b[i].ptr, a[i].len) == 0;
    }
    return equal;
}

/* The encoding is about to become the only copy of these values. */
static Status compare_column(const Building *b, const ColumnValues *values, Str encoded, Arena *scratch,
                             bool *out_is_equal)
{
    const unsigned bytes = heap_width_bytes(values->width);
    uint64_t nulls[HEAP_WORDS_MAX];
    ColumnReader *reader = NULL;
    TRY(column_open(b->cx, scratch, encoded, values->width, values->n, &reader));
    *out_is_equal = true;
    for (uint32_t row = 0; *out_is_equal && row < values->n; row += HEAP_SLOTS_MAX) {
        const uint32_t n = MIN(values->n - row, HEAP_SLOTS_MAX);
        const void *wanted = b->values + (size_t)row * bytes;
        HeapColumnOut out = {.data = b->decoded, .nulls = nulls};
        TRY(column_decode(b->cx, reader, row, n, NULL, scratch, &out));
        *out_is_equal = memcmp(nulls, b->nulls + row / 64, heap_words(n) * sizeof *nulls) == 0 &&
                        (values->width == HEAP_STRING ? views_equal(wanted, out.data, n)
                                                      : memcmp(wanted, out.data, (size_t)n * bytes) == 0);
    }
    return ST_OK;
}

static Status try_encoding(Building *b, unsigned column, const ColumnValues *values, Str encoded, Arena *scratch,
                           bool *out_is_equal)
{
    char *kept = arena_alloc(b->arena, encoded.len + COLUMN_SLACK);
    if (kept == NULL) {
        return ctx_nomem(b->cx, encoded.len);
    }
    memcpy(kept, encoded.p, encoded.len);
    memset(kept + encoded.len, 0, COLUMN_SLACK);
    b->encoded[column] = (Str){kept, encoded.len};
    return compare_column(b, values, b->encoded[column], scratch, out_is_equal);
}

/* Only a row group with the same number of rows in each page can have the same values. */
static bool find_previous(const Building *b, unsigned column, GroupColumn *out_old)
{
    const size_t at = sizeof b->head + column * sizeof *out_old;
    if (b->previous.len < at + sizeof *out_old || memcmp(b->previous.p, &b->head, sizeof b->head) != 0) {
        return false;
    }
    memcpy(out_old, b->previous.p + at, sizeof *out_old);
    return !out_old->is_fill && out_old->width == b->columns[column].width &&
           (size_t)out_old->offset + out_old->bytes <= b->previous.len;
}

static Status encode_column(Building *b, unsigned column, Arena *scratch)
{
    GroupColumn *c = &b->columns[column], old;
    const ColumnValues values = {
        .width = c->width, .n = column_rows(&b->head, column), .data = b->values, .nulls = b->nulls};
    Str encoded = {0};
    bool is_equal = false;
    TRY(gather_column(b, column));
    if (find_previous(b, column, &old)) {
        TRY(try_encoding(b, column, &values, (Str){b->previous.p + old.offset, old.bytes}, scratch, &is_equal));
        if (is_equal) {
            c->summary = old.summary;
            return ST_OK;
        }
    }
    TRY(column_encode(b->cx, scratch, &values, &encoded, &c->summary));
    TRY(try_encoding(b, column, &values, encoded, scratch, &is_equal));
    return is_equal ? ST_OK : err_set(b->cx->err, ST_INTERNAL, "an encoded column does not decode to its values");
}

static Status encode_columns(Building *b)
{
    const HeapDir *dir = heap_dir_const(b->pages[__builtin_ctzll(b->head.pages)]);
    Arena scratch;
    Status st = ST_OK;
    arena_init(&scratch, b->arena->budget, b->arena->first_bytes);
    for (unsigned c = 0; st == ST_OK && c <= skeletons_column(&b->head); c++) {
        const bool is_own = c < b->head.n_columns;
        b->columns[c].width = is_own ? dir[c].width : c == stamps_column(&b->head) ? HEAP_W4 : HEAP_STRING;
        b->columns[c].is_fill = is_own && is_fill(&dir[c]);
        st = b->columns[c].is_fill ? ST_OK : encode_column(b, c, &scratch);
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return st;
}

enum { RANKS = 4 };

/* A look-up reads the first page anyway. So the skeletons, which it always needs, come first, and short columns before long ones. */
static unsigned rank_of(const Building *b, unsigned column)
{
    const size_t bytes = b->encoded[column].len;
    return column == skeletons_column(&b->head) ? 0 : bytes < PAGE_BYTES / 2 ? 1 : bytes < LONG_COLUMN_BYTES ? 2 : 3;
}

/* Assigns offsets to the read maps and the encoded columns, and assembles the row group's bytes in the arena. */
static Status put_together(const Building *b, Str *out_bytes)
{
    const unsigned n = b->head.n_columns + (unsigned)GROUP_EXTRA_COLUMNS;
    size_t end = sizeof b->head + n * sizeof *b->columns;
    for (unsigned c = 0; c < n; c++) {
        b->columns[c].n_runs = read_map_runs(b->encoded[c].len);
        b->columns[c].map = (uint32_t)end;
        end += b->columns[c].n_runs * sizeof(ReadRun);
    }
    end = (end + 7) & ~(size_t)7;
    for (unsigned rank = 0; rank < RANKS; rank++) {
        for (unsigned c = 0; c < n; c++) {
            if (rank_of(b, c) == rank) {
                b->columns[c].offset = (uint32_t)end;
                b->columns[c].bytes = (uint32_t)b->encoded[c].len;
                end += (b->encoded[c].len + 7) & ~(size_t)7;
            }
        }
    }
    char *bytes = arena_alloc0(b->arena, end + COLUMN_SLACK);
    if (bytes == NULL) {
        return ctx_nomem(b->cx, end);
    }
    memcpy(bytes, &b->head, sizeof b->head);
    memcpy(bytes + sizeof b->head, b->columns, n * sizeof *b->columns);
    for (unsigned c = 0; c < n; c++) {
        if (b->encoded[c].len > 0) {
            memcpy(bytes + b->columns[c].offset, b->encoded[c].p, b->encoded[c].len);
            read_map_write(&b->columns[c], column_rows(&b->head, c), bytes);
        }
    }
    *out_bytes = (Str){bytes, end};
    return ST_OK;
}

static Status make_cursors(Building *b)
{
    const uint32_t n_rows = b->head.first_row[GROUP_PAGES];
    b->cursors = arena_alloc(b->arena, n_rows * sizeof *b->cursors);
    if (b->cursors == NULL) {
        return ctx_nomem(b->cx, n_rows * sizeof *b->cursors);
    }
    for (uint32_t row = 0; row < n_rows; row++) {
        b->cursors[row] = TUPLE_NOT_OPENED;
    }
    return ST_OK;
}

Status row_group_encode(Ctx *cx, Arena *arena, const uint8_t *const pages[GROUP_PAGES], Str previous,
                        uint64_t *io_taken, Str *out_bytes)
{
    ASSERT(*io_taken != 0);
    Building b = {.cx = cx, .arena = arena, .pages = pages, .previous = previous, .head.format = ROW_GROUP_FORMAT};
    b.head.pages = choose_pages(pages, *io_taken);
    b.head.n_columns = heap_head_const(pages[__builtin_ctzll(b.head.pages)])->n_columns;
    for (unsigned i = 0; i < GROUP_PAGES; i++) {
        const bool is_taken = (b.head.pages >> i & 1) != 0;
        TRY(is_taken ? heap_page_check(pages[i], cx->err) : ST_OK);
        b.head.first_row[i + 1] = b.head.first_row[i] + (is_taken ? heap_head_const(pages[i])->n_used : 0U);
    }
    const size_t n_rows = b.head.first_row[GROUP_PAGES], n_columns = b.head.n_columns + (size_t)GROUP_EXTRA_COLUMNS;
    b.columns = ARENA_ARRAY(arena, GroupColumn, n_columns);
    b.encoded = ARENA_ARRAY(arena, Str, n_columns);
    b.values = arena_alloc(arena, n_rows * sizeof(HeapView));
    b.nulls = arena_alloc(arena, heap_words((uint32_t)n_rows) * sizeof *b.nulls);
    b.decoded = arena_alloc(arena, HEAP_SLOTS_MAX * sizeof(HeapView));
    if (b.columns == NULL || b.encoded == NULL || b.values == NULL || b.nulls == NULL || b.decoded == NULL) {
        return ctx_nomem(cx, n_rows * sizeof(HeapView));
    }
    TRY(make_cursors(&b));
    TRY(encode_columns(&b));
    TRY(put_together(&b, out_bytes));
    *io_taken = b.head.pages;
    return ST_OK;
}
