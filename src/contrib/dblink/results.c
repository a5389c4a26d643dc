/*
 * contrib/dblink/results.c: reads the answers of a link's server, and turns rows into the result set of a call.
 */
#include <stdio.h>

#include "contrib/dblink/dblink.h"
#include "types/array/record.h"
#include "session/core.h"

enum { MESSAGE_HEADER_BYTES = 1 + sizeof(uint32_t), ROW_ARENA_BYTES = 4096 };

/* ---- queues of messages ---- */

static bool queue_is_empty(const MessageQueue *q)
{
    return q->at == q->bytes.len;
}

/* After a failure the queue is empty, so that it never holds a part of a message. */
static Status queue_add(Session *s, MessageQueue *q, ClientMessage m)
{
    if (queue_is_empty(q)) {
        strbuf_reset(&q->bytes);
        q->at = 0;
    }
    strbuf_putc(&q->bytes, m.type);
    message_put_u32(&q->bytes, (uint32_t)m.body.len);
    strbuf_append(&q->bytes, m.body.p, m.body.len);
    if (!q->bytes.failed) {
        return ST_OK;
    }
    q->at = q->bytes.len;
    return ctx_nomem(&s->cx, m.body.len);
}

static ClientMessage queue_take(MessageQueue *q)
{
    const char *header = q->bytes.p + q->at;
    const ClientMessage m = {header[0], {header + MESSAGE_HEADER_BYTES, load_be32(header + 1)}};
    q->at += MESSAGE_HEADER_BYTES + m.body.len;
    ASSERT(q->at <= q->bytes.len);
    return m;
}

bool dblink_take_notification(Dblink *link, Str *out_body)
{
    if (queue_is_empty(&link->notifications)) {
        return false;
    }
    *out_body = queue_take(&link->notifications).body;
    return true;
}

/* ---- messages ---- */

static bool ends_result(char type)
{
    return type == 'C' || type == 'I' || type == 'Z';
}

bool dblink_has_results(const Dblink *link)
{
    return link->remote->n_pending > 0 || !queue_is_empty(&link->read_ahead) || link->failure_ahead.status != ST_OK;
}

/* Waits for the next message. A notification is queued, and returned too. */
static Status next_message(Dblink *link, ClientMessage *out_message)
{
    Session *s = link->remote->session;
    if (!queue_is_empty(&link->read_ahead)) {
        *out_message = queue_take(&link->read_ahead);
        link->has_whole_result &= !queue_is_empty(&link->read_ahead);
        return ST_OK;
    }
    if (link->failure_ahead.status != ST_OK) {
        err_copy(&s->error, &link->failure_ahead);
        err_clear(&link->failure_ahead);
        return s->error.status;
    }
    TRY(remote_receive(link->remote, &s->error, out_message));
    return out_message->type == 'A' ? queue_add(s, &link->notifications, *out_message) : ST_OK;
}

static bool may_read_ahead(const Dblink *link)
{
    return !link->has_whole_result && link->failure_ahead.status == ST_OK && !remote_is_broken(link->remote) &&
           link->read_ahead.bytes.len - link->read_ahead.at < READ_AHEAD_BYTES;
}

Status dblink_read_ahead(Dblink *link, bool *out_is_busy)
{
    Session *s = link->remote->session;
    while (may_read_ahead(link)) {
        ClientMessage m;
        const Status st = remote_try_receive(link->remote, &link->failure_ahead, &m);
        if (st == ST_WOULD_BLOCK) {
            break;
        }
        if (s->error.status != ST_OK) { /* An interrupt belongs to this statement, not to the result. */
            err_clear(&link->failure_ahead);
            return st;
        }
        if (st == ST_OK) {
            const Status queued = queue_add(s, m.type == 'A' ? &link->notifications : &link->read_ahead, m);
            if (queued != ST_OK) {
                remote_abandon(link->remote); /* The result has lost rows. */
                return queued;
            }
            link->has_whole_result = ends_result(m.type);
        }
    }
    *out_is_busy = link->remote->n_pending > 0 && may_read_ahead(link);
    return ST_OK;
}

