/*
 * exec/rows.c: rows in columns, written once and read any number of times (see exec_int.h and collect.h).
 *
 * Rows fill one page after another. A page is one block of memory: for each column whether it has nulls, null words, and an
 * array of values. Strings of up to 12 bytes lie in their views, longer ones on an arena. The first pages are small, so that few
 * rows cost little, and a page of long strings has few rows. A full page that would exceed the store's memory is appended to a file: first its long strings, then the
 * block, with the strings' places in the views instead of addresses.
 *
 * A reader hands out pages as chunks whose vectors look at the page: nothing is copied.
 *
 * Invariants
 *  W1  Only the last page is written to, and it is in memory until it is full or until rows_finish.
 *  W2  A page has at most env->vector_size rows.
 */
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "exec/collect.h"

enum { PAGE_ROWS_FIRST = 64, PAGE_GROWTH = 4, STRINGS_CHUNK_BYTES = 4096 };
enum { PAGE_STRING_BYTES = 256 * 1024, SAMPLE_ROWS = 16 };

typedef struct RowPage {
    char *data;            /* the block; NULL: in the file */
    uint64_t at;           /* in the file: strings, then the block */
    uint64_t string_bytes; /* that lie outside of views */
    uint64_t before;       /* rows of the pages before it */
    uint32_t rows;
    uint32_t rows_max;
    uint32_t capacity; /* a multiple of 64 */
    int64_t first;     /* of the first row the first column, if that is as wide: see rows_read_from */
} RowPage;

struct RowStore {
    Op *op;
    Budget *budget;
    size_t memory_max;
    uint64_t count;
    uint64_t bytes;
    uint64_t most_page_strings;
    uint32_t page_rows;       /* of the largest pages */
    size_t page_string_bytes; /* what the long strings of a page should come to at most */
    uint32_t n_columns;
    uint32_t *at;      /* [n_columns + 1] where a column's values begin, in a page of one row */
    uint8_t *phys;     /* [n_columns] */
    size_t self_bytes; /* of this block, with the arrays above */
    RowPage *pages;
    uint32_t n_pages;
    uint32_t pages_max;
    Arena strings;
    ArenaMark last_strings; /* where those of the last page begin */
    SpillFile *file;
    bool shares_file;
    bool finished;
    size_t memory; /* of pages' blocks */
};

/* ---- how a page lies ---- */

static size_t round16(size_t n)
{
    return (n + 15) & ~(size_t)15;
}

static size_t nulls_at(const RowStore *r)
{
    return round16(r->n_columns + 1); /* a page of no columns is one byte, not none */
}

static size_t data_at(const RowStore *r, uint32_t capacity)
{
    return nulls_at(r) + round16((size_t)r->n_columns * (capacity / 8));
}

static size_t page_bytes(const RowStore *r, uint32_t capacity)
{
    return data_at(r, capacity) + (size_t)r->at[r->n_columns] * capacity;
}

static uint8_t *page_has_nulls(char *page)
{
    return (uint8_t *)page;
}

static uint64_t *page_nulls(const RowStore *r, char *page, uint32_t capacity, uint32_t column)
{
    return (uint64_t *)(void *)(page + nulls_at(r) + (size_t)column * (capacity / 8));
}

static void *page_values(const RowStore *r, char *page, uint32_t capacity, uint32_t column)
{
    return page + data_at(r, capacity) + (size_t)r->at[column] * capacity;
}

/* ---- life ---- */

Status rows_new_in(Op *op, Budget *budget, const ValueType *types, uint32_t n, size_t memory_bytes, size_t bytes_a_page,
                   SpillFile *file, RowStore **out)
{
    size_t self_bytes = sizeof(RowStore) + (n + 1) * sizeof(uint32_t) + n;
    RowStore *r = mem_alloc0(budget, self_bytes);
    if (r == NULL) {
        return ctx_nomem(op->exec->cx, self_bytes);
    }
    r->op = op;
    r->budget = budget;
    r->memory_max = memory_bytes;
    r->n_columns = n;
    r->self_bytes = self_bytes;
    r->at = (uint32_t *)(void *)(r + 1);
    r->phys = (uint8_t *)(r->at + n + 1);
    r->file = file != NULL ? spill_hold(file) : NULL;
    r->shares_file = file != NULL;
    for (uint32_t i = 0; i < n; i++) {
        r->phys[i] = types[i].phys;
        r->at[i + 1] = r->at[i] + (uint32_t)phys_bytes((PhysType)types[i].phys);
    }
    r->page_rows = op->exec->env->vector_size;
    r->page_string_bytes = bytes_a_page > 0 ? 2 * bytes_a_page : PAGE_STRING_BYTES;
    size_t width = r->at[n] > 0 ? r->at[n] : 1;
    if (bytes_a_page > 0 && bytes_a_page / width < r->page_rows) {
        r->page_rows = bytes_a_page / width > 64 ? (uint32_t)(bytes_a_page / width)
                       : r->page_rows < 64       ? r->page_rows
                                                 : 64;
    }
    arena_init(&r->strings, budget, STRINGS_CHUNK_BYTES);
    *out = r;
    return ST_OK;
}

