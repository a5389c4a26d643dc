/*
 * exec/repeat/kept_table.h: one scan of the table in the place of the fetches of an index scan that is repeated. Private.
 *
 * A correlated subquery or a LATERAL join looks its rows up for each outer value. Where their pages do not stay in the pool, each row costs
 * a read or the decoding of a frozen row. Once that has cost as much as a scan, one scan keeps the wanted columns by the rows' addresses.
 * The index still gives the addresses and the filter still tests the rows, so each run has the same rows in the same order.
 */
#ifndef RDB_EXEC_REPEAT_KEPT_TABLE_H
#define RDB_EXEC_REPEAT_KEPT_TABLE_H

#include "exec/scan/scan.h"

/* Starts as zeros. */
typedef struct KeptTable {
    uint64_t fetches;      /* of the scan so far, */
    PageMark pages;        /* and the table's pages that they took */
    double work_max;       /* when keeping is considered next */
    struct KeptRows *rows; /* NULL: they were never read */
    bool is_complete;      /* all rows that the scan can give are there */
} KeptTable;

/* Notes the table's pages that were used since the mark, for so many fetches. */
static inline void kept_table_count(KeptTable *k, const Ctx *cx, PageMark since, uint32_t fetches)
{
    const PageMark now = page_mark(cx);
    k->fetches += fetches;
    k->pages.hit += now.hit - since.hit;
    k->pages.read += now.read - since.read;
}

/* Whenever the INDEX_SCAN starts: reads the table if it is time. Rows that exceed work_mem are not kept, and the fetches go on. */
STATUS kept_table_consider(KeptTable *k, Op *scan, const ScanMap *map);

enum { KEPT_TIDS_MAX = 64 };
/* With is_complete: puts the rows of these addresses behind the *io_rows that `out` has. It may leave out rows that fail the filter. */
void kept_table_fetch(const KeptTable *k, const Tid *tids, uint32_t n_tids, Chunk *out, uint32_t *io_rows);

void kept_table_end(KeptTable *k); /* it may be used again */

#endif
