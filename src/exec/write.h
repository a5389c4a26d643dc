/*
 * exec/write.h: rows into tables with all that hangs on them: NOT NULL, CHECK, indexes, uniqueness; and filling new indexes.
 *
 * Key idea: one writer for INSERT, UPDATE, DELETE and COPY. Order and texts of errors are PostgreSQL's (23502, 23514, 23505 with
 * DETAIL and object fields). Index keys are made by the catalog (catalog_index_key).
 */
#ifndef RDB_EXEC_WRITE_H
#define RDB_EXEC_WRITE_H

#include "exec/exec.h"

/*
 * Fills a new index from the newest rows (committed or own) of its table, sorted externally within work_mem. 23505 "could not create
 * unique index" with DETAIL "Key (a)=(1) is duplicated."
 */
STATUS exec_build_index(const ExecEnv *env, const CatRelation *table, uint32_t index);

/* 23505 if the own row at `tid` is still there and another, committed or own, has its key; waits for transactions that decide. */
STATUS exec_check_repeated(const ExecEnv *env, const CatRelation *table, uint32_t index, BTreeBytes key, Tid tid);

#endif
