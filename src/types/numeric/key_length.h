/*
 * types/numeric/key_length.h: the part of types/key_extent.h that knows the keys of num_key.
 */
#ifndef RDB_TYPES_NUMERIC_KEY_LENGTH_H
#define RDB_TYPES_NUMERIC_KEY_LENGTH_H

#include "base/str.h"

/* The length of the key that `bytes` begin with, each XORed with `flip`; 0: it is malformed. */
size_t num_key_length(Str bytes, uint8_t flip);

#endif
