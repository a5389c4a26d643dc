/*
 * exec/join/swap.c: a hash join whose right side turns out to be far larger than its left one builds the left one (see join.h).
 *
 * Key idea: only reading the left side tells how large it is. So while the table grows, left rows are read ahead and kept, always a
 * fraction of the table's rows. If the right side ends first, they are the first to probe. If the left side does, a stand-in with
 * the sides exchanged builds them; the table's rows probe it, and then the rest of the right side. No row has been given out by then.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/join/join.h"
#include "plan/cost/cost_model.h"

enum {
    ROWS_MIN = 1 << 15, /* a smaller table is built sooner than the join could change */
    FULL_ROWS_MIN = 64,
    TABLE_ROWS_FOR_ONE = 8, /* that is read ahead, */
    FULL_ROWS_FOR_ONE = 2,  /* and when the table is about to go to files */
};

struct JoinSwap {
    RowStore *ahead; /* the columns of left_row without the hash; NULL: none are waiting */
    RowReader reader;
    Chunk *views[2]; /* of either side, with the columns that are needed */
    const Vector **keys;
    Chunk *own_out;
    Op *turned;    /* the stand-in; NULL: it was never needed */
    uint32_t next; /* the next of the table's rows to probe it */
};

/* ---- reading ahead ---- */

/* Reading ahead must show neither in locks nor in the rows that a LIMIT spares. Only the right side has a best partner. */
static bool may_swap(const JoinState *s)
{
    const Op *op = s->op;
    const LogicalStatement *statement = op->exec->plan->statement;
    return statement != NULL && statement->read_only && op->wanted == UINT32_MAX && !s->spilled && !s->keeps_table &&
           !s->is_turned && !s->node->null_aware && s->node->extreme == NULL && !s->left_keys.is_volatile &&
           !s->right_keys.is_volatile && !s->condition.is_volatile;
}

static Op *source_of(Op *op)
{
    while (op->child[0] != NULL) {
        op = op->child[0];
    }
    return op;
}

/*
 * Left rows that are read ahead escape the join's runtime filters, and so do the tables that the left side builds before its first row. That
 * is a small loss only if those tables are small, or the plan has proved wrong.
 */
static double rows_to_read_ahead(const JoinState *s)
{
    const PhysicalCost *left = &s->op->node->left->cost, *right = &s->op->node->right->cost;
    const double have = s->table.count;
    const double expected = s->doubts_sides ? fmax(have, fmax(right->rows, right->total * UNIT_SCANNED_ROWS)) : have;
    const bool pays =
        s->doubts_sides || have > COST_FAR_MORE * right->rows || left->startup * TABLE_ROWS_FOR_ONE < right->total;
    return expected >= op_threshold(s->op, ROWS_MIN) && pays ? expected / TABLE_ROWS_FOR_ONE : 0;
}

bool join_reads_ahead(JoinState *s, bool is_full)
{
    is_full &= s->table.count >= op_threshold(s->op, FULL_ROWS_MIN);
    const double wanted = is_full ? (double)s->table.count / FULL_ROWS_FOR_ONE : rows_to_read_ahead(s);
    const RowStore *ahead = s->swap != NULL ? s->swap->ahead : NULL;
    if (wanted == 0 || s->keeps_order || !may_swap(s) ||
        (ahead != NULL && ((double)rows_count(ahead) >= wanted ||
                           collect_is_full(s->op, 2 * rows_bytes(ahead), s->op->exec->env->work_mem_bytes)))) {
        return false;
    }
    /* A source that pauses is about to be shared among workers. They would not come for a table in files. */
    Op *source = source_of(s->op);
    source->pauses &= !is_full;
    return !source->pauses;
}

static Status swap_open(JoinState *s)
{
    Op *op = s->op;
    JoinSwap *w = ARENA_NEW(&op->exec->arena, JoinSwap);
    const Vector **keys = ARENA_ARRAY(&op->exec->arena, const Vector *, s->n_keys);
    if (w == NULL || keys == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *w);
    }
    *w = (JoinSwap){.keys = keys, .own_out = op->out};
    s->swap = w;
    TRY(op_new_view(op, op->node->left->types, s->n_left, &w->views[0]));
    return op_new_view(op, op->node->right->types, s->n_right, &w->views[1]);
}

Status join_keep_ahead(JoinState *s, const Chunk *in)
{
    COUNT_PATH(join_reads_ahead);
    TRY(s->swap == NULL ? swap_open(s) : ST_OK);
    JoinSwap *w = s->swap;
    if (w->ahead == NULL) {
        TRY(rows_new(s->op, s->spread.types[0] + 1, s->n_left_row - 1, s->op->exec->env->work_mem_bytes, &w->ahead));
    }
    TRY(join_take_keys(s, &s->left_keys, &in));
    join_set_left_row(s, in, s->left_keys.values);
    return rows_add_columns(w->ahead, s->left_row + 1, in->sel, chunk_rows(in));
}

static void drop_ahead(JoinSwap *w)
{
    rows_read_end(&w->reader);
    rows_free(w->ahead);
    w->ahead = NULL;
}

