/*
 * storage/object/blocks.h: giving disk blocks to the pages of a data file that was copied with holes.
 */
#ifndef RDB_STORAGE_OBJECT_BLOCKS_H
#define RDB_STORAGE_OBJECT_BLOCKS_H

#include "storage/storage.h"

/* Allocates every page that may be written without being allocated first (E2 of space.c). For an opening store. */
STATUS blocks_allocate(Ctx *cx, Store *s);
/* The same if the file has fewer blocks than those pages need. A lack of room is only logged. */
STATUS blocks_allocate_missing(Ctx *cx, Store *s);

#endif
