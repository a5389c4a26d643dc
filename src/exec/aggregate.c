/*
 * exec/aggregate.c: GROUP BY and aggregate functions.
 *
 * Key idea: a group is a row of a hash table with the states of all aggregates behind its keys; a batch of rows gets its group numbers
 * first, then each aggregate runs over it once. The zeros of a new row are empty states. Without keys there is one row and no table.
 *
 * Grouping sets are worked off side by side: each row is looked up once for each set, with NULL for the keys that are not in it, and
 * the set's number as one more key. Where it can, coarser_sets.c spares all look-ups but one.
 *
 * Calls with DISTINCT or ORDER BY get their rows when all have come: sorted by group, then as the call says. Where DISTINCT rows may come in any
 * order, values that have been seen are kept in a hash table instead, and only those that find no room there are sorted.
 *
 * While groups are few, a batch is first split into the rows of each: then every call runs over one state at a time, as without keys.
 *
 * Past work_mem no more groups are made. Rows of groups that exist are aggregated as before; the others are written to files by
 * hash, with all their inputs, and become the input of further passes, part by part. Where equal keys come side by side, groups are complete when
 * others begin: then they are given out between two chunks, or within one, and nothing is written.
 *
 * The state of a list, such as array_agg, grows with every row. Once the states are too large, its further rows are
 * sorted by group too. Sorted rows reach their states only just before the group is given out, so few groups are
 * complete at a time.
 */
#include "exec/aggregate.h"

#include "base/shared_block.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/long_values/computed.h"
#include "exec/parallel/final_groups.h"
#include "exec/parallel/partial_groups.h"
#include "types/agg/agg_batch.h"
#include "types/json/sql_json.h"

enum { SPLIT_ROWS_MIN = 256, SORTED_GROUPS = 1024, STATES_CHUNK_BYTES = 4096, SCRATCH_CHUNK_BYTES = 8192 };

static const uint64_t ALL_DROPPED = UINT64_C(0x0101010101010101);

static FnCtx function_ctx(Op *op)
{
    AggregateState *s = op->state;
    return (FnCtx){.cx = op->exec->cx, .arena = &s->scratch, .facts = op->exec->env->facts};
}

static char *states_of(AggregateState *s, const CallState *c, uint32_t group)
{
    return tuple_at(&s->groups.tuples, group) + s->groups.tuples.tail_at + c->at;
}

/* ---- opening ---- */

/* Rows of the sorter: group, arguments. Keys: group; the call's order; for DISTINCT the arguments, so that equal ones meet. */
static STATUS open_sorter(Op *op, CallState *c)
{
    AggregateState *s = op->state;
    const PhysicalAggregateCall *call = c->call;
    const Expr *const *inputs = s->node->inputs.exprs;
    uint32_t n_args = call->call.nargs;
    ValueType *types = ARENA_ARRAY(&op->exec->arena, ValueType, 1 + n_args);
    SorterKey *keys = ARENA_ARRAY(&op->exec->arena, SorterKey, 1 + call->n_order + n_args);
    c->columns = ARENA_ARRAY(&op->exec->arena, const Vector *, 1 + n_args);
    c->keys = ARENA_ARRAY(&op->exec->arena, const Vector *, 1 + call->n_order + n_args);
    if (types == NULL || keys == NULL || c->columns == NULL || c->keys == NULL) {
        return ctx_nomem(op->exec->cx, (1 + n_args) * sizeof *types);
    }
    uint32_t n_keys = 0;
    types[0] = value_type_of(OID_INT4);
    keys[n_keys++] = (SorterKey){.type = types[0], .never_null = true};
    for (uint32_t i = 0; i < call->n_order; i++) {
        uint8_t flags = call->order_flags[i];
        keys[n_keys++] = (SorterKey){
            .type = inputs[call->first_order + i]->type,
            .descending = flags & 1,
            .nulls_first = flags & 2,
        };
    }
    for (uint32_t i = 0; i < n_args; i++) {
        types[1 + i] = inputs[call->first_arg + i]->type;
        if (call->distinct) {
            keys[n_keys++] = (SorterKey){.type = types[1 + i]};
        }
    }
    Status st = sorter_open(&c->sorter, op, types, 1 + n_args, keys, n_keys, op->exec->env->work_mem_bytes);
    c->sorter.unique = call->distinct || (call->n_order > 0 && (call->order_flags[0] & EXPR_ORDER_UNIQUE) != 0);
    return st;
}

static STATUS open_seen(Op *op, CallState *c)
{
    AggregateState *s = op->state;
    const PhysicalAggregateCall *call = c->call;
    if (!call->distinct || call->n_order > 0 || !agg_is_exact(&call->call)) {
        return ST_OK;
    }
    c->hashed = s->has_hashed_calls = true;
    budget_init(&c->seen_budget, "distinct", &op->exec->budget, 0, BUDGET_QUANTUM);
    return groups_open(&c->seen, op, &c->seen_budget, c->sorter.run_types + s->plain, call->call.nargs + !s->plain, 0);
}

