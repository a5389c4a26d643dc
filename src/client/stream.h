/*
 * client/stream.h: a connection to a server as bytes: connecting, TLS, waiting.
 */
#ifndef RDB_CLIENT_STREAM_H
#define RDB_CLIENT_STREAM_H

#include "base/ctx.h"
#include "client/conninfo.h"
#include "tls/tls.h"

typedef struct ClientTarget {
    const char *host; /* a name or address, or a directory with a Unix socket */
    uint16_t port;
    bool tries_all; /* any host of `info` will do */
    char address[SOCKET_ADDR_TEXT_BYTES]; /* set by client_open; "" = `host` is resolved */
    const char *user, *database;
    const char *(*ask_password)(void); /* called when the server wants one and `info` has none; may be NULL */
    const ConnInfo *info;              /* everything else; outlives the connection */
    const char *encoding;              /* client_encoding; NULL = UTF8, "" = the server's default */
    const char *replication;           /* "true" (physical), "database" (logical); NULL = an ordinary connection */
    Ctx *cx;                           /* its interrupts end every wait but that for the resolver; may be NULL */
    WaitEvent wait_event;              /* what `cx` shows meanwhile */
    void (*report)(void *arg, Str name, Str value); /* a setting that the server tells of; may be NULL */
    void (*notice)(void *arg, Str body); /* a NoticeResponse; may be NULL */
    void *report_arg; /* of both */
} ClientTarget;

/* Where the socket connects to. */
static inline const char *target_address(const ClientTarget *t)
{
    return t->address[0] != '\0' ? t->address : t->host;
}

typedef struct Stream {
    int fd;      /* -1 = closed */
    Tls *tls;    /* NULL: in clear */
    int wait_ms; /* how long the server may keep us waiting at a time; -1: for ever */
    Ctx *cx;     /* ClientTarget.cx */
    WaitEvent wait_event;
} Stream;

/*
 * Connects; with `encrypted` it asks the server for TLS. A server that has none is an error from SSL_REQUIRE on; below, the stream is in clear.
 * Until it stands the server must answer within connect_timeout, then it has all the time it wants.
 * *out_refused: it was reached and came to nothing: the other way may work.
 */
STATUS stream_open(const ClientTarget *target, bool encrypted, Budget *budget, Error *err, bool *out_refused,
                   Stream *out_stream);
void stream_close(Stream *s);
STATUS stream_send(Stream *s, const char *p, size_t bytes, Error *err);             /* all of it */
STATUS stream_read(Stream *s, char *p, size_t room, Error *err, size_t *out_bytes); /* waits for some */
/* The same, but ST_WOULD_BLOCK if nothing comes within wait_ms. */
STATUS stream_read_within(Stream *s, char *p, size_t room, int wait_ms, Error *err, size_t *out_bytes);
/* Waits a few milliseconds at most for room to send. It fails only for an interrupt. */
STATUS stream_await_room(const Stream *s, Error *err);
/* These two never wait: ST_WOULD_BLOCK, or ST_END if the other side has hung up. What is sent is taken off *io_bytes. */
STATUS stream_try_send(Stream *s, Str *io_bytes, Error *err);
STATUS stream_try_read(Stream *s, char *p, size_t room, Error *err, size_t *out_bytes);

#endif
