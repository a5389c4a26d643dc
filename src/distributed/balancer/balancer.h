/*
 * distributed/balancer/balancer.h: the part of the partition manager that orders the moves of databases. README.md
 * explains it.
 */
#ifndef RDB_DISTRIBUTED_BALANCER_BALANCER_H
#define RDB_DISTRIBUTED_BALANCER_BALANCER_H

#include "distributed/balancer/loads.h"
#include "distributed/move/policy.h"

/* Only `loads` is for other threads than the partition manager's. */
typedef struct Balancer {
    DatabaseLoads loads;
    int64_t first_sample_us, last_sample_us; /* monotonic, as are the other times; 0 = never */

    /* A round lasts while the rebalancing job and the active groups stay the same. */
    int64_t job;
    GroupList active;
    U64Map ordered_us;             /* by database: when this round has last ordered it to move */
    U64Map setbacks;               /* by database: how often the move that it has ordered had to begin anew */
    VEC(struct Surveyed) surveyed; /* the databases as the round sees them, by OID */
    int64_t surveyed_us;

    char awaited[JOB_DETAIL_BYTES]; /* what the job waits for, as of the last step; empty = nothing of the balancer's */
} Balancer;

void balancer_init(Balancer *out_balancer, Budget *budget);
void balancer_done(Balancer *b);

/* Updates the loads, if the last update is old enough. Uses cx->arena. */
STATUS balancer_sample(Ctx *cx, Engine *e, Balancer *b);

/*
 * Orders the next move that the running rebalancing needs, if there is one and the cluster has its groups. It sets
 * b->awaited, and brings *io_roster up to date. Uses cx->arena.
 */
STATUS balancer_step(Ctx *cx, Engine *e, Balancer *b, const ShardLayout *layout, uint32_t n_nodes, Roster **io_roster);

/*
 * Notes that the clients of a database have made its move begin anew, by DDL or by a long transaction. Returns whether the
 * move should be cancelled: this round has ordered it only to level the groups, and it has had too many setbacks.
 */
bool balancer_gives_up(Balancer *b, Oid database, GroupId owner);

/* Returns whether the last step has found that this rebalancing job needs no further database to move. */
bool balancer_is_done(const Balancer *b, int64_t job);

#endif
