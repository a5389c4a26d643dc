/*
 * ddl/table/typed_table.h: tables whose columns are the attributes of a composite type: CREATE TABLE ... OF. Private to
 * ddl.
 *
 * Such a table is an ordinary one, except that its columns change only by ALTER TYPE ... CASCADE.
 */
#ifndef RDB_DDL_TYPED_TABLE_H
#define RDB_DDL_TYPED_TABLE_H

#include "ddl/ddl_int.h"

/*
 * Builds the column list of CREATE TABLE ... OF: all attributes of the type, with the options that *io_columns gives
 * for some.
 */
STATUS typed_table_columns(Ddl *d, const AstTypeName *type, DdlColumn **io_columns, uint32_t *io_n);

/* Executes ALTER TABLE ... OF `type`, or NOT OF if `type` is NULL. */
STATUS typed_table_set(Ddl *d, Oid table, const AstTypeName *type);

/* Fails with 42809 and "cannot <action> typed table" if the table is one. */
STATUS typed_table_refuse(Ddl *d, Oid table, const char *action);

/* Fails with 42809 if the table is typed and a subcommand would add, drop or retype a column, or add a parent. */
STATUS typed_table_admit(Ddl *d, Oid table, const AstList *commands);

/*
 * Repeats an AstAlterTableCmd or AstRenameStmt about the type for each of its typed tables. Without `cascades` it fails
 * with 2BP01 if there is one.
 */
STATUS typed_tables_follow(Ddl *d, const CatRelation *type, const AstNode *change, bool cascades);

#endif
