/*
 * contrib/dblink/queries.c: the functions that run statements on a link: at once, through a cursor, or asynchronously.
 */
#include <stdio.h>

#include "contrib/dblink/dblink.h"

/* A call whose arguments are ([connection,] ... [, fail_on_error]). */
typedef struct Request {
    Session *s;
    RoutineCall *call;
    Str target;     /* p NULL: the unnamed link */
    uint32_t first; /* the number of the first argument between those two */
    bool fails_on_error;
    Dblink *link;
    Outcome outcome;
    bool has_failed; /* the error has been sent as a notice */
} Request;

/* `n_required` is the number of arguments in the function's shortest form. */
static Request read_request(Session *s, RoutineCall *call, uint32_t n_required)
{
    const Routine *r = call->routine;
    const bool has_flag = r->params[r->n_inputs - 1].type.oid == OID_BOOL;
    const bool has_target = r->n_inputs - has_flag > n_required;
    return (Request){.s = s,
                     .call = call,
                     .target = has_target ? native_text(call, 0) : (Str){0},
                     .first = has_target,
                     .fails_on_error = !has_flag || call->args[r->n_inputs - 1].value.b};
}

/* ---- errors of the server ---- */

static void remember_error(Dblink *link, const Error *e)
{
    const char *const labels[] = {"ERROR", "\nDETAIL", "\nHINT", "\nCONTEXT"};
    const char *const texts[] = {e->message, e->detail, e->hint, e->context};
    strbuf_reset(&link->last_error);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (texts[i] != NULL) {
            strbuf_printf(&link->last_error, "%s:  %s", labels[i], texts[i]);
        }
    }
}

/* Adds what was being done to an error of the server, and without fail_on_error turns it into a notice. */
static Status report(Request *q, Status st, const char *action)
{
    Error *err = &q->s->error;
    if (st != ST_FDW_ERROR && st != ST_CONNECTION_FAILURE) {
        return st;
    }
    remember_error(q->link, err);
    if (q->link->is_named) {
        frame_error_context(err, "while %s on dblink connection named \"%s\"", action, q->link->name);
    } else {
        frame_error_context(err, "while %s on unnamed dblink connection", action);
    }
    if (q->fails_on_error) {
        return st;
    }
    Error notice;
    err_copy(&notice, err);
    err_clear(err);
    frame_notice(q->s, "NOTICE", &notice);
    if (q->call->routine->returns_set) {
        routine_return_nothing(q->call);
    }
    q->has_failed = true;
    return ST_OK;
}

static Status exchange(Request *q, Str sql)
{
    TRY(dblink_send(q->link, sql));
    return dblink_receive(q->link, LAST_RESULT, q->call->routine->returns_set ? q->call : NULL, &q->outcome);
}

static Status run(Request *q, Str sql, const char *action)
{
    return report(q, exchange(q, sql), action);
}

/* ---- whole statements ---- */

static Status run_argument(Request *q, const char *action)
{
    TRY(dblink_acquire(q->s, q->target, &q->link));
    const Status st = run(q, native_text(q->call, q->first), action);
    dblink_release(q->s, q->link);
    return st;
}

Status dblink_record(Session *s, Frame *f, RoutineCall *call)
{
    Request q = read_request(s, call, 1);
    (void)f;
    return run_argument(&q, "executing query");
}

Status dblink_exec(Session *s, Frame *f, RoutineCall *call)
{
    Request q = read_request(s, call, 1);
    (void)f;
    TRY(run_argument(&q, "executing command"));
    if (q.outcome.has_rows) {
        return err_set(&s->error, ST_PROHIBITED_SQL_STATEMENT_ATTEMPTED, "statement returning results not allowed");
    }
    return native_return_text(s, call, str_from(q.has_failed ? "ERROR" : q.outcome.tag));
}

/* ---- cursors ---- */

/* As in PostgreSQL, the name of a cursor is SQL, like its query: the caller quotes it where that is needed. */
static Status run_on_cursor(Request *q, const char *before, const char *after, Str rest, const char *verb)
{
    Arena *arena = q->s->cx.arena;
    const Str name = native_text(q->call, q->first);
    const char *sql = arena_printf(arena, "%s %.*s%s%.*s", before, (int)name.len, name.p, after, (int)rest.len, rest.p);
    const char *action = arena_printf(arena, "%s cursor \"%.*s\"", verb, (int)name.len, name.p);
    return sql != NULL && action != NULL ? run(q, str_from(sql), action) : ctx_nomem(&q->s->cx, name.len + rest.len);
}

static Status return_success(const Request *q)
{
    return native_return_text(q->s, q->call, str_from(q->has_failed ? "ERROR" : "OK"));
}

