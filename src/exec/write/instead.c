/*
 * exec/write/instead.c: INSERT, UPDATE, DELETE and MERGE of a view with INSTEAD OF triggers.
 *
 * Nothing is written here. Each row of the child becomes OLD and NEW for the triggers; a row for which they do not return
 * NULL is counted, checked against the CHECK OPTION of the views above, and shown to RETURNING. COPY counts all rows, as PostgreSQL's does.
 */
#include "base/try.h"
#include "exec/write/modify.h"

enum { STRINGS_BYTES = 1024 };

/* A WHEN clause of MERGE. The other statements have one, without a condition. */
typedef struct Action {
    const PhysicalModify *plan; /* NULL: DO NOTHING */
    bool no_source;
    OpExprs condition, values, checks, returning;
    bool *updated;
} Action;

typedef struct Instead {
    Writer writer; /* for errors */
    Action *actions;
    uint32_t n_actions;
    OpExprs has_source;
    StrView action_name;
    HeapValue *old_row, *new_row;
    Arena strings; /* of what the triggers return */
    Chunk *row;    /* the view's columns, with memory of their own, then a view of the child's, then merge_action() */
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
    types[n] = value_type_of(OID_TEXT);
    TRY(op_new_view(op, types, n + 1, &s->row));
    vec_ref(&s->row->columns[n],
            &(Vector){.phys = P_STR, .kind = VEC_CONSTANT, .capacity = op->capacity, .data = &s->action_name});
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

/* The entries of plan->set that are the old row. */
static uint32_t n_old_values(const PhysicalModify *plan)
{
    return plan->kind == LOGICAL_INSERT ? 0 : plan->relation->n_columns;
}

static STATUS open_action(Op *op, const PhysicalModify *plan, Action *out)
{
    ASSERT(plan->conflict == NULL && plan->system.n <= (op->node->kind == PHYSICAL_MERGE_INTO));
    out->plan = plan;
    out->updated = ARENA_ARRAY(&op->exec->arena, bool, plan->relation->n_columns + 1u);
    if (out->updated == NULL) {
        return ctx_nomem(op->exec->cx, plan->relation->n_columns);
    }
    for (uint32_t i = n_old_values(plan); i < plan->n_set; i++) {
        out->updated[plan->set[i].attribute - 1] = true;
    }
    TRY(op_exprs_open(op, &plan->values, op->capacity, &out->values));
    TRY(op_exprs_open(op, &plan->checks, op->capacity, &out->checks));
    return op_exprs_open(op, &plan->returning, op->capacity, &out->returning);
}

static STATUS open_whens(Op *op, const PhysicalMergeInto *merge, Instead *s)
{
    for (uint32_t i = 0; i < merge->n_whens; i++) {
        const PhysicalWhen *w = &merge->whens[i];
        s->actions[i].no_source = w->no_source;
        TRY(op_exprs_open(op, &w->condition, op->capacity, &s->actions[i].condition));
        TRY(w->action != NULL ? open_action(op, w->action, &s->actions[i]) : ST_OK);
    }
    return op_exprs_open(op, &merge->has_source, op->capacity, &s->has_source);
}

static Status instead_open(Op *op)
{
    Instead *s = op->state;
    Exec *e = op->exec;
    const PhysicalMergeInto *merge = op->node->kind == PHYSICAL_MERGE_INTO ? &op->node->u.merge_into : NULL;
    ASSERT(e->env->triggers != NULL);
    op->capacity = op->child[0]->capacity;
    s->is_copy = merge == NULL && is_copy(op);
    arena_init(&s->strings, &e->budget, STRINGS_BYTES);
    TRY(write_open(&s->writer, e->env, &e->budget, &e->arena,
                   merge != NULL ? merge->relation : op->node->u.modify.relation));
    s->n_actions = merge != NULL ? merge->n_whens : 1;
    s->actions = ARENA_ARRAY(&e->arena, Action, s->n_actions);
    if (s->actions == NULL) {
        return ctx_nomem(e->cx, s->n_actions * sizeof *s->actions);
    }
    TRY(write_rows(&s->writer, &e->arena, 1, &s->old_row));
    TRY(write_rows(&s->writer, &e->arena, 1, &s->new_row));
    TRY(merge != NULL ? open_whens(op, merge, s) : open_action(op, &op->node->u.modify, s->actions));
    TRY(open_row(op, s));
    return op_new_view(op, op->node->types, op->node->n_columns, &s->out);
}

static void instead_end(Op *op)
{
    Instead *s = op->state;
    for (uint32_t i = 0; s->actions != NULL && i < s->n_actions; i++) {
        op_exprs_end(&s->actions[i].condition);
        op_exprs_end(&s->actions[i].values);
        op_exprs_end(&s->actions[i].checks);
        op_exprs_end(&s->actions[i].returning);
    }
    op_exprs_end(&s->has_source);
    for (uint32_t i = 0; s->row != NULL && i < s->writer.rel->n_columns; i++) {
        vec_done(&s->row->columns[i]);
    }
    write_done(&s->writer);
    arena_done(&s->strings);
}

/* For the row at hand. No condition is true. */
static STATUS holds(const Instead *s, const OpExprs *condition, bool *out_holds)
{
    uint16_t kept = 0;
    uint32_t n = 1;
    TRY(condition->state != NULL ? expr_filter(condition->state, s->in, &s->number, 1, &kept, &n) : ST_OK);
    *out_holds = n == 1;
    return ST_OK;
}

/* NULL: nothing is done with the row at hand. */
static STATUS choose_action(const Instead *s, Action **out_action)
{
    bool has_source = true, is_taken = false;
    *out_action = NULL;
    TRY(holds(s, &s->has_source, &has_source));
    for (Action *action = s->actions; !is_taken && action < s->actions + s->n_actions; action++) {
        TRY(action->no_source != has_source ? holds(s, &action->condition, &is_taken) : ST_OK);
        *out_action = is_taken && action->plan != NULL ? action : NULL;
    }
    return ST_OK;
}

/* Computes the old and the new row. The new one is the old one with what the statement sets, for DELETE nothing. */
static STATUS make_rows(Action *action, Instead *s)
{
    const PhysicalModify *plan = action->plan;
    const CatRelation *rel = plan->relation;
    TRY(op_exprs_eval(&action->values, s->in, &s->number, 1));
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        s->new_row[a] = heap_null();
    }
    for (uint32_t i = 0; i < plan->n_set; i++) {
        const uint32_t a = (uint32_t)plan->set[i].attribute - 1;
        s->new_row[a] =
            heap_value_of(action->values.values[plan->set[i].value], s->number, &rel->columns[a].value_type);
        if (i < n_old_values(plan)) {
            s->old_row[a] = s->new_row[a];
        }
    }
    return ST_OK;
}

