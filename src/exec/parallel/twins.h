/*
 * exec/parallel/twins.h: finds the rows that the workers' hash tables have in common. Private.
 *
 * *Twins* are rows of different tables with equal keys. Of each set of twins one is kept, and the others are dropped.
 */
#ifndef RDB_EXEC_PARALLEL_TWINS_H
#define RDB_EXEC_PARALLEL_TWINS_H

#include "exec/collect.h"
#include "exec/parallel/team.h"

typedef struct TwinTable {
    const Groups *rows;
    const Tuples *groups; /* NULL, or the first column of `rows` is a number in it and stands for that row's keys */
    uint8_t *dropped;     /* by row; zeros at first */
} TwinTable;

/* Called on any worker for each dropped row. No two calls for the same `kept` run at a time. */
typedef Status TwinMeet(Worker *w, char *kept, const char *dropped);

/*
 * One run of the team over `tables`, one for each worker, which must have hashed equal keys alike. `meet` may be NULL.
 * Status and *out_complete are those of team_run.
 */
STATUS twins_drop(Team *t, const TwinTable *tables, TwinMeet *meet, bool *out_complete);

#endif