/* Reads what is left of the request. Only a failure of this session, such as a cancel, is returned. */
static Status drop_results(Dblink *link)
{
    Session *s = link->remote->session;
    Error unwanted;
    err_clear(&unwanted);
    err_clear(&link->failure_ahead);
    link->read_ahead.at = link->read_ahead.bytes.len;
    link->has_whole_result = false;
    return remote_finish(link->remote, &unwanted) != ST_OK ? s->error.status : ST_OK;
}

Status dblink_send(Dblink *link, Str sql)
{
    TRY(drop_results(link));
    strbuf_reset(&link->last_error);
    return remote_send_query(link->remote, sql, &link->remote->session->error);
}

/* ---- rows ---- */

typedef struct Reader {
    Session *s;
    Dblink *link;
    RoutineCall *call;  /* NULL: rows are dropped */
    SessionFacts facts; /* with the server's styles of dates and intervals */
    Arena heap;         /* of one row */
    Str *texts;
    ExprParam *values;
    Source **casts;  /* by column: checks a text against the domains in the column's type; NULL = it has none */
    bool is_in_rows; /* a RowDescription has come, and its CommandComplete has not */
    Outcome outcome;
} Reader;

static void adopt_styles(const Client *server, SessionFacts *io_facts)
{
    const char *order = strchr(server->date_style, ' ');
    if (order != NULL) {
        io_facts->date_order = strcmp(order, " DMY") == 0   ? DATEORDER_DMY
                               : strcmp(order, " YMD") == 0 ? DATEORDER_YMD
                                                            : DATEORDER_MDY;
    }
    io_facts->interval_style =
        strcmp(server->interval_style, "sql_standard") == 0 ? INTERVALSTYLE_SQL_STANDARD : INTERVALSTYLE_POSTGRES;
}

static Status refuse_row_type(Session *s)
{
    return err_set(&s->error, ST_DATATYPE_MISMATCH,
                   "remote query result rowtype does not match the specified FROM clause rowtype");
}

static Status prepare_cast(Session *s, const ValueType *type, Source **out_cast)
{
    StrBuf sql;
    strbuf_init(&sql, &s->budget);
    strbuf_puts(&sql, "SELECT $1::");
    Status st = catalog_format_type(&s->cx, &s->view, type_declared(type), -1, &sql);
    if (st == ST_OK) {
        st = sql.failed ? ctx_nomem(&s->cx, sql.len) : source_new(s, strbuf_str(&sql), out_cast);
    }
    strbuf_done(&sql);
    return st;
}

/* type_in knows only base types. The checks of a domain are SQL, so a cast runs them. */
static Status check_domains(Reader *r, uint32_t column)
{
    const Str text = r->texts[column];
    const ValueType type = value_type_of(OID_TEXT);
    const ExprParam value = {.value.str = strview_make(text.p != NULL ? text.p : "", (uint32_t)text.len),
                             .is_null = text.p == NULL};
    FrameArguments arguments = {.types = &type, .values = &value, .n = 1};
    const FrameVariables variables = frame_arguments(&arguments);
    FrameCounts unwanted;
    if (r->casts[column] == NULL) {
        TRY(prepare_cast(r->s, &r->call->routine->column_types[column], &r->casts[column]));
    }
    return frame_run(r->s->own->frame, source_only_statement(r->casts[column]), &(FrameRun){.variables = &variables},
                     &unwanted);
}

static Status return_texts(Reader *r)
{
    const Routine *routine = r->call->routine;
    FnCtx fx = {.cx = &r->s->cx, .arena = &r->heap, .facts = &r->facts};
    arena_reset(&r->heap);
    for (uint32_t i = 0; i < routine->n_columns; i++) {
        r->values[i].is_null = r->texts[i].p == NULL;
        if (!r->values[i].is_null) {
            TRY(type_in(&fx, &routine->column_types[i], r->texts[i], &r->heap, &r->values[i].value));
        }
        if (routine->column_types[i].domain != 0) {
            TRY(check_domains(r, i));
        }
    }
    return routine_return_row(r->s, r->call, r->values);
}

/* Of several statements only the last one's result counts. */
static Status begin_rows(Reader *r, Str description)
{
    r->is_in_rows = true;
    if (r->call == NULL) {
        return ST_OK;
    }
    if (r->call->routine->n_columns == 0) {
        return native_refuse_no_columns(r->s);
    }
    routine_return_nothing(r->call);
    if (!remote_is_broken(r->link->remote)) {
        adopt_styles(r->link->remote->client, &r->facts);
    }
    return message_u16(&description) == r->call->routine->n_columns ? ST_OK : refuse_row_type(r->s);
}

