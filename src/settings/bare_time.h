/*
 * settings/bare_time.h: the warning for a period that is usually meant in days, and is given without a unit.
 */
#ifndef RDB_SETTINGS_BARE_TIME_H
#define RDB_SETTINGS_BARE_TIME_H

#include "settings/conf_file.h"

enum { BARE_TIME_WARNING_BYTES = 256 };

/* Writes a warning and returns true if backup_retention, backup_full_interval or audit_retention is given a positive
 * number without a unit, which means seconds. The parameter must have accepted the value. */
bool bare_time_warning(Str name, Str value, char out_text[BARE_TIME_WARNING_BYTES]);
/* Logs the warning of bare_time_warning, if the value needs one. */
void bare_time_log(Log *log, Str name, Str value);
/* Calls bare_time_log for each setting in the text of a configuration file, up to the first syntax error. */
void bare_time_log_file(Log *log, Budget *budget, Str text, ConfQuotes quotes);

#endif
