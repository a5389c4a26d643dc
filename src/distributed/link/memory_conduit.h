/*
 * distributed/link/memory_conduit.h: a conduit between two threads of one process, for debug_groups.
 */
#ifndef RDB_DISTRIBUTED_LINK_MEMORY_CONDUIT_H
#define RDB_DISTRIBUTED_LINK_MEMORY_CONDUIT_H

#include "session/cluster/links.h"

/* Its memory is given back to `budget` when both ends are closed. */
STATUS memory_conduit_new(Budget *budget, Error *err, Conduit **out_one, Conduit **out_other);

#endif
