/*
 * catalog/keyed_rows.h: rows of private tables that grow with the data, such as those of the event store.
 *
 * Unlike cat_find and cat_insert these functions read one row at a time, can leave long values unread, tell no observer
 * and cache, and take no command number. They read by a snapshot of now.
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

/* The row with these values in all columns of the index. */
STATUS keyed_get(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, KeyedRead how, KeyedRow *out_row);
/* The first row whose key is at or above that, in the order of the index. */
STATUS keyed_seek(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, KeyedRead how, KeyedRow *out_row);
/* Inserts a row into a table without unique indexes. The transaction's running statement does not see it. */
STATUS keyed_append(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *values);
/* Deletes a row that was read in this transaction, and that no other transaction changes. */
STATUS keyed_delete(Ctx *cx, CatView *v, CatTableNo table, const KeyedRow *row);

#endif
