/*
 * exec/foreign/scan.c: runs the query of a PHYSICAL_FOREIGN_SCAN through its wrapper.
 *
 * The query begins when the first row is wanted. A hash join above the scan has its keys by then, and they go to the
 * server with the query (exec/runtime/filter.h).
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/foreign/foreign.h"
#include "exec/long_values/computed.h"
#include "exec/runtime/filter.h"

enum { KEY_LISTS_MAX = 4, KEYS_MAX = 100000, KEY_BYTES_MAX = 4 * 1024 * 1024, KEYS_ARENA_BYTES = 1024 };

typedef struct ForeignScan {
    const PhysicalForeign *plan;
    const ForeignWrapper *wrapper;
    ForeignReader *reader; /* NULL until the first row is wanted */
    OpExprs params, domains;
    Chunk *fetched; /* the query's outputs */
    Chunk *made;    /* the node's columns; only those without a value in the query are used */
    Chunk *view;
    bool is_started;
} ForeignScan;

static Status open_domains(Op *op, ForeignScan *s)
{
    const LogicalExprs *outputs = &s->plan->query.outputs;
    bool *is_column = ARENA_ARRAY(op_arena(op), bool, outputs->n + 1);
    if (is_column == NULL) {
        return ctx_nomem(op->exec->cx, outputs->n);
    }
    for (uint32_t i = 0; i < outputs->n; i++) {
        is_column[i] = outputs->v[i]->kind == EXPR_COLUMN;
    }
    return foreign_domains_open(op, s->plan->output_types, is_column, outputs->n, &s->domains);
}

static Status foreign_scan_open(Op *op)
{
    ForeignScan *s = op->state;
    Exec *e = op->exec;
    s->plan = op->node->u.foreign;
    s->wrapper = s->plan->query.relation->wrapper;
    if (e->leaf_capacity != 0) {
        op->capacity = e->leaf_capacity;
    }
    if (s->plan->query.command != FOREIGN_SELECT) {
        TRY(foreign_may_change(e->cx, s->plan->query.relation,
                               s->plan->query.command == FOREIGN_UPDATE ? LOGICAL_UPDATE : LOGICAL_DELETE));
    }
    TRY(op_exprs_open(op, &s->plan->params, 1, &s->params));
    TRY(open_domains(op, s));
    TRY(op_new_chunk(op, s->plan->output_types, s->plan->query.outputs.n, &s->fetched));
    TRY(op_new_view(op, op->node->types, op->node->n_columns, &s->view));
    for (uint32_t i = 0; i < op->node->n_columns && s->made == NULL; i++) {
        if (s->plan->columns[i].value == NULL) {
            TRY(op_new_chunk(op, op->node->types, op->node->n_columns, &s->made));
        }
    }
    return ST_OK;
}

/* ---- starting ---- */

/* Copies the keys of a join's hash table. out->n is 0 if sending them would not pay. */
static Status collect_keys(Op *op, const RuntimeLink *link, Arena *arena, ForeignKeys *out)
{
    const ForeignScan *s = op->state;
    const Tuples *table = link->filter->table;
    const uint32_t column = link->filter->table_column;
    *out = (ForeignKeys){.column = s->plan->columns[link->column].value};
    if (table == NULL || out->column == NULL || (link->first_run_only && link->filter->run > 0) ||
        table->count > KEYS_MAX ||
        (table->count > op_threshold(op, VECTOR_SIZE) && table->count > s->plan->estimate.table_rows)) {
        return ST_OK;
    }
    const TupleColumn *c = &table->columns[column];
    ExprValue *values = ARENA_ARRAY(arena, ExprValue, table->count + 1);
    size_t bytes = 0;
    if (values == NULL) {
        return ctx_nomem(op->exec->cx, table->count * sizeof *values);
    }
    for (uint32_t i = 0; i < table->count; i++) {
        const char *tuple = tuple_at(table, i);
        if (!tuple_is_null(table, column, tuple)) {
            memcpy(&values[out->n], tuple + c->at, phys_bytes((PhysType)c->type.phys));
            bytes += c->type.phys == P_STR ? values[out->n].str.len : 0;
            out->n++;
        }
    }
    out->type = c->type;
    out->values = values;
    out->n = bytes <= KEY_BYTES_MAX ? out->n : 0;
    return ST_OK;
}

static Status start_with(Op *op, Arena *arena)
{
    ForeignScan *s = op->state;
    const uint32_t n_params = s->plan->params.n;
    ExprParam *params = ARENA_ARRAY(arena, ExprParam, n_params + 1);
    ForeignKeys keys[KEY_LISTS_MAX];
    ForeignRequest request = {.params = params, .keys = keys};
    if (params == NULL) {
        return ctx_nomem(op->exec->cx, n_params * sizeof *params);
    }
    if (n_params > 0) {
        TRY(op_exprs_eval(&s->params, NULL, NULL, 1));
    }
    for (uint32_t i = 0; i < n_params; i++) {
        const Vector *v = s->params.values[i];
        params[i].is_null = vec_is_null(v, 0);
        memcpy(&params[i].value, vec_at(v, 0), phys_bytes((PhysType)v->phys));
    }
    for (const RuntimeLink *link = op->runtime_links; link != NULL && request.n_keys < KEY_LISTS_MAX;
         link = link->next) {
        TRY(collect_keys(op, link, arena, &keys[request.n_keys]));
        request.n_keys += keys[request.n_keys].n > 0;
    }
    op->stats.runtime_filters = request.n_keys > op->stats.runtime_filters ? request.n_keys : op->stats.runtime_filters;
    return s->wrapper->start(s->reader, &request);
}

