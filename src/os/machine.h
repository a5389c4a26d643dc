/*
 * os/machine.h: how much memory and how many processors this process may use, as the machine and its cgroups have it.
 *
 * A limit of any ancestor cgroup applies too. Both versions of cgroups are read, because a machine may mount some
 * controllers in each. What cannot be read or understood counts as no limit.
 */
#ifndef RDB_OS_MACHINE_H
#define RDB_OS_MACHINE_H

#include <stdint.h>

enum { MACHINE_PATH_BYTES = 1024 };

/* A cgroup's directory. Its ancestors end at the mount point. */
typedef struct CgroupPath {
    char path[MACHINE_PATH_BYTES]; /* "" = the hierarchy is not mounted */
    unsigned mount_len;
} CgroupPath;

typedef struct Machine {
    char meminfo[MACHINE_PATH_BYTES];
    CgroupPath unified, memory_v1, cpu_v1;
} Machine;

/*
 * Finds the cgroups of the process. /proc and the mount points are looked for below `root`, which is "" except in
 * tests.
 */
void machine_find(Machine *m, const char *root);

typedef struct MachineState {
    uint64_t physical_bytes;
    uint64_t limit_bytes;     /* the least of physical memory and the cgroups' limits */
    uint64_t available_bytes; /* below those limits; the page cache counts as available */
    unsigned processors;      /* by affinity and the CPU quota, rounded up; at least 1 */
} MachineState;
/* Reads the current memory and processor limits of the machine and the process's cgroups. */
MachineState machine_read(const Machine *m);

/* Returns RLIMIT_AS in bytes, or UINT64_MAX if there is no limit. */
uint64_t machine_address_limit(void);

#endif
