/*
 * types/array/sent_type.h: the type OIDs within the binary form of arrays and records. Private.
 */
#ifndef RDB_TYPES_ARRAY_SENT_TYPE_H
#define RDB_TYPES_ARRAY_SENT_TYPE_H

#include "types/value.h"

/* Returns whether a received type OID contradicts the expected one: they differ and both are built-in. The data may
 * come from another server, and only the OIDs of PostgreSQL's built-in types are the same everywhere. */
static inline bool sent_type_conflicts(Oid sent, Oid expected)
{
    enum { OID_FIRST_UNSTABLE = 10000 };
    return sent != expected && sent < OID_FIRST_UNSTABLE && expected < OID_FIRST_UNSTABLE;
}

#endif
