/*
 * ddl/index/index.h: index methods, operator classes and exclusion constraints in definitions. Private.
 */
#ifndef RDB_DDL_INDEX_H
#define RDB_DDL_INDEX_H

#include "catalog/method/method.h"
#include "ddl/ddl_int.h"

/* ---- method.c ---- */

/*
 * Looks up the access method of CREATE INDEX. Fails with 42704 if it does not exist, and with 0A000 if it lacks a
 * feature that the statement needs.
 */
STATUS ddl_index_method(Ddl *d, const AstIndexStmt *q, bool for_exclusion, const IndexMethod **out_method);

/* Runs the access method's own check of a new index's key types and options. The index must be in the catalog. */
STATUS ddl_check_method(Ddl *d, Oid table, Oid index, Oid method);

/*
 * Looks up the operator class that an index key names, and checks that it suits `type`. *out_class is 0 if the key
 * names none.
 */
STATUS ddl_key_class(Ddl *d, const IndexMethod *method, const AstIndexElem *key, Oid type, Oid *out_class);
/* Checks and stores the options of the operator classes of a new index. */
STATUS ddl_set_class_options(Ddl *d, Oid table, Oid index, const AstList *keys);

/*
 * Executes ALTER INDEX ... ALTER COLUMN ... SET STATISTICS. The target is stored and dumped, but ANALYZE does not use
 * it.
 */
STATUS ddl_set_key_statistics(Ddl *d, const CatRelation *index, const AstAlterTableCmd *cmd);

/* ---- ddl_options.c ---- */

/* Validates the operator class options of an index key against `known`, and stores them in pg_attribute.attoptions. */
STATUS ddl_set_key_options(Ddl *d, Oid index, int16_t attnum, const IndexOption *known, const AstList *options);

/* ---- ddl_index.c ---- */

/* Creates the index of an exclusion constraint, empty. */
STATUS ddl_exclusion_index(Ddl *d, const CatRelation *rel, const AstIndexStmt *q, bool deferrable, Oid *out_index);

/*
 * Runs a query that returns the text of one statement, and parses that text. A NULL `query` means that building it
 * failed and 53200 has been recorded.
 */
STATUS ddl_parse_answer(Ddl *d, const char *query, AstNode **out_statement);

/* ---- exclusion.c ---- */

/* Adds an exclusion constraint and its index. With `rows`, it also fills the index and checks the table's rows. */
STATUS ddl_add_exclusion(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows);

/* Reconstructs an existing constraint as the parsed clause that would add it, without its name. */
STATUS ddl_constraint_definition(Ddl *d, Oid constraint, AstConstraint **out_clause);

/* Appends a number to each name of an index's column that an earlier column has. New names are in the arena. */
STATUS ddl_number_repeated_names(Ddl *d, const char **io_names, uint32_t n);
/* Finds the operator `name` for key `k` of the index. It is built in, or belongs to the extension of the key's type. */
STATUS ddl_key_operator(Ddl *d, const CatIndex *x, unsigned k, const char *name, Oid *out_operator);
/* Returns the exclusion constraint that the index enforces, or NULL if there is none. */
const CatConstraint *ddl_exclusion_of(const CatRelation *rel, const CatIndex *x);

#endif
