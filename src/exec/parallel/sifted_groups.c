/*
 * exec/parallel/sifted_groups.c: see sifted_groups.h.
 *
 * Each worker makes chunks of its groups that have not been given out, lets its copy of the operator above narrow them, and marks
 * the other groups as dropped. The results of those that stay are computed twice, so a worker gives up when many stay. A chunk that
 * fails loses no group, and the leader meets its error (T2).
 */
#include "exec/parallel/sifted_groups.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/aggregate.h"
#include "exec/parallel/pipeline.h"
#include "exec/parallel/team.h"

enum { TRIAL_GROUPS = 2048, STAYING_PART_MAX = 4 };

/* Each worker would run a subquery again. */
static bool has_subquery(const PhysicalExprs *exprs)
{
    for (uint32_t i = 0; i < exprs->n; i++) {
        if ((exprs->exprs[i]->facts & EXPR_HAS_SUBLINK) != 0) {
            return true;
        }
    }
    return false;
}

static bool drops_rows(const Op *op)
{
    if (op->class == &op_filter) {
        const Physical *node = op->node;
        return !node->u.filter.once && node->u.filter.lasting.n == 0 && !has_subquery(&node->u.filter.condition);
    }
    const PhysicalSort *sort = op->class == &op_sort ? &op->node->u.sort : NULL;
    return sort != NULL && (sort->top.n > 0 || sort->ranks_wanted > 0) && sort->n_presorted == 0 &&
           !has_subquery(&sort->keys);
}

const Physical *groups_sieve(const Op *op)
{
    const Op *parent = op->parent;
    const bool suits = !((const AggregateState *)op->state)->plain && parent != NULL && drops_rows(parent) &&
                       pipeline_node_is_safe(op->exec, parent->node);
    return suits ? parent->node : NULL;
}

/* Adds the number of the chunk's groups to *io_seen. */
static Status sift_chunk(const Op *leader, Op *copy, uint32_t *io_seen)
{
    AggregateState *s = copy->state;
    TRY(aggregate_next_groups(copy, &s->out));
    Chunk staying = *s->out;
    TRY(staying.count > 0 ? copy->parent->class->narrow(copy->parent, leader->parent, &staying) : ST_OK);
    for (uint32_t i = 0; i < s->out->count; i++) {
        s->dropped[s->numbers[i]] = true;
    }
    for (uint32_t i = 0; i < chunk_rows(&staying); i++) {
        s->dropped[s->numbers[sel_row(staying.sel, i)]] = false;
    }
    *io_seen += s->out->count;
    s->n_sifted += s->out->count - chunk_rows(&staying);
    return ctx_poll(copy->exec->cx);
}

static Status sift_own_groups(void *arg, Worker *w)
{
    COUNT_PATH(parallel_groups_sifted);
    AggregateState *s = w->consumer->state;
    const uint32_t first = s->at;
    Status st = ST_OK;
    for (uint32_t seen = 0;
         st == ST_OK && s->at < s->groups.tuples.count &&
         (seen < op_threshold(w->consumer, TRIAL_GROUPS) || seen - s->n_sifted <= seen / STAYING_PART_MAX);) {
        st = sift_chunk(arg, w->consumer, &seen);
    }
    s->at = first;
    return st;
}

Status groups_sift(Op *op)
{
    AggregateState *s = op->state;
    bool complete;
    TRY(team_run(s->team, sift_own_groups, op, &complete));
    s->gives_alone = !complete;
    for (uint32_t i = 0; i < s->team->n_workers; i++) { /* EXPLAIN ANALYZE counts them as one thread would */
        const uint32_t n = ((const AggregateState *)s->team->workers[i]->consumer->state)->n_sifted;
        op->stats.rows += n;
        op->parent->stats.rows_removed += op->parent->class == &op_filter ? n : 0;
    }
    return ST_OK;
}
