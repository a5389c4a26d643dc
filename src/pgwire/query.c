/*
 * pgwire/query.c: messages of a logged-in client to calls of the session, and its answers to messages.
 *
 * A statement is a loop over portal_next that can stop after any chunk, when the output queue is full, and go on in a later turn
 * (connection.c), perhaps on another thread. Queries and Execute share it; they differ in what comes before and after.
 *
 * CommandComplete of a Query's last statement waits until its transaction has ended: a commit that fails is answered by
 * its error alone, and the message carries the commit's gate.
 */
#include <stdio.h>
#include <string.h>

#include "pgwire/pgwire_int.h"
#include "distributed/batch.h"
#include "net/task.h"
#include "session/statement/described.h"

/* ---- what the session has to tell ---- */

static ReplySeverity severity_of(const char *name)
{
    static const char *const names[] = {"DEBUG", "LOG", "INFO", "NOTICE"};
    for (unsigned i = 0; i < 4; i++) {
        if (strcmp(name, names[i]) == 0) {
            return (ReplySeverity)i;
        }
    }
    return REPLY_WARNING;
}

void query_tell(Connection *c, bool settings)
{
    Error *err = &c->scratch->err;
    SessionNotice notice;
    const char *name, *value;
    while (session_next_notice(pg(c)->session, &notice)) {
        connection_sent(
            c, convert_problem(c, session_gate(pg(c)->session), severity_of(notice.severity), &notice.error, err));
    }
    while (settings && session_next_report(pg(c)->session, &name, &value)) {
        (void)session_converter(pg(c)->session); /* a rollback may have changed client_encoding */
        connection_sent(c, convert_parameter_status(c, str_from(name), str_from(value)));
    }
}

/* While an interrupt keeps a full queue from being sent, notices stay in the session, which limits their number. */
void query_noticed(void *owner)
{
    Connection *c = owner;
    if (!pg(c)->sends_notices) {
        return;
    }
    connection_reclaim_output(c);
    if (outq_queued_bytes(&c->out) < QUEUED_BYTES_MAX || connection_push(c)) {
        query_tell(c, false);
        (void)connection_push(c);
    }
    connection_lend_output(c);
}

Status query_end_sending(Connection *c, Status st)
{
    pg(c)->sends_notices = false;
    return st;
}

bool query_notifications(Connection *c, uint64_t queued_bytes_max)
{
    SessionNotification n;
    while (outq_queued_bytes(&c->out) < queued_bytes_max) {
        if (c->broken || !session_next_notification(pg(c)->session, &n)) {
            return false;
        }
        connection_sent(c, convert_notification(c, &n));
    }
    return true;
}

static void send_ready(Connection *c)
{
    query_tell(c, true);
    /* Clients look for them when the answer is complete, so there is room even behind a result that has filled the queue. */
    (void)query_notifications(c, 2 * QUEUED_BYTES_MAX);
    connection_sent(
        c, reply_ready(&c->out, session_gate(pg(c)->session), session_status(pg(c)->session), &c->scratch->err));
    outq_mark_due(&c->out);
    order_event(&pg(c)->order, ORDER_READY);
    pg(c)->n_ready = pg(c)->n_ready == 0 ? 1 : 2;
}

static void send_tag(Connection *c, const char *tag)
{
    Error *err = &c->scratch->err;
    Lsn gate = session_gate(pg(c)->session);
    if (UNLIKELY(pg(c)->is_fenced)) {
        pg(c)->last_answer = tag[0] == '\0' ? ANSWERED_EMPTY : strcmp(tag, "COMMIT") == 0 ? ANSWERED_COMMIT : ANSWERED_OTHER;
    }
    connection_sent(c, tag[0] == '\0' ? reply_empty_query(&c->out, gate, err)
                                      : reply_command_complete(&c->out, gate, str_from(tag), err));
}

static void send_held_tag(Connection *c)
{
    if (pg(c)->has_tag) {
        pg(c)->has_tag = false;
        send_tag(c, pg(c)->tag);
    }
}

/* ---- errors ---- */

