/*
 * os/vmem.h: large memory straight from the kernel, for the buffer pool's frames and the WAL ring.
 */
#ifndef RDB_OS_VMEM_H
#define RDB_OS_VMEM_H

#include "base/mem.h"

/*
 * Zeroed pages, aligned to 2 MiB where bytes >= 2 MiB (else 4 KiB), huge pages advised where the system has them. Charged to the
 * budget; NULL = 53200.
 */
MUST_CHECK void *vmem_alloc(Budget *b, size_t bytes);
void vmem_free(Budget *b, void *p, size_t bytes);
/* Has the kernel provide whole pages of it now instead of at their first use. Advice: changes no byte, and others may use them meanwhile. */
void vmem_prefault(void *p, size_t bytes);

/*
 * A word that reads 1 in this process and 0 in what fork() makes of it, which has none of the threads that an engine needs. NULL: no memory.
 */
MUST_CHECK const volatile uint32_t *fork_mark_new(Budget *b);
void fork_mark_free(Budget *b, const volatile uint32_t *mark);

#endif
