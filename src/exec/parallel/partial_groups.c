/*
 * exec/parallel/partial_groups.c: see partial_groups.h.
 *
 *     collect   each worker makes groups of its morsels; of DISTINCT calls it only notes the values
 *     divide    it orders its groups and values by hash into parts, one for each worker
 *     merge     worker p adds part p of all others to its own groups, and feeds the DISTINCT calls
 *     compact   it drops its groups of other parts
 *
 * With few groups there is one part, which the leader merges. Without keys, the values of DISTINCT calls are divided by their
 * own hashes, and the leader combines the workers' states. A worker whose groups exceed work_mem fails: the leader then
 * collects all input alone, and spills as usual.
 *
 * Invariant
 *  A1  During the merge a worker's rows do not move, and only those of its own part change. Others read the rest.
 */
#include "exec/parallel/partial_groups.h"

#include "base/try.h"
#include "base/work.h"
#include "exec/aggregate.h"
#include "exec/parallel/gather.h"
#include "exec/parallel/pipeline.h"

enum { DIVIDED_FROM = 8192, FORCED_DIVIDED_FROM = 4, ARENA_BYTES = 4096, GROUP_OVERHEAD_BYTES = 16 };

/* Rows of a table in the order of their parts. */
typedef struct Parts {
    Tuples rows; /* a view that stays as it is while the table grows (A1) */
    uint32_t *order;
    uint32_t *starts; /* in `order`, by part, and the end */
} Parts;

typedef struct Share {
    Arena arena;
    Parts groups;
    Groups *noted;   /* by call: the values that a DISTINCT call has met */
    Parts *values;   /* the same, divided */
    uint32_t *moved; /* by group: its number where it is merged */
} Share;

typedef struct Merge {
    Team *team;
    Share *shares; /* by worker */
    uint32_t n_parts;
} Merge;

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
    return ST_OK;
}

/* ---- divide ---- */

/* By the upper bits; the slots of a table go by the lower ones. */
static uint32_t part_of(uint64_t hash, uint32_t n_parts)
{
    return (uint32_t)((hash >> 32) * n_parts >> 32);
}

/* `groups` NULL: by the rows' own hashes. Otherwise by those of the groups that their first column numbers. */
static uint32_t part_of_row(const Tuples *rows, uint32_t i, const Tuples *groups, uint32_t n_parts)
{
    if (groups == NULL) {
        return part_of(tuple_head(rows, i)->hash, n_parts);
    }
    uint32_t group;
    memcpy(&group, tuple_at(rows, i) + rows->columns[0].at, sizeof group);
    return part_of(tuple_head(groups, group)->hash, n_parts);
}

static Status divide_rows(Ctx *cx, Arena *arena, const Tuples *rows, const Tuples *groups, uint32_t n_parts, Parts *out)
{
    *out = (Parts){.rows = *rows,
                   .order = SCRATCH(arena, uint32_t, rows->count),
                   .starts = ARENA_ARRAY(arena, uint32_t, n_parts + 2)};
    out->rows.columns = arena_copy(arena, rows->columns, rows->n_columns * sizeof *rows->columns);
    uint16_t *parts = SCRATCH(arena, uint16_t, rows->count);
    if (out->order == NULL || out->starts == NULL || out->rows.columns == NULL || parts == NULL) {
        return ctx_nomem(cx, rows->count * sizeof *out->order);
    }
    uint32_t *next = out->starts + 1; /* filling a part moves its start to that of the next one */
    for (uint32_t i = 0; i < rows->count; i++) {
        TRY(ctx_round(cx, i));
        parts[i] = (uint16_t)part_of_row(rows, i, groups, n_parts);
        next[parts[i] + 1]++;
    }
    for (uint32_t p = 1; p < n_parts; p++) {
        next[p] += next[p - 1];
    }
    for (uint32_t i = 0; i < rows->count; i++) {
        out->order[next[parts[i]]++] = i;
    }
    return ST_OK;
}

static Status divide(void *arg, Worker *w)
{
    const Merge *m = arg;
    Share *share = &m->shares[w->number];
    AggregateState *s = w->consumer->state;
    const Tuples *groups = &s->groups.tuples;
    const uint32_t n_calls = s->node->n_calls;
    s->is_partial = false;
    share->values = ARENA_ARRAY(&share->arena, Parts, n_calls);
    share->noted = ARENA_ARRAY(&share->arena, Groups, n_calls);
    share->moved = SCRATCH(&share->arena, uint32_t, groups->count);
    if (share->values == NULL || share->noted == NULL || share->moved == NULL) {
        return ctx_nomem(&w->cx, groups->count * sizeof *share->moved);
    }
    for (uint32_t i = 0; i < n_calls; i++) {
        if (s->calls[i].hashed) {
            TRY(aggregate_take_seen(w->consumer, &s->calls[i], &share->noted[i]));
            TRY(divide_rows(&w->cx, &share->arena, &share->noted[i].tuples, s->plain ? NULL : groups, m->n_parts,
                            &share->values[i]));
        }
    }
    return divide_rows(&w->cx, &share->arena, groups, NULL, m->n_parts, &share->groups);
}

