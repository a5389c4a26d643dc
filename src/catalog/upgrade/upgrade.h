/*
 * catalog/upgrade/upgrade.h: the format version of a data directory. catalog_open upgrades a catalog of an earlier
 * format; ../README.md tells how, and what a release has to do for it.
 */
#ifndef RDB_CATALOG_UPGRADE_H
#define RDB_CATALOG_UPGRADE_H

#include "catalog/catalog.h"

/* The newest format that this program writes, and the oldest that it opens. One number covers all files of a directory. */
enum { CATALOG_FORMAT = 8, CATALOG_FORMAT_OLDEST = 2 };
/* The oldest format that this program can keep to, and so the oldest of a cluster that it can be a node of. */
enum { CATALOG_FORMAT_OLDEST_ACTIVE = 3 };

/*
 * Returns the *active format*: the newest one in which this engine may store or send anything. On a single server it is
 * CATALOG_FORMAT. In a cluster it stays that of the previous release until all nodes run this program, and the built-in
 * objects of later formats have no catalog rows until then. Code that writes a form which a format has introduced asks
 * feature_is_active (features.h) first. Code that reads accepts all forms. The number never falls. Any thread may call
 * this, and it does not wait.
 */
int catalog_active_format(const Catalog *c);
/* Fails with 55000 if `format` is not active. The message calls the thing `kind "name"`. */
STATUS catalog_require_format(const Catalog *c, int format, const char *kind, const char *name, Error *err);
/* Returns the format that introduced a built-in object, or CATALOG_FORMAT_OLDEST_ACTIVE for older objects. */
int catalog_format_of_builtin(Oid oid);

/* ---- in a cluster ---- */

/*
 * Makes the catalog keep an earlier format: catalog_bootstrap then creates this format, and catalog_open upgrades
 * nothing. Call it before either.
 */
void catalog_keep_format(Catalog *c, int format);
/* Returns whether catalog_open has left an upgrade that catalog_upgrade has yet to complete. */
bool catalog_needs_upgrade(const Catalog *c);
/*
 * Upgrades an open catalog while sessions run, and waits until that is durable. The caller locks out DDL
 * (catalog_members_tag). If a database had to be left as it was, catalog_needs_upgrade still holds afterwards.
 */
STATUS catalog_upgrade(Ctx *cx, Catalog *c);
/* Raises a follower's active format to the newest one in the replayed rows of rdb_upgrade. */
STATUS catalog_follow_format(Ctx *cx, Catalog *c);

/* Sets the server log to which catalog_open reports the progress of an upgrade. Without one it reports nothing. */
void catalog_set_log(Catalog *c, Log *log);

#endif
