/*
 * catalog/frozen_xid.h: relfrozenxid, relminmxid and their kin in pg_database.
 *
 * No row ever needs freezing against a wraparound. So these columns hold constants, whose age() and mxid_age() are 0.
 */
#ifndef RDB_CATALOG_FROZEN_XID_H
#define RDB_CATALOG_FROZEN_XID_H

#include "catalog/catalog.h"

enum { CAT_FROZEN_XID = 3, CAT_MIN_MULTIXACT = 1 };

/* As in PostgreSQL, an index, a sequence and a view have 0 instead. */
static inline bool relkind_has_frozen_xid(char kind)
{
    return kind == 'r' || kind == 'm' || kind == 'p';
}

/* Is this the row in pg_class of a table from before format 5? */
static inline bool lacks_frozen_xid(const CatRow *row)
{
    return relkind_has_frozen_xid((char)row->values[pg_class_relkind].u8) &&
           row->values[pg_class_relfrozenxid].u32 == 0;
}

#endif
