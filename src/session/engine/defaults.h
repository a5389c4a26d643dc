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

/* In a transaction, at the login and whenever the session's generation has changed (session/invalidation.h). */
STATUS session_read_defaults(Session *s);
/*
 * For code without a session. Replaces *io_value by the directory's default of a Boolean, an enum, or an integer in
 * bytes or microseconds.
 */
STATUS engine_read_default(Ctx *cx, Engine *e, SettingId id, int64_t *io_value);

#endif
