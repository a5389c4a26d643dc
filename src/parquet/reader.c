/*
 * parquet/reader.c: the rows of a row group, batch by batch.
 *
 * The columns that predicates test are read first, each only if some row of the batch is still selected. Strings of a
 * dictionary are tested once for the row group, and the rows by their codes.
 */
#include "access/value_filter.h"
#include "parquet/reader_int.h"

enum { WORDS = VECTOR_SIZE / 64, NESTED_ROWS_MAX = 256, ARENA_BYTES = 64 * 1024 };

typedef struct ColumnReader {
    const ParquetField *field;
    uint32_t number; /* in the file */
    LeafReader *leaves;
    bool is_read; /* for the current batch */
    /* Of a nested column, or an index: */
    Vector assembled;
    uint64_t rows_to_skip;
} ColumnReader;

/* For each string of a dictionary a byte: does it pass the predicate? */
typedef struct Verdicts {
    PageBuffer bytes;
    bool are_known;
} Verdicts;

struct ParquetReader {
    Ctx *cx;
    const ParquetFile *file;
    ParquetInput input;
    SourceRequest request;
    Arena arena, scratch;
    ColumnReader *columns; /* those of the chunk first */
    uint32_t n_columns;
    ColumnReader **by_number;
    Verdicts *verdicts;          /* by predicate */
    uint64_t rows_left, end_row; /* of the row group */
    Chunk chunk;                 /* its count is that of the batch */
    uint64_t selected[WORDS];
    uint16_t sel[VECTOR_SIZE];
};

static uint32_t count_leaves(const ColumnReader *c)
{
    return c->leaves != NULL ? c->field->end_leaf - c->field->first_leaf : 0;
}

static Status add_column(ParquetReader *r, uint32_t number)
{
    ASSERT(number < r->file->columns.n);
    if (r->by_number[number] != NULL) {
        return ST_OK;
    }
    const ParquetField *f = &r->file->fields[number];
    ColumnReader *c = r->by_number[number] = &r->columns[r->n_columns++];
    *c = (ColumnReader){.field = f, .number = number};
    const PhysType phys = (PhysType)r->file->columns.types[number].phys;
    c->leaves = ARENA_ARRAY(&r->arena, LeafReader, f->end_leaf - f->first_leaf);
    if (c->leaves == NULL || (f->kind != FIELD_LEAF && !vec_init(&c->assembled, phys, VECTOR_SIZE, &r->arena))) {
        return ctx_nomem(r->cx, sizeof *c->leaves);
    }
    for (uint32_t i = 0; i < count_leaves(c); i++) {
        TRY(parquet_leaf_init(&c->leaves[i], r->cx, &r->arena, &r->input, &r->file->leaves[f->first_leaf + i]));
    }
    if (f->kind != FIELD_LEAF && f->kind != FIELD_RANGE && r->request.capacity > NESTED_ROWS_MAX) {
        r->request.capacity = NESTED_ROWS_MAX;
    }
    return ST_OK;
}

