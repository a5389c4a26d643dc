/*
 * types/system_row.h: the row types of system catalogs and system views.
 *
 * They have the OIDs of built-in objects, but only the catalog knows them, like the composite types of users. Their
 * fields can change with an upgrade, so no column stores their values.
 */
#ifndef RDB_TYPES_SYSTEM_ROW_H
#define RDB_TYPES_SYSTEM_ROW_H

#include "types/extensions/extension.h"

/* Returns whether the type is the row type of a system catalog or view, or an array of one. */
static inline bool type_is_system_row(const ValueType *t)
{
    return type_is_composite_or_array(t) && t->domain < OID_FIRST_NORMAL;
}

/* Returns whether only pg_type describes the type, so that type_by_oid does not know it. */
static inline bool type_needs_catalog(Oid oid)
{
    return oid < OID_FIRST_NORMAL ? oid != 0 && type_by_oid(oid) == NULL : oid < OID_EXTENSION_FIRST;
}

#endif
