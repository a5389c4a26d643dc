/*
 * distributed/databases/databases.h: what other modules need of the placement of whole databases. README.md explains it.
 */
#ifndef RDB_DISTRIBUTED_DATABASES_DATABASES_H
#define RDB_DISTRIBUTED_DATABASES_DATABASES_H

#include "catalog/shard/database_owner.h"
#include "distributed/remote.h"

/* Returns whether new databases are placed: cluster_spread_databases is on, and all nodes have the format for it. */
bool databases_are_spread(const Engine *e);

/* Lets the catalog of a group other than the home group borrow OIDs. It does nothing in other engines. */
void databases_borrow_oids(Engine *e);

/* Sets *out_have to whether a label of authorship names the role in any database, as the session's transaction sees it. */
STATUS databases_have_author(Session *s, Str role, bool *out_have);

/* Serves CALL_DATABASES. */
CallHandler databases_serve;

#endif
