/*
 * session/engine/defaults.h: applies the defaults that the data directory stores (catalog/upgrade/defaults.h).
 *
 * Each session reads them through its own view of the catalog. So they follow its transaction, and a follower's replay.
 * server_setting does not know them.
 */
#ifndef RDB_SESSION_ENGINE_DEFAULTS_H
#define RDB_SESSION_ENGINE_DEFAULTS_H

#include "session/session.h"
#include "settings/settings.h"

/*
 * Reads the directory's stored defaults into the session's settings. Call it in a transaction, at login and whenever
 * the session's generation has changed (session/invalidation.h).
 */
STATUS session_read_defaults(Session *s);

/*
 * Replaces *io_value by the directory's stored default of the setting, if there is one. It is for code without a
 * session. The setting must be a Boolean, an enum, or an integer, which is given in bytes or microseconds.
 */
STATUS engine_read_default(Ctx *cx, Engine *e, SettingId id, int64_t *io_value);

#endif
