/*
 * exec/parallel/gather.c: see gather.h.
 *
 * The workers run in rounds. In a round each keeps the output of its morsels, and the leader then gives these out in the order of
 * the morsels. A sort with a limit and a DISTINCT have the workers drop most rows first (OpClass.narrow). After the last
 * morsel, or the last before one that failed, the leader's own pipeline goes on.
 *
 * A subquery runs only when a row needs it. To learn which ones do, a *trial* runs the pipeline up to its first output in a team that is
 * thrown away. The leader computes the values that the trial lacks, with workers of their own, and the real team reads them.
 */
#include "exec/parallel/gather.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/join/join.h"
#include "exec/parallel/pipeline.h"
#include "exec/runtime/filter.h"
#include "plan/cost/cost_model.h"

enum {
    ROUND_MORSELS_MAX = 64, /* for each worker */
    ROUND_BYTES = 2 << 20,  /* for each worker; no morsel is begun beyond */
    MORSEL_BYTES_MAX =
        16 << 20, /* a pipeline that multiplies its rows so much is left to the leader, which keeps none */
};

typedef enum Phase { FIRST, ROUNDS, ALONE } Phase;

typedef struct Output {
    RowStore *rows; /* NULL = none */
    bool is_complete;
} Output;

typedef struct Gather {
    Phase phase;
    Op *source;
    Chunk *early; /* of the leader's pipeline, which gave it without asking its source */
    Team *team;
    Output *outputs;     /* of the morsels first..end */
    uint32_t first, end; /* of this round */
    uint32_t at;         /* the morsel being given out */
    bool has_failed;     /* this round was the last */
    RowReader reader;
    _Atomic uint64_t round_bytes;
    uint64_t round_bytes_max;
} Gather;

static Status gather_open(Op *op)
{
    Gather *g = op->state;
    for (g->source = op->child[0]; g->source->child[0] != NULL;) {
        g->source = g->source->child[0];
    }
    return ST_OK;
}

bool gather_has_late_rows(const Op *gather)
{
    for (const Op *op = gather->child[0]; op != NULL; op = op->child[0]) {
        if (op->class == &op_hash_join && join_gives_right(op->state)) {
            return true;
        }
    }
    return false;
}

static Status try_first_rows(void *arg, Worker *w)
{
    (void)arg;
    uint32_t morsel;
    Chunk *rows;
    w->exec->is_on_trial = true;
    return w->number == 0 && worker_begin_morsel(w, &morsel) ? worker_next(w, &rows) : ST_OK;
}

/*
 * Runs the first rows on a temporary team, to find a scalar subquery that the leader must compute for the workers.
 * *out_lacks is NULL if those rows need no further value, or fail for another reason.
 */
static Status run_trial(Op *op, const PhysicalSubplan **out_lacks)
{
    COUNT_PATH(parallel_constants);
    Team *t;
    bool complete;
    *out_lacks = NULL;
    TRY(team_new(op->child[0], ((Gather *)op->state)->source, NULL, &t));
    if (t == NULL) {
        return ST_OK;
    }
    team_offer(t, t->n_morsels);
    const Status st = team_run(t, try_first_rows, NULL, &complete);
    *out_lacks = t->workers[0]->exec->lacks;
    team_free(t, false);
    return st;
}

/* Each turn computes another of the plan's subqueries. One thread would meet their errors with the same rows. */
static Status compute_constants(Op *op)
{
    for (;;) {
        const PhysicalSubplan *lacks;
        TRY(run_trial(op, &lacks));
        if (lacks == NULL) {
            return ST_OK;
        }
        TRY(exec_subplan_compute(op->exec, lacks));
    }
}

/*
 * Runs the pipeline until it first asks its source, by when all hash tables are built, and then creates the team.
 * *out_team is NULL if the pipeline answers before that or a hash table has spilled.
 */
