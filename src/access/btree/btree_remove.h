/*
 * access/btree/btree_remove.h: removing many entries of a B+tree, with one log record for each leaf.
 *
 * The records belong to no transaction and undo nothing. They are for entries that nobody needs, whatever happens next: those of dead
 * rows, and those of rows whose rollback has begun. Each call answers to interrupts, and may be repeated.
 */
#ifndef RDB_ACCESS_BTREE_REMOVE_H
#define RDB_ACCESS_BTREE_REMOVE_H

#include "access/btree/entry_list.h"

enum { WAL_BTREE_REMOVE = 40 };

/*
 * Removes the entries of a sorted list from *io_at on, and sets `found` of those that were there. After a failure *io_at is the entry whose
 * leaf could not be changed.
 */
STATUS btree_remove_listed(Ctx *cx, BTree *t, EntryList *list, size_t *io_at);
/* The same for a rollback, as btree_undo_insert: without a handle, and with the log that the inserts have reserved. */
STATUS btree_undo_listed(Ctx *cx, Store *s, BTreeRef ref, EntryList *list);

/* Is the entry with this TID to go? Called under the latch of a leaf. */
typedef bool BTreeDoomed(const void *arg, Tid tid);
/* Reads all leaves, and removes the entries that `doomed` names. */
STATUS btree_remove_by_tid(Ctx *cx, BTree *t, BTreeDoomed *doomed, const void *arg);

#endif
