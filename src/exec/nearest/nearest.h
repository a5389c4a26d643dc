/*
 * exec/nearest/nearest.h: what a scan by distance and the searches of index methods share.
 */
#ifndef RDB_EXEC_NEAREST_H
#define RDB_EXEC_NEAREST_H

#include "base/min_heap.h"
#include "exec/scan/scan.h"
#include "plan/scan/scan_nearest.h"
#include "storage/pool/read_together.h"

enum { NEAREST_BATCH = 64 };

typedef enum DistanceKind { DISTANCE_NUMBER, DISTANCE_NAN, DISTANCE_NULL, DISTANCE_KINDS } DistanceKind;

/* The rows that a scan has measured since its start. */
typedef struct Measured {
    Op *op;
    const CatIndex *index;
    const PhysicalNearest *plan;
    const void *query;               /* a physical value */
    uint64_t k;                      /* rows to search for, with those that were given */
    double ceiling;                  /* the filter passes no row that is farther; may be infinite */
    double bound;                    /* the k-th least distance, or the ceiling while there are fewer rows */
    bool is_exact;                   /* no row may be missed */
    uint64_t n_given;                /* of DISTANCE_NUMBER */
    MinHeap waiting[DISTANCE_KINDS]; /* the TIDs of the rows that count and were not given, by distance */
    void *searcher;                  /* the method's state between searches for one query; at first NULL */
    ScanMap map;
    ScanFilter filter;
    Arena strings;          /* of op->out */
    RelationCounts *counts; /* of the index */
    /* Private: */
    U64Map seen; /* from TIDs to the bits of what measured_add answers */
    uint64_t n_rejected;
    MinHeap best; /* the k - n_given least of the waiting distances, negated */
    ScanMap filter_map, distance_map;
    OpExprs distance;
    ReadTogether reads;
} Measured;

/* ---- measured.c ---- */

STATUS measured_open(Op *op, Measured *m); /* op->out is its workspace */
void measured_reset(Measured *m);
void measured_end(Measured *m);
/* The map of the scan's columns that are not `left_out`. */
STATUS measured_map(Op *op, const bool *left_out, ScanMap *out);
STATUS measured_want(Measured *m, uint64_t k);
/*
 * Measures rows that an index proposes, unless they were before. out_distances, unless NULL, gets NaN for those that do
 * not count. ST_END: so many did not that a pass over the table is cheaper.
 */
STATUS measured_add(Measured *m, const Tid *tids, size_t n, double *out_distances);
STATUS measured_sink(void *measured, const Tid *tids, size_t n); /* the same as a callback, without distances */
/* Measures all other rows of the table. */
STATUS measured_add_rest(Measured *m);

/* ---- searches.c, key_ranges.c ---- */

STATUS nearest_in_inverted(Measured *m); /* IndexOps.search_ordered */
STATUS nearest_by_key_ranges(Measured *m);

extern const OpClass op_nearest_scan; /* nearest_scan.c */

#endif
