/*
 * distributed/balancer/plan.h: which database moves next, and where a new one goes. These functions read no clock and no
 * catalog.
 */
#ifndef RDB_DISTRIBUTED_BALANCER_PLAN_H
#define RDB_DISTRIBUTED_BALANCER_PLAN_H

#include "catalog/shard/database_owner.h"

typedef struct PlanDatabase {
    Oid database;
    GroupId group; /* its owner, or the goal of its move; the home group for a common database */
    bool is_placed, may_move;
    double load; /* the average number of its sessions that work */
    uint64_t bytes;
} PlanDatabase;

typedef struct PlanInput {
    const PlanDatabase *databases;
    uint32_t n_databases;
    GroupList active; /* the groups that take databases */
} PlanInput;

typedef struct PlannedMove {
    const PlanDatabase *database; /* NULL = none */
    GroupId to;
} PlannedMove;

/* Returns the move of the heaviest database that may leave a group which is not active. */
PlannedMove plan_evacuation(const PlanInput *in);

/* Returns a move that brings the weights of two active groups clearly closer together. */
PlannedMove plan_leveling(const PlanInput *in);

/* Returns the active group for a new database. */
GroupId plan_group_for_new(const PlanInput *in);

#endif
