/*
 * sysinfo/wait_events.h: what pg_stat_activity and pg_wait_events call the things that a session waits for.
 */
#ifndef RDB_SYSINFO_WAIT_EVENTS_H
#define RDB_SYSINFO_WAIT_EVENTS_H

#include "base/observe/tally.h"

typedef struct SysWaitEvent {
    const char *type, *event, *description; /* NULL: the session does not wait */
} SysWaitEvent;

extern const SysWaitEvent SYS_WAIT_EVENTS[WAIT_EVENTS];

#endif
