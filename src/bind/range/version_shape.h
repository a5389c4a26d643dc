/*
 * bind/range/version_shape.h: the columns that a catalog or a system view has under the setting postgres_version. Private.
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

/* Gives the item of a relation the shape that `rv` means. It is called before the item gets its alias. */
STATUS bind_version_shape(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem *item);

/*
 * Only pg_constraint also has other rows (catalog/objects/not_null.h). Under version 18 it is this query, which gives
 * the stored columns and then some system columns. NULL: the relation is scanned.
 */
const char *version_query(const Binder *b, const AstRangeVar *rv, const CatRelation *rel);
/* Filters the rows that no version shows as they are stored out of the item's scan, *io. */
STATUS bind_version_filter(Binder *b, const RangeItem *item, Logical **io);

/* The place of column i in a list of aliases, from 1. */
static inline int16_t item_column_number(const RangeItem *item, uint32_t i)
{
    return item->version != 0 ? (int16_t)(i + 1) : item->columns[i].attribute;
}

/* What the item's relation calls column i. */
static inline const char *item_column_own_name(const RangeItem *item, uint32_t i)
{
    return item->version != 0 ? item->version_names[i] : item->rel->columns[item->columns[i].attribute - 1].name;
}

#endif
