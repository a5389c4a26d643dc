/*
 * exec/window/window_hashed.c: aggregates over whole partitions, without a sort.
 *
 * A *pass* aggregates its rows as GROUP BY would, and keeps them with the numbers of their groups. It then gives them out beside their
 * groups' results. Rows whose groups do not fit into work_mem are spread over files by their hash, and each file gets a pass of its own.
 */
#include "exec/window/window_hashed.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/collect.h"
#include "exec/long_values/computed.h"

enum { ARENA_CHUNK_BYTES = 4096 };

/* A *wide* row has the window's inputs, then the child's columns that are passed on. A kept row has the latter, then its group if there are several. */
typedef struct HashedWindow {
    const PhysicalWindow *node;
    OpExprs inputs;
    uint32_t n_passed;
    const Vector **columns; /* of a wide row, and then its group */
    uint32_t *state_at;     /* of each call, in a group's tail */
    Budget budget;          /* of the groups */
    Groups groups;
    Arena states, scratch;
    Tuples results; /* by group */
    RowStore *kept;
    RowReader reader;
    bool is_giving;
    Spread spread;
    Chunk *values; /* of the calls */
    const Vector **value_columns;
    /* As long as a vector: */
    uint64_t *hashes;
    uint32_t *group;
    Vector group_column;
    uint16_t *inside, *outside;
} HashedWindow;

static bool is_passed(const Physical *p, uint32_t column)
{
    return p->u.window.output[column] < p->left->n_columns;
}

/* ---- life ---- */

/* Opens the hash table, the row stores and the spill partitions, and fills in the column types `wide` and `results`. */
static Status open_stores(Op *op, HashedWindow *s, ValueType *wide, ValueType *results)
{
    const PhysicalWindow *w = s->node;
    ValueType *kept = wide + w->inputs.n;
    uint32_t tail_bytes = 0;
    for (uint32_t i = 0; i < w->inputs.n; i++) {
        wide[i] = w->inputs.exprs[i]->type;
    }
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        kept[s->n_passed] = op->node->types[i];
        s->n_passed += is_passed(op->node, i);
    }
    kept[s->n_passed] = value_type_of(OID_INT4);
    for (uint32_t i = 0; i < w->n_calls; i++) {
        results[i] = w->calls[i].aggregate.result;
        s->state_at[i] = tail_bytes;
        tail_bytes += w->calls[i].aggregate.state_bytes;
    }
    TRY(groups_open(&s->groups, op, &s->budget, wide, w->n_partition, tail_bytes));
    TRY(tuples_open(&s->results, op, &s->budget, results, w->n_calls, false, 0));
    TRY(rows_new(op, kept, s->n_passed + (w->n_partition > 0 || s->n_passed == 0), op->exec->env->work_mem_bytes / 2,
                 &s->kept));
    TRY(spread_open(&s->spread, op, wide, w->inputs.n + s->n_passed, NULL, 0));
    return op_new_chunk(op, results, w->n_calls, &s->values);
}

/* Allocates the operator's buffers and opens its expressions and row stores. */
static Status hashed_open(Op *op)
{
    HashedWindow *s = op->state;
    Arena *a = &op->exec->arena;
    const PhysicalWindow *w = s->node = &op->node->u.window;
    const uint32_t n = op->exec->env->vector_size, width = w->inputs.n + op->node->n_columns + 1;
    budget_init(&s->budget, "window", &op->exec->budget, 0, BUDGET_QUANTUM);
    arena_init(&s->states, &s->budget, ARENA_CHUNK_BYTES);
    arena_init(&s->scratch, &s->budget, ARENA_CHUNK_BYTES);
    ValueType *types = ARENA_ARRAY(a, ValueType, width + w->n_calls);
    s->columns = ARENA_ARRAY(a, const Vector *, width);
    s->value_columns = ARENA_ARRAY(a, const Vector *, w->n_calls);
    s->state_at = ARENA_ARRAY(a, uint32_t, w->n_calls);
    s->hashes = SCRATCH(a, uint64_t, n);
    s->group = SCRATCH(a, uint32_t, n);
    s->inside = SCRATCH(a, uint16_t, n);
    s->outside = SCRATCH(a, uint16_t, n);
    if (types == NULL || s->columns == NULL || s->value_columns == NULL || s->state_at == NULL || s->hashes == NULL ||
        s->group == NULL || s->inside == NULL || s->outside == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
    }
    TRY(op_exprs_open(op, &w->inputs, op->child[0]->capacity, &s->inputs));
    TRY(open_stores(op, s, types, types + width));
    s->group_column = (Vector){.phys = P_I32, .kind = VEC_FLAT, .capacity = n, .data = s->group};
    s->columns[w->inputs.n + s->n_passed] = &s->group_column;
    return op_new_view(op, op->node->types, op->node->n_columns, &op->out);
}

