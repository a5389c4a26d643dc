/*
 * session/cluster/locality.c: see locality.h. All accesses are relaxed, because the counts publish nothing.
 */
#include "session/cluster/locality.h"

#include "session/core.h"

enum { MINUTE_US = 60 * 1000 * 1000 };

static Reach reach_of(const Session *s)
{
    const UsedGroups *used = &s->own->cluster.used_groups;
    if (used->last == 0) {
        return REACH_LOCAL;
    }
    return used->are_several || txn_id(s->txn).v != 0 ? REACH_SPANNING : REACH_REMOTE;
}

/* DDL runs in all groups, wherever its client is. */
void locality_count(Session *s)
{
    const SessionPrivate *own = s->own;
    if (s->txn == NULL || own->options.internal || own->block.statements == 0 || own->block.defined) {
        return;
    }
    const int64_t minute = os_monotonic_us() / MINUTE_US;
    struct LocalityMinute *place = &s->engine->locality.at[minute % LOCALITY_MINUTES];
    if (atomic_load_explicit(&place->minute, memory_order_relaxed) != minute) {
        for (unsigned i = 0; i < REACHES; i++) {
            atomic_store_explicit(&place->counts[i], 0, memory_order_relaxed);
        }
        atomic_store_explicit(&place->minute, minute, memory_order_relaxed);
    }
    atomic_fetch_add_explicit(&place->counts[reach_of(s)], 1, memory_order_relaxed);
}

void locality_read(const Locality *l, uint64_t out_counts[REACHES])
{
    const int64_t minute = os_monotonic_us() / MINUTE_US;
    memset(out_counts, 0, REACHES * sizeof *out_counts);
    for (const struct LocalityMinute *place = l->at; place < l->at + LOCALITY_MINUTES; place++) {
        const bool is_recent = minute - atomic_load_explicit(&place->minute, memory_order_relaxed) < LOCALITY_MINUTES;
        for (unsigned i = 0; is_recent && i < REACHES; i++) {
            out_counts[i] += atomic_load_explicit(&place->counts[i], memory_order_relaxed);
        }
    }
}
