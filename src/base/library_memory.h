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

/* `memory` is a LibraryMemory, which outlives the blocks. */
void *library_alloc(void *memory, size_t bytes);
void *library_alloc_array(void *memory, unsigned count, unsigned item_bytes);
void library_free(void *memory, void *block);

#endif
