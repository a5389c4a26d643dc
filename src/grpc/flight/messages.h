/*
 * grpc/flight/messages.h: the messages of Flight and Flight SQL: short names, envelopes, and Arrow's data in them.
 */
#ifndef RDB_GRPC_FLIGHT_MESSAGES_H
#define RDB_GRPC_FLIGHT_MESSAGES_H

#include "arrow/message.h"
#include "grpc/call.h"
#include "grpc/protos.h"

/* protobuf-c's struct and descriptor of a message. */
#define FLIGHT(Name) Arrow__Flight__Protocol__##Name
#define FLIGHT_TYPE(name) (&arrow__flight__protocol__##name##__descriptor)
#define FLIGHT_SQL(Name) Arrow__Flight__Protocol__Sql__##Name
#define FLIGHT_SQL_TYPE(name) (&arrow__flight__protocol__sql__##name##__descriptor)

/* Returns protobuf bytes as a Str, without copying them. */
static inline Str str_of_bytes(ProtobufCBinaryData bytes)
{
    return bytes.len > 0 ? (Str){(const char *)bytes.data, bytes.len} : STR_LIT("");
}

/* Returns a Str as protobuf bytes, without copying it. */
static inline ProtobufCBinaryData bytes_of_str(Str text)
{
    return (ProtobufCBinaryData){text.len, (uint8_t *)text.p};
}

/*
 * Opens the envelope of a command, ticket or action. The message lives as long as the exchange, and its `descriptor`
 * tells what it is. Fails with 0A000 for a type that the server does not take.
 */
STATUS flight_open(HttpExchange *x, ProtobufCBinaryData envelope, const ProtobufCMessage **out_message);
/*
 * Decodes the command in a descriptor, as flight_open does. Fails with 08P01 if the descriptor is NULL or holds no
 * command.
 */
STATUS flight_command(HttpExchange *x, const FLIGHT(FlightDescriptor) * descriptor,
                      const ProtobufCMessage **out_command);
/* Fails with 08P01, saying that `method` does not take this type of message. */
STATUS flight_misplaced(HttpExchange *x, const ProtobufCMessage *message, const char *method);

/* Serializes a message. The bytes live as long as the exchange. */
STATUS flight_pack(HttpExchange *x, const ProtobufCMessage *message, ProtobufCBinaryData *out_bytes);
/* Serializes a message within an envelope that names its type. The bytes live as long as the exchange. */
STATUS flight_seal(HttpExchange *x, const ProtobufCMessage *message, ProtobufCBinaryData *out_envelope);
/* Serializes the fields as an Arrow IPC schema message. The bytes live as long as the exchange. */
STATUS flight_schema_bytes(HttpExchange *x, const ArrowField *fields, uint32_t n, ProtobufCBinaryData *out_bytes);

/* Appends a framed FlightData message with the schema. A lack of memory shows in out->failed. */
void flight_put_schema(const ArrowField *fields, uint32_t n, StrBuf *out);
/* Appends a framed FlightData message with a record batch. A lack of memory shows in out->failed. */
void flight_put_batch(const ArrowBatch *batch, StrBuf *out);

/*
 * Returns `st`, the status of answering after a commit. If it is a failure, the call is aborted, since an error would
 * tell the client that nothing was committed.
 */
STATUS flight_after_commit(HttpExchange *x, Status st);

#endif