Status rows_new(Op *op, const ValueType *types, uint32_t n, size_t memory_bytes, RowStore **out)
{
    size_t memory_max = op->exec->env->spill_always ? 0 : memory_bytes;
    return rows_new_in(op, &op->exec->budget, types, n, memory_max, 0, NULL, out);
}

static void free_block(RowStore *r, RowPage *p)
{
    if (p->data != NULL) {
        size_t bytes = page_bytes(r, p->capacity);
        mem_free(r->budget, p->data, bytes);
        r->memory -= bytes;
        p->data = NULL;
    }
}

void rows_clear(RowStore *r)
{
    for (uint32_t i = 0; i < r->n_pages; i++) {
        free_block(r, &r->pages[i]);
    }
    ASSERT(r->memory == 0);
    r->n_pages = 0;
    r->finished = false;
    r->count = 0;
    r->bytes = 0;
    arena_reset(&r->strings);
    if (!r->shares_file) {
        spill_free(r->file);
        r->file = NULL;
    }
}

void rows_free(RowStore *r)
{
    if (r == NULL) {
        return;
    }
    rows_clear(r);
    spill_free(r->file);
    arena_done(&r->strings);
    mem_free(r->budget, r->pages, r->pages_max * sizeof *r->pages);
    mem_free(r->budget, r, r->self_bytes);
}

uint64_t rows_count(const RowStore *r)
{
    return r->count;
}

uint64_t rows_bytes(const RowStore *r)
{
    return r->bytes;
}

uint64_t rows_most_page_strings(const RowStore *r)
{
    return r->most_page_strings;
}

/* ---- writing ---- */

/* The long strings of a column go to the file, their views then say where, from `at`. */
static STATUS write_strings(RowStore *r, RowPage *p, uint32_t column)
{
    StrView *v = page_values(r, p->data, p->capacity, column);
    const uint64_t *nulls = page_has_nulls(p->data)[column] ? page_nulls(r, p->data, p->capacity, column) : NULL;
    for (uint32_t i = 0; i < p->rows; i++) {
        if (v[i].len <= STRVIEW_INLINE || (nulls != NULL && (nulls[i / 64] >> (i % 64) & 1))) {
            continue;
        }
        uint64_t place = spill_bytes(r->file) - p->at;
        Status st = spill_write(r->file, v[i].ptr, v[i].len);
        if (st != ST_OK) {
            return st;
        }
        v[i].ptr = (const char *)(uintptr_t)place;
    }
    return ST_OK;
}

/* W1: called for the last page, when it is full, or when no more rows come. */
static STATUS write_page(RowStore *r, RowPage *p)
{
    COUNT_PATH(rows_spill);
    Status st = ST_OK;
    if (r->file == NULL) {
        st = spill_create(r->op, &r->file);
    }
    p->at = st == ST_OK ? spill_bytes(r->file) : 0;
    for (uint32_t i = 0; i < r->n_columns && st == ST_OK; i++) {
        st = r->phys[i] == P_STR ? write_strings(r, p, i) : ST_OK;
    }
    if (st == ST_OK) {
        p->string_bytes = spill_bytes(r->file) - p->at;
        st = spill_write(r->file, p->data, page_bytes(r, p->capacity));
    }
    if (st == ST_OK) {
        free_block(r, p);
        if (r->memory > 0) {
            arena_rewind(&r->strings, r->last_strings);
        } else {
            arena_reset(&r->strings); /* its chunks are small again, too */
        }
    }
    return st;
}

static bool is_full(const RowStore *r)
{
    return r->memory_max == 0 || collect_is_full(r->op, r->memory + r->strings.total_bytes, r->memory_max);
}

Status rows_finish(RowStore *r)
{
    RowPage *last = r->n_pages > 0 ? &r->pages[r->n_pages - 1] : NULL;
    Status st = last != NULL && last->data != NULL && is_full(r) ? write_page(r, last) : ST_OK;
    if (st == ST_OK && r->file != NULL && !r->shares_file) {
        st = spill_rest(r->file);
    }
    if (r->memory == 0) {
        arena_done(&r->strings);
    }
    r->finished = true;
    return st;
}

