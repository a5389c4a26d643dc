/*
 * settings/pending.h: pg_settings.pending_restart, for code without a session.
 */
#ifndef RDB_SETTINGS_PENDING_H
#define RDB_SETTINGS_PENDING_H

#include "settings/settings.h"

/* Returns whether the last reload found a new value for the parameter that takes effect only after a restart. */
bool server_setting_is_pending(ServerSettings *s, SettingId id);

#endif
