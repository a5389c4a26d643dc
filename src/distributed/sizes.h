/*
 * distributed/sizes.h: the sizes of tables and databases over all groups, and the session's SysGroups.
 */
#ifndef RDB_DISTRIBUTED_SIZES_H
#define RDB_DISTRIBUTED_SIZES_H

#include "distributed/remote.h"
#include "sysinfo/groups.h"

extern const SysGroups shard_sys_groups;

/* Answers another group's question about the sizes of tables or databases here. It handles CALL_STATISTICS. */
CallHandler sizes_serve;

#endif
