/*
 * ddl/tablespace/tablespace.h: tablespaces in definitions. Private to ddl.
 *
 * A tablespace is a name with an owner and privileges; no page moves (catalog/objects/tablespace.h).
 *
 * Invariant
 *  T1  No relation or database names a tablespace that is gone. Whoever assigns one holds ACCESS SHARE on it until the
 *      end of the transaction, and DROP TABLESPACE looks into all databases under ACCESS EXCLUSIVE.
 */
#ifndef RDB_DDL_TABLESPACE_TABLESPACE_H
#define RDB_DDL_TABLESPACE_TABLESPACE_H

#include "catalog/objects/tablespace.h"
#include "ddl/object_class.h"

/* ---- define.c ---- */

extern const ObjectClass TABLESPACE_CLASS;

/* Executes CREATE TABLESPACE. */
STATUS ddl_create_tablespace(Ddl *d, const AstCreateTablespaceStmt *q);
/* Executes ALTER TABLESPACE ... SET and RESET. */
STATUS ddl_alter_tablespace(Ddl *d, const AstAlterTablespaceStmt *q);
/* Executes DROP TABLESPACE. */
STATUS ddl_drop_tablespace(Ddl *d, const AstDropTablespaceStmt *q);

/* ---- assign.c ---- */

/*
 * Finds the tablespace that a clause names, and locks it (T1). Fails with 42704 if there is none, and with 22023 for
 * pg_global. Fails with 42501 if the role lacks CREATE on it, unless it is the tablespace `usual`.
 */
STATUS tablespace_open(Ddl *d, Str name, Oid usual, Oid *out_oid);
/*
 * Assigns a new relation to the tablespace `name`. If name.p is NULL, that of the relation `model` applies, and then
 * default_tablespace or temp_tablespaces. `model` may be 0.
 */
STATUS tablespace_place(Ddl *d, Oid relation, Str name, Oid model);
/*
 * Does the same for the index of a constraint or for a materialized view. Release 0.5 ignored their clause, so its
 * compatibility level passes over a name that does not exist.
 */
STATUS tablespace_place_leniently(Ddl *d, Oid relation, Str name);
/* Executes SET TABLESPACE for a relation that is locked. */
STATUS tablespace_move(Ddl *d, Oid relation, Str name);
/* Gives a relation's pg_class.reltablespace. */
STATUS tablespace_of(Ddl *d, Oid relation, Oid *out_stored);
/* Sets that column to a value that another relation has or had, which is locked. */
STATUS tablespace_set(Ddl *d, Oid relation, Oid stored);
/* Executes ALTER ... ALL IN TABLESPACE. */
STATUS ddl_move_all(Ddl *d, const AstMoveAllStmt *q);

/* ---- ddl_options.c ---- */

/* Gives the spcoptions that a row of pg_tablespace has after SET or RESET. row->values is NULL for a new one. */
STATUS ddl_tablespace_options(Ddl *d, const CatRow *row, const AstList *options, bool reset, HeapValue *out_options);

#endif
