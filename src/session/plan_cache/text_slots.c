/*
 * session/plan_cache/text_slots.c: see text_slots.h.
 */
#include "session/plan_cache/text_slots.h"

#include "session/core.h"
#include "session/plan_cache/shared_plans.h"

enum { WAYS = 8, SLOTS_FIRST = 32, SLOTS_MAX = 1024, SOURCES_SURE = 32, SETS_SEARCHED = 16, BYTES_MAX = 32 << 20 };

static CachedText *set_of(const TextSlots *t, uint64_t hash)
{
    return t->v + (hash & (t->n / WAYS - 1)) * WAYS;
}

/* Where the hash is, or else what its set has not used for longest. */
static CachedText *place_of(const TextSlots *t, uint64_t hash)
{
    CachedText *set = set_of(t, hash), *oldest = set;
    for (CachedText *slot = set; slot < set + WAYS; slot++) {
        if (slot->hash == hash && slot->used != 0) {
            return slot;
        }
        oldest = slot->used < oldest->used ? slot : oldest;
    }
    return oldest;
}

static bool grow(Session *s)
{
    TextSlots *t = &s->own->plan_cache.slots;
    const TextSlots old = *t;
    const uint32_t n = old.n > 0 ? 2 * old.n : SLOTS_FIRST;
    CachedText *v = n <= SLOTS_MAX ? mem_alloc0(&s->budget, n * sizeof *v) : NULL;
    if (v == NULL) {
        return false;
    }
    t->v = v;
    t->n = n;
    for (uint32_t i = 0; i < old.n; i++) {
        if (old.v[i].used != 0) {
            *place_of(t, old.v[i].hash) = old.v[i];
        }
    }
    mem_free(&s->budget, old.v, old.n * sizeof *v);
    return true;
}

static Source *detach(TextSlots *t, CachedText *slot)
{
    Source *source = slot->source;
    if (source != NULL) {
        t->n_sources--;
        t->bytes -= slot->bytes;
        slot->source = NULL;
    }
    return source;
}

static void release(Session *s, CachedText *slot)
{
    source_release(s, detach(&s->own->plan_cache.slots, slot));
}

CachedText *text_slot_find(Session *s, uint64_t hash)
{
    TextSlots *t = &s->own->plan_cache.slots;
    if (t->n == 0 && !grow(s)) {
        return NULL;
    }
    CachedText *slot = place_of(t, hash);
    const bool is_new = slot->hash != hash || slot->used == 0;
    if (is_new) {
        slot = slot->used != 0 && grow(s) ? place_of(t, hash) : slot;
        release(s, slot);
        *slot = (CachedText){.hash = hash};
    }
    slot->used = ++t->clock;
    if (is_new && !shared_plans_have_seen(s->engine, hash)) {
        return NULL;
    }
    if (slot->source == NULL && !slot->useless) {
        Source *shared = shared_plans_take(s, hash);
        text_slot_set(s, slot, shared);
        source_release(s, shared);
    }
    return slot;
}

Source *text_slot_peek(Session *s, uint64_t hash)
{
    TextSlots *t = &s->own->plan_cache.slots;
    const CachedText *slot = t->n > 0 ? place_of(t, hash) : NULL;
    return slot != NULL && slot->used != 0 && slot->hash == hash ? slot->source : NULL;
}

static bool is_too_large(Session *s)
{
    const TextSlots *t = &s->own->plan_cache.slots;
    const size_t bytes = t->bytes + s->own->plan_cache.kept.bytes;
    return t->n_sources >= SOURCES_SURE && (bytes > BYTES_MAX || bytes > kept_plans_share(s));
}

/* Goes round the table, and takes the oldest of several sets at each step. */
static void make_room(Session *s)
{
    TextSlots *t = &s->own->plan_cache.slots;
    while (is_too_large(s)) {
        CachedText *oldest = NULL;
        for (uint32_t i = 0; i < SETS_SEARCHED * WAYS || oldest == NULL; i++) {
            CachedText *slot = &t->v[t->hand++ % t->n];
            oldest = slot->source != NULL && (oldest == NULL || slot->used < oldest->used) ? slot : oldest;
        }
        release(s, oldest);
    }
}

void text_slot_set(Session *s, CachedText *slot, Source *source)
{
    TextSlots *t = &s->own->plan_cache.slots;
    release(s, slot);
    if (source != NULL) {
        make_room(s);
        slot->source = source_hold(source);
        slot->bytes = (uint32_t)source->arena.total_bytes;
        t->n_sources++;
        t->bytes += slot->bytes;
    }
}

void text_slots_share(Session *s)
{
    TextSlots *t = &s->own->plan_cache.slots;
    plans_forget_rested(s);
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->v[i].source != NULL && shared_plans_give(s, &t->v[i])) {
            (void)detach(t, &t->v[i]);
        }
    }
}

void text_slots_clear(Session *s)
{
    TextSlots *t = &s->own->plan_cache.slots;
    for (uint32_t i = 0; i < t->n; i++) {
        release(s, &t->v[i]);
    }
    mem_free(&s->budget, t->v, t->n * sizeof *t->v);
    *t = (TextSlots){0};
}
