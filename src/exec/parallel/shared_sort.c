/*
 * exec/parallel/shared_sort.c: see shared_sort.h.
 *
 * The leader deals the entries out until no bucket is too large a share of them. Buckets need no merging: each thread takes
 * *parts*, runs of whole buckets, and sorts them where they lie. That allocates nothing, and fails only by an interrupt.
 */
#include "exec/parallel/shared_sort.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/parallel/shared_tasks.h"

enum { THREAD_ROWS_MIN = 1 << 13, FORCED_THREAD_ROWS_MIN = 16, THREADS_MAX = 64, PARTS_PER_THREAD = 4 };

/* Two neighbours together exceed part_rows, which bounds their number. */
enum { PARTS_MAX = 2 * THREADS_MAX * PARTS_PER_THREAD + 1 };

typedef struct SharedSort {
    const Sorter *sorter;
    SortEntry *spare;
    uint32_t part_rows; /* a part has more only if its entries cannot be dealt out */
    uint32_t n_parts;
    uint32_t starts[PARTS_MAX + 1]; /* of the parts, and the end of the last */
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

static Status sort_part(void *arg, Ctx *cx, uint32_t part)
{
    const SharedSort *job = arg;
    const uint32_t first = job->starts[part];
    return sort_range(job->sorter, cx, job->sorter->entries + first, job->spare + first, job->starts[part + 1] - first);
}

static Status sort_on_threads(Sorter *s, SortEntry *spare, uint32_t n_threads)
{
    COUNT_PATH(parallel_sort);
    const ExecParallel *parallel = &s->op->exec->env->parallel;
    SharedSort job = {.sorter = s, .spare = spare, .part_rows = s->n_entries / (n_threads * PARTS_PER_THREAD) + 1};
    TRY(cut_parts(&job, 0, s->n_entries));
    TRY(shared_tasks_run(s->op->exec, n_threads, job.n_parts, sort_part, &job));
    if (!parallel->forced && s->op->class == &op_sort) { /* forced, EXPLAIN is to read as without */
        s->op->stats.workers = n_threads - 1;
    }
    return ST_OK;
}

Status shared_sort(Sorter *s, SortEntry *spare)
{
    const ExecParallel *parallel = &s->op->exec->env->parallel;
    const uint32_t paid_for =
        s->n_entries / (parallel->forced ? FORCED_THREAD_ROWS_MIN : op_threshold(s->op, THREAD_ROWS_MIN));
    const uint32_t most = parallel->helpers < THREADS_MAX ? 1 + parallel->helpers : THREADS_MAX;
    const uint32_t n_threads = MIN(paid_for, most);
    return n_threads > 1 ? sort_on_threads(s, spare, n_threads)
                         : sort_range(s, s->op->exec->cx, s->entries, spare, s->n_entries);
}
