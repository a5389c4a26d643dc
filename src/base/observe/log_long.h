/*
 * base/observe/log_long.h: log lines of any length, for statements and plans.
 */
#ifndef RDB_BASE_LOG_LONG_H
#define RDB_BASE_LOG_LONG_H

#include "base/observe/log.h"
#include "base/mem.h"

/*
 * Logs a message as log_line does, but without cutting it to a few kilobytes, unless `budget` has no memory for the
 * line.
 */
void log_long_line(Log *log, LogLevel level, const char *message, Budget *budget);

#endif
