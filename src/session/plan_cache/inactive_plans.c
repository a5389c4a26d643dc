/*
 * session/plan_cache/inactive_plans.c: the plans that a statement had under other roles and search paths.
 *
 * A pooled connection often serves one tenant after another, and sets the role or the search path before each request.
 * A statement's plan then becomes inactive, and waits here until its NameContext returns. Only statements of the client
 * take part: those of routines also depend on their variables and transition tables.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "session/plan_cache/validation.h"

enum { BYTES_MAX = 32 << 20 };

/* Returns the key in InactivePlans.by_key. Keys may collide, so the user of a plan compares its statement and PlanKey. */
static uint64_t key_of(const Statement *st, const NameContext *names)
{
    const uint64_t parts[] = {(uintptr_t)st, names->path_hash, names->role};
    return XXH3_64bits(parts, sizeof parts) >> 1; /* UINT64_MAX is no key of a U64Map */
}

void inactive_plans_init(Session *s)
{
    InactivePlans *all = &s->own->plan_cache.inactive;
    TAILQ_INIT(&all->queue);
    u64map_init(&all->by_key, &s->budget);
}

void inactive_plans_done(Session *s)
{
    InactivePlans *all = &s->own->plan_cache.inactive;
    ASSERT(TAILQ_EMPTY(&all->queue));
    u64map_done(&all->by_key);
}

/* Removes the plan, and passes its reference to the caller. */
static Plan *take_out(InactivePlans *all, Plan *p)
{
    const bool was_there = u64map_remove(&all->by_key, p->inactive_key, NULL);
    ASSERT(was_there);
    TAILQ_REMOVE(&all->queue, p, in_kept);
    LIST_REMOVE(p, in_statement);
    all->bytes -= p->kept_bytes;
    p->inactive_of = NULL;
    return p;
}

/* Removes and returns the plan with this key, or NULL if there is none. */
static Plan *take_by_key(InactivePlans *all, uint64_t key, const Statement **out_statement)
{
    uint64_t address = 0;
    if (!u64map_get(&all->by_key, key, &address)) {
        return NULL;
    }
    Plan *p = (Plan *)(uintptr_t)address;
    *out_statement = p->inactive_of;
    return take_out(all, p);
}

void inactive_plans_forget(Session *s, Statement *st)
{
    while (!LIST_EMPTY(&st->inactive)) {
        plan_drop(s, take_out(&s->own->plan_cache.inactive, LIST_FIRST(&st->inactive)));
    }
}

void inactive_plans_shrink(Session *s, size_t bytes)
{
    InactivePlans *all = &s->own->plan_cache.inactive;
    while (!TAILQ_EMPTY(&all->queue) && all->bytes > bytes) {
        plan_drop(s, take_out(all, TAILQ_FIRST(&all->queue)));
    }
}

/* Adds a former plan of the statement, and takes over the caller's reference. Without memory it drops the plan. */
static void add(Session *s, Statement *st, Plan *p)
{
    InactivePlans *all = &s->own->plan_cache.inactive;
    const Statement *other = NULL;
    p->inactive_key = key_of(st, &p->key.names);
    plan_drop(s, take_by_key(all, p->inactive_key, &other));
    if (!u64map_put(&all->by_key, p->inactive_key, (uintptr_t)p)) {
        plan_drop(s, p);
        return;
    }
    p->inactive_of = st;
    TAILQ_INSERT_TAIL(&all->queue, p, in_kept);
    LIST_INSERT_HEAD(&st->inactive, p, in_statement);
    all->bytes += p->kept_bytes;
    const size_t share = budget_surplus(&s->budget) > 0 ? kept_plans_share(s) : 0;
    inactive_plans_shrink(s, share < BYTES_MAX ? share : BYTES_MAX);
}

/* Returns whether the plan was made for another role or search path, and could serve when they return. */
static bool may_return(const Plan *p, const PlanKey *now)
{
    const bool is_for_others = p->key.names.path_hash != now->names.path_hash || p->key.names.role != now->names.role;
    return is_for_others && p->key.local_epoch == now->local_epoch && !p->has_folded_routine && !p->has_variables;
}

Plan *inactive_plans_exchange(Session *s, Statement *st)
{
    if (s->own->frame->parent != NULL || (st->plan == NULL && LIST_EMPTY(&st->inactive))) {
        return NULL;
    }
    const PlanKey now = plan_key_now(s);
    const Statement *owner = st;
    Plan *found = take_by_key(&s->own->plan_cache.inactive, key_of(st, &now.names), &owner);
    if (st->plan != NULL && may_return(st->plan, &now)) {
        add(s, st, statement_take_plan(s, st));
    }
    if (owner != st) {
        plan_drop(s, found);
        return NULL;
    }
    return found;
}
