/*
 * catalog/shard/database_owner.h: which Raft group owns a database.
 *
 * Terms
 *   common database   It has no row in the shared table rdb_database. Every member group has its catalog, its DDL runs
 *                     in all of them, and it may have distributed tables. The home group has all its other rows.
 *   placed database   Its row names one group, the *owner*, which alone has its catalog and its rows, and runs all its
 *                     sessions. The owner may be the home group.
 *   hidden copy       Storage of a placed database in a group that does not own it. No client can reach it.
 *
 * All members have the same rows of rdb_database, and a distributed transaction changes them.
 *
 * Invariants
 * O1  A session uses its database only while it holds the *ownership lock* in mode OWNERSHIP_USE, and has found since
 *     it took the lock that this group may serve the database (session/cluster/ownership.h).
 * O2  A transaction that changes a database's owner holds that lock in mode OWNERSHIP_CHANGE in each group that gains
 *     or loses the database. A prepared part keeps the lock across a failover.
 * O3  The databases from before OID_FIRST_NORMAL, which are template1 and postgres, are always common.
 */
#ifndef RDB_CATALOG_SHARD_DATABASE_OWNER_H
#define RDB_CATALOG_SHARD_DATABASE_OWNER_H

#include "catalog/shard/groups.h"

/* The value of `owner` that stands for a common database. */
enum { OWNER_NONE = 0 };

typedef struct CatDatabaseOwner {
    Oid database;
    GroupId owner;
    GroupId copy_group; /* that may have a hidden copy, which is being filled or is to be dropped; 0 = none */
} CatDatabaseOwner;

/* Tells the catalog which group it belongs to. Call it before the catalog is opened. The default is the home group. */
void catalog_set_group(Catalog *c, GroupId group);
/* Returns the group that the catalog belongs to. */
GroupId catalog_group(const Catalog *c);

/* ---- rdb_database; the view may be of any database or none ---- */

/* Reads the database's row. A common or unknown database has the owner OWNER_NONE. The answer is cached. */
STATUS catalog_database_owner(Ctx *cx, CatView *v, Oid database, CatDatabaseOwner *out_row);
/* Lists the rows of all placed databases, ordered by OID, in cx->arena. */
STATUS catalog_placed_databases(Ctx *cx, CatView *v, CatDatabaseOwner **out_rows, uint32_t *out_n);
/* Sets *out_has to whether any database is placed. */
STATUS catalog_has_placed_databases(Ctx *cx, CatView *v, bool *out_has);
/* Inserts or replaces the database's row in this group. With the owner OWNER_NONE it deletes the row. See O2. */
STATUS catalog_put_database_owner(Ctx *cx, CatView *v, const CatDatabaseOwner *row);

/* Tells the cache that the view's transaction writes the database's row by other means. */
STATUS catalog_note_owner_change(Ctx *cx, CatView *v, Oid database);

/* The modes of the ownership lock. The last two exclude the leader's users. Only the last is logged for followers. */
static constexpr LockMode OWNERSHIP_USE = LOCK_ROW_SHARE;
static constexpr LockMode OWNERSHIP_PAUSE = LOCK_EXCLUSIVE;
static constexpr LockMode OWNERSHIP_CHANGE = LOCK_ACCESS_EXCLUSIVE;

/* Returns the tag of the database's ownership lock. It is that of a table, so that weak locks take the fast path. */
LockTag catalog_ownership_tag(Oid database);
/* Returns whether the tag is that of an ownership lock. */
bool catalog_is_ownership_tag(const LockTag *tag);
/*
 * Returns the tag of the database's *entry lock*. While replay holds it, a follower lets no client begin to use the
 * database. Those that use it already go on.
 */
LockTag catalog_entry_tag(Oid database);

/* ---- what this group has of a database ---- */

/* Sets *out_is to whether this group has storage for the database's catalog, be it only a hidden copy. */
STATUS catalog_database_is_stored(Ctx *cx, CatView *v, Oid database, bool *out_is);
/*
 * Sets *out_is to whether code that works on the objects of all databases must pass over this one: another group owns
 * it, or it is the deferred template1 (define/template.h).
 */
STATUS catalog_database_is_absent(Ctx *cx, CatView *v, Oid database, bool *out_is);
/*
 * Drops this group's storage of the database, with its rows of pg_shdepend, and keeps its row of pg_database. Nobody
 * may be using it. The commit empties the catalog caches of all replicas, so the database can be stored here again.
 */
STATUS catalog_drop_database_storage(Ctx *cx, CatView *v, Oid database);

/* ---- the view's own database ---- */

/*
 * Brings CatView.owner up to date, and sets *out_is_here to whether this group may serve the view's database. The view
 * needs no transaction, and cx no arena. Unless the row may have changed, this costs two loads.
 */
STATUS catalog_view_refresh_owner(Ctx *cx, CatView *v, bool *out_is_here);

/* Returns whether the view's database was placed at the last catalog_view_refresh_owner. */
static inline bool catalog_view_is_placed(const CatView *v)
{
    return v->owner != OWNER_NONE;
}

/*
 * Returns whether this group has what exists only once in the view's database: its ordinary tables, sequences, large
 * objects, advisory locks, notifications and events. That is the owner of a placed database, and otherwise the home group.
 */
bool catalog_view_is_owner(const CatView *v);

/*
 * Fails with 0A000 if the catalog table must be the same in several members. table.c asks before a write of a placed
 * database's session that is not being repeated in the other groups.
 */
STATUS catalog_check_local_write(Ctx *cx, CatView *v, CatTableNo table);

/* Lists the groups that have the catalog of the view's database: its owner, or all members. */
STATUS catalog_database_groups(Ctx *cx, CatView *v, GroupList *out_groups);

#endif
