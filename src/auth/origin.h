/*
 * auth/origin.h: how the client of a session has come in.
 */
#ifndef RDB_AUTH_ORIGIN_H
#define RDB_AUTH_ORIGIN_H

#include <stdint.h>

typedef enum ClientProtocol {
    CLIENT_LIBRARY, /* a caller in this process */
    CLIENT_POSTGRES,
    CLIENT_HTTP,
    CLIENT_WEBSOCKET,
    CLIENT_GRPC,
    CLIENT_PROTOCOLS
} ClientProtocol;

/* Returns the protocol's name in the setting `protocols`, in host rules and in the audit log. */
static inline const char *client_protocol_name(ClientProtocol protocol)
{
    static const char *const names[CLIENT_PROTOCOLS] = {"library", "postgres", "http", "websocket", "grpc"};
    return names[protocol];
}

/* The start-up parameter `replication`: false, true or `database`. */
typedef enum ReplicationMode { REPLICATION_NONE, REPLICATION_PHYSICAL, REPLICATION_LOGICAL } ReplicationMode;

/* What the client has shown, unless that is a token. */
typedef enum LoginMethod {
    LOGIN_UNPROVED,
    LOGIN_SCRAM,
    LOGIN_PASSWORD, /* in clear */
    LOGIN_CERTIFICATE,
    LOGIN_INTERNAL, /* the session is the engine's own, and may work for a client of another node or group */
} LoginMethod;

enum { TOKEN_ID_BYTES = 16 };

/* It has no padding, and unused bytes are zero: two origins compare as memory. */
typedef struct SessionOrigin {
    uint8_t protocol; /* ClientProtocol */
    bool by_trust;    /* the client has proved nothing, or has shown a token that was obtained so */
    bool by_token;
    uint8_t replication; /* ReplicationMode */
    uint8_t token[TOKEN_ID_BYTES];
    uint8_t method; /* LoginMethod */
} SessionOrigin;

#endif
