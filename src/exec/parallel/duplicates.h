/*
 * exec/parallel/duplicates.h: finds the rows that the workers' hash tables have in common. Private.
 *
 * *Duplicates* are rows of different tables with equal keys. Of each set of duplicates one is kept, and the others are dropped.
 */
#ifndef RDB_EXEC_PARALLEL_DUPLICATES_H
#define RDB_EXEC_PARALLEL_DUPLICATES_H

#include "exec/collect.h"
#include "exec/parallel/team.h"

typedef struct DuplicateTable {
    const Groups *rows;
    const Tuples *groups; /* NULL, or the first column of `rows` is a number in it and stands for that row's keys */
    uint8_t *dropped;     /* by row; zeros at first */
} DuplicateTable;

/* Called on any worker for each dropped row. No two calls for the same `kept` run at a time. */
typedef Status DuplicateMeet(Worker *w, char *kept, const char *dropped);

/*
 * One run of the team over `tables`, one for each worker, which must have hashed equal keys alike. `meet` may be NULL.
 * Status and *out_complete are those of team_run.
 */
STATUS duplicates_drop(Team *t, const DuplicateTable *tables, DuplicateMeet *meet, bool *out_complete);

#endif
