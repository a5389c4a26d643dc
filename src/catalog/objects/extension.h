/*
 * catalog/objects/extension.h: the catalog rows of a built-in extension's objects (types/extensions/extension.h).
 */
#ifndef RDB_CATALOG_EXTENSION_H
#define RDB_CATALOG_EXTENSION_H

#include "catalog/catalog.h"
#include "types/extensions/extension.h"

/*
 * Writes the objects into the schema, as members of the row `oid` of pg_extension. The first superuser owns them. Fails
 * with 42710 (duplicate_object) or 42723 (duplicate_function) if one of their names is taken.
 */
STATUS catalog_add_extension_members(Ctx *cx, CatView *v, const Extension *x, Oid oid, Oid schema);

/*
 * Lists the table among those of the extension whose rows pg_dump saves, with the WHERE clause that picks them.
 * condition.p NULL takes it off the list.
 */
STATUS catalog_set_configuration_table(Ctx *cx, CatView *v, Oid extension, Oid table, Str condition);

#endif
