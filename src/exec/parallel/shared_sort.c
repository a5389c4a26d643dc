/*
 * exec/parallel/shared_sort.c: see shared_sort.h.
 *
 * The leader deals the entries out until no bucket is too large a share of them. Buckets need no merging: each thread takes
 * *parts*, runs of whole buckets, and sorts them where they lie. That allocates nothing, and fails only by an interrupt.
 */
#include "exec/parallel/shared_sort.h"

#include "base/try.h"
#include "os/crew.h"

enum { THREAD_ROWS_MIN = 1 << 15, FORCED_THREAD_ROWS_MIN = 16, THREADS_MAX = 64, PARTS_PER_THREAD = 4 };

/* Two neighbours together exceed part_rows, which bounds their number. */
enum { PARTS_MAX = 2 * THREADS_MAX * PARTS_PER_THREAD + 1 };

typedef struct SharedSort {
    const Sorter *sorter;
    SortEntry *spare;
    uint32_t part_rows; /* a part has more only if its entries cannot be dealt out */
    uint32_t n_parts;
    uint32_t starts[PARTS_MAX + 1]; /* of the parts, and the end of the last */
    _Atomic uint32_t next_part;
    _Atomic bool has_failed;
    Error failure; /* of the task that set has_failed */
} SharedSort;

/* The bucket that ends at `end` joins the last part, or begins one. */
static void add_bucket(SharedSort *job, uint32_t end)
{
    if (job->n_parts == 0 || end - job->starts[job->n_parts - 1] > job->part_rows) {
        ASSERT(job->n_parts < PARTS_MAX);
        job->n_parts++;
    }
    job->starts[job->n_parts] = end;
}

static Status cut_parts(SharedSort *job, uint32_t first, uint32_t n)
{
    uint32_t from[SORT_BUCKETS + 1];
    bool dealt = false;
    if (n > job->part_rows) {
        TRY(sort_deal(job->sorter->op->exec->cx, job->sorter->entries + first, job->spare, n, from, &dealt));
    }
    if (!dealt) {
        add_bucket(job, first + n);
    }
    for (uint32_t i = 0; i < SORT_BUCKETS && dealt; i++) {
        TRY(from[i + 1] > from[i] ? cut_parts(job, first + from[i], from[i + 1] - from[i]) : ST_OK);
    }
    return ST_OK;
}

/* Relaxed, as all atomics here: crew_run orders what the tasks wrote. The hooks of the leader's Ctx belong to its thread. */
static void sort_parts(void *arg, uint32_t task, bool by_caller)
{
    (void)task;
    SharedSort *job = arg;
    const Sorter *s = job->sorter;
    const Ctx *leader = s->op->exec->cx;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, leader->budget, NULL);
    cx.intr = leader->intr;
    atomic_store_explicit(&cx.intr_masked, atomic_load_explicit(&leader->intr_masked, memory_order_relaxed),
                          memory_order_relaxed);
    cx.owner = leader->owner;
    cx.poll_hook = by_caller ? leader->poll_hook : NULL;
    Status st = ST_OK;
    while (st == ST_OK && (by_caller || !crew_is_crowded(s->op->exec->env->parallel.crew))) {
        const uint32_t part = atomic_fetch_add_explicit(&job->next_part, 1, memory_order_relaxed);
        if (part >= job->n_parts) {
            break;
        }
        const uint32_t first = job->starts[part];
        st = sort_range(s, &cx, s->entries + first, job->spare + first, job->starts[part + 1] - first);
    }
    if (st != ST_OK && !atomic_exchange_explicit(&job->has_failed, true, memory_order_relaxed)) {
        err_copy(&job->failure, &err);
    }
}

static Status sort_on_threads(Sorter *s, SortEntry *spare, uint32_t n_threads)
{
    const ExecParallel *parallel = &s->op->exec->env->parallel;
    SharedSort job = {.sorter = s, .spare = spare, .part_rows = s->n_entries / (n_threads * PARTS_PER_THREAD) + 1};
    TRY(cut_parts(&job, 0, s->n_entries));
    crew_run(parallel->crew, parallel->helpers_of_engine, n_threads, sort_parts, &job);
    sort_parts(&job, 0, true); /* what helpers have left who took all tasks and then had to make room */
    if (atomic_load_explicit(&job.has_failed, memory_order_relaxed)) {
        err_copy(s->op->exec->cx->err, &job.failure);
        return job.failure.status;
    }
    if (!parallel->forced && s->op->class == &op_sort) { /* forced, EXPLAIN is to read as without */
        s->op->stats.workers = n_threads - 1;
    }
    return ST_OK;
}

Status shared_sort(Sorter *s, SortEntry *spare)
{
    const ExecParallel *parallel = &s->op->exec->env->parallel;
    const uint32_t paid_for = s->n_entries / (parallel->forced ? FORCED_THREAD_ROWS_MIN : THREAD_ROWS_MIN);
    const uint32_t most = parallel->helpers < THREADS_MAX ? 1 + parallel->helpers : THREADS_MAX;
    const uint32_t n_threads = paid_for < most ? paid_for : most;
    return n_threads > 1 ? sort_on_threads(s, spare, n_threads)
                         : sort_range(s, s->op->exec->cx, s->entries, spare, s->n_entries);
}
