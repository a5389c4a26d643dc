/*
 * monitor/advice/advice_int.h: what the files of this folder share. Private.
 */
#ifndef RDB_MONITOR_ADVICE_ADVICE_INT_H
#define RDB_MONITOR_ADVICE_ADVICE_INT_H

#include "monitor/monitor_int.h"
#include "sysinfo/statements.h"

/* One query of the view. */
typedef struct Advisor {
    Session *s;
    FnCtx *fx;
    SrfState *rows;
} Advisor;

/* A statement that a row of the view names. */
typedef struct AdvisedStatement {
    const StatementRow *row;
    double cost_share; /* its estimated cost with the index, over that without; 0 = not known */
} AdvisedStatement;

/* A row of the view. What is 0 or NULL here is NULL there. */
typedef struct Advice {
    const char *kind;
    Oid table, index;
    const char *reason, *command;
    const uint64_t *index_bytes, *scans;
    int64_t since_us;
    const AdvisedStatement *statements;
    uint32_t n_statements;
} Advice;

/* ---- view.c ---- */

/* Adds one row to the view's result. */
STATUS advice_add(const Advisor *a, const Advice *advice);
/* Appends schema.name, with quotes where they are needed. */
STATUS advice_put_name(const Advisor *a, Oid schema, const char *name, StrBuf *out);

/* ---- surplus.c, missing.c ---- */

/* Examines the tables of the database, and adds rows for the indexes that could be dropped. */
STATUS advise_on_surplus(const Advisor *a);
/* Adds rows for the indexes that would speed up statements of pg_stat_statements. The search has a time limit. */
STATUS advise_on_missing(const Advisor *a);

/* ---- statement_plan.c ---- */

/*
 * Returns the plan of a recorded statement as the rows of a set-returning function. The arguments are its role, its
 * query id, and the format "text" or "json".
 */
STATUS statement_plan_rows(FnCtx *fx, SrfState *state, const void *const *args);

#endif
