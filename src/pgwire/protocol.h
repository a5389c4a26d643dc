/*
 * pgwire/protocol.h: what the program needs to serve PostgreSQL's protocol.
 */
#ifndef RDB_PGWIRE_PROTOCOL_H
#define RDB_PGWIRE_PROTOCOL_H

#include "net/server.h"

/* For ServerOptions.protocols. It accepts any first bytes, so it stands last in the list. */
extern const Protocol PGWIRE_PROTOCOL;

typedef struct WaitingRoom WaitingRoom;

/*
 * Listens while the engine opens, which can take long, and answers clients with 57P03. Only the addresses or listeners, the
 * settings, holds_clients and reports_failure of the options count. Fails with ST_OBJECT_IN_USE if another process has the port.
 */
STATUS waiting_open(const ServerOptions *options, Error *err, WaitingRoom **out_room);
/* Starts listening like waiting_open, but holds clients only while `expects_server(options->arg)` is true, which the
 * listener's thread keeps polling. */
STATUS waiting_open_with(const ServerOptions *options, bool (*expects_server)(void *arg), Error *err,
                         WaitingRoom **out_room);
/* Stops answering and hands over the sockets, which go on listening (ServerOptions.listeners). */
void waiting_take_listeners(WaitingRoom *w, Listeners *out);
/* Stops answering, frees `w`, which may be NULL, and closes the listening sockets unless they were taken. */
void waiting_close(WaitingRoom *w);

#endif
