/*
 * net/connection_log.c: see connection_log.h.
 */
#include "net/connection_log.h"

#include <stdio.h>

#include "base/observe/log_record.h"
#include "net/server_int.h"

int32_t connection_take_pid(Connection *c)
{
    const int32_t logged = c->logged_pid;
    c->logged_pid = 0;
    return logged != 0 ? logged : engine_new_pid(c->server->engine);
}

/* Logs the record as one of the connection. Its source names the user and the database, if they are known. */
static void log_as_connection(Connection *c, const NetAddr *peer, LogSource source, LogRecord record)
{
    char host[SOCKET_ADDR_TEXT_BYTES] = "";
    if (peer->family != NET_UNIX) {
        net_addr_text(peer, host);
    }
    const LogClient client = {.host = host,
                              .port = peer->port,
                              .command = source.user != NULL ? "authentication" : "",
                              .backend_type = source.user != NULL ? "client backend" : "not initialized",
                              .start_us = os_wall_us() - (os_monotonic_us() - c->since_us),
                              .line_number = c->logged_pid != 0 ? 2 : 1};
    source.pid = c->logged_pid = connection_take_pid(c);
    record.source = &source;
    record.client = &client;
    log_write(c->server->log, &record);
}

void connection_log_received(Connection *c)
{
    char host[SOCKET_ADDR_TEXT_BYTES], message[SOCKET_ADDR_TEXT_BYTES + 64] = "connection received: host=[local]";
    if (c->peer.family != NET_UNIX) {
        net_addr_text(&c->peer, host);
        (void)snprintf(message, sizeof message, "connection received: host=%s port=%u", host, c->peer.port);
    }
    log_as_connection(c, &c->peer, (LogSource){0}, (LogRecord){.level = LOG_ASKED, .message = message});
}

void connection_log_refused(Connection *c, const NetAddr *peer, const char *user, const char *database,
                            const Error *refusal)
{
    log_as_connection(c, peer, (LogSource){.user = user, .database = database},
                      log_record_of_error(LOG_FATAL, refusal));
}
