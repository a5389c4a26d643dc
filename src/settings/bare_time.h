/*
 * settings/bare_time.h: the warning for a period that is usually meant in days, and is given without a unit.
 */
#ifndef RDB_SETTINGS_BARE_TIME_H
#define RDB_SETTINGS_BARE_TIME_H

#include "settings/conf_file.h"

enum { BARE_TIME_WARNING_BYTES = 256 };

/* False: the value, which its parameter has accepted, needs no warning. */
bool bare_time_warning(Str name, Str value, char out_text[BARE_TIME_WARNING_BYTES]);
void bare_time_log(Log *log, Str name, Str value);
void bare_time_log_file(Log *log, Budget *budget, Str text, ConfQuotes quotes); /* for each of its lines */

#endif
