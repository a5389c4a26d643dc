/*
 * session/statement/shared_plans.c: see shared_plans.h.
 */
#include "session/statement/shared_plans.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "session/core.h"

enum { BYTES_MAX = 64 << 20, BUCKET_MAX = 32 };

typedef struct SharedText {
    struct SharedText *older, *newer;
    struct SharedText *next; /* in its bucket, the newest first */
    XXH128_hash_t key;
    Source *source;
    Plan *plan;
    uint64_t definitions;
    size_t bytes;
} SharedText;

/* ---- who may have what ---- */

static bool takes_part(const Session *s)
{
    return s->engine->links == NULL && s->view.temp == 0 && !s->own->block.defined && !s->sys.holds_loan &&
           s->view.lender == NULL && s->facts.timezone != NULL;
}

/* H1. The seed is a secret, so nobody can aim at another's key. */
static XXH128_hash_t key_of(const Session *s, uint64_t text_hash, Oid role)
{
    const SessionPrivate *own = s->own;
    const SessionFacts *f = &s->facts;
    const uint64_t seed = load_u64(s->engine->secret);
    const char *zone = tz_name(f->timezone);
    const uint8_t modes[] = {f->date_style,       f->date_order,
                             f->interval_style,   f->xml_document,
                             f->xml_hex,          f->bytea_escape,
                             f->dollar_currency,  (uint8_t)f->extra_float_digits,
                             f->postgres_version, own->access.runs_as_authors};
    const uint64_t parts[] = {text_hash,
                              s->view.database,
                              own->login.role,
                              s->session_role,
                              role,
                              f->text_search_config,
                              XXH3_64bits_withSeed(own->names.path.v, own->names.path.n * sizeof(Oid), seed),
                              XXH3_64bits_withSeed(&own->config.planning, sizeof own->config.planning, seed),
                              XXH3_64bits_withSeed(zone, strlen(zone), seed),
                              XXH3_64bits_withSeed(modes, sizeof modes, seed)};
    return XXH3_128bits_withSeed(parts, sizeof parts, seed);
}

/* H3: descendants that lock late are bound later, by the session's view of the catalog. */
static bool can_leave(const Session *s, const Source *source)
{
    const Statement *st = source->statements;
    bool can = source->references == 1 && st->plan != NULL && st->for_rows == NULL && !st->is_cursor;
    for (const Plan *p = st->plan; can && p != NULL; p = p->next_variant) {
        can = p->references == 1 && p->resting == NULL && p->path_serial == s->own->names.path_serial &&
              p->logical->hierarchies == NULL && !p->logical->reads_source && !p->has_folded_routine &&
              p->physical->arena.budget == &s->budget && atomic_load(&p->physical->references) == 1;
    }
    return can;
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

static void remove_locked(SharedPlans *all, const SharedText *t)
{
    SharedText **link = bucket_of(all, t->key);
    while (*link != t) {
        link = &(*link)->next;
    }
    *link = t->next;
    *(t->older != NULL ? &t->older->newer : &all->oldest) = t->newer;
    *(t->newer != NULL ? &t->newer->older : &all->newest) = t->older;
    all->bytes -= t->bytes;
}

/* Returns the oldest of its bucket if that has grown too long, which is then removed. */
static SharedText *add(SharedPlans *all, SharedText *t)
{
    SharedText *surplus = t;
    mutex_lock(&all->mutex);
    t->next = *bucket_of(all, t->key);
    *bucket_of(all, t->key) = t;
    t->older = all->newest;
    *(all->newest != NULL ? &all->newest->newer : &all->oldest) = t;
    all->newest = t;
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
        SharedText *t = all->bytes > bytes ? all->oldest : NULL;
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
    if (s->txn != NULL || !takes_part(s) || !can_leave(s, slot->source) ||
        (st->analysed && slot->own_names != text_slot_own_names(s))) {
        return false;
    }
    const size_t bytes = bytes_of(slot->source, st->plan);
    SharedText *t = budget_surplus(&e->budget) > bytes ? mem_alloc(&e->budget, sizeof *t) : NULL;
    if (t == NULL || !budget_charge(&e->budget, bytes)) {
        mem_free(&e->budget, t, t != NULL ? sizeof *t : 0);
        return false;
    }
    *t = (SharedText){.key = key_of(s, slot->hash, st->plan->role),
                      .source = slot->source,
                      .plan = plan_keep(st->plan),
                      .definitions = slot->definitions,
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

Source *shared_plans_take(Session *s, CachedText *io_slot)
{
    Engine *e = s->engine;
    SharedText *t = takes_part(s) ? take(&e->shared_plans, key_of(s, io_slot->hash, s->role)) : NULL;
    if (t == NULL) {
        return NULL;
    }
    if (!budget_charge(&s->budget, t->bytes)) {
        free_text(e, t);
        return NULL;
    }
    move_memory(t, &s->budget);
    for (Plan *p = t->plan; p != NULL; p = p->next_variant) { /* H2 */
        p->path_serial = s->own->names.path_serial;
        p->cache_clears = s->own->texts.clears;
        p->locked_serial = p->rights_serial = UINT64_MAX;
    }
    Source *source = t->source;
    source->statements->allowed_at = 0;
    source->statements->shown = UINT64_MAX;
    statement_keep_plan(s, source->statements, t->plan);
    io_slot->definitions = t->definitions;
    io_slot->own_names = text_slot_own_names(s);
    mem_free(&e->budget, t, sizeof *t);
    return source;
}
