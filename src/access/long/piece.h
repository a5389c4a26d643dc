/*
 * access/long/piece.h: overflow pages that several long values share. A value has one *piece* in such a page: a run of
 * bytes with a number that the page never reuses. piece.c describes the format.
 *
 * Every function that takes a page requires it to be latched. Only the redo functions change it.
 */
#ifndef RDB_ACCESS_PIECE_H
#define RDB_ACCESS_PIECE_H

#include "access/heap/heap.h"

enum {
    PIECE_BYTES_MAX = PAGE_BODY_BYTES - 16, /* fits an empty page */
    PIECE_NUMBER_MAX = (1 << 22) - 1,       /* numbers begin at 1 */
    PIECE_ADD_BYTES = 4,                    /* of redo data, before the piece: [number 4] */
    PIECE_INIT_BYTES = 16,                  /* likewise for a new page: [object 8][ordinal 4][number 4] */
};

/* Returns whether the page's type and format are those of a shared overflow page. */
bool piece_page_is(const uint8_t *page);

/*
 * Returns whether the page is a shared overflow page whose directory lies inside it. The functions that read pieces
 * require that.
 */
bool piece_page_ok(const uint8_t *page);

/* Returns the number of pieces in the page. A page without pieces has been freed. */
unsigned piece_count(const uint8_t *page);

/* Points *out_bytes to the piece with this number, in the page. Returns false if the page has no such piece. */
bool piece_find(const uint8_t *page, uint32_t number, Str *out_bytes);

/* Returns the number that a new piece of this length would get, or 0 if the page cannot take it. */
uint32_t piece_next_number(const uint8_t *page, uint32_t bytes);

/* Returns the page's ordinal and the space class that the free-space map should record for it. */
HeapSpace piece_space(const uint8_t *page);

/* Returns the lowest space class that guarantees room for a piece of `bytes` bytes, or 0 if none does. */
unsigned piece_class_for(uint32_t bytes);

/*
 * Verifies the header and the directory of a page that is in use, and adds the number of its pieces to *io_pieces.
 * Fails with ST_CORRUPTED.
 */
STATUS piece_page_check(const uint8_t *page, Error *err, uint64_t *io_pieces);

/*
 * Applies a WAL record that formats `page` as a new shared overflow page with its first piece. Fails if the record is
 * malformed.
 */
Status piece_redo_init(const WalPage *ref, uint8_t *page, Error *err);

/*
 * Applies a WAL record that appends a piece to the page. Fails, and changes nothing, if the piece does not fit or its
 * number is not the next one.
 */
Status piece_redo_add(const WalPage *ref, uint8_t *page, Error *err);

/*
 * Applies a WAL record, with the data [number 4], that removes a piece and closes the gap. Fails, and changes nothing,
 * if the page has no such piece.
 */
Status piece_redo_remove(const WalPage *ref, uint8_t *page, Error *err);

#endif
