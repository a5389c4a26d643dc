/*
 * exec/parallel/shared_tasks.c: see shared_tasks.h.
 */
#include "exec/parallel/shared_tasks.h"

#include "base/try.h"
#include "os/crew.h"

typedef struct Job {
    const Exec *exec;
    SharedTask *task;
    void *arg;
    uint32_t n_tasks;
    _Atomic uint32_t next_task;
    _Atomic bool has_failed;
    Error failure; /* of the thread that set has_failed */
} Job;

/* Relaxed, as all atomics here: crew_run orders what the tasks wrote. The hooks of the leader's Ctx belong to its thread. */
static void take_tasks(void *arg, uint32_t thread, bool by_caller)
{
    (void)thread;
    Job *job = arg;
    const Ctx *leader = job->exec->cx;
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
    while (st == ST_OK && (by_caller || !crew_is_crowded(job->exec->env->parallel.crew))) {
        const uint32_t number = atomic_fetch_add_explicit(&job->next_task, 1, memory_order_relaxed);
        if (number >= job->n_tasks) {
            break;
        }
        st = job->task(job->arg, &cx, number);
    }
    if (st != ST_OK && !atomic_exchange_explicit(&job->has_failed, true, memory_order_relaxed)) {
        err_copy(&job->failure, &err);
    }
}

static Status run_on_threads(const Exec *e, uint32_t n_threads, uint32_t n_tasks, SharedTask *task, void *arg)
{
    const ExecParallel *parallel = &e->env->parallel;
    Job job = {.exec = e, .task = task, .arg = arg, .n_tasks = n_tasks};
    crew_run(parallel->crew, parallel->helpers_of_engine, n_threads, take_tasks, &job);
    take_tasks(&job, 0, true); /* what helpers have left who took all turns and then had to make room */
    if (atomic_load_explicit(&job.has_failed, memory_order_relaxed)) {
        err_copy(e->cx->err, &job.failure);
        return job.failure.status;
    }
    return ST_OK;
}

Status shared_tasks_run(const Exec *e, uint32_t n_threads, uint32_t n_tasks, SharedTask *task, void *arg)
{
    if (n_threads > 1 && n_tasks > 1) {
        return run_on_threads(e, n_threads < n_tasks ? n_threads : n_tasks, n_tasks, task, arg);
    }
    for (uint32_t i = 0; i < n_tasks; i++) {
        TRY(task(arg, e->cx, i));
    }
    return ST_OK;
}
