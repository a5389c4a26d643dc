/*
 * catalog/objects/range_type.h: the rows of a range type that a user defines.
 */
#ifndef RDB_CATALOG_RANGE_TYPE_H
#define RDB_CATALOG_RANGE_TYPE_H

#include "catalog/catalog.h"

typedef struct CatRangeNew {
    Oid schema, multirange_schema;
    Str name, multirange_name;
    Oid subtype; /* one that user_range_type knows */
    Oid collation, opclass, subtype_diff;
} CatRangeNew;

/*
 * Creates the range type, its multirange type, the array types of both, and the row of pg_range. *out_oid is the range
 * type's OID. It can fail with 42710 (duplicate_object) or 54000 (program_limit_exceeded).
 */
STATUS catalog_create_range(Ctx *cx, CatView *v, const CatRangeNew *range, Oid *out_oid);

#endif
