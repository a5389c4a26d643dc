/*
 * exec/set_operation.c: INTERSECT and EXCEPT, with and without ALL.
 *
 * Each different left row is a group with two counts: how often it came from the left and from the right side. In the end a group is
 * given out as often as the operation says. NULL equals NULL.
 *
 * Left rows that find no room are written to files by hash, and then the right rows that are not found as well: these parts are worked
 * off afterwards, as the inputs were.
 */
#include "base/testing/code_paths.h"
#include "exec/collect.h"
#include "exec/parallel/shared_counts.h"

typedef struct SetState {
    Budget budget;
    Groups groups;
    Spread spread; /* both sides: hash, columns */
    const Vector **row;
    uint64_t *hashes;
    uint32_t *group;
    uint16_t *sel;
    uint32_t *numbers;
    bool aside;    /* left rows have been put aside in this pass */
    uint32_t at;   /* the group given out next, */
    int64_t given; /* of which so many copies are out */
} SetState;

static Status set_open(Op *op)
{
    SetState *s = op->state;
    const Physical *p = op->node;
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    budget_init(&s->budget, "set operation", &op->exec->budget, 0, BUDGET_QUANTUM);
    ValueType *types = ARENA_ARRAY(a, ValueType, 1 + p->n_columns);
    s->row = ARENA_ARRAY(a, const Vector *, 1 + p->n_columns);
    s->hashes = SCRATCH(a, uint64_t, n);
    s->group = SCRATCH(a, uint32_t, n);
    s->sel = SCRATCH(a, uint16_t, n);
    s->numbers = SCRATCH(a, uint32_t, n);
    if (types == NULL || s->row == NULL || s->hashes == NULL || s->group == NULL || s->sel == NULL ||
        s->numbers == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
    }
    types[0] = value_type_of(OID_INT8);
    memcpy(types + 1, p->types, p->n_columns * sizeof *types);
    Status st = groups_open(&s->groups, op, &s->budget, p->types, p->n_columns, sizeof(SideCounts));
    return st != ST_OK ? st : spread_open(&s->spread, op, types, 1 + p->n_columns, types, 1 + p->n_columns);
}

/* Rows in s->row. Of the right side only those count that the left one has. */
static STATUS count_rows(Op *op, int side, const uint64_t *hashes, const uint16_t *sel, uint32_t n)
{
    SetState *s = op->state;
    Groups *g = &s->groups;
    uint32_t had = g->tuples.count;
    if (side == 0) {
        groups_limit(g, op->exec->env->work_mem_bytes);
    } else {
        g->max = had;
    }
    Status st = groups_find(g, s->row + 1, hashes, sel, n, s->group);
    if (st != ST_OK) {
        return st;
    }
    for (uint32_t i = had; i < g->tuples.count; i++) {
        *counts_of(g, i) = (SideCounts){0};
    }
    uint32_t others = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        if (s->group[row] == GROUP_NONE) {
            s->sel[others++] = (uint16_t)row;
        } else {
            SideCounts *c = counts_of(g, s->group[row]);
            c->left += side == 0;
            c->right += side == 1;
        }
    }
    s->aside |= side == 0 && others > 0;
    return others > 0 && s->aside ? spread_add(&s->spread, side, s->row, hashes, s->sel, others) : ST_OK;
}

static STATUS add_input(Op *op, int side, const Chunk *in)
{
    SetState *s = op->state;
    uint32_t n = chunk_rows(in);
    Vector hashes = vec_of_i64(s->hashes, op->exec->env->vector_size);
    s->row[0] = &hashes;
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        s->row[1 + i] = &in->columns[i];
    }
    hash_keys(&s->groups.tuples, op->node->n_columns, s->row + 1, in->sel, n, s->hashes);
    return count_rows(op, side, s->hashes, in->sel, n);
}

