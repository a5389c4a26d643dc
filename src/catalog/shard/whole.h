/*
 * catalog/shard/whole.h: checks for features that read only one Raft group's storage, and would mistake it for all of
 * the data.
 *
 * They fail with 0A000 and a hint. `feature` is the subject of the message, such as "a live query".
 */
#ifndef RDB_CATALOG_SHARD_WHOLE_H
#define RDB_CATALOG_SHARD_WHOLE_H

#include "catalog/shard/placement.h"

/* Fails unless this group has the ordinary tables and large objects of the view's database (catalog_view_is_owner). */
STATUS whole_require_owner(Ctx *cx, const CatView *v, const char *feature);
/* Fails unless this is the home group, which alone stores tokens and named keys. */
STATUS whole_require_home(Ctx *cx, const CatView *v, const char *feature);

/*
 * Fails unless this group has all rows of the table and all their history. A distributed table is refused once the
 * cluster has had a second member, because shards that moved back did not bring their events along.
 */
STATUS whole_require_table(Ctx *cx, CatView *v, const CatRelation *rel, const char *feature, const char *hint);
/* Fails unless whole_require_owner passes and whole_database_is_spread is false. It is cheap while there is one member. */
STATUS whole_require_database(Ctx *cx, CatView *v, const char *feature, const char *hint);
/* Sets *out_is_spread to whether the database has distributed tables and the cluster has several members. */
STATUS whole_database_is_spread(Ctx *cx, CatView *v, bool *out_is_spread);

/*
 * Records the present end of the WAL in rdb_horizon (HORIZON_UNGATHERED), if the cluster has had other members. It is a
 * step of the upgrade to the format in which the home group gathers the changes of the other groups.
 */
STATUS whole_note_gathering(Ctx *cx, CatView *v);
/*
 * Fails unless this group has all changes of the table, or of the database if `rel` is NULL, for a history or a
 * consumer that began at `since`. Pass LSN_MAX for one that begins now.
 */
STATUS whole_require_changes(Ctx *cx, CatView *v, const CatRelation *rel, Lsn since, const char *feature);

#endif
