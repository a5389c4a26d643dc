/*
 * exec/write/build_vectors.c: filling a new vector index, on the threads of a team.
 *
 * The workers take tasks of ivf_build in the place of morsels. Unlike other workers they write, but only codes, of which
 * a row may have several. So the leader can still repeat the task of one that has failed (T2 of team.h).
 */
#include "base/try.h"
#include "catalog/method/vectors.h"
#include "exec/parallel/team.h"
#include "exec/write/build.h"

enum { SAMPLE_BYTES_MAX = 512 << 20, SAMPLE_BYTES_MIN = 4 << 20 };

/* Of assigning and encoding one row, in the planner's unit. */
static const double ROW_COST = 2;

typedef struct VectorBuild {
    Build *build;
    VectorTable table;
    VectorTids tids;
    Team *team; /* NULL: the leader works alone */
    /* Of the run underway: */
    IvfPhase phase;
    IvfTask *task;
    void *task_arg;
    size_t n;
    _Atomic size_t next;
    bool *is_done; /* [n] */
} VectorBuild;

static void report(const VectorBuild *v, size_t number)
{
    BuildProgress *progress = &v->build->progress;
    progress->entries_total = v->tids.n;
    progress->entries_done = v->phase == IVF_WRITING ? v->tids.n * number / v->n : 0;
    progress->pages_done = v->phase == IVF_ASSIGNING ? progress->pages_total * number / v->n : 0;
    build_report(v->build, v->phase == IVF_WRITING ? BUILD_LOADING : BUILD_SCANNING);
}

static Status take_tasks(VectorBuild *v, Ctx *cx, const IvfRows *rows, bool reports)
{
    for (size_t number = v->next++; number < v->n; number = v->next++) {
        if (v->is_done[number]) {
            continue;
        }
        if (reports) {
            report(v, number);
        }
        TRY(v->task(v->task_arg, cx, rows, number));
        v->is_done[number] = true;
    }
    return ST_OK;
}

/* Worker 0 is on the leader's thread. */
static Status work(void *arg, Worker *w)
{
    VectorBuild *v = arg;
    const ExecEnv *env = w->exec->env;
    CatKeys keys;
    VectorTable table = {.txn = env->txn, .keys = &keys, .index = v->build->number, .is_new = true};
    TRY(catalog_keys_open(env->cx, v->build->rel, &keys));
    Status st = vector_table_open(env->cx, &table);
    if (st == ST_OK) {
        st = take_tasks(v, env->cx, &table.rows, w->number == 0);
    }
    vector_table_close(&table);
    catalog_keys_close(&keys);
    return st;
}

static Status run(void *arg, IvfPhase phase, IvfTask *task, void *task_arg, size_t n)
{
    VectorBuild *v = arg;
    Ctx *cx = v->build->env->cx;
    bool is_complete = false;
    v->phase = phase;
    v->task = task;
    v->task_arg = task_arg;
    v->n = n;
    v->next = 0;
    v->is_done = ARENA_ARRAY(&v->build->keys, bool, n);
    if (v->is_done == NULL) {
        return ctx_nomem(cx, n);
    }
    TRY(v->team != NULL ? team_run(v->team, work, v, &is_complete) : ST_OK);
    if (is_complete) {
        return ST_OK;
    }
    team_free(v->team, false);
    v->team = NULL;
    v->next = 0;
    return take_tasks(v, cx, &v->table.rows, true);
}

static Status fill(VectorBuild *v)
{
    Build *b = v->build;
    Ctx *cx = b->env->cx;
    TRY(vector_table_open(cx, &v->table));
    TRY(vector_table_tids(cx, &v->table, &v->tids));
    b->scan.cost.total = (double)v->tids.n * ROW_COST;
    TRY(b->env->parallel.helpers > 0 && !b->env->records_reads ? team_new(b->exec->root, b->exec->root, NULL, &v->team)
                                                               : ST_OK);
    const size_t room = budget_surplus(cx->budget) / 2 + SAMPLE_BYTES_MIN;
    const IvfBuild how = {.tids = v->tids.v,
                          .n_tids = v->tids.n,
                          .rows = v->table.rows,
                          .sample_bytes = room < SAMPLE_BYTES_MAX ? room : SAMPLE_BYTES_MAX,
                          .run = run,
                          .arg = v};
    return ivf_build(cx, &v->table.ivf, &how);
}

Status build_vectors(Build *b)
{
    VectorBuild v = {.build = b,
                     .table = {.txn = b->env->txn, .keys = &b->writer.keys, .index = b->number, .is_new = true},
                     .tids = {.budget = b->env->cx->budget}};
    const Status st = fill(&v);
    team_free(v.team, true);
    VEC_DONE(&v.tids);
    vector_table_close(&v.table);
    return st;
}
