/*
 * http/subscribe/message.h: the messages of a WebSocket (RFC 6455) that is an upgraded exchange.
 *
 * The client sends at most one message that counts, with its credentials. After it, the server only answers pings and
 * the client's close frame.
 */
#ifndef RDB_HTTP_SUBSCRIBE_MESSAGE_H
#define RDB_HTTP_SUBSCRIBE_MESSAGE_H

#include "http/exchange.h"

/* All zero at first. */
typedef struct MessageReader {
    HttpExchange *x;
    struct wslay_event_context *frames; /* NULL until the handshake is accepted */
    Str input;                          /* that wslay has not taken */
    bool has_message;
    Str first; /* the first message, in the exchange's arena; p is NULL if it is binary or there was no memory */
} MessageReader;

/* Makes the answer the acceptance of the handshake. 08P01 for a malformed key. */
STATUS message_accept(MessageReader *r, HttpExchange *x);
/* Frees the reader's resources, if the handshake was accepted. */
void message_reader_done(MessageReader *r);
/*
 * Takes what the client has sent, and appends the replies to http_out. It takes nothing while that is full. ST_END: the
 * WebSocket is closed, and the close frame is in http_out.
 */
STATUS message_listen(MessageReader *r);

/* Appends one frame of a text message. */
void message_put_text(Str part, bool is_first, bool is_last, StrBuf *out);
/* Appends a close frame. The reason is cut to the 123 bytes that fit. */
void message_put_close(unsigned code, Str reason, StrBuf *out);

#endif