static STATUS add_page(RowStore *r, uint32_t wanted_rows, size_t string_bytes_a_row)
{
    Ctx *cx = r->op->exec->cx;
    uint32_t rows = PAGE_ROWS_FIRST;
    if (r->n_pages > 0) {
        RowPage *last = &r->pages[r->n_pages - 1];
        rows = last->capacity * PAGE_GROWTH;
        if (last->data != NULL && is_full(r)) {
            Status st = write_page(r, last);
            if (st != ST_OK) {
                return st;
            }
        }
    }
    if (r->n_pages == r->pages_max) {
        uint32_t more = r->pages_max == 0 ? 4 : r->pages_max * 2;
        RowPage *pages = mem_realloc(r->budget, r->pages, r->pages_max * sizeof *pages, more * sizeof *pages);
        if (pages == NULL) {
            return ctx_nomem(cx, more * sizeof *pages);
        }
        r->pages = pages;
        r->pages_max = more;
    }
    rows = rows > wanted_rows ? rows : wanted_rows;
    size_t most = r->page_string_bytes / (string_bytes_a_row + 1) + 1;
    most = most < r->page_rows ? most : r->page_rows;
    RowPage *p = &r->pages[r->n_pages];
    *p = (RowPage){.capacity = ((rows < most ? rows : (uint32_t)most) + 63) / 64 * 64, .before = r->count};
    p->rows_max = p->capacity < most ? p->capacity : (uint32_t)most;
    size_t bytes = page_bytes(r, p->capacity);
    p->data = mem_alloc(r->budget, bytes);
    if (p->data == NULL) {
        return ctx_nomem(cx, bytes);
    }
    memset(p->data, 0, data_at(r, p->capacity));
    r->memory += bytes;
    r->last_strings = arena_mark(&r->strings);
    r->n_pages++;
    return ST_OK;
}

static bool add_strings(RowStore *r, StrView *to, const Vector *from, const uint16_t *sel, uint32_t n)
{
    const StrView *v = from->data;
    uint32_t mask = vec_mask(from);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        const StrView *s = &v[row & mask];
        if (vec_is_null(from, row)) {
            to[i] = (StrView){0};
        } else if (s->len <= STRVIEW_INLINE) {
            to[i] = *s;
        } else {
            if (!heap_str(&r->strings, s->ptr, s->len, &to[i])) {
                return false;
            }
            r->bytes += s->len;
        }
    }
    return true;
}

#define ADD_VALUES(T)                                                                                                  \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        ((T *)to)[i] = ((const T *)from->data)[sel_row(sel, i) & mask];                                                \
    }                                                                                                                  \
    break

static bool add_values(RowStore *r, RowPage *p, uint32_t column, const Vector *from, const uint16_t *sel, uint32_t n)
{
    size_t width = phys_bytes((PhysType)r->phys[column]);
    uint32_t mask = vec_mask(from);
    void *to = (char *)page_values(r, p->data, p->capacity, column) + p->rows * width;
    ASSERT(from->phys == r->phys[column]);
    if (from->nulls != NULL) {
        uint64_t *nulls = page_nulls(r, p->data, p->capacity, column);
        uint64_t any = 0;
        for (uint32_t i = 0; i < n; i++) {
            uint64_t is_null = vec_is_null(from, sel_row(sel, i));
            uint32_t row = p->rows + i;
            nulls[row / 64] |= is_null << (row % 64);
            any |= is_null;
        }
        page_has_nulls(p->data)[column] |= (uint8_t)any;
    }
    if (sel == NULL && from->kind == VEC_FLAT && from->phys != P_STR) {
        memcpy(to, from->data, n * width);
        return true;
    }
    switch (from->phys) {
    case P_STR: return add_strings(r, to, from, sel, n);
    case P_BOOL: ADD_VALUES(uint8_t);
    case P_I16: ADD_VALUES(uint16_t);
    case P_I32:
    case P_F32: ADD_VALUES(uint32_t);
    case P_I64:
    case P_F64: ADD_VALUES(uint64_t);
    default: ADD_VALUES(Int128);
    }
    return true;
}

