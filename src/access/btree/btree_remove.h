/*
 * access/btree/btree_remove.h: bulk deletion from a B+tree, with one WAL record for each leaf.
 *
 * The records belong to no transaction and are not compensation records. They remove entries that nobody needs,
 * whatever happens next: those of dead rows, and those of rows whose rollback has begun. Each call checks for
 * interrupts, and may be repeated.
 */
#ifndef RDB_ACCESS_BTREE_REMOVE_H
#define RDB_ACCESS_BTREE_REMOVE_H

#include "access/btree/entry_list.h"

enum { WAL_BTREE_REMOVE = 40 };

/*
 * Removes the entries of a sorted list from the tree, beginning with entry *io_at, and sets `found` in those that the
 * tree had. After a failure, *io_at is the entry whose leaf could not be changed.
 */
STATUS btree_remove_listed(Ctx *cx, BTree *t, EntryList *list, size_t *io_at);

/*
 * Removes all entries of a sorted list from the tree `ref`, to roll back their inserts. Like btree_undo_insert, it
 * needs no handle and uses the WAL space that the inserts have reserved.
 */
STATUS btree_undo_listed(Ctx *cx, Store *s, BTreeRef ref, EntryList *list);

/* Returns whether the entry with this TID is to be removed. It is called while a leaf is latched. */
typedef bool BTreeDoomed(const void *arg, Tid tid);

/* Scans all leaves and removes each entry for whose TID `doomed` returns true, as PostgreSQL's ambulkdelete does. */
STATUS btree_remove_by_tid(Ctx *cx, BTree *t, BTreeDoomed *doomed, const void *arg);

#endif
