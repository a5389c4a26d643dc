/*
 * cli/replay/wire.h: reads and builds messages of PostgreSQL's wire protocol in memory, and recognizes the values in
 * them.
 */
#ifndef RDB_CLI_REPLAY_WIRE_H
#define RDB_CLI_REPLAY_WIRE_H

#include "base/map.h"
#include "base/rng.h"
#include "base/try.h"
#include "client/client.h"

enum { MESSAGE_HEAD_BYTES = 5, UUID_RAW_BYTES = 16, UUID_CHARACTERS = 36, SECOND_US = 1000 * 1000 };

/* Removes the first message from *io, and returns it in *out_message. Returns false if no complete message is there. */
bool messages_next(Str *io, ClientMessage *out_message);

/* Appends the header of a message, and returns its offset. The caller appends the body, and calls messages_end. */
size_t messages_begin(StrBuf *out, char type);

/* Fills in the length of the message that messages_begin has started at offset `begin`. */
void messages_end(StrBuf *out, size_t begin);

/* Appends a complete message with this type and body. */
void messages_put(StrBuf *out, char type, Str body);

/* Appends `text` and a terminating zero byte. */
void messages_put_string(StrBuf *out, Str text);

/* Appends a 16-bit integer in network byte order. */
void messages_put_u16(StrBuf *out, uint32_t v);

/* Appends a Close message for the statement (`what` is 'S') or portal ('P') of this name. */
void messages_put_close(StrBuf *out, char what, Str name);

/* Removes a length-prefixed value, as in DataRow and Bind, from *io and returns it. Its `p` is NULL for SQL's NULL. */
Str messages_value(Str *io);

/* Returns the field with this code from the body of an ErrorResponse, or an empty string. */
Str messages_error_field(Str body, char field);

/* Returns whether the character `type` occurs in `types`. */
static inline bool is_type_in(char type, const char *types)
{
    return type != '\0' && strchr(types, type) != NULL;
}

/* Returns `s` without its first n bytes. It must have that many. */
static inline Str str_after(Str s, size_t n)
{
    return (Str){s.p + n, s.len - n};
}

/* Removes `prefix` from the front of *io if it is there, and returns whether it was. */
bool skip_prefix(Str *io, const char *prefix);

/* Returns whether `word` is one of the space-separated lower-case `words`, ignoring case. */
bool is_word_in(Str word, const char *words);

/* Returns a 63-bit hash of the bytes, usable as a key of a U64Map. Recordings store it, so it must not change. */
uint64_t key_of_bytes(Str bytes);

/* Combines two numbers into a 63-bit hash that depends on their order. */
static inline uint64_t key_of_pair(uint64_t a, uint64_t b)
{
    return mix64(mix64(a) + b) >> 1;
}

/* ---- values, recognised without their types ---- */

/* A parsed timestamp, and the length of its text. */
typedef struct Moment {
    int64_t us; /* since 1970; UTC is assumed if the text has no offset */
    size_t len;
} Moment;

/* Returns whether `text` begins with an ISO timestamp, and parses it into *out_moment if so. */
bool starts_with_moment(Str text, Moment *out_moment);

/* Returns whether `text` begins with a UUID in its form with hyphens. */
bool starts_with_uuid(Str text);

/*
 * Converts a UUID to its 16 bytes. It may be binary, or text with or without hyphens. Returns false for other values.
 */
bool value_as_uuid(Str value, char out[UUID_RAW_BYTES]);

/*
 * Parses a non-negative integer: decimal digits, or a binary value whose first byte is zero. Returns false for other
 * values.
 */
bool value_as_integer(Str value, uint64_t *out_integer);

/*
 * Returns a hash of a value that is equal for the usual spellings of one integer, UUID or timestamp. Recordings store
 * it, so it must not change.
 */
uint64_t key_of_value(Str value);

enum { REPLY_VALUES_MAX = 512 };

/* The first values of a reply. They point into its messages. */
typedef struct ReplyValues {
    Str v[REPLY_VALUES_MAX];
    size_t n;
} ReplyValues;

/*
 * Appends the values of a DataRow or FunctionCallResponse to `values`, each followed by the UUIDs within it, while
 * there is room. Other messages add nothing.
 */
void reply_values_add(ReplyValues *values, ClientMessage m);

#endif
