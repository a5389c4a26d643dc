/*
 * session/resources/caches.c: see caches.h.
 */
#include "session/resources/caches.h"

#include "base/guard.h"
#include "catalog/cache_size.h"
#include "session/engine/engine_int.h"
#include "session/plan_cache/shared_plans.h"
#include "types/text/regex_cache.h"

/* Plans go first, because they hold entries of the catalog. */
void caches_give_way(Engine *e, size_t bytes)
{
    enum { STEP_BYTES = 1 << 20 };
    if (budget_room(&e->budget) >= bytes) {
        return;
    }
    shared_plans_drop(e);
    regex_cache_clear(e->registry.regex_cache);
    /* The bound ends the loop if sessions load entries as fast as they are evicted. */
    for (size_t n_steps = budget_used(&e->budget) / STEP_BYTES + 1; n_steps > 0; n_steps--) {
        if (budget_room(&e->budget) >= bytes + STEP_BYTES || !catalog_cache_evict(e->catalog, STEP_BYTES)) {
            return;
        }
    }
}

static bool make_room(BudgetRelief *relief, const Budget *asker, size_t bytes, size_t leave_bytes)
{
    Engine *e = ((CacheRelief *)relief)->engine;
    const size_t used_bytes = budget_used(&e->budget);
    (void)asker;
    if (guard_thread.holds > 0 || bytes > atomic_load(&e->budget.limit)) {
        return false;
    }
    guard_hold(); /* so that a charge in the course of the freeing does not come back here */
    caches_give_way(e, bytes + leave_bytes);
    guard_release();
    return budget_used(&e->budget) < used_bytes;
}

void cache_relief_install(CacheRelief *r, Engine *e)
{
    r->engine = e;
    r->relief.make_room = make_room;
    budget_set_relief(&e->budget, &r->relief);
}
