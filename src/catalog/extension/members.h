/*
 * catalog/extension/members.h: which objects belong to an extension, and the privileges that it gave them.
 *
 * Key idea: while CatView.creating_extension is set, table.c reports each row that it writes. An object whose row is
 * inserted becomes a member (pg_depend, 'e'), and a change of a member's ACL becomes its initial privileges
 * (pg_init_privs). So no statement has to know about extensions. Temporary objects are never members.
 */
#ifndef RDB_CATALOG_EXTENSION_MEMBERS_H
#define RDB_CATALOG_EXTENSION_MEMBERS_H

#include "catalog/catalog.h"

/*
 * Makes the object that `row` defines, if any, a member of the extension that is being created. table.c calls it after
 * it has inserted the row.
 */
STATUS members_note_insert(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row);
/*
 * Records the new ACL as the initial privileges, if the update changed the ACL of a member of the extension that is
 * being created. table.c calls it after it has updated the row.
 */
STATUS members_note_update(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *before, const HeapValue *row);

/* Finds the extension that the object is a member of. *out_extension is 0 if there is none. */
STATUS catalog_extension_of(Ctx *cx, CatView *v, CatAddress object, Oid *out_extension);
/* Returns the name of the extension, in cx->arena, or "" if the extension no longer exists. */
STATUS catalog_extension_name(Ctx *cx, CatView *v, Oid extension, const char **out_name);
/*
 * Sets *out_is to whether the object is a member of a built-in extension that only superusers may change
 * (Extension.is_guarded).
 */
STATUS catalog_is_guarded(Ctx *cx, CatView *v, CatAddress object, bool *out_is);

/*
 * Makes the object a member of the extension, and records its present privileges as its initial ones. Fails with 0A000
 * for an object that cannot be a member.
 */
STATUS catalog_add_member(Ctx *cx, CatView *v, CatAddress object, Oid extension);
/* Ends the object's membership in the extension, and deletes its initial privileges. */
STATUS catalog_remove_member(Ctx *cx, CatView *v, CatAddress object, Oid extension);
/* Deletes the rows in pg_init_privs of an object or a column, for example because it is being dropped. */
STATUS catalog_forget_initial_privileges(Ctx *cx, CatView *v, CatAddress object);

/*
 * Fails with 55000 if an extension's script is running and the object is not a member of that extension. OR REPLACE and
 * IF NOT EXISTS call it when they find an existing object: a script must not adopt what it did not create.
 */
STATUS catalog_script_may_reuse(Ctx *cx, CatView *v, CatAddress object, const char *kind, Str name);

#endif
