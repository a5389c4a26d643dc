/*
 * types/array/reshape.h: brings stored values up to date after a composite type has gained or lost an attribute.
 *
 * A record has its fields by position (record.h). So the field of a dropped attribute must go, and an added one is appended as NULL.
 */
#ifndef RDB_TYPES_ARRAY_RESHAPE_H
#define RDB_TYPES_ARRAY_RESHAPE_H

#include "types/func.h"

#define RESHAPE_NO_FIELD UINT32_MAX

typedef struct RecordReshape {
    Oid type;
    uint32_t removed; /* the place, from 0, that the dropped field has in the stored values */
} RecordReshape;

/* `value` has the type `t` as it was before the change: a composite type or an array of one, at any depth. The result lies in `heap`. */
STATUS record_reshape(FnCtx *fx, const RecordReshape *change, const ValueType *t, const StrView *value, Arena *heap,
                      StrView *out_value);

#endif
