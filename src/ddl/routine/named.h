/*
 * ddl/routine/named.h: rules and BEGIN ATOMIC bodies that are still in named text (bind/stored/change.h).
 *
 * After a rename such a text would fail, or act on whatever has got the name. So these checks fail with 0A000 if it
 * depends on the object, however indirectly, and has the name as a word.
 */
#ifndef RDB_DDL_ROUTINE_NAMED_H
#define RDB_DDL_ROUTINE_NAMED_H

#include "ddl/ddl_int.h"

/*
 * Fails if named text that depends on the object uses `name`. Call it before the object, or a column, attribute or
 * label of it, loses that name by a rename or a move.
 */
STATUS bodies_release_name(Ddl *d, CatAddress object, Str name);

/*
 * Fails if named text would see a new column of this name in the relation. The column might hide a parameter, or become
 * part of a NATURAL join or a `*`.
 */
STATUS bodies_admit_column(Ddl *d, const CatRelation *rel, Str name);

/*
 * Fails if any named text depends on a composite or row type that is to gain or lose a field, because such text lists
 * the fields of a value by position.
 */
STATUS bodies_release_fields(Ddl *d, Oid type);

/* Converts the named text in a row of pg_proc to bound text, for ddl_bind_named. It is in sql_body.c. */
STATUS routine_bind_named(Ddl *d, const CatRow *row);

/* Converts the named text in a row of pg_rewrite to bound text, for ddl_bind_named. It is in trigger/rule.c. */
STATUS rule_bind_named(Ddl *d, const CatRow *row);

#endif
