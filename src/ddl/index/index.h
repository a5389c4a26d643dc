/*
 * ddl/index/index.h: index methods, operator classes and exclusion constraints in definitions. Private.
 */
#ifndef RDB_DDL_INDEX_H
#define RDB_DDL_INDEX_H

#include "catalog/method/method.h"
#include "ddl/ddl_int.h"

/* ---- method.c ---- */

/* The statement's method, which can do all that the statement asks for: 42704, 0A000. */
STATUS ddl_index_method(Ddl *d, const AstIndexStmt *q, bool for_exclusion, const IndexMethod **out_method);
/* What the method demands of the key's type and of the options together, once the index is in the catalog. */
STATUS ddl_check_method(Ddl *d, Oid table, Oid index, Oid method);
/* The operator class that a key names, for values of the type; 0 if it names none. */
STATUS ddl_key_class(Ddl *d, const IndexMethod *method, const AstIndexElem *key, Oid type, Oid *out_class);
/* Checks and stores the options of the operator classes of a new index. */
STATUS ddl_set_class_options(Ddl *d, Oid table, Oid index, const AstList *keys);

/* ALTER INDEX ... ALTER COLUMN ... SET STATISTICS. The target is kept and dumped; ANALYZE looks at no expression. */
STATUS ddl_set_key_statistics(Ddl *d, const CatRelation *index, const AstAlterTableCmd *cmd);

/* ---- ddl_options.c ---- */

/* For a key of an index; `known` are the options that its operator class has. */
STATUS ddl_set_key_options(Ddl *d, Oid index, int16_t attnum, const IndexOption *known, const AstList *options);

/* ---- ddl_index.c ---- */

/* Creates the index of an exclusion constraint, empty. */
STATUS ddl_exclusion_index(Ddl *d, const CatRelation *rel, const AstIndexStmt *q, bool deferrable, Oid *out_index);

/* Runs a query for the text of one statement, and parses that. `query` NULL: 53200 has been set. */
STATUS ddl_parse_answer(Ddl *d, const char *query, AstNode **out_statement);

/* ---- exclusion.c ---- */

/* With `rows`, also fills the index and checks the table's rows. */
STATUS ddl_add_exclusion(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows);
/* The clause that would add the constraint, without its name. */
STATUS ddl_constraint_definition(Ddl *d, Oid constraint, AstConstraint **out_clause);
/* The constraint that the index serves; NULL if it has no exclusion constraint. */
const CatConstraint *ddl_exclusion_of(const CatRelation *rel, const CatIndex *x);

#endif
