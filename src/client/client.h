/*
 * client/client.h: a connection to a server that speaks PostgreSQL's protocol: logging in, and messages.
 *
 * The server is not trusted: lengths are checked, and a field beyond the end of a message reads as empty or 0.
 * A Client belongs to one thread at a time, but for client_cancel.
 */
#ifndef RDB_CLIENT_CLIENT_H
#define RDB_CLIENT_CLIENT_H

#include "base/text/byte_encoding.h"
#include "client/stream.h"

typedef struct Client {
    ClientTarget target;
    Budget *budget;
    Stream stream;
    char state;  /* of the last ReadyForQuery: 'I', 'T', 'E' */
    int version; /* the major number of server_version */
    char date_style[sizeof "Postgres, MDY"], interval_style[sizeof "postgres_verbose"]; /* as last reported */
    char server_encoding[sizeof "SHIFT_JIS_2004"];
    bool has_used_password; /* the server has asked for it */

    /* If the caller sets it, query.h converts statements to it, and the rows of client_query from it. */
    const ByteEncoding *query_encoding;

    /* Private. */
    char is_standby, is_read_only; /* as the server has reported: 't', 'f', or 0 */
    bool is_reached;               /* the server has answered the start-up packet */
    bool encrypted;                /* TLS was tried last */
    StrBuf in, out;
    size_t at;      /* bytes of `in` that have been taken */
    uint8_t key[8]; /* pid and secret, as they came */
} Client;

/*
 * Builds the target that a completed ConnInfo describes. Its host is the first of those that are tried. Fails if there
 * is no host.
 */
STATUS client_target(const ConnInfo *info, Error *err, ClientTarget *out_target);
/* Appends the password that was given, or else the one that the passfile has for the target's host, if any. */
STATUS client_password(const ClientTarget *target, StrBuf *out, Error *err);
/* Connects and logs in. The target is copied, but not what it points to; the copy names the host that was chosen. */
STATUS client_open(const ClientTarget *target, Budget *budget, Error *err, Client **out_client);
/* Sends Terminate without waiting, closes the connection, and frees the client, which may be NULL. */
void client_close(Client *c);
/* Asks the server, on a connection of its own, to cancel the running statement. From any thread. */
void client_cancel(const Client *c);

/* Returns the process id of the server's session, as pg_backend_pid() gives it. */
static inline uint32_t client_pid(const Client *c)
{
    return load_be32(c->key);
}

/* Sends one message; type 0 is a start-up packet. */
STATUS client_send(Client *c, char type, const void *body, size_t bytes, Error *err);
/* Sends a Query message, without waiting for the answer. */
STATUS client_send_query(Client *c, Str text, Error *err);
/*
 * Sends whole messages. While the server takes no more it receives the answers, so that a server which waits to send
 * them can go on. The body of the last message that was received becomes invalid.
 */
STATUS client_send_reading(Client *c, Str messages, Error *err);

typedef struct ClientMessage {
    char type;
    Str body; /* valid until the next message is received */
} ClientMessage;
/* Waits for the next message. It notes ParameterStatus and ReadyForQuery, and returns those too. */
STATUS client_receive(Client *c, Error *err, ClientMessage *out_message);
/*
 * Waits for the next message as client_receive does, but returns ST_WOULD_BLOCK if no byte comes for `wait_ms`. A
 * message that has begun to arrive is not lost.
 */
STATUS client_receive_within(Client *c, int wait_ms, Error *err, ClientMessage *out_message);
/* Frees the buffers if long messages have made them large. The body of the last message becomes invalid. */
void client_shrink_buffers(Client *c);

/* ---- fields; each is taken off the front of *io ---- */

/* Takes `n` bytes, or as many as are left. */
static inline Str message_bytes(Str *io, size_t n)
{
    const Str s = {io->p, n < io->len ? n : io->len};
    *io = (Str){io->p + s.len, io->len - s.len};
    return s;
}

/* Takes one byte, or returns 0 if none is left. */
static inline char message_byte(Str *io)
{
    const Str s = message_bytes(io, 1);
    return (char)(s.len == 1 ? s.p[0] : 0);
}

/* Takes a big-endian 16-bit number, or returns 0 if too few bytes are left. */
static inline uint32_t message_u16(Str *io)
{
    const Str s = message_bytes(io, 2);
    return s.len == 2 ? load_be16(s.p) : 0;
}

/* Takes a big-endian 32-bit number, or returns 0 if too few bytes are left. */
static inline uint32_t message_u32(Str *io)
{
    const Str s = message_bytes(io, 4);
    return s.len == 4 ? load_be32(s.p) : 0;
}

/* Takes a big-endian 64-bit number, or returns 0 if too few bytes are left. */
static inline uint64_t message_u64(Str *io)
{
    const Str s = message_bytes(io, 8);
    return s.len == 8 ? load_be64(s.p) : 0;
}

/* Takes a zero-terminated string, and returns it without its zero byte. */
Str message_string(Str *io);
/* Appends a big-endian 32-bit number. */
void message_put_u32(StrBuf *b, uint32_t v);

enum { SEVERITY_BYTES = 16 };
/* Replaces *out by an ErrorResponse or NoticeResponse. Its status is ST_INTERNAL, and its SQLSTATE the server's. */
void message_problem(Str body, Error *out, char severity[SEVERITY_BYTES]);

#endif
