/*
 * txn/long_read.h: reading a long value apart from its row, without a handle of its table.
 */
#ifndef RDB_TXN_LONG_READ_H
#define RDB_TXN_LONG_READ_H

#include "storage/pool/page_stream.h"
#include "txn/txn.h"

/*
 * Reads the first `wanted` bytes of a HEAP_OVERFLOW value of the table, as long_value_read_prefix does. The value
 * exists while the transaction holds the snapshot under which it fetched the row. If it has changed the row, the value
 * exists until it ends or undoes that change. Fails with 72000 if its present snapshot was cancelled, and with
 * ST_CORRUPTED if the table has no such value.
 */
STATUS txn_read_long_value(Ctx *cx, Txn *t, ObjId table, PageId ref, uint32_t len, uint32_t wanted, char *out_bytes);

/* Initializes a read-ahead stream for long_value_read_ahead. The caller ends it with page_stream_finish. */
void txn_long_values_stream(Ctx *cx, const Txn *t, PageStream *out_stream);

#endif
