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

KeyExtent type_key_extent(const ValueType *t);
/* The length of the key that `bytes` begin with; 0: it is malformed. The key of a descending column is complemented. */
size_t type_key_length(KeyExtent extent, Str bytes, bool is_complemented);

#endif
