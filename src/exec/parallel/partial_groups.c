/*
 * exec/parallel/partial_groups.c: see partial_groups.h.
 *
 * Each worker makes groups of its morsels; of DISTINCT calls it only notes the values. If that is little, the leader copies it
 * into its own table. Otherwise everything stays where it is, and the workers go on together:
 *
 *     1  of the values that several have noted for a group, all but one are dropped (duplicates.h)
 *     2  each feeds the values that it still has to its own DISTINCT calls
 *     3  of the groups that several have, one gets the states of the others, which are dropped
 *
 * Without keys the leader combines the workers' states in place of step 3. A worker whose groups exceed work_mem fails: the
 * leader then collects all input alone, and spills as usual.
 *
 * *Late rows*, the unmatched ones of a right join, come when the workers have ended. The leader makes groups of its own of them,
 * which absorb their duplicates among the workers'. That cannot undo step 2, so with DISTINCT calls the leader merges alone.
 *
 * Invariant
 *  A1  After step 3 a state may point into the memory of any worker, so none is freed before all groups are given out.
 */
#include "exec/parallel/partial_groups.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/aggregate.h"
#include "exec/parallel/duplicates.h"
#include "exec/parallel/gather.h"
#include "exec/parallel/pipeline.h"
#include "exec/parallel/sifted_groups.h"

enum { MANY_ROWS = 8192, FORCED_MANY_ROWS = 4, ARENA_BYTES = 4096, GROUP_OVERHEAD_BYTES = 16 };

static AggregateState *state_of(const Team *t, uint32_t worker)
{
    return t->workers[worker]->consumer->state;
}

/* ---- collect ---- */

static bool suits_workers(const Op *op)
{
    const AggregateState *s = op->state;
    if (op->child[0]->class != &op_gather || s->node->sorted || !pipeline_node_is_safe(op->exec, op->node)) {
        return false;
    }
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        const CallState *c = &s->calls[i];
        if (c->sorted ? !c->hashed : !agg_takes_any_order(&c->call->call)) {
            return false;
        }
    }
    const double bytes = op->node->cost.rows * (s->groups.tuples.stride + GROUP_OVERHEAD_BYTES);
    return bytes / 2 < (double)collect_allowance(op, 0, op->exec->env->work_mem_bytes);
}

static Status collect_morsels(void *arg, Worker *w)
{
    (void)arg;
    ((AggregateState *)w->consumer->state)->is_partial = true;
    for (uint32_t morsel; worker_begin_morsel(w, &morsel);) {
        Chunk *rows;
        TRY(worker_next(w, &rows));
        while (rows != NULL) {
            TRY(aggregate_add_chunk(w->consumer, rows));
            TRY(worker_next(w, &rows));
        }
    }
    return coarser_sets_make(w->consumer);
}

/* ---- reading a worker's table ---- */

/* Reads the keys of the rows that are not dropped, a batch at a time. */
typedef struct KeyReader {
    const Tuples *rows;
    const uint8_t *dropped; /* NULL = none is */
    uint32_t at;
    uint32_t *numbers; /* of the batch */
    uint32_t n;
    Chunk keys;
    const Vector **columns;
} KeyReader;

