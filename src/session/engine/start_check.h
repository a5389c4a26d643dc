/*
 * session/engine/start_check.h: ALTER SYSTEM asks the server whether it would start with a changed port, address or TLS.
 *
 * An administrator cannot edit rustdb.auto.conf, so a value that stops the next start would lock it out for good.
 */
#ifndef RDB_SESSION_ENGINE_START_CHECK_H
#define RDB_SESSION_ENGINE_START_CHECK_H

#include "session/engine/engine.h"
#include "settings/settings.h"

typedef struct StartCheck {
    Status (*sockets)(void *server, ServerSettings *next, Error *err);
    Status (*tls)(void *server, ServerSettings *next, Error *err);
    void *server;
} StartCheck;

/* The engine keeps the pointer until it is given NULL. */
void engine_set_start_check(Engine *e, const StartCheck *check);
/*
 * Fails if parameter `id` concerns sockets or TLS, and the server would not start with this text of rustdb.auto.conf, be it as it
 * was started or without that parameter on its command line. The caller holds Engine.reload_mutex.
 */
STATUS engine_check_start_locked(Engine *e, SettingId id, Str auto_conf, Budget *budget, Error *err);

#endif
