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

/* Does a key or the predicate take the table's row as one value? It then reads all columns, but names none by that. */
bool catalog_index_takes_row(const CatIndex *index);
/* As catalog_index_key_text, in the stored form. */
STATUS catalog_index_stored_key(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *index, unsigned key,
                                StrBuf *out);
/* Of two indexes with `computed`: are their bound expressions and predicates the same, going by the names of columns? */
STATUS catalog_indexes_compute_alike(Ctx *cx, CatView *v, const CatRelation *table_a, const CatIndex *a,
                                     const CatRelation *table_b, const CatIndex *b, bool *out);
/* After the column has got a new type: stores the texts that read it without the casts that it no longer needs. */
STATUS catalog_reword_indexes(Ctx *cx, CatView *v, Oid table, int16_t attnum);
/* Whether a key or the predicate reads the column. */
bool catalog_key_reads(const CatIndex *x, int16_t attribute);

#endif
