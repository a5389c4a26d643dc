/*
 * catalog/find_rows.h: variants of cat_find for keys that thousands of rows share.
 */
#ifndef RDB_CATALOG_FIND_ROWS_H
#define RDB_CATALOG_FIND_ROWS_H

#include "catalog/catalog.h"

typedef Status CatRowVisit(void *arg, Ctx *cx, const CatRow *row);

/*
 * Calls `visit` for each row that cat_find would return, with one row in memory at a time. What `visit` allocates from
 * cx->arena is freed after it. It may delete the row, and may insert rows with other keys.
 */
STATUS cat_find_each(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatRowVisit *visit,
                     void *arg);

/* Does what cat_scan does for one page, numbered from 0. *out_more is false if the table ends before that page. */
STATUS cat_scan_page(Ctx *cx, CatView *v, CatTableNo no, uint32_t page, CatRowVisit *visit, void *arg, bool *out_more);

typedef struct CatOids {
    const Oid *v;
    unsigned n;
} CatOids;

/*
 * Returns those rows of cat_find whose last index column, an OID, is among `last`. It reads no other row, and skips the
 * index entries that differ from each other only in that column.
 */
STATUS cat_find_ending_in(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatOids last,
                          CatRowSet *out_rows);

/* Returns the one schema, or the schemas of the search path if that is 0. */
static inline CatOids cat_schemas(const CatView *v, const Oid *schema)
{
    return *schema != 0 ? (CatOids){schema, 1} : (CatOids){v->path, v->n_path};
}

/*
 * Finds the rows with this name in `schema`, or with 0 in the schemas of the search path, in the order of the index.
 * The index begins with the name and ends with the schema.
 */
static inline Status cat_find_named(Ctx *cx, CatView *v, CatIndexNo index, Str name, Oid schema, CatRowSet *out_rows)
{
    const HeapValue key = cat_str(name);
    return cat_find_ending_in(cx, v, index, &key, 1, cat_schemas(v, &schema), out_rows);
}

#endif
