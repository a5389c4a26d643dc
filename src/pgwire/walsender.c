/*
 * pgwire/walsender.c: the messages of a replication connection (section "Streaming Replication Protocol").
 *
 * The commands are in the module `replication`. Between two steps of a command the connection holds no thread.
 */
#include "pgwire/pgwire_int.h"

enum { COLUMNS_MAX = 8 };

/* ---- ReplOutput ---- */

static OutQueue *queue_of(void *owner)
{
    return &((Connection *)owner)->out;
}

static Status send_columns(void *owner, Lsn gate, const ReplColumn *columns, uint32_t n, Error *err)
{
    ReplyColumn described[COLUMNS_MAX];
    ASSERT(n <= COLUMNS_MAX);
    for (uint32_t i = 0; i < n; i++) {
        const Oid type = columns[i].type;
        const int fixed_bytes = type == OID_INT8 ? 8 : 4;
        described[i] = (ReplyColumn){.name = str_from(columns[i].name),
                                     .type_oid = type,
                                     .type_bytes = (int16_t)(type == OID_TEXT ? -1 : fixed_bytes),
                                     .typmod = -1};
    }
    return reply_row_description(queue_of(owner), gate, described, n, err);
}

static Status send_row(void *owner, Lsn gate, const Str *values, uint32_t n, Error *err)
{
    Reply r = reply_row_begin(queue_of(owner), (uint16_t)n);
    for (uint32_t i = 0; i < n; i++) {
        if (values[i].p == NULL) {
            reply_null(&r);
        } else {
            reply_value(&r, values[i].p, values[i].len);
        }
    }
    return reply_end(&r, gate, err);
}

static Status send_complete(void *owner, Lsn gate, const char *tag, Error *err)
{
    return reply_command_complete(queue_of(owner), gate, str_from(tag), err);
}

static Status send_copy_begin(void *owner, Lsn gate, bool both, Error *err)
{
    TRY(reply_copy_begin(queue_of(owner), gate, both ? 'W' : 'H', 0, 0, err));
    if (both) {
        order_event(&pg(owner)->order, ORDER_COPY_IN);
    }
    return ST_OK;
}

static Status send_copy_data(void *owner, Lsn gate, Str head, Str body, Error *err)
{
    Reply r = reply_begin(queue_of(owner), 'd');
    if (head.len > 0) {
        reply_bytes(&r, head.p, head.len);
    }
    if (body.len > 0) {
        reply_bytes(&r, body.p, body.len);
    }
    return reply_end(&r, gate, err);
}

static Status send_copy_end(void *owner, Lsn gate, Error *err)
{
    return reply_copy_done(queue_of(owner), gate, err);
}

/* The limit is that of connection_flush. With a lower one, steps that can send nothing would follow each other at once. */
static bool has_room(void *owner)
{
    return outq_queued_bytes(queue_of(owner)) < QUEUED_BYTES_MAX;
}

static const ReplOutput OUTPUT = {send_columns,   send_row,      send_complete, send_copy_begin,
                                  send_copy_data, send_copy_end, has_room};

Status walsender_open(Connection *c, Error *err)
{
    pg(c)->replication = replication_open(pg(c)->session, &OUTPUT, c);
    return pg(c)->replication != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

/* ---- a command ---- */

static void end_command(Connection *c, Status st)
{
    if (c->deadline == DEADLINE_STEP) {
        connection_set_deadline(c, DEADLINE_NONE, 0);
    }
    if (st == ST_CONNECTION_FAILURE || st == ST_PROTOCOL_VIOLATION) {
        Error problem;
        session_log_error(pg(c)->session);
        err_copy(&problem, session_error(pg(c)->session)); /* closing the session ends its error */
        connection_end(c, &problem);
    } else {
        query_end(c, st != ST_OK);
    }
}

static bool submit(Connection *c, Str text)
{
    bool is_sql = false;
    const Status st = replication_submit(pg(c)->replication, text, &is_sql);
    if (st != ST_OK) {
        end_command(c, st);
    } else if (!is_sql) {
        if (outq_has_due(&c->out)) { /* A command queues its own output, so it cannot lend it while it waits. */
            (void)connection_push(c);
        }
        pg(c)->work = WORK_REPLICATION;
    }
    return !is_sql;
}

static void receive(Connection *c, const WireMsg *m)
{
    Status st = ST_OK;
    if (m->type == WIRE_COPY_DATA) {
        st = replication_receive(pg(c)->replication, m->copy_data.bytes, m->copy_data.more);
    } else if (m->type == WIRE_COPY_DONE) {
        replication_client_done(pg(c)->replication);
        order_event(&pg(c)->order, ORDER_COPY_END);
    } else {
        st = err_set(&c->scratch->err, ST_PROTOCOL_VIOLATION, "invalid standby message type \"%c\"", m->type);
        session_fail(pg(c)->session, &c->scratch->err);
        replication_abandon(pg(c)->replication);
    }
    if (st != ST_OK) {
        end_command(c, st);
    }
}

bool walsender_message(Connection *c, const WireMsg *m)
{
    if (pg(c)->work == WORK_REPLICATION) {
        receive(c, m);
        return true;
    }
    return m->type == WIRE_QUERY && submit(c, m->query.text);
}

Status walsender_check(const WireMsg *m, Error *err)
{
    const bool runs_sql = m->type == WIRE_PARSE || m->type == WIRE_BIND || m->type == WIRE_EXECUTE;
    if (!runs_sql && m->type != WIRE_FUNCTION_CALL) {
        return ST_OK;
    }
    return err_set(err, ST_PROTOCOL_VIOLATION, "%s not supported in a replication connection",
                   runs_sql ? "extended query protocol" : "fastpath function calls");
}

bool walsender_advance(Connection *c)
{
    ReplNext next = {REPL_DONE, 0};
    const bool is_full = outq_queued_bytes(&c->out) >= SEND_BYTES && connection_flush(c, false);
    if (c->broken) {
        return false;
    }
    worker_statement_begin(c->worker);
    const Status st = replication_step(pg(c)->replication, !is_full, &next);
    if (st != ST_OK || next.step == REPL_DONE) {
        end_command(c, st);
    } else {
        query_tell(c, false);
        const bool is_timed = next.step == REPL_WAIT && next.wait_us > 0;
        connection_set_deadline(c, is_timed ? DEADLINE_STEP : DEADLINE_NONE, next.wait_us);
    }
    worker_statement_end(c->worker);
    return st != ST_OK || next.step != REPL_WAIT;
}