static Status make_team(Op *op, const Physical *consumer, Team **out_team)
{
    Gather *g = op->state;
    ExecAnswer answer = EXEC_OUTPUT;
    *out_team = NULL;
    g->phase = ALONE;
    g->source->pauses = true;
    op->child[0]->wanted = UINT32_MAX;
    const Status st = op_next(op->child[0], &g->early, &answer);
    g->source->pauses = false;
    if (st != ST_OK || answer != EXEC_BLOCKED) {
        op->ended[0] = answer == EXEC_DONE;
        return st;
    }
    for (const Op *join = op->child[0]; join != NULL; join = join->child[0]) {
        if (join->class == &op_hash_join && ((const JoinState *)join->state)->spilled) {
            return ST_OK;
        }
    }
    TRY(pipeline_has_costly_constants(op->exec, op->node) ? compute_constants(op) : ST_OK);
    return team_new(op->child[0], g->source, consumer, out_team);
}

Status gather_take_team(Op *gather, const Physical *consumer, Team **out_team)
{
    ASSERT(((Gather *)gather->state)->phase == FIRST);
    gather->started = true; /* so that op_restart does not pass it over */
    return make_team(gather, consumer, out_team);
}

void gather_begin_again(Op *gather)
{
    Gather *g = gather->state;
    ASSERT(g->phase == ALONE && g->early == NULL && !g->source->has_range);
    g->phase = FIRST;
}

/* ---- a round ---- */

static Status keep_rows(Op *op, Worker *w, const Chunk *rows, Output *out)
{
    Gather *g = op->state;
    Chunk narrowed = *rows;
    TRY(w->consumer != NULL ? w->consumer->class->narrow(w->consumer, op->parent, &narrowed) : ST_OK);
    if (chunk_rows(&narrowed) == 0) {
        return ST_OK;
    }
    if (out->rows == NULL) {
        TRY(rows_new(w->top, op->node->types, op->node->n_columns, SIZE_MAX, &out->rows));
    }
    const uint64_t before = rows_bytes(out->rows);
    TRY(rows_add(out->rows, &narrowed));
    const uint64_t added = rows_bytes(out->rows) - before + chunk_rows(&narrowed); /* rows may have no columns */
    /* Relaxed: a bound that may be passed by a little. */
    if (atomic_fetch_add_explicit(&g->round_bytes, added, memory_order_relaxed) + added > g->round_bytes_max) {
        team_stop(w->team);
    }
    return rows_bytes(out->rows) + rows_count(out->rows) > op_threshold(op, MORSEL_BYTES_MAX) ? ST_RETRY : ST_OK;
}

static Status run_morsels(void *arg, Worker *w)
{
    COUNT_PATH(parallel_rows);
    Op *op = arg;
    Gather *g = op->state;
    for (uint32_t morsel; worker_begin_morsel(w, &morsel);) {
        Output *out = &g->outputs[morsel - g->first];
        Chunk *rows;
        TRY(worker_next(w, &rows));
        while (rows != NULL) {
            TRY(keep_rows(op, w, rows, out));
            TRY(worker_next(w, &rows));
        }
        out->is_complete = true;
    }
    return ST_OK;
}

static size_t outputs_bytes(const Team *t)
{
    return (size_t)t->n_workers * ROUND_MORSELS_MAX * sizeof(Output);
}

static void drop_outputs(Gather *g)
{
    rows_read_end(&g->reader);
    for (uint32_t i = 0; g->outputs != NULL && i < g->end - g->first; i++) {
        rows_free(g->outputs[i].rows);
        g->outputs[i] = (Output){0};
    }
}

static void end_team(Op *op)
{
    Gather *g = op->state;
    if (g->team != NULL) {
        drop_outputs(g);
        mem_free(&op->exec->budget, g->outputs, g->outputs != NULL ? outputs_bytes(g->team) : 0);
        team_free(g->team, true);
    }
    g->team = NULL;
    g->outputs = NULL;
    g->first = g->at = g->end = 0;
    g->has_failed = false;
}

