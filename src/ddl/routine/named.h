/*
 * ddl/routine/named.h: rules and BEGIN ATOMIC bodies that are still in named text (bind/stored/change.h).
 *
 * After a rename such a text would fail, or act on whatever has got the name. So these checks fail with 0A000 if it
 * depends on the object, however indirectly, and has the name as a word.
 */
#ifndef RDB_DDL_ROUTINE_NAMED_H
#define RDB_DDL_ROUTINE_NAMED_H

#include "ddl/ddl_int.h"

/* Before an object is renamed or moved, or a column, attribute or label of it. `name` is the one that goes. */
STATUS bodies_release_name(Ddl *d, CatAddress object, Str name);
/* Before the relation gets a column of this name, which might hide a parameter, or join a NATURAL join or a `*`. */
STATUS bodies_admit_column(Ddl *d, const CatRelation *rel, Str name);
/* When a composite or row type gains or loses a field: named text has the fields of a value by their places. */
STATUS bodies_release_fields(Ddl *d, Oid type);

/* The two halves of ddl_bind_named, in sql_body.c and trigger/rule.c. */
STATUS routine_bind_named(Ddl *d, const CatRow *row);
STATUS rule_bind_named(Ddl *d, const CatRow *row);

#endif
