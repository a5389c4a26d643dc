/*
 * exec/write/merge_when.h: the WHEN clauses of MERGE at work on a round of rows. Private to merge_into.c.
 *
 * Key idea: the rows are dealt out. Each clause in turn takes those of the rest for which its condition is true, and makes a batch of them
 * (batch.h). So no condition or value is computed for a row that does not come to it. Then the caller has the rows written, in their order.
 */
#ifndef RDB_EXEC_MERGE_WHEN_H
#define RDB_EXEC_MERGE_WHEN_H

#include "exec/write/batch.h"

enum { WHEN_ROWS = 256 }; /* of a round: its physical rows are all in memory */

typedef struct WhenClause WhenClause;

typedef struct Whens {
    Op *op; /* a PHYSICAL_MERGE_INTO */
    Writer *writer;
    WhenClause *clauses;
    TxnSeen seen; /* set by the caller: the target's rows are versions as of then; TS_NONE: the snapshot's */
    /* The round, by position: */
    uint32_t n;
    uint16_t *numbers;  /* in the chunk */
    Tid *tids;          /* TID_NONE: not matched */
    bool *has_source;
    WhenClause **taken; /* by which clause; NULL = none */
} Whens;

/* For rounds of at most rows_max rows. */
STATUS whens_open(Op *op, Writer *writer, uint32_t rows_max, Whens *out);
void whens_end(Whens *w); /* also of a zeroed one */

/*
 * Begins the round that the caller has put into n, numbers, tids and has_source. `in` has the child's columns, and stays valid until all is written.
 * It lowers n if the actions read or compute many bytes of long values.
 */
STATUS whens_deal(Whens *w, const Chunk *in);
/* Says that the next round has rows of another chunk. */
void whens_begin_chunk(Whens *w);
/*
 * Does to the row at position *io_at what its clause says, counts it, and steps behind it; rows that are inserted go several at a time.
 * Results as txn_update: but for TXN_ROW_OK it was one matched row, which is left as it was.
 */
STATUS whens_write(Whens *w, uint32_t *io_at, TxnRowResult *out_result, Tid *out_tid);

Batch *whens_unreturned(Whens *w); /* one that has written rows which RETURNING has yet to show; NULL = none */

#endif
