/*
 * pgwire/convert.c: the texts of messages, for a client whose encoding is not UTF-8. Rows are in rows.c.
 */
#include "pgwire/pgwire_int.h"
#include "session/whole_error.h"

/* ---- requests ---- */

static Ctx *scratch_ctx(Connection *c, Ctx *out_cx)
{
    ctx_init(out_cx, &c->scratch->err, session_ctx(pg(c)->session)->budget, &c->scratch->arena);
    return out_cx;
}

Status convert_request(Connection *c, Converter *converter, WireMsg *io_message)
{
    Ctx storage;
    Ctx *cx = scratch_ctx(c, &storage);
    switch (io_message->type) {
    case WIRE_QUERY: return client_statement_in(pg(c)->session, converter, cx, &io_message->query.text);
    case WIRE_PARSE:
        TRY(client_text_in(converter, cx, &io_message->parse.name));
        return client_statement_in(pg(c)->session, converter, cx, &io_message->parse.text);
    case WIRE_BIND:
        TRY(client_text_in(converter, cx, &io_message->bind.portal));
        return client_text_in(converter, cx, &io_message->bind.statement);
    case WIRE_DESCRIBE:
    case WIRE_CLOSE: return client_text_in(converter, cx, &io_message->object.name);
    case WIRE_EXECUTE: return client_text_in(converter, cx, &io_message->execute.portal);
    case WIRE_COPY_FAIL: return client_text_in(converter, cx, &io_message->copy_fail.message);
    default: return ST_OK;
    }
}

Status convert_parameters(Connection *c, Converter *converter, SessionValue *io_values, uint32_t n)
{
    Ctx storage;
    Ctx *cx = scratch_ctx(c, &storage);
    for (uint32_t i = 0; i < n; i++) {
        Str text = {io_values[i].p, io_values[i].len};
        if (text.p != NULL && !io_values[i].binary) {
            TRY(client_text_in(converter, cx, &text));
            io_values[i].p = text.p;
            io_values[i].len = (uint32_t)text.len; /* a message is at most 1 GiB, and a byte becomes at most three */
        }
    }
    return ST_OK;
}

/* ---- answers ---- */

Status convert_column_names(Connection *c, Converter *converter, ReplyColumn *io_columns, uint32_t n, Error *err)
{
    Ctx cx;
    ctx_init(&cx, err, session_ctx(pg(c)->session)->budget, &c->scratch->arena);
    for (uint32_t i = 0; i < n; i++) {
        TRY(client_text_out(converter, &cx, &io_columns[i].name));
    }
    return ST_OK;
}

Status convert_problem(Connection *c, Lsn gate, ReplySeverity severity, const Error *problem, Error *err)
{
    Converter *converter = answer_converter(c);
    Error converted;
    if (LIKELY(converter == NULL && problem->whole_id == 0)) {
        return reply_problem(&c->out, gate, severity, problem, err);
    }
    if (converter == NULL) {
        const ErrorTexts whole = whole_error_texts(pg(c)->session, problem);
        err_copy(&converted, problem);
        converted.message = whole.message;
        converted.detail = whole.detail;
        converted.hint = whole.hint;
        return reply_problem(&c->out, gate, severity, &converted, err);
    }
    client_error_out(converter, problem, &converted);
    return reply_problem(&c->out, gate, severity, &converted, err);
}

Status convert_parameter_status(Connection *c, Str name, Str value)
{
    Converter *converter = answer_converter(c);
    Lsn gate = session_gate(pg(c)->session);
    if (LIKELY(converter == NULL)) {
        return reply_parameter(&c->out, gate, name, value, &c->scratch->err);
    }
    StrBuf text;
    strbuf_init(&text, converter->budget);
    converter_from_utf8_lossy(converter, value, &text);
    Status st = text.failed ? err_set(&c->scratch->err, ST_OUT_OF_MEMORY, NULL)
                            : reply_parameter(&c->out, gate, name, strbuf_str(&text), &c->scratch->err);
    strbuf_done(&text);
    return st;
}

Status convert_notification(Connection *c, const SessionNotification *n)
{
    Converter *converter = answer_converter(c);
    Lsn gate = session_gate(pg(c)->session);
    Error *err = &c->scratch->err;
    if (LIKELY(converter == NULL)) {
        return reply_notification(&c->out, gate, (uint32_t)n->pid, str_from(n->channel), str_from(n->payload), err);
    }
    StrBuf texts;
    strbuf_init(&texts, converter->budget);
    converter_from_utf8_lossy(converter, str_from(n->channel), &texts);
    size_t split = texts.len;
    converter_from_utf8_lossy(converter, str_from(n->payload), &texts);
    Status st = texts.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL)
                             : reply_notification(&c->out, gate, (uint32_t)n->pid, (Str){texts.p, split},
                                                  (Str){texts.p + split, texts.len - split}, err);
    strbuf_done(&texts);
    return st;
}
