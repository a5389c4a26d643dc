/*
 * exec/parallel/shared_counts.c: see shared_counts.h.
 *
 * The workers borrow the leader's table. They make no groups, so all that they write to it are the counts of the right side. If one
 * fails, those are set to zero again, and the gather gives all rows (T2).
 */
#include "exec/parallel/shared_counts.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/parallel/gather.h"

/* One worker's part, in the arena of its execution. */
typedef struct Counter {
    Groups groups;
    const Vector **keys;
    uint64_t *hashes;
    uint32_t *group;
    bool counts_copies;
} Counter;

/* Relaxed: the counts are read when all workers have ended. A frequent row soon stops being written to. */
static void count_row(const Counter *c, SideCounts *counts)
{
    if (__atomic_load_n(&counts->right, __ATOMIC_RELAXED) < (c->counts_copies ? counts->left : 1)) {
        __atomic_fetch_add(&counts->right, 1, __ATOMIC_RELAXED);
    }
}

static Status count_chunk(Counter *c, const Chunk *rows)
{
    const Tuples *t = &c->groups.tuples;
    const uint32_t n = chunk_rows(rows);
    for (uint32_t i = 0; i < t->n_columns; i++) {
        c->keys[i] = &rows->columns[i];
    }
    hash_keys(t, t->n_columns, c->keys, rows->sel, n, c->hashes);
    TRY(groups_find(&c->groups, c->keys, c->hashes, rows->sel, n, c->group));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t group = c->group[sel_row(rows->sel, i)];
        if (group != GROUP_NONE) {
            count_row(c, counts_of(&c->groups, group));
        }
    }
    return ST_OK;
}

static Status open_counter(const Op *op, const Groups *groups, const Worker *w, Counter *c)
{
    const LogicalSetKind kind = op->node->u.set_operation.kind;
    Arena *arena = &w->exec->arena;
    const uint32_t size = w->exec->env->vector_size;
    *c = (Counter){.keys = ARENA_ARRAY(arena, const Vector *, groups->tuples.n_columns),
                   .hashes = SCRATCH(arena, uint64_t, size),
                   .group = SCRATCH(arena, uint32_t, size),
                   .counts_copies = kind == LOGICAL_INTERSECT_ALL || kind == LOGICAL_EXCEPT_ALL};
    if (c->keys == NULL || c->hashes == NULL || c->group == NULL) {
        return ctx_nomem(w->exec->cx, size * sizeof *c->hashes);
    }
    return groups_borrow(&c->groups, w->top, groups);
}

static Status count_morsels(void *arg, Worker *w)
{
    COUNT_PATH(parallel_set_operation);
    const Groups *groups = arg;
    Counter c;
    TRY(open_counter(groups->tuples.op, groups, w, &c));
    for (uint32_t morsel; worker_begin_morsel(w, &morsel);) {
        Chunk *rows;
        TRY(worker_next(w, &rows));
        while (rows != NULL) {
            TRY(count_chunk(&c, rows));
            TRY(worker_next(w, &rows));
        }
    }
    return ST_OK;
}

Status shared_counts(Op *op, Groups *groups)
{
    Op *gather = op->child[1];
    Team *t = NULL;
    if (gather->class != &op_gather || gather->started) {
        return ST_OK;
    }
    TRY(groups_prepare_lending(groups));
    TRY(gather_take_team(gather, NULL, &t));
    if (t == NULL) {
        return ST_OK;
    }
    bool complete;
    team_offer(t, t->n_morsels);
    const Status st = team_run(t, count_morsels, groups, &complete);
    if (complete) {
        team_leave_rest(t, t->n_morsels);
    } else {
        for (uint32_t i = 0; i < groups->tuples.count; i++) {
            counts_of(groups, i)->right = 0;
        }
        gather_begin_again(gather);
    }
    team_free(t, complete);
    return st;
}