static STATUS open_calls(Op *op, size_t *out_bytes)
{
    AggregateState *s = op->state;
    size_t at = 0;
    s->calls = ARENA_ARRAY(&op->exec->arena, CallState, s->node->n_calls);
    if (s->calls == NULL) {
        return ctx_nomem(op->exec->cx, s->node->n_calls * sizeof *s->calls);
    }
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        const PhysicalAggregateCall *call = &s->node->calls[i];
        ASSERT(call->call.nargs <= AGG_ARGS_MAX);
        s->calls[i].call = call;
        s->calls[i].at = (uint32_t)at;
        at += call->call.state_bytes;
        s->calls[i].sorted = s->calls[i].defers = call->distinct || call->n_order > 0;
        Status st = s->calls[i].sorted ? open_sorter(op, &s->calls[i]) : ST_OK;
        st = st != ST_OK ? st : open_seen(op, &s->calls[i]);
        if (st != ST_OK) {
            return st;
        }
    }
    *out_bytes = at > 0 ? at : 16;
    return ST_OK;
}

static STATUS open_batch(Op *op)
{
    AggregateState *s = op->state;
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    s->hashes = SCRATCH(a, uint64_t, n);
    s->value_hashes = SCRATCH(a, uint64_t, s->has_hashed_calls ? n : 0);
    s->group = SCRATCH(a, uint32_t, n);
    s->sel = SCRATCH(a, uint16_t, n);
    s->filtered = SCRATCH(a, uint16_t, n);
    s->numbers = SCRATCH(a, uint32_t, n);
    s->fresh = SCRATCH(a, uint16_t, n);
    s->others = SCRATCH(a, uint16_t, n);
    s->rest = SCRATCH(a, uint16_t, s->node->sorted ? n : 0);
    s->split = SCRATCH(a, uint16_t, s->plain || n < op_threshold(op, SPLIT_ROWS_MIN) ? 0 : SPLIT_GROUPS * n);
    bool ok = s->rest != NULL && s->split != NULL && s->hashes != NULL && s->group != NULL && s->sel != NULL &&
              s->filtered != NULL && s->numbers != NULL && s->fresh != NULL && s->others != NULL &&
              s->value_hashes != NULL;
    return ok ? ST_OK : ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
}

/* The columns of `spread`, where the groups' keys come behind the hash; and constants for keys that are not grouped by. */
static STATUS plan_rows(Op *op)
{
    AggregateState *s = op->state;
    const PhysicalAggregate *node = s->node;
    Arena *a = &op->exec->arena;
    static const uint64_t is_null[1] = {1};
    static const uint64_t zero[2] VALUE_ALIGNED = {0, 0};
    uint32_t before = 1 + s->n_keys - node->n_keys; /* columns before the inputs */
    uint32_t n = before + node->inputs.n;
    ASSERT(s->n_sets == 0 || node->n_keys <= 64);
    ValueType *types = ARENA_ARRAY(a, ValueType, n);
    s->row = ARENA_ARRAY(a, const Vector *, n);
    s->nulls = ARENA_ARRAY(a, Vector, node->n_keys);
    if (types == NULL || s->row == NULL || s->nulls == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    types[0] = value_type_of(OID_INT8);
    types[1] = value_type_of(OID_INT4); /* the set's number */
    for (uint32_t i = 0; i < node->inputs.n; i++) {
        types[before + i] = node->inputs.exprs[i]->type;
    }
    for (uint32_t i = 0; i < node->n_keys; i++) {
        s->nulls[i] = (Vector){
            .phys = node->inputs.exprs[i]->type.phys,
            .kind = VEC_CONSTANT,
            .capacity = 1,
            .data = (void *)(uintptr_t)zero,
            .nulls = (uint64_t *)(uintptr_t)is_null,
        };
    }
    s->row_types = types;
    s->inputs_of_row = s->row + before;
    return spread_open(&s->spread, op, types, n, NULL, 0);
}

/* Is this input the argument of an aggregate that only counts values, or keeps one of them as it is? */
static bool takes_references(const void *arg, uint32_t input)
{
    enum { PROC_COUNT_VALUES = 2147 };
    const PhysicalAggregate *a = arg;
    for (const PhysicalAggregateCall *c = a->calls; c < a->calls + a->n_calls; c++) {
        if (c->call.nargs == 1 && c->first_arg == input) {
            const Oid fn = c->call.fn->oid;
            return !c->distinct && c->n_order == 0 && (fn == PROC_COUNT_VALUES || fn == PROC_FIRST_OF_GROUP);
        }
    }
    return false;
}

static Status aggregate_open(Op *op)
{
    AggregateState *s = op->state;
    const PhysicalAggregate *node = &op->node->u.aggregate;
    s->node = node;
    budget_init(&s->budget, "aggregate", &op->exec->budget, 0, BUDGET_QUANTUM);
    arena_init(&s->states, &s->budget, STATES_CHUNK_BYTES);
    arena_init(&s->completed, &s->budget, STATES_CHUNK_BYTES);
    arena_init(&s->scratch, &op->exec->budget, SCRATCH_CHUNK_BYTES);
    s->n_sets = node->grouping_sets != NULL ? node->n_grouping_sets : 0;
    s->plain = node->n_keys == 0 && s->n_sets == 0;
    s->n_keys = node->n_keys + (s->n_sets > 0);
    size_t state_bytes = 0;
    Status st = op_exprs_open(op, &node->inputs, op->child[0]->capacity, &s->inputs);
    expr_pass_references(s->inputs.state, takes_references, node);
    st = st != ST_OK ? st : open_calls(op, &state_bytes);
    st = st != ST_OK ? st : open_batch(op);
    if (st != ST_OK || s->plain) {
        op->capacity = 1;
        return st != ST_OK ? st : tuples_open(&s->groups.tuples, op, &s->budget, NULL, 0, false, state_bytes);
    }
    coarser_sets_plan(s);
    st = plan_rows(op);
    return st != ST_OK ? st : groups_open(&s->groups, op, &s->budget, s->row_types + 1, s->n_keys, state_bytes);
}

/* ---- collecting ---- */

/* The rows for which a boolean is true. */
static uint32_t filter_rows(const Vector *v, const uint16_t *sel, uint32_t n, uint16_t *out)
{
    uint32_t mask = vec_mask(v);
    const uint8_t *is_true = v->data;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        out[kept] = (uint16_t)row;
        kept += is_true[row & mask] != 0 && !vec_is_null(v, row);
    }
    return kept;
}

