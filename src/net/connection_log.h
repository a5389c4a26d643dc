/*
 * net/connection_log.h: messages about a connection that has no session yet, for PostgreSQL's log formats.
 *
 * Log analyzers join the messages of a connection by its pid. So a connection gets its pid with its first message, and
 * its session takes that pid over.
 */
#ifndef RDB_NET_CONNECTION_LOG_H
#define RDB_NET_CONNECTION_LOG_H

#include "net/protocol.h"

/* Returns a pid for the connection's session: the one that the log knows it by, or else a new one. */
int32_t connection_take_pid(Connection *c);

/* Logs "connection received". */
void connection_log_received(Connection *c);

/* Logs why a login of `user` from `peer` has failed, as FATAL. */
void connection_log_refused(Connection *c, const NetAddr *peer, const char *user, const char *database,
                            const Error *refusal);

#endif
