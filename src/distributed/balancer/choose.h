/*
 * distributed/balancer/choose.h: the group of a new database.
 */
#ifndef RDB_DISTRIBUTED_BALANCER_CHOOSE_H
#define RDB_DISTRIBUTED_BALANCER_CHOOSE_H

#include "distributed/remote.h"

/* Chooses the least loaded of the active groups. The session is one of the home group. It asks no other group. */
STATUS balancer_choose_group(Session *s, GroupId *out_group);

#endif
