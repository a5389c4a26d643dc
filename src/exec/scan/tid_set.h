/*
 * exec/scan/tid_set.h: a set of TIDs in bounded memory, like PostgreSQL's TIDBitmap. Private.
 *
 * Key idea: TIDs are appended as they come, and sorted by page when the order is needed. When they outgrow the memory
 * limit, the TIDs of the fullest pages are replaced by one entry for each whole page. Such a set is *lossy*: it holds
 * more rows than were added, never fewer. So it needs at most the memory limit, or 32 bytes for each page of the table
 * if that is more.
 *
 * Functions that return a status may fail with 53200 or an interrupt.
 */
#ifndef RDB_EXEC_TID_SET_H
#define RDB_EXEC_TID_SET_H

#include "exec/scan/key_tests.h"

/* How many TIDs may still be added to the sets that share it. */
typedef struct TidAllowance {
    uint64_t left;
    bool is_exceeded; /* the sets are incomplete */
} TidAllowance;

typedef struct TidSet {
    Op *op;
    TidAllowance *allowance; /* NULL = none */
    Tid *v;
    size_t n, capacity;
    size_t limit;   /* of n */
    uint64_t added; /* repeats included */
    bool sorted;    /* ascending, each once, and no TID beside the entry of its whole page */
    bool inexact;   /* a source that was planned as exact has added rows that need a recheck */
} TidSet;

/* No row has this slot. */
enum { TID_WHOLE_PAGE_SLOT = 0xffff };

/* Returns the lossy entry that stands for all rows of `page`. */
static inline Tid tid_whole_page(PageId page)
{
    return tid_make(page, TID_WHOLE_PAGE_SLOT, 0);
}
/* Returns whether `tid` is a lossy entry for a whole page. */
static inline bool tid_is_whole_page(Tid tid)
{
    return tid_slot(tid) == TID_WHOLE_PAGE_SLOT;
}

/* Initializes an empty set that may use work_mem of the execution's budget. */
void tid_set_init(TidSet *s, Op *op);
/* Frees the set's memory and leaves it empty. The set may be zeroed. */
void tid_set_done(TidSet *s);
/*
 * Adds `n` TIDs, which may be in any order and may repeat. The set becomes lossy if it outgrows its limit. Returns
 * ST_WOULD_BLOCK, without recording an error, if the TIDs exceed the set's allowance.
 */
STATUS tid_set_add(TidSet *s, const Tid *tids, size_t n);
/*
 * Adds the TIDs of the entries in a range of a B+tree that pass `tests`. Under SERIALIZABLE it records the range as
 * read.
 */
STATUS tid_set_add_range(TidSet *s, const CatRelation *rel, BTree *tree, const BTreeRange *range,
                         KeyTests *tests /* NULL = none */);
/* Sorts the set and removes duplicates, unless it is sorted already. */
STATUS tid_set_sort(TidSet *s);
/*
 * Reduces `s` to its intersection with `other`, and sorts both. Where either has a whole page, the result has that
 * whole page, because only a recheck can tell.
 */
STATUS tid_set_intersect(TidSet *s, TidSet *other);

#endif
