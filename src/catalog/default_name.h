/*
 * catalog/default_name.h: the name of an index or a constraint that was not given one.
 */
#ifndef RDB_CATALOG_DEFAULT_NAME_H
#define RDB_CATALOG_DEFAULT_NAME_H

#include "catalog/catalog.h"

/*
 * Builds the name name1_name2_label in `out` and returns it, like PostgreSQL's makeObjectName. The longer of the two
 * names is shortened, at character boundaries, until the result fits. `name2` and `label` may be NULL.
 */
Str default_name(const char *name1, const char *name2, const char *label, char out[CAT_NAME_MAX + 1]);

#endif
