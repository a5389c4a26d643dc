/*
 * access/long/overflow_int.h: the parts of overflow.c from which long_value.c makes records that change a chain and a shared
 * page together.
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
 * What a reference knows of its chain. A freed page is reused for other values, so after a lost write an intact page at
 * the right place may belong to another chain. `tag` and `lsn_max` tell (O5).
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

/* As overflow_read and overflow_check, which accept only chains without a tag. */
STATUS overflow_read_chain(Ctx *cx, const ChainRef *chain, uint32_t offset, uint32_t len, char *out);
STATUS overflow_check_chain(Ctx *cx, const ChainRef *chain, uint64_t *io_pages);

/* Copies the caller's part of a record's body to its place in `out`. */
void overflow_body_make(const void *body, uint32_t body_len, uint8_t out[static OVERFLOW_FULL_BODY_MAX]);
/* Fills in the first OVERFLOW_RECORD_BYTES of a body, which overflow_record reads. */
void overflow_body_head(uint8_t *out, StoreObject *o, PageId page, bool gone);

/* One record HEAP_WAL_OVERFLOW_FREE in the making. */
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

/* Admits the operation, with room for one page of the caller's, which the caller latches before the chain's pages. */
STATUS overflow_free_begin(Ctx *cx, StoreObject *o, bool is_undo, uint32_t body_len, FreeStep *f);
/*
 * Latches the head and the last pages of the chain, adds those to f->freed, and the head's change to f->log.
 * *out_done: the record frees the head too, or the chain was gone and nothing was added.
 */
STATUS overflow_free_prepare(Ctx *cx, StoreObject *o, FreeStep *f, PageId head, uint32_t tag, bool *out_done);
/* Gives back the pages of f->freed. The caller then logs the record. */
STATUS overflow_free_give(Ctx *cx, FreeStep *f);
void overflow_free_end(FreeStep *f);

#endif
