/*
 * distributed/link/fragment_plans.c: the fragments that a session keeps, with their plans.
 */
#include "bind/ship/ship.h"
#include "catalog/upgrade/features.h"
#include "session/planning.h"
#include "distributed/link/fragment_run.h"

/* The participants of earlier formats have fewer slots. */
enum { EARLIER_SLOTS = 64 };

uint32_t fragment_slot(const Session *s, FragmentSlots *slots, const Fragment *f, bool *out_is_new)
{
    const bool has_all = feature_is_active(s->engine->catalog, FEATURE_MORE_PLAN_SLOTS);
    const uint32_t n_slots = has_all ? (uint32_t)FRAGMENT_SLOTS : (uint32_t)EARLIER_SLOTS;
    uint32_t oldest = 1;
    *out_is_new = true;
    if (f->bytes.len > FRAGMENT_KEPT_BYTES) {
        return 0;
    }
    for (uint32_t i = 1; i < n_slots; i++) {
        if (slots->v[i].hash == f->hash && slots->v[i].len == f->bytes.len) {
            slots->v[i].used = ++slots->clock;
            *out_is_new = false;
            return i;
        }
        oldest = slots->v[i].used < slots->v[oldest].used ? i : oldest;
    }
    slots->v[oldest].hash = f->hash;
    slots->v[oldest].len = f->bytes.len;
    slots->v[oldest].used = ++slots->clock;
    return oldest;
}

static void forget(Session *s, struct StoredFragment *f)
{
    plan_drop(s, f->plan);
    mem_free(&s->budget, f->bytes, f->len);
    *f = (struct StoredFragment){0};
}

Status fragment_store(Session *s, FragmentPlans *plans, uint32_t slot, Str bytes)
{
    ASSERT(slot < FRAGMENT_SLOTS && bytes.len > 0);
    struct StoredFragment *f = &plans->v[slot];
    forget(s, f);
    f->bytes = mem_alloc(&s->budget, bytes.len);
    if (f->bytes == NULL) {
        return ctx_nomem(&s->cx, bytes.len);
    }
    memcpy(f->bytes, bytes.p, bytes.len);
    f->len = bytes.len;
    return ST_OK;
}

static Status take_statement(void *stored, Session *s, LogicalStatement **out)
{
    const struct StoredFragment *f = stored;
    BindCatalog catalog;
    const BindEnv env = frame_bind_env(s, &catalog, (Str){0});
    return ship_take_statement(&s->cx, &env, (Str){f->bytes, f->len}, out);
}

static Plan *give_plan(Session *s, FragmentPlans *plans, uint32_t slot)
{
    Plan *plan = plan_keep(plans->v[slot].plan);
    if (slot == 0) {
        forget(s, &plans->v[slot]);
    }
    return plan;
}

Status fragment_plan(Session *s, FragmentPlans *plans, uint32_t slot, const ShardUse *shards, Plan **out_plan)
{
    struct StoredFragment *f = &plans->v[slot];
    ASSERT(slot < FRAGMENT_SLOTS && f->bytes != NULL);
    for (bool is_current = false; !is_current;) { /* once more for each change of a map */
        TRY(plan_refresh_bound(s, take_statement, f, &f->plan));
        TRY(shards_lock(s, f->plan->logical, shards, &is_current));
    }
    *out_plan = give_plan(s, plans, slot);
    return ST_OK;
}

Status fragment_plan_whole(Session *s, FragmentPlans *plans, uint32_t slot, Plan **out_plan)
{
    struct StoredFragment *f = &plans->v[slot];
    ASSERT(slot < FRAGMENT_SLOTS && f->bytes != NULL);
    TRY(plan_refresh_bound_whole(s, take_statement, f, &f->plan));
    *out_plan = give_plan(s, plans, slot);
    return ST_OK;
}

void fragment_plans_done(Session *s, FragmentPlans *plans)
{
    for (uint32_t i = 0; i < FRAGMENT_SLOTS; i++) {
        forget(s, &plans->v[i]);
    }
}

Ts fragment_valid_from(const LogicalStatement *l)
{
    Ts newest = {0};
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        if (cat_is_distributed(rel) && rel->placement->colocation.valid_from.v > newest.v) {
            newest = rel->placement->colocation.valid_from;
        }
    }
    return newest;
}

Status fragment_refuse_moved(Session *s)
{
    const Status st =
        err_set(&s->error, ST_SERIALIZATION_FAILURE, "could not serialize access because shards have moved");
    err_hint(&s->error, "The transaction might succeed if retried.");
    return st;
}
