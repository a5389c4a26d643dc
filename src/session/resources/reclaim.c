/*
 * session/resources/reclaim.c: see reclaim.h. The statement gets an ordinary cancel request, which reaches every loop
 * and wait and which WHEN OTHERS does not catch. A second bit tells the session why.
 */
#include "session/resources/reclaim.h"

#include "session/core.h"

/* It does nothing by itself. The bits below it are in base/ctx.h, base/host_poll.h and replica/replica_int.h. */
enum { INTR_FOR_MEMORY = 1u << 26 };
enum { PATIENCE_US = 2 * 1000 * 1000 };

typedef struct Largest {
    int32_t pid;
    size_t bytes;
    bool is_canceled;
} Largest;

static void note_session(void *arg, Session *s)
{
    Largest *largest = arg;
    const size_t bytes = budget_used(&s->budget);
    if (bytes <= largest->bytes) {
        return;
    }
    spin_lock(&s->own->activity_lock);
    const bool is_active = s->own->activity.active;
    spin_unlock(&s->own->activity_lock);
    if (is_active) {
        *largest = (Largest){s->pid, bytes, (atomic_load(&s->intr) & INTR_FOR_MEMORY) != 0};
    }
}

bool reclaim_memory(Reclaim *r, Engine *e, size_t least_bytes)
{
    Largest largest = {0};
    sessions_each(e, note_session, &largest);
    if (largest.bytes < least_bytes) {
        return false;
    }
    if (largest.is_canceled) {
        return os_monotonic_us() - r->at_us < PATIENCE_US;
    }
    log_line(e->log, LOG_WARNING,
             "canceling the statement of process %d, which holds %zuMB: other sessions have no memory", largest.pid,
             largest.bytes >> 20);
    r->at_us = os_monotonic_us();
    (void)engine_interrupt(e, largest.pid, INTR_CANCEL | INTR_FOR_MEMORY); /* A session that is gone holds nothing. */
    return true;
}

Status reclaim_name_error(Session *s, Status st)
{
    if (st != ST_QUERY_CANCELED || (atomic_load(&s->intr) & INTR_FOR_MEMORY) == 0) {
        return st;
    }
    err_clear(&s->error);
    const Status named = err_set(&s->error, ST_OUT_OF_MEMORY, NULL);
    err_detail(&s->error, "The statement held the most memory when other sessions had none left.");
    return named;
}
