/*
 * catalog/objects/layout.h: the layout of a composite type (types/array/reshape.h).
 *
 * Whoever keeps composite values while definitions may change keeps their layout too, and compares it with the present one.
 */
#ifndef RDB_CATALOG_OBJECTS_LAYOUT_H
#define RDB_CATALOG_OBJECTS_LAYOUT_H

#include "catalog/catalog.h"
#include "types/array/reshape.h"

/*
 * Reads the present layout of type `t` into `arena`. The result is NULL unless `t` is a composite type that still
 * exists, or an array of one.
 */
STATUS catalog_layout(Ctx *cx, CatView *v, Arena *arena, const ValueType *t, const RecordLayout **out_layout);
/* Reads the layout that `t` had before `change`, with the field that it has just removed, into cx->arena. */
STATUS catalog_layout_before(Ctx *cx, CatView *v, const RecordReshape *change, const ValueType *t,
                             const RecordLayout **out_layout);

#endif
