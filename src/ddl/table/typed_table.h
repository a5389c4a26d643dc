/*
 * ddl/table/typed_table.h: tables whose columns are the attributes of a composite type: CREATE TABLE ... OF. Private to ddl.
 *
 * Such a table is an ordinary one, except that its columns change only by ALTER TYPE ... CASCADE.
 */
#ifndef RDB_DDL_TYPED_TABLE_H
#define RDB_DDL_TYPED_TABLE_H

#include "ddl/ddl_int.h"

/* Replaces the columns that CREATE TABLE has given options for with all those of the type. */
STATUS typed_table_columns(Ddl *d, const AstTypeName *type, DdlColumn **io_columns, uint32_t *io_n);
/* OF, or with `type` NULL NOT OF. */
STATUS typed_table_set(Ddl *d, Oid table, const AstTypeName *type);

/* Fails with 42809 and "cannot <action> typed table" if the table is one. */
STATUS typed_table_refuse(Ddl *d, Oid table, const char *action);
/* The same for those commands of ALTER TABLE that would make it differ from its type. */
STATUS typed_table_admit(Ddl *d, Oid table, const AstList *commands);

/* Repeats an AstAlterTableCmd or AstRenameStmt about the type for each of its tables. 2BP01 if there is one, unless `cascades`. */
STATUS typed_tables_follow(Ddl *d, const CatRelation *type, const AstNode *change, bool cascades);

#endif
