/*
 * exec/write/merge_when.c: rows dealt out to the WHEN clauses of MERGE, and written (see merge_when.h).
 */
#include "exec/write/merge_when.h"

#include "base/minmax.h"
#include "base/try.h"
#include "exec/route/route.h"
#include "expr/slices.h"

struct WhenClause {
    const PhysicalWhen *plan;
    OpExprs condition;
    uint16_t *numbers; /* of the rows that it has taken */
    BatchSet set;
    Batch batch; /* opened for the first of them */
};

/* ---- opening ---- */

STATUS whens_open(Op *op, Writer *writer, uint32_t rows_max, Whens *out)
{
    const PhysicalMergeInto *plan = &op->node->u.merge_into;
    Arena *a = &op->exec->arena;
    ASSERT(rows_max <= WHEN_ROWS);
    uint16_t *numbers = ARENA_ARRAY(a, uint16_t, (size_t)rows_max * plan->n_whens);
    *out = (Whens){.op = op,
                   .writer = writer,
                   .clauses = ARENA_ARRAY(a, WhenClause, plan->n_whens),
                   .seen = {TS_NONE},
                   .numbers = ARENA_ARRAY(a, uint16_t, rows_max),
                   .tids = ARENA_ARRAY(a, Tid, rows_max),
                   .has_source = ARENA_ARRAY(a, bool, rows_max),
                   .taken = ARENA_ARRAY(a, WhenClause *, rows_max)};
    if (numbers == NULL || out->clauses == NULL || out->numbers == NULL || out->tids == NULL || out->taken == NULL ||
        out->has_source == NULL) {
        return ctx_nomem(op->exec->cx, plan->n_whens * sizeof(WhenClause));
    }
    for (uint32_t i = 0; i < plan->n_whens; i++) {
        WhenClause *c = &out->clauses[i];
        c->plan = &plan->whens[i];
        c->numbers = numbers + (size_t)i * rows_max;
        TRY(op_exprs_open(op, &c->plan->condition, op->capacity, &c->condition));
    }
    return ST_OK;
}

static STATUS open_batch(Whens *w, WhenClause *c)
{
    const PhysicalModify *a = c->plan->action;
    Writer *writer = a->kind == LOGICAL_INSERT && w->op->target != NULL ? &w->op->target->routing->writer : w->writer;
    TRY(batch_set_open(w->op, writer, a->set, a->n_set, &c->set));
    bool reads_old = (a->kind == LOGICAL_UPDATE && (c->set.keyed || c->set.linked)) ||
                     (a->kind == LOGICAL_DELETE && w->writer->tells_old);
    return batch_open(w->op, a, writer, a->kind, &a->values, &c->set, w->op->capacity, reads_old, a->old_row,
                      &c->batch);
}

void whens_end(Whens *w)
{
    for (uint32_t i = 0; w->clauses != NULL && i < w->op->node->u.merge_into.n_whens; i++) {
        op_exprs_end(&w->clauses[i].condition);
        batch_end(&w->clauses[i].batch);
    }
}

/* ---- dealing ---- */

/* Into c->numbers: the rows that no clause before has taken and that satisfy this one. */
static STATUS choose(const Whens *w, WhenClause *c, const Chunk *in, uint32_t *out_n)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < w->n; i++) {
        if (w->taken[i] == NULL && c->plan->matched != tid_eq(w->tids[i], TID_NONE) &&
            c->plan->no_source != w->has_source[i]) {
            c->numbers[n++] = w->numbers[i];
        }
    }
    if (n > 0 && c->condition.state != NULL) {
        return expr_filter(c->condition.state, in, c->numbers, n, c->numbers, out_n);
    }
    *out_n = n;
    return ST_OK;
}

static STATUS fetch(Whens *w, WhenClause *c, const Chunk *in, const Tid *tids, uint32_t n)
{
    Batch *b = &c->batch;
    TRY(b->writer == NULL ? open_batch(w, c) : ST_OK);
    batch_begin(b, in, c->numbers, n);
    b->newest = w->seen.ts.v != TS_NONE.v;
    b->seen = w->seen;
    TRY(batch_fetch(b, tids));
    ASSERT(b->n + b->n_put_off == n); /* the snapshot still sees what the join has found, and a newer version is locked */
    while (b->n_put_off > 0 && w->numbers[w->n - 1] >= c->numbers[b->n]) {
        w->n--;
    }
    return ST_OK;
}

static STATUS take(Whens *w, WhenClause *c, const Chunk *in)
{
    Tid tids[WHEN_ROWS];
    uint32_t n;
    TRY(choose(w, c, in, &n));
    for (uint32_t i = 0, k = 0; k < n; i++) {
        ASSERT(i < w->n);
        if (w->numbers[i] == c->numbers[k]) {
            w->taken[i] = c;
            tids[k++] = w->tids[i];
        }
    }
    return n > 0 && c->plan->action != NULL ? fetch(w, c, in, tids, n) : ST_OK;
}

