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

typedef Status DependentsVisit(void *arg, Ctx *cx, Oid database, uint64_t n_objects);

/*
 * Visits each database in which objects depend on the role, as the other groups see it. A database that is not placed
 * is visited once for each of them. `visit` must not use the session.
 */
STATUS databases_count_dependents(Session *s, Oid role, DependentsVisit *visit, void *arg);

/* Serves CALL_DATABASES. */
CallHandler databases_serve;

#endif