static STATUS add_to_last(RowStore *r, const Vector *const *columns, const Vector *chunk, const uint16_t *sel,
                          uint32_t n)
{
    RowPage *p = &r->pages[r->n_pages - 1];
    const uint64_t bytes_before = r->bytes;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        if (!add_values(r, p, i, columns != NULL ? columns[i] : &chunk[i], sel, n)) {
            return ctx_nomem(r->op->exec->cx, STRINGS_CHUNK_BYTES);
        }
    }
    if (p->rows == 0 && r->n_columns > 0 && r->phys[0] == P_I64) {
        p->first = *(const int64_t *)page_values(r, p->data, p->capacity, 0);
    }
    p->rows += n;
    p->string_bytes += r->bytes - bytes_before;
    r->most_page_strings = MAX(r->most_page_strings, p->string_bytes);
    r->count += n;
    r->bytes += (uint64_t)n * r->at[r->n_columns];
    if (p->string_bytes / 4 <= r->page_string_bytes) {
        return ST_OK;
    }
    /* It has a very long row, or its first rows were much shorter than the later ones. Many stores may be open at once. */
    p->rows_max = p->rows;
    return r->memory_max == 0 ? write_page(r, p) : ST_OK;
}

/* Estimates the bytes of a row's long strings from the first few of the rows `from` to `n`. */
static size_t sample_strings(const RowStore *r, const Vector *const *columns, const Vector *chunk, const uint16_t *sel,
                             uint32_t from, uint32_t n)
{
    const uint32_t rows = n - from < SAMPLE_ROWS ? n - from : SAMPLE_ROWS;
    size_t bytes = 0;
    for (uint32_t c = 0; c < r->n_columns; c++) {
        const Vector *v = columns != NULL ? columns[c] : &chunk[c];
        for (uint32_t i = 0; i < rows && r->phys[c] == P_STR; i++) {
            const uint32_t row = sel_row(sel, from + i);
            const uint32_t len = vec_is_null(v, row) ? 0 : ((const StrView *)v->data)[row & vec_mask(v)].len;
            bytes += len > STRVIEW_INLINE ? len : 0;
        }
    }
    return bytes / rows;
}

/* Returns how many of the n rows from `from` on to add at once: up to the one whose strings fill a page. */
static uint32_t rows_of_one_page(const RowStore *r, const Vector *const *columns, const Vector *chunk,
                                 const uint16_t *sel, uint32_t from, uint32_t n)
{
    uint32_t i = 0;
    for (size_t bytes = 0; i < n && bytes < r->page_string_bytes; i++) {
        bytes += sample_strings(r, columns, chunk, sel, from + i, from + i + 1);
    }
    return i;
}

/* `columns` or `chunk`: pointers to the vectors, or the vectors. A selection of NULL begins at row `from`. */
static STATUS add_rows(RowStore *r, const Vector *const *columns, const Vector *chunk, const uint16_t *sel, uint32_t n)
{
    ASSERT(!r->finished);
    uint16_t some[64];
    Status st = ST_OK;
    for (uint32_t done = 0; done < n && st == ST_OK;) {
        RowPage *p = r->n_pages > 0 ? &r->pages[r->n_pages - 1] : NULL;
        uint32_t max = p == NULL ? 0 : p->rows_max;
        if (p == NULL || p->rows == max) {
            st = add_page(r, n - done, sample_strings(r, columns, chunk, sel, done, n));
            continue;
        }
        uint32_t now = max - p->rows < n - done ? max - p->rows : n - done;
        const uint16_t *rows = sel != NULL ? sel + done : NULL;
        if (r->op->exec->plan == NULL || exec_met_long_values(r->op->exec)) { /* Rows of a cursor have no plan. */
            now = rows_of_one_page(r, columns, chunk, sel, done, now);
        }
        if (sel == NULL && done > 0) { /* the rest of a chunk that did not fit: by a selection, piece by piece */
            now = now < ARRAY_LEN(some) ? now : (uint32_t)ARRAY_LEN(some);
            for (uint32_t i = 0; i < now; i++) {
                some[i] = (uint16_t)(done + i);
            }
            rows = some;
        }
        st = add_to_last(r, columns, chunk, rows, now);
        done += now;
    }
    return st;
}

Status rows_add(RowStore *r, const Chunk *in)
{
    ASSERT(in->ncolumns >= r->n_columns);
    return add_rows(r, NULL, in->columns, in->sel, chunk_rows(in));
}

Status rows_add_columns(RowStore *r, const Vector *const *columns, const uint16_t *sel, uint32_t n)
{
    return add_rows(r, columns, NULL, sel, n);
}

/* ---- reading ---- */

typedef struct ReadPage {
    Chunk chunk;
    char *block; /* what was read from the file */
    size_t block_bytes;
    size_t self_bytes;
    Vector columns[];
} ReadPage;

