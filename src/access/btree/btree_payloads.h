/*
 * access/btree/btree_payloads.h: reading a string of bytes that is stored as the payloads of one key.
 */
#ifndef RDB_ACCESS_BTREE_PAYLOADS_H
#define RDB_ACCESS_BTREE_PAYLOADS_H

#include "access/btree/btree.h"

/*
 * Copies the payloads of the entries with `key`, from TID `from` on, into the batch. It works as btree_lookup_from
 * does, but leaves the batch's keys empty, so the batch's bytes are the concatenated payloads. *out_more tells whether
 * further entries remain.
 */
STATUS btree_lookup_payloads(Ctx *cx, BTree *t, BTreeBytes key, Tid from, BTreeBatch *io_batch, bool *out_more);

#endif
