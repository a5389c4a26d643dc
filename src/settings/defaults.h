/*
 * settings/defaults.h: values that a session takes from its data directory. No rollback undoes these calls.
 */
#ifndef RDB_SETTINGS_DEFAULTS_H
#define RDB_SETTINGS_DEFAULTS_H

#include "settings/settings.h"

/* Replaces the program's default, so every other source stands above it. 22023 for an invalid value. */
STATUS setting_put_default(SessionSettings *s, SettingId id, Str value, Error *err);

#endif