Status rows_read_begin(RowStore *r, RowReader *out)
{
    size_t bytes = sizeof(ReadPage) + r->n_columns * sizeof(Vector) + r->page_rows * sizeof(uint16_t);
    ReadPage *page = mem_alloc0(r->budget, bytes);
    if (page == NULL) {
        return ctx_nomem(r->op->exec->cx, bytes);
    }
    page->self_bytes = bytes;
    page->chunk = (Chunk){.columns = page->columns, .ncolumns = r->n_columns, .capacity = r->page_rows};
    page->chunk.sel_words = (uint16_t *)(void *)(page->columns + r->n_columns);
    for (uint32_t i = 0; i < r->n_columns; i++) {
        page->columns[i].phys = r->phys[i];
    }
    *out = (RowReader){.rows = r, .out = &page->chunk, .page = page};
    return ST_OK;
}

void rows_read_again(RowReader *reader)
{
    reader->at = 0;
}

void rows_read_page(RowReader *reader, uint32_t page)
{
    ASSERT(page < reader->rows->n_pages);
    reader->at = page;
}

void rows_read_from(RowReader *reader, int64_t value)
{
    const RowStore *r = reader->rows;
    uint32_t low = 0;
    ASSERT(r->n_columns > 0 && r->phys[0] == P_I64);
    for (uint32_t high = r->n_pages; low < high;) { /* pages before `low` begin with less than the value */
        uint32_t middle = low + (high - low) / 2;
        if (r->pages[middle].first < value) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    reader->at = low > 0 ? low - 1 : 0; /* the last of them may end with it */
}

uint64_t rows_read_page_of(RowReader *reader, uint64_t row)
{
    const RowStore *r = reader->rows;
    uint32_t low = 0;
    ASSERT(row < r->count);
    for (uint32_t high = r->n_pages; high - low > 1;) {
        uint32_t middle = low + (high - low) / 2;
        if (r->pages[middle].before <= row) {
            low = middle;
        } else {
            high = middle;
        }
    }
    reader->at = low;
    return r->pages[low].before;
}

void rows_read_end(RowReader *reader)
{
    ReadPage *page = reader->page;
    if (page != NULL) {
        mem_free(reader->rows->budget, page->block, page->block_bytes);
        mem_free(reader->rows->budget, page, page->self_bytes);
        *reader = (RowReader){0};
    }
}

static void find_strings(const RowStore *r, const RowPage *p, char *data, const char *strings)
{
    for (uint32_t c = 0; c < r->n_columns; c++) {
        if (r->phys[c] != P_STR) {
            continue;
        }
        StrView *v = page_values(r, data, p->capacity, c);
        for (uint32_t i = 0; i < p->rows; i++) {
            if (v[i].len > STRVIEW_INLINE) { /* under a null bit the length is 0 */
                ASSERT((uint64_t)(uintptr_t)v[i].ptr + v[i].len <= p->string_bytes);
                v[i].ptr = strings + (uintptr_t)v[i].ptr;
            }
        }
    }
}

static STATUS load_page(RowStore *r, const RowPage *p, ReadPage *to, char **out_data)
{
    size_t data_bytes = page_bytes(r, p->capacity);
    size_t need = data_bytes + p->string_bytes;
    if (need > to->block_bytes) {
        mem_free(r->budget, to->block, to->block_bytes);
        to->block = mem_alloc(r->budget, need);
        to->block_bytes = to->block != NULL ? need : 0;
        if (to->block == NULL) {
            return ctx_nomem(r->op->exec->cx, need);
        }
    }
    char *strings = to->block + data_bytes; /* the values come first here: they are aligned */
    Status st = spill_read(r->file, p->at + p->string_bytes, to->block, data_bytes);
    st = st != ST_OK ? st : spill_read(r->file, p->at, strings, p->string_bytes);
    if (st == ST_OK) {
        find_strings(r, p, to->block, strings);
        *out_data = to->block;
    }
    return st;
}

Status rows_read(RowReader *reader, Chunk **out)
{
    RowStore *r = reader->rows;
    ReadPage *page = reader->page;
    if (reader->at == r->n_pages) {
        *out = NULL;
        return ST_OK;
    }
    const RowPage *p = &r->pages[reader->at];
    char *data = p->data;
    Status st = data != NULL ? ctx_poll(r->op->exec->cx) : load_page(r, p, page, &data);
    if (st != ST_OK) {
        return st;
    }
    for (uint32_t i = 0; i < r->n_columns; i++) {
        Vector *v = &page->columns[i];
        v->capacity = p->capacity;
        v->data = page_values(r, data, p->capacity, i);
        v->nulls = page_has_nulls(data)[i] ? page_nulls(r, data, p->capacity, i) : NULL;
    }
    page->chunk.count = p->rows;
    page->chunk.sel = NULL;
    reader->at++;
    *out = &page->chunk;
    return ST_OK;
}