/* A worker hashes values with the keys of their groups, not with their numbers, so that all workers hash them alike. */
static STATUS find_values_of_worker(AggregateState *s, CallState *c, const uint16_t *sel, uint32_t n)
{
    const Tuples *t = &c->seen.tuples;
    memcpy(s->value_hashes, s->hashes, sel_bound(sel, n) * sizeof *s->hashes);
    for (uint32_t i = 1; i < t->n_columns && !t->op->exec->env->all_hashes_equal; i++) {
        type_hash(&t->columns[i].type, c->columns[i], sel, n, true, s->value_hashes);
    }
    return groups_find(&c->seen, c->columns, s->value_hashes, sel, n, s->numbers);
}

/* The first row of each value that the table has no row of yet, to s->fresh; those that find no room there go to the sorter. */
static STATUS take_unseen(Op *op, CallState *c, const uint16_t *sel, uint32_t n, uint32_t *out_n)
{
    COUNT_PATH(aggregate_distinct_hashed);
    AggregateState *s = op->state;
    Groups *g = &c->seen;
    groups_limit(g, op->exec->env->work_mem_bytes);
    Status st = s->is_partial && !s->plain
                    ? find_values_of_worker(s, c, sel, n)
                    : groups_find_keys(g, c->columns + s->plain, sel, n, s->value_hashes, s->numbers);
    if (st != ST_OK) {
        return st;
    }
    *out_n = groups_fresh(g, sel, n, s->fresh);
    if (g->tuples.count < g->max) {
        return ST_OK;
    }
    uint32_t others = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        s->others[others] = (uint16_t)row;
        others += s->numbers[row] == GROUP_NONE;
    }
    if (others > 0 && s->is_partial) {
        return ST_RETRY;
    }
    return others > 0 ? sorter_add(&c->sorter, c->columns, c->keys, s->others, others) : ST_OK;
}

/* Rows for a call that defers them. */
static STATUS collect_for_call(Op *op, CallState *c, const Vector *const *args, const Vector *const *order,
                               const uint32_t *group, const uint16_t *sel, uint32_t n)
{
    static const uint64_t zero[2] VALUE_ALIGNED = {0, 0};
    AggregateState *s = op->state;
    const PhysicalAggregateCall *call = c->call;
    Vector groups = {
        .phys = P_I32,
        .kind = group != NULL ? VEC_FLAT : VEC_CONSTANT,
        .capacity = op->exec->env->vector_size,
        .data = (void *)(uintptr_t)(group != NULL ? (const void *)group : zero),
    };
    uint32_t n_keys = 0;
    c->columns[0] = c->keys[n_keys++] = &groups;
    for (uint32_t i = 0; i < call->n_order; i++) {
        c->keys[n_keys++] = order[i];
    }
    for (uint32_t i = 0; i < call->call.nargs; i++) {
        c->columns[1 + i] = args[i];
        if (call->distinct) {
            c->keys[n_keys++] = args[i];
        }
    }
    if (!c->hashed) {
        return sorter_add(&c->sorter, c->columns, c->keys, sel, n);
    }
    uint32_t fresh = 0;
    Status st = take_unseen(op, c, sel, n, &fresh);
    if (st != ST_OK || fresh == 0 || s->is_partial) {
        return st;
    }
    FnCtx fx = function_ctx(op);
    return agg_update(&fx, &call->call, &s->states, states_of(s, c, 0), s->groups.tuples.stride, group, c->columns + 1,
                      s->fresh, fresh);
}

