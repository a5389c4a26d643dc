/*
 * settings/changes.h: which kind of a session's settings has changed.
 */
#ifndef RDB_SETTINGS_CHANGES_H
#define RDB_SETTINGS_CHANGES_H

#include "settings/settings.h"

/* Returns whether any setting other than a custom two-part name has changed since settings_serial returned `serial`. */
bool settings_builtin_changed_since(const SessionSettings *s, uint64_t serial);

#endif
