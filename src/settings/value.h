/*
 * settings/value.h: values of parameters from text and back. Private to settings*.c.
 */
#ifndef RDB_SESSION_SETTINGS_INT_H
#define RDB_SESSION_SETTINGS_INT_H

#include "settings/settings.h"

/* Bytes that hold any value but a string as text. */
enum { SETTING_TEXT_BYTES = 64 };

/*
 * Reads a value with its unit and limits. A STRING's result points into `text`, or to static memory, or to `canonical`, which some checks fill with the
 * form that is kept (DateStyle). 22023 with PostgreSQL's texts.
 */
STATUS setting_read(const SettingDef *d, Str text, StrBuf *canonical, Error *err, SettingValue *out);
/* Reads true, yes, on, 1, their opposites and their unambiguous prefixes. False: the text is none of them. */
bool setting_read_bool(Str text, bool *out);
/* Appends the value; `units` as SHOW does ("4MB"), without as pg_settings does. */
void setting_write(const SettingDef *d, const SettingValue *v, bool units, StrBuf *out);
/* The subscript of a name, whatever its case; SETTING_COUNT = there is none. */
SettingId setting_find(Str name);

/* 22023 "invalid value for parameter ..." */
Status setting_invalid(const SettingDef *d, Str text, Error *err);
/* Checks of single STRING parameters (settings_check.c); *io_text becomes what is kept. */
STATUS setting_check(const SettingDef *d, Str *io_text, StrBuf *canonical, Error *err);
/*
 * A TimeZone that is a number means hours east of UTC, which is the opposite of POSIX's sign. Returns the name of that
 * zone, written into `room`: "3" gives "<+03>-03". Any other text is returned as it is.
 */
Str setting_zone_name(Str text, char room[SETTING_TEXT_BYTES]);
/* 0A000 for a value that means what the server cannot do. The second is the part that limited.def lists. */
STATUS setting_supported(const SettingDef *d, Str text, const SettingValue *value, Error *err);
STATUS setting_within_limits(const SettingDef *d, Str text, const SettingValue *value, Error *err);
/* What limited.def accepts, as a list with commas. NULL: every value. */
const char *setting_accepted_values(SettingId id);
/* Takes the next item off a list with commas, without blanks and double quotes around it. */
Str setting_list_next(Str *io_list);
/* Is the item in a list with commas, in any case? */
bool setting_list_has(Str list, Str item);

#endif