/* `inputs` are numbered as the node's; `group` NULL: all rows belong to group `first`, otherwise that is 0. */
static STATUS update_call(Op *op, CallState *c, const Vector *const *inputs, const uint32_t *group, uint32_t first,
                          const uint16_t *sel, uint32_t n)
{
    AggregateState *s = op->state;
    const PhysicalAggregateCall *call = c->call;
    if (call->filter >= 0) {
        n = filter_rows(inputs[call->filter], sel, n, s->filtered);
        sel = s->filtered;
    }
    if (c->defers || n == 0) {
        return n == 0 ? ST_OK : collect_for_call(op, c, inputs + call->first_arg, inputs + call->first_order, group, sel, n);
    }
    FnCtx fx = function_ctx(op);
    return agg_update(&fx, &call->call, &s->states, states_of(s, c, first), s->groups.tuples.stride, group,
                      inputs + call->first_arg, sel, n);
}

/* Are there few groups and many rows? Then the rows of each, in their order, are in s->split. */
static bool split_rows(AggregateState *s, const uint32_t *group, const uint16_t *sel, uint32_t n, uint32_t room)
{
    if (group == NULL || s->groups.tuples.count > SPLIT_GROUPS ||
        n < op_threshold(s->groups.tuples.op, SPLIT_ROWS_MIN)) {
        return false;
    }
    uint32_t count[SPLIT_GROUPS] = {0};
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        uint32_t g = group[row];
        s->split[g * room + count[g]++] = (uint16_t)row;
    }
    memcpy(s->n_split, count, sizeof count);
    return true;
}

static STATUS update_split(Op *op, CallState *c, const Vector *const *inputs, uint32_t room)
{
    COUNT_PATH(aggregate_split);
    AggregateState *s = op->state;
    Status st = ST_OK;
    for (uint32_t g = 0; g < s->groups.tuples.count && st == ST_OK; g++) {
        if (s->n_split[g] > 0) {
            st = update_call(op, c, inputs, NULL, g, s->split + g * room, s->n_split[g]);
        }
    }
    return st;
}

static STATUS update_calls(Op *op, const Vector *const *inputs, const uint32_t *group, const uint16_t *sel, uint32_t n)
{
    AggregateState *s = op->state;
    Status st = ST_OK;
    uint32_t room = op->exec->env->vector_size;
    bool split = split_rows(s, group, sel, n, room);
    for (uint32_t i = 0; i < s->node->n_calls && st == ST_OK; i++) {
        CallState *c = &s->calls[i];
        st = split && !c->defers ? update_split(op, c, inputs, room) : update_call(op, c, inputs, group, 0, sel, n);
    }
    arena_reset(&s->scratch);
    return st;
}

/* The states may take twice the memory at which no more groups are made, so that short lists need no sort. */
static STATUS defer_lists_if_full(Op *op)
{
    AggregateState *s = op->state;
    const bool is_full = op->exec->env->spill_always
                             ? s->states.total_bytes > 0
                             : collect_is_full(op, s->states.total_bytes / 2, op->exec->env->work_mem_bytes);
    if (!is_full || s->node->sorted) {
        return ST_OK;
    }
    for (CallState *c = s->calls; c < s->calls + s->node->n_calls; c++) {
        if (c->defers || !agg_is_list(&c->call->call)) {
            continue;
        }
        ASSERT(!s->is_partial && !s->defers_sets);
        if (c->sorter.op == NULL) {
            TRY(open_sorter(op, c));
        }
        c->defers = true;
    }
    return ST_OK;
}

