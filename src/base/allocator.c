/*
 * base/allocator.c: huge pages; giving freed pages back, with jemalloc where the program is linked with it, and otherwise with glibc.
 */
#include "base/allocator.h"

#include <malloc.h>
#include <stdint.h>
#include <sys/mman.h>

/* jemalloc's control interface; NULL without jemalloc. */
extern int mallctl(const char *name, void *old, size_t *old_bytes, void *value, size_t value_bytes)
    __attribute__((weak));

void allocator_prefer_huge_pages(void *block, size_t bytes)
{
    if (bytes >= ALLOCATOR_MAPPED_BYTES && block != NULL && (uintptr_t)block % ALLOCATOR_HUGE_PAGE_BYTES == 0) {
        (void)madvise(block, bytes, MADV_HUGEPAGE);
    }
}

void allocator_release_pages(void)
{
    if (mallctl != NULL) {
        (void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096 is MALLCTL_ARENAS_ALL */
    } else {
        (void)malloc_trim(0);
    }
}
