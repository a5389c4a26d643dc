/*
 * types/xml/xpath_watcher.c: see xpath_watcher.h.
 */
#include "types/xml/xpath_watcher.h"

#include "base/host_poll.h"

enum { PERIOD_US = 10 * 1000 };

static void watch(void *watcher)
{
    XpathWatcher *w = watcher;
    while (atomic_load(&w->must_stop) == 0) {
        os_park(&w->must_stop, 0, PERIOD_US);
        if ((atomic_load(w->cx->intr) & ~atomic_load(&w->cx->intr_masked) & ~(uint32_t)INTR_HOST_POLL) != 0) {
            __atomic_store_n(w->steps_max, 1, __ATOMIC_RELAXED); /* Relaxed: it publishes nothing else. */
        }
    }
}

void xpath_watcher_start(XpathWatcher *w, const Ctx *cx, unsigned long *steps_max)
{
    Error ignored;
    err_clear(&ignored);
    *w = (XpathWatcher){.cx = cx};
    w->steps_max = steps_max;
    if (cx->intr != NULL && os_thread_start("xpath watcher", watch, w, &ignored, &w->thread) != ST_OK) {
        w->thread = NULL;
    }
}

void xpath_watcher_stop(XpathWatcher *w)
{
    if (w->thread != NULL) {
        atomic_store(&w->must_stop, 1);
        os_unpark(&w->must_stop, 1);
        os_thread_join(w->thread);
        w->thread = NULL;
    }
}
