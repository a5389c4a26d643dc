/*
 * catalog/default_name.h: the name of an index or a constraint that was not given one.
 */
#ifndef RDB_CATALOG_DEFAULT_NAME_H
#define RDB_CATALOG_DEFAULT_NAME_H

#include "catalog/catalog.h"

/* name1_name2_label: the longer one of the first two loses bytes, at character boundaries, until all fit. */
Str default_name(const char *name1, const char *name2, const char *label, char out[CAT_NAME_MAX + 1]);

#endif
