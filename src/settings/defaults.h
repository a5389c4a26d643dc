/*
 * settings/defaults.h: values that a session takes from its data directory. No rollback undoes these calls.
 */
#ifndef RDB_SETTINGS_DEFAULTS_H
#define RDB_SETTINGS_DEFAULTS_H

#include "settings/settings.h"

/* Replaces the program's default, so every other source stands above it. 22023 for an invalid value. */
STATUS setting_put_default(SessionSettings *s, SettingId id, Str value, Error *err);
/* Chooses what `auto` means for an enum parameter whose first value is auto: the session then reads it as value number
 * `word`, whichever source has set it. */
STATUS setting_resolve_auto(SessionSettings *s, SettingId id, int64_t word, Error *err);

#endif
