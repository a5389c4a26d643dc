/*
 * cli/restore/histories.h: the tables with the option `history` in databases that a restore moves into the home group.
 *
 * A history names positions in its group's log, so it would keep the database in that group, where a single server
 * admits no client. The restore therefore ends such histories before the moves, and begins them again afterwards.
 */
#ifndef RDB_CLI_RESTORE_HISTORIES_H
#define RDB_CLI_RESTORE_HISTORIES_H

#include "cli/restore/texts.h"

typedef struct EndedHistory {
    const char *database;
    const char *statement; /* begins it again */
} EndedHistory;
typedef VEC(EndedHistory) EndedHistories;

/* Ends the histories in the databases of all further groups, and warns of each. The texts live in cx->arena. */
STATUS histories_end(Ctx *cx, Engine *home, EndedHistories *io_ended);
/* Begins them again in the databases that have reached the home group. For the others it prints the statement. */
STATUS histories_begin_again(Ctx *cx, Engine *home, const EndedHistories *ended);

#endif
