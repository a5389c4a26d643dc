/*
 * base/shared_block.h: large values that several holders use without copying them.
 *
 * Key idea: a value passes from operator to operator, to a routine's caller and to the client, and each would copy it
 * because the one before may free it. A *shared block* is a block of mem_alloc that no longer changes, and is freed when
 * its last *hold* is released. It is found by its address, so whoever is about to copy a long string asks for a hold
 * first, and the code in between carries a plain pointer.
 *
 * A block is charged once, to its *owner*: the nearest budget that serves a client (BudgetShare), or else the root. A
 * hold from outside the owner moves the charge up to the common ancestor. Each hold also counts in the budgets between
 * its own and the owner, so an operator that keeps shared values spills as if they were copies.
 *
 * Any thread may call these functions. One hold belongs to one thread at a time.
 */
#ifndef RDB_BASE_SHARED_BLOCK_H
#define RDB_BASE_SHARED_BLOCK_H

#include "base/str.h"

enum { SHARED_BYTES_MIN = 1024 * 1024 }; /* Shorter values are copied. */

typedef struct BlockHold {
    struct SharedBlock *block; /* NULL: nothing is held */
    Budget *budget;            /* must outlive the hold */
    const Budget *top;         /* the block counts in the budgets from `budget` up to this one, exclusive */
    size_t bytes;              /* of the block */
} BlockHold;

/*
 * Turns `p`, a block of `bytes` that is charged to `budget`, into a shared block with one hold. The caller may still
 * fill it before it passes the address on. Returns false without memory; the block then stays the caller's.
 */
MUST_CHECK bool block_share(Budget *budget, void *p, size_t bytes, BlockHold *out_hold);
/*
 * Takes another hold, if the `len` bytes at `p` begin a shared block and are most of it. The block must be held by
 * somebody during the call. Returns false if the caller has to copy the bytes.
 */
MUST_CHECK bool block_hold(Budget *budget, const void *p, size_t len, BlockHold *out_hold);
/* Releases the hold, if there is one, and leaves it empty. */
void block_release(BlockHold *hold);

/*
 * Returns the text of `b`, with its zero byte behind it. A text of at least SHARED_BYTES_MIN moves into a shared block,
 * which *out_hold holds, and leaves `b` empty. Otherwise, and without memory, it stays in `b` and *out_hold is empty.
 */
Str strbuf_share(StrBuf *b, BlockHold *out_hold);

#endif
