/*
 * types/key_extent.h: where the key of a value ends (type_key), for a reader that wants the columns behind it. That is
 * known for more types than can be decoded (key_decode.h).
 */
#ifndef RDB_TYPES_KEY_EXTENT_H
#define RDB_TYPES_KEY_EXTENT_H

#include "types/func.h"

typedef enum KeyEnd { KEY_END_UNKNOWN, KEY_END_FIXED, KEY_END_ZEROS, KEY_END_NUMERIC, KEY_END_BYTEA } KeyEnd;

typedef struct KeyExtent {
    uint8_t end;   /* a KeyEnd */
    uint8_t count; /* FIXED: the key's bytes. ZEROS: its zero bytes, of which the last ends it */
} KeyExtent;

/* Returns how to find the end of a key of the type. Its `end` is KEY_END_UNKNOWN if that is not possible. */
KeyExtent type_key_extent(const ValueType *t);
/* Returns the length of the key at the start of `bytes`, or 0 if it is malformed. The extent must not be
 * KEY_END_UNKNOWN. `is_complemented` is for a descending column, whose key has all bits inverted. */
size_t type_key_length(KeyExtent extent, Str bytes, bool is_complemented);

#endif
