/*
 * peer/frame.h: the frames on a link. README.md has their layout.
 *
 *     client: HELLO -->      <-- WELCOME or ERROR      then DATA both ways; PING between messages; a service may end with ERROR
 */
#ifndef RDB_PEER_FRAME_H
#define RDB_PEER_FRAME_H

#include "peer/peer.h"

enum {
    FRAME_HEADER_BYTES = 8,
    FRAME_SMALL_BYTES_MAX = 16 * 1024, /* of a hello, an error, and all that an outsider sends */
    PEER_PROTOCOL = 1,
    PEER_PROTOCOL_OLDEST = 1,
};

typedef enum FrameType { FRAME_HELLO = 1, FRAME_WELCOME, FRAME_ERROR, FRAME_DATA, FRAME_PING } FrameType;

typedef struct FrameHeader {
    uint32_t len; /* of the payload */
    uint8_t type;
    uint8_t kind; /* of a message */
    uint16_t reserved;
} FrameHeader;
STATIC_ASSERT(sizeof(FrameHeader) == FRAME_HEADER_BYTES, "wire format");

/* Returns the total length of the parts. */
size_t frame_payload_bytes(const Str *parts, unsigned part_count);
/* Appends a whole frame, or nothing if memory is short. */
MUST_CHECK bool frame_append(StrBuf *out, FrameType type, uint8_t kind, const Str *parts, unsigned part_count);
/*
 * Decodes a frame header. Fails with 08P01 if the payload is longer than `len_max`. The caller must skip unknown types.
 */
STATUS frame_header_read(const char *bytes, size_t len_max, Error *err, FrameHeader *out_header);

typedef struct Terms {
    unsigned count;
    PeerTerm at[PEER_TERMS_MAX + 1];
} Terms;
/* Sets `terms` to the version of this protocol, followed by the `count` given terms. */
void terms_init(Terms *terms, const PeerTerm *given, unsigned count);
/* Fails with 08004 and names the first term on which the two disagree. */
STATUS terms_agree(const Terms *own, const Terms *other, Error *err);

/* Which of the Peers that share a port a connection is for. All zero: the owner of the port. */
typedef struct Route {
    uint32_t tenant;
    NodeId from, to; /* ids among the tenants; from 0 = the caller is no tenant, to 0 = any id */
} Route;

typedef struct Hello {
    char service[PEER_SERVICE_BYTES]; /* "" for messages */
    char address[PEER_ADDRESS_BYTES]; /* "" for a visitor */
    Terms terms;
    Route route;
} Hello;
/* Appends the payload of a HELLO frame. */
void hello_write(const char *service, const char *address, const Terms *terms, Route route, StrBuf *out);
/* Decodes the payload of a HELLO frame. Fails with 08P01 if it is malformed. */
STATUS hello_read(Str payload, Error *err, Hello *out_hello);

/*
 * Appends the payload of an ERROR frame. `is_removal` tells the other side that it is refused because it was removed.
 */
void failure_write(const Error *failure, bool is_removal, StrBuf *out);
/* Records the failure in `err` and returns its status; 08P01 if the payload is none. */
Status failure_read(Str payload, Error *err, bool *out_is_removal);

#endif
