/*
 * cli/replay/proxy.h: one connection of `rustdb record`: relaying it (proxy.c), and cutting it into requests (capture.c).
 */
#ifndef RDB_CLI_REPLAY_PROXY_H
#define RDB_CLI_REPLAY_PROXY_H

#include "cli/replay/recording.h"

/* It does not change while connections use it. */
typedef struct Proxy {
    Budget *budget;
    ClientTarget server;
    TlsContext *tls; /* towards clients; NULL = none */
    Recorder *recorder;
    uint16_t port;
} Proxy;

/* Serves a client until either side hangs up, and closes `fd`. */
void proxy_serve(const Proxy *proxy, int fd, uint16_t client_port, uint64_t session);

typedef enum Sender { SENT_BY_CLIENT, SENT_BY_SERVER, SENDERS } Sender;
typedef struct WireCapture WireCapture;

/* To be called after AuthenticationOk, so it never sees a login. NULL, which the others take: nothing is recorded. */
WireCapture *wire_capture_begin(const Proxy *proxy, uint64_t session, Str startup_pairs);
/* To be called before the bytes are passed on, so that a cause is recorded before its effect. */
void wire_capture_take(WireCapture *c, Sender sender, Str bytes);
void wire_capture_end(WireCapture *c);

#endif
