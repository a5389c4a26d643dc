/*
 * exec/scan/index_range.h: what an index scan looks for, as ranges of index keys. Private.
 *
 * Key idea: keys of an index are byte strings in the index's order, each column's part preceded by a byte that tells values from NULLs
 * (catalog.h). So every condition the planner can give is a lower and an upper bound, each on a prefix of the key:
 *
 *     a = 1                       [a1              a1]
 *     a = 1 AND b > 5             (a1 b5           a1 01]      01 begins all values: NULLs are not greater than 5
 *     a = ANY ('{3,1,1}')         [a1 a1] [a3 a3]              in the order of the key, each once
 *     (a, b) > (1, 5)             [a1 b5           01]         the scan's filter decides at the edge
 *     a LIKE 'ab%'                [01 a b          01 a b]
 */
#ifndef RDB_EXEC_INDEX_RANGE_H
#define RDB_EXEC_INDEX_RANGE_H

#include "access/heap/rows_ahead.h"
#include "exec/exec_int.h"

typedef struct IndexRanges {
    const PhysicalScan *scan;
    const CatIndex *index;
    const TimeZone *timezone;
    OpExprs bounds;
    const OpExprs *given; /* `bounds`; for a later key, those of the scan */
    StrBuf bytes;      /* of all keys; grows only */
    struct IndexSpan { /* one range: offsets into bytes */
        uint32_t low, low_len, high, high_len;
        bool low_exclusive, high_exclusive;
        uint32_t stored; /* with whole_keys, of a long key: as the tree has it */
    } * spans;
    uint32_t n; /* ranges, ascending and apart from one another */
    uint32_t max;
    bool whole_keys; /* each is a single key, all its columns given: btree_lookup will do */
    bool is_inexact; /* a bound is long (catalog/method/long_key.h), so ranges_get may give too many entries */
    uint32_t list_len; /* of a later key: `bytes` begin with the array that the ranges were made from; 0 = none */
    ReadWindow window;
} IndexRanges;

STATUS ranges_open(Op *op, const PhysicalScan *scan, IndexRanges *out);
void ranges_end(IndexRanges *r);
/* Computes the bounds and from them the ranges; none when a bound is NULL. */
STATUS ranges_compute(Op *op, IndexRanges *r);
/* The same two for a later key of `scan` (key_tests.h), whose bounds are computed first. The keys begin at `column`. */
void ranges_open_later(const IndexRanges *scan, const PhysicalScan *test, IndexRanges *out);
STATUS ranges_compute_later(Op *op, IndexRanges *r, uint32_t column);
/* The entries of the tree that may be in range i. */
void ranges_get(const IndexRanges *r, uint32_t i, BTreeRange *out);
/* Is this key, which is not cut, in range i? */
bool ranges_contain(const IndexRanges *r, uint32_t i, Str key);
/* Before a scan begins another range, after `done` of them: reads the pages of the next ones. The rest is as for rows_read_ahead_by_keys. */
void ranges_read_ahead(Op *op, IndexRanges *r, uint32_t done, RelationCounts *counts, const RowsWanted *rows);
/* Adds the beginnings of n ranges, for rows_read_ahead_by_keys. */
void ranges_list_keys(const IndexRanges *r, uint32_t first, uint32_t n, EntryList *io_keys);

#endif
