/*
 * exec/parallel/shared_build.c: see shared_build.h.
 *
 * Key idea: the place of a morsel's tuples in the table is the sum of the counts of all morsels before it. A worker makes the
 * tuples of a morsel in a small buffer of its own and publishes their count. It copies them to the table once all earlier counts
 * are known, and takes further morsels meanwhile, so nobody waits. When the table is too small the run ends, and the leader
 * enlarges it to what the morsels so far predict.
 *
 * If a worker fails or the rows exceed work_mem, all is dropped, and the gather gives the rows in rounds (T2).
 *
 * Invariants
 *  B1  Within a run the table does not move, and each of its places is written by one worker and read by none.
 *  B2  Between runs, the morsels that have a count are the first ones, unless a worker has failed.
 */
#include "exec/parallel/shared_build.h"

#include <math.h>

#include "base/cache.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/parallel/gather.h"
#include "exec/parallel/pipeline.h"

enum { ARENA_BYTES = 4096, SLOT_BYTES_PER_TUPLE = 2 * sizeof(uint64_t) };

/* Of a prediction: its margin, and how far it may exceed the rows so far if the plan expects fewer. */
static const double PREDICTION_MARGIN = 1.125, GROWTH_MAX = 8;

/* One worker's part. */
typedef struct Share {
    OpExprs keys;
    JoinIntake intake;
    Tuples waiting;   /* of its morsels from `morsel` on. The strings are those of all its morsels */
    KeyRange *ranges; /* [n_keys] */
    uint32_t morsel;  /* the first that it has not passed, */
    uint64_t place;   /* and where the tuples of that morsel begin */
    char gap[CACHE_LINE_BYTES];
} Share;

typedef struct Build {
    JoinState *join;
    Team *team;
    Arena arena;
    Share *shares;            /* by worker */
    _Atomic uint64_t *counts; /* by morsel: its worker's number + 1 above its count of tuples; 0 = not known yet */
    uint32_t n_counted;       /* the leader's: the morsels of all runs so far, */
    uint64_t n_tuples;        /* and the sum of their counts */
} Build;

/* ---- a worker ---- */

/* Relaxed: a number is all that is handed over. The tuples themselves are read after the run. */
static uint64_t count_of(const Build *b, uint32_t morsel)
{
    return morsel < b->team->n_morsels ? atomic_load_explicit(&b->counts[morsel], memory_order_relaxed) : 0;
}

/* Moves the worker's tuples whose places are known to the table. False: the table has no room for some of them. */
static bool place_tuples(const Build *b, uint32_t worker)
{
    Share *share = &b->shares[worker];
    Tuples *from = &share->waiting;
    const Tuples *table = &b->join->table;
    uint32_t moved = 0;
    uint64_t word;
    for (; (word = count_of(b, share->morsel)) != 0; share->morsel++) {
        const uint32_t n = (uint32_t)word;
        if (word >> 32 == worker + 1 && n > 0) {
            if (share->place + n > table->capacity) {
                break;
            }
            memcpy(tuple_at(table, (uint32_t)share->place), tuple_at(from, moved), (size_t)n * table->stride);
            moved += n;
        }
        share->place += n;
    }
    if (moved > 0) {
        from->count -= moved;
        memmove(from->rows, tuple_at(from, moved), (size_t)from->count * from->stride);
    }
    return word == 0;
}

static Status take_morsel(const Build *b, Worker *w)
{
    const JoinState *s = b->join;
    Share *share = &b->shares[w->number];
    Chunk *rows;
    TRY(worker_next(w, &rows));
    while (rows != NULL) {
        if (collect_is_full(w->top, budget_used(&s->budget), w->exec->env->work_mem_bytes)) {
            return ST_RETRY;
        }
        TRY(join_intake(s, w->top, rows, &share->intake));
        TRY(join_add_tuples(s, &share->intake, &share->waiting, share->ranges));
        TRY(worker_next(w, &rows));
    }
    return ST_OK;
}

static Status take_morsels(void *arg, Worker *w)
{
    const Build *b = arg;
    const Tuples *waiting = &b->shares[w->number].waiting;
    for (uint32_t morsel;;) {
        if (!place_tuples(b, w->number)) {
            team_stop(w->team);
        }
        if (!worker_begin_morsel(w, &morsel)) {
            return ST_OK;
        }
        const uint32_t before = waiting->count;
        TRY(take_morsel(b, w));
        atomic_store_explicit(&b->counts[morsel], (uint64_t)(w->number + 1) << 32 | (waiting->count - before),
                              memory_order_relaxed);
    }
}

/* ---- the leader ---- */

static Status open_share(const JoinState *s, const Worker *w, Share *share)
{
    Arena *arena = &w->exec->arena;
    const uint32_t size = w->exec->env->vector_size;
    share->intake = (JoinIntake){.keys = &share->keys,
                                 .row = ARENA_ARRAY(arena, const Vector *, 1 + s->table.n_columns),
                                 .hashes = SCRATCH(arena, uint64_t, size),
                                 .sel_room = SCRATCH(arena, uint16_t, size)};
    share->ranges = ARENA_ARRAY(arena, KeyRange, s->n_keys);
    if (share->intake.row == NULL || share->intake.hashes == NULL || share->intake.sel_room == NULL ||
        share->ranges == NULL) {
        return ctx_nomem(w->exec->cx, size * sizeof(uint64_t));
    }
    key_ranges_clear(share->ranges, s->n_keys);
    TRY(op_exprs_open(w->top, &s->node->right_keys, w->top->capacity, &share->keys));
    return tuples_open(&share->waiting, w->top, s->table.budget, s->spread.types[1] + 1, s->table.n_columns, true, 0);
}

