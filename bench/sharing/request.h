/* The client request by which a thread of sessions.c tells counter.c its step. Measured steps count from 1. */
#ifndef RDB_BENCH_SHARING_REQUEST_H
#define RDB_BENCH_SHARING_REQUEST_H

#include <valgrind.h>

enum { REQUEST_STEP = VG_USERREQ_TOOL_BASE('S', 'H'), STEP_NONE = 0, STEP_WARM_UP = 1000 };

#endif
