/*
 * access/btree/btree_payloads.h: reading a string of bytes that is stored as the payloads of one key.
 */
#ifndef RDB_ACCESS_BTREE_PAYLOADS_H
#define RDB_ACCESS_BTREE_PAYLOADS_H

#include "access/btree/btree.h"

/* As btree_lookup_from, but the batch's keys are empty, so its bytes are the payloads one after the other. */
STATUS btree_lookup_payloads(Ctx *cx, BTree *t, BTreeBytes key, Tid from, BTreeBatch *io_batch, bool *out_more);

#endif
