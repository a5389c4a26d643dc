/*
 * session/statement/param_rows.h: one run of a prepared INSERT for many rows of parameters, for callers in this
 * process.
 *
 * Key idea: a copy of the statement is bound with its parameters as the columns of an input (BindEnv.params_are_rows),
 * and the portal feeds that input. So the rows are one statement, and reach the table and its indexes in batches.
 */
#ifndef RDB_SESSION_STATEMENT_PARAM_ROWS_H
#define RDB_SESSION_STATEMENT_PARAM_ROWS_H

#include "expr/eval.h"
#include "session/session.h"

typedef struct ParamFeed {
    const ExprParam *values; /* row by row, one for each parameter of the statement */
    size_t n_rows;
    /*
     * If set, it takes the place of `values`, and n_rows is a bound. It fills an empty chunk, or leaves it so at the
     * end.
     */
    Status (*fill)(void *fill_arg, const ValueType *types, Chunk *chunk);
    void *fill_arg;
    /* Private, and zero at first: */
    size_t fed;
    const ValueType *types;
    Chunk *chunk; /* on the portal's arena */
} ParamFeed;

/*
 * Runs a prepared INSERT once for all rows of `feed`, and otherwise acts as session_run. The feed and its strings must
 * stay valid until the first portal_next has returned. Fails with 0A000 unless the statement is an INSERT with one row
 * of VALUES and no parameter elsewhere.
 */
STATUS session_run_rows(Session *s, Statement *st, ParamFeed *feed, Portal **holder);

#endif
