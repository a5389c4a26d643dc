/*
 * base/allocator.h: what the engine asks of the C allocator beyond malloc and free.
 */
#ifndef RDB_BASE_ALLOCATOR_H
#define RDB_BASE_ALLOCATOR_H

/* Makes the allocator give the pages of freed blocks back to the system, for the whole process. May take milliseconds. */
void allocator_release_pages(void);

#endif
