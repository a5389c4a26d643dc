/*
 * settings/compatibility.h: what compatibility_level chooses, where programs of two releases need opposite defaults.
 */
#ifndef RDB_SETTINGS_COMPATIBILITY_H
#define RDB_SETTINGS_COMPATIBILITY_H

#include "base/str.h"

typedef enum Behavior {
#define BEHAVIOR(name, ...) BEHAVIOR_##name,
#include "settings/compatibility.def"
#undef BEHAVIOR
    BEHAVIOR_COUNT
} Behavior;

/* For clients: an SQL expression for the level. It is NULL in a server that lacks the setting. */
#define COMPATIBILITY_LEVEL_SQL "pg_catalog.current_setting('compatibility_level', true)"

struct SessionSettings;
bool setting_has_behavior(const struct SessionSettings *s, Behavior behavior);
/* `level` is a value of the setting. An unknown or empty one has all behaviors. */
bool level_has_behavior(Str level, Behavior behavior);
bool level_number_has_behavior(int64_t level, Behavior behavior); /* `level` as in SettingValue */
Behavior behavior_named(const char *name);                        /* BEHAVIOR_COUNT: there is none */

#endif
