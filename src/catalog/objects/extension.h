/*
 * catalog/objects/extension.h: the catalog rows of a built-in extension's objects (types/extensions/extension.h).
 */
#ifndef RDB_CATALOG_EXTENSION_H
#define RDB_CATALOG_EXTENSION_H

#include "catalog/catalog.h"
#include "types/extensions/extension.h"

/*
 * Writes the catalog rows of the objects of built-in extension `x` into the schema, as members of the row `oid` of
 * pg_extension. The first superuser owns them. Fails with 42710 (duplicate_object) or 42723 (duplicate_function) if one
 * of their names is taken.
 */
STATUS catalog_add_extension_members(Ctx *cx, CatView *v, const Extension *x, Oid oid, Oid schema);

/* Does the same for the functions of x->supplement, which catalog_add_extension_members leaves out. */
STATUS catalog_add_extension_supplement(Ctx *cx, CatView *v, const Extension *x, Oid oid, Oid schema);

/*
 * Marks the table as a configuration table of the extension, whose rows pg_dump saves. `condition` is the WHERE clause
 * that selects them. If condition.p is NULL, the mark is removed instead.
 */
STATUS catalog_set_configuration_table(Ctx *cx, CatView *v, Oid extension, Oid table, Str condition);

#endif
