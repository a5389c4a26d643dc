/*
 * exec/shard/route.h: PHYSICAL_ROUTE, as COPY and exec_remote_reach see it.
 */
#ifndef RDB_EXEC_SHARD_ROUTE_H
#define RDB_EXEC_SHARD_ROUTE_H

#include "exec/shard/remote.h"

extern const struct OpClass op_deal;

/*
 * Does the top of the plan distribute rows to Raft groups? Then the groups may still be writing one chunk when the plan
 * asks for the next.
 */
bool exec_routes(const Exec *e);
/*
 * After EXEC_BLOCKED: waits until the groups have written the previous chunk. If this call fails, exec_row_fed refers
 * to that chunk.
 */
STATUS exec_route_wait(Exec *e);
uint64_t exec_route_failed_row(const Exec *e); /* exec_row_fed */

/* Adds the groups that a PHYSICAL_ROUTE may write to. */
STATUS route_reach(const ExecEnv *env, const Physical *node, RemoteReach *io_reach);

#endif
