/* types/array/array_edit.h: in-place changes to an array, for an owner that changes it repeatedly. Both functions
 * handle only the common case: one dimension, no NULL element, and enough capacity. Otherwise they return false and
 * change nothing. `value` is a physical value of the element type. */
#ifndef RDB_TYPES_ARRAY_EDIT_H
#define RDB_TYPES_ARRAY_EDIT_H

#include "types/array/array.h"

typedef struct ArrayBuffer {
    char *bytes;
    uint32_t len; /* of the array */
    size_t capacity;
} ArrayBuffer;

/* Appends an element to the array. Also returns false if the array is empty or `value` points into the buffer. */
bool array_edit_append(ArrayBuffer *buffer, const void *value);
/* Replaces the fixed-width element at `subscript`, or appends an element of any type if `subscript` is the upper bound
 * plus one. Returns false for other subscripts and for the replacement of a variable-length element. */
bool array_edit_put(ArrayBuffer *buffer, int32_t subscript, const void *value);

#endif
