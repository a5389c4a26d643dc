/*
 * catalog/shard/whole.h: guards for features that read only one Raft group's storage, and would mistake it for all of
 * the data.
 *
 * They fail with 0A000 and a hint. `feature` is the subject of the message, such as "a live query".
 */
#ifndef RDB_CATALOG_SHARD_WHOLE_H
#define RDB_CATALOG_SHARD_WHOLE_H

#include "catalog/shard/placement.h"

/* Before it is opened: the catalog is that of another group than home. */
void catalog_leave_home(Catalog *c);
/* For what only home stores: large objects, tokens and named keys. */
STATUS whole_require_home(Ctx *cx, const CatView *v, const char *feature);

/*
 * Fails unless this group has all rows of the table and all their history. A distributed table is refused once the
 * cluster has had a second member, because shards that moved back did not bring their events along.
 */
STATUS whole_require_table(Ctx *cx, CatView *v, const CatRelation *rel, const char *feature, const char *hint);
/* The same for all tables of the database, while there are several members. Cheap while there is one. */
STATUS whole_require_database(Ctx *cx, CatView *v, const char *feature, const char *hint);
/* Does the database have distributed tables, and the cluster several members? */
STATUS whole_database_is_spread(Ctx *cx, CatView *v, bool *out_is_spread);

/* The step of the upgrade to that format. */
STATUS whole_note_gathering(Ctx *cx, CatView *v);
/*
 * Fails unless this group has all changes of the table, or with NULL of the database, for a history or a consumer that
 * began at `since`. That is LSN_MAX for one that begins now.
 */
STATUS whole_require_changes(Ctx *cx, CatView *v, const CatRelation *rel, Lsn since, const char *feature);

#endif
