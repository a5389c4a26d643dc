/*
 * exec/sort/sort.c: ORDER BY; with a limit above, only as many rows as that may let through.
 *
 * An incremental sort gets its rows in the order of the first keys. It sorts and gives out what it has whenever those keys change, so a limit
 * above ends its input early. Rows behind the change wait in the input chunk, which stays valid until the next one is asked for (Z1).
 *
 * A *page sort* has all of its keys presorted, but only approximately (plan/build_nearest.c). Its two batches are the rows that the OFFSET
 * skips and the rows of the LIMIT, so no row moves to another page.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/long_values/computed.h"
#include "exec/runtime/filter.h"
#include "exec/sort/partition_top.h"
#include "exec/sort/sorter.h"

enum { BATCH_ROWS = 32 }; /* an incremental sort takes several small groups together */

typedef struct SortState {
    OpExprs keys;
    OpExprs top;
    Sorter sorter;
    TopBound bound;
    PartitionTop *ranks; /* NULL = all rows are wanted */
    const Vector **columns;
    bool finished;
    /* Incremental: */
    bool is_approximate; /* as PhysicalOrder has it */
    KeyChanges changes;
    uint8_t *marks;
    uint16_t *sel;
    const Chunk *waiting; /* its rows from `cut` on belong to the next batch; NULL: none do */
    uint32_t cut;
    uint64_t collected; /* rows of this batch */
    bool is_paged;
    uint64_t batch_rows; /* of a page sort: what `collected` is to reach */
} SortState;

static STATUS open_incremental(Op *op)
{
    SortState *s = op->state;
    const PhysicalSort *sort = &op->node->u.sort;
    Arena *a = op_arena(op);
    ValueType *types = ARENA_ARRAY(a, ValueType, sort->n_presorted);
    s->is_approximate = op->node->order.is_approximate;
    s->is_paged = sort->n_presorted == sort->keys.n;
    s->marks = SCRATCH(a, uint8_t, op->capacity);
    s->sel = SCRATCH(a, uint16_t, op->capacity);
    if (types == NULL || s->marks == NULL || s->sel == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *s->sel);
    }
    for (uint32_t i = 0; i < sort->n_presorted; i++) {
        types[i] = sort->keys.exprs[i]->type;
    }
    return changes_open(&s->changes, op, types, sort->n_presorted, sort->n_presorted);
}

static Status sort_open(Op *op)
{
    SortState *s = op->state;
    const Physical *p = op->node;
    const PhysicalSort *sort = &p->u.sort;
    Arena *a = op_arena(op);
    SorterKey *keys = ARENA_ARRAY(a, SorterKey, sort->keys.n);
    s->columns = ARENA_ARRAY(a, const Vector *, p->n_columns);
    if (keys == NULL || s->columns == NULL) {
        return ctx_nomem(op->exec->cx, sort->keys.n * sizeof *keys);
    }
    for (uint32_t i = 0; i < sort->keys.n; i++) {
        keys[i] = (SorterKey){
            .type = sort->keys.exprs[i]->type,
            .descending = sort->order[i].descending,
            .nulls_first = sort->order[i].nulls_first,
        };
    }
    Status st = op_exprs_open(op, &sort->keys, op->child[0]->capacity, &s->keys);
    st = st != ST_OK ? st : op_exprs_open(op, &sort->top, 1, &s->top);
    st = st != ST_OK ? st : top_bound_open(&s->bound, op);
    st = st != ST_OK ? st : partition_top_open(op, keys, &s->ranks);
    st = st != ST_OK || sort->n_presorted == 0 ? st : open_incremental(op);
    return st != ST_OK
               ? st
               : sorter_open(&s->sorter, op, p->types, p->n_columns, keys, sort->keys.n, op->exec->env->work_mem_bytes);
}

/* Limit and offset; the LIMIT above answers for values that make no sense. */
static STATUS find_top(Op *op, uint64_t *out_top)
{
    SortState *s = op->state;
    uint64_t sum = 0, offset = 0;
    for (uint32_t i = 0; i < op->node->u.sort.top.n; i++) {
        ExprValue v;
        bool is_null;
        Status st = op_exprs_value(&s->top, i, &v, &is_null);
        if (st != ST_OK) {
            return st;
        }
        if (!is_null && v.i64 > 0) {
            sum += (uint64_t)v.i64;
            offset = i == 1 ? (uint64_t)v.i64 : 0;
        } else if (is_null && i == 0) { /* LIMIT NULL: all rows */
            sum = UINT64_MAX / 2;
        }
    }
    *out_top = op->node->u.sort.top.n == 0 || sum >= UINT64_MAX / 2 ? UINT64_MAX : sum;
    s->batch_rows = offset > 0 ? offset : *out_top;
    return ST_OK;
}

/* Selected rows first..end of a chunk whose keys have been evaluated. */
static STATUS add_rows(SortState *s, const Chunk *in, uint32_t first, uint32_t end)
{
    const uint16_t *sel = first > 0 ? s->sel : in->sel;
    for (uint32_t i = first; first > 0 && i < end; i++) {
        s->sel[i - first] = (uint16_t)sel_row(in->sel, i);
    }
    s->collected += end - first;
    return first < end ? sorter_add(&s->sorter, s->columns, s->keys.values, sel, end - first) : ST_OK;
}

/* Rows of an approximate order are sorted group by group, so that no limit has a say in where a late one comes. */
static void cut_at_next_change(SortState *s, const Chunk *in, uint32_t from)
{
    for (s->cut = from; s->cut < chunk_rows(in) && s->marks[sel_row(in->sel, s->cut)] == 0;) {
        s->cut++;
    }
    s->waiting = s->cut < chunk_rows(in) ? in : NULL;
}