static Status take_row(Reader *r, Str body)
{
    if (r->call == NULL) {
        return ST_OK;
    }
    TRY(remote_split_row(body, r->call->routine->n_columns, &r->s->error, r->texts));
    return return_texts(r);
}

static Status end_statement(Reader *r, Str body)
{
    const Str tag = message_string(&body);
    if (!utf8_valid(tag.p, tag.len, NULL)) {
        return err_set(&r->s->error, ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "the remote server has sent a text that is not UTF-8");
    }
    (void)snprintf(r->outcome.tag, sizeof r->outcome.tag, "%.*s", (int)utf8_clip(tag.p, tag.len, TAG_BYTES - 1), tag.p);
    r->outcome.has_rows = r->is_in_rows;
    r->is_in_rows = false;
    return ST_OK;
}

/* Without a column definition list the row describes itself. Its column has the name that PostgreSQL gives it. */
static Status return_status_record(Reader *r)
{
    const ValueType type = value_type_of(OID_TEXT);
    const StrView tag = strview_make(r->outcome.tag, (uint32_t)strlen(r->outcome.tag));
    StrBuf record;
    strbuf_init(&record, &r->s->budget);
    record_begin(1, true, &record);
    record_put(&type, "status", &tag, &record);
    const Status st =
        record.failed ? ctx_nomem(&r->s->cx, record.len) : native_return_text(r->s, r->call, strbuf_str(&record));
    strbuf_done(&record);
    return st;
}

/* A command's result is its tag, as one row of one text column. */
static Status return_tag(Reader *r)
{
    const Routine *routine = r->call->routine;
    routine_return_nothing(r->call);
    if (routine->n_columns == 0) {
        return return_status_record(r);
    }
    if (routine->n_columns != 1 || routine->column_types[0].oid != OID_TEXT) {
        const Status st = refuse_row_type(r->s);
        err_detail(&r->s->error, "The result of a command is one column of type text.");
        return st;
    }
    r->texts[0] = str_from(r->outcome.tag);
    return return_texts(r);
}

static Status read_results(Reader *r, ResultScope scope)
{
    while (dblink_has_results(r->link)) {
        ClientMessage m;
        TRY(next_message(r->link, &m));
        switch (m.type) {
        case 'T': TRY(begin_rows(r, m.body)); break;
        case 'D': TRY(take_row(r, m.body)); break;
        case 'C': TRY(end_statement(r, m.body)); break;
        default: break;
        }
        if (scope == NEXT_RESULT && ends_result(m.type)) {
            break;
        }
    }
    return r->call != NULL && r->outcome.tag[0] != '\0' && !r->outcome.has_rows ? return_tag(r) : ST_OK;
}

Status dblink_receive(Dblink *link, ResultScope scope, RoutineCall *call, Outcome *out_outcome)
{
    Session *s = link->remote->session;
    const uint32_t n_columns = call != NULL ? call->routine->n_columns : 0;
    Reader r = {.s = s,
                .link = link,
                .call = call,
                .facts = s->facts,
                .texts = ARENA_ARRAY(s->cx.arena, Str, n_columns + 1U),
                .values = ARENA_ARRAY(s->cx.arena, ExprParam, n_columns + 1U),
                .casts = ARENA_ARRAY(s->cx.arena, Source *, n_columns + 1U)};
    const bool has_memory = r.texts != NULL && r.values != NULL && r.casts != NULL;
    arena_init(&r.heap, &s->budget, ROW_ARENA_BYTES);
    link->is_being_read = true;
    const Status st = has_memory ? read_results(&r, scope) : ctx_nomem(&s->cx, n_columns * sizeof *r.values);
    link->is_being_read = false;
    for (uint32_t i = 0; has_memory && i < n_columns; i++) {
        source_release(s, r.casts[i]);
    }
    arena_done(&r.heap);
    if (st == ST_QUERY_CANCELED || session_ends_with(st)) {
        remote_abandon(link->remote);
    }
    if (st != ST_OK) { /* Otherwise the request runs to its end, because a cancel would abort the link's transaction. */
        (void)!drop_results(link);
        return st;
    }
    *out_outcome = r.outcome;
    return ST_OK;
}
