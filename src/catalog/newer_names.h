/*
 * catalog/newer_names.h: a user's function or collation takes precedence over a built-in one of the same name that
 * PostgreSQL 15 lacks, since the user probably created it as a substitute.
 */
#ifndef RDB_CATALOG_NEWER_NAMES_H
#define RDB_CATALOG_NEWER_NAMES_H

#include "catalog/catalog.h"

/* Returns whether the OID is that of a built-in object newer than PostgreSQL 15, which a user's object may shadow. */
static inline bool builtin_gives_way(Oid oid)
{
    enum { FIRST_OF_FORMAT_7 = 15800 }; /* Its range lies just below OID_FIRST_NEWER. */
    return oid >= FIRST_OF_FORMAT_7 && oid < OID_FIRST_NORMAL;
}

#endif
