/*
 * types/array/array_parts.h: makes an array of parts that have the stored layout already (array.h).
 */
#ifndef RDB_TYPES_ARRAY_PARTS_H
#define RDB_TYPES_ARRAY_PARTS_H

#include "types/array/array.h"

typedef struct ArrayParts {
    Oid elem;
    int ndim;
    const int32_t *dims, *lower;
    Str nulls;  /* the null bits up to the last one that is set; empty if there is no NULL */
    Str values; /* for P_STR elements, their end offsets */
    Str bytes;  /* of P_STR elements */
} ArrayParts;

/* Copies the parts into one value in `heap`. Fails with 54000 if the array is too large. */
STATUS array_of_parts(Ctx *cx, const ArrayParts *parts, Arena *heap, StrView *out);
/* Sets the error 54000 for an array of more than VALUE_BYTES_MAX. */
STATUS array_too_large(Error *err);

#endif
