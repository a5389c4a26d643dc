/*
 * cli/restore/table.h: `rustdb restore --table` copies one table from the restored engine into a running server.
 *
 * T1  One transaction makes the new table, with the rights of the role that has connected. It changes nothing that exists.
 * T2  The columns and all rows come back, or nothing. A constraint, an index or a default that the server refuses is reported.
 * T3  A table with row security gets it again, without policies, so default privileges show its rows to nobody.
 * T4  The table has its old owner, or a label that names its author, before it gets a default, a check or an index.
 */
#ifndef RDB_CLI_RESTORE_TABLE_H
#define RDB_CLI_RESTORE_TABLE_H

#include "client/query.h"
#include "session/session.h"

typedef struct TableRestore {
    Client *server;
    const char *database;            /* in the backup */
    const char *old_name, *new_name; /* qualified and quoted */
    uint64_t rows;                   /* result */
} TableRestore;

/*
 * Sets the names, in cx->arena, from what the user has written; `as` may be NULL. Fails if the server would not create
 * such a table, before hours are spent on the restore.
 */
STATUS table_restore_prepare(Ctx *cx, TableRestore *t, const char *table, const char *as);
/* Copies the table from the `restored` engine into the server. Prints what it has left out to standard error. */
STATUS table_restore_run(Ctx *cx, TableRestore *t, Engine *restored);

#endif