Status parquet_reader_new(Ctx *cx, const ParquetFile *file, const ParquetInput *input, const SourceRequest *request,
                          ParquetReader **out_reader)
{
    ParquetReader *r = *out_reader = mem_alloc(cx->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    ASSERT(request->capacity > 0 && request->capacity <= VECTOR_SIZE);
    *r = (ParquetReader){.cx = cx, .file = file, .input = *input, .request = *request};
    arena_init(&r->arena, cx->budget, ARENA_BYTES);
    arena_init(&r->scratch, cx->budget, ARENA_BYTES);
    r->chunk = (Chunk){.ncolumns = request->n_columns, .capacity = request->capacity, .sel_words = r->sel};
    r->chunk.columns = ARENA_ARRAY(&r->arena, Vector, request->n_columns);
    r->columns = ARENA_ARRAY(&r->arena, ColumnReader, request->n_columns + request->predicates.n);
    r->by_number = ARENA_ARRAY(&r->arena, ColumnReader *, file->columns.n);
    r->verdicts = ARENA_ARRAY(&r->arena, Verdicts, request->predicates.n);
    if (r->chunk.columns == NULL || r->columns == NULL || r->by_number == NULL || r->verdicts == NULL) {
        return ctx_nomem(cx, request->n_columns * sizeof *r->columns);
    }
    for (uint32_t i = 0; i < request->n_columns; i++) {
        TRY(add_column(r, request->columns[i]));
    }
    ASSERT(r->n_columns == request->n_columns);
    for (uint32_t i = 0; i < request->predicates.n; i++) {
        TRY(add_column(r, request->predicates.v[i].column));
    }
    return ST_OK;
}

void parquet_reader_free(ParquetReader *r)
{
    if (r == NULL) {
        return;
    }
    for (uint32_t i = 0; i < r->n_columns; i++) {
        for (uint32_t k = 0; k < count_leaves(&r->columns[i]); k++) {
            parquet_leaf_done(&r->columns[i].leaves[k]);
        }
        vec_done(&r->columns[i].assembled);
    }
    for (uint32_t i = 0; r->verdicts != NULL && i < r->request.predicates.n; i++) {
        parquet_buffer_done(r->cx, &r->verdicts[i].bytes);
    }
    arena_done(&r->scratch);
    arena_done(&r->arena);
    mem_free(r->cx->budget, r, sizeof *r);
}

void parquet_reader_seek(ParquetReader *r, uint32_t group)
{
    ASSERT(group < r->file->n_groups);
    const ParquetGroup *g = &r->file->groups[group];
    r->rows_left = g->n_rows;
    r->end_row = g->first_row + g->n_rows;
    for (ColumnReader *c = r->columns; c < r->columns + r->n_columns; c++) {
        c->rows_to_skip = 0;
        for (uint32_t i = 0; i < count_leaves(c); i++) {
            parquet_leaf_seek(&c->leaves[i], &g->chunks[c->field->first_leaf + i]);
        }
    }
    for (uint32_t i = 0; i < r->request.predicates.n; i++) {
        r->verdicts[i].are_known = false;
    }
}

/* ---- the columns of a batch ---- */

static Status in_column(const ParquetReader *r, const ColumnReader *c, Status st)
{
    if (st != ST_OK) {
        err_context(r->cx->err, "column \"%s\" of the Parquet file", r->file->columns.names[c->number]);
    }
    return st;
}

/* The session's settings have no say in the text of nested values. */
static Status read_nested(ParquetReader *r, ColumnReader *c)
{
    FnCtx fx = {.cx = r->cx, .arena = &r->scratch, .facts = &session_facts_default};
    const LeafReader *end = c->leaves + count_leaves(c);
    for (LeafReader *leaf = c->leaves; leaf < end; leaf++) {
        TRY(parquet_skip_rows(leaf, c->rows_to_skip));
    }
    c->rows_to_skip = 0;
    TRY(parquet_assemble(&fx, c->field, c->leaves, r->chunk.count, &c->assembled));
    for (const LeafReader *leaf = c->leaves; r->rows_left == 0 && leaf < end; leaf++) {
        if (leaf->at < leaf->n || leaf->page_left + leaf->chunk_left > 0) {
            return parquet_damaged(r->cx, "a column has more rows than its row group");
        }
    }
    return ST_OK;
}

static Status read_index(ParquetReader *r, ColumnReader *c)
{
    const ParquetFile *file = r->file;
    const uint32_t n = r->chunk.count;
    uint64_t plain[VECTOR_SIZE];
    for (uint32_t i = 0; i < n; i++) {
        plain[i] = (uint64_t)file->index_start + (r->end_row - r->rows_left - n + i) * (uint64_t)file->index_step;
    }
    Bytes in = bytes_of((Str){(const char *)plain, n * sizeof *plain});
    vec_reset(&c->assembled);
    return parquet_convert(r->cx, &file->leaves[file->n_leaves], &in, n, &c->assembled.heap, c->assembled.data);
}

static Status read_column(ParquetReader *r, ColumnReader *c)
{
    if (c->is_read) {
        return ST_OK;
    }
    c->is_read = true;
    return in_column(r, c,
                     c->field->kind == FIELD_LEAF    ? parquet_leaf_read(c->leaves, r->chunk.count)
                     : c->field->kind == FIELD_RANGE ? read_index(r, c)
                                                     : read_nested(r, c));
}

static const Vector *values_of(ColumnReader *c)
{
    if (c->field->kind != FIELD_LEAF) {
        return &c->assembled;
    }
    parquet_leaf_look_up(c->leaves);
    return &c->leaves->values;
}

/* ---- predicates ---- */

static bool any_selected(const ParquetReader *r)
{
    uint64_t any = 0;
    for (size_t i = 0; i < WORDS; i++) {
        any |= r->selected[i];
    }
    return any != 0;
}

static Status judge_dictionary(Ctx *cx, const LeafReader *leaf, const HeapPredicate *p, Verdicts *out)
{
    TRY(parquet_buffer_resize(cx, &out->bytes, leaf->n_dictionary));
    for (uint32_t i = 0; i < leaf->n_dictionary; i++) {
        const HeapValue value = {.view = ((const HeapView *)leaf->dictionary)[i], .state = HEAP_PRESENT};
        out->bytes.p[i] = (char)heap_value_may_pass(p, HEAP_STRING, &value);
    }
    out->are_known = true;
    return ST_OK;
}

static void test_codes(const LeafReader *leaf, const HeapPredicate *p, const char *verdicts, uint64_t *io_words)
{
    const bool nulls_pass = p->nulls_pass || p->test == HEAP_IS_NULL;
    for (size_t w = 0; w < vec_null_words(leaf->n); w++) {
        const uint64_t nulls = leaf->values.nulls != NULL ? leaf->values.nulls[w] : 0;
        uint64_t passed = nulls_pass ? nulls : 0;
        for (uint64_t bits = io_words[w] & ~nulls; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            passed |= (uint64_t)verdicts[leaf->codes[w * 64 + i]] << i;
        }
        io_words[w] &= passed;
    }
}

/* `verdicts` is NULL for a hint, which may be another one in the next batch. */
static Status apply(ParquetReader *r, const HeapPredicate *p, Verdicts *verdicts)
{
    ColumnReader *c = r->by_number[p->column];
    const unsigned width = source_width(&r->file->columns.types[p->column]);
    ASSERT(c != NULL);
    TRY(read_column(r, c));
    if (verdicts != NULL && width == HEAP_STRING && c->field->kind == FIELD_LEAF && c->leaves->lacks_values) {
        TRY(verdicts->are_known ? ST_OK : judge_dictionary(r->cx, c->leaves, p, verdicts));
        test_codes(c->leaves, p, verdicts->bytes.p, r->selected);
    } else {
        const Vector *v = values_of(c);
        heap_filter_values(p, width, v->data, v->nulls, r->chunk.count, r->selected);
    }
    return ST_OK;
}

/* Strings are tested row by row, so they come last. */
static Status select_rows(ParquetReader *r, SourcePredicates hints)
{
    const SourcePredicates *own = &r->request.predicates;
    source_select_all(r->chunk.count, r->selected);
    for (int strings = 0; strings <= 1; strings++) {
        for (uint32_t i = 0; i < own->n + hints.n; i++) {
            const HeapPredicate *p = i < own->n ? &own->v[i] : &hints.v[i - own->n];
            if ((r->file->columns.types[p->column].phys == P_STR) == strings && any_selected(r)) {
                TRY(apply(r, p, i < own->n ? &r->verdicts[i] : NULL));
            }
        }
    }
    return ST_OK;
}

/* ---- batches ---- */

static Status begin_batch(ParquetReader *r)
{
    r->chunk.count = r->rows_left < r->request.capacity ? (uint32_t)r->rows_left : r->request.capacity;
    for (ColumnReader *c = r->columns; c < r->columns + r->n_columns; c++) {
        c->is_read = false;
        TRY(c->field->kind == FIELD_LEAF ? in_column(r, c, parquet_leaf_limit(c->leaves, &r->chunk.count)) : ST_OK);
    }
    r->rows_left -= r->chunk.count;
    return ctx_poll(r->cx);
}

static void skip_batch(ParquetReader *r)
{
    for (ColumnReader *c = r->columns; c < r->columns + r->n_columns; c++) {
        *(c->field->kind == FIELD_LEAF ? &c->leaves->to_skip : &c->rows_to_skip) += c->is_read ? 0 : r->chunk.count;
    }
}

Status parquet_reader_next(ParquetReader *r, SourcePredicates hints, Chunk **out_chunk)
{
    for (*out_chunk = NULL; r->rows_left > 0; skip_batch(r)) {
        TRY(begin_batch(r));
        TRY(select_rows(r, hints));
        if (!any_selected(r)) {
            continue;
        }
        for (uint32_t i = 0; i < r->chunk.ncolumns; i++) {
            TRY(read_column(r, &r->columns[i]));
            r->chunk.columns[i] = source_view(values_of(&r->columns[i]));
        }
        source_set_selection(r->selected, &r->chunk);
        *out_chunk = &r->chunk;
        break;
    }
    return ST_OK;
}
