/*
 * exec/write/write.h: rows into tables with all that hangs on them: NOT NULL, CHECK, indexes, uniqueness; and filling new indexes.
 *
 * Key idea: one writer for INSERT, UPDATE, DELETE and COPY. Order and texts of errors are PostgreSQL's (23502, 23514, 23505 with
 * DETAIL and object fields). Index keys are made by the catalog (catalog_index_key).
 */
#ifndef RDB_EXEC_WRITE_H
#define RDB_EXEC_WRITE_H

#include "exec/exec.h"

/* How far the filling of an index has come. The steps have PostgreSQL's numbers. */
typedef enum BuildStep { BUILD_SCANNING = 2, BUILD_SORTING = 3, BUILD_LOADING = 5 } BuildStep;
typedef struct BuildProgress {
    BuildStep step;
    uint64_t pages_total, pages_done;     /* of the table */
    uint64_t entries_total, entries_done; /* known while loading */
} BuildProgress;
typedef struct BuildObserver {
    void (*report)(void *arg, const BuildProgress *progress); /* once for each chunk of rows */
    void *arg;
} BuildObserver;

/*
 * Fills a new index from the newest rows (committed or own) of its table, sorted externally within work_mem. 23505 "could not create
 * unique index" with DETAIL "Key (a)=(1) is duplicated." The observer may be NULL.
 */
STATUS exec_build_index(const ExecEnv *env, const CatRelation *table, uint32_t index, const BuildObserver *observer);
/*
 * The same for an index that every running writer of the table maintains: merges the rows of a snapshot taken now with their entries. The
 * index is then complete for *out_snapshot and all later ones. After a failure it is incomplete but sound.
 */
STATUS exec_merge_index(const ExecEnv *env, const CatRelation *table, uint32_t index, const BuildObserver *observer,
                        Ts *out_snapshot);

/*
 * 23505 if the own row at `tid` is still there and another, committed or own, has its key; 23P01 if another conflicts with it under the
 * index's exclusion constraint. Waits for transactions that decide.
 */
STATUS exec_check_repeated(const ExecEnv *env, const CatRelation *table, uint32_t index, BTreeBytes key, Tid tid);

#endif
