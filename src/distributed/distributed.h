/*
 * distributed/distributed.h: the two tables by which `boot` adds this module to an engine.
 */
#ifndef RDB_DISTRIBUTED_DISTRIBUTED_H
#define RDB_DISTRIBUTED_DISTRIBUTED_H

#include "session/engine/part.h"

extern const EnginePart DISTRIBUTED_PART;
extern const struct Distribution DISTRIBUTION; /* session/cluster/distribution.h */

#endif
