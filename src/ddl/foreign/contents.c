/*
 * ddl/foreign/contents.c: see contents.h.
 */
#include "ddl/foreign/contents.h"

#include <math.h>

#include "base/minmax.h"
#include "base/rng.h"
#include "base/sort.h"
#include "session/statement/foreign_tables.h"

/* ---- ANALYZE ---- */

enum { SAMPLE_BYTES_MAX = 64 * 1024 * 1024, CHUNK_ROWS = 256 };

/* Reservoir sampling (Vitter's algorithm R). Dropping a random row, to save memory, leaves the sample uniform. */
typedef struct Sampler {
    Ddl *d;
    const CatRelation *rel;
    ForeignSample *sample;
    size_t max, bytes, bytes_max;
    uint64_t n_seen;
    Rng rng;
} Sampler;

static void free_row(Budget *budget, SampledRow *row)
{
    mem_free(budget, row, row->bytes);
}

static void drop_row(Sampler *s, size_t at)
{
    ForeignSample *sample = s->sample;
    s->bytes -= sample->rows.v[at]->bytes;
    free_row(sample->rows.budget, sample->rows.v[at]);
    sample->rows.v[at] = sample->rows.v[--sample->rows.n];
}

/* `rows` has the columns that are not dropped. */
static Status keep_row(Sampler *s, const Chunk *rows, uint32_t at)
{
    const CatRelation *rel = s->rel;
    const size_t fixed = sizeof(SampledRow) + rel->n_columns * sizeof(HeapValue);
    size_t bytes = fixed;
    for (const Vector *v = rows->columns; v < rows->columns + rows->ncolumns; v++) {
        bytes += v->phys == P_STR && !vec_is_null(v, at) ? ((const StrView *)vec_at(v, at))->len : 0;
    }
    SampledRow *row = VEC_RESERVE(&s->sample->rows, 1) ? mem_alloc(s->sample->rows.budget, bytes) : NULL;
    if (row == NULL) {
        return ctx_nomem(s->d->cx, bytes);
    }
    row->bytes = bytes;
    row->number = s->n_seen;
    char *strings = (char *)row + fixed;
    const Vector *v = rows->columns;
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        HeapValue *value = &row->values[i];
        *value = rel->columns[i].dropped ? heap_null() : heap_value_of(v++, at, &rel->columns[i].value_type);
        if (value->state != HEAP_NULL && rel->columns[i].value_type.phys == P_STR) {
            value->view = heap_view(memcpy(strings, heap_view_ptr(&value->view), value->view.len), value->view.len);
            strings += value->view.len;
        }
    }
    s->sample->rows.v[s->sample->rows.n++] = row;
    s->bytes += bytes;
    return ST_OK;
}

static Status offer_row(Sampler *s, const Chunk *rows, uint32_t at)
{
    ForeignSample *sample = s->sample;
    const uint64_t place = rng_below(&s->rng, ++s->n_seen);
    if (sample->rows.n == s->max && place >= s->max) {
        return ST_OK;
    }
    if (sample->rows.n == s->max) {
        drop_row(s, place);
    }
    TRY(keep_row(s, rows, at));
    while (s->bytes > s->bytes_max && sample->rows.n > 1) {
        drop_row(s, rng_below(&s->rng, sample->rows.n));
        s->max = sample->rows.n;
    }
    return ST_OK;
}

static Status offer_all(Sampler *s, const ForeignWrapper *wrapper, ForeignReader *reader, Chunk *rows)
{
    TRY(wrapper->start(reader, &(ForeignRequest){.sample_rows = (uint32_t)s->max}));
    do {
        TRY(ctx_poll(s->d->cx));
        chunk_reset(rows);
        TRY(wrapper->next(reader, rows));
        for (uint32_t i = 0; i < rows->count; i++) {
            TRY(offer_row(s, rows, i));
        }
    } while (rows->count > 0);
    s->sample->table_rows = reader->table_rows > 0 ? round(reader->table_rows) : (double)s->n_seen;
    return ST_OK;
}

