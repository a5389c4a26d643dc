/*
 * access/btree/btree_ahead.h: reading the leaves that a B+tree operation is about to need, many at a time.
 *
 * These are hints, as a page stream is: they never fail and change nothing. No latch may be held.
 */
#ifndef RDB_ACCESS_BTREE_AHEAD_H
#define RDB_ACCESS_BTREE_AHEAD_H

#include "access/btree/entry_list.h"
#include "storage/pool/page_stream.h"

/* For a loop over ascending entries, before it goes to the leaf of entry `at`. */
void btree_read_listed_ahead(Ctx *cx, BTree *t, const EntryList *list, size_t at, ReadWindow *io_window);
void btree_read_entries_ahead(Ctx *cx, BTree *t, const BTreeEntry *entries, size_t n, size_t at, ReadWindow *io_window);

/*
 * Sorts the list, and reads the first leaf of each key. Returns up to `max` TIDs of entries there that begin with one of
 * the keys, a few for each. They may be stale by then.
 */
uint32_t btree_read_keys_ahead(Ctx *cx, BTree *t, EntryList *keys, Tid *out_tids, uint32_t max);

#endif
