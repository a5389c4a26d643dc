/*
 * ddl/table_scope.h: lets a statement that works through many tables free what it took for each of them.
 *
 *     const TableScope scope = table_scope_begin(d);
 *     TRY(work_on(d, table));
 *     table_scope_end(d, scope);
 *
 * After a failure the scope need not be ended, because the end of the statement frees everything.
 */
#ifndef RDB_DDL_TABLE_SCOPE_H
#define RDB_DDL_TABLE_SCOPE_H

#include "ddl/ddl_int.h"

typedef struct TableScope {
    DdlHeld *held;
    ArenaMark mark;
} TableScope;

/* Notes which relations the statement holds, and how far its arena is used. */
static inline TableScope table_scope_begin(const Ddl *d)
{
    return (TableScope){d->held, arena_mark(d->cx->arena)};
}

/* Releases the relations that were opened since, but not their locks, and frees what the arena has got since. */
void table_scope_end(Ddl *d, TableScope scope);

#endif
