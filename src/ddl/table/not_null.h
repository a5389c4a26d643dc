/*
 * ddl/table/not_null.h: DDL that treats NOT NULL as a constraint with a name. catalog/objects/not_null.h has its forms.
 *
 * Programs for versions before 18 do not know that these names exist, so under those versions a name never conflicts.
 */
#ifndef RDB_DDL_TABLE_NOT_NULL_H
#define RDB_DDL_TABLE_NOT_NULL_H

#include "catalog/objects/not_null.h"
#include "ddl/partition/hierarchy.h"

/* A clause of a column, or with an empty `column` of the table. `rows`: the table may have some. */
STATUS not_null_add(Ddl *d, const CatRelation *rel, const AstConstraint *clause, Str column, bool rows);
/* The same for one column, with no name, in this table alone. */
STATUS not_null_set(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows);
/* Is the parent's check a NOT NULL constraint that the child does not need, because its column is NOT NULL? */
bool not_null_is_met(const CatRelation *parent, const CatConstraint *check, const CatRelation *child);
/* The caller has checked that the column may lose it. */
STATUS not_null_drop(Ddl *d, const CatRelation *rel, const CatColumn *c);
/* Does a child keep the column's NOT NULL after its parent has dropped it? */
STATUS not_null_stays(Ddl *d, Oid child, Str column, bool *out_stays);

/* Runs a subcommand of ALTER TABLE that is about such a constraint, or turns it into the one that suits its form. */
STATUS not_null_alter(Ddl *d, const DdlTables *tables, const CatRelation *rel, AstAlterTableCmd *io_cmd,
                      bool *out_done);
STATUS not_null_rename(Ddl *d, const CatRelation *rel, const AstRenameStmt *q, bool *out_done);

/* Gives the implied constraint of this name its row, if there is one. *io_rel is then up to date. */
STATUS not_null_store_name(Ddl *d, Str name, const CatRelation **io_rel);
/* Under version 18, `table` stores the names that `from` has now: before a change would imply others, and for LIKE. */
STATUS not_null_keep_names(Ddl *d, const CatRelation *from, Oid table);
/* Under earlier versions, frees the name for a constraint of another kind. */
STATUS not_null_release_name(Ddl *d, Oid table, Str name);

#endif