/*
 * The session's last call failed: ErrorResponse, or the end of the connection. False: it has ended. After a Query's error the caller ends the
 * Query.
 */
static bool send_error(Connection *c)
{
    const Error *e = session_error(pg(c)->session);
    pg(c)->work = WORK_NONE;
    pg(c)->portal = NULL;
    pg(c)->copy = COPY_NONE;
    session_log_error(pg(c)->session);
    if (e->status == ST_CRASH_SHUTDOWN || engine_state(server_engine(c->server), &c->scratch->err) != ST_OK) {
        server_failed(c->server);
        c->broken = true; /* without a reply */
        return false;
    }
    if (session_ends_with(e->status)) {
        Error problem;
        err_copy(&problem, e); /* closing the session ends its error */
        connection_end(c, &problem);
        return false;
    }
    query_tell(c, false);
    connection_sent(c, convert_problem(c, session_gate(pg(c)->session), REPLY_ERROR, e, &c->scratch->err));
    outq_mark_due(&c->out);
    order_event(&pg(c)->order, ORDER_ERROR);
    if (session_undo_is_due(pg(c)->session)) { /* ReadyForQuery follows it: by then the locks are free */
        connection_flush(c, false);
        connection_lend_output(c);
        session_undo_failed(pg(c)->session);
        connection_reclaim_output(c);
    }
    return true;
}

/* An error of ours in the answer or the message: the session is to treat it like one of its own. */
static void fail_session(Connection *c, const Error *e)
{
    connection_lend_output(c);
    session_fail(pg(c)->session, e);
    connection_reclaim_output(c);
}

/* ---- Query ---- */

/* Ends the implicit transaction; `failed`: an error was sent. */
static void end_query(Connection *c, bool failed)
{
    pg(c)->work = WORK_NONE;
    Status st = SENDING_NOTICES(c, session_end_of_batch(pg(c)->session));
    if (st != ST_OK && !failed) {
        pg(c)->has_tag = false;
        if (!send_error(c)) {
            return;
        }
    }
    send_held_tag(c);
    send_ready(c);
}

static void fail_query(Connection *c)
{
    if (send_error(c)) {
        end_query(c, true);
    }
}

void query_end(Connection *c, bool failed)
{
    if (failed) {
        fail_query(c);
    } else {
        end_query(c, false);
    }
}

/* Of a Query, which names no formats. */
static Status describe_rows(Connection *c)
{
    const LogicalColumns *columns = portal_columns(pg(c)->portal);
    RowFormats *formats = NULL;
    if (columns == NULL) {
        return ST_OK;
    }
    if (portal_wants_binary(pg(c)->portal)) {
        formats = portal_note(pg(c)->portal, sizeof *formats + 1);
        if (formats == NULL) {
            return err_set(&c->scratch->err, ST_OUT_OF_MEMORY, NULL);
        }
        formats->n = 1;
        formats->v[0] = 1;
    }
    return rows_describe(c, columns, formats, &c->scratch->err);
}

/* Begins the next statement; false: there was none, or it failed. */
static bool next_statement(Connection *c)
{
    Status st = LENDING_OUTPUT(c, session_next_statement(pg(c)->session, &pg(c)->portal));
    if (st == ST_END) {
        if (!pg(c)->answered) {
            pg(c)->has_tag = true;
            pg(c)->tag[0] = '\0'; /* EmptyQueryResponse */
        }
        end_query(c, false);
        return false;
    }
    send_held_tag(c);
    if (st != ST_OK) {
        fail_query(c);
        return false;
    }
    pg(c)->answered = true;
    if (describe_rows(c) != ST_OK) {
        fail_session(c, &c->scratch->err);
        fail_query(c);
        return false;
    }
    return true;
}

/* ---- portals ---- */

static void fail_work(Connection *c)
{
    if (pg(c)->work == WORK_QUERY) {
        fail_query(c);
    } else {
        send_error(c);
    }
}