static void show_row(Instead *s)
{
    const uint32_t n = s->writer.rel->n_columns;
    s->row->count = s->in->count;
    for (uint32_t i = 0; i + 1 < s->row->ncolumns; i++) {
        if (i < n) {
            heap_value_show(&s->row->columns[i], s->number, &s->new_row[i]);
        } else {
            vec_ref(&s->row->columns[i], &s->in->columns[i - n]);
        }
    }
}

static STATUS check_row(Action *action, Instead *s)
{
    const PhysicalModify *plan = action->plan;
    for (uint32_t k = 0; k < plan->checks.n; k++) {
        TRY(op_exprs_eval_one(&action->checks, k, s->row, &s->number, 1));
        const Vector *v = action->checks.values[k];
        if (!vec_is_null(v, s->number) && *(const uint8_t *)vec_at(v, s->number) == 0) {
            return write_check_error(&s->writer, plan->check_names[k], true, s->new_row);
        }
    }
    return ST_OK;
}

static STATUS change_row(Op *op, Instead *s, Action *action, bool *out_skip)
{
    const PhysicalModify *plan = action->plan;
    const ExecTriggers *hooks = op->exec->env->triggers;
    HeapValue *new_row = plan->kind != LOGICAL_DELETE ? s->new_row : NULL;
    const RowChange change = {.rel = plan->relation,
                              .target = plan->relation,
                              .event = trigger_event_of(plan->kind),
                              .updated = plan->kind == LOGICAL_UPDATE ? action->updated : NULL,
                              .old_row = plan->kind != LOGICAL_INSERT ? s->old_row : NULL,
                              .new_row = new_row};
    *out_skip = false;
    arena_reset(&s->strings);
    TRY(make_rows(action, s));
    TRY(hooks->before_row(hooks->arg, &change, &s->strings, new_row, out_skip));
    op->exec->rows_changed += op == op->exec->root && (!*out_skip || s->is_copy);
    if (*out_skip) {
        return ST_OK;
    }
    op->stats.merged[plan->kind]++;
    show_row(s);
    return check_row(action, s);
}

static STATUS give(Op *op, Instead *s, Action *action, ExecAnswer *out_answer)
{
    const LogicalModifyKind kind = action->plan->kind;
    const char *name = kind == LOGICAL_INSERT ? "INSERT" : kind == LOGICAL_UPDATE ? "UPDATE" : "DELETE";
    s->action_name = strview_make(name, (uint32_t)strlen(name));
    TRY(op_exprs_eval(&action->returning, s->row, &s->number, 1));
    for (uint32_t i = 0; i < s->out->ncolumns; i++) {
        vec_ref(&s->out->columns[i], action->returning.values[i]);
    }
    s->out->count = s->row->count;
    s->out->sel = &s->number;
    s->out->sel_count = 1;
    op->out = s->out;
    *out_answer = EXEC_OUTPUT;
    return ST_OK;
}

/* Fires the INSTEAD OF triggers for the input rows one by one, and outputs each RETURNING row as it comes. */
static Status instead_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Instead *s = op->state;
    const bool hooked = write_has_statement_hooks(op->exec->env, s->writer.rel);
    TRY(hooked && !s->begun ? write_statement_begins(op) : ST_OK);
    s->begun = true;
    if (in != NULL) {
        s->in = in;
        s->at = 0;
    }
    while (s->in != NULL && s->at < chunk_rows(s->in)) {
        Action *action = NULL;
        bool skip = true;
        s->number = (uint16_t)sel_row(s->in->sel, s->at++);
        TRY(ctx_poll(op->exec->cx));
        TRY(choose_action(s, &action));
        TRY(action != NULL ? change_row(op, s, action, &skip) : ST_OK);
        if (!skip && action->plan->returning.n > 0) {
            return give(op, s, action, out_answer);
        }
    }
    s->in = NULL;
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return hooked && op->ended[0] ? write_statement_ends(op) : ST_OK;
}

uint64_t instead_row_fed(const Op *op)
{
    const Instead *s = op->state;
    return s->in != NULL ? s->number : UINT64_MAX;
}

const OpClass op_instead = {
    .state_bytes = sizeof(Instead),
    .open = instead_open,
    .step = instead_step,
    .end = instead_end,
};
