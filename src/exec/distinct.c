/*
 * exec/distinct.c: DISTINCT and DISTINCT ON: the first row of each set of equal keys, in the order they come.
 *
 * While the keys fit into work_mem, new ones are passed on at once. After that rows with keys that are not among those known are
 * written to files by hash, with their numbers in the input; what is left of them, part by part, is sorted by these numbers.
 */
#include "base/testing/code_paths.h"
#include "exec/long_values/computed.h"
#include "exec/sort/sorter.h"

/* Columns of rows that are put aside: hash, number, the child's columns, keys. */
enum { ASIDE_HASH, ASIDE_NUMBER, ASIDE_COLUMNS };

typedef struct DistinctState {
    OpExprs keys;
    Budget budget;
    Groups groups;
    Spread spread;
    Sorter late;        /* first rows among those put aside, by number */
    const Vector **row; /* as they are put aside */
    uint64_t *hashes;
    int64_t *numbers;
    uint32_t *group;
    uint16_t *sel;
    int64_t n_rows; /* seen */
    bool aside;     /* rows have been put aside */
    bool sorted;
    Chunk out;
} DistinctState;

static Status distinct_open(Op *op)
{
    DistinctState *s = op->state;
    const Physical *p = op->node;
    const PhysicalExprs *keys = &p->u.distinct.keys;
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    uint32_t n_aside = ASIDE_COLUMNS + p->n_columns + keys->n;
    budget_init(&s->budget, "distinct", &op->exec->budget, 0, BUDGET_QUANTUM);
    ValueType *types = ARENA_ARRAY(a, ValueType, n_aside);
    SorterKey *by_number = ARENA_NEW(a, SorterKey);
    s->row = ARENA_ARRAY(a, const Vector *, n_aside);
    s->hashes = SCRATCH(a, uint64_t, n);
    s->numbers = SCRATCH(a, int64_t, n);
    s->group = SCRATCH(a, uint32_t, n);
    s->sel = SCRATCH(a, uint16_t, n);
    if (types == NULL || by_number == NULL || s->row == NULL || s->hashes == NULL || s->numbers == NULL ||
        s->group == NULL || s->sel == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
    }
    types[ASIDE_HASH] = types[ASIDE_NUMBER] = value_type_of(OID_INT8);
    memcpy(types + ASIDE_COLUMNS, p->types, p->n_columns * sizeof *types);
    ValueType *key_types = types + ASIDE_COLUMNS + p->n_columns;
    for (uint32_t i = 0; i < keys->n; i++) {
        key_types[i] = keys->exprs[i]->type;
    }
    *by_number = (SorterKey){.type = types[ASIDE_NUMBER], .never_null = true};
    Status st = op_exprs_open(op, keys, op->child[0]->capacity, &s->keys);
    st = st != ST_OK ? st : groups_open(&s->groups, op, &s->budget, key_types, keys->n, 0);
    st = st != ST_OK ? st : spread_open(&s->spread, op, types, n_aside, NULL, 0);
    return st != ST_OK ? st
                       : sorter_open(&s->late, op, types + ASIDE_COLUMNS, p->n_columns, by_number, 1,
                                     op->exec->env->work_mem_bytes);
}

/*
 * Looks up the rows in s->row. Those with new keys are in s->sel then, *out_n many; what the groups have no room for has been put
 * aside. `hashes` NULL: the rows have none yet.
 */
static STATUS find_new(Op *op, const uint64_t *hashes, const uint16_t *sel, uint32_t n, uint32_t *out_n)
{
    DistinctState *s = op->state;
    const Vector *const *keys = s->row + ASIDE_COLUMNS + op->node->n_columns;
    groups_limit(&s->groups, op->exec->env->work_mem_bytes);
    Status st = hashes != NULL ? groups_find(&s->groups, keys, hashes, sel, n, s->group)
                               : groups_find_keys(&s->groups, keys, sel, n, s->hashes, s->group);
    if (st == ST_OK && s->groups.tuples.count == s->groups.max) {
        uint32_t others = 0;
        for (uint32_t i = 0; i < n; i++) {
            uint32_t row = sel_row(sel, i);
            s->sel[others] = (uint16_t)row;
            others += s->group[row] == GROUP_NONE;
        }
        s->aside |= others > 0;
        st =
            others > 0 ? spread_add(&s->spread, 0, s->row, hashes != NULL ? hashes : s->hashes, s->sel, others) : ST_OK;
    }
    *out_n = st == ST_OK ? groups_fresh(&s->groups, sel, n, s->sel) : 0;
    return st;
}

