/*
 * exec/window/window_buffer.c: the rows of a window that are still needed (see window.h).
 *
 * A RowStore only grows. So when most of its rows are not needed any more, the others move to a second one: each row moves less than once
 * on average, and a window that looks back a few rows needs memory for a few.
 */
#include "base/testing/code_paths.h"
#include "exec/window/window.h"

enum { FORGET_CHUNKS = 4 }; /* fewer rows than so many chunks are not worth it */

Status window_buffer_open(WindowBuffer *b, Op *op, const ValueType *types, uint32_t n_columns)
{
    size_t memory = op->exec->env->work_mem_bytes;
    b->op = op;
    Status st = rows_new(op, types, n_columns, memory, &b->rows);
    return st != ST_OK ? st : rows_new(op, types, n_columns, memory, &b->spare);
}

void window_buffer_clear(WindowBuffer *b)
{
    rows_clear(b->rows);
    b->first = b->end = 0;
    b->version++;
}

void window_buffer_end(WindowBuffer *b)
{
    rows_free(b->rows);
    rows_free(b->spare);
}

Status window_buffer_add(WindowBuffer *b, const Vector *const *columns, const uint16_t *sel, uint32_t n)
{
    b->version++; /* pages may go to a file */
    b->end += n;
    return rows_add_columns(b->rows, columns, sel, n);
}

static STATUS move_rows(WindowBuffer *b, uint64_t before)
{
    RowReader reader;
    uint16_t sel[VECTOR_SIZE];
    Status st = rows_read_begin(b->rows, &reader);
    if (st != ST_OK) {
        return st;
    }
    uint64_t skip = before - b->first;
    skip = skip < rows_count(b->rows) ? skip - rows_read_page_of(&reader, skip) : 0;
    for (Chunk *page = NULL; (st = rows_read(&reader, &page)) == ST_OK && page != NULL; skip = 0) {
        Chunk some = *page;
        some.sel = sel;
        some.sel_count = page->count - (uint32_t)skip;
        for (uint32_t i = 0; i < some.sel_count; i++) {
            sel[i] = (uint16_t)(skip + i);
        }
        st = rows_add(b->spare, &some);
        if (st != ST_OK) {
            break;
        }
    }
    rows_read_end(&reader);
    return st;
}

Status window_buffer_forget(WindowBuffer *b, uint64_t before)
{
    uint64_t gone = before - b->first;
    ASSERT(before >= b->first && before <= b->end);
    if (gone < op_threshold(b->op, FORGET_CHUNKS * b->op->exec->env->vector_size) || gone < b->end - before) {
        return ST_OK;
    }
    Status st = before < b->end ? move_rows(b, before) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    RowStore *rows = b->rows;
    rows_clear(rows);
    b->rows = b->spare;
    b->spare = rows;
    COUNT_PATH(window_forgets);
    b->first = before;
    b->version++;
    return ST_OK;
}

Status window_load(WindowBuffer *b, WindowReader *r, uint64_t row)
{
    Chunk *page;
    ASSERT(row >= b->first && row < b->end);
    r->page = NULL;
    if (r->reader.rows == NULL) {
        Status st = rows_read_begin(b->rows, &r->reader);
        if (st != ST_OK) {
            return st;
        }
    }
    r->reader.rows = b->rows; /* both stores have the same columns */
    r->first = b->first + rows_read_page_of(&r->reader, row - b->first);
    Status st = rows_read(&r->reader, &page);
    if (st == ST_OK) {
        r->page = page;
        r->version = b->version;
    }
    return st;
}

void window_reader_end(WindowReader *r)
{
    rows_read_end(&r->reader);
    r->page = NULL;
}