Status join_next_ahead(JoinState *s, const Chunk **out_rows, const Vector *const **out_keys)
{
    JoinSwap *w = s->swap;
    Chunk *page;
    *out_rows = NULL;
    if (w == NULL || w->ahead == NULL) {
        return ST_OK;
    }
    TRY(w->reader.rows == NULL ? rows_read_begin(w->ahead, &w->reader) : ST_OK);
    TRY(rows_read(&w->reader, &page));
    if (page == NULL) {
        drop_ahead(w);
        return ST_OK;
    }
    for (uint32_t i = 0; i < s->n_left; i++) {
        if (s->needed[i]) {
            vec_ref(&w->views[0]->columns[i], &page->columns[s->left_at[i] - 1]);
        }
    }
    for (uint32_t i = 0; i < s->n_keys; i++) {
        w->keys[i] = &page->columns[s->n_left_row - 1 - s->n_keys + i];
    }
    w->views[0]->count = page->count;
    *out_rows = w->views[0];
    *out_keys = w->keys;
    return ST_OK;
}

/* ---- the join with its sides exchanged ---- */

static Status compile_condition(Exec *e, Physical *n)
{
    PhysicalExprs *condition = &n->u.join.condition;
    const uint32_t n_left = n->left->n_columns, all = n_left + n->right->n_columns;
    ColumnId *ids = ARENA_ARRAY(&e->arena, ColumnId, all);
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, all);
    if (ids == NULL || types == NULL) {
        return ctx_nomem(e->cx, all * sizeof *types);
    }
    for (uint32_t i = 0; i < all; i++) {
        ids[i] = i < n_left ? n->left->ids[i] : n->right->ids[i - n_left];
        types[i] = i < n_left ? n->left->types[i] : n->right->types[i - n_left];
    }
    return expr_compile(e->cx, &e->arena, condition->exprs, condition->n, &(ExprLayout){ids, types, all},
                        &condition->program);
}

/* Builds a copy of the join's plan node with the sides exchanged. Few joins swap, so the planner does not make it. */
static Status turn_node(const JoinState *s, const Physical **out)
{
    Exec *e = s->op->exec;
    const Physical *from = s->op->node;
    Physical *n = arena_copy(&e->arena, from, sizeof *from);
    uint32_t *output = ARENA_ARRAY(&e->arena, uint32_t, from->n_columns);
    if (n == NULL || output == NULL) {
        return ctx_nomem(e->cx, sizeof *n);
    }
    PhysicalJoin *j = &n->u.join;
    ASSERT(!j->with_partner); /* only where rows are changed or locked */
    n->left = from->right;
    n->right = from->left;
    j->left_keys = s->node->right_keys;
    j->right_keys = s->node->left_keys;
    j->kind = s->kind == LOGICAL_LEFT ? LOGICAL_RIGHT : s->kind == LOGICAL_RIGHT ? LOGICAL_LEFT : s->kind;
    j->right_only = !join_gives_all_pairs(s) && !s->node->right_only;
    for (uint32_t i = 0; i < n->n_columns; i++) {
        output[i] = j->output[i] < s->n_left ? j->output[i] + s->n_right : j->output[i] - s->n_left;
    }
    j->output = output;
    *out = n;
    return j->condition.n > 0 ? compile_condition(e, n) : ST_OK;
}

static Status open_turned(JoinState *s)
{
    Op *op = s->op;
    const Physical *node = NULL;
    TRY(turn_node(s, &node));
    TRY(join_stand_in_open(op, node, op->child[1], op->child[0], &s->swap->turned));
    ((JoinState *)s->swap->turned->state)->is_turned = true;
    return ST_OK;
}

Status join_swap(JoinState *s)
{
    COUNT_PATH(join_swaps_sides);
    TRY(s->swap == NULL ? swap_open(s) : ST_OK);
    JoinSwap *w = s->swap;
    ASSERT(w != NULL);
    TRY(w->turned == NULL ? open_turned(s) : ST_OK);
    const Chunk *rows;
    const Vector *const *keys = NULL;
    TRY(join_next_ahead(s, &rows, &keys));
    while (rows != NULL) {
        TRY(join_add_right(w->turned->state, rows, keys));
        TRY(join_next_ahead(s, &rows, &keys));
    }
    w->turned->ended[1] = true;
    w->next = 0;
    s->op->stats.swapped++;
    return ST_OK;
}

static Status probe_with_table(JoinState *s)
{
    JoinSwap *w = s->swap;
    TRY(join_read_table(s, w->next));
    for (uint32_t i = 0; i < s->n_right; i++) {
        if (s->needed[s->n_left + i]) {
            vec_ref(&w->views[1]->columns[i], &s->moved->columns[s->right_at[i]]);
        }
    }
    w->views[1]->count = s->moved->count;
    w->next += s->moved->count;
    return join_add_left(w->turned->state, w->views[1], s->right_row + 1);
}

Status join_swapped_step(JoinState *s, const Chunk *in, ExecAnswer *out_answer)
{
    Op *op = s->op;
    JoinSwap *w = s->swap;
    w->turned->ended[0] = op->ended[1];
    TRY(join_stand_in_step(op, w->turned, in, out_answer));
    while (*out_answer == EXEC_INPUT && w->next < s->table.count) {
        TRY(probe_with_table(s));
        TRY(join_stand_in_step(op, w->turned, NULL, out_answer));
    }
    if (*out_answer == EXEC_INPUT && s->table.count > 0) {
        join_table_clear(s);
    }
    op->wants = 1;
    return ST_OK;
}

Status join_swap_restart(JoinState *s)
{
    JoinSwap *w = s->swap;
    if (w == NULL) {
        return ST_OK;
    }
    drop_ahead(w);
    s->op->out = w->own_out;
    s->op->child[1]->wanted = UINT32_MAX;
    return w->turned != NULL ? join_stand_in_restart(w->turned) : ST_OK;
}

void join_swap_end(JoinState *s)
{
    if (s->swap != NULL) {
        drop_ahead(s->swap);
        join_stand_in_end(s->swap->turned);
    }
}
