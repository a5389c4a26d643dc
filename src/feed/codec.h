/*
 * feed/codec.h: the bytes of batches, descriptions and consumers. README.md has the formats. Private.
 */
#ifndef RDB_FEED_CODEC_H
#define RDB_FEED_CODEC_H

#include "base/varint.h"
#include "feed/feed.h"

/* The head of a batch. */
enum { BATCH_DATABASE = 0, BATCH_ROLE = 4, BATCH_LSN = 8, BATCH_FLAGS = 16, BATCH_HEAD_BYTES = 17 };
enum { BATCH_WROTE_UNCAPTURED = 1, BATCH_HAS_ORIGIN = 2 };

/* The byte before each value of a row. */
enum { VALUE_NULL, VALUE_PRESENT, VALUE_OMITTED, VALUE_AS_OLD };

/* Appends a varint. */
static inline void put_number(StrBuf *out, uint64_t n)
{
    varint_append(out, n);
}

/* Appends a string, preceded by its length as a varint. */
static inline void put_bytes(StrBuf *out, Str s)
{
    put_number(out, s.len);
    if (s.len > 0) {
        strbuf_append(out, s.p, s.len);
    }
}

/* Appends a name like put_bytes, with its terminating zero so that a reader can point at it. NULL has length 0. */
static inline void put_name(StrBuf *out, const char *name)
{
    put_bytes(out, (Str){name, name != NULL ? strlen(name) + 1 : 0});
}

/* Bytes that are being decoded. After a read beyond the end `failed` stays set, and all reads give zeros. */
typedef struct Input {
    const char *at, *end;
    bool failed;
} Input;

/* Returns an Input at the start of `s`. */
static inline Input input_of(Str s)
{
    return (Input){s.p, s.p + s.len, false};
}

/* Consumes and returns `len` bytes. If fewer are left, it sets `failed` and returns an empty string. */
static inline Str take_exactly(Input *in, uint64_t len)
{
    if (UNLIKELY(len > (size_t)(in->end - in->at))) {
        in->at = in->end;
        in->failed = true;
        return (Str){"", 0};
    }
    in->at += len;
    return (Str){in->at - len, len};
}

/* Consumes and returns one byte. */
static inline uint8_t take_byte(Input *in)
{
    return (uint8_t)take_exactly(in, 1).p[0];
}

/* Consumes and returns a varint. */
static inline uint64_t take_number(Input *in)
{
    Str rest = {in->at, (size_t)(in->end - in->at)};
    uint64_t n = 0;
    if (UNLIKELY(!varint_take(&rest, &n))) {
        in->at = in->end;
        in->failed = true;
        return 0;
    }
    in->at = rest.p;
    return n;
}

/* Consumes a number of items. It sets `failed` and returns 0 if that exceeds the bytes left, since each item takes at
 * least one. */
static inline uint32_t take_count(Input *in)
{
    const uint64_t n = take_number(in);
    in->failed |= n > (size_t)(in->end - in->at);
    return in->failed ? 0 : (uint32_t)n;
}

/* Consumes a string that put_bytes wrote, and returns it without copying. */
static inline Str take_bytes(Input *in)
{
    return take_exactly(in, take_number(in));
}

/* Consumes a name that put_name wrote. Returns NULL if it was NULL or is malformed. */
static inline const char *take_optional_name(Input *in)
{
    const Str s = take_bytes(in);
    in->failed |= s.len > 0 && s.p[s.len - 1] != '\0';
    return s.len > 0 && !in->failed ? s.p : NULL;
}

/* Consumes a name that must not be NULL. If it is, or is malformed, it sets `failed` and returns "". */
static inline const char *take_name(Input *in)
{
    const char *name = take_optional_name(in);
    in->failed |= name == NULL;
    return name != NULL ? name : "";
}

#endif