static void cut_at_batch_rows(SortState *s, const Chunk *in, uint32_t from)
{
    const uint64_t n_missing = s->batch_rows - s->collected;
    s->waiting = n_missing <= chunk_rows(in) - from ? in : NULL;
    s->cut = s->waiting != NULL ? from + (uint32_t)n_missing : 0;
}

/* Ends the batch at the chunk's last change of the presorted keys, if it is long enough then. */
static STATUS find_cut(SortState *s, const Chunk *in)
{
    const uint64_t enough = s->sorter.top < BATCH_ROWS ? s->sorter.top : BATCH_ROWS;
    if (s->is_paged) {
        cut_at_batch_rows(s, in, 0);
        return ST_OK;
    }
    TRY(changes_mark(&s->changes, s->keys.values, in->sel, chunk_rows(in), s->marks));
    if (s->is_approximate) {
        cut_at_next_change(s, in, s->collected == 0);
        return ST_OK;
    }
    for (uint32_t at = chunk_rows(in); at-- > 0 && s->collected + at >= enough;) {
        if (s->marks[sel_row(in->sel, at)] != 0) {
            s->waiting = in;
            s->cut = at;
            break;
        }
    }
    return ST_OK;
}

static STATUS sort_add(Op *op, const Chunk *in)
{
    SortState *s = op->state;
    TRY(op_exprs_take(&s->keys, op->child[0], &in));
    top_bound_add(&s->bound, s->sorter.top, s->keys.values, in);
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        s->columns[i] = &in->columns[i];
    }
    if (s->ranks != NULL) {
        Chunk narrowed = *in;
        TRY(partition_top_narrow(s->ranks, s->keys.values, &narrowed));
        return add_rows(s, &narrowed, 0, chunk_rows(&narrowed));
    }
    TRY(op->node->u.sort.n_presorted > 0 ? find_cut(s, in) : ST_OK);
    return add_rows(s, in, 0, s->waiting != NULL ? s->cut : chunk_rows(in));
}

static STATUS next_batch(SortState *s)
{
    COUNT_PATH(sort_incremental);
    const Chunk *in = s->waiting;
    s->sorter.top -= s->sorter.top != UINT64_MAX ? s->sorter.given : 0;
    sorter_clear(&s->sorter);
    s->waiting = NULL;
    s->collected = 0;
    const uint32_t first = s->cut;
    if (s->is_paged) {
        s->batch_rows = s->sorter.top;
        cut_at_batch_rows(s, in, first);
    } else if (s->is_approximate) {
        cut_at_next_change(s, in, first + 1);
    }
    TRY(add_rows(s, in, first, s->waiting != NULL ? s->cut : chunk_rows(in)));
    s->finished = s->waiting != NULL;
    return s->finished ? sorter_finish(&s->sorter) : ST_OK;
}

static Status sort_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    SortState *s = op->state;
    *out_answer = EXEC_INPUT;
    if (op->node->u.sort.n_presorted > 0) {
        op->child[0]->wanted = op->wanted == UINT32_MAX && !s->is_paged ? UINT32_MAX : BATCH_ROWS;
    }
    if (!s->finished) {
        TRY(in != NULL ? sort_add(op, in) : !op->ended[0] ? find_top(op, &s->sorter.top) : ST_OK);
        if (s->waiting == NULL && !op->ended[0]) {
            return ST_OK;
        }
        s->finished = true;
        partition_top_clear(s->ranks);
        TRY(sorter_finish(&s->sorter));
    }
    TRY(sorter_read(&s->sorter, &op->out));
    if (op->out == NULL && s->waiting != NULL && s->sorter.given < s->sorter.top) {
        TRY(next_batch(s));
        if (!s->finished) {
            return ST_OK;
        }
        TRY(sorter_read(&s->sorter, &op->out));
    }
    *out_answer = op->out != NULL ? EXEC_OUTPUT : EXEC_DONE;
    return ST_OK;
}

static Status sort_narrow(Op *copy, const Op *leader, Chunk *io)
{
    COUNT_PATH(parallel_sort_narrows);
    SortState *s = copy->state;
    const Sorter *bounded = &((const SortState *)leader->state)->sorter;
    if (s->ranks != NULL) {
        TRY(op_exprs_eval(&s->keys, io, io->sel, chunk_rows(io)));
        return partition_top_narrow(s->ranks, s->keys.values, io);
    }
    if (!bounded->has_bound) {
        return ST_OK;
    }
    io->sel_count = chunk_rows(io);
    TRY(op_exprs_eval(&s->keys, io, io->sel, io->sel_count));
    TRY(sorter_within_bound(&s->sorter, bounded, s->keys.values, io->sel, &io->sel_count));
    io->sel = s->sorter.sel;
    return ST_OK;
}

static Status sort_restart(Op *op)
{
    SortState *s = op->state;
    sorter_clear(&s->sorter);
    top_bound_clear(&s->bound);
    partition_top_clear(s->ranks);
    op_exprs_restart(&s->keys);
    op_exprs_restart(&s->top);
    changes_restart(&s->changes);
    s->waiting = NULL;
    s->collected = 0;
    s->finished = false;
    return ST_OK;
}

static void sort_end(Op *op)
{
    SortState *s = op->state;
    sorter_end(&s->sorter);
    top_bound_clear(&s->bound);
    partition_top_end(s->ranks);
    op_exprs_end(&s->keys);
    op_exprs_end(&s->top);
    changes_end(&s->changes);
}

const OpClass op_sort = {
    .state_bytes = sizeof(SortState),
    .open = sort_open,
    .step = sort_step,
    .restart = sort_restart,
    .renew = op_renew_by_restart,
    .narrow = sort_narrow,
    .end = sort_end,
};
