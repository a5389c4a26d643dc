/*
 * catalog/upgrade/upgrade.h: the format version of a data directory. catalog_open upgrades a catalog of an earlier
 * format; ../README.md tells how, and what a release has to do for it.
 */
#ifndef RDB_CATALOG_UPGRADE_H
#define RDB_CATALOG_UPGRADE_H

#include "catalog/catalog.h"

/* The format that this program writes, and the oldest that it opens. One number covers all files of a directory. */
enum { CATALOG_FORMAT = 3, CATALOG_FORMAT_OLDEST = 2 };

/* Where catalog_open reports the progress of an upgrade. Without this call it reports nothing. */
void catalog_set_log(Catalog *c, Log *log);

#endif
