/*
 * os/other_process.h: what /proc tells about other processes: who has a socket, and how much CPU time a server takes.
 */
#ifndef RDB_OS_OTHER_PROCESS_H
#define RDB_OS_OTHER_PROCESS_H

#include "base/map.h"

typedef struct OsProcess {
    char name[16];
    uint32_t parent;
    int64_t ended_children_us; /* their CPU time, in whole clock ticks */
} OsProcess;
/* Reads a process's name, parent and ended children's CPU time from /proc. Returns false if that fails. */
bool os_process_read(uint32_t pid, OsProcess *out_process);
/* Returns whether the first string of a process's command line contains `text`. */
bool os_process_title_has(uint32_t pid, const char *text);

/*
 * Returns the id of the process that has the socket open, or 0. It searches only the processes whose name is wanted and
 * that this one may inspect.
 */
uint32_t os_socket_process(uint64_t inode, bool (*is_wanted)(const char *name));

/* A process and its children. The caller sets `pid` and `children.budget`, and frees `children`. */
typedef struct OsFamily {
    uint32_t pid;
    uint32_t newest_pid; /* of the machine, when `children` was brought up to date */
    VEC(uint32_t) children;
} OsFamily;
/*
 * Returns the CPU time of the process and its children, with all threads and ended children, or -1 if the process is
 * gone. When a child ends, the sum can drop by two clock ticks.
 */
int64_t os_family_cpu_us(OsFamily *family);

#endif