static void end_portal(Connection *c)
{
    if (pg(c)->work == WORK_QUERY) {
        const char *tag = portal_tag(pg(c)->portal);
        size_t len = strlen(tag);
        ASSERT(len < sizeof pg(c)->tag);
        memcpy(pg(c)->tag, tag, len + 1); /* a format costs as much as the reply */
        pg(c)->has_tag = true;
        pg(c)->portal = NULL;
    } else {
        send_tag(c, portal_tag(pg(c)->portal));
        pg(c)->portal = NULL;
        pg(c)->work = WORK_NONE;
    }
}

static void begin_copy(Connection *c, bool in)
{
    bool binary = false;
    uint32_t columns = 0;
    bool known = in ? portal_is_copy_from(pg(c)->portal, &binary, &columns)
                    : portal_is_copy_to(pg(c)->portal, &binary, &columns);
    ASSERT(known);
    connection_sent(
        c, reply_copy_begin(&c->out, session_gate(pg(c)->session), in ? 'G' : 'H', binary, columns, &c->scratch->err));
    pg(c)->copy = in ? COPY_IN : COPY_OUT;
    if (in) {
        pg(c)->copy_due_us = 0;
        outq_mark_due(&c->out);
        order_event(&pg(c)->order, ORDER_COPY_IN);
    }
}

/* The next piece of COPY TO STDOUT. */
static void copy_out(Connection *c)
{
    Error *err = &c->scratch->err;
    Str data;
    if (SENDING_NOTICES(c, portal_copy_next(pg(c)->portal, &data)) != ST_OK) {
        fail_work(c);
    } else if (data.len > 0) {
        err_reuse(err);
        if (reply_copy_data(&c->out, session_gate(pg(c)->session), data, err) != ST_OK) {
            fail_session(c, err);
            fail_work(c);
        }
    } else {
        connection_sent(c, reply_copy_done(&c->out, session_gate(pg(c)->session), err));
        pg(c)->copy = COPY_NONE;
    }
}

static void run_portal(Connection *c)
{
    Chunk *chunk = NULL;
    PortalState state = PORTAL_READY;
    if (SENDING_NOTICES(c, portal_next(pg(c)->portal, pg(c)->rows_max, &chunk, &state)) != ST_OK) {
        fail_work(c);
        return;
    }
    query_tell(c, false);
    if (chunk != NULL) {
        if (rows_send(c, portal_columns(pg(c)->portal), portal_note(pg(c)->portal, sizeof(RowFormats)), chunk) !=
            ST_OK) {
            fail_session(c, session_ctx(pg(c)->session)->err);
            fail_work(c);
        }
        return;
    }
    switch (state) {
    case PORTAL_DONE: end_portal(c); break;
    case PORTAL_SUSPENDED:
        ASSERT(pg(c)->work == WORK_EXECUTE);
        connection_sent(c, reply_portal_suspended(&c->out, session_gate(pg(c)->session), &c->scratch->err));
        pg(c)->portal = NULL;
        pg(c)->work = WORK_NONE;
        break;
    case PORTAL_WANTS_COPY: begin_copy(c, true); break;
    case PORTAL_HAS_COPY: begin_copy(c, false); break;
    case PORTAL_READY: break; /* nothing yet: ask again */
    }
}

bool query_advance(Connection *c)
{
    bool room = true;
    worker_statement_begin(c->worker);
    while (pg(c)->work != WORK_NONE && pg(c)->copy != COPY_IN && !c->broken && room) {
        if (pg(c)->portal == NULL && !next_statement(c)) {
            continue;
        }
        if (pg(c)->copy == COPY_OUT) {
            copy_out(c);
        } else {
            run_portal(c);
        }
        room = outq_queued_bytes(&c->out) < SEND_BYTES || !connection_flush(c, false);
    }
    worker_statement_end(c->worker);
    return room;
}

void query_interrupted(Connection *c)
{
    if (pg(c)->work == WORK_REPLICATION) {
        return; /* each step looks for interrupts */
    }
    worker_statement_begin(c->worker);
    if (LENDING_OUTPUT(c, session_poll(pg(c)->session)) != ST_OK) {
        send_held_tag(c); /* between two statements of a Query the error is the second one's */
        fail_work(c);
    }
    worker_statement_end(c->worker);
}

