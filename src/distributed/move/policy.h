/*
 * distributed/move/policy.h: the partition manager's next task, as a function of what the catalogs say. It reads no
 * clock and waits for nothing.
 */
#ifndef RDB_DISTRIBUTED_MOVE_POLICY_H
#define RDB_DISTRIBUTED_MOVE_POLICY_H

#include "catalog/shard/database_owner.h"
#include "distributed/roster/roster.h"
#include "distributed/move/rows.h"

/* The groups and the shard maps of all databases. */
typedef struct LayoutMap {
    Oid database;
    CatColocation colocation;
} LayoutMap;

typedef struct LayoutDatabase {
    CatDatabaseOwner row;
    bool must_stay_common; /* it is template1 or postgres, or has distributed or reference tables */
} LayoutDatabase;

typedef struct ShardLayout {
    const CatGroup *groups; /* by id; without home */
    uint32_t n_groups;
    const LayoutMap *maps;
    uint32_t n_maps;
    const LayoutDatabase *databases; /* by OID */
    uint32_t n_databases;
    bool is_spreading; /* databases_are_spread */
    bool is_partial;   /* it lacks a database that is being dropped or renamed */
} ShardLayout;

/* Reads the newest committed rows into cx->arena, in transactions of its own (layout.c). */
STATUS layout_load(Ctx *cx, Engine *e, ShardLayout *out_layout);

typedef enum TaskKind {
    TASK_NONE,
    TASK_WAIT,          /* for what `reason` says */
    TASK_PUT,           /* store `group`: it is new, or changes its state */
    TASK_SEED,          /* `group` is forming */
    TASK_RETIRE,        /* `group` is drained */
    TASK_MOVE,          /* `shards` of `map` go from `from` to `to` */
    TASK_TIDY,          /* `map` has strays */
    TASK_CONVERT,       /* `database` becomes placed if it is common, and otherwise common */
    TASK_MOVE_DATABASE, /* the database `dbid` goes from `from` to `to`, for `job` */
    TASK_DROP_COPY,     /* `from` may have a hidden copy of `dbid`; `job` is the move that has left it, or 0 */
} TaskKind;

typedef struct PartitionTask {
    TaskKind kind;
    const char *reason;
    CatGroup group;
    const LayoutMap *map;
    const LayoutDatabase *database;
    ShardSet shards;
    uint32_t n_shards;
    GroupId from, to;
    Oid dbid;
    int64_t job;
} PartitionTask;

/* Returns whether the Raft groups differ from those that `n_nodes` nodes need, so that a rebalancing is due. */
bool policy_groups_differ(const ShardLayout *layout, uint32_t n_nodes);

/* Returns whether a rebalancing has no further group to found or to begin draining. */
bool policy_has_groups(const ShardLayout *layout, uint32_t n_nodes);

/* Returns a TASK_TIDY for the first map in which a group has strays, or else TASK_NONE. */
PartitionTask policy_tidy(const ShardLayout *layout);

/* Returns a TASK_CONVERT for the first database after this OID that is not as the setting wants it, or TASK_NONE. */
PartitionTask policy_convert(const ShardLayout *layout, Oid after);

/* Returns the next task of a rebalancing, or TASK_NONE at its end. A move has at most `shards_max` shards. */
PartitionTask policy_rebalance(const ShardLayout *layout, const ShardNodes *nodes, uint32_t shards_max);

/* Returns how many shards a rebalancing for `n_nodes` nodes has yet to move. */
uint32_t policy_shards_left(const ShardLayout *layout, uint32_t n_nodes);

/*
 * Returns the move for the oldest running JOB_MOVE whose shard is not in its target group, combined with the other jobs
 * that go the same way. Returns TASK_NONE if there is none.
 */
PartitionTask policy_ordered_move(const ShardLayout *layout, const Roster *roster, uint32_t shards_max);

/* Returns the database's map that contains the shard with this number, or NULL. */
const LayoutMap *layout_map_of(const ShardLayout *layout, Oid database, uint32_t shard);

/* Returns the ACTIVE groups, with the home group first. */
GroupList layout_active_groups(const ShardLayout *layout);

/* Returns whether the group is ACTIVE. */
bool layout_is_active(const ShardLayout *layout, GroupId group);

/* Returns whether the group owns a shard or a database, or has strays or a hidden copy. */
bool layout_uses(const ShardLayout *layout, GroupId group);

#endif
