/*
 * base/library_memory.c: see library_memory.h. A library frees a block without its size, so a header keeps that.
 */
#include "base/library_memory.h"

enum { HEADER_BYTES = 16, HEADER_WORDS = HEADER_BYTES / sizeof(size_t) };

void *library_alloc(void *memory, size_t bytes)
{
    LibraryMemory *m = memory;
    size_t *header = bytes <= SIZE_MAX / 2 ? mem_alloc(m->budget, HEADER_BYTES + bytes) : NULL;
    if (header == NULL) {
        m->refused_bytes = bytes;
        return NULL;
    }
    *header = HEADER_BYTES + bytes;
    return header + HEADER_WORDS;
}

void *library_alloc_array(void *memory, unsigned count, unsigned item_bytes)
{
    return library_alloc(memory, (size_t)count * item_bytes);
}

void library_free(void *memory, void *block)
{
    if (block != NULL) {
        size_t *header = (size_t *)block - HEADER_WORDS;
        mem_free(((LibraryMemory *)memory)->budget, header, *header);
    }
}