void query_abandon(Connection *c)
{
    pg(c)->work = WORK_NONE;
    pg(c)->portal = NULL;
    pg(c)->copy = COPY_NONE;
    pg(c)->has_tag = false;
}

/* ---- the extended protocol ---- */

static Status parse(Connection *c, const WireMsg *m)
{
    Error *err = &c->scratch->err;
    uint32_t n = m->parse.types.n;
    Oid *types = ARENA_ARRAY(&c->scratch->arena, Oid, n);
    if (types == NULL) {
        fail_session(c, (err_set(err, ST_OUT_OF_MEMORY, NULL), err));
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < n; i++) {
        types[i] = wire_int32_at(m->parse.types, i);
    }
    Status st =
        LENDING_OUTPUT(c, session_parse(pg(c)->session, m->parse.name.p, m->parse.text.p, m->parse.text.len, types, n));
    if (st == ST_OK) {
        connection_sent(c, reply_parse_complete(&c->out, session_gate(pg(c)->session), err));
    }
    return st;
}

/* Notes with the portal how its columns are to be sent. */
static Status note_formats(const Portal *portal, WireInt16s formats, RowFormats *out, Error *err)
{
    const LogicalColumns *columns = portal_columns(portal);
    if (columns == NULL) {
        return ST_OK; /* any number will do, as with PostgreSQL */
    }
    if (formats.n > 1 && formats.n != columns->n) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "bind message has %u result formats but query has %u columns",
                       formats.n, columns->n);
    }
    out->n = formats.n;
    for (uint32_t i = 0; i < formats.n; i++) {
        out->v[i] = (uint8_t)wire_int16_at(formats, i);
    }
    return ST_OK;
}

/* Has the rest of the batch arrived, and does it only describe and execute the unnamed portal? */
static bool is_lone_execute_next(const WireIn *in)
{
    static const char rest[] = {WIRE_DESCRIBE, 0, 0, 0, 6, 'P', 0, WIRE_EXECUTE, 0, 0, 0, 9, 0, 0, 0, 0, 0, WIRE_SYNC};
    enum { DESCRIBE_BYTES = 7, EXECUTE_BYTES = sizeof rest - DESCRIBE_BYTES };
    const Str next = wire_pending(in);
    return (next.len >= sizeof rest && memcmp(next.p, rest, sizeof rest) == 0) ||
           (next.len >= EXECUTE_BYTES && memcmp(next.p, rest + DESCRIBE_BYTES, EXECUTE_BYTES) == 0);
}

static Status bind(Connection *c, const WireMsg *m)
{
    Error *err = &c->scratch->err;
    uint32_t n = m->bind.values.n;
    SessionValue *values = ARENA_ARRAY(&c->scratch->arena, SessionValue, n);
    if (values == NULL) {
        fail_session(c, (err_set(err, ST_OUT_OF_MEMORY, NULL), err));
        return ST_OUT_OF_MEMORY;
    }
    size_t cursor = 0;
    Str value;
    bool null;
    for (uint32_t i = 0; i < n && wire_value_next(m->bind.values, &cursor, &value, &null); i++) {
        values[i] = (SessionValue){
            .p = null ? NULL : value.p, .len = (uint32_t)value.len, .binary = wire_format_at(m->bind.formats, i) == 1};
    }
    Converter *converter = answer_converter(c);
    if (UNLIKELY(converter != NULL) && convert_parameters(c, converter, values, n) != ST_OK) {
        fail_session(c, err);
        return err->status;
    }
    Portal *portal = NULL;
    session_foresee_bind(pg(c)->session, m->bind.portal.len == 0 && is_lone_execute_next(&pg(c)->in));
    Status st = LENDING_OUTPUT(c, session_bind(pg(c)->session, m->bind.portal.p, m->bind.statement.p, values, n, &portal));
    if (st != ST_OK) {
        return st;
    }
    RowFormats *formats = portal_note(portal, sizeof *formats + m->bind.result_formats.n);
    st = formats == NULL ? err_set(err, ST_OUT_OF_MEMORY, NULL)
                         : note_formats(portal, m->bind.result_formats, formats, err);
    if (st != ST_OK) {
        fail_session(c, err);
        return st;
    }
    connection_sent(c, reply_bind_complete(&c->out, session_gate(pg(c)->session), err));
    return ST_OK;
}

