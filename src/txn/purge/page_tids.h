/*
 * txn/purge/page_tids.h: the addresses of the rows of one page, for a reader that knows a page or a slot but not its
 * generation.
 */
#ifndef RDB_TXN_PAGE_TIDS_H
#define RDB_TXN_PAGE_TIDS_H

#include "txn/txn.h"

/*
 * Lists, in ascending order, the TIDs of the slots in use among the `n_slots` slots from `first_slot` on, whether or
 * not the snapshot sees their rows. The page must belong to the table; one that holds no rows, such as an overflow
 * page, has none. `out_tids` has room for `n_slots` TIDs. Fails if the snapshot has been cancelled.
 */
STATUS txn_page_tids(Ctx *cx, Txn *t, TxnTable *tb, PageId page, unsigned first_slot, unsigned n_slots, Tid *out_tids,
                     uint32_t *out_n);

#endif
