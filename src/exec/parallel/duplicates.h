/*
 * exec/parallel/duplicates.h: finds the rows that the workers' hash tables have in common. Private.
 *
 * *Duplicates* are rows of different tables with equal keys. Of each set of duplicates one is kept, and the others are
 * dropped.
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

/*
 * A callback that merges a dropped row into the kept one. It runs on any worker, but never twice at a time for the same
 * `kept`.
 */
typedef Status DuplicateMeet(Worker *w, char *kept, const char *dropped);

/*
 * Finds the duplicates among `tables` in one run of the team, and marks all but one of each set as dropped. There is
 * one table for each worker, and all must hash equal keys alike. `meet`, which may be NULL, is called for each dropped
 * row. The status and *out_complete are those of team_run.
 */
STATUS duplicates_drop(Team *t, const DuplicateTable *tables, DuplicateMeet *meet, bool *out_complete);

#endif