static void forget_pass(HashedWindow *s)
{
    rows_read_end(&s->reader);
    s->reader = (RowReader){0};
    s->is_giving = false;
    if (s->kept != NULL) {
        rows_clear(s->kept);
    }
    groups_clear(&s->groups);
    tuples_clear(&s->results);
    arena_done(&s->states);
    arena_done(&s->scratch);
}

static Status hashed_restart(Op *op)
{
    HashedWindow *s = op->state;
    forget_pass(s);
    spread_clear(&s->spread);
    op_exprs_restart(&s->inputs);
    return ST_OK;
}

static void hashed_end(Op *op)
{
    HashedWindow *s = op->state;
    if (s->node == NULL) {
        return;
    }
    forget_pass(s);
    spread_clear(&s->spread);
    rows_free(s->kept);
    op_exprs_end(&s->inputs);
    if (s->values != NULL) {
        chunk_done(s->values);
    }
    budget_done(&s->budget);
}

/* ---- collecting ---- */

static FnCtx function_ctx(const Op *op, HashedWindow *s)
{
    return (FnCtx){.cx = op->exec->cx, .arena = &s->scratch, .facts = op->exec->env->facts};
}

static char *state_of(const HashedWindow *s, uint32_t call, uint32_t group)
{
    return tuple_at(&s->groups.tuples, group) + s->groups.tuples.tail_at + s->state_at[call];
}

/* Leaves the rows that have a group in s->inside. */
static Status spread_groupless(HashedWindow *s, const uint16_t *sel, uint32_t *io_n)
{
    uint32_t n_inside = 0, n_outside = 0;
    for (uint32_t i = 0; i < *io_n; i++) {
        const uint16_t row = (uint16_t)sel_row(sel, i);
        *(s->group[row] != GROUP_NONE ? &s->inside[n_inside++] : &s->outside[n_outside++]) = row;
    }
    *io_n = n_inside;
    return n_outside > 0 ? spread_add(&s->spread, 0, s->columns, s->hashes, s->outside, n_outside) : ST_OK;
}

/*
 * Adds the selected rows of s->columns to their partitions' aggregates and stores them. Spills rows that get no group.
 */
static Status collect(Op *op, HashedWindow *s, const uint16_t *sel, uint32_t n)
{
    const PhysicalWindow *w = s->node;
    FnCtx fx = function_ctx(op, s);
    groups_limit(&s->groups, op->exec->env->work_mem_bytes / 4); /* their results take as much again */
    TRY(groups_find_keys(&s->groups, s->columns, sel, n, s->hashes, s->group));
    if (s->groups.tuples.count == s->groups.max) {
        TRY(spread_groupless(s, sel, &n));
        sel = s->inside;
    }
    for (uint32_t i = 0; i < w->n_calls && n > 0; i++) {
        TRY(agg_update(&fx, &w->calls[i].aggregate, &s->states, state_of(s, i, 0), s->groups.tuples.stride,
                       w->n_partition > 0 ? s->group : NULL, s->columns + w->calls[i].first_arg, sel, n));
    }
    arena_reset(&s->scratch);
    return n > 0 ? rows_add_columns(s->kept, s->columns + w->inputs.n, sel, n) : ST_OK;
}

