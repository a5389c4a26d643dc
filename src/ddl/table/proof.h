/*
 * ddl/table/proof.h: what the constraints of a table tell about its rows, so that DDL need not read them.
 */
#ifndef RDB_DDL_PROOF_H
#define RDB_DDL_PROOF_H

#include "ddl/ddl_int.h"

/*
 * Sets *out_any to whether the condition is true for one of the table's own rows. The rows are read, as in
 * ddl_any_row_by, only if NOT NULL and the valid CHECK constraints leave that open. `condition` is SQL whose names are
 * found in pg_catalog; NULL means that 53200 has been recorded. A foreign table counts as empty.
 */
STATUS ddl_any_row_where(Ddl *d, Oid author, const CatRelation *table, const char *condition, bool *out_any);

#endif
