/*
 * catalog/upgrade/upgrade.h: the format version of a data directory. catalog_open upgrades a catalog of an earlier
 * format; ../README.md tells how, and what a release has to do for it.
 */
#ifndef RDB_CATALOG_UPGRADE_H
#define RDB_CATALOG_UPGRADE_H

#include "catalog/catalog.h"

/* The newest format that this program writes, and the oldest that it opens. One number covers all files of a directory. */
enum { CATALOG_FORMAT = 7, CATALOG_FORMAT_OLDEST = 2 };
/* The oldest format that this program can keep to, and so the oldest of a cluster that it can be a node of. */
enum { CATALOG_FORMAT_OLDEST_ACTIVE = 3 };

/*
 * The *active format*: the newest one in which this engine may store or send anything. On a single server it is
 * CATALOG_FORMAT. In a cluster it stays that of the previous release until all nodes run this program, and the built-in
 * objects of later formats have no catalog rows until then. Code that writes a form which format N has introduced asks
 * feature_is_active (features.h) first; code that reads takes all forms. The number never falls. Any thread; no
 * waiting.
 */
int catalog_active_format(const Catalog *c);
/* Fails with 55000 if `format` is not active. The message calls the thing `kind "name"`. */
STATUS catalog_require_format(const Catalog *c, int format, const char *kind, const char *name, Error *err);
/* The format that has introduced a built-in object; for older ones CATALOG_FORMAT_OLDEST_ACTIVE. */
int catalog_format_of_builtin(Oid oid);

/* ---- in a cluster ---- */

/* Before catalog_bootstrap and catalog_open: the first makes a catalog of this format, and the second upgrades nothing. */
void catalog_keep_format(Catalog *c, int format);
/* Has catalog_open left an upgrade to catalog_upgrade? */
bool catalog_needs_upgrade(const Catalog *c);
/*
 * Upgrades an open catalog beside running sessions, and waits until that is durable. The caller keeps definitions out
 * (catalog_members_tag). If a database had to be left as it was, catalog_needs_upgrade still holds afterwards.
 */
STATUS catalog_upgrade(Ctx *cx, Catalog *c);
/* On a follower: takes the active format from what has been replayed. */
STATUS catalog_follow_format(Ctx *cx, Catalog *c);

/* Where catalog_open reports the progress of an upgrade. Without this call it reports nothing. */
void catalog_set_log(Catalog *c, Log *log);

#endif
