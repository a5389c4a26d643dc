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
OsUsage os_usage(void);
/* Takes time for each of them; -1 without /proc. */
int64_t os_open_descriptors(void);

/* Of the file system that holds `path`; -1 if it cannot be asked. */
typedef struct OsDiskSpace {
    int64_t size_bytes, available_bytes;
} OsDiskSpace;
OsDiskSpace os_disk_space(const char *path);

/* The disk blocks of a file; -1 if it cannot be asked. */
int64_t os_allocated_bytes(const char *path);

#endif