/* Rows as they lie in `spread`, in s->row: to their groups, or to a file. `hashes` NULL: they have none yet. */
static STATUS collect(Op *op, const uint64_t *hashes, const uint16_t *sel, uint32_t n)
{
    AggregateState *s = op->state;
    Groups *g = &s->groups;
    uint32_t had = g->tuples.count;
    if (!s->defers_sets) {
        groups_limit(g, op->exec->env->work_mem_bytes);
    }
    if (s->node->sorted && (had >= op->wanted || had >= op_threshold(op, SORTED_GROUPS))) {
        g->max = had;
    }
    if (s->is_partial && s->has_hashed_calls) { /* find_values_of_worker needs the hash of every row */
        hash_keys(&g->tuples, s->n_keys, s->row + 1, sel, n, s->hashes);
        hashes = s->hashes;
    }
    Status st = s->node->sorted  ? groups_find_sorted(g, s->row + 1, sel, n, s->group)
                : hashes != NULL ? groups_find(g, s->row + 1, hashes, sel, n, s->group)
                                 : groups_find_keys(g, s->row + 1, sel, n, s->hashes, s->group);
    if (st != ST_OK) {
        return st;
    }
    if (g->tuples.count == g->max) {
        TRY(defer_lists_if_full(op));
        uint32_t kept = 0;
        uint32_t others = 0;
        for (uint32_t i = 0; i < n; i++) {
            uint16_t row = (uint16_t)sel_row(sel, i);
            bool none = s->group[row] == GROUP_NONE;
            s->filtered[others] = row;
            others += none;
            s->sel[kept] = row;
            kept += !none;
        }
        if (s->node->sorted) {
            memcpy(s->rest, s->filtered, others * sizeof *s->rest);
            s->n_rest = others;
        } else if (others > 0 && s->is_partial) {
            st = ST_RETRY;
        } else if (others > 0) {
            st = spread_add(&s->spread, 0, s->row, hashes != NULL ? hashes : s->hashes, s->filtered, others);
        }
        sel = s->sel;
        n = kept;
    }
    return st != ST_OK ? st : update_calls(op, s->inputs_of_row, s->group, sel, n);
}

/* Points s->row at the values of one grouping set. `values` NULL: no row, all keys are NULL. */
static void choose_set(AggregateState *s, const Vector *const *values, const Vector *set)
{
    const PhysicalAggregate *node = s->node;
    uint64_t in_set = set != NULL ? node->grouping_sets[*(const int32_t *)set->data] : 0;
    s->row[1] = set; /* otherwise it is the first input */
    for (uint32_t i = 0; i < node->inputs.n && (values != NULL || i < node->n_keys); i++) {
        bool grouped = i >= node->n_keys || set == NULL || in_set >> i & 1;
        s->inputs_of_row[i] = values != NULL && grouped ? values[i] : &s->nulls[i];
    }
}

static STATUS collect_input(Op *op, const Vector *const *values, const uint16_t *sel, uint32_t n)
{
    AggregateState *s = op->state;
    Vector hashes = vec_of_i64(s->hashes, op->exec->env->vector_size);
    Status st = s->defers_sets && coarser_sets_are_due(op, n) ? coarser_sets_make(op) : ST_OK;
    const int32_t first = s->defers_sets ? (int32_t)s->finest_set : 0;
    const int32_t end = s->defers_sets || s->n_sets == 0 ? first + 1 : (int32_t)s->n_sets;
    for (int32_t i = first; i < end && st == ST_OK; i++) {
        Vector set = {.phys = P_I32, .kind = VEC_CONSTANT, .capacity = 1, .data = &i};
        choose_set(s, values, s->n_sets > 0 ? &set : NULL);
        s->row[0] = &hashes;
        st = collect(op, NULL, sel, n);
    }
    return st;
}

/* The one group of a plain aggregate, which is there without rows too. */
static STATUS make_plain_group(AggregateState *s)
{
    return s->groups.tuples.count == 0 ? tuples_add(&s->groups.tuples, NULL, NULL, 1) : ST_OK;
}

Status aggregate_add_chunk(Op *op, const Chunk *in)
{
    AggregateState *s = op->state;
    Status st = op_exprs_take(&s->inputs, op->child[0], &in);
    if (st != ST_OK) {
        return st;
    }
    const uint32_t n = chunk_rows(in);
    if (!s->plain) {
        s->any_row = true;
        return collect_input(op, s->inputs.values, in->sel, n);
    }
    st = s->any_row ? ST_OK : make_plain_group(s);
    s->any_row = true;
    return st != ST_OK ? st : update_calls(op, s->inputs.values, NULL, in->sel, n);
}

/* Without any row there is still a group for each empty grouping set. */
static STATUS add_empty_groups(Op *op)
{
    AggregateState *s = op->state;
    if (s->plain) {
        return make_plain_group(s);
    }
    for (int32_t i = 0; i < (int32_t)s->n_sets; i++) {
        Vector set = {.phys = P_I32, .kind = VEC_CONSTANT, .capacity = 1, .data = &i};
        if (s->node->grouping_sets[i] != 0) {
            continue;
        }
        choose_set(s, NULL, &set);
        hash_keys(&s->groups.tuples, s->n_keys, s->row + 1, NULL, 1, s->hashes);
        TRY(groups_find(&s->groups, s->row + 1, s->hashes, NULL, 1, s->group));
    }
    return ST_OK;
}

static STATUS read_deferred(CallState *c)
{
    c->pending_at = 0;
    return sorter_read(&c->sorter, &c->pending);
}

