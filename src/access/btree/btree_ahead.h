/*
 * access/btree/btree_ahead.h: read-ahead of the leaves that a B+tree operation is about to need.
 *
 * Like a page stream, these functions are only hints: they never fail and do not change the tree. The caller must hold
 * no latch.
 */
#ifndef RDB_ACCESS_BTREE_AHEAD_H
#define RDB_ACCESS_BTREE_AHEAD_H

#include "access/btree/entry_list.h"
#include "storage/pool/page_stream.h"

/*
 * Reads the leaves of the next entries of a sorted list into the buffer pool, if *io_window says that a read is due. A
 * loop over the list calls it before it visits the leaf of entry `at`.
 */
void btree_read_listed_ahead(Ctx *cx, BTree *t, const EntryList *list, size_t at, ReadWindow *io_window);

/*
 * Reads the leaves of the next of `n` ascending entries into the buffer pool, if *io_window says that a read is due. A
 * loop over the array calls it before it visits the leaf of entry `at`.
 */
void btree_read_entries_ahead(Ctx *cx, BTree *t, const BTreeEntry *entries, size_t n, size_t at, ReadWindow *io_window);

/*
 * Sorts `keys` and reads the first leaf of each key into the buffer pool, up to the limit of a page stream. Stores in
 * `out_tids` up to `max` TIDs of entries in those leaves that begin with one of the keys, a few for each key, and
 * returns their number. The TIDs may already be stale.
 */
uint32_t btree_read_keys_ahead(Ctx *cx, BTree *t, EntryList *keys, Tid *out_tids, uint32_t max);

#endif
