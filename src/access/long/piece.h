/*
 * access/long/piece.h: overflow pages that several long values share. Each value has one piece: a run of bytes under a
 * number that the page gives once. piece.c has the format.
 *
 * Every function wants the page latched. Only the redo functions change it.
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

bool piece_page_is(const uint8_t *page); /* by its type and format */
/* A shared page whose directory lies inside it. The functions below require that. */
bool piece_page_ok(const uint8_t *page);

/* A page without pieces has been given back. */
unsigned piece_count(const uint8_t *page);
/* False if the page has no such piece. */
bool piece_find(const uint8_t *page, uint32_t number, Str *out_bytes);
/* The number that a piece of this length would get, or 0 if the page cannot take it. */
uint32_t piece_next_number(const uint8_t *page, uint32_t bytes);

/* What the free-space map should say of the page. */
HeapSpace piece_space(const uint8_t *page);
/* The lowest space class that promises room for so many bytes; 0 if none does. */
unsigned piece_class_for(uint32_t bytes);

/* Checks all invariants of a page that is in use, and adds its pieces to *io_pieces. ST_CORRUPTED. */
STATUS piece_page_check(const uint8_t *page, Error *err, uint64_t *io_pieces);

Status piece_redo_init(const WalPage *ref, uint8_t *page, Error *err);
Status piece_redo_add(const WalPage *ref, uint8_t *page, Error *err);
Status piece_redo_remove(const WalPage *ref, uint8_t *page, Error *err); /* data: [number 4] */

#endif
