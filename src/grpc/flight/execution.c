/*
 * grpc/flight/execution.c: sessions, transactions and runs for Flight's calls.
 */
#include "grpc/flight/execution.h"

#include <stdlib.h>

#include "arrow/writer.h"
#include "base/try.h"
#include "distributed/partial_read.h"
#include "grpc/flight/parameters.h"
#include "session/deferral.h"

/*
 * A transaction gets its session with its first statement. Drivers begin one as soon as they connect and after each
 * commit, and such a one should not hold a place of max_connections.
 */
Status execution_enter(Execution *e, HttpExchange *x, Str transaction_id)
{
    Session *session = NULL;
    if (e->session != NULL) {
        return ST_OK;
    }
    if (transaction_id.len > 0 && e->transaction == NULL) {
        TRY(handle_take(x, HANDLE_TRANSACTION, transaction_id, &e->transaction));
    }
    HttpSession *kept = e->transaction != NULL ? e->transaction->session : NULL;
    if (kept != NULL) {
        e->transaction->session = NULL;
        TRY(http_session_attach(x, kept));
    }
    TRY(http_session(x, &session));
    if (e->transaction != NULL && kept == NULL) {
        TRY(sql_run_command(x, session, STR_LIT("BEGIN"), SQL_IN_BLOCK));
    }
    e->session = session;
    return ST_OK;
}

/* ---- describing ---- */

static Status describe_params(Ctx *cx, const Oid *types, Description *d)
{
    ArrowField *fields = ARENA_ARRAY(cx->arena, ArrowField, d->n_params);
    for (uint32_t i = 0; i < d->n_params; i++) {
        const char *name = arena_printf(cx->arena, "$%u", i + 1);
        if (fields == NULL || name == NULL) {
            return ctx_nomem(cx, d->n_params * sizeof *fields);
        }
        TRY(arrow_field_for(cx, cx->arena, name, types[i], -1, &fields[i]));
    }
    d->params = fields;
    return ST_OK;
}

static Status describe(Ctx *cx, const Statement *statement, Description *out_description)
{
    const LogicalColumns *columns = NULL;
    const Oid *params = NULL;
    Description d = {.only_reads = session_statement_only_reads(statement)};
    session_statement_shape(statement, &params, &d.n_params, &columns);
    TRY(describe_params(cx, params, &d));
    if (columns != NULL) {
        d.has_rows = true;
        d.n_columns = columns->n;
        TRY(arrow_fields_of(cx, cx->arena, columns, &d.columns));
    }
    *out_description = d;
    return ST_OK;
}

Status execution_describe(Execution *e, HttpExchange *x, Str query, Description *out_description)
{
    Statement *statement = NULL;
    if (session_statement_new(e->session, query.p, query.len, &statement) != ST_OK) {
        return http_batch_failed(x, e->session);
    }
    const Status st = describe(http_ctx(x), statement, out_description);
    partial_read_groups(e->session, statement, &out_description->groups, &out_description->fingerprint);
    session_statement_free(e->session, statement);
    return st;
}

/* ---- running ---- */

Status execution_join_runs(Execution *e, HttpExchange *x)
{
    if (e->transaction == NULL && !e->has_own_block) {
        TRY(sql_run_command(x, e->session, STR_LIT("BEGIN"), SQL_IN_BLOCK));
        e->has_own_block = true;
    }
    return ST_OK;
}

static Status begin_run(Execution *e, HttpExchange *x)
{
    parameters_take_row(&e->rows_left, e->request.n_params, e->request.params);
    if (e->rows_left.len > 0) {
        TRY(execution_join_runs(e, x));
    }
    e->request.flags = SQL_HIDES_TAG | (e->transaction != NULL || e->has_own_block ? SQL_IN_BLOCK : 0);
    sql_run_begin(&e->run, x, e->session, &e->request);
    return ST_OK;
}

Status execution_start(Execution *e, HttpExchange *x, const SqlRequest *request, Str rows)
{
    SessionValue *values = e->request.params;
    ASSERT((request->n_params > 0) == (rows.len > 0));
    if (values == NULL && (values = ARENA_ARRAY(http_ctx(x)->arena, SessionValue, request->n_params)) == NULL) {
        return ctx_nomem(http_ctx(x), request->n_params * sizeof *values);
    }
    e->request = *request;
    e->request.params = values;
    e->rows_left = rows;
    return begin_run(e, x);
}

/* A tag that counts rows ends with their number. */
static int64_t rows_of_tag(const char *tag)
{
    const char *last = strrchr(tag, ' ');
    return last != NULL && ascii_digit(last[1]) ? strtoll(last + 1, NULL, 10) : 0;
}

Status execution_advance(Execution *e, HttpExchange *x)
{
    while (e->run.phase != SQL_IDLE) {
        TRY(sql_run_advance(&e->run));
        e->affected_rows += rows_of_tag(e->run.tag);
        sql_run_done(&e->run);
        TRY(e->rows_left.len > 0 ? begin_run(e, x) : ST_OK);
    }
    return ST_OK;
}

Status execution_finish(Execution *e, HttpExchange *x)
{
    ASSERT(e->run.phase == SQL_IDLE);
    TRY(e->has_own_block ? sql_run_command(x, e->session, STR_LIT("COMMIT"), 0) : ST_OK);
    e->has_finished = true;
    return ST_OK;
}

/* ---- the end of the call ---- */

/* Leaves the session idle or in a failed block. False: it cannot be used any more. */
static bool settle_failure(Session *session, const Error *problem)
{
    if (problem->status == ST_OK || session_ends_with(problem->status)) { /* without an error, the client has left */
        return false;
    }
    if (session_status(session) == 'T') {
        session_fail(session, problem);
        (void)!session_end_of_batch(session);
    }
    return session_status(session) == 'E';
}

void execution_close(Execution *e, HttpExchange *x)
{
    sql_run_done(&e->run);
    if (e->transaction == NULL) {
        return;
    }
    if (e->session == NULL || !(e->has_finished || settle_failure(e->session, http_error(x)))) {
        handle_drop(x, e->transaction); /* the exchange closes the session */
    } else if (session_status(e->session) == 'I') {
        handle_release(x, e->transaction); /* the statement was COMMIT or ROLLBACK, and the next one begins anew */
    } else {
        handle_release_with_session(x, e->transaction, e->session);
    }
}
