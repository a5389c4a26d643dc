/*
 * session/shard/member_groups.h: the member groups, for a caller without a transaction.
 */
#ifndef RDB_SESSION_SHARD_MEMBER_GROUPS_H
#define RDB_SESSION_SHARD_MEMBER_GROUPS_H

#include "catalog/shard/groups.h"
#include "session/engine/engine.h"

STATUS engine_member_groups(Ctx *cx, Engine *e, GroupList *out_members);

#endif
