/*
 * grpc/protobuf.h: Protocol Buffers: protobuf-c made safe for a client's bytes, and the wire format for messages that
 * are too large or too frequent to be built as structs.
 */
#ifndef RDB_GRPC_PROTOBUF_H
#define RDB_GRPC_PROTOBUF_H

#include <protobuf-c/protobuf-c.h>

#include "base/ctx.h"
#include "base/str.h"

/* ---- reading ---- */

/*
 * Decodes `bytes` into a struct of this type in `arena`, and stores its address in *out_message. Strings are UTF-8
 * without zero bytes (else 22021). Fails with 08P01 for a malformed message, 54001 for one nested more than 32 deep,
 * and 54000 for one with so many fields that its struct would be 32 MiB larger than twice the message.
 */
STATUS protobuf_unpack(Ctx *cx, Arena *arena, const ProtobufCMessageDescriptor *type, Str bytes, void *out_message);

typedef struct ProtobufField {
    uint32_t number;
    Str bytes; /* of a length-delimited field; p is NULL for other wire types */
} ProtobufField;

/* Takes the first field off a message. False: it is empty or malformed, and stays as it is. */
bool protobuf_next_field(Str *io_message, ProtobufField *out_field);

/* ---- writing ---- */

/* A failure to grow is left in StrBuf.failed. */

/* Appends an integer, enum or bool field. Like all these writers, it leaves a failure to grow in out->failed. */
void protobuf_put_number(uint32_t field, uint64_t value, StrBuf *out);
/* Appends a bytes or string field. */
void protobuf_put_bytes(uint32_t field, Str bytes, StrBuf *out);
/* Appends all fields of a message. */
void protobuf_put_fields(const ProtobufCMessage *message, StrBuf *out);
/* Appends the tag and length of a length-delimited field, whose `len` bytes the caller then appends. */
void protobuf_put_length(uint32_t field, size_t len, StrBuf *out);
/* Begins a length-delimited field whose length is not known yet. Returns the offset for protobuf_end. */
size_t protobuf_begin(uint32_t field, StrBuf *out);
/*
 * Completes the field for which protobuf_begin returned `at`. A content of 128 bytes or more is moved to make room for
 * its length.
 */
void protobuf_end(size_t at, StrBuf *out);

#endif
