/*
 * catalog/upgrade/defaults.h: the defaults of settings that a data directory stores, and that override the program's
 * defaults.
 *
 * They are the rows of rdb_default, so backups, followers and further groups have them too. An upgrade writes them, to keep
 * the behaviour of the release that it came from. A cluster that keeps an earlier format also gets the values that its
 * upgrade will write. Before format 6 it has no such table.
 */
#ifndef RDB_CATALOG_UPGRADE_DEFAULTS_H
#define RDB_CATALOG_UPGRADE_DEFAULTS_H

#include "catalog/catalog.h"

typedef Status DefaultVisitor(void *arg, Str name, Str value);
/* Calls `visit` for each default that the view sees. If a name comes twice, the later value holds. The texts live in cx->arena. */
STATUS catalog_each_default(Ctx *cx, CatView *v, DefaultVisitor *visit, void *arg);
/* Reads the directory's default for a setting. out_value->p is NULL if it has none. */
STATUS catalog_default(Ctx *cx, CatView *v, const char *name, Str *out_value);
/* Stores a default, unless the name has one. The table must exist, and the caller keeps other writers out. */
STATUS catalog_add_default(Ctx *cx, CatView *v, const char *name, const char *value);
/* Stores and logs the defaults of the release that wrote `format`. An upgrade calls it. */
STATUS keep_defaults_of_format(Ctx *cx, CatView *v, int format);

#endif