static Status select_all_columns(const ExprBuilder *b, ForeignQuery *io_query, const ValueType **out_types)
{
    const CatRelation *rel = io_query->relation->rel;
    const Expr **columns = ARENA_ARRAY(b->arena, const Expr *, rel->n_columns + 1u);
    ValueType *types = ARENA_ARRAY(b->arena, ValueType, rel->n_columns + 1u);
    uint32_t n = 0;
    if (columns == NULL || types == NULL) {
        return ctx_nomem(b->cx, rel->n_columns * sizeof *types);
    }
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped) {
            types[n] = c->value_type;
            TRY(foreign_column(b, rel, c->attnum, &columns[n++]));
        }
    }
    io_query->outputs = (LogicalExprs){columns, n};
    *out_types = types;
    return ST_OK;
}

static int by_number(const void *a, const void *b, void *unused)
{
    (void)unused;
    const uint64_t x = (*(SampledRow *const *)a)->number, y = (*(SampledRow *const *)b)->number;
    return (x > y) - (x < y);
}

Status foreign_sample_read(Ddl *d, const CatRelation *rel, uint32_t max, ForeignSample *out_sample)
{
    Ctx *cx = d->cx;
    const ExprBuilder b = {cx, cx->arena, session_exec_env(d->s).registry};
    Sampler s = {.d = d, .rel = rel, .sample = out_sample, .max = max};
    ForeignRelation relation;
    ForeignQuery query = {.relation = &relation};
    ForeignPlan plan;
    ForeignReader *reader = NULL;
    const ValueType *types = NULL;
    Chunk rows;
    *out_sample = (ForeignSample){.rows.budget = cx->budget};
    s.bytes_max = MIN((size_t)SAMPLE_BYTES_MAX, budget_spare(cx->budget) / 2);
    rng_seed(&s.rng, rel->oid);
    TRY(foreign_tables_describe(cx, cx->arena, rel, rel->owner, &relation));
    TRY(select_all_columns(&b, &query, &types));
    TRY(relation.wrapper->plan(&b, &query, &plan));
    if (!chunk_init(&rows, types, query.outputs.n, CHUNK_ROWS, cx->arena)) {
        return ctx_nomem(cx, CHUNK_ROWS * sizeof(ExprValue));
    }
    Status st = relation.wrapper->open_reader(cx, &query, &plan, types, &reader);
    if (st == ST_OK) {
        st = offer_all(&s, relation.wrapper, reader, &rows);
    }
    if (reader != NULL) {
        relation.wrapper->close_reader(reader);
    }
    chunk_done(&rows);
    TRY(st);
    return sort_array(cx, out_sample->rows.v, out_sample->rows.n, sizeof(SampledRow *), by_number, NULL);
}

void foreign_sample_done(ForeignSample *sample)
{
    for (size_t i = 0; i < sample->rows.n; i++) {
        free_row(sample->rows.budget, sample->rows.v[i]);
    }
    VEC_DONE(&sample->rows);
}

/* ---- TRUNCATE ---- */

static int by_server(const void *a, const void *b, void *unused)
{
    (void)unused;
    const ForeignRelation *x = a, *y = b;
    const uint64_t left = (uint64_t)x->server.oid << 32 | x->rel->oid,
                   right = (uint64_t)y->server.oid << 32 | y->rel->oid;
    return (left > right) - (left < right);
}

Status foreign_truncate(Ddl *d, const CatRelation *const *tables, size_t n, const AstTruncateStmt *statement)
{
    Ctx *cx = d->cx;
    size_t n_foreign = 0;
    for (size_t i = 0; i < n; i++) {
        n_foreign += cat_is_foreign(tables[i]);
    }
    ForeignRelation *relations = ARENA_ARRAY(cx->arena, ForeignRelation, n_foreign + 1);
    if (relations == NULL) {
        return ctx_nomem(cx, n_foreign * sizeof *relations);
    }
    for (size_t i = 0, at = 0; i < n; i++) {
        if (!cat_is_foreign(tables[i])) {
            continue;
        }
        TRY(foreign_tables_check_allowed(d->s));
        TRY(foreign_tables_describe(cx, cx->arena, tables[i], 0, &relations[at]));
        if (relations[at++].wrapper->truncate == NULL) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot truncate foreign table \"%s\"", tables[i]->name);
        }
    }
    TRY(sort_array(cx, relations, n_foreign, sizeof *relations, by_server, NULL));
    for (size_t first = 0, end = 0; first < n_foreign; first = end) {
        while (end < n_foreign && relations[end].server.oid == relations[first].server.oid) {
            end++;
        }
        TRY(relations[first].wrapper->truncate(cx, relations + first, end - first,
                                               statement->behavior == AST_DROP_CASCADE, statement->restart_identity));
    }
    return ST_OK;
}
