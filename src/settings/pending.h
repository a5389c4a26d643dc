/*
 * settings/pending.h: pg_settings.pending_restart, for code without a session.
 */
#ifndef RDB_SETTINGS_PENDING_H
#define RDB_SETTINGS_PENDING_H

#include "settings/settings.h"

/* Has the last reload found another value, which needs a restart? */
bool server_setting_is_pending(ServerSettings *s, SettingId id);

#endif
