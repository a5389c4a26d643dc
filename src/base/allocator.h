/*
 * base/allocator.h: what the engine asks of the C allocator beyond malloc and free.
 */
#ifndef RDB_BASE_ALLOCATOR_H
#define RDB_BASE_ALLOCATOR_H

#include <stddef.h>

/* mem_alloc maps blocks of this size and more by themselves, at a multiple of the size of a huge page. */
enum { ALLOCATOR_HUGE_PAGE_BYTES = 2 * 1024 * 1024, ALLOCATOR_MAPPED_BYTES = 2 * ALLOCATOR_HUGE_PAGE_BYTES };

/*
 * Asks the kernel to back a block of mem_alloc with huge pages. That spares a block that is going to be filled, or read
 * at random, most page faults and TLB misses. It does nothing for a block that is not mapped by itself.
 */
void allocator_prefer_huge_pages(void *block, size_t bytes);

/*
 * Makes the allocator give the pages of freed blocks back to the system, for the whole process. May take milliseconds.
 */
void allocator_release_pages(void);

#endif
