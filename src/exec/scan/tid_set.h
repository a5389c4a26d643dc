/*
 * exec/scan/tid_set.h: a set of row addresses in bounded memory. Private.
 *
 * Key idea: TIDs are appended as they come and sorted when somebody needs the order, which is that of the pages. When they outgrow the
 * memory given, the TIDs of the fullest pages give way to one entry that stands for the whole page. Such a set is *lossy*: it holds more
 * rows than were added, never fewer. So it needs at most the memory given, or 32 bytes for each page of the table if that is more.
 */
#ifndef RDB_EXEC_TID_SET_H
#define RDB_EXEC_TID_SET_H

#include "exec/scan/key_tests.h"

typedef struct TidSet {
    Op *op;
    Tid *v;
    size_t n, capacity;
    size_t limit;   /* of n */
    uint64_t added; /* repeats included */
    bool sorted;    /* ascending, each once, and no TID beside the entry of its whole page */
    bool inexact;   /* a source that was planned as exact has added rows that need a recheck */
} TidSet;

/* No row has this slot. */
enum { TID_WHOLE_PAGE_SLOT = 0xffff };

static inline Tid tid_whole_page(PageId page)
{
    return tid_make(page, TID_WHOLE_PAGE_SLOT, 0);
}
static inline bool tid_is_whole_page(Tid tid)
{
    return tid_slot(tid) == TID_WHOLE_PAGE_SLOT;
}

/* An empty set that may take work_mem of the execution's budget. All other functions may fail with 53200 or an interrupt. */
void tid_set_init(TidSet *s, Op *op);
void tid_set_done(TidSet *s); /* leaves it empty; a zeroed set is allowed */
/* In any order, repeats allowed. */
STATUS tid_set_add(TidSet *s, const Tid *tids, size_t n);
/* Adds the TIDs of the entries in a range of a B+tree, and tells a SERIALIZABLE transaction that the range was read. */
STATUS tid_set_add_range(TidSet *s, const CatRelation *rel, BTree *tree, const BTreeRange *range,
                         KeyTests *tests /* NULL = none */);
STATUS tid_set_sort(TidSet *s);
/* Keeps in `s` what `other` has too. A TID that meets a whole page becomes that page, because only a recheck can tell. Sorts both. */
STATUS tid_set_intersect(TidSet *s, TidSet *other);

#endif
