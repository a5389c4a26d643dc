/*
 * catalog/shard/seed/seed.h: making the catalog of a group that is forming equal to home's.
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

/* In cx->arena. */
STATUS catalog_database_oids(Ctx *cx, CatView *v, Oid **out_databases, uint32_t *out_n);
STATUS catalog_has_reference_tables(Ctx *cx, CatView *v, Oid database, bool *out_has);
/* Appends what the group with this listing must change. 55006 while a permanent object depends on a temporary one. */
STATUS catalog_seed_changes(Ctx *cx, CatView *v, Oid database, Str listing, StrBuf *out);

/* ---- in the group ---- */

/*
 * Comes first in each transaction of a seeding, and keeps all others out until it ends. An attempt that `begins` replaces the
 * one before. Fails with 55000 if the group is a member already, or if another attempt has begun since this one: so a request
 * that arrives late changes nothing.
 */
STATUS catalog_seed_admit(Ctx *cx, CatView *v, GroupId here, uint64_t attempt, bool begins);
STATUS catalog_seed_listing(Ctx *cx, CatView *v, Oid database, StrBuf *out);
/*
 * All tables and indexes of users in the database are empty afterwards. For database 0 it creates and drops databases. Fails with
 * 40001 if a row has changed since the listing.
 */
STATUS catalog_seed_apply(Ctx *cx, CatView *v, Oid database, Str changes);
/* The databases that are open take the locales of their rows in pg_database, which a seeding may have replaced. */
STATUS catalog_reload_locales(Ctx *cx, Catalog *c);

#endif
