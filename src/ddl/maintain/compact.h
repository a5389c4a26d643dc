/*
 * ddl/maintain/compact.h: what VACUUM FULL does before the work of every VACUUM.
 */
#ifndef RDB_DDL_MAINTAIN_COMPACT_H
#define RDB_DDL_MAINTAIN_COMPACT_H

#include "ddl/ddl_int.h"

/* Flags of STEP_MAINTAIN. */
enum { DOES_VACUUM = 1, DOES_ANALYZE = 2, SKIPS_LOCKED = 4, DOES_FREEZE = 8, DOES_COMPACT = 16 };

/*
 * Rewrites each table of a VACUUM FULL that the role owns into new storage, in a transaction of its own. The caller
 * warns of skipped tables, and continues in a new transaction.
 */
STATUS compact_tables(Ddl *d, const AstVacuumStmt *q, bool skips_locked);

/* Rewrites this group's rows of one table into new storage, in the caller's transaction. */
STATUS compact_here(Ddl *d, Oid table, bool skips_locked);

/*
 * Runs one pass of purge, without the caller's snapshot. With `to_the_end` it first waits for the WAL to be durable, so
 * that the pass covers all commits so far. It is in maintain.c.
 */
STATUS maintain_purge(Ddl *d, bool to_the_end);

#endif