static Status keys_read_begin(const Op *op, Arena *arena, const Tuples *rows, const uint8_t *dropped, KeyReader *out)
{
    const uint32_t size = op->exec->env->vector_size, capacity = rows->count < size ? rows->count + 1 : size;
    ValueType *types = ARENA_ARRAY(arena, ValueType, rows->n_columns);
    *out = (KeyReader){.rows = rows, .dropped = dropped, .numbers = SCRATCH(arena, uint32_t, capacity)};
    out->columns = ARENA_ARRAY(arena, const Vector *, rows->n_columns);
    if (types == NULL || out->columns == NULL || out->numbers == NULL) {
        return ctx_nomem(op->exec->cx, rows->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < rows->n_columns; i++) {
        types[i] = rows->columns[i].type;
    }
    /* The vectors share the strings of the rows, so they own nothing outside the arena. */
    if (!chunk_init(&out->keys, types, rows->n_columns, capacity, arena)) {
        return ctx_nomem(op->exec->cx, rows->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < rows->n_columns; i++) {
        out->columns[i] = &out->keys.columns[i];
    }
    return ST_OK;
}

static bool keys_read(KeyReader *r)
{
    for (r->n = 0; r->at < r->rows->count && r->n < r->keys.capacity; r->at++) {
        r->numbers[r->n] = r->at;
        r->n += r->dropped == NULL || !r->dropped[r->at];
    }
    chunk_reset(&r->keys);
    for (uint32_t i = 0; i < r->keys.ncolumns && r->n > 0; i++) {
        tuples_get(r->rows, i, r->numbers, r->n, NULL, &r->keys.columns[i]);
    }
    return r->n > 0;
}

/* ---- merging by the leader ---- */

/* Merges `groups` into the aggregate `to`, and sets out_moved[group] to each one's number there. */
static Status copy_groups(Op *to, Arena *arena, const Tuples *groups, uint32_t *out_moved)
{
    AggregateState *s = to->state;
    KeyReader r;
    TRY(keys_read_begin(to, arena, groups, NULL, &r));
    while (keys_read(&r)) {
        TRY(ctx_poll(to->exec->cx));
        TRY(aggregate_make_groups(to, r.columns, r.n));
        for (uint32_t i = 0; i < r.n; i++) {
            out_moved[r.numbers[i]] = s->group[i];
            TRY(aggregate_combine(to, tuple_at(&s->groups.tuples, s->group[i]), tuple_at(groups, r.numbers[i])));
        }
    }
    return ST_OK;
}

static Status copy_values(Op *to, Arena *arena, CallState *c, const Tuples *values, const uint32_t *moved)
{
    AggregateState *s = to->state;
    KeyReader r;
    TRY(keys_read_begin(to, arena, values, NULL, &r));
    while (keys_read(&r)) {
        TRY(ctx_poll(to->exec->cx));
        const uint32_t *groups = r.keys.columns[0].data;
        for (uint32_t i = 0; i < r.n && !s->plain; i++) {
            s->group[i] = moved[groups[i]];
        }
        TRY(aggregate_add_distinct(to, c, s->plain ? NULL : s->group, r.columns + !s->plain, r.n));
    }
    return ST_OK;
}

static Status copy_collected(Op *to, Arena *arena, const AggregateState *from)
{
    AggregateState *s = to->state;
    uint32_t *moved = SCRATCH(arena, uint32_t, from->groups.tuples.count);
    if (moved == NULL) {
        return ctx_nomem(to->exec->cx, from->groups.tuples.count * sizeof *moved);
    }
    TRY(copy_groups(to, arena, &from->groups.tuples, moved));
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        TRY(s->calls[i].hashed ? copy_values(to, arena, &s->calls[i], &from->calls[i].seen.tuples, moved) : ST_OK);
    }
    return ST_OK;
}

static Status merge_by_leader(const Team *t, Op *op)
{
    COUNT_PATH(parallel_groups_by_leader);
    Arena arena;
    Status st = ST_OK;
    arena_init(&arena, &op->exec->budget, ARENA_BYTES);
    for (uint32_t w = 0; w < t->n_workers && st == ST_OK; w++) {
        st = copy_collected(op, &arena, state_of(t, w));
        arena_reset(&arena);
    }
    arena_done(&arena);
    return st;
}

/* ---- merging by the workers ---- */

typedef struct Feed {
    uint32_t call;
    const DuplicateTable *tables;
} Feed;

static Status feed_values(void *arg, Worker *w)
{
    const Feed *feed = arg;
    AggregateState *s = w->consumer->state;
    CallState *c = &s->calls[feed->call];
    KeyReader r;
    TRY(keys_read_begin(w->consumer, w->cx.arena, &c->seen.tuples, feed->tables[w->number].dropped, &r));
    while (keys_read(&r)) {
        TRY(ctx_poll(&w->cx));
        TRY(aggregate_add_unseen(w->consumer, c, s->plain ? NULL : r.keys.columns[0].data, r.columns + !s->plain, r.n));
    }
    groups_clear(&c->seen);
    return ST_OK;
}

/* Steps 1 and 2 */
static Status merge_values(Team *t, Arena *arena, uint32_t call, DuplicateTable *tables, bool *out_complete)
{
    COUNT_PATH(parallel_distinct_values);
    for (uint32_t w = 0; w < t->n_workers; w++) {
        const AggregateState *s = state_of(t, w);
        const Groups *values = &s->calls[call].seen;
        tables[w] =
            (DuplicateTable){values, s->plain ? NULL : &s->groups.tuples, arena_alloc0(arena, values->tuples.count)};
        if (tables[w].dropped == NULL) {
            return ctx_nomem(t->leader->cx, values->tuples.count);
        }
    }
    TRY(duplicates_drop(t, tables, NULL, out_complete));
    return *out_complete ? team_run(t, feed_values, &(Feed){call, tables}, out_complete) : ST_OK;
}

static Status combine_duplicates(Worker *w, char *kept, const char *dropped)
{
    return aggregate_combine(w->consumer, kept, dropped);
}

/* Step 3 */
static Status merge_groups(Team *t, DuplicateTable *tables, bool *out_complete)
{
    for (uint32_t w = 0; w < t->n_workers; w++) {
        AggregateState *s = state_of(t, w);
        s->dropped = table_alloc0(&s->budget, s->groups.tuples.count);
        if (s->dropped == NULL) {
            return ctx_nomem(t->leader->cx, s->groups.tuples.count);
        }
        tables[w] = (DuplicateTable){.rows = &s->groups, .dropped = s->dropped};
    }
    return duplicates_drop(t, tables, combine_duplicates, out_complete);
}

static Status combine_states(const Team *t, Op *op)
{
    const AggregateState *s = op->state;
    TRY(aggregate_make_groups(op, NULL, 1));
    for (uint32_t w = 0; w < t->n_workers; w++) {
        const Tuples *from = &state_of(t, w)->groups.tuples;
        TRY(from->count > 0 ? aggregate_combine(op, tuple_at(&s->groups.tuples, 0), tuple_at(from, 0)) : ST_OK);
    }
    return ST_OK;
}

static Status merge_by_workers(Team *t, Op *op, bool *out_complete)
{
    COUNT_PATH(parallel_groups_by_workers);
    const AggregateState *s = op->state;
    Arena arena;
    arena_init(&arena, &op->exec->budget, ARENA_BYTES);
    DuplicateTable *tables = ARENA_ARRAY(&arena, DuplicateTable, t->n_workers);
    Status st = tables != NULL ? ST_OK : ctx_nomem(op->exec->cx, t->n_workers * sizeof *tables);
    for (uint32_t i = 0; i < s->node->n_calls && st == ST_OK && *out_complete; i++) {
        st = s->calls[i].hashed ? merge_values(t, &arena, i, tables, out_complete) : ST_OK;
    }
    if (st == ST_OK && *out_complete) {
        st = s->plain ? combine_states(t, op) : merge_groups(t, tables, out_complete);
    }
    arena_done(&arena);
    return st;
}

/* ---- late rows ---- */

static Status absorb_duplicates(Op *op, Op *copy, const KeyReader *r)
{
    const AggregateState *s = op->state;
    AggregateState *from = copy->state;
    from->groups.max = from->groups.tuples.count;
    TRY(groups_find(&from->groups, r->columns, s->hashes, NULL, r->n, s->group));
    for (uint32_t i = 0; i < r->n; i++) {
        const uint32_t duplicate = s->group[i];
        if (duplicate != GROUP_NONE && !from->dropped[duplicate]) {
            from->dropped[duplicate] = true;
            TRY(aggregate_combine(op, tuple_at(r->rows, r->numbers[i]), tuple_at(&from->groups.tuples, duplicate)));
        }
    }
    return ST_OK;
}

static Status absorb_all(Op *op, Arena *arena)
{
    const AggregateState *s = op->state;
    KeyReader r;
    TRY(keys_read_begin(op, arena, &s->groups.tuples, NULL, &r));
    while (keys_read(&r)) {
        TRY(ctx_poll(op->exec->cx));
        hash_keys(&s->groups.tuples, s->n_keys, r.columns, NULL, r.n, s->hashes);
        for (uint32_t w = 0; w < s->team->n_workers; w++) {
            TRY(absorb_duplicates(op, s->team->workers[w]->consumer, &r));
        }
    }
    return ST_OK;
}

Status partial_groups_absorb(Op *op)
{
    Arena arena;
    arena_init(&arena, &op->exec->budget, ARENA_BYTES);
    const Status st = absorb_all(op, &arena);
    arena_done(&arena);
    return st;
}

/* ---- the whole ---- */

static uint64_t count_collected(const Team *t)
{
    uint64_t n = 0;
    for (uint32_t w = 0; w < t->n_workers; w++) {
        const AggregateState *s = t->workers[w]->consumer->state;
        n += s->groups.tuples.count;
        for (uint32_t i = 0; i < s->node->n_calls; i++) {
            n += s->calls[i].seen.tuples.count;
        }
    }
    return n;
}

Status partial_groups_collect(Op *op, Team **out_team)
{
    const AggregateState *s = op->state;
    Team *t = *out_team = NULL;
    if (!suits_workers(op)) {
        return ST_OK;
    }
    const Physical *sieve = groups_sieve(op);
    TRY(gather_take_team(op->child[0], sieve != NULL ? sieve : op->node, &t));
    if (t == NULL) {
        return ST_OK;
    }
    bool complete;
    team_offer(t, t->n_morsels);
    Status st = team_run(t, collect_morsels, NULL, &complete);
    const bool by_workers =
        st == ST_OK && complete && !(s->has_hashed_calls && gather_has_late_rows(op->child[0])) &&
        count_collected(t) >= (op->exec->env->parallel.forced ? FORCED_MANY_ROWS : op_threshold(op, MANY_ROWS));
    if (st == ST_OK && complete) {
        st = (by_workers ? merge_by_workers(t, op, &complete) : merge_by_leader(t, op));
    }
    if (st == ST_OUT_OF_MEMORY) { /* one table may fit where several did not */
        err_clear(op->exec->cx->err);
        aggregate_forget(op);
        complete = false;
        st = ST_OK;
    }
    complete &= st == ST_OK;
    team_leave_rest(t, complete ? t->n_morsels : 0);
    if (complete && by_workers && !s->plain) {
        *out_team = t;
    } else {
        team_free(t, complete);
    }
    return st;
}