static Status describe_columns(Connection *c, const LogicalColumns *columns, const RowFormats *formats)
{
    Error *err = &c->scratch->err;
    if (columns == NULL) {
        connection_sent(c, reply_no_data(&c->out, session_gate(pg(c)->session), err));
        return ST_OK;
    }
    Status st = rows_describe(c, columns, formats, err);
    if (st != ST_OK) {
        fail_session(c, err);
    }
    return st;
}

static Status describe(Connection *c, const WireMsg *m)
{
    if (m->object.what == 'P') {
        Portal *portal = NULL;
        Status st = session_portal(pg(c)->session, m->object.name.p, &portal);
        return st != ST_OK ? st : describe_columns(c, portal_columns(portal), portal_note(portal, sizeof(RowFormats)));
    }
    const Oid *params = NULL;
    uint32_t n = 0;
    const LogicalColumns *columns = NULL;
    Status st = LENDING_OUTPUT(c, session_describe_statement(pg(c)->session, m->object.name.p, &params, &n, &columns));
    if (st != ST_OK) {
        return st;
    }
    params = session_described_params(pg(c)->session, m->object.name.p);
    connection_sent(c, reply_parameter_description(&c->out, session_gate(pg(c)->session), params, n, &c->scratch->err));
    return describe_columns(c, columns, NULL);
}

static bool is_sync_next(const WireIn *in)
{
    static const char sync[] = {WIRE_SYNC, 0, 0, 0, 4};
    return wire_pending_bytes(in) >= sizeof sync && memcmp(wire_pending(in).p, sync, sizeof sync) == 0;
}

/* The run itself is query_advance's. */
static Status execute(Connection *c, const WireMsg *m)
{
    Status st = LENDING_OUTPUT(c, session_execute(pg(c)->session, m->execute.portal.p, &pg(c)->portal));
    if (st == ST_OK) {
        pg(c)->work = WORK_EXECUTE;
        pg(c)->rows_max =
            m->execute.rows_max <= INT32_MAX ? m->execute.rows_max : 0; /* PostgreSQL: negative is no limit */
        session_foresee_batch(pg(c)->session, pg(c)->rows_max == 0 && is_sync_next(&pg(c)->in) ? pg(c)->portal : NULL);
    }
    return st;
}

static void close_object(Connection *c, const WireMsg *m)
{
    if (m->object.what == 'P') {
        session_close_portal(pg(c)->session, m->object.name.p);
    } else {
        session_close_statement(pg(c)->session, m->object.name.p);
    }
    connection_sent(c, reply_close_complete(&c->out, session_gate(pg(c)->session), &c->scratch->err));
}

static void sync(Connection *c)
{
    if (SENDING_NOTICES(c, session_end_of_batch(pg(c)->session)) != ST_OK && !send_error(c)) {
        return;
    }
    send_ready(c);
}

/* ---- COPY FROM STDIN ---- */

/* A slow client would learn of a violated constraint only when it has filled a chunk. A fast one keeps the server too busy for this. */
bool query_copy_waits(Connection *c)
{
    ASSERT(pg(c)->copy == COPY_IN);
    if (pg(c)->copy_due_us == 0) {
        return false;
    }
    if (os_monotonic_us() < pg(c)->copy_due_us) {
        task_wake_at(c, pg(c)->copy_due_us);
        return false;
    }
    pg(c)->copy_due_us = 0;
    worker_statement_begin(c->worker);
    if (SENDING_NOTICES(c, portal_copy_catch_up(pg(c)->portal)) != ST_OK) {
        fail_work(c);
    }
    worker_statement_end(c->worker);
    return true;
}

