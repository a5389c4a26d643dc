/*
 * cli/stop.h: stopping a server within shutdown_timeout. Private.
 */
#ifndef RDB_CLI_STOP_H
#define RDB_CLI_STOP_H

#include "net/server.h"

/*
 * Ends the connections, frees the server and closes the engine. When the time is over, or soon after another SIGTERM or SIGINT, it
 * ends the process instead, with status 0, and the next start recovers. Returns the engine's state before it was closed; `err` has
 * the reason if it had failed.
 */
STATUS stop_server(Engine *engine, Server *server, Log *log, Error *err);
/* Calls `stop_node`, and likewise ends the process if that does not return in time. */
void stop_within(Log *log, int64_t timeout_us, void (*stop_node)(void *arg), void *arg);

#endif
