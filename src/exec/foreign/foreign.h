/*
 * exec/foreign/foreign.h: the operators of foreign tables, and the addresses of their rows. Private to the executor.
 *
 * A foreign row's ATTRIBUTE_ROW is a Tid that no local row has, so it passes through joins and partition routing as any
 * other does. Its low 48 bits are those of the server's ctid. The bits above them number a *place* of the execution,
 * which has the rest: the table, the server's tableoid, and the high bits of the ctid.
 */
#ifndef RDB_EXEC_FOREIGN_H
#define RDB_EXEC_FOREIGN_H

#include "bind/range/hierarchy.h"
#include "exec/exec_int.h"
#include "plan/foreign/foreign_scan.h"

extern const OpClass op_foreign_scan;   /* scan.c */
extern const OpClass op_foreign_modify; /* modify.c */
extern const OpClass op_foreign_direct; /* direct.c */

/* Returns the number of rows that the UPDATE or DELETE of a foreign scan has changed, once the scan has ended. */
uint64_t foreign_scan_rows_changed(const Op *scan);

/* Ends a chunk of op_new_chunk, which may not have been made. */
static inline void op_chunk_done(Chunk *chunk)
{
    if (chunk != NULL) {
        chunk_done(chunk);
    }
}

/*
 * Prepares the checks of domains for chunks whose first `n` columns have `types`. Evaluating them fails if a value of a
 * column that `is_read` lists does not belong to its type.
 */
STATUS foreign_domains_open(Op *op, const ValueType *types, const bool *is_read, uint32_t n, OpExprs *out_checks);

/* ---- address.c ---- */

/* Makes the Tid of a row of the hierarchy's member `member`. Fails with 54000 beyond 32,768 places. */
STATUS foreign_tid_make(Exec *e, uint32_t member, ForeignAddress address, Tid *out_tid);
ForeignAddress foreign_tid_address(const Exec *e, Tid tid);
/* hierarchy_member_at for a row that may be foreign. */
STATUS exec_member_at(Exec *e, const Hierarchy *h, Tid tid, uint32_t *out_member);
/* Frees the places. */
void foreign_places_end(Exec *e);

#endif
