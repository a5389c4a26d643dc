/*
 * cli/stop.h: stopping a server within shutdown_timeout. Private.
 */
#ifndef RDB_CLI_STOP_H
#define RDB_CLI_STOP_H

#include "net/server.h"

/*
 * Records that the engine has failed, and wakes the thread that waits for signals. It serves EngineOptions.failed of a
 * single server, and any thread may call it.
 */
void stop_note_failure(void);
/* Returns whether stop_note_failure has been called. */
bool stop_has_noted_failure(void);

/*
 * Ends the connections, frees the server and closes the engine. When the time is over, or soon after another SIGTERM or
 * SIGINT, it ends the process instead, and the next start recovers. After a failure of the engine, also one during the
 * stop, no connection gets another reply, the time is at most five seconds, and that exit has status 1. Returns whether
 * the engine has failed, with the reason in `err`.
 */
STATUS stop_server(Engine *engine, Server *server, Log *log, Error *err);
/* Calls `stop_node`, and likewise ends the process if that does not return in time. */
void stop_within(Log *log, int64_t timeout_us, void (*stop_node)(void *arg), void *arg);

#endif
