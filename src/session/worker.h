/*
 * session/worker.h: opens sessions for the engine's background workers.
 *
 * ALTER SYSTEM, ALTER DATABASE and ALTER ROLE must not stop a worker, so its session overrides timeouts, the defaults
 * of transactions and the role. It keeps the settings that give users' code its meaning, such as search_path and
 * TimeZone; a worker that reads or writes text of its own overrides those too. code_privileges is always `author`.
 */
#ifndef RDB_SESSION_WORKER_H
#define RDB_SESSION_WORKER_H

#include "session/session.h"

/*
 * Opens an internal session in `database`, or in own->database if that is set. `own` has the worker's application_name,
 * and settings that take precedence over the common ones. Its user defaults to the first superuser, its pid to a new
 * one. Fails with 3D000 if the database is gone or takes no connections, and with 55006 if it loses its name meanwhile.
 */
STATUS session_open_worker(Engine *e, Oid database, const SessionOptions *own, Error *err, Session **out_session);

/* Lets the database's stored settings outrank those of the worker's role. Needs a transaction, and the same `own`. */
STATUS session_worker_prefer_database(Session *s, const SessionOptions *own);

/* In an initializer of SessionOptions: name, value, name, value ... */
#define WORKER_SETTINGS(...)                                                                                           \
    .settings = (const char *const[]){__VA_ARGS__},                                                                    \
    .n_settings = sizeof((const char *[]){__VA_ARGS__}) / (2 * sizeof(char *))
/*
 * Waits until the WAL is durable up to `gate`. Unlike wal_wait it can be interrupted, so that a node without a majority
 * can stop.
 */
STATUS engine_await_log(Ctx *cx, Engine *e, Lsn gate);

#endif
