/*
 * types/binary_cast.h: the casts WITHOUT FUNCTION that a user may create between types of fixed length.
 */
#ifndef RDB_TYPES_BINARY_CAST_H
#define RDB_TYPES_BINARY_CAST_H

#include "types/value.h"

/* Tells whether the target is bigint and the source is stored as the same 64-bit integer as in PostgreSQL. */
static inline bool binary_cast_keeps_bits(Oid from, Oid to)
{
    return to == OID_INT8 &&
           (from == OID_MONEY || from == OID_TIME || from == OID_TIMESTAMP || from == OID_TIMESTAMPTZ);
}

#endif