/* Takes the rows out of the batch before which another clause has ended the round. Returns whether there were any. */
static bool trim(const Whens *w, Batch *b)
{
    const uint32_t n = b->n;
    while (b->next < b->n && batch_number(b, b->n - 1) > w->numbers[w->n - 1]) {
        b->n--;
    }
    b->limit = MIN(b->limit, b->n);
    return b->n < n;
}

/*
 * Computes the new values of all clauses. One whose values are many bytes ends the round after a slice. The conditions of
 * the later rows, and their values in the clauses before it, are then computed again, so those must not be volatile.
 */
static STATUS compute(Whens *w, const Chunk *in)
{
    const WhenClause *end = w->clauses + w->op->node->u.merge_into.n_whens;
    bool may_end_round = true;
    for (const WhenClause *c = w->clauses; c < end; c++) {
        may_end_round &= !c->condition.is_volatile;
    }
    for (WhenClause *c = w->clauses; c < end; c++) {
        Batch *b = &c->batch;
        (void)trim(w, b);
        const uint32_t n = b->n;
        if (b->next == n) {
            continue;
        }
        TRY(may_end_round ? batch_compute_slice(b, in) : batch_compute(b, in));
        while (b->n > 0 && b->n < n && w->numbers[w->n - 1] > batch_number(b, b->n - 1)) {
            w->n--;
        }
        may_end_round &= !b->values.is_volatile && !b->generated.is_volatile && !b->checks.is_volatile;
    }
    for (WhenClause *c = w->clauses; c < end; c++) {
        if (trim(w, &c->batch)) {
            expr_forget_rest(c->batch.values.state);
        }
    }
    return ST_OK;
}

STATUS whens_deal(Whens *w, const Chunk *in)
{
    memset(w->taken, 0, w->n * sizeof *w->taken);
    for (uint32_t i = 0; i < w->op->node->u.merge_into.n_whens; i++) {
        w->n = MIN(w->n, expr_next_slice_rows(w->clauses[i].batch.values.state));
    }
    for (uint32_t i = 0; i < w->op->node->u.merge_into.n_whens; i++) {
        TRY(take(w, &w->clauses[i], in));
    }
    return compute(w, in);
}

void whens_begin_chunk(Whens *w)
{
    for (uint32_t i = 0; i < w->op->node->u.merge_into.n_whens; i++) {
        expr_forget_rest(w->clauses[i].batch.values.state);
    }
}

/* ---- writing ---- */

static STATUS insert_next(Batch *b, uint32_t n)
{
    HeapValue *rows;
    Tid tids[WHEN_ROWS];
    uint32_t done;
    TRY(write_rows(b->writer, &b->arena, n, &rows));
    for (uint32_t i = 0; i < n; i++) {
        batch_new_row(b, b->next + i, write_row(b->writer, rows, i));
    }
    Status st = write_insert(b->writer, rows, n, tids, &done);
    arena_reset(&b->writer->scratch);
    for (uint32_t i = 0; i < n && st == ST_OK && b->plan->returning.n > 0; i++) {
        batch_note_done(b, b->next + i, tids[i]);
    }
    return st;
}

STATUS whens_write(Whens *w, uint32_t *io_at, TxnRowResult *out_result, Tid *out_tid)
{
    const uint32_t at = (*io_at)++;
    WhenClause *c = w->taken[at];
    *out_result = TXN_ROW_OK;
    if (c == NULL || c->plan->action == NULL || c->batch.n == 0) { /* the last: a trigger has skipped the row */
        return ST_OK;
    }
    Batch *b = &c->batch;
    uint32_t n = 1;
    ASSERT(batch_number(b, b->next) == w->numbers[at]); /* M1 */
    if (b->next == b->limit) {
        return batch_violation(b, w->tids[at]);
    }
    const bool in_bulk = b->kind == LOGICAL_INSERT && !(b->writer->routes && w->op->node->n_columns > 0);
    while (in_bulk && b->next + n < b->limit && w->taken[at + n] == c) {
        n++;
    }
    TRY(b->writer->routes           ? target_insert(w->op->target, b, n)
        : b->kind == LOGICAL_INSERT ? insert_next(b, n)
                                    : batch_change(b, b->next, w->tids[at], out_result, out_tid));
    if (*out_result == TXN_ROW_OK && !b->skipped) {
        const bool is_of_statement = (w->op->target != NULL ? w->op->parent : w->op) == w->op->exec->root;
        w->op->stats.merged[b->kind] += n;
        w->op->exec->rows_changed += is_of_statement && !b->writer->routes ? n : 0; /* the partitions count theirs */
        if (b->kind != LOGICAL_INSERT && b->plan->returning.n > 0) {
            batch_note_done(b, b->next, *out_tid);
        }
    }
    b->next += n;
    *io_at = at + n;
    return ST_OK;
}

Batch *whens_unreturned(Whens *w)
{
    for (uint32_t i = 0; i < w->op->node->u.merge_into.n_whens; i++) {
        if (w->clauses[i].batch.n_done > 0) {
            return &w->clauses[i].batch;
        }
    }
    return NULL;
}
