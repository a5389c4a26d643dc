/*
 * catalog/upgrade/functions.h: built-in functions that a cluster's older nodes cannot run.
 */
#ifndef RDB_CATALOG_UPGRADE_FUNCTIONS_H
#define RDB_CATALOG_UPGRADE_FUNCTIONS_H

#include "catalog/upgrade/upgrade.h"
#include "types/registry.h"

/* Returns the first format whose releases can all run the built-in function. */
int catalog_format_of_function(const Registry *registry, const FnRow *fn);
/*
 * Fails with 55000 if the function is built in, and it or its kernel is newer than the active format. `registry` is NULL
 * for a call that is run and not stored: then the kernel's age does not count.
 */
STATUS catalog_require_function(const Catalog *c, const Registry *registry, Oid function, Error *err);

#endif
