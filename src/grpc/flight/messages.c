/*
 * grpc/flight/messages.c: envelopes, and the encoding of FlightData.
 */
#include "grpc/flight/messages.h"

#include "base/try.h"

enum { FIELD_DATA_HEADER = 2, FIELD_DATA_BODY = 1000 };

/* What a client may put into an envelope. */
static const ProtobufCMessageDescriptor *const TYPES[] = {
    FLIGHT_SQL_TYPE(command_statement_query),
    FLIGHT_SQL_TYPE(command_statement_update),
    FLIGHT_SQL_TYPE(command_prepared_statement_query),
    FLIGHT_SQL_TYPE(command_prepared_statement_update),
    FLIGHT_SQL_TYPE(ticket_statement_query),
    FLIGHT_SQL_TYPE(ticket_group_query),
    FLIGHT_SQL_TYPE(action_create_prepared_statement_request),
    FLIGHT_SQL_TYPE(action_close_prepared_statement_request),
    FLIGHT_SQL_TYPE(action_begin_transaction_request),
    FLIGHT_SQL_TYPE(action_end_transaction_request),
    FLIGHT_SQL_TYPE(command_get_sql_info),
    FLIGHT_SQL_TYPE(command_get_xdbc_type_info),
    FLIGHT_SQL_TYPE(command_get_catalogs),
    FLIGHT_SQL_TYPE(command_get_db_schemas),
    FLIGHT_SQL_TYPE(command_get_tables),
    FLIGHT_SQL_TYPE(command_get_table_types),
    FLIGHT_SQL_TYPE(command_get_primary_keys),
    FLIGHT_SQL_TYPE(command_get_imported_keys),
    FLIGHT_SQL_TYPE(command_get_exported_keys),
    FLIGHT_SQL_TYPE(command_get_cross_reference),
};

Status flight_open(HttpExchange *x, ProtobufCBinaryData envelope, const ProtobufCMessage **out_message)
{
    Ctx *cx = http_ctx(x);
    const FLIGHT_SQL(Envelope) *opened = NULL;
    const Status st = protobuf_unpack(cx, cx->arena, FLIGHT_SQL_TYPE(envelope), str_of_bytes(envelope), &opened);
    if (st != ST_OK) {
        err_hint(cx->err, "The server speaks Flight SQL, whose commands are messages of Protocol Buffers.");
        return st;
    }
    const char *slash = strrchr(opened->type_url, '/');
    const char *name = slash != NULL ? slash + 1 : opened->type_url;
    for (size_t i = 0; i < ARRAY_LEN(TYPES); i++) {
        if (strcmp(name, TYPES[i]->name) == 0) {
            return protobuf_unpack(cx, cx->arena, TYPES[i], str_of_bytes(opened->value), out_message);
        }
    }
    return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "Flight SQL command \"%s\" is not supported", name);
}

Status flight_command(HttpExchange *x, const FLIGHT(FlightDescriptor) * descriptor,
                      const ProtobufCMessage **out_command)
{
    if (descriptor == NULL || descriptor->type != ARROW__FLIGHT__PROTOCOL__FLIGHT_DESCRIPTOR__DESCRIPTOR_TYPE__CMD) {
        return err_set(http_error(x), ST_PROTOCOL_VIOLATION, "the call needs a descriptor with a Flight SQL command");
    }
    return flight_open(x, descriptor->cmd, out_command);
}

Status flight_misplaced(HttpExchange *x, const ProtobufCMessage *message, const char *method)
{
    return err_set(http_error(x), ST_PROTOCOL_VIOLATION, "%s does not take a %s", method,
                   message->descriptor->short_name);
}

Status flight_pack(HttpExchange *x, const ProtobufCMessage *message, ProtobufCBinaryData *out_bytes)
{
    const size_t bytes = protobuf_c_message_get_packed_size(message);
    uint8_t *data = arena_alloc(http_ctx(x)->arena, bytes);
    if (data == NULL) {
        return ctx_nomem(http_ctx(x), bytes);
    }
    *out_bytes = (ProtobufCBinaryData){protobuf_c_message_pack(message, data), data};
    return ST_OK;
}

Status flight_seal(HttpExchange *x, const ProtobufCMessage *message, ProtobufCBinaryData *out_envelope)
{
    FLIGHT_SQL(Envelope) envelope = ARROW__FLIGHT__PROTOCOL__SQL__ENVELOPE__INIT;
    envelope.type_url = arena_printf(http_ctx(x)->arena, "type.googleapis.com/%s", message->descriptor->name);
    if (envelope.type_url == NULL) {
        return ctx_nomem(http_ctx(x), sizeof envelope);
    }
    envelope.has_value = true;
    TRY(flight_pack(x, message, &envelope.value));
    return flight_pack(x, &envelope.base, out_envelope);
}

Status flight_schema_bytes(HttpExchange *x, const ArrowField *fields, uint32_t n, ProtobufCBinaryData *out_bytes)
{
    Ctx *cx = http_ctx(x);
    StrBuf schema;
    strbuf_init(&schema, cx->budget);
    arrow_stream_schema(fields, n, &schema);
    const ProtobufCBinaryData copy = {schema.len, schema.failed ? NULL : arena_copy(cx->arena, schema.p, schema.len)};
    strbuf_done(&schema);
    if (copy.data == NULL) {
        return ctx_nomem(cx, copy.len);
    }
    *out_bytes = copy;
    return ST_OK;
}

void flight_put_schema(const ArrowField *fields, uint32_t n, StrBuf *out)
{
    const size_t message = grpc_message_begin(out), header = protobuf_begin(FIELD_DATA_HEADER, out);
    arrow_put_schema_header(fields, n, out);
    protobuf_end(header, out);
    grpc_message_end(out, message);
}

void flight_put_batch(const ArrowBatch *batch, StrBuf *out)
{
    const size_t message = grpc_message_begin(out), header = protobuf_begin(FIELD_DATA_HEADER, out);
    arrow_put_batch_header(batch, out);
    protobuf_end(header, out);
    protobuf_put_length(FIELD_DATA_BODY, arrow_body_bytes(batch), out);
    arrow_put_body(batch, out);
    grpc_message_end(out, message);
}

Status flight_after_commit(HttpExchange *x, Status st)
{
    if (st != ST_OK) {
        http_abort(x);
    }
    return st;
}
