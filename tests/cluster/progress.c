/* The check that nothing stalls once a majority can talk. */
#include "os/thread.h"
#include "session/replica/replica.h"
#include "simulator.h"

#define PROGRESS_US (10 * SECONDS)

typedef struct Probe {
    const Machine *cut_off;
    Visit visit;
    bool has_succeeded;
} Probe;

/* It reads all groups, and commits. It has a thread of its own, since it may hang. */
static void run_probe(void *probe)
{
    Probe *p = probe;
    Visit *v = &p->visit;
    while (!p->has_succeeded) {
        Machine *m = machine_that_leads(v->world);
        p->has_succeeded = m != p->cut_off && visit_begin(v, m) &&
                           visit_run(v, "SELECT count(*) FROM accounts") == ST_OK && write_receipt(v);
        visit_end(v);
        os_sleep_us(100 * MS);
    }
}

static const Visit *find_running(const World *w, const Machine *cut_off, int64_t since_us)
{
    for (const Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        for (const Visit *v = m->visits; v != NULL && m != cut_off; v = v->next) {
            if (v->running != NULL && v->running_since_us <= since_us) {
                return v;
            }
        }
    }
    return NULL;
}

void expect_progress(World *w, const Machine *cut_off)
{
    const int64_t since_us = os_monotonic_us();
    Probe probe = {.cut_off = cut_off};
    OsThread *thread = NULL;
    visit_init(w, &probe.visit);
    must(w, os_thread_start("probe", run_probe, &probe, NULL, &thread), NULL, "starting a thread");
    while (os_monotonic_us() < since_us + PROGRESS_US &&
           (!probe.has_succeeded || find_running(w, cut_off, since_us) != NULL)) {
        machines_revive(w);
        os_sleep_us(100 * MS);
    }
    const Visit *stalled = find_running(w, cut_off, since_us);
    if (stalled != NULL) {
        violation(w, "no progress: m%u still runs \"%s\"", stalled->machine->number, stalled->running);
    }
    if (!probe.has_succeeded) {
        const char *why = probe.visit.running != NULL ? probe.visit.running : probe.visit.err.message;
        violation(w, "no progress: no new transaction succeeds: %s", why != NULL ? why : "there is no leader");
    }
    os_thread_join(thread);
    visit_done(&probe.visit);
}
