/*
 * grpc/flight/execution.h: the statements of one call, in a transaction of the client's or in one of their own.
 *
 *     execution_enter --> [execution_describe] --> execution_start, execution_advance ... --> execution_finish
 *
 * A call that fails after execution_enter fails the client's transaction, as an error does on any protocol. A call that
 * the client leaves rolls it back.
 */
#ifndef RDB_GRPC_FLIGHT_EXECUTION_H
#define RDB_GRPC_FLIGHT_EXECUTION_H

#include "arrow/field.h"
#include "catalog/shard/groups.h"
#include "grpc/flight/handles.h"
#include "http/sql_run.h"

/* A zeroed one has done nothing. */
typedef struct Execution {
    Handle *transaction; /* the client's; NULL = none */
    Session *session;    /* NULL until execution_enter has succeeded */
    bool has_own_block, has_finished;
    SqlRequest request;
    Str rows_left; /* of parameters */
    SqlRun run;
    int64_t affected_rows; /* by all runs */
} Execution;

/* All of it lives as long as the exchange. */
typedef struct Description {
    bool has_rows, only_reads;
    const ArrowField *columns, *params;
    uint32_t n_columns, n_params;
    GroupList groups; /* see partial_read_groups */
    uint64_t fingerprint;
} Description;

/* Gets the session of the transaction, or with an empty id any session. May return ST_WOULD_BLOCK. */
STATUS execution_enter(Execution *e, HttpExchange *x, Str transaction_id);
/* Analyses one statement without running it. */
STATUS execution_describe(Execution *e, HttpExchange *x, Str query, Description *out_description);
/*
 * Makes all runs from now on commit together, in execution_finish. Does nothing within a transaction of the client's.
 */
STATUS execution_join_runs(Execution *e, HttpExchange *x);

/*
 * Begins to run the request's query once for each of `rows` (parameters.h), of which there is one at least, or once if
 * it has no parameters. Its `params` and `flags` are not used, and n_params is the same in each call.
 */
STATUS execution_start(Execution *e, HttpExchange *x, const SqlRequest *request, Str rows);
/*
 * Executes the runs, and adds up their affected rows. Returns ST_OK when all have finished, or ST_WOULD_BLOCK if it
 * must be called again in the next step.
 */
STATUS execution_advance(Execution *e, HttpExchange *x);
/* Marks the execution as successful, after committing the transaction block that it has begun itself, if any. */
STATUS execution_finish(Execution *e, HttpExchange *x);
/*
 * Cleans up, however the call has ended. The client's transaction is released for its next call, or dropped if it
 * cannot go on.
 */
void execution_close(Execution *e, HttpExchange *x);

#endif
