/*
 * logical/dropped_access.h: whether a role may read the changes that a slot still has of a dropped table.
 */
#ifndef RDB_LOGICAL_DROPPED_ACCESS_H
#define RDB_LOGICAL_DROPPED_ACCESS_H

#include "feed/dropped.h"
#include "session/feed/feeds.h"

/*
 * Fails with 42501 unless the session's current role could read all rows of `table` when that was dropped. Its present
 * memberships and attributes count. If `dropped` is NULL, no grants were recorded, and the owner and the row-level
 * security in the description of the change count.
 */
STATUS dropped_access_check(Session *s, Oid table, const FeedDropped *dropped, const FeedTable *changed);

#endif
