/*
 * types/xml/xpath_watcher.c: see xpath_watcher.h.
 */
#include "types/xml/xpath_watcher.h"

#include "base/host_poll.h"
#include "base/mem.h"
#include "os/thread.h"

enum { PERIOD_US = 10 * 1000 };

struct XpathWatcher {
    OsThread *thread;
    const Ctx *cx;
    _Atomic uint32_t must_stop;
    Mutex mutex;              /* guards `steps_max` */
    unsigned long *steps_max; /* NULL: no evaluation runs */
};

static bool is_interrupted(const Ctx *cx)
{
    return (atomic_load(cx->intr) & ~atomic_load(&cx->intr_masked) & ~(uint32_t)INTR_HOST_POLL) != 0;
}

static void watch(void *watcher)
{
    XpathWatcher *w = watcher;
    while (atomic_load(&w->must_stop) == 0) {
        os_park(&w->must_stop, 0, PERIOD_US);
        mutex_lock(&w->mutex);
        if (w->steps_max != NULL && is_interrupted(w->cx)) {
            __atomic_store_n(w->steps_max, 1, __ATOMIC_RELAXED); /* Relaxed: it publishes nothing else. */
        }
        mutex_unlock(&w->mutex);
    }
}

XpathWatcher *xpath_watcher_new(const Ctx *cx)
{
    Error ignored;
    XpathWatcher *w = cx->intr != NULL ? mem_alloc0(cx->budget, sizeof *w) : NULL;
    if (w == NULL) {
        return NULL;
    }
    w->cx = cx;
    mutex_init(&w->mutex, RANK_LEAF);
    err_clear(&ignored);
    if (os_thread_start("xpath watcher", watch, w, &ignored, &w->thread) != ST_OK) {
        xpath_watcher_free(w);
        return NULL;
    }
    return w;
}

void xpath_watcher_watch(XpathWatcher *w, unsigned long *steps_max)
{
    if (w != NULL) {
        mutex_lock(&w->mutex);
        w->steps_max = steps_max;
        mutex_unlock(&w->mutex);
    }
}

void xpath_watcher_free(XpathWatcher *w)
{
    if (w != NULL) {
        atomic_store(&w->must_stop, 1);
        os_unpark(&w->must_stop, 1);
        os_thread_join(w->thread);
        mutex_done(&w->mutex);
        mem_free(w->cx->budget, w, sizeof *w);
    }
}
