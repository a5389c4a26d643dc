/*
 * pgwire/call.c: the FunctionCall message, which clients use for large objects.
 *
 * A call runs as the statement SELECT f($1, ...), so privileges, the audit log and the statement firewall apply to it.
 * Only built-in functions can be called.
 */
#include "base/try.h"
#include "pgwire/pgwire_int.h"

static Status statement_text(Error *err, const WireMsg *m, StrBuf *out)
{
    const FnRow *fn = fn_by_oid(m->call.function);
    if (fn == NULL) {
        return m->call.function >= OID_FIRST_NORMAL
                   ? err_set(err, ST_FEATURE_NOT_SUPPORTED,
                             "calling user-defined functions by message is not supported")
                   : err_set(err, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", m->call.function);
    }
    if (fn->kind != 'f' || (fn->flags & FN_RETSET) != 0) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "cannot call function \"%s\" via fastpath interface", fn->name);
    }
    if (m->call.values.n != fn->nargs) {
        return err_set(err, ST_PROTOCOL_VIOLATION,
                       "function call message contains %u arguments but function requires %u", m->call.values.n,
                       fn->nargs);
    }
    strbuf_printf(out, "SELECT pg_catalog.\"%s\"(", fn->name);
    for (unsigned i = 0; i < fn->nargs; i++) {
        const TypeRow *type = type_by_oid(fn->args[i]);
        strbuf_printf(out, "%s$%u::pg_catalog.\"%s\"", i > 0 ? ", " : "", i + 1, type != NULL ? type->name : "unknown");
    }
    strbuf_putc(out, ')');
    return out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* The values point into the message, or into the scratch arena. */
static Status read_values(Connection *c, const WireMsg *m, SessionValue **out_values)
{
    const uint32_t n = m->call.values.n;
    size_t cursor = 0;
    Str value;
    bool null = false;
    *out_values = ARENA_ARRAY(&c->scratch->arena, SessionValue, n + 1u);
    TRY(*out_values != NULL ? ST_OK : err_set(&c->scratch->err, ST_OUT_OF_MEMORY, NULL));
    for (uint32_t i = 0; i < n && wire_value_next(m->call.values, &cursor, &value, &null); i++) {
        (*out_values)[i] = (SessionValue){
            .p = null ? NULL : value.p, .len = (uint32_t)value.len, .binary = wire_format_at(m->call.formats, i) == 1};
    }
    Converter *converter = answer_converter(c);
    return converter != NULL ? convert_parameters(c, converter, *out_values, n) : ST_OK;
}

/* The result as the client asked for it. */
typedef struct Result {
    bool binary, is_null;
    StrBuf bytes;
} Result;

static Status keep_result(Connection *c, const Portal *portal, const Chunk *chunk, Result *out)
{
    Session *s = pg(c)->session;
    FnCtx fx = {.cx = session_ctx(s), .arena = &c->scratch->arena, .facts = session_facts(s)};
    const ValueType *type = &portal_columns(portal)->v[0].type, text = value_type_of(OID_TEXT);
    const uint32_t row = sel_row(chunk->sel, 0);
    const Vector *column = &chunk->columns[0];
    StrView shown;
    out->is_null = vec_is_null(column, row);
    if (out->is_null || out->binary) {
        return out->is_null ? ST_OK : type_send(&fx, type, vec_at(column, row), &out->bytes);
    }
    TRY(type_out(&fx, type, vec_at(column, row), &out->bytes));
    TRY(heap_str(fx.arena, out->bytes.p, out->bytes.len, &shown) ? ST_OK : ctx_nomem(fx.cx, out->bytes.len));
    strbuf_reset(&out->bytes);
    return type_send(&fx, &text, &shown, &out->bytes); /* in the client's encoding */
}

static Status run(Connection *c, Result *out)
{
    Session *s = pg(c)->session;
    Portal *portal = NULL;
    TRY(session_next_statement(s, &portal));
    for (PortalState state = PORTAL_READY; state != PORTAL_DONE;) {
        Chunk *chunk = NULL;
        TRY(portal_next(portal, 0, &chunk, &state));
        Status st = chunk != NULL && chunk_rows(chunk) > 0 ? keep_result(c, portal, chunk, out) : ST_OK;
        st = st == ST_OK && out->bytes.failed ? ctx_nomem(session_ctx(s), out->bytes.len) : st;
        if (st != ST_OK) {
            session_fail(s, session_ctx(s)->err);
            return st;
        }
    }
    const Status st = session_next_statement(s, &portal);
    return st == ST_END ? ST_OK : st;
}

static void send_result(Connection *c, const Result *result)
{
    Reply r = reply_begin(&c->out, 'V');
    if (result->is_null) {
        reply_null(&r);
    } else {
        reply_value(&r, result->bytes.len > 0 ? result->bytes.p : "", result->bytes.len);
    }
    connection_sent(c, reply_end(&r, session_gate(pg(c)->session), &c->scratch->err));
}

Status call_function(Connection *c, const WireMsg *m)
{
    Session *s = pg(c)->session;
    Result result = {.binary = m->call.result_format == 1, .is_null = true};
    SessionValue *values = NULL;
    StrBuf text;
    strbuf_init(&text, session_ctx(s)->budget);
    strbuf_init(&result.bytes, session_ctx(s)->budget);
    Status st = statement_text(&c->scratch->err, m, &text);
    st = st == ST_OK ? read_values(c, m, &values) : st;
    if (st != ST_OK) {
        session_fail(s, &c->scratch->err);
    }
    st = st == ST_OK ? LENDING_OUTPUT(c, session_submit_with(s, text.p, text.len, values, m->call.values.n)) : st;
    st = st == ST_OK ? SENDING_NOTICES(c, run(c, &result)) : st;
    st = st == ST_OK ? LENDING_OUTPUT(c, session_end_of_batch(s)) : st;
    if (st == ST_OK) {
        query_tell(c, false);
        send_result(c, &result);
    }
    strbuf_done(&result.bytes);
    strbuf_done(&text);
    return st;
}
