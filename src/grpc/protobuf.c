/*
 * grpc/protobuf.c: the wire format of Protocol Buffers, and the guards around protobuf-c's decoder.
 *
 * protobuf-c recurses without a limit, cuts a string at its first zero byte, and takes about 100 bytes for a field of
 * two. So a pass over the message checks depth and strings first, and the decoder's allocator has a limit.
 */
#include "grpc/protobuf.h"

#include "base/try.h"
#include "base/varint.h"

enum { DEPTH_MAX = 32, OVERHEAD_BYTES_MAX = 32 << 20, FIELD_NUMBER_MAX = (1 << 29) - 1 };

/* ---- fields ---- */

/* Takes the part of a value that tells its length, and gives the length of the rest. */
static bool take_length(Str *io, uint64_t wire_type, uint64_t *out_len)
{
    uint64_t ignored = 0;
    switch (wire_type) {
    case PROTOBUF_C_WIRE_TYPE_VARINT: *out_len = 0; return varint_take(io, &ignored);
    case PROTOBUF_C_WIRE_TYPE_64BIT: *out_len = 8; return true;
    case PROTOBUF_C_WIRE_TYPE_32BIT: *out_len = 4; return true;
    case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED: return varint_take(io, out_len);
    default: return false;
    }
}

bool protobuf_next_field(Str *io_message, ProtobufField *out_field)
{
    Str rest = *io_message;
    uint64_t key = 0, len = 0;
    if (!varint_take(&rest, &key) || key >> 3 == 0 || key >> 3 > FIELD_NUMBER_MAX ||
        !take_length(&rest, key & 7, &len) || len > rest.len) {
        return false;
    }
    out_field->number = (uint32_t)(key >> 3);
    out_field->bytes = (key & 7) == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED ? (Str){rest.p, len} : (Str){0};
    *io_message = (Str){rest.p + len, rest.len - len};
    return true;
}

/* ---- decoding ---- */

static Status malformed(Error *err, const ProtobufCMessageDescriptor *type)
{
    return err_set(err, ST_PROTOCOL_VIOLATION, "invalid message of type %s", type->name);
}

static Status check_string(Error *err, const ProtobufCFieldDescriptor *field, Str text)
{
    return utf8_valid(text.p, text.len, NULL) && memchr(text.p, '\0', text.len) == NULL
               ? ST_OK
               : err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                         "invalid byte sequence for encoding \"UTF8\" in field \"%s\"", field->name);
}

static Status check_message(Error *err, const ProtobufCMessageDescriptor *type, Str rest, unsigned depth)
{
    if (depth > DEPTH_MAX) {
        return err_set(err, ST_STATEMENT_TOO_COMPLEX, "messages can be nested at most %d deep", DEPTH_MAX);
    }
    for (ProtobufField f; protobuf_next_field(&rest, &f);) {
        const ProtobufCFieldDescriptor *field =
            f.bytes.p != NULL ? protobuf_c_message_descriptor_get_field(type, f.number) : NULL;
        if (field != NULL && field->type == PROTOBUF_C_TYPE_MESSAGE) {
            TRY(check_message(err, field->descriptor, f.bytes, depth + 1));
        } else if (field != NULL && field->type == PROTOBUF_C_TYPE_STRING) {
            TRY(check_string(err, field, f.bytes));
        }
    }
    return rest.len == 0 ? ST_OK : malformed(err, type);
}

typedef struct Allowance {
    Ctx *cx;
    Arena *arena;
    size_t left_bytes;
    Status refusal;
} Allowance;

static void *allocate(void *arg, size_t bytes)
{
    Allowance *a = arg;
    const size_t charged = bytes + sizeof(max_align_t); /* the arena rounds up */
    if (charged > a->left_bytes) {
        a->refusal = err_set(a->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the message has too many fields");
        return NULL;
    }
    a->left_bytes -= charged;
    void *p = arena_alloc(a->arena, bytes);
    if (p == NULL) {
        a->refusal = ctx_nomem(a->cx, bytes);
    }
    return p;
}

static void leave_to_arena(void *arg, void *p)
{
    (void)arg;
    (void)p;
}

Status protobuf_unpack(Ctx *cx, Arena *arena, const ProtobufCMessageDescriptor *type, Str bytes, void *out_message)
{
    Allowance allowance = {cx, arena, 2 * bytes.len + OVERHEAD_BYTES_MAX, ST_OK};
    ProtobufCAllocator allocator = {allocate, leave_to_arena, &allowance};
    TRY(check_message(cx->err, type, bytes, 1));
    const ProtobufCMessage *message = protobuf_c_message_unpack(type, &allocator, bytes.len, (const uint8_t *)bytes.p);
    TRY(allowance.refusal);
    if (message == NULL) {
        return malformed(cx->err, type);
    }
    memcpy(out_message, &message, sizeof message);
    return ST_OK;
}

/* ---- writing ---- */

static void put_head(uint32_t field, ProtobufCWireType wire_type, uint64_t value, StrBuf *out)
{
    char bytes[2 * VARINT_BYTES_MAX];
    char *end = varint_store(varint_store(bytes, (uint64_t)field << 3 | wire_type), value);
    strbuf_append(out, bytes, (size_t)(end - bytes));
}

void protobuf_put_number(uint32_t field, uint64_t value, StrBuf *out)
{
    put_head(field, PROTOBUF_C_WIRE_TYPE_VARINT, value, out);
}

void protobuf_put_length(uint32_t field, size_t len, StrBuf *out)
{
    put_head(field, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, len, out);
}

void protobuf_put_bytes(uint32_t field, Str bytes, StrBuf *out)
{
    protobuf_put_length(field, bytes.len, out);
    strbuf_append(out, bytes.p, bytes.len);
}

void protobuf_put_fields(const ProtobufCMessage *message, StrBuf *out)
{
    if (strbuf_reserve(out, protobuf_c_message_get_packed_size(message))) {
        out->len += protobuf_c_message_pack(message, (uint8_t *)out->p + out->len);
        out->p[out->len] = '\0';
    }
}

size_t protobuf_begin(uint32_t field, StrBuf *out)
{
    protobuf_put_length(field, 0, out);
    return out->len;
}

void protobuf_end(size_t at, StrBuf *out)
{
    const size_t len = out->len - at, more = varint_bytes(len) - 1;
    if (out->failed || (more > 0 && !strbuf_reserve(out, more))) {
        return;
    }
    if (more > 0) {
        memmove(out->p + at + more, out->p + at, len + 1); /* with the buffer's zero byte */
        out->len += more;
    }
    (void)varint_store(out->p + at - 1, len);
}
