/*
 * catalog/statistics/page_counts.h: the two counts of a table's pages in pg_class.
 *
 * relpages counts all pages, because tools make ranges of ctid from it. The planner wants the density of the *plain*
 * pages, without those that hold row groups. Where that count is lower, it is in relallvisible, which is otherwise 0.
 */
#ifndef RDB_CATALOG_STATISTICS_PAGE_COUNTS_H
#define RDB_CATALOG_STATISTICS_PAGE_COUNTS_H

#include "catalog/catalog.h"

/*
 * Stores the row count and both page counts in pg_class, like catalog_set_statistics. CatRelation.stat_pages becomes
 * the lower page count.
 */
STATUS catalog_set_page_counts(Ctx *cx, CatView *v, Oid oid, uint32_t pages, uint32_t plain_pages, float rows);

#endif
