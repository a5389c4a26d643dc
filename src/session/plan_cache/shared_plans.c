/*
 * session/plan_cache/shared_plans.c: see shared_plans.h.
 */
#include "session/plan_cache/shared_plans.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/arena_large.h"
#include "session/plan_cache/validation.h"

enum { BYTES_MAX = 64 << 20, BUCKET_MAX = 32 };

typedef struct SharedText {
    TAILQ_ENTRY(SharedText) by_age;
    struct SharedText *next; /* in its bucket, the newest first */
    XXH128_hash_t key;
    Source *source;
    Plan *plan;
    size_t bytes;
} SharedText;

/* ---- who may have what ---- */

static bool takes_part(const Session *s)
{
    return s->engine->links == NULL && s->view.temp == 0 && !s->own->block.defined && !s->sys.holds_loan &&
           s->view.lender == NULL && s->facts.timezone != NULL;
}

/*
 * Returns the key of a text in the server-wide cache (H1). It covers all of PlanKey but the session's own counters. The
 * seed is a secret, so nobody can construct a text that collides with another role's.
 */
static XXH128_hash_t shared_key(const Session *s, uint64_t text_hash, const PlanKey *key)
{
    const NameContext *names = &key->names;
    const uint64_t parts[] = {text_hash,          s->own->login.role,      s->session_role,
                              key->settings_hash, names->path_hash,        names->far_temporaries,
                              names->caller,      names->database,         names->role,
                              names->author,      names->postgres_version, names->runs_as_authors};
    return XXH3_128bits_withSeed(parts, sizeof parts, load_u64(s->engine->secret));
}

/* Returns whether the text and its plans are unused, valid under `now` for some role, and independent of the session (H3). */
static bool can_leave(const Session *s, const CachedText *slot, const PlanKey *now)
{
    const Statement *st = slot->source->statements;
    if (slot->source->references > 1 || st->plan == NULL || st->for_rows != NULL || st->is_cursor) {
        return false;
    }
    if (st->is_replanned) {
        return false;
    }
    for (const Plan *p = st->plan; p != NULL; p = p->next_variant) {
        const bool is_in_use = p->references > 1 || p->executor != NULL || atomic_load(&p->physical->references) > 1;
        /* Partitions are bound on first use, through the session's view of the catalog. */
        const bool needs_session = p->logical->hierarchies != NULL || p->physical->arena.budget != &s->budget;
        const bool is_reusable = !p->logical->reads_source && !p->has_folded_routine;
        const bool is_movable = !arena_holds_shared(&p->arena) && !arena_holds_shared(&p->physical->arena);
        if (is_in_use || needs_session || !is_reusable || !is_movable || !plan_key_same_names(&p->key, now)) {
            return false;
        }
    }
    return true;
}

/* ---- memory ---- */

static size_t bytes_of(const Source *source, const Plan *first)
{
    size_t bytes = sizeof *source + source->arena.total_bytes;
    for (const Plan *p = first; p != NULL; p = p->next_variant) {
        bytes += sizeof *p + p->arena.total_bytes + p->physical->arena.total_bytes +
                 p->reads.keys.capacity * sizeof *p->reads.keys.slots;
    }
    return bytes;
}

/* `to` has been charged for it. */
static void move_memory(const SharedText *t, Budget *to)
{
    budget_release(t->source->arena.budget, t->bytes);
    t->source->arena.budget = to;
    for (Plan *p = t->plan; p != NULL; p = p->next_variant) {
        p->arena.budget = p->physical->arena.budget = p->reads.keys.budget = to;
    }
}

static void free_text(Engine *e, SharedText *t)
{
    for (Plan *p = t->plan, *next = NULL; p != NULL; p = next) {
        next = p->next_variant;
        plan_clear(p);
        arena_done(&p->arena);
        mem_free(&e->budget, p, sizeof *p);
    }
    arena_done(&t->source->arena);
    mem_free(&e->budget, t->source, sizeof *t->source);
    mem_free(&e->budget, t, sizeof *t);
}

/* ---- the table ---- */

static SharedText **bucket_of(SharedPlans *all, XXH128_hash_t key)
{
    return &all->buckets[key.low64 % ARRAY_LEN(all->buckets)];
}

static void remove_locked(SharedPlans *all, SharedText *t)
{
    SharedText **link = bucket_of(all, t->key);
    while (*link != t) {
        link = &(*link)->next;
    }
    *link = t->next;
    TAILQ_REMOVE(&all->by_age, t, by_age);
    all->bytes -= t->bytes;
}

