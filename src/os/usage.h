/*
 * os/usage.h: what the process uses of the machine.
 */
#ifndef RDB_OS_USAGE_H
#define RDB_OS_USAGE_H

#include <stdint.h>

/* A figure that needs /proc is -1 where that cannot be read. */
typedef struct OsUsage {
    int64_t cpu_us; /* in user mode and in the kernel */
    int64_t resident_bytes, virtual_bytes;
} OsUsage;
/* Returns the CPU time and the memory that the process uses. */
OsUsage os_usage(void);
/* Returns the number of open file descriptors, or -1 without /proc. It takes time for each of them. */
int64_t os_open_descriptors(void);

/* Of the file system that holds `path`; -1 if it cannot be asked. */
typedef struct OsDiskSpace {
    int64_t size_bytes, available_bytes;
} OsDiskSpace;
/* Returns the size and the available space of the file system that holds `path`. Both are -1 on failure. */
OsDiskSpace os_disk_space(const char *path);

/* Returns the bytes of the disk blocks that a file occupies, or -1 on failure. */
int64_t os_allocated_bytes(const char *path);

#endif
