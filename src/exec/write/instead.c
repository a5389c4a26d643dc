/*
 * exec/write/instead.c: INSERT, UPDATE and DELETE of a view with INSTEAD OF triggers.
 *
 * Nothing is written here. Each row of the child becomes OLD and NEW for the triggers; a row for which they do not return
 * NULL is counted, checked against the CHECK OPTION of the views above, and shown to RETURNING. COPY counts all rows, as PostgreSQL's does.
 */
#include "base/try.h"
#include "exec/write/batch.h"

enum { STRINGS_BYTES = 1024 };

typedef struct Instead {
    Writer writer; /* for errors */
    OpExprs values, checks, returning;
    uint32_t n_old; /* entries of plan->set that are the old row */
    bool *updated;
    HeapValue *old_row, *new_row;
    Arena strings; /* of what the triggers return */
    Chunk *row;    /* the view's columns, with memory of their own, then a view of the child's */
    Chunk *out;
    const Chunk *in;
    uint32_t at;
    uint16_t number; /* of the row at hand in the child's chunk */
    bool begun;
    bool is_copy;
} Instead;

static STATUS open_row(Op *op, Instead *s)
{
    const CatRelation *rel = s->writer.rel;
    const Physical *child = op->node->left;
    const uint32_t n = rel->n_columns + child->n_columns;
    ValueType *types = ARENA_ARRAY(&op->exec->arena, ValueType, n + 1);
    if (types == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    for (uint32_t i = 0; i < n; i++) {
        types[i] = i < rel->n_columns ? rel->columns[i].value_type : child->types[i - rel->n_columns];
    }
    TRY(op_new_view(op, types, n, &s->row));
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        if (!vec_init(&s->row->columns[i], (PhysType)types[i].phys, op->capacity, &op->exec->arena)) {
            return ctx_nomem(op->exec->cx, op->capacity * sizeof(uint64_t));
        }
    }
    return ST_OK;
}

/* Rows from outside are those of COPY, or else sets of parameters. */
static bool is_copy(const Op *op)
{
    const Physical *source = op->node;
    while (source->left != NULL) {
        source = source->left;
    }
    return source->kind == PHYSICAL_INPUT && op->exec->plan->statement->n_params == 0;
}

static Status instead_open(Op *op)
{
    Instead *s = op->state;
    Exec *e = op->exec;
    const PhysicalModify *plan = &op->node->u.modify;
    const CatRelation *rel = plan->relation;
    ASSERT(e->env->triggers != NULL && plan->conflict == NULL && plan->system.n == 0);
    op->capacity = op->child[0]->capacity;
    s->is_copy = is_copy(op);
    arena_init(&s->strings, &e->budget, STRINGS_BYTES);
    TRY(write_open(&s->writer, e->env, &e->budget, &e->arena, rel));
    s->n_old = plan->kind == LOGICAL_INSERT ? 0 : rel->n_columns;
    s->updated = ARENA_ARRAY(&e->arena, bool, rel->n_columns + 1u);
    if (s->updated == NULL) {
        return ctx_nomem(e->cx, rel->n_columns);
    }
    for (uint32_t i = s->n_old; i < plan->n_set; i++) {
        s->updated[plan->set[i].attribute - 1] = true;
    }
    TRY(write_rows(&s->writer, &e->arena, 1, &s->old_row));
    TRY(write_rows(&s->writer, &e->arena, 1, &s->new_row));
    TRY(op_exprs_open(op, &plan->values, op->capacity, &s->values));
    TRY(op_exprs_open(op, &plan->checks, op->capacity, &s->checks));
    TRY(op_exprs_open(op, &plan->returning, op->capacity, &s->returning));
    TRY(open_row(op, s));
    return op_new_view(op, op->node->types, op->node->n_columns, &s->out);
}

static void instead_end(Op *op)
{
    Instead *s = op->state;
    op_exprs_end(&s->values);
    op_exprs_end(&s->checks);
    op_exprs_end(&s->returning);
    for (uint32_t i = 0; s->row != NULL && i < s->writer.rel->n_columns; i++) {
        vec_done(&s->row->columns[i]);
    }
    write_done(&s->writer);
    arena_done(&s->strings);
}

