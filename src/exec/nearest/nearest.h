/*
 * exec/nearest/nearest.h: what the nearest-neighbor scan shares with the searches of the index methods.
 *
 * An index proposes candidate rows. To *measure* a candidate is to fetch it, test its visibility and the scan's filter,
 * and compute its exact distance. A row *counts* if it passes both tests.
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

/* Initializes `m` for the scan `op`, whose op->out it uses as workspace. */
STATUS measured_open(Op *op, Measured *m);
/* Forgets all measured rows, for a rescan. */
void measured_reset(Measured *m);
/* Frees the resources of `m`. */
void measured_end(Measured *m);
/* Builds the ScanMap of those columns of the scan for which `left_out` is false. */
STATUS measured_map(Op *op, const bool *left_out, ScanMap *out);
/*
 * Sets the number of rows to search for, including those already returned, and recomputes m->bound. `k` must exceed
 * m->n_given.
 */
STATUS measured_want(Measured *m, uint64_t k);
/*
 * Measures those of the `n` candidates that were not measured before. If `out_distances` is not NULL, it gets each
 * candidate's distance, or NaN if the row does not count. Returns ST_END if so many rows were rejected that a scan of
 * the table is cheaper.
 */
STATUS measured_add(Measured *m, const Tid *tids, size_t n, double *out_distances);
/* Calls measured_add without distances. It has the form of a TidSink callback. */
STATUS measured_sink(void *measured, const Tid *tids, size_t n);
/* Scans the table, and measures all rows that were not measured yet. */
STATUS measured_add_rest(Measured *m);

/* ---- searches.c, key_ranges.c ---- */

/*
 * Searches an inverted index for the m->k nearest rows, by trigrams or by bounding boxes, and measures the candidates.
 * It implements IndexOps.search_ordered.
 */
STATUS nearest_in_inverted(Measured *m);
/*
 * Searches an index of bounding boxes for the m->k nearest rows, visiting ranges of keys nearest first, and measures
 * the candidates.
 */
STATUS nearest_by_key_ranges(Measured *m);

extern const OpClass op_nearest_scan; /* nearest_scan.c */

#endif
