/*
 * types/array/reshape.h: brings values up to date after a composite type has gained or lost an attribute.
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

/* The attributes that a composite type had at one moment. An array has the layout of its elements. */
typedef struct RecordLayout {
    uint32_t n;
    const int16_t *attnums; /* ascending, except that 0 stands for one that is gone */
    const ValueType *types;
    const struct RecordLayout *const *inner; /* of each field; NULL where it holds no composite values */
} RecordLayout;

/* NULL stands for a type that has no layout, or no longer exists. */
typedef struct LayoutChange {
    const RecordLayout *was, *now;
} LayoutChange;

/* Returns whether the two layouts differ in their attributes or types, at any nesting level. Returns false if either is
 * NULL. */
bool layout_has_changed(LayoutChange change);
/* Returns the position, from 0, of the attribute in the layout, or RESHAPE_NO_FIELD if it is absent. */
uint32_t layout_field(const RecordLayout *layout, int16_t attnum);

/* Converts a value from the layout `change.was` to `change.now`, with the result in `heap`. `type` is OID_RECORD or
 * OID_RECORD_ARRAY. Fails with 42804 if an attribute whose value is not NULL has changed its type. */
STATUS record_reshape(Ctx *cx, LayoutChange change, Oid type, const StrView *value, Arena *heap, StrView *out_value);

#endif
