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

/* For table.c, after it has written the row. */
STATUS members_note_insert(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row);
STATUS members_note_update(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *before, const HeapValue *row);

/* *out_extension 0: the object is a member of none. */
STATUS catalog_extension_of(Ctx *cx, CatView *v, CatAddress object, Oid *out_extension);
/* In cx->arena; "" if the extension is gone. */
STATUS catalog_extension_name(Ctx *cx, CatView *v, Oid extension, const char **out_name);
/* Is the object a member of a built-in extension that only superusers may change (Extension.is_guarded)? */
STATUS catalog_is_guarded(Ctx *cx, CatView *v, CatAddress object, bool *out_is);

/* The present privileges of the object become its initial ones. 0A000 for an object that cannot be a member. */
STATUS catalog_add_member(Ctx *cx, CatView *v, CatAddress object, Oid extension);
STATUS catalog_remove_member(Ctx *cx, CatView *v, CatAddress object, Oid extension);
/* For an object, or a column, that is being dropped. */
STATUS catalog_forget_initial_privileges(Ctx *cx, CatView *v, CatAddress object);

/*
 * For OR REPLACE and IF NOT EXISTS, which have found the object. An extension's script must not adopt an object that it
 * did not create, so this fails with 55000 in a script unless the object is a member of its extension.
 */
STATUS catalog_script_may_reuse(Ctx *cx, CatView *v, CatAddress object, const char *kind, Str name);

#endif
