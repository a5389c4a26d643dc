/*
 * exec/repeat/kept_table.h: an in-memory copy of a table that replaces the row fetches of a repeated index scan.
 * Private.
 *
 * A correlated subquery or a LATERAL join looks its rows up for each outer value. Where their pages do not stay in the
 * pool, each row costs a read or the decoding of a frozen row. Once that has cost as much as a scan, one scan copies
 * the wanted columns into a hash table by TID. The index still gives the TIDs and the filter still tests the rows, so
 * each run has the same rows in the same order.
 */
#ifndef RDB_EXEC_REPEAT_KEPT_TABLE_H
#define RDB_EXEC_REPEAT_KEPT_TABLE_H

#include "exec/scan/scan.h"

/* Starts as zeros. */
typedef struct KeptTable {
    uint64_t fetches;      /* the rows that the index scan has fetched so far */
    PageMark pages;        /* the table's pages that those fetches used */
    double work_max;       /* when keeping is considered next */
    struct KeptRows *rows; /* NULL: they were never read */
    bool is_complete;      /* all rows that the scan can give are there */
} KeptTable;

/* Adds `fetches` row fetches, and the pages that were used since the mark `since`, to the work counted so far. */
static inline void kept_table_count(KeptTable *k, const Ctx *cx, PageMark since, uint32_t fetches)
{
    const PageMark now = page_mark(cx);
    k->fetches += fetches;
    k->pages.hit += now.hit - since.hit;
    k->pages.read += now.read - since.read;
}

/*
 * Reads the table into memory if the fetches so far have cost enough. Call it whenever the INDEX_SCAN starts. If the
 * rows exceed work_mem they are not kept, and the scan goes on fetching.
 */
STATUS kept_table_consider(KeptTable *k, Op *scan, const ScanMap *map);

enum { KEPT_TIDS_MAX = 64 };
/*
 * Appends the rows with these TIDs, at most KEPT_TIDS_MAX, to the *io_rows rows of `out`, and advances *io_rows. It may
 * omit rows that fail the scan's filter. k->is_complete must be true.
 */
void kept_table_fetch(const KeptTable *k, const Tid *tids, uint32_t n_tids, Chunk *out, uint32_t *io_rows);

/* Frees the copy and resets `k`, which may then be used again. */
void kept_table_end(KeptTable *k);

#endif
