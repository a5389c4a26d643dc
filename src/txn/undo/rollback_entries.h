/*
 * txn/undo/rollback_entries.h: a rollback removes index entries ahead of their undo records, in the order of each index. Private.
 */
#ifndef RDB_TXN_ROLLBACK_ENTRIES_H
#define RDB_TXN_ROLLBACK_ENTRIES_H

#include "txn/txn_int.h"

/* Of one rollback; zero at its start. Addresses grow along a lane, so they tell which of two records is the newer. */
typedef struct EntriesAhead {
    UndoPtr tried_to; /* the oldest record that was looked at */
    bool gone;        /* the entries of that record and of all newer ones are removed */
} EntriesAhead;

/*
 * Unless t->last was looked at already: removes the entries of as many records from there towards `until` as fit in memory. Without
 * memory, at damage and after any other failure they are left to their records. Holds no lock.
 */
void entries_remove_ahead(Ctx *cx, Txn *t, UndoPtr until, EntriesAhead *io_ahead);

static inline bool entries_are_gone(const EntriesAhead *ahead, UndoPtr record)
{
    return ahead->gone && record >= ahead->tried_to;
}

#endif
