/*
 * types/array/array_edit.h: changing an array where it lies, for an owner that changes it again and again.
 *
 * Both functions know only the common case: one dimension, no NULL, enough room. Otherwise they return false and have changed
 * nothing. `value` is a physical value of the element type.
 */
#ifndef RDB_TYPES_ARRAY_EDIT_H
#define RDB_TYPES_ARRAY_EDIT_H

#include "types/array/array.h"

typedef struct ArrayBuffer {
    char *bytes;
    uint32_t len; /* of the array */
    size_t capacity;
} ArrayBuffer;

bool array_edit_append(ArrayBuffer *buffer, const void *value);
/* Replaces an element of fixed width, or appends if the subscript is the one behind the last. */
bool array_edit_put(ArrayBuffer *buffer, int32_t subscript, const void *value);

#endif
