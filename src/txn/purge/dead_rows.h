/*
 * txn/purge/dead_rows.h: the dead rows of one table while they are freed. Private to dead_rows.c, dead_entries.c
 * and waiting_rows.c.
 */
#ifndef RDB_TXN_DEAD_ROWS_H
#define RDB_TXN_DEAD_ROWS_H

#include "storage/pool/page_stream.h"
#include "txn/purge/purge.h"

/* DeadRow.state */
enum {
    DEAD_CONFIRMED = 1, /* it is dead, and still has its slot. A row without it is left alone */
    DEAD_HAS_CHAINS = 2,
    DEAD_UNSURE = 4,      /* an index may have an entry of it under a key that is not known */
    DEAD_HAS_VERSION = 8, /* its version table names its delete */
};

typedef struct DeadTable {
    Purge *pg;
    ObjectRef table;
    const HeapShape *shape;
    DeadRow *rows; /* ascending by address */
    size_t n;
    U64Map *unsure; /* the indexes for which rows are DEAD_UNSURE: object id -> BTree, until the rows wait */
} DeadTable;

/* What was read of one row; it lives in Purge.arena until the next is read. */
typedef struct DeadValues {
    bool is_dead; /* otherwise nothing else is set */
    HeapValue *values;
    uint16_t n;
    PageId *chains; /* those of dropped columns too */
    unsigned n_chains;
} DeadValues;

/* dead_rows.c */
void dead_rows_read_ahead(Ctx *cx, const DeadTable *d, size_t at,
                          ReadWindow *io_window);                                 /* before row `at` of a loop */
STATUS dead_row_read(Ctx *cx, const DeadTable *d, DeadRow *row, DeadValues *out); /* makes row->tid exact */
/*
 * Returns `st`, unless it reports damage. A damaged row is left for the next start to purge, and loses DEAD_CONFIRMED.
 */
STATUS dead_row_survive(Ctx *cx, const DeadTable *d, DeadRow *row, Status st);
/* Frees rows, in any order, that have entries only in the indexes of d->unsure. Sets d->shape. */
STATUS dead_rows_free_waiting(Ctx *cx, DeadTable *d);

/* dead_entries.c: removing the entries of confirmed rows. A row that damage keeps in an index loses that state. */
/* Reads all indexes through, if they have at most a page for so many dead entries. ST_NOT_FOUND: it is to go by keys. */
STATUS dead_entries_by_addresses(Ctx *cx, const DeadTable *d, uint64_t entries_a_page);
/* Leaves those that it does not find: their rows become DEAD_UNSURE, and their indexes join d->unsure. */
STATUS dead_entries_by_keys(Ctx *cx, const DeadTable *d);
/* Reads the indexes of d->unsure through. */
STATUS dead_entries_of_unsure(Ctx *cx, const DeadTable *d);

/* waiting_rows.c */
/* Takes over the rows, which are all DEAD_UNSURE. False: they cannot wait. */
MUST_CHECK bool waiting_rows_add(const DeadTable *d);
/* For when the table's indexes may have shrunk much. */
void waiting_rows_make_due(TxnSystem *ts, ObjId table);

#endif