static uint32_t part_rows(const Parts *parts, uint32_t part)
{
    return parts->starts[part + 1] - parts->starts[part];
}

/* A1 */
static Status make_room(void *arg, Worker *w)
{
    const Merge *m = arg;
    Tuples *own = &((AggregateState *)w->consumer->state)->groups.tuples;
    uint64_t coming = 0;
    for (uint32_t i = 0; i < m->team->n_workers; i++) {
        coming += i != w->number ? part_rows(&m->shares[i].groups, w->number) : 0;
    }
    TRY(coming < UINT32_MAX ? tuples_reserve(own, (uint32_t)coming) : ST_RETRY);
    m->shares[w->number].groups.rows.rows = own->rows;
    return ST_OK;
}

/* ---- merge ---- */

/* Reads the keys of a part's rows, a batch at a time. */
typedef struct PartReader {
    const Parts *parts;
    uint32_t at, end;
    const uint32_t *numbers; /* of the batch */
    uint32_t n;
    Chunk *keys;
    const Vector **columns;
} PartReader;

static Status part_read_begin(Op *op, const Parts *parts, uint32_t part, PartReader *out)
{
    Arena *arena = op->exec->cx->arena;
    const Tuples *rows = &parts->rows;
    ValueType *types = ARENA_ARRAY(arena, ValueType, rows->n_columns);
    *out = (PartReader){.parts = parts, .at = parts->starts[part], .end = parts->starts[part + 1]};
    out->columns = ARENA_ARRAY(arena, const Vector *, rows->n_columns);
    out->keys = ARENA_NEW(arena, Chunk);
    if (types == NULL || out->columns == NULL || out->keys == NULL) {
        return ctx_nomem(op->exec->cx, rows->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < rows->n_columns; i++) {
        types[i] = rows->columns[i].type;
    }
    /* The vectors share the strings of the rows, so they own nothing outside the arena. */
    if (!chunk_init(out->keys, types, rows->n_columns, op->exec->env->vector_size, arena)) {
        return ctx_nomem(op->exec->cx, rows->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < rows->n_columns; i++) {
        out->columns[i] = &out->keys->columns[i];
    }
    return ST_OK;
}

static bool part_read(PartReader *r)
{
    r->numbers = r->parts->order + r->at;
    r->n = r->end - r->at < r->keys->capacity ? r->end - r->at : r->keys->capacity;
    r->at += r->n;
    chunk_reset(r->keys);
    for (uint32_t i = 0; i < r->keys->ncolumns && r->n > 0; i++) {
        tuples_get(&r->parts->rows, i, r->numbers, r->n, NULL, &r->keys->columns[i]);
    }
    return r->n > 0;
}

static Status merge_groups(Op *to, Share *from, uint32_t part)
{
    AggregateState *s = to->state;
    const Tuples *rows = &from->groups.rows;
    PartReader r;
    TRY(part_read_begin(to, &from->groups, part, &r));
    while (part_read(&r)) {
        TRY(ctx_poll(to->exec->cx));
        for (uint32_t i = 0; i < r.n; i++) {
            s->hashes[i] = tuple_head(rows, r.numbers[i])->hash;
        }
        TRY(aggregate_make_groups(to, r.columns, r.n));
        for (uint32_t i = 0; i < r.n; i++) {
            from->moved[r.numbers[i]] = s->group[i];
            TRY(aggregate_combine(to, s->group[i], tuple_at(rows, r.numbers[i])));
        }
    }
    return ST_OK;
}

static Status merge_values(Op *to, const Share *from, uint32_t call, uint32_t part)
{
    AggregateState *s = to->state;
    PartReader r;
    TRY(part_read_begin(to, &from->values[call], part, &r));
    while (part_read(&r)) {
        TRY(ctx_poll(to->exec->cx));
        const uint32_t *groups = r.keys->columns[0].data;
        for (uint32_t i = 0; i < r.n && !s->plain; i++) {
            s->group[i] = from->moved[groups[i]];
        }
        TRY(aggregate_add_distinct(to, &s->calls[call], s->plain ? NULL : s->group, r.columns + !s->plain, r.n));
    }
    return ST_OK;
}

/* `to` is the worker with the part's number, or the leader. Workers without keys leave their states to the leader. */
static Status merge_part(const Merge *m, Op *to, bool is_leader, uint32_t part)
{
    const AggregateState *s = to->state;
    Arena *scratch = to->exec->cx->arena;
    for (uint32_t w = 0; w < m->team->n_workers; w++) {
        Share *from = &m->shares[w];
        const ArenaMark mark = arena_mark(scratch);
        if (!is_leader && w == part && !s->plain) {
            for (uint32_t i = from->groups.starts[part]; i < from->groups.starts[part + 1]; i++) {
                from->moved[from->groups.order[i]] = from->groups.order[i];
            }
        } else if (is_leader || !s->plain) {
            TRY(merge_groups(to, from, part));
        }
        for (uint32_t i = 0; i < s->node->n_calls; i++) {
            TRY(s->calls[i].hashed ? merge_values(to, from, i, part) : ST_OK);
        }
        arena_rewind(scratch, mark);
    }
    return ST_OK;
}

static Status merge(void *arg, Worker *w)
{
    const Merge *m = arg;
    TRY(((AggregateState *)w->consumer->state)->plain ? aggregate_make_groups(w->consumer, NULL, 1) : ST_OK);
    TRY(merge_part(m, w->consumer, false, w->number));
    return aggregate_finish_calls(w->consumer);
}

static Status compact(void *arg, Worker *w)
{
    const Merge *m = arg;
    const Parts *parts = &m->shares[w->number].groups;
    Tuples *rows = &((AggregateState *)w->consumer->state)->groups.tuples;
    const uint32_t *own = parts->order + parts->starts[w->number];
    const uint32_t n_own = part_rows(parts, w->number), n_new = rows->count - parts->rows.count;
    for (uint32_t i = 0; i < n_own + n_new; i++) {
        TRY(ctx_round(&w->cx, i));
        memmove(tuple_at(rows, i), tuple_at(rows, i < n_own ? own[i] : parts->rows.count + i - n_own), rows->stride);
    }
    rows->count = n_own + n_new;
    return ST_OK;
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

static Status merge_by_leader(const Merge *m, Op *op)
{
    Ctx *cx = op->exec->cx;
    Arena *outer = cx->arena;
    cx->arena = &m->shares[0].arena;
    Status st = ST_OK;
    for (uint32_t w = 0; w < m->team->n_workers && st == ST_OK; w++) {
        st = divide((void *)(uintptr_t)m, m->team->workers[w]);
    }
    st = st == ST_OK ? merge_part(m, op, true, 0) : st;
    cx->arena = outer;
    return st;
}

static Status combine_states(const Team *t, Op *op)
{
    TRY(aggregate_make_groups(op, NULL, 1));
    for (uint32_t w = 0; w < t->n_workers; w++) {
        const AggregateState *from = t->workers[w]->consumer->state;
        TRY(aggregate_combine(op, 0, tuple_at(&from->groups.tuples, 0)));
    }
    return ST_OK;
}

static Status merge_by_workers(Merge *m, Op *op, bool *out_complete)
{
    static TeamTask *const with_keys[] = {divide, make_room, merge, compact, NULL};
    static TeamTask *const without_keys[] = {divide, merge, NULL};
    const bool plain = ((const AggregateState *)op->state)->plain;
    for (TeamTask *const *task = plain ? without_keys : with_keys; *task != NULL && *out_complete; task++) {
        TRY(team_run(m->team, *task, m, out_complete));
    }
    return plain && *out_complete ? combine_states(m->team, op) : ST_OK;
}

static Status merge_all(Team *t, Op *op, bool divided, bool *out_complete)
{
    Budget *budget = &op->exec->budget;
    const uint32_t n_calls = op->node->u.aggregate.n_calls;
    Merge m = {t, mem_alloc0(budget, t->n_workers * sizeof *m.shares), divided ? t->n_workers : 1};
    if (m.shares == NULL) {
        *out_complete = false;
        return ST_OK;
    }
    for (uint32_t w = 0; w < t->n_workers; w++) {
        arena_init(&m.shares[w].arena, budget, ARENA_BYTES);
    }
    const Status st = divided ? merge_by_workers(&m, op, out_complete) : merge_by_leader(&m, op);
    for (uint32_t w = 0; w < t->n_workers; w++) {
        for (uint32_t i = 0; i < n_calls && m.shares[w].noted != NULL; i++) {
            groups_clear(&m.shares[w].noted[i]);
        }
        arena_done(&m.shares[w].arena);
    }
    mem_free(budget, m.shares, t->n_workers * sizeof *m.shares);
    return st;
}

Status partial_groups_collect(Op *op, Team **out_team)
{
    const AggregateState *s = op->state;
    Team *t = *out_team = NULL;
    TRY(suits_workers(op) ? gather_take_team(op->child[0], &t) : ST_OK);
    if (t == NULL) {
        return ST_OK;
    }
    bool complete;
    team_offer(t, t->n_morsels);
    Status st = team_run(t, collect_morsels, NULL, &complete);
    const bool divided = !gather_has_late_rows(op->child[0]) &&
                         count_collected(t) >= (op->exec->env->parallel.forced ? FORCED_DIVIDED_FROM : DIVIDED_FROM);
    st = st == ST_OK && complete ? merge_all(t, op, divided, &complete) : st;
    if (st == ST_OUT_OF_MEMORY) { /* one table may fit where several did not */
        err_clear(op->exec->cx->err);
        aggregate_forget(op);
        complete = false;
        st = ST_OK;
    }
    complete &= st == ST_OK;
    team_leave_rest(t, complete ? t->n_morsels : 0);
    if (complete && divided && !s->plain) {
        *out_team = t;
    } else {
        team_free(t, complete);
    }
    return st;
}
