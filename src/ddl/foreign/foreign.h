/*
 * ddl/foreign/foreign.h: the statements about foreign-data wrappers, servers, user mappings and foreign tables. Private
 * to ddl.
 *
 * All of them keep options as a text[] of "name=value", which the wrapper's validator checks as a whole after each
 * change. ALTER TABLE and its relatives treat a foreign table as a table whose rows they never read or write.
 */
#ifndef RDB_DDL_FOREIGN_FOREIGN_H
#define RDB_DDL_FOREIGN_FOREIGN_H

#include "catalog/objects/foreign.h"
#include "ddl/object_class.h"

/* ---- options.c ---- */

/*
 * Applies ADD, SET and DROP to the options in *io_options, and passes the result to the function `validator`, unless
 * that is 0. `class_id` is the FOREIGN_CLASS_ of the object.
 */
STATUS foreign_change_options(Ddl *d, Oid class_id, Oid validator, const AstList *changes, HeapValue *io_options);

/* ---- wrapper.c ---- */

extern const ObjectClass WRAPPER_CLASS;

/* Executes CREATE FOREIGN DATA WRAPPER. */
STATUS ddl_create_wrapper(Ddl *d, const AstCreateFdwStmt *q);
/* Executes an ALTER FOREIGN DATA WRAPPER that changes functions or options. */
STATUS ddl_alter_wrapper(Ddl *d, const AstAlterFdwStmt *q);
/* Fails with 42501 unless the role has USAGE on the wrapper. */
STATUS wrapper_may_use(Ddl *d, Oid wrapper, Oid role);
/* Sets *out_validator to the wrapper's validator, or to 0. */
STATUS wrapper_validator(Ddl *d, Oid wrapper, Oid *out_validator);
/* Invalidates all plans, because they hold options. It serves as ObjectClass.invalidate. */
STATUS foreign_invalidate(Ddl *d, const HeapValue *row);
/* Finds a wrapper or a server by name and keeps it from being dropped. Fails with 42704 if there is none. */
STATUS foreign_open_named(Ddl *d, const ObjectClass *c, Str name, CatRow *out_row);

/* ---- server.c ---- */

extern const ObjectClass FOREIGN_SERVER_CLASS;

/* Executes CREATE SERVER. */
STATUS ddl_create_server(Ddl *d, const AstCreateServerStmt *q);
/* Executes an ALTER SERVER that changes the version or options. */
STATUS ddl_alter_server(Ddl *d, const AstAlterServerStmt *q);
/* Sets *out_validator to the validator of the server's wrapper, or to 0. */
STATUS server_validator(Ddl *d, Oid server, Oid *out_validator);

/* ---- user_mapping.c ---- */

extern const ObjectClass USER_MAPPING_CLASS;

/* Executes CREATE USER MAPPING. */
STATUS ddl_create_user_mapping(Ddl *d, const AstCreateUserMappingStmt *q);
/* Executes ALTER USER MAPPING. */
STATUS ddl_alter_user_mapping(Ddl *d, const AstAlterUserMappingStmt *q);
/* Executes DROP USER MAPPING. */
STATUS ddl_drop_user_mapping(Ddl *d, const AstDropUserMappingStmt *q);

/* ---- table.c ---- */

/* Creates the relation of CREATE FOREIGN TABLE with these columns, and stores its server and all options. */
STATUS foreign_table_create(Ddl *d, const AstCreateForeignTableStmt *q, Oid schema, const CatColumnNew *columns,
                            unsigned n_columns, Oid *out_oid);
/* Changes the options of a foreign table. Fails with 42809 for any other relation. */
STATUS foreign_table_set_options(Ddl *d, const CatRelation *rel, const AstList *changes);
/* Changes the options of a column of a foreign table. Fails with 42809 for any other relation. */
STATUS foreign_column_set_options(Ddl *d, const CatRelation *rel, Str column, const AstList *changes);
/* Fails with 42809 for a subcommand of ALTER TABLE that foreign tables do not have. */
STATUS foreign_table_takes(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd);
/* Fails with 0A000 for a kind of constraint that foreign tables cannot have. */
STATUS foreign_table_admit_constraint(Ddl *d, const AstConstraint *c);

/* ---- import.c ---- */

/* Executes IMPORT FOREIGN SCHEMA. */
STATUS ddl_import_schema(Ddl *d, const AstImportSchemaStmt *q);

/* ---- ddl/table/ddl_table.c ---- */

/* Executes CREATE FOREIGN TABLE. */
STATUS ddl_create_foreign_table(Ddl *d, const AstCreateForeignTableStmt *q);

#endif
