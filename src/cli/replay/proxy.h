/*
 * cli/replay/proxy.h: serves one client connection of `rustdb record`. proxy.c relays its bytes to the server, and
 * capture.c splits them into requests for the recording.
 */
#ifndef RDB_CLI_REPLAY_PROXY_H
#define RDB_CLI_REPLAY_PROXY_H

#include "cli/replay/recording.h"

/* The configuration of the proxy. It does not change while connections use it. */
typedef struct Proxy {
    Budget *budget;
    ClientTarget server;
    TlsContext *tls; /* for connections from clients; NULL = no TLS */
    Recorder *recorder;
    uint16_t port;
} Proxy;

/*
 * Relays between the client on `fd` and the server until either side hangs up, and then closes `fd`. The client's
 * requests are recorded under the number `session`.
 */
void proxy_serve(const Proxy *proxy, int fd, uint64_t session);

typedef enum Sender { SENT_BY_CLIENT, SENT_BY_SERVER, SENDERS } Sender;
typedef struct WireCapture WireCapture;

/*
 * Starts recording a session, and records its start-up parameters. Call it after AuthenticationOk, so that no
 * credentials are recorded. Returns NULL for a replication connection or without memory; the two functions below then
 * do nothing.
 */
WireCapture *wire_capture_begin(const Proxy *proxy, uint64_t session, Str startup_pairs);

/*
 * Parses bytes that the client or the server has sent, and records each request that they complete. Call it before the
 * bytes are forwarded, so that a cause is recorded before its effect.
 */
void wire_capture_take(WireCapture *c, Sender sender, Str bytes);

/* Records the end of the session, and frees `c`. */
void wire_capture_end(WireCapture *c);

#endif
