/*
 * catalog/newer_names.h: built-in functions and collations that PostgreSQL 15 lacks give way to a user's of the same
 * name, which was made for want of them.
 */
#ifndef RDB_CATALOG_NEWER_NAMES_H
#define RDB_CATALOG_NEWER_NAMES_H

#include "catalog/catalog.h"

static inline bool builtin_gives_way(Oid oid)
{
    return oid >= OID_FIRST_NEWER && oid < OID_FIRST_NORMAL;
}

#endif