/* Returns the oldest of its bucket if that has grown too long, which is then removed. */
static SharedText *add(SharedPlans *all, SharedText *t)
{
    SharedText *surplus = t;
    mutex_lock(&all->mutex);
    t->next = *bucket_of(all, t->key);
    *bucket_of(all, t->key) = t;
    TAILQ_INSERT_TAIL(&all->by_age, t, by_age);
    all->bytes += t->bytes;
    for (unsigned i = 0; i < BUCKET_MAX && surplus != NULL; i++) {
        surplus = surplus->next;
    }
    if (surplus != NULL) {
        remove_locked(all, surplus);
    }
    mutex_unlock(&all->mutex);
    return surplus;
}

static SharedText *take(SharedPlans *all, XXH128_hash_t key)
{
    mutex_lock(&all->mutex);
    SharedText *t = *bucket_of(all, key);
    while (t != NULL && !XXH128_isEqual(t->key, key)) {
        t = t->next;
    }
    if (t != NULL) {
        remove_locked(all, t);
    }
    mutex_unlock(&all->mutex);
    return t;
}

static void shrink_to(Engine *e, size_t bytes)
{
    SharedPlans *all = &e->shared_plans;
    for (;;) {
        mutex_lock(&all->mutex);
        SharedText *t = all->bytes > bytes ? TAILQ_FIRST(&all->by_age) : NULL;
        if (t != NULL) {
            remove_locked(all, t);
        }
        mutex_unlock(&all->mutex);
        if (t == NULL) {
            return;
        }
        free_text(e, t);
    }
}

void shared_plans_init(Engine *e)
{
    mutex_init(&e->shared_plans.mutex, RANK_LEAF);
    TAILQ_INIT(&e->shared_plans.by_age);
}

void shared_plans_drop(Engine *e)
{
    shrink_to(e, 0);
}

void shared_plans_done(Engine *e)
{
    shared_plans_drop(e);
    mutex_done(&e->shared_plans.mutex);
}

/* ---- for sessions ---- */

/* Relaxed: a hint. */
bool shared_plans_have_seen(Engine *e, uint64_t hash)
{
    _Atomic uint16_t *seen = &e->shared_plans.seen[hash % ARRAY_LEN(e->shared_plans.seen)];
    const uint16_t mark = (uint16_t)(hash >> 48) | 1;
    return atomic_load_explicit(seen, memory_order_relaxed) == mark ||
           atomic_exchange_explicit(seen, mark, memory_order_relaxed) == mark;
}

bool shared_plans_give(Session *s, const CachedText *slot)
{
    Engine *e = s->engine;
    Statement *st = slot->source->statements;
    const PlanKey now = plan_key_now(s);
    if (s->txn != NULL || !takes_part(s) || !can_leave(s, slot, &now)) {
        return false;
    }
    const size_t bytes = bytes_of(slot->source, st->plan);
    SharedText *t = budget_surplus(&e->budget) > bytes ? mem_alloc(&e->budget, sizeof *t) : NULL;
    if (t == NULL || !budget_charge(&e->budget, bytes)) {
        mem_free(&e->budget, t, t != NULL ? sizeof *t : 0);
        return false;
    }
    *t = (SharedText){.key = shared_key(s, slot->hash, &st->plan->key),
                      .source = slot->source,
                      .plan = plan_keep(st->plan),
                      .bytes = bytes};
    statement_forget_plan(s, st);
    move_memory(t, &e->budget);
    SharedText *surplus = add(&e->shared_plans, t);
    if (surplus != NULL) {
        free_text(e, surplus);
    }
    const size_t share = atomic_load(&e->budget.reserve); /* a sixteenth of memory_limit */
    shrink_to(e, share < BYTES_MAX ? share : BYTES_MAX);
    return true;
}

Source *shared_plans_take(Session *s, uint64_t hash)
{
    Engine *e = s->engine;
    const PlanKey now = plan_key_now(s);
    SharedText *t = takes_part(s) ? take(&e->shared_plans, shared_key(s, hash, &now)) : NULL;
    if (t == NULL) {
        return NULL;
    }
    if (!budget_charge(&s->budget, t->bytes)) {
        free_text(e, t);
        return NULL;
    }
    move_memory(t, &s->budget);
    for (Plan *p = t->plan; p != NULL; p = p->next_variant) { /* H2 */
        p->key.local_epoch = now.local_epoch;
        p->key.flushes = now.flushes;
        p->locked_serial = p->rights_serial = UINT64_MAX;
    }
    Source *source = t->source;
    source->statements->allowed_at = 0;
    source->statements->shown = UINT64_MAX;
    statement_keep_plan(s, source->statements, t->plan);
    mem_free(&e->budget, t, sizeof *t);
    return source;
}