static Status open_build(Build *b)
{
    JoinState *s = b->join;
    const Team *t = b->team;
    b->shares = ARENA_ARRAY(&b->arena, Share, t->n_workers);
    b->counts = arena_alloc0(&b->arena, t->n_morsels * sizeof *b->counts);
    s->workers_strings = mem_alloc0(&s->budget, t->n_workers * sizeof *s->workers_strings);
    s->n_workers_strings = s->workers_strings != NULL ? t->n_workers : 0;
    if (b->shares == NULL || b->counts == NULL || s->workers_strings == NULL) {
        return ctx_nomem(s->op->exec->cx, t->n_morsels * sizeof *b->counts);
    }
    for (uint32_t i = 0; i < t->n_workers; i++) {
        TRY(open_share(s, t->workers[i], &b->shares[i]));
    }
    return ST_OK;
}

static void close_build(Build *b)
{
    for (uint32_t i = 0; b->shares != NULL && i < b->team->n_workers; i++) {
        op_exprs_end(&b->shares[i].keys);
        tuples_clear(&b->shares[i].waiting);
    }
    arena_done(&b->arena);
}

/* The tuples that work_mem has room for, with their slots. */
static double tuples_allowed(const JoinState *s)
{
    const size_t bytes = collect_allowance(s->op, budget_used(&s->budget), s->op->exec->env->work_mem_bytes);
    return (double)bytes / (s->table.stride + SLOT_BYTES_PER_TUPLE);
}

static uint32_t predict_tuples(const Build *b)
{
    const double have = (double)b->n_tuples, planned = b->join->op->node->right->cost.rows;
    if (b->n_counted == b->team->n_morsels || b->n_counted == 0) {
        return (uint32_t)b->n_tuples;
    }
    const double likely = PREDICTION_MARGIN * have * b->team->n_morsels / b->n_counted;
    const double most = fmin(fmax(GROWTH_MAX * have, 2 * planned), fmin(tuples_allowed(b->join) / 2, INT32_MAX));
    return (uint32_t)fmax(have, fmin(likely, most));
}

static bool fits(const Build *b)
{
    const Op *op = b->join->op;
    const size_t bytes = budget_used(&b->join->budget) + b->n_tuples * SLOT_BYTES_PER_TUPLE;
    return b->n_tuples <= INT32_MAX && !collect_is_full(op, bytes, op->exec->env->work_mem_bytes);
}

/* Afterwards every morsel has a count and the table has room for all, or *out_complete is false. */
static Status run_workers(Build *b, bool *out_complete)
{
    COUNT_PATH(parallel_join_build);
    Team *t = b->team;
    *out_complete = true;
    while (*out_complete && b->n_counted < t->n_morsels) {
        team_offer(t, t->n_morsels);
        TRY(team_run(t, take_morsels, b, out_complete));
        for (; count_of(b, b->n_counted) != 0; b->n_counted++) { /* B2 */
            b->n_tuples += (uint32_t)count_of(b, b->n_counted);
        }
        *out_complete &= fits(b);
        if (*out_complete && b->n_tuples > b->join->table.capacity) {
            TRY(tuples_reserve(&b->join->table, predict_tuples(b)));
        }
    }
    return ST_OK;
}

/* Moves the workers' remaining tuples into the join's table, with their strings, NULL flags and key ranges. */
static void take_shares(const Build *b)
{
    JoinState *s = b->join;
    for (uint32_t w = 0; w < b->team->n_workers; w++) {
        Share *share = &b->shares[w];
        const bool has_room = place_tuples(b, w);
        ASSERT(has_room && share->waiting.count == 0 && share->place == b->n_tuples);
        for (uint32_t i = 0; i < s->table.n_columns; i++) {
            s->table.columns[i].nulls |= share->waiting.columns[i].nulls;
        }
        for (uint32_t i = 0; i < s->n_keys; i++) {
            key_range_join(&s->ranges[i], share->ranges[i]);
        }
        s->workers_strings[w] = share->waiting.strings;
        arena_init(&share->waiting.strings, &s->budget, ARENA_BYTES);
    }
    s->table.count = (uint32_t)b->n_tuples;
    tuples_trim(&s->table);
}

static bool suits_workers(const JoinState *s)
{
    const Op *op = s->op;
    return op->child[1]->class == &op_gather && !op->child[1]->started && !op->exec->env->spill_always &&
           !s->node->null_aware && pipeline_node_is_safe(op->exec, op->node) &&
           op->node->right->cost.rows < tuples_allowed(s);
}

Status shared_build(JoinState *s)
{
    Build b = {.join = s};
    TRY(suits_workers(s) ? gather_take_team(s->op->child[1], NULL, &b.team) : ST_OK);
    if (b.team == NULL) {
        return ST_OK;
    }
    ASSERT(s->table.count == 0 && s->workers_strings == NULL);
    bool complete = false;
    arena_init(&b.arena, &s->op->exec->budget, ARENA_BYTES);
    Status st = open_build(&b);
    if (st == ST_OK) {
        st = run_workers(&b, &complete);
    }
    complete &= st == ST_OK;
    if (complete) {
        take_shares(&b);
        team_leave_rest(b.team, b.team->n_morsels);
    } else {
        join_table_clear(s);
        gather_begin_again(s->op->child[1]);
    }
    close_build(&b);
    team_free(b.team, complete);
    if (st == ST_OUT_OF_MEMORY) { /* one thread may need less, and can spill */
        err_clear(s->op->exec->cx->err);
        return ST_OK;
    }
    return st;
}
