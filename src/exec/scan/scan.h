/*
 * exec/scan/scan.h: what the table scans share: from columns of the table to columns of the chunk. Private.
 *
 * A table's columns lie on pages as they lie in vectors (types/value.h), so a scan moves bytes and never looks at types. System
 * columns are made from what goes with a row: its address and its stamp.
 */
#ifndef RDB_EXEC_SCAN_H
#define RDB_EXEC_SCAN_H

#include "exec/switch/meter.h"

typedef struct ScanMap {
    uint32_t n;         /* columns of the table that the chunk has */
    uint16_t *physical; /* their numbers on pages, ascending: what txn wants */
    uint16_t *column;   /* and in the chunk */
    HeapValue *values;  /* room for one row of them */
    bool system;        /* there are system columns, too; */
    bool stamps;        /* xmin is among them */
    bool needs_page;    /* for xmin, or since the row will be changed or locked */
    uint64_t indexed_since; /* for txn_fetch_frozen */
    RelationCounts *counts; /* of the table */
    TxnColumns read;    /* the columns whose change the scan would notice */
} ScanMap;
STATUS scan_map(Op *op, const PhysicalScan *scan, ScanMap *out);
/* With exec_records_reads, when a scan of all pages starts (scan_reads.c). */
STATUS scan_record_table(Op *op, const ScanMap *map, Arena *scratch);

/* ATTRIBUTE_SNAPSHOT_CTID is a store ctid (access/ctid.h). ATTRIBUTE_CLUSTER_CTID has the group above one. */
enum { CTID_BITS = 16 + PAGE_NO_BITS };

/* Fills the system columns of rows at.. of the chunk. `stamps` may be NULL when the map does not want them. */
void scan_system(const Op *op, const PhysicalScan *scan, Chunk *out, uint32_t at, const Tid *tids,
                 const uint32_t *stamps, uint32_t n);
/* After scan_system: applies ctids_name_versions (ctids.h) to the ctids among them. */
STATUS scan_name_versions(const Op *op, const PhysicalScan *scan, Chunk *out, uint32_t at, const Tid *tids, uint32_t n);
/* As scan_system, for one column that SQL can name, or ATTRIBUTE_ROW. */
void scan_system_column(const CatRelation *rel, int16_t attribute, Vector *v, uint32_t at, const Tid *tids,
                        const uint32_t *stamps, uint32_t n);

/*
 * The version of a row that the snapshot sees, or, when the scan is pinned, its newest one, into row `row` of a chunk with memory of
 * its own. Strings go to `strings`, references to long values too. *out_found false: there is none.
 */
STATUS scan_fetch(Op *op, const PhysicalScan *scan, ScanMap *map, Tid tid, Arena *strings, Chunk *out, uint32_t row,
                  bool *out_found);
/*
 * The same for the first of n_tids addresses, and for those behind it that lie in its page: *out_taken of them. The rows that are found go
 * behind the *io_rows that the chunk has, which has room for n_tids more.
 */
STATUS scan_fetch_some(Op *op, const PhysicalScan *scan, ScanMap *map, const Tid *tids, uint32_t n_tids, Arena *strings,
                       Chunk *out, uint32_t *io_rows, uint32_t *out_taken);
/* The same for a row that is known to be visible, and whose columns are in map->values. */
STATUS scan_take_unread(Op *op, const PhysicalScan *scan, ScanMap *map, Tid tid, Chunk *out, uint32_t *io_rows);

/* The filters of a scan: `recheck` for the rows that are marked, `filter` for all. */
typedef struct ScanFilter {
    OpExprs recheck, filter;
    uint16_t *marked; /* [capacity] */
} ScanFilter;
STATUS scan_filter_open(Op *op, const PhysicalScan *scan, ScanFilter *out);
/* How many rows to filter at a time: if it is paced, none more than are wanted. */
static inline uint32_t scan_filter_rows(const Op *op, const ScanFilter *f, uint32_t n)
{
    return f->filter.in_turn && n > 1 ? 1 : f->filter.is_paced && op_paced_rows(op) < n ? op_paced_rows(op) : n;
}
/*
 * How many rows to fetch by their addresses for the next chunk, when `fetched` have been since the start. Chunks grow, because who reads by an
 * index often wants the first rows only; if it is known how many, no more than twice as many are fetched.
 */
static inline uint32_t scan_fetch_rows(const Op *op, const ScanFilter *f, uint64_t fetched)
{
    enum { ROWS_FIRST = 8 };
    const uint64_t rows = op->wanted == UINT32_MAX ? ROWS_FIRST + 3 * fetched : op->wanted > fetched ? op->wanted : fetched;
    return scan_filter_rows(op, f, rows < 1 ? 1 : rows < op->capacity ? (uint32_t)rows : op->capacity);
}
void scan_filter_restart(ScanFilter *f);
void scan_filter_end(ScanFilter *f);
/*
 * Narrows the chunk's selection (chunk->sel_words). `marks` NULL: no row; otherwise bit `first` is row 0's. When the filter fails for a row
 * but the first, or has read enough long values, the chunk ends before it (io_chunk->count): that row and those behind it are to be given next.
 */
STATUS scan_filter(Op *op, ScanFilter *f, const uint64_t *marks, uint32_t first, Chunk *io_chunk);

/* Selects rows `given` to n - 1 again: those behind the one that scan_filter had to end the chunk with. */
void scan_select_rest(Chunk *io_chunk, uint32_t given, uint32_t n);

/* Is this scan to give one row only? */
static inline ExecPinned *scan_pinned(const Op *op, const PhysicalScan *scan)
{
    ExecPinned *p = op->exec->pinned;
    while (p != NULL && p->range != scan->range) {
        p = p->next;
    }
    return p;
}

static inline bool bit_at(const uint64_t *words, uint32_t i)
{
    return words[i / 64] >> (i % 64) & 1;
}

/* Reading a page of the table failed with `st`. ST_OK: the page is damaged, and the session wants such pages skipped. */
STATUS scan_pass_damage(Op *op, Status st);

#endif
