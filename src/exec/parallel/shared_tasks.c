/*
 * exec/parallel/shared_tasks.c: see shared_tasks.h.
 */
#include "exec/parallel/shared_tasks.h"

#include "base/helper_ctx.h"
#include "base/minmax.h"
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
    _Atomic bool has_failed_assertion;
    GuardOwner guard; /* of the thread that set has_failed_assertion */
} Job;

/*
 * Claims and runs tasks on one thread until none is left or one fails, and stores the first failure in the Job. Only
 * the caller's thread may use the hooks of the leader's Ctx. All atomics are relaxed, because crew_run orders what the
 * tasks wrote.
 */
static void take_tasks(void *arg, uint32_t thread, bool by_caller)
{
    (void)thread;
    Job *job = arg;
    const Ctx *leader = job->exec->cx;
    Error err;
    GuardOwner guard;
    err_clear(&err);
    Ctx cx = helper_ctx(leader, &err, NULL, &guard);
    if (by_caller) {
        helper_ctx_borrow_hooks(&cx, leader);
    }
    Status st = ST_OK;
    while (st == ST_OK && (by_caller || !crew_is_crowded(job->exec->env->parallel.crew))) {
        const uint32_t number = atomic_fetch_add_explicit(&job->next_task, 1, memory_order_relaxed);
        if (number >= job->n_tasks) {
            break;
        }
        st = GUARDED(&cx, job->task(job->arg, &cx, number));
    }
    if (guard.failed && !atomic_exchange_explicit(&job->has_failed_assertion, true, memory_order_relaxed)) {
        job->guard = guard;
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
    if (job.guard.failed) {
        *e->cx->guard = job.guard;
        return guard_error(e->cx);
    }
    if (atomic_load_explicit(&job.has_failed, memory_order_relaxed)) {
        err_copy(e->cx->err, &job.failure);
        return job.failure.status;
    }
    return ST_OK;
}

Status shared_tasks_run(const Exec *e, uint32_t n_threads, uint32_t n_tasks, SharedTask *task, void *arg)
{
    if (n_threads > 1 && n_tasks > 1) {
        return run_on_threads(e, MIN(n_threads, n_tasks), n_tasks, task, arg);
    }
    for (uint32_t i = 0; i < n_tasks; i++) {
        TRY(task(arg, e->cx, i));
    }
    return ST_OK;
}
