/*
 * grpc/frame.h: what gRPC adds to the bytes of HTTP/2: messages with a prefix, and the header grpc-timeout. No I/O.
 *
 *     offset  size  content
 *     0       1     1 if the message is compressed, else 0
 *     1       4     its length, big-endian
 *     5             the message
 */
#ifndef RDB_GRPC_FRAME_H
#define RDB_GRPC_FRAME_H

#include "base/ctx.h"
#include "base/str.h"

enum { FRAME_PREFIX_BYTES = 5 };

typedef struct FrameReader {
    Str input;      /* the caller sets it when it is empty; it stays valid until it is empty again */
    StrBuf partial; /* a frame that spans inputs */
    bool is_given;  /* `partial` is the message that was given last */
} FrameReader;

/* Initializes a reader without input. */
void frame_reader_init(FrameReader *r, Budget *budget);
/* Frees the reader's buffer. */
void frame_reader_done(FrameReader *r);
/*
 * Returns the next message, valid until the next call or input, or ST_WOULD_BLOCK when the input is used up. Fails as
 * soon as it sees the prefix: with 54000 above `max_bytes`, and with 0A000 for a compressed message.
 */
STATUS frame_read(Ctx *cx, FrameReader *r, size_t max_bytes, Str *out_message);
/* Returns whether the reader holds an incomplete frame. */
static inline bool frame_is_open(const FrameReader *r)
{
    return r->partial.len > 0 && !r->is_given;
}

/* Writes the prefix of an uncompressed message of `message_bytes`. */
void frame_store_prefix(char out_prefix[FRAME_PREFIX_BYTES], size_t message_bytes);

/* Parses the value of grpc-timeout into microseconds, rounded up. Returns false if it is malformed. */
bool frame_parse_timeout(Str text, int64_t *out_us);

#endif
