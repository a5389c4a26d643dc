/*
 * catalog/shard/shard_use.h: which shards one execution of a statement reads or changes.
 */
#ifndef RDB_CATALOG_SHARD_SHARD_USE_H
#define RDB_CATALOG_SHARD_SHARD_USE_H

#include "catalog/shard/placement.h"

enum { SHARD_USE_MAX = 16 };

/* All zero: any shard of its tables. */
typedef struct ShardUse {
    bool is_keyed; /* no row outside these shards has any bearing on it */
    uint32_t n;
    uint32_t numbers[SHARD_USE_MAX]; /* as SQL numbers them */
} ShardUse;

/* Returns whether the shard is among use->numbers. */
static inline bool shard_use_has(const ShardUse *use, uint32_t number)
{
    for (uint32_t i = 0; i < use->n; i++) {
        if (use->numbers[i] == number) {
            return true;
        }
    }
    return false;
}

/* Adds a shard to the list. If the list is full, it clears `is_keyed` instead, so that any shard counts as used. */
static inline void shard_use_add(ShardUse *use, uint32_t number)
{
    if (shard_use_has(use, number)) {
        return;
    }
    if (use->n == SHARD_USE_MAX) {
        use->is_keyed = false;
    } else {
        use->numbers[use->n++] = number;
    }
}

/* Returns whether the shard with this SQL-level number belongs to the colocation. */
static inline bool colocation_has_shard(const CatColocation *c, uint32_t number)
{
    return number >= c->first_shard && number - c->first_shard < c->n_shards;
}

/*
 * Finds the group that owned the shard under the snapshot that v->txn reads with now. It is 0 if there was no such
 * shard.
 */
STATUS catalog_owner_at_snapshot(Ctx *cx, CatView *v, uint32_t colocation, uint32_t number, GroupId *out_group);

#endif
