/*
 * cli/stream.h: the shell's connection to a server as bytes: connecting, TLS, waiting.
 */
#ifndef RDB_CLI_STREAM_H
#define RDB_CLI_STREAM_H

#include "cli/shell.h"
#include "tls/tls.h"

enum { STREAM_WAIT_MS = 10000 };

typedef struct Stream {
    int fd;      /* -1 = closed */
    Tls *tls;    /* NULL: in clear */
    int wait_ms; /* how long the server may keep us waiting at a time; -1: for ever */
} Stream;

/*
 * Connects; with `encrypted` it asks the server for TLS. A server that has none is an error from SSL_REQUIRE on; below, the stream is in clear.
 * Until it stands the server must answer within STREAM_WAIT_MS, then it has all the time it wants.
 * *out_refused: it was reached and came to nothing: the other way may work.
 */
STATUS stream_open(const WireTarget *target, bool encrypted, Budget *budget, Error *err, bool *out_refused,
                   Stream *out_stream);
void stream_close(Stream *s);
STATUS stream_send(Stream *s, const char *p, size_t bytes, Error *err);             /* all of it */
STATUS stream_read(Stream *s, char *p, size_t room, Error *err, size_t *out_bytes); /* waits for some */

#endif
