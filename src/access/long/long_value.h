/*
 * access/long/long_value.h: values too long for a table page.
 *
 * Key idea: a value is compressed if that pays (long_compress.h). What then fills whole pages goes into a chain
 * (overflow.h), and the rest into a piece of a page that values share (piece.h). The piece is written last and names the
 * chain; the record that frees the chain's head removes the piece too. So one reference stands for the whole value at all
 * times, for rows, undo and purge alike.
 *
 * A reference travels as a PageId: 40 bits of page id, and above them the number of the piece. With the number 0 it names
 * a chain that holds the plain value, as format 2 wrote all long values.
 *
 * The records are those of overflow.h, with the reference in the place of the page. So are the rules for latches.
 */
#ifndef RDB_ACCESS_LONG_VALUE_H
#define RDB_ACCESS_LONG_VALUE_H

#include "access/long/long_compress.h"
#include "access/long/overflow.h"

/*
 * Writing: long_value_write_begin, steps until done, then long_value_write_done, also after a failure. After each step
 * `head` refers to what exists, which the caller frees on failure or rollback. The WAL bytes that undoing costs stay
 * reserved: their sum is in undo_reserved, for op_release_undo. The value is not copied.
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
STATUS long_value_write_begin(Ctx *cx, LongValueWriter *w, HeapTable *table, uint32_t hint, Str value, bool compresses);
STATUS long_value_write_step(Ctx *cx, LongValueWriter *w, TxnId txn, const void *body, uint32_t body_len,
                             bool *out_done);
void long_value_write_done(LongValueWriter *w);
/* What to put into a row, once all is written. */
HeapValue long_value_written(const LongValueWriter *w);

/* Reads the whole value. May allocate 80 KiB. ST_CORRUPTED if the reference leads to no value of this length. */
STATUS long_value_read(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, char *out);
/* The same for its first `wanted` bytes. `out` needs room up to the end of their last block, or of the value. */
STATUS long_value_read_prefix(Ctx *cx, OverflowOwner o, PageId ref, uint32_t value_len, uint32_t wanted, char *out);
STATUS long_value_length(Ctx *cx, StoreObject *o, PageId ref, uint32_t *out_len);

/* Frees a part of the value, with the contract of overflow_free_step. */
STATUS long_value_free_step(Ctx *cx, StoreObject *o, PageId ref, TxnId txn, uint8_t flags, bool is_undo,
                            const void *body, uint32_t body_len, bool *out_done);

/* Walks the value's pages; adds those of its chain, and one for its piece, to *io_parts, unless it is borrowed. ST_CORRUPTED. */
STATUS long_value_check(Ctx *cx, StoreObject *o, PageId ref, uint32_t value_len, uint64_t *io_parts);

#endif
