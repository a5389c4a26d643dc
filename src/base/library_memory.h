/*
 * base/library_memory.h: an allocator on a budget, in the forms that zstd, Brotli and zlib take.
 */
#ifndef RDB_BASE_LIBRARY_MEMORY_H
#define RDB_BASE_LIBRARY_MEMORY_H

#include "base/mem.h"

typedef struct LibraryMemory {
    Budget *budget;
    size_t refused_bytes; /* of the last allocation that failed; 0 = none has */
} LibraryMemory;

/*
 * Allocates a block on the budget of `memory`, a LibraryMemory that outlives its blocks. On failure it sets
 * `refused_bytes` and returns NULL.
 */
void *library_alloc(void *memory, size_t bytes);
/* Allocates `count` items as library_alloc does, without zeroing them. */
void *library_alloc_array(void *memory, unsigned count, unsigned item_bytes);
/* Frees a block of library_alloc, which may be NULL. */
void library_free(void *memory, void *block);

#endif
