/*
 * base/observe/backtrace.h: the call stack of the calling thread, as lines of the log.
 */
#ifndef RDB_BASE_BACKTRACE_H
#define RDB_BASE_BACKTRACE_H

#include "base/observe/log.h"

/* Loads the unwinder, which allocates memory. After it, a signal handler may call backtrace_log. */
void backtrace_prepare(void);

/*
 * Logs the frames, innermost first, as "BACKTRACE: FILE OFFSET...": one line for each run of frames in the same
 * executable or shared library. What follows the colon is an argument list for `addr2line -fipe`.
 */
void backtrace_log(Log *log, LogLevel level);

#endif