static STATUS add_input(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    DistinctState *s = op->state;
    uint32_t n_columns = op->node->n_columns;
    Vector hashes = vec_of_i64(s->hashes, op->exec->env->vector_size);
    Vector numbers = vec_of_i64(s->numbers, op->exec->env->vector_size);
    Status st = op_exprs_take(&s->keys, op->child[0], &in);
    if (st != ST_OK) {
        return st;
    }
    const uint32_t n = chunk_rows(in);
    s->row[ASIDE_HASH] = &hashes;
    s->row[ASIDE_NUMBER] = &numbers;
    for (uint32_t i = 0; i < n_columns; i++) {
        s->row[ASIDE_COLUMNS + i] = &in->columns[i];
    }
    for (uint32_t i = 0; i < s->keys.exprs->n; i++) {
        s->row[ASIDE_COLUMNS + n_columns + i] = s->keys.values[i];
    }
    for (uint32_t i = 0; i < n; i++) {
        s->numbers[sel_row(in->sel, i)] = s->n_rows++;
    }
    s->out = *in;
    s->out.sel = s->sel;
    st = find_new(op, NULL, in->sel, n, &s->out.sel_count);
    op->out = &s->out;
    *out_answer = s->out.sel_count > 0 ? EXEC_OUTPUT : EXEC_INPUT;
    return st;
}

static STATUS add_part(Op *op, const SpreadPart *part)
{
    COUNT_PATH(distinct_spills);
    DistinctState *s = op->state;
    RowReader reader;
    Status st = rows_read_begin(part->rows[0], &reader);
    if (st != ST_OK) {
        return st;
    }
    for (Chunk *in = NULL; (st = rows_read(&reader, &in)) == ST_OK && in != NULL;) {
        uint32_t n;
        for (uint32_t i = 0; i < in->ncolumns; i++) {
            s->row[i] = &in->columns[i];
        }
        st = find_new(op, in->columns[ASIDE_HASH].data, NULL, in->count, &n);
        st =
            st != ST_OK || n == 0 ? st : sorter_add(&s->late, s->row + ASIDE_COLUMNS, s->row + ASIDE_NUMBER, s->sel, n);
        if (st != ST_OK) {
            break;
        }
    }
    rows_read_end(&reader);
    return st;
}

/* What was put aside, to `late`. */
static STATUS add_parts(Op *op)
{
    DistinctState *s = op->state;
    Status st = spread_close(&s->spread);
    for (SpreadPart *part; st == ST_OK && (part = spread_take(&s->spread)) != NULL;) {
        groups_clear(&s->groups);
        st = add_part(op, part);
        spread_part_free(&s->spread, part);
        st = st != ST_OK ? st : spread_close(&s->spread);
    }
    groups_clear(&s->groups);
    s->sorted = true;
    return st != ST_OK ? st : sorter_finish(&s->late);
}

static Status distinct_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    DistinctState *s = op->state;
    if (in != NULL) {
        return add_input(op, in, out_answer);
    }
    if (!op->ended[0]) {
        *out_answer = EXEC_INPUT;
        return ST_OK;
    }
    *out_answer = EXEC_DONE;
    Status st = s->aside && !s->sorted ? add_parts(op) : ST_OK;
    if (st == ST_OK && s->sorted) {
        st = sorter_read(&s->late, &op->out);
        *out_answer = op->out != NULL ? EXEC_OUTPUT : EXEC_DONE;
    }
    return st;
}

/* Keeps the rows whose keys this worker has not met, and those that its table has no room for. */
static Status distinct_narrow(Op *copy, const Op *leader, Chunk *io)
{
    COUNT_PATH(parallel_distinct_narrows);
    (void)leader;
    DistinctState *s = copy->state;
    const uint32_t n = chunk_rows(io);
    groups_limit(&s->groups, copy->exec->env->work_mem_bytes);
    Status st = op_exprs_eval(&s->keys, io, io->sel, n);
    st = st != ST_OK ? st : groups_find_keys(&s->groups, s->keys.values, io->sel, n, s->hashes, s->group);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const uint32_t row = sel_row(io->sel, i);
        s->sel[kept] = (uint16_t)row;
        kept += s->group[row] == GROUP_NONE || (s->groups.fresh[row / 64] >> (row % 64) & 1);
    }
    io->sel = s->sel;
    io->sel_count = kept;
    return st;
}

static Status distinct_restart(Op *op)
{
    DistinctState *s = op->state;
    groups_clear(&s->groups);
    spread_clear(&s->spread);
    sorter_clear(&s->late);
    op_exprs_restart(&s->keys);
    s->n_rows = 0;
    s->aside = s->sorted = false;
    return ST_OK;
}

static void distinct_end(Op *op)
{
    DistinctState *s = op->state;
    if (s->budget.name == NULL) { /* not opened */
        return;
    }
    groups_clear(&s->groups);
    spread_clear(&s->spread);
    sorter_end(&s->late);
    op_exprs_end(&s->keys);
    budget_done(&s->budget);
}

const OpClass op_distinct = {
    .state_bytes = sizeof(DistinctState),
    .open = distinct_open,
    .step = distinct_step,
    .restart = distinct_restart,
    .renew = op_renew_by_restart,
    .narrow = distinct_narrow,
    .end = distinct_end,
};
