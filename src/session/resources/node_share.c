/*
 * session/resources/node_share.c: see node_share.h.
 */
#include "session/resources/node_share.h"

#include "base/minmax.h"
#include "session/engine/engine_int.h"
#include "session/replica/engine_cluster.h"
#include "session/stats/counts.h"

enum {
    EXTRA_WEIGHT = 2,
    READ_US = 1000 * 1000,
    BUSY_FROM_PERCENT = 10, /* of the time between two looks */
    STAYS_BUSY_US = 600 * 1000 * 1000,
};

static bool shares_node(const Engine *e)
{
    return e->cluster != NULL && e->cluster->engine_count != NULL;
}

uint64_t node_share_of(const NodeShare *share, const Engine *e, uint64_t bytes)
{
    if (!shares_node(e)) {
        return bytes;
    }
    const uint32_t own = atomic_load(&share->is_busy) ? 1 + EXTRA_WEIGHT : 1;
    const uint32_t all =
        atomic_load(e->cluster->engine_count) + EXTRA_WEIGHT * atomic_load(e->cluster->busy_engine_count);
    return bytes / MAX(all, own) * own;
}

static void set_busy(NodeShare *share, const Engine *e, bool is_busy)
{
    if (is_busy && !atomic_load(&share->is_busy)) {
        atomic_fetch_add(e->cluster->busy_engine_count, 1);
        atomic_store(&share->is_busy, true);
    } else if (!is_busy && atomic_exchange(&share->is_busy, false)) {
        atomic_fetch_sub(e->cluster->busy_engine_count, 1);
    }
}

/* Returns 0 without memory. */
static uint64_t read_busy_time(Engine *e)
{
    U64Map times;
    uint64_t database = 0, busy_us = 0, sum = 0;
    u64map_init(&times, &e->budget);
    const bool is_read = database_busy_times(e, &times);
    for (size_t cursor = 0; is_read && u64map_next(&times, &cursor, &database, &busy_us);) {
        sum += busy_us;
    }
    u64map_done(&times);
    return sum;
}

void node_share_update(NodeShare *share, Engine *e)
{
    const int64_t now_us = os_monotonic_us();
    if (!shares_node(e) || now_us - share->read_us < READ_US) {
        return;
    }
    const bool is_spreading = server_setting(e->settings, SETTING_cluster_spread_databases).i != 0;
    const uint64_t busy_us = is_spreading ? read_busy_time(e) : 0;
    const uint64_t least_us = (uint64_t)(now_us - share->read_us) / 100 * BUSY_FROM_PERCENT;
    if (share->busy_us != 0 && busy_us >= share->busy_us + least_us) {
        share->busy_until_us = now_us + STAYS_BUSY_US;
    }
    share->busy_us = busy_us;
    share->read_us = now_us;
    set_busy(share, e, is_spreading && now_us < share->busy_until_us);
}

void node_share_done(NodeShare *share, const Engine *e)
{
    set_busy(share, e, false);
}
