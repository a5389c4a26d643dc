/*
 * ddl/table/temporal.h: keys WITHOUT OVERLAPS, and foreign keys with a PERIOD. Private to ddl.
 *
 * Key idea: such a key is an exclusion constraint that compares its last column with && and the others with =. The
 * period of a referencing row must be covered by those of the referenced rows together. catalog/objects/constraint.h
 * tells how both are stored.
 */
#ifndef RDB_DDL_TABLE_TEMPORAL_H
#define RDB_DDL_TABLE_TEMPORAL_H

#include "ddl/ddl_int.h"

/*
 * Adds a primary key or unique constraint WITHOUT OVERLAPS, with the index that `x` describes as for an ordinary key.
 * With `rows`, it also fills the index and checks the table's rows.
 */
STATUS temporal_add_key(Ddl *d, const CatRelation *rel, const AstConstraint *c, const CatIndexNew *x, bool rows);
/* Refuses the clauses that a foreign key cannot have together with PERIOD, or without it. */
STATUS temporal_check_clauses(Ddl *d, const AstConstraint *c);
/* Fails with 42830 (invalid_foreign_key) unless the foreign key has a PERIOD exactly if the referenced index has one. */
STATUS temporal_check_index(Ddl *d, const AstConstraint *c, const CatIndex *index);
/* Writes the condition that row `fk` of `child` and row `pk` of `parent` have the same key, or overlapping periods. */
void temporal_put_match(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, StrBuf *sql);
/* Writes the condition that the rows of `parent` do not cover the period of row `fk` of `child`. */
STATUS temporal_put_uncovered(Ddl *d, const CatRelation *child, const CatRelation *parent, const CatConstraint *c,
                              StrBuf *sql);

#endif
