/*
 * distributed/move/rows.h: rows of a table from one group to others, as they are.
 *
 * Rows travel in batches of about a megabyte, with their long values. No trigger fires, no constraint, policy or
 * privilege is checked, no default is computed and no event is recorded. Indexes are kept. It does not matter who owns
 * a row's shard.
 *
 * All of this is a part of the session's transaction. It reads the newest committed rows and the transaction's own, so
 * the caller holds a lock on the table that keeps writers out. Any group may be the session's own. `out_rows` may be
 * NULL.
 */
#ifndef RDB_DISTRIBUTED_MOVE_ROWS_H
#define RDB_DISTRIBUTED_MOVE_ROWS_H

#include "catalog/shard/placement.h"
#include "distributed/remote.h"

/* Some shards of a colocation, numbered from 0. */
typedef struct ShardSet {
    uint32_t n_shards; /* of the colocation */
    uint64_t bits[SHARDS_MAX / 64];
} ShardSet;

/* Returns whether the shard is in the set. */
static inline bool shard_set_has(const ShardSet *set, uint32_t shard)
{
    return (set->bits[shard / 64] >> (shard % 64) & 1) != 0;
}

/* Adds a shard to the set. */
static inline void shard_set_add(ShardSet *set, uint32_t shard)
{
    set->bits[shard / 64] |= UINT64_C(1) << (shard % 64);
}

/* Returns the shards of the colocation that `group` owns, or without `are_owned` those that it does not. */
ShardSet shards_of_group(const CatColocation *colocation, GroupId group, bool are_owned);

/* Rows of the table itself, without those of partitions and children. */
typedef struct RowSet {
    Oid table;
    int16_t key; /* the number of the column that names the shard; 0 = all rows, and `shards` does not count */
    ShardSet shards;
} RowSet;

/* Copies the rows that the group `from` has into each of the groups `to`, except `from` itself. */
STATUS rows_copy(Session *s, const RowSet *rows, GroupId from, const GroupList *to, uint64_t *out_rows);

/* Deletes the rows in `group`, and counts them in *out_rows. */
STATUS rows_delete(Session *s, const RowSet *rows, GroupId group, uint64_t *out_rows);

/*
 * Distributes a table whose rows are all in the session's group: each row that another group owns is copied there, and
 * deleted here.
 */
STATUS rows_spread(Session *s, Oid table, int16_t key, const CatColocation *colocation, uint64_t *out_rows);

/* Carries out one MoveOp (move_int.h). It handles CALL_MOVE. */
CallHandler move_serve;
/* Frees what moves have left in a session that closes. Its transaction has ended. */
void move_session_ends(Session *s);

#endif