static Status collect_input(Op *op, HashedWindow *s, const Chunk *in)
{
    uint32_t at = 0;
    TRY(op_exprs_take(&s->inputs, op->child[0], &in));
    for (; at < s->node->inputs.n; at++) {
        s->columns[at] = s->inputs.values[at];
    }
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        if (is_passed(op->node, i)) {
            s->columns[at++] = &in->columns[s->node->output[i]];
        }
    }
    return collect(op, s, in->sel, chunk_rows(in));
}

static Status collect_pages(Op *op, HashedWindow *s, RowReader *reader)
{
    for (;;) {
        Chunk *page = NULL;
        TRY(ctx_poll(op->exec->cx));
        TRY(rows_read(reader, &page));
        if (page == NULL) {
            return ST_OK;
        }
        for (uint32_t i = 0; i < s->node->inputs.n + s->n_passed; i++) {
            s->columns[i] = &page->columns[i];
        }
        TRY(collect(op, s, NULL, page->count));
    }
}

static Status collect_part(Op *op, HashedWindow *s, const SpreadPart *part)
{
    COUNT_PATH(window_hashed_spills);
    RowReader reader;
    TRY(rows_read_begin(part->rows[0], &reader));
    const Status st = collect_pages(op, s, &reader);
    rows_read_end(&reader);
    return st;
}

/* ---- giving ---- */

static Status finish_pass(Op *op, HashedWindow *s)
{
    const Tuples *groups = &s->groups.tuples;
    FnCtx fx = function_ctx(op, s);
    for (uint32_t first = 0; first < groups->count; first += op->capacity) {
        const uint32_t n = MIN(groups->count - first, op->capacity);
        chunk_reset(s->values);
        for (uint32_t i = 0; i < s->node->n_calls; i++) {
            s->value_columns[i] = &s->values->columns[i];
            TRY(agg_finalize(&fx, &s->node->calls[i].aggregate, state_of(s, i, first), groups->stride, n,
                             &s->values->columns[i]));
        }
        TRY(tuples_add(&s->results, s->value_columns, NULL, n));
        TRY(ctx_poll(fx.cx));
    }
    TRY(spread_close(&s->spread));
    s->is_giving = true;
    return rows_read_begin(s->kept, &s->reader);
}

static void give_page(Op *op, const HashedWindow *s, const Chunk *page)
{
    const Physical *p = op->node;
    chunk_reset(s->values);
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        Vector *v = &s->values->columns[i];
        if (s->results.count > 1) {
            tuples_get(&s->results, i, page->columns[s->n_passed].data, page->count, NULL, v);
        } else {
            tuples_get(&s->results, i, &(uint32_t){0}, 1, NULL, v);
            v->kind = VEC_CONSTANT;
        }
    }
    for (uint32_t i = 0, passed = 0; i < p->n_columns; i++) {
        vec_ref(&op->out->columns[i], is_passed(p, i) ? &page->columns[passed++]
                                                      : &s->values->columns[s->node->output[i] - p->left->n_columns]);
    }
    op->out->count = page->count;
    op->out->sel = NULL;
    for (uint32_t i = 0; i < p->n_columns; i++) {
        if (!is_passed(p, i)) {
            op_note_computed(op, i);
        }
    }
}

/* Collects all input, and then outputs the stored rows with their results, one pass for each spilled part. */
static Status hashed_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    HashedWindow *s = op->state;
    *out_answer = EXEC_INPUT;
    TRY(in != NULL ? collect_input(op, s, in) : ST_OK);
    while (op->ended[0]) {
        Chunk *page = NULL;
        TRY(s->is_giving ? ST_OK : finish_pass(op, s));
        TRY(rows_read(&s->reader, &page));
        if (page != NULL) {
            give_page(op, s, page);
            *out_answer = EXEC_OUTPUT;
            return ST_OK;
        }
        SpreadPart *part = spread_take(&s->spread);
        if (part == NULL) {
            *out_answer = EXEC_DONE;
            return ST_OK;
        }
        forget_pass(s);
        const Status st = collect_part(op, s, part);
        spread_part_free(&s->spread, part);
        TRY(st);
    }
    return ST_OK;
}

const OpClass op_hashed_window = {
    .state_bytes = sizeof(HashedWindow),
    .open = hashed_open,
    .step = hashed_step,
    .restart = hashed_restart,
    .end = hashed_end,
};
