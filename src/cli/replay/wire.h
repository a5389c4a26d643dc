/*
 * cli/replay/wire.h: protocol messages in memory, and the values in them.
 */
#ifndef RDB_CLI_REPLAY_WIRE_H
#define RDB_CLI_REPLAY_WIRE_H

#include "base/map.h"
#include "base/rng.h"
#include "base/try.h"
#include "client/client.h"

enum { MESSAGE_HEAD_BYTES = 5, UUID_RAW_BYTES = 16, UUID_CHARACTERS = 36, SECOND_US = 1000 * 1000 };

/* Takes a message off the front. False if no whole one is there. */
bool messages_next(Str *io, ClientMessage *out_message);
/* The caller appends the body between these two. */
size_t messages_begin(StrBuf *out, char type);
void messages_end(StrBuf *out, size_t begin);
void messages_put(StrBuf *out, char type, Str body);
void messages_put_string(StrBuf *out, Str text);
void messages_put_u16(StrBuf *out, uint32_t v);
/* Close of a statement ('S') or portal ('P'). */
void messages_put_close(StrBuf *out, char what, Str name);
/* A value with its length before it, as in DataRow and Bind. p is NULL for NULL. */
Str messages_value(Str *io);
/* A field of an ErrorResponse. */
Str messages_error_field(Str body, char field);

static inline bool is_type_in(char type, const char *types)
{
    return type != '\0' && strchr(types, type) != NULL;
}

static inline Str str_after(Str s, size_t n)
{
    return (Str){s.p + n, s.len - n};
}

/* Takes `prefix` off the front, if it is there. */
bool skip_prefix(Str *io, const char *prefix);
/* Is one of the words, which are in lower case and separated by spaces, equal to `word` but for case? */
bool is_word_in(Str word, const char *words);

/* Usable as the key of a U64Map. Recordings store it. */
uint64_t key_of_bytes(Str bytes);

static inline uint64_t key_of_pair(uint64_t a, uint64_t b)
{
    return mix64(mix64(a) + b) >> 1;
}

/* ---- values, recognised without their types ---- */

typedef struct Moment {
    int64_t us; /* since 1970; UTC is assumed if the text has no offset */
    size_t len;
} Moment;

/* These two look at the start of the text. */
bool starts_with_moment(Str text, Moment *out_moment);
bool starts_with_uuid(Str text);
/* As text with or without hyphens, or binary. */
bool value_as_uuid(Str value, char out[UUID_RAW_BYTES]);
/* As text, or binary with a first byte of zero. */
bool value_as_integer(Str value, uint64_t *out_integer);
/* Equal for the usual spellings of an integer, a UUID or a timestamp. Recordings store it. */
uint64_t key_of_value(Str value);

enum { REPLY_VALUES_MAX = 512 };

typedef struct ReplyValues {
    Str v[REPLY_VALUES_MAX];
    size_t n;
} ReplyValues;

/* Adds the values of a DataRow or FunctionCallResponse, each followed by the UUIDs within it, while there is room. */
void reply_values_add(ReplyValues *values, ClientMessage m);

#endif
