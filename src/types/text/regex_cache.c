/*
 * types/text/regex_cache.c: keeps compiled patterns, at each call site and in the engine (see regex_cache.h).
 *
 * A site whose pattern changes from row to row finds it among its own, without a lock. The engine's cache serves sites
 * that live for one statement or one call of a routine, and takes what a site has no room for.
 *
 * Patterns are evicted in the order of their hashes, which is as good as random. Rows usually go through the same patterns
 * again and again, and evicting the least recently used one would then miss every time.
 */
#include "os/thread.h"
#include "types/text/regex_int.h"

enum { BUCKETS = 1024, PATTERNS_MAX = 2 * BUCKETS };
enum { SITE_BYTES_MAX = 4 << 20, CACHE_BYTES_MAX = 16 << 20, CACHE_SHARE_OF_MEMORY = 64 };

struct RegexCache {
    Budget *budget;
    Mutex mutex;   /* RANK_LEAF: guards `idle` */
    RegexSet idle; /* has one copy of a pattern for each site that has used it at the same time */
};

/* ---- sets ---- */

static bool set_open(RegexSet *set, Budget *budget)
{
    if (set->buckets == NULL) {
        set->buckets = mem_alloc0(budget, BUCKETS * sizeof *set->buckets);
    }
    return set->buckets != NULL;
}

static void set_close(RegexSet *set, Budget *budget)
{
    ASSERT(set->count == 0 && set->bytes == 0);
    if (set->buckets != NULL) {
        mem_free(budget, (void *)set->buckets, BUCKETS * sizeof *set->buckets);
    }
}

static void set_add(RegexSet *set, RegexPattern *p)
{
    RegexPattern **bucket = &set->buckets[p->hash % BUCKETS];
    p->next = *bucket;
    *bucket = p;
    set->count++;
    set->bytes += p->memory.bytes;
}

static RegexPattern *set_unlink(RegexSet *set, RegexPattern **link)
{
    RegexPattern *p = *link;
    *link = p->next;
    p->next = NULL;
    set->count--;
    set->bytes -= p->memory.bytes;
    return p;
}

static RegexPattern *set_take(RegexSet *set, uint64_t hash, Str source, const RegexFlags *flags)
{
    if (set->count == 0) {
        return NULL;
    }
    for (RegexPattern **link = &set->buckets[hash % BUCKETS]; *link != NULL; link = &(*link)->next) {
        if ((*link)->hash == hash && regex_pattern_is(*link, source, flags)) {
            return set_unlink(set, link);
        }
    }
    return NULL;
}

/* Removes the oldest pattern of the next bucket that has any. */
static RegexPattern *set_evict(RegexSet *set)
{
    ASSERT(set->count > 0);
    do {
        set->hand = (set->hand + 1) % BUCKETS;
    } while (set->buckets[set->hand] == NULL);
    RegexPattern **link = &set->buckets[set->hand];
    while ((*link)->next != NULL) {
        link = &(*link)->next;
    }
    return set_unlink(set, link);
}

static void evict_into(RegexSet *set, RegexPattern **io_list)
{
    RegexPattern *victim = set_evict(set);
    victim->next = *io_list;
    *io_list = victim;
}

static void free_list(RegexPattern *list)
{
    while (list != NULL) {
        RegexPattern *next = list->next;
        regex_pattern_free(list);
        list = next;
    }
}

static bool set_has_room(const RegexSet *set, const RegexPattern *p, size_t bytes_max)
{
    return set->count < PATTERNS_MAX && set->bytes + p->memory.bytes <= bytes_max;
}

/* ---- the engine's cache ---- */

Status regex_cache_new(Ctx *cx, Budget *budget, RegexCache **out_cache)
{
    RegexCache *cache = mem_alloc0(budget, sizeof *cache);
    if (cache == NULL) {
        return ctx_nomem(cx, sizeof *cache);
    }
    cache->budget = budget;
    mutex_init(&cache->mutex, RANK_LEAF);
    if (!set_open(&cache->idle, budget)) {
        regex_cache_free(cache);
        return ctx_nomem(cx, BUCKETS * sizeof(RegexPattern *));
    }
    *out_cache = cache;
    return ST_OK;
}