static void copy_in(Connection *c, const WireMsg *m)
{
    enum { ROWS_WAIT_US = 200 * 1000 };
    Status st;
    if (m->type == WIRE_COPY_DATA) {
        if (pg(c)->copy_due_us == 0) {
            pg(c)->copy_due_us = os_monotonic_us() + ROWS_WAIT_US;
        }
        st = SENDING_NOTICES(c, portal_copy_data(pg(c)->portal, m->copy_data.bytes.p, m->copy_data.bytes.len));
    } else if (m->type == WIRE_COPY_DONE) {
        st = SENDING_NOTICES(c, portal_copy_end(pg(c)->portal, NULL));
    } else {
        st = LENDING_OUTPUT(c, portal_copy_end(pg(c)->portal, m->copy_fail.message.p));
    }
    if (st != ST_OK) {
        fail_work(c);
    } else if (m->type != WIRE_COPY_DATA) {
        pg(c)->copy = COPY_NONE; /* query_advance goes on */
        order_event(&pg(c)->order, ORDER_COPY_END);
    }
}

/* ---- all messages ---- */

static void begin_query(Connection *c, const WireMsg *m)
{
    pg(c)->work = WORK_QUERY;
    pg(c)->portal = NULL;
    pg(c)->rows_max = 0;
    pg(c)->answered = false;
    if (LENDING_OUTPUT(c, session_submit(pg(c)->session, m->query.text.p, m->query.text.len)) != ST_OK) {
        fail_query(c);
    }
}

static void function_call(Connection *c, const WireMsg *m)
{
    if (call_function(c, m) == ST_OK) {
        send_ready(c);
    } else {
        fail_query(c);
    }
    arena_reset(&c->scratch->arena);
}

static Status extended(Connection *c, const WireMsg *m)
{
    switch (m->type) {
    case WIRE_PARSE: return parse(c, m);
    case WIRE_BIND: return bind(c, m);
    case WIRE_DESCRIBE: return describe(c, m);
    case WIRE_EXECUTE: return execute(c, m);
    case WIRE_CLOSE: close_object(c, m); return ST_OK;
    default: outq_mark_due(&c->out); return ST_OK; /* Flush */
    }
}

static void handle(Connection *c, const WireMsg *m)
{
    if (UNLIKELY(pg(c)->replication != NULL) && walsender_message(c, m)) {
        return;
    }
    switch (m->type) {
    case WIRE_QUERY: begin_query(c, m); break;
    case WIRE_FUNCTION_CALL: function_call(c, m); break;
    case WIRE_SYNC: sync(c); break;
    case WIRE_COPY_DATA:
    case WIRE_COPY_DONE:
    case WIRE_COPY_FAIL: copy_in(c, m); break;
    default:
        if (extended(c, m) != ST_OK) {
            send_error(c);
        } else {
            query_tell(c, false);
        }
        arena_reset(&c->scratch->arena);
        break;
    }
}

void query_refuse(Connection *c, uint8_t type, const Error *err)
{
    fail_session(c, err);
    if (pg(c)->copy != COPY_NONE) {
        fail_work(c);
    } else if (type == WIRE_QUERY || type == WIRE_FUNCTION_CALL) {
        fail_query(c);
    } else if (type == WIRE_SYNC) {
        sync(c);
    } else {
        send_error(c);
    }
}

void query_message(Connection *c, const WireFrame *frame)
{
    Error *err = &c->scratch->err;
    WireMsg m;
    worker_statement_begin(c->worker);
    err_reuse(err);
    Converter *converter = session_converter(pg(c)->session);
    if (wire_decode(frame, err, &m) == ST_OK && (converter == NULL || convert_request(c, converter, &m) == ST_OK) &&
        (LIKELY(pg(c)->replication == NULL) || walsender_check(&m, err) == ST_OK)) {
        handle(c, &m);
    } else if (pg(c)->work == WORK_REPLICATION) {
        connection_end(c, err);
    } else {
        query_refuse(c, frame->type, err);
    }
    if (UNLIKELY(converter != NULL)) {
        arena_reset(&c->scratch->arena);
    }
    worker_statement_end(c->worker);
}
