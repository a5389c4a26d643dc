/*
 * catalog/index_text.h: the texts of an index's expressions and predicate.
 *
 * A text may change when it is bound and written again: nested ANDs and ORs are flattened, and a cast to the type that a
 * column has got meanwhile disappears.
 */
#ifndef RDB_CATALOG_INDEX_TEXT_H
#define RDB_CATALOG_INDEX_TEXT_H

#include "catalog/catalog.h"

#define STORED_WHOLE_ROW "#row" /* in the stored text of a table's definition, as the name of a column */
#define STORED_FIELD "#%d"      /* stored text calls a field by its attribute number, so that it may be renamed */

/* Returns whether a key or the predicate has a whole-row reference, which reads all columns without naming any. */
bool catalog_index_takes_row(const CatIndex *index);
/* Appends the SQL text of key number `key`, as catalog_index_key_text does, but in the form that the catalog stores. */
STATUS catalog_index_stored_key(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *index, unsigned key,
                                StrBuf *out);
/*
 * Sets *out to whether two indexes have the same bound expressions and predicates. Columns are compared by name. Both
 * indexes must have `computed` set.
 */
STATUS catalog_indexes_compute_alike(Ctx *cx, CatView *v, const CatRelation *table_a, const CatIndex *a,
                                     const CatRelation *table_b, const CatIndex *b, bool *out);
/*
 * Rewrites the stored expressions and predicates of the indexes that read a column, without the casts that the column
 * no longer needs. Call it after the column has got a new type.
 */
STATUS catalog_reword_indexes(Ctx *cx, CatView *v, Oid table, int16_t attnum);
/* Returns whether a key or the predicate of the index reads the column with this attribute number. */
bool catalog_key_reads(const CatIndex *x, int16_t attribute);

#endif