/* Rounds grow, so that the first rows come soon and a sort has a bound early. */
static Status next_round(Op *op)
{
    Gather *g = op->state;
    Team *t = g->team;
    if (g->has_failed || g->at == t->n_morsels || runtime_filters_are_outrun(g->source)) {
        team_leave_rest(t, g->at);
        end_team(op);
        g->phase = ALONE;
        return ST_OK;
    }
    drop_outputs(g);
    const uint32_t most = t->n_workers * ROUND_MORSELS_MAX, grown = t->n_workers + g->at;
    const uint32_t n = MIN(grown, most);
    g->first = g->at;
    g->end = n < t->n_morsels - g->at ? g->at + n : t->n_morsels;
    atomic_store_explicit(&g->round_bytes, 0, memory_order_relaxed);
    team_offer(t, g->end);
    bool complete;
    TRY(team_run(t, run_morsels, op, &complete));
    COUNT_PATH_IF(parallel_left_to_leader, !complete);
    g->has_failed = !complete;
    return ST_OK;
}

/* Outputs the next chunk that workers have buffered, in morsel order. op->out is NULL if the round has no more. */
static Status give_kept(Op *op)
{
    Gather *g = op->state;
    op->out = NULL;
    for (; g->at < g->end && g->outputs[g->at - g->first].is_complete; g->at++) {
        RowStore *rows = g->outputs[g->at - g->first].rows;
        if (rows == NULL) {
            continue;
        }
        TRY(g->reader.rows != rows ? rows_read_begin(rows, &g->reader) : ST_OK);
        TRY(rows_read(&g->reader, &op->out));
        if (op->out != NULL) {
            break;
        }
        rows_read_end(&g->reader);
        g->reader.rows = NULL;
    }
    return ST_OK;
}

/* ---- the operator ---- */

/* Returns the parent's node if workers should run it to drop most rows early, and otherwise NULL. */
static const Physical *narrowing_consumer(const Op *op)
{
    const Op *parent = op->parent;
    /* A filter that workers should run is part of the pipeline. */
    if (parent == NULL || parent->class->narrow == NULL || parent->class == &op_filter ||
        !pipeline_node_is_safe(op->exec, parent->node)) {
        return NULL;
    }
    const Physical *node = parent->node;
    const bool drops_most = node->kind == PHYSICAL_SORT ? (node->u.sort.top.n > 0 || node->u.sort.ranks_wanted > 0) &&
                                                              node->u.sort.n_presorted == 0
                                                        : 4 * node->cost.rows < op->node->cost.rows;
    return drops_most || (op->exec->env->parallel.forced && node->kind != PHYSICAL_SORT) ? node : NULL;
}

static Status begin(Op *op)
{
    Gather *g = op->state;
    const Physical *consumer = narrowing_consumer(op);
    const bool pays = consumer != NULL || op->exec->env->parallel.forced ||
                      pipeline_work(op->node) > 2 * COST_GATHER_ROW * op->node->cost.rows;
    g->phase = ALONE;
    TRY(pays && op->wanted == UINT32_MAX ? make_team(op, consumer, &g->team) : ST_OK);
    if (g->team == NULL) {
        return ST_OK;
    }
    g->outputs = mem_alloc0(&op->exec->budget, outputs_bytes(g->team));
    g->has_failed = g->outputs == NULL;
    g->round_bytes_max = collect_allowance(op, 0, (size_t)g->team->n_workers * op_threshold(op, ROUND_BYTES));
    g->phase = ROUNDS;
    return ST_OK;
}

static Status gather_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Gather *g = op->state;
    *out_answer = EXEC_OUTPUT;
    TRY(g->phase == FIRST ? begin(op) : ST_OK);
    while (g->phase == ROUNDS) {
        TRY(give_kept(op));
        if (op->out != NULL) {
            return ST_OK;
        }
        TRY(next_round(op));
    }
    op->out = g->early != NULL ? g->early : (Chunk *)(uintptr_t)in; /* the driver hands it on as const again */
    g->early = NULL;
    op->child[0]->wanted = op->wanted;
    *out_answer = op->out != NULL ? EXEC_OUTPUT : op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return ST_OK;
}

static Status gather_restart(Op *op)
{
    Gather *g = op->state;
    end_team(op);
    g->early = NULL;
    g->phase = FIRST;
    return ST_OK;
}

const OpClass op_gather = {
    .state_bytes = sizeof(Gather),
    .open = gather_open,
    .step = gather_step,
    .restart = gather_restart,
    .end = end_team,
};
