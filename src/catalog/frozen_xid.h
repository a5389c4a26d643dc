/*
 * catalog/frozen_xid.h: the values of relfrozenxid and relminmxid, and of the corresponding columns of pg_database.
 *
 * No row ever needs freezing against a wraparound. So these columns hold constants, whose age() and mxid_age() are 0.
 */
#ifndef RDB_CATALOG_FROZEN_XID_H
#define RDB_CATALOG_FROZEN_XID_H

#include "catalog/catalog.h"

enum { CAT_FROZEN_XID = 3, CAT_MIN_MULTIXACT = 1 };

/* Returns whether relations of this kind show CAT_FROZEN_XID. As in PostgreSQL, indexes, sequences and views show 0. */
static inline bool relkind_has_frozen_xid(char kind)
{
    return kind == 'r' || kind == 'm' || kind == 'p';
}

/* Returns whether this row of pg_class is a table's and has relfrozenxid 0, as rows from before format 5 have. */
static inline bool lacks_frozen_xid(const CatRow *row)
{
    return relkind_has_frozen_xid((char)row->values[pg_class_relkind].u8) &&
           row->values[pg_class_relfrozenxid].u32 == 0;
}

#endif
