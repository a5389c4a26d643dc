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
bool os_process_read(uint32_t pid, OsProcess *out_process);
bool os_process_title_has(uint32_t pid, const char *text);

typedef struct OsSocketOwner {
    uint32_t uid;
    uint64_t inode;
} OsSocketOwner;
/* The end with `port` of a TCP connection on a loopback address. False if it is not found, or not unique. */
bool os_socket_owner(uint16_t port, uint16_t peer_port, OsSocketOwner *out_owner);
/* The process that has the socket open, among those whose name is wanted and that we may inspect; 0 = none. */
uint32_t os_socket_process(uint64_t inode, bool (*is_wanted)(const char *name));

/* A process and its children. The caller sets `pid` and `children.budget`, and frees `children`. */
typedef struct OsFamily {
    uint32_t pid;
    uint32_t newest_pid; /* of the machine, when `children` was brought up to date */
    VEC(uint32_t) children;
} OsFamily;
/* With all threads and ended children. When a child ends, the sum can drop by two clock ticks. -1: the process is gone. */
int64_t os_family_cpu_us(OsFamily *family);

#endif
