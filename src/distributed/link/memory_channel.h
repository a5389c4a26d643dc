/*
 * distributed/link/memory_channel.h: a channel between two threads of one process, for debug_groups.
 */
#ifndef RDB_DISTRIBUTED_LINK_MEMORY_CHANNEL_H
#define RDB_DISTRIBUTED_LINK_MEMORY_CHANNEL_H

#include "session/cluster/links.h"

/*
 * Creates an in-memory channel and returns its two ends. Its memory is returned to `budget` when both ends are closed.
 */
STATUS memory_channel_new(Budget *budget, Error *err, Channel **out_one, Channel **out_other);

#endif
