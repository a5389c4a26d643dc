/*
 * distributed/sizes.h: the sizes of tables and databases over all groups, and the session's SysGroups.
 */
#ifndef RDB_DISTRIBUTED_SIZES_H
#define RDB_DISTRIBUTED_SIZES_H

#include "distributed/remote.h"
#include "sysinfo/groups.h"

extern const SysGroups shard_sys_groups;

/* The handler of CALL_STATISTICS. */
CallHandler sizes_serve;

#endif