Status dblink_open(Session *s, Frame *f, RoutineCall *call)
{
    Request q = read_request(s, call, 2);
    (void)f;
    TRY(dblink_find(s, q.target, &q.link));
    const RemoteConnection *remote = q.link->remote;
    const bool begins = !remote_is_broken(remote) && remote->client->state == 'I';
    if (begins) {
        q.link->n_cursors = 0;
        TRY(exchange(&q, STR_LIT("BEGIN")));
    }
    q.link->n_cursors += begins || q.link->n_cursors > 0;
    TRY(run_on_cursor(&q, "DECLARE", " CURSOR FOR ", native_text(call, q.first + 1), "opening"));
    return return_success(&q);
}

Status dblink_fetch(Session *s, Frame *f, RoutineCall *call)
{
    Request q = read_request(s, call, 2);
    char fetch[sizeof "FETCH -2147483648 FROM"];
    (void)f;
    (void)snprintf(fetch, sizeof fetch, "FETCH %d FROM", call->args[q.first + 1].value.i32);
    TRY(dblink_find(s, q.target, &q.link));
    return run_on_cursor(&q, fetch, "", STR_LIT(""), "fetching from");
}

Status dblink_close(Session *s, Frame *f, RoutineCall *call)
{
    Request q = read_request(s, call, 1);
    (void)f;
    TRY(dblink_find(s, q.target, &q.link));
    TRY(run_on_cursor(&q, "CLOSE", "", STR_LIT(""), "closing"));
    if (!q.has_failed && q.link->n_cursors > 0 && --q.link->n_cursors == 0) {
        TRY(exchange(&q, STR_LIT("COMMIT")));
    }
    return return_success(&q);
}

/* ---- asynchronous statements ---- */

static Status return_flag(Session *s, RoutineCall *call, bool flag)
{
    return routine_return_value(s, call, &(ExprParam){.value.i32 = flag});
}

Status dblink_send_query(Session *s, Frame *f, RoutineCall *call)
{
    Dblink *link = NULL;
    (void)f;
    TRY(dblink_find(s, native_text(call, 0), &link));
    if (dblink_has_results(link)) {
        session_notice(s, "NOTICE", ST_OK, NULL, "could not send query: another command is already in progress");
        return return_flag(s, call, false);
    }
    const Status st = dblink_send(link, native_text(call, 1));
    if (st != ST_CONNECTION_FAILURE) {
        return st == ST_OK ? return_flag(s, call, true) : st;
    }
    remember_error(link, &s->error);
    err_clear(&s->error);
    session_notice(s, "NOTICE", ST_OK, NULL, "could not send query: the connection was lost");
    return return_flag(s, call, false);
}

Status dblink_is_busy(Session *s, Frame *f, RoutineCall *call)
{
    Dblink *link = NULL;
    bool is_busy = false;
    (void)f;
    TRY(dblink_find(s, native_text(call, 0), &link));
    TRY(dblink_read_ahead(link, &is_busy));
    return return_flag(s, call, is_busy);
}

Status dblink_get_result(Session *s, Frame *f, RoutineCall *call)
{
    Request q = read_request(s, call, 0);
    (void)f;
    TRY(dblink_find(s, q.target, &q.link));
    return report(&q, dblink_receive(q.link, NEXT_RESULT, call, &q.outcome), "executing query");
}

Status dblink_cancel_query(Session *s, Frame *f, RoutineCall *call)
{
    Dblink *link = NULL;
    (void)f;
    TRY(dblink_find(s, native_text(call, 0), &link));
    if (remote_is_broken(link->remote)) {
        return native_return_text(s, call, STR_LIT("connection to the remote server was lost"));
    }
    client_cancel(link->remote->client);
    return native_return_text(s, call, STR_LIT("OK"));
}

static Status return_notification(Session *s, RoutineCall *call, Str body)
{
    char pid[sizeof "-2147483648"];
    (void)snprintf(pid, sizeof pid, "%d", (int32_t)message_u32(&body));
    const Str channel = message_string(&body), payload = message_string(&body);
    return text_rows_return(s, call, (const Str[]){channel, str_from(pid), payload});
}

Status dblink_get_notify(Session *s, Frame *f, RoutineCall *call)
{
    Dblink *link = NULL;
    bool unused = false;
    (void)f;
    if (call->routine->n_columns != 3) {
        return text_rows_mismatch(s, "A notification has three columns.");
    }
    TRY(dblink_find(s, call->routine->n_inputs == 1 ? native_text(call, 0) : (Str){0}, &link));
    TRY(dblink_read_ahead(link, &unused));
    for (Str body; dblink_take_notification(link, &body);) {
        TRY(return_notification(s, call, body));
    }
    return ST_OK;
}
