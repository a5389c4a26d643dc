/*
 * auth/bans.c: a set-associative table of failure counts.
 */
#include "auth/bans.h"

#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"

enum { WAYS = 8, SETS = BAN_ENTRIES / WAYS };

void bans_init(Bans *b, Budget *budget)
{
    b->budget = budget;
    b->entries = NULL;
    os_random_bytes(&b->seed, sizeof b->seed);
    atomic_init(&b->last_until_us, 0);
    mutex_init(&b->mutex, RANK_LOG); /* the table is allocated under it */
}

void bans_done(Bans *b)
{
    mem_free(b->budget, b->entries, b->entries != NULL ? BAN_ENTRIES * sizeof(Ban) : 0);
    mutex_done(&b->mutex);
}

static Ban *set_locked(const Bans *b, uint64_t client, const char *role)
{
    const uint64_t seed = XXH3_64bits_withSeed(&client, sizeof client, b->seed);
    return &b->entries[XXH3_64bits_withSeed(role, strlen(role), seed) % SETS * WAYS];
}

static bool is_live(const Ban *e, int64_t now_us)
{
    return e->failures > 0 && now_us < (e->until_us != 0 ? e->until_us : e->since_us + BAN_WINDOW_US);
}

static Ban *find_in(Ban *set, uint64_t client, const char *role, int64_t now_us)
{
    for (Ban *e = set; e < set + WAYS; e++) {
        if (e->client == client && is_live(e, now_us) && strcmp(e->role, role) == 0) {
            return e;
        }
    }
    return NULL;
}

/* B1: a time is higher than any count. */
static int64_t worth(const Ban *e, int64_t now_us)
{
    if (!is_live(e, now_us)) {
        return 0;
    }
    return e->until_us != 0 ? e->until_us : e->failures;
}

static Ban *claim_in(Ban *set, uint64_t client, const char *role, int64_t now_us)
{
    Ban *victim = set;
    for (Ban *e = set + 1; e < set + WAYS; e++) {
        victim = worth(e, now_us) < worth(victim, now_us) ? e : victim;
    }
    *victim = (Ban){.client = client, .since_us = now_us};
    memcpy(victim->role, role, strlen(role));
    return victim;
}

static bool count_locked(Bans *b, const BanPolicy *policy, uint64_t client, const char *role, int64_t now_us)
{
    const uint64_t limit = (uint64_t)policy->failure_limit * (role[0] == '\0' ? BAN_CLIENT_FACTOR : 1);
    Ban *set = set_locked(b, client, role);
    Ban *e = find_in(set, client, role, now_us);
    e = e != NULL ? e : claim_in(set, client, role, now_us);
    if (e->until_us != 0 || ++e->failures < limit) {
        return false;
    }
    e->until_us = now_us + policy->duration_us;
    if (e->until_us > atomic_load(&b->last_until_us)) {
        atomic_store(&b->last_until_us, e->until_us);
    }
    return true;
}

bool bans_note_failure(Bans *b, const BanPolicy *policy, uint64_t client, const char *role, int64_t now_us)
{
    bool has_begun = false;
    ASSERT(policy->failure_limit > 0 && strlen(role) < BAN_ROLE_BYTES);
    mutex_lock(&b->mutex);
    if (b->entries == NULL) {
        b->entries = mem_alloc0(b->budget, BAN_ENTRIES * sizeof(Ban));
    }
    if (b->entries != NULL) {
        has_begun = count_locked(b, policy, client, "", now_us);
        has_begun |= role[0] != '\0' && count_locked(b, policy, client, role, now_us);
    }
    mutex_unlock(&b->mutex);
    return has_begun;
}

static int64_t until_locked(const Bans *b, uint64_t client, const char *role, int64_t now_us)
{
    const Ban *e = find_in(set_locked(b, client, role), client, role, now_us);
    return e != NULL ? e->until_us : 0;
}

int64_t bans_until(Bans *b, uint64_t client, const char *role, int64_t now_us)
{
    if (now_us >= atomic_load(&b->last_until_us)) { /* B2 */
        return 0;
    }
    mutex_lock(&b->mutex);
    const int64_t of_client = until_locked(b, client, "", now_us), of_role = until_locked(b, client, role, now_us);
    mutex_unlock(&b->mutex);
    return MAX(of_client, of_role);
}

bool bans_next(Bans *b, int64_t now_us, size_t *io_cursor, Ban *out_ban)
{
    bool found = false;
    mutex_lock(&b->mutex);
    while (!found && b->entries != NULL && *io_cursor < BAN_ENTRIES) {
        const Ban *e = &b->entries[(*io_cursor)++];
        found = e->until_us > now_us;
        if (found) {
            *out_ban = *e;
        }
    }
    mutex_unlock(&b->mutex);
    return found;
}