/* Adds the deferred rows of the groups before `end` to their states, which grow in `arena`. */
static STATUS apply_deferred(Op *op, CallState *c, uint32_t end, Arena *arena)
{
    AggregateState *s = op->state;
    while (c->pending != NULL) {
        const Chunk *in = c->pending;
        const uint32_t *group = in->columns[0].data;
        uint32_t n = 0;
        while (c->pending_at < in->count && group[c->pending_at] < end) {
            s->filtered[n++] = (uint16_t)c->pending_at++;
        }
        if (n == 0) {
            break;
        }
        const Vector *args[AGG_ARGS_MAX];
        for (uint32_t i = 0; i < c->call->call.nargs; i++) {
            args[i] = &in->columns[1 + i];
        }
        FnCtx fx = function_ctx(op);
        TRY(agg_update(&fx, &c->call->call, arena, states_of(s, c, 0), s->groups.tuples.stride, group, args,
                       n < in->count ? s->filtered : NULL, n));
        arena_reset(&s->scratch);
        if (c->pending_at == in->count) {
            TRY(read_deferred(c));
        }
        if (c->pending == NULL) {
            sorter_clear(&c->sorter);
        }
    }
    return ST_OK;
}

/* A hashed call's states are completed at once, since they may be combined with those of workers. */
static STATUS sort_deferred(Op *op, CallState *c)
{
    COUNT_PATH(aggregate_sorted_call);
    AggregateState *s = op->state;
    TRY(sorter_finish(&c->sorter));
    TRY(read_deferred(c));
    if (c->pending == NULL) {
        sorter_clear(&c->sorter);
    }
    return c->hashed || s->plain ? apply_deferred(op, c, GROUP_NONE, &s->states) : ST_OK;
}

/* Completes the groups from `at` to *out_end: at least one, and no more than each sorter's current chunk reaches. */
static STATUS complete_groups(Op *op, uint32_t *out_end)
{
    AggregateState *s = op->state;
    uint32_t end = s->groups.tuples.count;
    for (const CallState *c = s->calls; c < s->calls + s->node->n_calls; c++) {
        if (c->pending != NULL) {
            const uint32_t last = ((const uint32_t *)c->pending->columns[0].data)[c->pending->count - 1];
            ASSERT(last >= s->at && s->dropped == NULL);
            end = last < end ? last + 1 : end;
            end = end - s->at > op->capacity ? s->at + op->capacity : end;
        }
    }
    arena_reset(&s->completed);
    for (CallState *c = s->calls; c < s->calls + s->node->n_calls; c++) {
        TRY(apply_deferred(op, c, end, &s->completed));
    }
    *out_end = end;
    return ST_OK;
}

/* The groups have all of their rows. */
static STATUS finish_calls(Op *op)
{
    AggregateState *s = op->state;
    Status st = ST_OK;
    for (uint32_t i = 0; i < s->node->n_calls && st == ST_OK; i++) {
        st = s->calls[i].defers ? sort_deferred(op, &s->calls[i]) : ST_OK;
    }
    s->collected = true;
    s->at = 0;
    return st;
}

/* All rows of this pass have been seen. */
static STATUS finish_pass(Op *op)
{
    AggregateState *s = op->state;
    Status st = finish_calls(op);
    st = st != ST_OK || s->team == NULL ? st : partial_groups_absorb(op);
    return st != ST_OK || s->plain ? st : spread_close(&s->spread);
}

/* ---- merging what parallel workers have collected ---- */

Status aggregate_make_groups(Op *op, const Vector *const *keys, uint32_t n)
{
    AggregateState *s = op->state;
    s->any_row = true;
    s->defers_sets = false;
    if (s->plain) {
        s->group[0] = 0;
        return make_plain_group(s);
    }
    s->groups.max = GROUP_NONE - 1;
    hash_keys(&s->groups.tuples, s->n_keys, keys, NULL, n, s->hashes);
    return groups_find(&s->groups, keys, s->hashes, NULL, n, s->group);
}

Status aggregate_combine(Op *op, char *into, const char *from)
{
    AggregateState *s = op->state;
    FnCtx fx = function_ctx(op);
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        const size_t at = s->groups.tuples.tail_at + s->calls[i].at;
        TRY(agg_combine(&fx, &s->calls[i].call->call, &s->states, into + at, from + at));
    }
    if (s->scratch.total_bytes > SCRATCH_CHUNK_BYTES) {
        arena_reset(&s->scratch);
    }
    return ST_OK;
}

Status aggregate_add_unseen(Op *op, CallState *c, const uint32_t *group, const Vector *const *args, uint32_t n)
{
    AggregateState *s = op->state;
    FnCtx fx = function_ctx(op);
    const Status st =
        agg_update(&fx, &c->call->call, &s->states, states_of(s, c, 0), s->groups.tuples.stride, group, args, NULL, n);
    arena_reset(&s->scratch);
    return st;
}

