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
    DEAD_CONFIRMED = 1,   /* the row is dead and still has its slot; other rows are left alone */
    DEAD_HAS_CHAINS = 2,  /* it has long values */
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

/*
 * Reads the pages of the next dead rows into the buffer pool, if *io_window says that a read is due. A loop over
 * d->rows calls it before row `at`.
 */
void dead_rows_read_ahead(Ctx *cx, const DeadTable *d, size_t at, ReadWindow *io_window);

/*
 * Checks whether the row is still dead and in its slot, and if so reads its values and its long values' references into
 * *out. It also gives row->tid the slot's exact generation.
 */
STATUS dead_row_read(Ctx *cx, const DeadTable *d, DeadRow *row, DeadValues *out);

/*
 * Returns `st` unchanged, unless it reports damage. In that case the row loses DEAD_CONFIRMED and is left for the next
 * start to purge (damaged_leave_row), so that purge can go on.
 */
STATUS dead_row_survive(Ctx *cx, const DeadTable *d, DeadRow *row, Status st);

/*
 * Frees rows that have waited (waiting_rows.h): removes their remaining entries, which are only in the indexes of
 * d->unsure, and then their slots. The rows may be in any order. It sets d->shape.
 */
STATUS dead_rows_free_waiting(Ctx *cx, DeadTable *d);

/* ---- dead_entries.c: removing the index entries of confirmed rows ---- */

/*
 * Removes the entries of the confirmed rows by scanning all indexes of the table for their TIDs, if there are at least
 * `entries_a_page` dead entries for each index page. Returns ST_NOT_FOUND if there are fewer, or if the scan meets
 * damage or lacks memory; the caller then uses dead_entries_by_keys.
 */
STATUS dead_entries_by_addresses(Ctx *cx, const DeadTable *d, uint64_t entries_a_page);

/*
 * Removes the entries of the confirmed rows by computing their keys and looking them up. Where an entry is not found,
 * its row becomes DEAD_UNSURE and its index joins d->unsure. A row that damage keeps in an index loses DEAD_CONFIRMED.
 */
STATUS dead_entries_by_keys(Ctx *cx, const DeadTable *d);

/*
 * Removes the entries of the confirmed rows by scanning the indexes of d->unsure for their TIDs. If an index is
 * damaged, all rows lose DEAD_CONFIRMED.
 */
STATUS dead_entries_of_unsure(Ctx *cx, const DeadTable *d);

/* waiting_rows.c */

/*
 * Adds the rows, which must all be DEAD_UNSURE, to those that wait for a later scan of their indexes. Returns false if
 * they cannot wait: one lacks DEAD_HAS_VERSION, too many rows wait, or memory is short.
 */
MUST_CHECK bool waiting_rows_add(const DeadTable *d);

/*
 * Makes the table's waiting rows due at once, by forgetting the size of its indexes. It is for when they may have
 * shrunk much.
 */
void waiting_rows_make_due(TxnSystem *ts, ObjId table);

#endif