/* new_row is the old row with what the statement sets; for DELETE that is nothing. */
static STATUS make_rows(const PhysicalModify *plan, Instead *s)
{
    const CatRelation *rel = plan->relation;
    TRY(op_exprs_eval(&s->values, s->in, &s->number, 1));
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        s->new_row[a] = heap_null();
    }
    for (uint32_t i = 0; i < plan->n_set; i++) {
        const uint32_t a = (uint32_t)plan->set[i].attribute - 1;
        s->new_row[a] = heap_value_of(s->values.values[plan->set[i].value], s->number, &rel->columns[a].value_type);
        if (i < s->n_old) {
            s->old_row[a] = s->new_row[a];
        }
    }
    return ST_OK;
}

static void show_row(Instead *s)
{
    const uint32_t n = s->writer.rel->n_columns;
    s->row->count = s->in->count;
    for (uint32_t i = 0; i < s->row->ncolumns; i++) {
        if (i < n) {
            heap_value_show(&s->row->columns[i], s->number, &s->new_row[i]);
        } else {
            vec_ref(&s->row->columns[i], &s->in->columns[i - n]);
        }
    }
}

static STATUS check_row(const PhysicalModify *plan, Instead *s)
{
    TRY(plan->checks.n > 0 ? op_exprs_eval(&s->checks, s->row, &s->number, 1) : ST_OK);
    for (uint32_t k = 0; k < plan->checks.n; k++) {
        const Vector *v = s->checks.values[k];
        if (!vec_is_null(v, s->number) && *(const uint8_t *)vec_at(v, s->number) == 0) {
            return write_check_error(&s->writer, plan->check_names[k], true, s->new_row);
        }
    }
    return ST_OK;
}

static STATUS change_row(Op *op, Instead *s, bool *out_skip)
{
    const PhysicalModify *plan = &op->node->u.modify;
    const ExecTriggers *hooks = op->exec->env->triggers;
    HeapValue *new_row = plan->kind != LOGICAL_DELETE ? s->new_row : NULL;
    const RowChange change = {.rel = plan->relation,
                              .target = plan->relation,
                              .event = trigger_event_of(plan->kind),
                              .updated = plan->kind == LOGICAL_UPDATE ? s->updated : NULL,
                              .old_row = plan->kind != LOGICAL_INSERT ? s->old_row : NULL,
                              .new_row = new_row};
    arena_reset(&s->strings);
    TRY(make_rows(plan, s));
    TRY(hooks->before_row(hooks->arg, &change, &s->strings, new_row, out_skip));
    op->exec->rows_changed += op == op->exec->root && (!*out_skip || s->is_copy);
    if (*out_skip) {
        return ST_OK;
    }
    show_row(s);
    return check_row(plan, s);
}

static STATUS give(Op *op, Instead *s, ExecAnswer *out_answer)
{
    TRY(op_exprs_eval(&s->returning, s->row, &s->number, 1));
    for (uint32_t i = 0; i < s->out->ncolumns; i++) {
        vec_ref(&s->out->columns[i], s->returning.values[i]);
    }
    s->out->count = s->row->count;
    s->out->sel = &s->number;
    s->out->sel_count = 1;
    op->out = s->out;
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

static Status instead_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Instead *s = op->state;
    const PhysicalModify *plan = &op->node->u.modify;
    const bool hooked = write_has_statement_hooks(op->exec->env, plan->relation);
    TRY(hooked && !s->begun ? write_statement_begins(op) : ST_OK);
    s->begun = true;
    if (in != NULL) {
        s->in = in;
        s->at = 0;
    }
    while (s->in != NULL && s->at < chunk_rows(s->in)) {
        bool skip = false;
        s->number = (uint16_t)sel_row(s->in->sel, s->at++);
        TRY(ctx_poll(op->exec->cx));
        TRY(change_row(op, s, &skip));
        if (!skip && plan->returning.n > 0) {
            return give(op, s, out_answer);
        }
    }
    s->in = NULL;
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return hooked && op->ended[0] ? write_statement_ends(op) : ST_OK;
}

const OpClass op_instead = {
    .state_bytes = sizeof(Instead),
    .open = instead_open,
    .step = instead_step,
    .end = instead_end,
};
