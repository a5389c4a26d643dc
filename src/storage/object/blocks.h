/*
 * storage/object/blocks.h: giving disk blocks to the pages of a data file that was copied with holes.
 */
#ifndef RDB_STORAGE_OBJECT_BLOCKS_H
#define RDB_STORAGE_OBJECT_BLOCKS_H

#include "storage/storage.h"

/*
 * Allocates disk blocks for every page that may be written without being allocated first (E2 of space.c). It is for a
 * store that is opening.
 */
STATUS blocks_allocate(Ctx *cx, Store *s);
/*
 * Calls blocks_allocate if the data file has fewer blocks than those pages need. A lack of disk space is only logged.
 */
STATUS blocks_allocate_missing(Ctx *cx, Store *s);

#endif
