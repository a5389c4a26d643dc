/*
 * base/allocator.c: giving freed pages back, with jemalloc where the program is linked with it, and otherwise with glibc.
 */
#include "base/allocator.h"

#include <malloc.h>
#include <stddef.h>

/* jemalloc's control interface; NULL without jemalloc. */
extern int mallctl(const char *name, void *old, size_t *old_bytes, void *value, size_t value_bytes)
    __attribute__((weak));

void allocator_release_pages(void)
{
    if (mallctl != NULL) {
        (void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096 is MALLCTL_ARENAS_ALL */
    } else {
        (void)malloc_trim(0);
    }
}
