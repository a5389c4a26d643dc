/*
 * pgwire/waiting_http.h: the waiting room's answers to HTTP/1.1: 200 for /health unless the engine has failed, and 503 for all else.
 *
 * It looks only at the start of the request line and for the end of the head, since nothing is served. An EventSource
 * that reconnects would give up for good on 503, so a request with Last-Event-ID gets the error as an event.
 */
#ifndef RDB_PGWIRE_WAITING_HTTP_H
#define RDB_PGWIRE_WAITING_HTTP_H

#include "base/str.h"

/* All zero at first, but for `has_failed`. */
typedef struct WaitingRequest {
    bool has_failed; /* the engine */
    char start[16];
    uint8_t start_len;
    uint8_t column;    /* in the line, while that matches the name Last-Event-ID; above its length: it does not */
    bool resumes;      /* the head has that field */
    uint8_t line_ends; /* in a row, of the last bytes */
} WaitingRequest;

/* Scans the next bytes of a request. Returns the response, a static text, if the headers end within them, and otherwise
 * an empty string. */
Str waiting_request_feed(WaitingRequest *r, Str bytes);
/* Returns whether the first bytes of a connection are a request for /health, /ready or /metrics. */
bool waiting_request_is_probe(Str start);

#endif
