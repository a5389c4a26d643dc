/*
 * catalog/shard/seed/seed.h: *seeding*, which makes the catalog of a new Raft group equal to that of the home group.
 *
 * Key idea: the group lists a hash of each of its rows, home answers with the rows that it lacks and the hashes of those that it
 * should not have, and the group applies that in one transaction. So few built-in rows travel, and the steps can be repeated
 * from any state. They are run for the shared catalogs first, as database 0, and then for each database.
 *
 * The view of each function may be of any database or none. Bytes that are malformed fail with 08P01.
 */
#ifndef RDB_CATALOG_SHARD_SEED_SEED_H
#define RDB_CATALOG_SHARD_SEED_SEED_H

#include "catalog/shard/groups.h"

/* ---- in home, under catalog_lock_members ---- */

/* Lists the OIDs of all databases in ascending order, in cx->arena. */
STATUS catalog_database_oids(Ctx *cx, CatView *v, Oid **out_databases, uint32_t *out_n);
/* Sets *out_has to whether the database has a reference table. */
STATUS catalog_has_reference_tables(Ctx *cx, CatView *v, Oid database, bool *out_has);
/*
 * Compares a group's `listing` with the home group's catalog rows, and appends the changes that the group must apply.
 * Fails with 55006 while a permanent object depends on a temporary one.
 */
STATUS catalog_seed_changes(Ctx *cx, CatView *v, Oid database, Str listing, StrBuf *out);

/* ---- in the group ---- */

/*
 * Admits a transaction of seeding attempt `attempt`, and locks out all others until it ends. It must be the first call
 * in each such transaction. An attempt that `begins` replaces the previous one. Fails with 55000 if the group is a
 * member already, or if a later attempt has begun, so a request that arrives late changes nothing.
 */
STATUS catalog_seed_admit(Ctx *cx, CatView *v, GroupId here, uint64_t attempt, bool begins);
/* Appends the hashes of this group's catalog rows in the database, as input for catalog_seed_changes. */
STATUS catalog_seed_listing(Ctx *cx, CatView *v, Oid database, StrBuf *out);
/*
 * Applies the output of catalog_seed_changes to this group's catalog. All user tables and indexes in the database are
 * empty afterwards. For database 0 it creates and drops databases. Fails with 40001 if a row has changed since the
 * listing.
 */
STATUS catalog_seed_apply(Ctx *cx, CatView *v, Oid database, Str changes);
/* Reloads the locales of the open databases from their rows in pg_database, which a seeding may have replaced. */
STATUS catalog_reload_locales(Ctx *cx, Catalog *c);

#endif