static STATUS add_part(Op *op, int side, RowStore *rows)
{
    COUNT_PATH(set_operation_spills);
    SetState *s = op->state;
    RowReader reader;
    Status st = rows != NULL ? rows_read_begin(rows, &reader) : ST_OK;
    if (st != ST_OK || rows == NULL) {
        return st;
    }
    for (Chunk *in = NULL; (st = rows_read(&reader, &in)) == ST_OK && in != NULL;) {
        for (uint32_t i = 0; i < in->ncolumns; i++) {
            s->row[i] = &in->columns[i];
        }
        st = count_rows(op, side, in->columns[0].data, NULL, in->count);
        if (st != ST_OK) {
            break;
        }
    }
    rows_read_end(&reader);
    return st;
}

/* How often the row is in the result. */
static int64_t copies(LogicalSetKind kind, const SideCounts *c)
{
    switch (kind) {
    case LOGICAL_INTERSECT: return c->left > 0 && c->right > 0;
    case LOGICAL_INTERSECT_ALL: return c->left < c->right ? c->left : c->right;
    case LOGICAL_EXCEPT: return c->left > 0 && c->right == 0;
    case LOGICAL_EXCEPT_ALL: return c->left > c->right ? c->left - c->right : 0;
    default: UNREACHABLE();
    }
}

/* No rows: all groups are out. */
static STATUS give_groups(Op *op)
{
    SetState *s = op->state;
    const Groups *g = &s->groups;
    uint32_t left = g->tuples.count - s->at;
    Status st =
        chunk_room(op, op->node->types, op->node->n_columns, left < op->capacity ? left : op->capacity, &op->out);
    if (st != ST_OK) {
        return st;
    }
    Chunk *out = op->out;
    uint32_t n = 0;
    chunk_reset(out);
    while (s->at < g->tuples.count && n < out->capacity) {
        if (s->given < copies(op->node->u.set_operation.kind, counts_of(g, s->at))) {
            s->numbers[n++] = s->at;
            s->given++;
        } else {
            s->at++;
            s->given = 0;
        }
    }
    for (uint32_t i = 0; i < out->ncolumns && n > 0; i++) {
        tuples_get(&g->tuples, i, s->numbers, n, NULL, &out->columns[i]);
    }
    out->count = n;
    return ST_OK;
}

static STATUS next_part(Op *op, bool *out_found)
{
    SetState *s = op->state;
    Status st = spread_close(&s->spread);
    SpreadPart *part = st == ST_OK ? spread_take(&s->spread) : NULL;
    groups_clear(&s->groups);
    s->at = 0;
    s->aside = false;
    *out_found = part != NULL;
    if (part != NULL) {
        st = add_part(op, 0, part->rows[0]);
        st = st != ST_OK ? st : add_part(op, 1, part->rows[1]);
        spread_part_free(&s->spread, part);
    }
    return st;
}

static Status set_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    if (in != NULL) {
        Status st = add_input(op, op->wants, in);
        if (st != ST_OK) {
            return st;
        }
    }
    if (!op->ended[0] || !op->ended[1]) {
        op->wants = op->ended[0];
        *out_answer = EXEC_INPUT;
        SetState *s = op->state;
        return op->ended[0] && !s->aside ? shared_counts(op, &s->groups) : ST_OK;
    }
    for (bool found = true; found;) {
        Status st = give_groups(op);
        if (st != ST_OK || op->out->count > 0) {
            *out_answer = EXEC_OUTPUT;
            return st;
        }
        st = next_part(op, &found);
        if (st != ST_OK) {
            return st;
        }
    }
    *out_answer = EXEC_DONE;
    return ST_OK;
}

static Status set_restart(Op *op)
{
    SetState *s = op->state;
    groups_clear(&s->groups);
    spread_clear(&s->spread);
    s->aside = false;
    s->at = 0;
    s->given = 0;
    op->wants = 0;
    return ST_OK;
}

static void set_end(Op *op)
{
    SetState *s = op->state;
    if (s->budget.name == NULL) { /* not opened */
        return;
    }
    groups_clear(&s->groups);
    spread_clear(&s->spread);
    if (op->out != NULL) {
        chunk_done(op->out);
    }
    budget_done(&s->budget);
}

const OpClass op_set_operation = {
    .state_bytes = sizeof(SetState),
    .open = set_open,
    .step = set_step,
    .restart = set_restart,
    .end = set_end,
};
