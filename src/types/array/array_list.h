/* types/array/array_list.h: an expanded one-dimensional array, in which any element is set in amortized constant time.
 * array_edit.h is cheaper where it applies, but it must move the bytes of other strings and does not support NULL. */
#ifndef RDB_TYPES_ARRAY_LIST_H
#define RDB_TYPES_ARRAY_LIST_H

#include "types/array/array.h"

typedef struct ArrayList ArrayList;

/* Creates a list with a copy of the elements of `array`, which must have one dimension. Returns NULL if out of
 * memory. */
ArrayList *array_list_new(Budget *budget, const ArrayView *array);
/* Frees the list, which may be NULL. */
void array_list_free(ArrayList *list);

/* Returns the header of the array: its element type and bounds, without elements. The bytes stay at one address and
 * reflect all later changes. */
StrView array_list_head(const ArrayList *list);
/* Reads the element at `subscript`. Returns false if it is NULL or out of bounds. A string stays valid until the next
 * change. */
bool array_list_get(const ArrayList *list, int32_t subscript, void *out_value);
/* Returns the upper bound of the array plus one. */
int64_t array_list_end(const ArrayList *list);
/* Returns an upper bound on the packed size of the array after array_list_put with these arguments. Returns 0 if the
 * list cannot take the element: the subscript is below the lower bound, or the array would be too large. */
size_t array_list_bytes_after(const ArrayList *list, int64_t subscript, const void *value);
/* Sets the element at `subscript`, which array_list_bytes_after must have accepted. `value` is NULL for a null element,
 * and may point into the list. A subscript past the end extends the array and fills the gap with NULLs. Returns false
 * if out of memory. */
MUST_CHECK bool array_list_put(ArrayList *list, int64_t subscript, const void *value);
/* Writes the array in its stored form and returns the length. array_list_bytes_after tells how much space is needed. */
uint32_t array_list_pack(const ArrayList *list, char *out_bytes);

#endif