Status aggregate_add_distinct(Op *op, CallState *c, const uint32_t *group, const Vector *const *args, uint32_t n)
{
    AggregateState *s = op->state;
    const Status st = collect_for_call(op, c, args, NULL, group, NULL, n);
    arena_reset(&s->scratch);
    return st;
}

/* ---- giving out ---- */

static void forget_groups(AggregateState *s)
{
    mem_free(&s->budget, s->dropped, s->dropped != NULL ? s->groups.tuples.count : 0);
    s->dropped = NULL;
    if (s->plain) {
        tuples_clear(&s->groups.tuples);
    } else {
        groups_clear(&s->groups);
    }
    for (uint32_t i = 0; i < s->node->n_calls && s->calls != NULL; i++) {
        groups_clear(&s->calls[i].seen);
        s->calls[i].defers = s->calls[i].sorted;
        s->calls[i].pending = NULL;
    }
    arena_done(&s->completed);
    arena_done(&s->states);
    arena_init(&s->states, &s->budget, STATES_CHUNK_BYTES);
}

/* Rows that were put aside are collected as the input was. */
static STATUS collect_part(Op *op, SpreadPart *part)
{
    COUNT_PATH(aggregate_spills);
    AggregateState *s = op->state;
    RowReader reader;
    Status st = rows_read_begin(part->rows[0], &reader);
    if (st != ST_OK) {
        return st;
    }
    for (Chunk *in = NULL; (st = rows_read(&reader, &in)) == ST_OK && in != NULL;) {
        for (uint32_t i = 0; i < in->ncolumns; i++) {
            s->row[i] = &in->columns[i];
        }
        st = collect(op, in->columns[0].data, NULL, in->count);
        if (st != ST_OK) {
            break;
        }
    }
    rows_read_end(&reader);
    return st;
}

/* GROUPING(): a number for each grouping set. */
static void put_groupings(const AggregateState *s, uint32_t n, Vector *out)
{
    const Tuples *t = &s->groups.tuples;
    uint32_t n_sets = s->n_sets > 0 ? s->n_sets : 1;
    for (uint32_t g = 0; g < s->node->n_groupings; g++) {
        const int32_t *values = s->node->grouping_values + (size_t)g * n_sets;
        for (uint32_t i = 0; i < n; i++) {
            const char *row = tuple_at(t, s->numbers[i]);
            uint32_t set = s->n_sets > 0 ? *(const uint32_t *)(const void *)(row + t->columns[0].at) : 0;
            ((int32_t *)out[g].data)[i] = values[set];
        }
    }
}

Status aggregate_next_groups(Op *op, Chunk **io_chunk)
{
    AggregateState *s = op->state;
    const Tuples *t = &s->groups.tuples;
    uint32_t n = 0, end = 0;
    TRY(complete_groups(op, &end));
    for (; s->at < end && n < op->capacity; s->at++) {
        while (s->dropped != NULL && s->at + sizeof(uint64_t) < t->count && load_u64(s->dropped + s->at) == ALL_DROPPED) {
            s->at += sizeof(uint64_t);
        }
        s->numbers[n] = s->at;
        n += s->dropped == NULL || !s->dropped[s->at];
    }
    Status st = chunk_room(op, op->node->types, op->node->n_columns, n, io_chunk);
    if (st != ST_OK) {
        return st;
    }
    Chunk *out = *io_chunk;
    chunk_reset(out);
    for (uint32_t i = 0; i < s->node->n_keys; i++) {
        tuples_get(t, i + s->n_keys - s->node->n_keys, s->numbers, n, NULL, &out->columns[i]);
    }
    for (uint32_t i = 0; i < s->node->n_calls && st == ST_OK; i++) {
        FnCtx fx = function_ctx(op);
        st = agg_finalize_groups(&fx, &s->calls[i].call->call, states_of(s, &s->calls[i], 0), t->stride, s->numbers, n,
                          &out->columns[s->node->n_keys + i]);
    }
    arena_reset(&s->scratch);
    put_groupings(s, n, &out->columns[s->node->n_keys + s->node->n_calls]);
    out->count = n;
    return st;
}

/* The groups before them have been given out. The chunk that the rows are of is still there: no other one has been asked for. */
static STATUS collect_rest(Op *op)
{
    COUNT_PATH(aggregate_in_batches);
    AggregateState *s = op->state;
    uint32_t n = s->n_rest;
    forget_groups(s);
    s->n_rest = 0;
    s->at = 0;
    s->collected = false;
    return collect_input(op, s->inputs.values, s->rest, n);
}

static STATUS give_workers_groups(Op *op, ExecAnswer *out_answer)
{
    AggregateState *s = op->state;
    TRY(final_groups_next(op, &op->out));
    *out_answer = op->out != NULL ? EXEC_OUTPUT : EXEC_DONE;
    if (op->out == NULL) {
        team_free(s->team, true);
        s->team = NULL;
    }
    return ST_OK;
}

