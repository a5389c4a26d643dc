/*
 * session/plan_cache/cached_executors.c: keeps the operator tree of a plan's last execution for its next one.
 *
 * Building the operators costs more than running a short statement. The least recently used executors are freed first.
 */
#include "exec/resting.h"
#include "session/core.h"

/* A session may always cache the smaller amount, and the larger one while the engine has memory to spare. */
enum { BYTES_GUARANTEED = 256 * 1024, BYTES_MAX = 8 * 1024 * 1024 };

Exec *plan_take_executor(Session *s, Plan *p)
{
    CachedExecutors *cached = &s->own->plan_cache.executors;
    Exec *e = p->executor;
    if (e != NULL) {
        TAILQ_REMOVE(&cached->plans, p, in_executors);
        cached->bytes -= p->executor_bytes;
        p->executor = NULL;
    }
    return e;
}

static void evict_down_to(Session *s, size_t bytes)
{
    const CachedExecutors *cached = &s->own->plan_cache.executors;
    while (cached->bytes > bytes) {
        exec_free(plan_take_executor(s, TAILQ_FIRST(&cached->plans)));
    }
}

void plan_end(Session *s, Plan *p, Exec *e, bool failed)
{
    CachedExecutors *cached = &s->own->plan_cache.executors;
    failed |= s->error.status != ST_OK; /* another portal may have met the error */
    if (e == NULL || failed || p->executor != NULL || !exec_rest(e)) {
        exec_free(e);
        return;
    }
    p->executor = e;
    p->executor_bytes = exec_resting_bytes(e);
    TAILQ_INSERT_TAIL(&cached->plans, p, in_executors);
    cached->bytes += p->executor_bytes;
    if (cached->bytes > BYTES_GUARANTEED) {
        evict_down_to(s, budget_surplus(&s->budget) >= BYTES_MAX ? BYTES_MAX : BYTES_GUARANTEED);
    }
}

void plans_forget_rested(Session *s)
{
    evict_down_to(s, 0);
}
