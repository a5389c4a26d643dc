/*
 * bind/range/version_shape.h: the columns that a catalog or a system view has under the setting postgres_version.
 * Private.
 *
 * Key idea: the catalogs are stored, and the system views defined, as PostgreSQL 15 has them. A later version's *shape*
 * is a list of changes to the columns of the FROM item, each an expression over the stored ones. The scan stays as it
 * is, so indexes, system columns and privileges work as ever.
 *
 * A stored query names the version that it was written under (stored/query_text.h) and keeps that shape, whoever reads
 * it. It lists the columns by position, so the changes of a released version must stay as they are.
 */
#ifndef RDB_BIND_RANGE_VERSION_SHAPE_H
#define RDB_BIND_RANGE_VERSION_SHAPE_H

#include "bind/bind_int.h"

/*
 * Gives the item of a catalog or system view the columns of the PostgreSQL version that applies to `rv`. Call it before
 * the item gets its alias.
 */
STATUS bind_version_shape(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem *item);

/*
 * Returns the text of a query to read in place of the relation, or NULL if the relation is scanned. Only pg_constraint
 * under version 18 has one, because it also has other rows (catalog/objects/not_null.h). The query gives the stored
 * columns and then some system columns.
 */
const char *version_query(const Binder *b, const AstRangeVar *rv, const CatRelation *rel);

/*
 * Adds a filter to *io, the item's scan, that hides the stored not-null rows of pg_constraint. No version shows them as
 * they are stored. For pg_default_acl, the filter hides from pg_dump what only that of version 18 can write.
 */
STATUS bind_version_filter(Binder *b, const RangeItem *item, Logical **io);

/* Returns the position, from 1, of the item's column i in a list of aliases. */
static inline int16_t item_column_number(const RangeItem *item, uint32_t i)
{
    return item->version != 0 ? (int16_t)(i + 1) : item->columns[i].attribute;
}

/* Returns the name that column i has in the item's relation, regardless of aliases. */
static inline const char *item_column_own_name(const RangeItem *item, uint32_t i)
{
    return item->version != 0 ? item->version_names[i] : item->rel->columns[item->columns[i].attribute - 1].name;
}

#endif