/* Frees large states as soon as their results are made, before the operators above build on those. */
static void free_given_states(AggregateState *s)
{
    if (s->completed.total_bytes >= SHARED_BYTES_MIN) {
        arena_reset(&s->completed);
    }
    if (s->states.total_bytes >= SHARED_BYTES_MIN && s->at == s->groups.tuples.count) {
        arena_reset(&s->states);
    }
}

static Status aggregate_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    AggregateState *s = op->state;
    Status st = ST_OK;
    op->child[0]->wanted = s->node->sorted ? op->wanted : UINT32_MAX;
    if (!s->began) {
        s->began = true;
        s->gives_alone = s->gives_teams = false;
        s->n_given = 0;
        TRY(partial_groups_collect(op, &s->team));
        s->any_row |= s->team != NULL;
    }
    if (s->gives_teams) {
        return give_workers_groups(op, out_answer);
    }
    if (!s->collected && !op->ended[0]) {
        st = in != NULL ? aggregate_add_chunk(op, in) : ST_OK;
    } else if (s->n_rest > 0 && s->at == s->groups.tuples.count) {
        st = collect_rest(op);
    }
    if (!s->collected && !op->ended[0]) {
        *out_answer = EXEC_INPUT;
        if (st != ST_OK || s->n_rest == 0) {
            return st;
        }
        st = finish_calls(op); /* all is collected but for what follows in order */
    }
    if (!s->collected) {
        st = coarser_sets_make(op);
        st = st != ST_OK || s->any_row ? st : add_empty_groups(op);
        st = st != ST_OK ? st : finish_pass(op);
    }
    while (st == ST_OK && s->at == s->groups.tuples.count) {
        SpreadPart *part = s->plain ? NULL : spread_take(&s->spread);
        forget_groups(s);
        if (part == NULL) {
            *out_answer = EXEC_DONE;
            s->gives_teams = s->team != NULL;
            return s->gives_teams ? give_workers_groups(op, out_answer) : ST_OK;
        }
        st = collect_part(op, part);
        spread_part_free(&s->spread, part);
        st = st != ST_OK ? st : finish_pass(op);
    }
    *out_answer = EXEC_OUTPUT;
    st = st != ST_OK ? st : aggregate_next_groups(op, &s->out);
    free_given_states(s);
    op->out = s->out;
    for (uint32_t i = 0; st == ST_OK && i < s->node->n_keys + s->node->n_calls; i++) {
        op_note_computed(op, i);
    }
    return st;
}

void aggregate_forget(Op *op)
{
    AggregateState *s = op->state;
    forget_groups(s);
    spread_clear(&s->spread);
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        sorter_clear(&s->calls[i].sorter);
    }
    coarser_sets_plan(s);
    s->any_row = s->collected = false;
    s->at = s->n_rest = 0;
}

static Status aggregate_restart(Op *op)
{
    AggregateState *s = op->state;
    team_free(s->team, true);
    s->team = NULL;
    s->began = false;
    aggregate_forget(op);
    op_exprs_restart(&s->inputs);
    return ST_OK;
}

/* What a user's aggregate has looked up may change between transactions. */
static bool aggregate_renew(Op *op)
{
    const PhysicalAggregate *node = &op->node->u.aggregate;
    for (uint32_t i = 0; i < node->n_calls; i++) {
        if ((node->calls[i].call.fn->flags & FN_USER) != 0) {
            return false;
        }
    }
    return op_renew_by_restart(op);
}

static void aggregate_end(Op *op)
{
    AggregateState *s = op->state;
    if (s->node == NULL) {
        return;
    }
    team_free(s->team, false);
    forget_groups(s);
    spread_clear(&s->spread);
    for (uint32_t i = 0; i < s->node->n_calls && s->calls != NULL; i++) {
        sorter_end(&s->calls[i].sorter);
        if (s->calls[i].hashed) {
            budget_done(&s->calls[i].seen_budget);
        }
    }
    arena_done(&s->states);
    arena_done(&s->scratch);
    if (s->out != NULL) {
        chunk_done(s->out);
    }
    for (uint32_t i = 0; i < READY_CHUNKS && s->ready[i] != NULL; i++) {
        chunk_done(s->ready[i]);
    }
    if (s->finer_keys != NULL) {
        chunk_done(s->finer_keys);
    }
    op_exprs_end(&s->inputs);
    budget_done(&s->budget);
}

const OpClass op_aggregate = {
    .state_bytes = sizeof(AggregateState),
    .open = aggregate_open,
    .step = aggregate_step,
    .restart = aggregate_restart,
    .renew = aggregate_renew,
    .end = aggregate_end,
};
