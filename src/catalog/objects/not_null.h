/*
 * catalog/objects/not_null.h: a column's NOT NULL as the named constraint that PostgreSQL 18 makes of it.
 *
 * Key idea: pg_attribute.attnotnull stays the only fact that writers and the planner use. A constraint has one of three
 * forms, so tables of earlier releases need no upgrade, and an unnamed NOT NULL costs no row:
 *
 *   implied  attnotnull alone. Its name is that of the parent's constraint, or else TABLE_COLUMN_not_null.
 *   named    attnotnull, and a row of type 'n' in pg_constraint that holds the name. Scans by SQL skip these rows.
 *   checked  NOT VALID or NO INHERIT: a CHECK that is marked with MATCH_NOT_NULL. It is enforced and inherited as any
 *            check, and versions before 18 show it as one.
 */
#ifndef RDB_CATALOG_OBJECTS_NOT_NULL_H
#define RDB_CATALOG_OBJECTS_NOT_NULL_H

#include "catalog/catalog.h"

enum { MATCH_NOT_NULL = 'n' }; /* in confmatchtype, which a check has no other use for */

typedef struct NotNull {
    Oid oid;                  /* 0: the column has no such constraint */
    const CatConstraint *row; /* NULL: it is implied */
    char name[CAT_NAME_MAX + 1];
    int16_t inherited; /* from so many parents */
    bool is_local, is_validated, no_inherit;
} NotNull;

/* Returns whether the constraint is a NOT NULL constraint in the checked form. */
static inline bool cat_is_not_null_check(const CatConstraint *k)
{
    return k->type == 'c' && k->match == MATCH_NOT_NULL;
}

/* Returns the column's constraint in the named form (`type` 'n'), or its first in the checked form ('c'), or NULL. */
const CatConstraint *cat_not_null_row(const CatRelation *rel, int16_t attnum, char type);
/*
 * Describes the NOT NULL constraint of a column, in whichever form it has. out->oid is 0 if there is none. The checked
 * form counts only while attnotnull is false.
 */
STATUS catalog_not_null(Ctx *cx, CatView *v, const CatRelation *rel, const CatColumn *c, NotNull *out);
/* Finds the column whose implied NOT NULL constraint has this OID. Returns its name in cx->arena, or NULL. */
STATUS catalog_implied_not_null(Ctx *cx, CatView *v, Oid constraint, const char **out_column);
/* Turns the checked form into the named one, which keeps the OID. The caller sets attnotnull. */
STATUS catalog_promote_not_null(Ctx *cx, CatView *v, Oid table, Oid constraint);

#endif
