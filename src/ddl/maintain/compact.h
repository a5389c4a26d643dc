/*
 * ddl/maintain/compact.h: what VACUUM FULL does before the work of every VACUUM.
 */
#ifndef RDB_DDL_MAINTAIN_COMPACT_H
#define RDB_DDL_MAINTAIN_COMPACT_H

#include "ddl/ddl_int.h"

/* Flags of STEP_MAINTAIN. */
enum { DOES_VACUUM = 1, DOES_ANALYZE = 2, SKIPS_LOCKED = 4, DOES_FREEZE = 8, DOES_COMPACT = 16 };

/*
 * Copies each table that the statement means, and that the role owns, into new storage, in a transaction of its own.
 * The caller warns of the tables that are skipped. The caller goes on in a new transaction.
 */
STATUS compact_tables(Ddl *d, const AstVacuumStmt *q, bool skips_locked);
/* This group's rows of one table, in the caller's transaction. */
STATUS compact_here(Ddl *d, Oid table, bool skips_locked);

/* One pass of purge, without the caller's snapshot (maintain.c). `to_the_end`: also of the commits that are not durable yet. */
STATUS maintain_purge(Ddl *d, bool to_the_end);

#endif
