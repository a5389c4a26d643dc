/*
 * settings/refused.h: the check of a value for the whole server, and what becomes of a line of a file that fails it.
 *
 * Most such lines fail the whole file. But earlier releases accepted some values that are refused today, and their
 * directories must still open. The loader passes over such a line: at a start the parameter takes its safe value, and
 * at a reload it keeps the value that it has. Whether the server may start with that line is decided by the engine
 * (session/engine/conf_check.h), which knows who has written it.
 */
#ifndef RDB_SETTINGS_REFUSED_H
#define RDB_SETTINGS_REFUSED_H

#include "settings/settings.h"

enum { SETTING_CANONICAL_BYTES = 256 };

/* The part of the check that needs an engine, such as its time zones. It may replace *io_text by a text in `room`. */
typedef Status SettingCanonicalizer(void *arg, SettingId id, Str *io_text, char room[SETTING_CANONICAL_BYTES],
                                    Error *err);
/* Has `fn` called for each value of the files and of the command line. Call it before any is set (settings.c). */
void server_settings_set_canonicalizer(ServerSettings *s, SettingCanonicalizer *fn, void *arg);

/*
 * Reads `text` as a value of the server, with all checks (settings.c). A string in *out_value points into `text`, static
 * memory or `canonical`, which has the parameter's value so far.
 */
STATUS server_setting_read(ServerSettings *s, SettingId id, Str text, SettingSource source, StrBuf *canonical,
                           Error *err, SettingValue *out_value);

/* Returns whether neither a file nor ALTER SYSTEM can set the parameter: it belongs to a session, or names the files. */
bool setting_has_no_place_in_file(SettingId id);
/* Fails with 55P02 unless `source` can set the parameter. */
STATUS setting_check_source(SettingId id, SettingSource source, Error *err);
/* Fails with 22023 for a period that is usually meant in days, and is a small number without a unit. */
STATUS setting_check_unit(SettingId id, Str text, Error *err);

/* Returns whether an earlier release may have accepted a value of the parameter that fails with `refusal` today. */
bool setting_was_lenient(SettingId id, Status refusal);
/* Returns what takes the place of such a value, or NULL if its line is only passed over. */
const char *setting_safe_value(SettingId id);

#endif
