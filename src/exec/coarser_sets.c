/*
 * exec/coarser_sets.c: the groups of grouping sets, made from those of a finer set (see aggregate.h).
 *
 * Key idea: ROLLUP and CUBE have a set with all keys. Rows are collected in that set alone. Each other set then combines the
 * states of the smallest set that has all of its keys, so it costs as much as that has groups, not as the input has rows.
 *
 * Invariant
 *  S1  While `defers_sets`, the table has groups of the finest set only, and no row is spilled. So the sets are made before
 *      memory runs out, and later rows are looked up once for each set.
 */
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/aggregate.h"
#include "types/agg/agg_batch.h"

enum { SETS_MAX = 64, SLOT_BYTES = 32 };

/* The groups of one set lie side by side. */
typedef struct SetGroups {
    uint32_t first, count;
    bool is_made;
} SetGroups;

void coarser_sets_plan(AggregateState *s)
{
    const PhysicalAggregate *node = s->node;
    uint64_t all_keys = 0;
    bool possible = s->n_sets > 1 && s->n_sets <= SETS_MAX && !node->sorted;
    for (uint32_t i = 0; i < node->n_calls; i++) {
        possible &= !s->calls[i].sorted && agg_ignores_order(&s->calls[i].call->call);
    }
    for (uint32_t i = 0; i < s->n_sets; i++) {
        all_keys |= node->grouping_sets[i];
    }
    s->defers_sets = false;
    for (uint32_t i = 0; i < s->n_sets && possible && !s->defers_sets; i++) {
        s->finest_set = i;
        s->defers_sets = node->grouping_sets[i] == all_keys;
    }
}

bool coarser_sets_are_due(const Op *op, uint32_t n_rows)
{
    const AggregateState *s = op->state;
    const size_t finest_bytes = budget_used(&s->budget) + (size_t)n_rows * (s->groups.tuples.stride + SLOT_BYTES);
    return op->exec->env->spill_always ? s->groups.tuples.count > 0
                                       : collect_is_full(op, finest_bytes * s->n_sets, op->exec->env->work_mem_bytes);
}

/* Adds n groups from `first` on to the groups of `set`. */
static Status add_groups(Op *op, uint32_t set, uint32_t first, uint32_t n)
{
    AggregateState *s = op->state;
    const Tuples *t = &s->groups.tuples;
    const Vector number = {.phys = P_I32, .kind = VEC_CONSTANT, .capacity = 1, .data = &set};
    TRY(chunk_room(op, s->row_types + 2, s->node->n_keys, n, &s->finer_keys));
    chunk_reset(s->finer_keys);
    for (uint32_t i = 0; i < n; i++) {
        s->numbers[i] = first + i;
    }
    s->row[1] = &number;
    for (uint32_t key = 0; key < s->node->n_keys; key++) {
        s->row[2 + key] = &s->nulls[key];
        if (s->node->grouping_sets[set] >> key & 1) {
            tuples_get(t, 1 + key, s->numbers, n, NULL, &s->finer_keys->columns[key]);
            s->row[2 + key] = &s->finer_keys->columns[key];
        }
    }
    TRY(aggregate_make_groups(op, s->row + 1, n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(aggregate_combine(op, tuple_at(t, s->group[i]), tuple_at(t, first + i)));
    }
    return ctx_poll(op->exec->cx);
}

static Status make_set(Op *op, SetGroups *sets, uint32_t set)
{
    COUNT_PATH(aggregate_coarser_sets);
    const AggregateState *s = op->state;
    const uint64_t *keys = s->node->grouping_sets;
    const uint32_t size = op->exec->env->vector_size, first = s->groups.tuples.count;
    SetGroups from = sets[s->finest_set];
    for (uint32_t i = 0; i < s->n_sets; i++) {
        if (sets[i].is_made && (keys[set] & ~keys[i]) == 0 && sets[i].count < from.count) {
            from = sets[i];
        }
    }
    for (uint32_t at = 0; at < from.count; at += size) {
        TRY(add_groups(op, set, from.first + at, MIN(from.count - at, size)));
    }
    sets[set] = (SetGroups){first, s->groups.tuples.count - first, true};
    return ST_OK;
}

Status coarser_sets_make(Op *op)
{
    AggregateState *s = op->state;
    if (!s->defers_sets) {
        return ST_OK;
    }
    s->defers_sets = false;
    SetGroups sets[SETS_MAX] = {0};
    sets[s->finest_set] = (SetGroups){0, s->groups.tuples.count, true};
    for (int n_keys = (int)s->node->n_keys; n_keys >= 0; n_keys--) {
        for (uint32_t set = 0; set < s->n_sets; set++) {
            if (!sets[set].is_made && __builtin_popcountll(s->node->grouping_sets[set]) == n_keys) {
                TRY(make_set(op, sets, set));
            }
        }
    }
    return ST_OK;
}
