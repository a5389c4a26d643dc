/*
 * arrow/writer.c: decides how many rows go into a batch, and gives them to each column in turn.
 */
#include "arrow/writer.h"

#include "arrow/column.h"
#include "base/minmax.h"
#include "base/try.h"

Status arrow_fields_of(Ctx *cx, Arena *arena, const LogicalColumns *columns, const ArrowField **out_fields)
{
    ArrowField *fields = ARENA_ARRAY(arena, ArrowField, columns->n);
    if (fields == NULL) {
        return ctx_nomem(cx, columns->n * sizeof *fields);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        const LogicalColumn *column = &columns->v[i];
        const char *name = arena_strdup(arena, column->name != NULL ? column->name : "?column?");
        if (name == NULL) {
            return ctx_nomem(cx, sizeof *fields);
        }
        TRY(arrow_field_for(cx, arena, name, column->type.oid, column->type.typmod, &fields[i]));
    }
    *out_fields = fields;
    return ST_OK;
}

Status arrow_writer_init(ArrowWriter *w, Ctx *cx, Arena *arena, const ArrowField *fields, uint32_t n_fields)
{
    *w = (ArrowWriter){.columns = ARENA_ARRAY(arena, ArrowColumn, n_fields),
                       .arrays = ARENA_ARRAY(arena, ArrowBuffers, 2 * (size_t)n_fields)}; /* a list has two */
    bool has_memory = w->columns != NULL && w->arrays != NULL;
    for (; has_memory && w->n_columns < n_fields; w->n_columns++) {
        const ArrowField *field = &fields[w->n_columns];
        has_memory = column_init(&w->columns[w->n_columns], field, field->name, arena);
    }
    return has_memory ? ST_OK : ctx_nomem(cx, n_fields * sizeof(ArrowColumn));
}

void arrow_writer_adjust(ArrowWriter *w, uint64_t *io_count)
{
    for (uint32_t i = 0; i < w->n_columns; i++) {
        for (ArrowColumn *c = &w->columns[i]; c != NULL; c = c->elements) {
            c->adjusted = io_count;
        }
    }
}

void arrow_writer_done(ArrowWriter *w)
{
    for (uint32_t i = 0; i < w->n_columns; i++) {
        column_done(&w->columns[i]);
    }
    *w = (ArrowWriter){0};
}

bool arrow_writer_is_full(const ArrowWriter *w)
{
    return w->bytes >= ARROW_BATCH_BYTES || w->rows == ARROW_BATCH_ROWS;
}

/* The rows up to the one that fills the batch, judged by the size that their values have in the chunk. */
static uint32_t rows_that_fit(const ArrowWriter *w, const Chunk *chunk)
{
    const uint32_t n = MIN(chunk_rows(chunk), ARROW_BATCH_ROWS - w->rows);
    size_t string_bytes[VECTOR_SIZE], fixed_bytes = 0, bytes = w->bytes;
    ASSERT(n <= VECTOR_SIZE);
    memset(string_bytes, 0, n * sizeof *string_bytes);
    for (uint32_t column = 0; column < w->n_columns; column++) {
        const Vector *v = &chunk->columns[column];
        const StrView *views = v->data;
        fixed_bytes += w->columns[column].field->width > 0 ? w->columns[column].field->width : sizeof(uint32_t);
        for (uint32_t i = 0; v->phys == P_STR && i < n; i++) {
            const uint32_t row = sel_row(chunk->sel, i) & vec_mask(v);
            string_bytes[i] += vec_is_null(v, row) ? 0 : views[row].len;
        }
    }
    uint32_t rows = 0;
    while (rows < n && bytes < ARROW_BATCH_BYTES) {
        bytes += fixed_bytes + string_bytes[rows++];
    }
    return rows;
}

Status arrow_writer_add(ArrowWriter *w, FnCtx *fx, const LogicalColumns *columns, const Chunk *chunk,
                        uint32_t *out_taken)
{
    ASSERT(!arrow_writer_is_full(w) && chunk_rows(chunk) > 0 && columns->n == w->n_columns);
    uint32_t n = rows_that_fit(w, chunk);
    /* Text can be far longer than its value, as that of 1e100000. A column that finds so takes fewer rows. */
    for (uint32_t i = 0; i < w->n_columns; i++) {
        ArrowColumn *c = &w->columns[i];
        const size_t bytes_max = column_bytes(c) + 2 * (size_t)ARROW_BATCH_BYTES / w->n_columns;
        TRY(column_append(c, fx, &columns->v[i].type, &chunk->columns[i], chunk->sel, bytes_max, &n));
    }
    w->rows += n;
    w->bytes = 0;
    for (uint32_t i = 0; i < w->n_columns; i++) {
        column_truncate(&w->columns[i], w->rows);
        w->bytes += column_bytes(&w->columns[i]);
    }
    *out_taken = n;
    return ST_OK;
}

ArrowBatch arrow_writer_batch(ArrowWriter *w)
{
    ArrowBatch batch = {.rows = w->rows, .arrays = w->arrays};
    for (uint32_t i = 0; i < w->n_columns; i++) {
        batch.n_arrays += column_finish(&w->columns[i], &w->arrays[batch.n_arrays]);
    }
    return batch;
}

void arrow_writer_reset(ArrowWriter *w)
{
    for (uint32_t i = 0; i < w->n_columns; i++) {
        column_truncate(&w->columns[i], 0);
    }
    w->rows = 0;
    w->bytes = 0;
}
