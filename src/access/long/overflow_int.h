/*
 * access/long/overflow_int.h: the parts of overflow.c from which long_value.c makes records that change a chain and a
 * shared page together.
 */
#ifndef RDB_ACCESS_OVERFLOW_INT_H
#define RDB_ACCESS_OVERFLOW_INT_H

#include "access/long/overflow.h"

enum {
    OVERFLOW_RECORD_BYTES = 25, /* of a record's body, before the caller's part */
    OVERFLOW_FULL_BODY_MAX = OVERFLOW_RECORD_BYTES + OVERFLOW_BODY_MAX,
    OVERFLOW_FREE_PAGES = 6, /* that one step frees, beside the head */
};

/*
 * What a reference knows about its chain. A freed page is reused for other values, so after a lost write an intact page
 * at the right place may belong to another chain. `tag` and `lsn_max` detect that.
 */
typedef struct ChainRef {
    OverflowOwner owner;
    PageId head;
    uint32_t bytes;
    uint32_t tag; /* that each page bears */
    Lsn lsn_max;  /* no page has changed later */
} ChainRef;
#define CHAIN_TAG_NONE UINT32_C(0) /* of chains that were written before STORE_CHAIN_TAGS */
#define CHAIN_TAG_ANY UINT32_MAX   /* no page bears it; as ChainRef.tag it accepts all */

/*
 * Copies `len` bytes of the chain, from `offset` on, to `out`. The range must lie within the chain. Unlike
 * overflow_read, it also accepts chains with a tag. Fails with ST_CORRUPTED for a broken chain.
 */
STATUS overflow_read_chain(Ctx *cx, const ChainRef *chain, uint32_t offset, uint32_t len, char *out);

/*
 * Verifies every page of the chain, and adds their number to *io_pages. Unlike overflow_check, it also accepts chains
 * with a tag. Fails with ST_CORRUPTED for a broken chain.
 */
STATUS overflow_check_chain(Ctx *cx, const ChainRef *chain, uint64_t *io_pages);

/* Copies the caller's part of a record's body to its place in `out`. */
void overflow_body_make(const void *body, uint32_t body_len, uint8_t out[static OVERFLOW_FULL_BODY_MAX]);

/*
 * Fills in the first OVERFLOW_RECORD_BYTES of a record's body, which overflow_record reads: the object, the page or
 * reference, and whether the value is now completely freed (`gone`).
 */
void overflow_body_head(uint8_t *out, StoreObject *o, PageId page, bool gone);

/* The state of building one HEAP_WAL_OVERFLOW_FREE record. */
typedef struct FreeStep {
    StoreOp op;
    BufFrame *frames[1 + OVERFLOW_FREE_PAGES]; /* the head, then the pages to free */
    unsigned n;
    BufFrame *freed[2 + OVERFLOW_FREE_PAGES]; /* those that the record frees, and one of the caller's */
    unsigned n_freed;
    LogPage log[2];
    unsigned n_log;
    uint8_t left[4];
} FreeStep;

/*
 * Initializes `f` and begins its storage operation, which reserves WAL space and frames. That includes one page of the
 * caller's, which the caller latches before the chain's pages.
 */
STATUS overflow_free_begin(Ctx *cx, StoreObject *o, bool is_undo, uint32_t body_len, FreeStep *f);

/*
 * Latches the head and the last pages of the chain, adds the pages to free to f->freed, and adds the head's change to
 * f->log. *out_done is true if the record frees the head too, or if the chain was already freed and nothing was added.
 */
STATUS overflow_free_prepare(Ctx *cx, StoreObject *o, FreeStep *f, PageId head, uint32_t tag, bool *out_done);

/*
 * Returns the pages of f->freed to the object's free space. The caller then logs the record. A failure abandons the
 * operation.
 */
STATUS overflow_free_give(Ctx *cx, FreeStep *f);

/* Releases the chain's latched pages and ends the storage operation. */
void overflow_free_end(FreeStep *f);

#endif