/*
 * While a changed local row is rechecked, the tables that are changed, locked or joined give only the row that they gave
 * before. A foreign table cannot do that. One that a subquery only reads runs as usual.
 */
static bool gives_rechecked_row(const Op *op)
{
    const PhysicalForeign *plan = op->node->u.foreign;
    for (const ExecPinned *pin = op->exec->pinned; pin != NULL; pin = pin->next) {
        if (pin->range == plan->range || plan->query.lock != NULL || plan->query.command != FOREIGN_SELECT) {
            return true;
        }
    }
    return false;
}

static Status start(Op *op)
{
    ForeignScan *s = op->state;
    Exec *e = op->exec;
    Arena arena;
    if (gives_rechecked_row(op)) {
        return err_set(e->cx->err, ST_SERIALIZATION_FAILURE, "could not serialize access due to concurrent update");
    }
    if (s->reader == NULL) {
        TRY(s->wrapper->open_reader(e->cx, &s->plan->query, &s->plan->plan, s->plan->output_types, &s->reader));
    }
    s->is_started = true;
    arena_init(&arena, &e->budget, KEYS_ARENA_BYTES);
    const Status st = start_with(op, &arena);
    arena_done(&arena);
    return st;
}

/* ---- rows ---- */

static Status make_addresses(Op *op, const ForeignColumn *column, Vector *out)
{
    const ForeignScan *s = op->state;
    for (uint32_t row = 0; row < s->fetched->count; row++) {
        ForeignAddress address = {0};
        if (column->output != FOREIGN_NO_OUTPUT) {
            const Vector *ctids = &s->fetched->columns[column->output], *tables = ctids + 1;
            if (vec_is_null(ctids, row) || vec_is_null(tables, row)) {
                return err_set(op->exec->cx->err, ST_FDW_ERROR, "a row of foreign table \"%s\" has no ctid",
                               s->plan->query.relation->rel->name);
            }
            address = (ForeignAddress){*(const Oid *)vec_at(tables, row), *(const uint64_t *)vec_at(ctids, row)};
        }
        TRY(foreign_tid_make(op->exec, s->plan->member, address, vec_at(out, row)));
    }
    return ST_OK;
}

/* Apart from tableoid, the system columns that the server does not give are 0. */
static Status make_column(Op *op, const ForeignColumn *column, Vector *out)
{
    const ForeignScan *s = op->state;
    ExprValue value = {.i128 = 0};
    if (column->attribute == ATTRIBUTE_ROW) {
        return make_addresses(op, column, out);
    }
    if (column->attribute == ATTRIBUTE_TABLEOID) {
        value.i32 = (int32_t)s->plan->query.relation->rel->oid;
    }
    return vec_set_constant(out, &value) ? ST_OK : ctx_nomem(op->exec->cx, sizeof value);
}

static Status foreign_scan_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    ForeignScan *s = op->state;
    if (!s->is_started) {
        TRY(start(op));
    }
    chunk_reset(s->fetched);
    TRY(s->wrapper->next(s->reader, s->fetched));
    if (s->fetched->count > 0) {
        TRY(op_exprs_eval(&s->domains, s->fetched, NULL, s->fetched->count));
    }
    *out_answer = s->fetched->count > 0 ? EXEC_OUTPUT : EXEC_DONE;
    op->out = s->view;
    s->view->count = s->fetched->count;
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        const ForeignColumn *column = &s->plan->columns[i];
        if (column->value == NULL) {
            vec_reset(&s->made->columns[i]);
            TRY(make_column(op, column, &s->made->columns[i]));
        }
        vec_ref(&s->view->columns[i],
                column->value != NULL ? &s->fetched->columns[column->output] : &s->made->columns[i]);
        op_note_computed(op, i);
    }
    return ST_OK;
}

uint64_t foreign_scan_rows_changed(const Op *scan)
{
    const ForeignScan *s = scan->state;
    ASSERT(scan->class == &op_foreign_scan && scan->done);
    return s->reader->rows_changed;
}

static Status foreign_scan_restart(Op *op)
{
    ForeignScan *s = op->state;
    s->is_started = false;
    op_exprs_restart(&s->params);
    return ST_OK;
}

static void foreign_scan_end(Op *op)
{
    ForeignScan *s = op->state;
    if (s->reader != NULL) {
        s->wrapper->close_reader(s->reader);
    }
    op_exprs_end(&s->params);
    op_exprs_end(&s->domains);
    op_chunk_done(s->fetched);
    op_chunk_done(s->made);
}

const OpClass op_foreign_scan = {
    .state_bytes = sizeof(ForeignScan),
    .open = foreign_scan_open,
    .step = foreign_scan_step,
    .restart = foreign_scan_restart,
    .end = foreign_scan_end,
};
