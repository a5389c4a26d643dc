/*
 * session/engine/start_check.h: ALTER SYSTEM asks the server whether it would start with a changed port, address or
 * TLS.
 *
 * An administrator cannot edit rustdb.auto.conf, so a value that stops the next start would lock it out for good.
 */
#ifndef RDB_SESSION_ENGINE_START_CHECK_H
#define RDB_SESSION_ENGINE_START_CHECK_H

#include "session/engine/engine.h"
#include "settings/settings.h"

/* The server's callbacks that test whether it could open its sockets, and set up TLS, with the settings `next`. */
typedef struct StartCheck {
    Status (*sockets)(void *server, ServerSettings *next, Error *err);
    Status (*tls)(void *server, ServerSettings *next, Error *err);
    void *server;
} StartCheck;

/* Installs the server's callbacks, or removes them if `check` is NULL. The engine keeps the pointer. */
void engine_set_start_check(Engine *e, const StartCheck *check);

/*
 * Checks that the server would start with `auto_conf` as the text of rustdb.auto.conf, if parameter `id` concerns
 * sockets or TLS. It tries both the present command line and one without that parameter. The caller holds
 * Engine.reload_mutex.
 */
STATUS engine_check_start_locked(Engine *e, SettingId id, Str auto_conf, Budget *budget, Error *err);

#endif
