/*
 * txn/undo/rollback_entries.h: during a large rollback, removing index entries in bulk and in key order, ahead of their
 * undo records. It is private to txn/.
 */
#ifndef RDB_TXN_ROLLBACK_ENTRIES_H
#define RDB_TXN_ROLLBACK_ENTRIES_H

#include "txn/txn_int.h"

/*
 * The progress of one rollback, which is zero at its start. Undo addresses grow along a lane, so they tell which of two
 * records is the newer.
 */
typedef struct EntriesAhead {
    UndoPtr tried_to; /* the oldest record that was looked at */
    bool gone;        /* the entries of that record and of all newer ones are removed */
} EntriesAhead;

/*
 * Removes in bulk the index entries of as many undo records, from t->last back towards `until`, as fit in memory. It
 * does nothing if the transaction is small or t->last has been examined already. After any failure, including lack of
 * memory and damage, the entries are left to be undone record by record. The caller holds no lock.
 */
void entries_remove_ahead(Ctx *cx, Txn *t, UndoPtr until, EntriesAhead *io_ahead);

/* Returns whether entries_remove_ahead has already removed the index entries of this undo record. */
static inline bool entries_are_gone(const EntriesAhead *ahead, UndoPtr record)
{
    return ahead->gone && record >= ahead->tried_to;
}

#endif
