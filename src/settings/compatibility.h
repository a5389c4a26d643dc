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
/* Returns whether the session's compatibility_level is at least the level that introduced `behavior`. */
bool setting_has_behavior(const struct SessionSettings *s, Behavior behavior);
/* Returns whether `level`, a value of the setting as text, includes `behavior`. An unknown or empty one includes
 * all. */
bool level_has_behavior(Str level, Behavior behavior);
/* Returns whether `level`, the setting's number as in SettingValue, includes `behavior`. */
bool level_number_has_behavior(int64_t level, Behavior behavior);
/* Returns the behavior with this name, or BEHAVIOR_COUNT if there is none. */
Behavior behavior_named(const char *name);

#endif
