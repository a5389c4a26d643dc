/*
 * catalog/upgrade/upgrade.h: the format version of a data directory. catalog_open upgrades a catalog of an earlier
 * format; ../README.md tells how, and what a release has to do for it.
 */
#ifndef RDB_CATALOG_UPGRADE_H
#define RDB_CATALOG_UPGRADE_H

#include "catalog/catalog.h"

/* The newest format that this program writes, and the oldest that it opens. One number covers all files of a directory. */
enum { CATALOG_FORMAT = 4, CATALOG_FORMAT_OLDEST = 2 };

/*
 * The *active format*: the newest one in which this engine may store or send anything. On a single server it is
 * CATALOG_FORMAT. In a cluster it stays that of the previous release until all nodes run this program, and the built-in
 * objects of later formats have no catalog rows so long. Code that writes a form which format N has introduced asks for
 * `catalog_active_format(c) >= N` first; code that reads takes all forms. The number never falls. Any thread; no waiting.
 */
int catalog_active_format(const Catalog *c);

/* Where catalog_open reports the progress of an upgrade. Without this call it reports nothing. */
void catalog_set_log(Catalog *c, Log *log);

#endif
