/*
 * cli/log/output.h: chooses the format and the file of each message of a server, as its settings say.
 *
 * With log_format = auto, the format depends on whether the data directory was upgraded, which only its catalog tells.
 * Until the engine has opened that and calls LogControl.configure, the collector is off, and auto means text unless the
 * directory is new.
 */
#ifndef RDB_CLI_LOG_OUTPUT_H
#define RDB_CLI_LOG_OUTPUT_H

#include "base/observe/log_record.h"
#include "settings/settings.h"

typedef struct LogOutput LogOutput;

/*
 * Routes `log` to a new output, and applies the settings that are known before there is an engine. What goes to no file
 * of the collector is written as `log` has written so far. Returns NULL without memory.
 */
LogOutput *log_output_new(Log *log, ServerSettings *settings, bool is_for_new_directory);

/* Lets the log write as it did before. No other thread may use the log. NULL is allowed. */
void log_output_free(LogOutput *out);

#endif
