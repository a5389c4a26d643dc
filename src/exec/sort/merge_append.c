/*
 * exec/sort/merge_append.c: the rows of two inputs that come in one order, in that order.
 *
 * Rows are copied run by run until the chunk of either side is used up. What has been gathered is given out before that side is asked again, so a
 * LIMIT above reads no more than one chunk of each side beyond its rows. Of equal rows the left ones come first.
 */
#include "base/try.h"
#include "exec/collect.h"

typedef struct MergeSide {
    OpExprs keys;
    const Chunk *in; /* NULL: used up */
    uint32_t at;     /* of its selected rows */
} MergeSide;

typedef struct MergeAppend {
    MergeSide sides[2];
    CompareFn **compare; /* by key */
    uint16_t *run;       /* [capacity] */
} MergeAppend;

static Status merge_append_open(Op *op)
{
    MergeAppend *s = op->state;
    const PhysicalExprs *keys = &op->node->u.sort.keys;
    s->compare = ARENA_ARRAY(op_arena(op), CompareFn *, keys->n);
    s->run = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    if (s->compare == NULL || s->run == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *s->run);
    }
    for (uint32_t i = 0; i < keys->n; i++) {
        TRY(key_type_check(op, &keys->exprs[i]->type));
        s->compare[i] = type_compare(&keys->exprs[i]->type);
    }
    TRY(op_exprs_open(op, keys, op->child[0]->capacity, &s->sides[0].keys));
    TRY(op_exprs_open(op, keys, op->child[1]->capacity, &s->sides[1].keys));
    return op_new_chunk(op, op->node->types, op->node->n_columns, &op->out);
}

/* Returns the side whose current row sorts first. The left one wins a tie. */
static MergeSide *next_side(const Op *op, MergeAppend *s)
{
    const PhysicalSort *sort = &op->node->u.sort;
    MergeSide *left = &s->sides[0], *right = &s->sides[1];
    if (left->in == NULL || right->in == NULL) {
        return left->in != NULL ? left : right;
    }
    const uint32_t a_row = sel_row(left->in->sel, left->at), b_row = sel_row(right->in->sel, right->at);
    for (uint32_t i = 0; i < sort->keys.n; i++) {
        const Vector *a = left->keys.values[i], *b = right->keys.values[i];
        const bool a_null = vec_is_null(a, a_row), b_null = vec_is_null(b, b_row);
        if (a_null != b_null) {
            return a_null == sort->order[i].nulls_first ? left : right;
        }
        const int c = a_null ? 0 : s->compare[i](&sort->keys.exprs[i]->type, vec_at(a, a_row), vec_at(b, b_row));
        if (c != 0) {
            return (c < 0) != sort->order[i].descending ? left : right;
        }
    }
    return left;
}

/* Appends the rows of `side` that come before the next one of the other side, at least one. */
static Status copy_run(Op *op, MergeAppend *s, MergeSide *side)
{
    Chunk *out = op->out;
    const Chunk *in = side->in;
    uint32_t n = 0;
    do {
        s->run[n++] = (uint16_t)sel_row(in->sel, side->at++);
    } while (side->at < chunk_rows(in) && out->count + n < op->capacity && next_side(op, s) == side);
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        if (!vec_copy(&out->columns[i], out->count, &in->columns[i], s->run, n)) {
            return ctx_nomem(op->exec->cx, n * sizeof(StrView));
        }
    }
    out->count += n;
    side->in = side->at < chunk_rows(in) ? in : NULL;
    return ST_OK;
}

/*
 * Asks for input until each side has rows or has ended, and then outputs merged rows until one side's chunk is used up.
 */
static Status merge_append_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    MergeAppend *s = op->state;
    if (in != NULL) {
        MergeSide *side = &s->sides[op->wants];
        side->in = in;
        side->at = 0;
        TRY(op_exprs_eval(&side->keys, in, in->sel, chunk_rows(in)));
    }
    for (uint8_t i = 0; i < 2; i++) {
        if (s->sides[i].in == NULL && !op->ended[i]) {
            op->wants = i;
            op->child[i]->wanted = op->wanted;
            *out_answer = EXEC_INPUT;
            return ST_OK;
        }
    }
    *out_answer = op->ended[0] && op->ended[1] ? EXEC_DONE : EXEC_OUTPUT;
    chunk_reset(op->out);
    for (bool more = *out_answer == EXEC_OUTPUT; more;) {
        MergeSide *side = next_side(op, s);
        TRY(copy_run(op, s, side));
        more = side->in != NULL && op->out->count < op->capacity;
    }
    return ST_OK;
}

static Status merge_append_restart(Op *op)
{
    MergeAppend *s = op->state;
    for (uint32_t i = 0; i < 2; i++) {
        s->sides[i].in = NULL;
        op_exprs_restart(&s->sides[i].keys);
    }
    return ST_OK;
}

static void merge_append_end(Op *op)
{
    MergeAppend *s = op->state;
    op_exprs_end(&s->sides[0].keys);
    op_exprs_end(&s->sides[1].keys);
    if (op->out != NULL) {
        chunk_done(op->out);
    }
}

const OpClass op_merge_append = {
    .state_bytes = sizeof(MergeAppend),
    .open = merge_append_open,
    .step = merge_append_step,
    .restart = merge_append_restart,
    .end = merge_append_end,
};
