/*
 * catalog/objects/values.h: reading and comparing the values of rows.
 */
#ifndef RDB_CATALOG_OBJECTS_VALUES_H
#define RDB_CATALOG_OBJECTS_VALUES_H

#include "catalog/catalog.h"
#include "types/array/array.h"

/* Returns a view of an array value. NULL reads as an empty array. */
static inline ArrayView cat_get_array(const HeapValue *value)
{
    ArrayView a = {.n = 0};
    if (value->state == HEAP_PRESENT) {
        array_view((const StrView *)(const void *)&value->view, &a); /* HeapView may alias */
    }
    return a;
}

/* Returns whether two values have the same bytes, or are both NULL. It does not use the type's equality operator. */
static inline bool cat_same_value(const ValueType *type, const HeapValue *a, const HeapValue *b)
{
    if (a->state != HEAP_PRESENT || b->state != HEAP_PRESENT) {
        return a->state == b->state;
    }
    return type->phys == P_STR ? str_eq(cat_get_str(a), cat_get_str(b))
                               : memcmp(a->bytes, b->bytes, phys_bytes((PhysType)type->phys)) == 0;
}

#endif
