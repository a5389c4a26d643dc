/*
 * catalog/index_text.h: the texts of an index's expressions and predicate (index_key.c).
 *
 * A text may change when it is bound and written again: nested ANDs and ORs are flattened, and a cast to the type that a
 * column has got meanwhile disappears.
 */
#ifndef RDB_CATALOG_INDEX_TEXT_H
#define RDB_CATALOG_INDEX_TEXT_H

#include "catalog/catalog.h"

/* Of two indexes with `computed`: are their bound expressions and predicates the same, going by the names of columns? */
STATUS catalog_indexes_compute_alike(Ctx *cx, const CatRelation *table_a, const CatIndex *a, const CatRelation *table_b,
                                     const CatIndex *b, bool *out);
/* After the column has got a new type: stores the texts that read it without the casts that it no longer needs. */
STATUS catalog_reword_indexes(Ctx *cx, CatView *v, Oid table, int16_t attnum);

#endif
