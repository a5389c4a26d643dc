/*
 * distributed/sizes.h: the sizes of tables and databases over all groups, and the session's SysGroups.
 */
#ifndef RDB_DISTRIBUTED_SIZES_H
#define RDB_DISTRIBUTED_SIZES_H

#include "distributed/remote.h"
#include "sysinfo/groups.h"

extern const SysGroups shard_sys_groups;

/* What ANALYZE has found in a table. */
typedef struct TableSize {
    double rows, pages;
} TableSize;
/*
 * Turns the size in the own group into that in the cluster. With `asks`, the other groups have just analysed the table
 * too, and tell their rows; otherwise those are estimated from the own share of the shards.
 */
STATUS sizes_of_analyzed(Session *s, const CatRelation *rel, bool asks, TableSize *io_size);

/* The handler of CALL_STATISTICS. */
CallHandler sizes_serve;

#endif
