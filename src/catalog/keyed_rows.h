/*
 * catalog/keyed_rows.h: rows of private tables that grow with the data, such as those of the event store.
 *
 * Unlike cat_find and cat_insert, these functions read one row at a time and can leave long values unread. They notify
 * neither observers nor the cache, and take no command number. They read with a fresh snapshot.
 */
#ifndef RDB_CATALOG_KEYED_ROWS_H
#define RDB_CATALOG_KEYED_ROWS_H

#include "catalog/catalog.h"

enum { KEYED_COLUMNS_MAX = 4 };

typedef struct KeyedRow {
    bool found;
    Tid tid;
    HeapValue values[KEYED_COLUMNS_MAX]; /* strings are in cx->arena */
} KeyedRow;

typedef enum KeyedRead {
    KEYED_WHOLE,
    KEYED_SHORT, /* long values stay HEAP_OVERFLOW, with their length */
} KeyedRead;

/* Finds the row that has the values `keys` in all columns of the index. out_row->found says whether there is one. */
STATUS keyed_get(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, KeyedRead how, KeyedRow *out_row);
/* Finds the first row, in index order, whose key is at or above `keys`. out_row->found says whether there is one. */
STATUS keyed_seek(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, KeyedRead how, KeyedRow *out_row);
/* Inserts a row into a table without unique indexes. The transaction's running statement does not see it. */
STATUS keyed_append(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *values);
/* Deletes a row that was read in this transaction, and that no other transaction changes. */
STATUS keyed_delete(Ctx *cx, CatView *v, CatTableNo table, const KeyedRow *row);

#endif
