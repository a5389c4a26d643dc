/*
 * types/array/array_list.h: an array of one dimension taken apart, so that any element is set in constant time, amortized.
 *
 * array_edit.h is cheaper where it applies, but it must move the bytes of other strings, and knows no NULL.
 */
#ifndef RDB_TYPES_ARRAY_LIST_H
#define RDB_TYPES_ARRAY_LIST_H

#include "types/array/array.h"

typedef struct ArrayList ArrayList;

/* `array` has one dimension. NULL: out of memory. */
ArrayList *array_list_new(Budget *budget, const ArrayView *array);
void array_list_free(ArrayList *list);

/* The first bytes of the array: its type and bounds, without elements. They stay at one address, and follow all changes. */
StrView array_list_head(const ArrayList *list);
/* False: the element is NULL, or beyond the bounds. A string stays valid until the next change. */
bool array_list_get(const ArrayList *list, int32_t subscript, void *out_value);
/* The subscript behind the last one. */
int64_t array_list_end(const ArrayList *list);
/* At most so many bytes has the array after array_list_put with these arguments; 0: the list cannot take the element. */
size_t array_list_bytes_after(const ArrayList *list, int64_t subscript, const void *value);
/* `value` NULL = a null element; it may point into the list. Elements that are skipped become NULL. False: out of memory. */
MUST_CHECK bool array_list_put(ArrayList *list, int64_t subscript, const void *value);
/* Writes the array as a value, and returns its length. */
uint32_t array_list_pack(const ArrayList *list, char *out_bytes);

#endif
