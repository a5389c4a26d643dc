/*
 * exec/repeat/row_hash.c: see row_hash.h.
 */
#include "exec/repeat/row_hash.h"

#include "base/try.h"
#include "base/work.h"

Status row_hash_open(RowHash *h, Op *op)
{
    budget_init(&h->budget, "repeated scan", &op->exec->budget, 0, BUDGET_QUANTUM);
    return tuples_open(&h->rows, op, &h->budget, op->node->types, op->node->n_columns, true, 0);
}

Status row_hash_add(RowHash *h, const Vector *const *columns, const uint64_t *hashes, const uint16_t *sel, uint32_t n)
{
    const uint32_t first = h->rows.count;
    TRY(tuples_add(&h->rows, columns, sel, n));
    for (uint32_t i = 0; i < n; i++) {
        tuple_head(&h->rows, first + i)->hash = hashes[sel_row(sel, i)];
    }
    return ST_OK;
}

bool row_hash_is_full(const RowHash *h)
{
    const Op *op = h->rows.op;
    return collect_is_full(op, budget_used(&h->budget), op->exec->env->work_mem_bytes);
}

/* From the last row to the first, so that each bucket has its rows in order. */
Status row_hash_link(RowHash *h)
{
    Ctx *cx = h->rows.op->exec->cx;
    size_t n = 1;
    while (n < h->rows.count) {
        n *= 2;
    }
    h->buckets = mem_alloc0(&h->budget, n * sizeof *h->buckets);
    if (h->buckets == NULL) {
        return ctx_nomem(cx, n * sizeof *h->buckets);
    }
    h->n_buckets = n;
    for (uint32_t i = h->rows.count; i-- > 0;) {
        TRY(ctx_round(cx, i));
        TupleHead *head = tuple_head(&h->rows, i);
        head->next = h->buckets[head->hash & (n - 1)];
        h->buckets[head->hash & (n - 1)] = i + 1;
    }
    return ST_OK;
}

void row_hash_end(RowHash *h)
{
    tuples_clear(&h->rows);
    mem_free(&h->budget, h->buckets, h->n_buckets * sizeof *h->buckets);
    budget_done(&h->budget);
}