void regex_cache_clear(RegexCache *cache)
{
    RegexPattern *evicted = NULL;
    if (cache == NULL) {
        return;
    }
    mutex_lock(&cache->mutex);
    while (cache->idle.count > 0) {
        evict_into(&cache->idle, &evicted);
    }
    mutex_unlock(&cache->mutex);
    free_list(evicted);
}

void regex_cache_free(RegexCache *cache)
{
    if (cache == NULL) {
        return;
    }
    regex_cache_clear(cache);
    set_close(&cache->idle, cache->budget);
    mutex_done(&cache->mutex);
    mem_free(cache->budget, cache, sizeof *cache);
}

/* The limit of the budget changes while the engine runs. */
static size_t cache_bytes_max(const RegexCache *cache)
{
    const size_t share = atomic_load(&cache->budget->limit) / CACHE_SHARE_OF_MEMORY;
    return share < CACHE_BYTES_MAX ? share : CACHE_BYTES_MAX;
}

/* Frees the pattern if there is no cache or no room. Memory is charged and freed outside the mutex. */
static void cache_put(RegexCache *cache, RegexPattern *p)
{
    RegexPattern *evicted = NULL;
    const size_t bytes_max = cache != NULL ? cache_bytes_max(cache) : 0;
    if (cache == NULL || p->memory.bytes > bytes_max || p->memory.bytes > budget_spare(cache->budget) ||
        !regex_pattern_move(p, cache->budget)) {
        regex_pattern_free(p);
        return;
    }
    mutex_lock(&cache->mutex);
    while (!set_has_room(&cache->idle, p, bytes_max)) {
        evict_into(&cache->idle, &evicted);
    }
    set_add(&cache->idle, p);
    mutex_unlock(&cache->mutex);
    free_list(evicted);
}

static RegexPattern *cache_take(RegexCache *cache, uint64_t hash, Str source, const RegexFlags *flags, Budget *to)
{
    mutex_lock(&cache->mutex);
    RegexPattern *p = set_take(&cache->idle, hash, source, flags);
    mutex_unlock(&cache->mutex);
    if (p != NULL && !regex_pattern_move(p, to)) {
        cache_put(cache, p);
        return NULL;
    }
    return p;
}

/* ---- call sites ---- */

RegexPattern *regex_cached(Regex *re, Str source, const RegexFlags *flags)
{
    const uint64_t hash = regex_hash(source, flags);
    RegexPattern *p = set_take(&re->idle, hash, source, flags);
    if (p == NULL && re->cache != NULL) {
        p = cache_take(re->cache, hash, source, flags, re->memory.budget);
    }
    return p;
}

/* A site keeps patterns only to be faster, so it leaves as much memory again to the rest of its statement. */
void regex_keep(Regex *re, RegexPattern *p)
{
    Budget *budget = re->memory.budget;
    const size_t surplus = budget_surplus(budget);
    const size_t bytes_max = surplus < SITE_BYTES_MAX ? surplus : SITE_BYTES_MAX;
    if (p->memory.bytes > bytes_max || !set_open(&re->idle, budget)) {
        cache_put(re->cache, p);
        return;
    }
    while (!set_has_room(&re->idle, p, bytes_max)) {
        cache_put(re->cache, set_evict(&re->idle));
    }
    set_add(&re->idle, p);
}

void regex_release_patterns(Regex *re)
{
    while (re->idle.count > 0) {
        cache_put(re->cache, set_evict(&re->idle));
    }
    set_close(&re->idle, re->memory.budget);
    if (re->pattern != NULL) {
        cache_put(re->cache, re->pattern);
    }
}
