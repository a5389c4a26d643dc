/*
 * ddl/table/not_null.h: DDL that treats NOT NULL as a constraint with a name. catalog/objects/not_null.h has its forms.
 *
 * Programs for versions before 18 do not know that these names exist, so under those versions a name never conflicts.
 */
#ifndef RDB_DDL_TABLE_NOT_NULL_H
#define RDB_DDL_TABLE_NOT_NULL_H

#include "catalog/objects/not_null.h"
#include "ddl/partition/hierarchy.h"

/*
 * Adds the NOT NULL constraint of a column's clause, or of a table's clause if `column` is empty. `rows` says that the
 * table may have rows to check.
 */
STATUS not_null_add(Ddl *d, const CatRelation *rel, const AstConstraint *clause, Str column, bool rows);

/*
 * Marks one column NOT NULL in this table alone, without a constraint name. With `rows` it first checks the rows for
 * NULLs.
 */
STATUS not_null_set(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows);

/*
 * Returns whether the parent's check is a NOT NULL constraint that the child does not need, because its column is NOT
 * NULL.
 */
bool not_null_is_met(const CatRelation *parent, const CatConstraint *check, const CatRelation *child);

/*
 * Removes NOT NULL from the column, with its constraint row if it has one. The caller has checked that this is allowed.
 */
STATUS not_null_drop(Ddl *d, const CatRelation *rel, const CatColumn *c);

/*
 * Sets *out_stays to whether a child keeps the column's NOT NULL after its parent has dropped it. That happens only
 * under version 18.
 */
STATUS not_null_stays(Ddl *d, Oid child, Str column, bool *out_stays);

/*
 * Handles DROP CONSTRAINT, DROP NOT NULL and VALIDATE CONSTRAINT for a NOT NULL constraint. It either runs the
 * subcommand and sets *out_done, or changes *io_cmd into the one that suits the constraint's form.
 */
STATUS not_null_alter(Ddl *d, const DdlTables *tables, const CatRelation *rel, AstAlterTableCmd *io_cmd,
                      bool *out_done);

/*
 * Executes RENAME CONSTRAINT, in the descendants too, if it names a NOT NULL constraint. *out_done tells whether it
 * does.
 */
STATUS not_null_rename(Ddl *d, const CatRelation *rel, const AstRenameStmt *q, bool *out_done);

/* Stores a pg_constraint row for the implied NOT NULL constraint of this name, if there is one, and reloads *io_rel. */
STATUS not_null_store_name(Ddl *d, Str name, const CatRelation **io_rel);

/*
 * Under version 18, stores in `table` the names that the NOT NULL constraints of `from` have now. It is used before a
 * change would imply other names, and for LIKE.
 */
STATUS not_null_keep_names(Ddl *d, const CatRelation *from, Oid table);

/*
 * Under versions before 18, deletes the row of a NOT NULL constraint with this name, so that another constraint can
 * take it.
 */
STATUS not_null_release_name(Ddl *d, Oid table, Str name);
/* Executes ALTER CONSTRAINT ... [NO] INHERIT. *out_found is false if the table has no NOT NULL constraint of this name. */
STATUS not_null_set_inherit(Ddl *d, const CatRelation *rel, Str name, bool inherits, bool *out_found);

#endif
