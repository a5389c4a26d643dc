/*
 * access/long/long_value.h: out-of-line storage of values that are too long for a table page, the counterpart of
 * PostgreSQL's TOAST.
 *
 * Key idea: a value is compressed if that pays (long_compress.h). What then fills whole pages goes into a chain
 * (overflow.h), and the rest into a piece of a page that values share (piece.h). The piece is written last and names
 * the chain; the record that frees the chain's head removes the piece too. So one reference stands for the whole value
 * at all times, for rows, undo and purge alike.
 *
 * A reference is passed as a PageId: 40 bits of page id, and above them the number of the piece. With the number 0 it
 * names a chain that holds the uncompressed value, as format 2 wrote all long values.
 *
 * The WAL records and the rules for latches are those of overflow.h, with the reference in the place of the page.
 */
#ifndef RDB_ACCESS_LONG_VALUE_H
#define RDB_ACCESS_LONG_VALUE_H

#include "access/long/long_compress.h"
#include "access/long/overflow.h"

/*
 * The state of writing one value. Call long_value_write_begin, then long_value_write_step until it is done, and then
 * long_value_write_done, also after a failure. After each step, `head` refers to what has been written, which the
 * caller frees on failure or rollback. The WAL bytes that undoing needs stay reserved; their sum is in undo_reserved,
 * for op_release_undo.
 */
typedef struct LongValueWriter {
    HeapTable *table;
    uint32_t hint; /* keeps writers on different pages */
    Str value;
    LongCompressed compressed;
    OverflowWriter chain; /* all zero if the piece holds everything */
    PageId head;          /* PAGE_NONE before the first step */
    uint64_t undo_reserved;
} LongValueWriter;

/*
 * Sets up `w` to store `value` in `table`, and tries to compress the value if `compresses` is set. It writes no page
 * yet. The value must be longer than HEAP_VIEW_INLINE, and is not copied. Fails if the value is too large to store.
 */
STATUS long_value_write_begin(Ctx *cx, LongValueWriter *w, HeapTable *table, uint32_t hint, Str value, bool compresses);

/*
 * Writes the next part of the value with one WAL record of `txn`, which includes the caller's `body`. The chain is
 * written first and the piece last, after which *out_done is true.
 */
STATUS long_value_write_step(Ctx *cx, LongValueWriter *w, TxnId txn, const void *body, uint32_t body_len,
                             bool *out_done);

/* Frees the writer's memory. The pages that it wrote stay. */
void long_value_write_done(LongValueWriter *w);

/* Returns the HEAP_OVERFLOW value that refers to the completely written value, for storing in a row. */
HeapValue long_value_written(const LongValueWriter *w);

/*
 * Reads the whole value at `ref` into `out`, decompressed. It may allocate 80 KiB. Fails with ST_CORRUPTED if the
 * reference does not lead to a value of `value_len` bytes.
 */
STATUS long_value_read(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, char *out);

/*
 * Reads the first `wanted` <= `value_len` bytes of the value at `ref`, and fails as long_value_read does. `out` needs
 * room up to the end of the compression block in which they end, or up to the end of the value.
 */
STATUS long_value_read_prefix(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, uint32_t wanted, char *out);

/* Stores in *out_len the uncompressed length of the value at `ref`. */
STATUS long_value_length(Ctx *cx, StoreObject *o, PageId ref, uint32_t *out_len);

/*
 * Frees the next few pages of the value with one WAL record, under the contract of overflow_free_step. The caller
 * repeats it until *out_done is true. A borrowed reference fails with ST_CORRUPTED.
 */
STATUS long_value_free_step(Ctx *cx, StoreObject *o, PageId ref, TxnId txn, uint8_t flags, bool is_undo,
                            const void *body, uint32_t body_len, bool *out_done);

/*
 * Verifies the pages of the value at `ref`, and adds to *io_parts the pages of its chain and one for its piece. A
 * borrowed reference is skipped. Fails with ST_CORRUPTED for a broken value.
 */
STATUS long_value_check(Ctx *cx, StoreObject *o, PageId ref, uint32_t value_len, uint64_t *io_parts);

#endif
