/*
 * session/statement/direct.c: statements and runs for callers in this process, by pointer.
 *
 * A run is a portal without a name. It has no Sync behind it, so what a batch does for clients of the protocol is done here: outside of a
 * block a run's transaction ends with the run. One that must give way to another call is set aside: a cursor WITH HOLD from then on.
 */
#include "session/statement/direct.h"

#include "bind/derive/functions_used.h"
#include "session/core.h"
#include "session/log/shown_text.h"
#include "session/plan_cache/validation.h"

/* Outside of a block: the end of the transaction that calls have begun implicitly. */
static Status end_implicit(Session *s)
{
    SessionPrivate *own = s->own;
    Status st = own->block.state == BLOCK_NONE && own->block.begun ? SESSION_GUARDED(s, block_commit(s, NULL)) : ST_OK;
    arena_reset(&own->scratch);
    session_idle(s);
    return st;
}

/* ---- statements ---- */

Status session_statement_new(Session *s, const char *text, size_t len, Statement **out)
{
    Source *source = NULL;
    session_settings_refresh(s->settings);
    session_enter(s);
    session_running(s, (Str){text, len});
    Status st = SESSION_GUARDED(s, statement_new(s, (Str){text, len}, NULL, 0, true, &source));
    if (st == ST_OK) {
        st = end_implicit(s);
    }
    if (st != ST_OK) {
        source_release(s, source);
        return session_leave_parsed(s, (Str){text, len}, st);
    }
    *out = &source->statements[0];
    return ST_OK;
}

uint64_t session_definitions(Session *s)
{
    return atomic_load(&s->engine->definitions) + s->own->reads.own_definitions;
}

static Status lock_statement(Session *s, Statement *st, uint64_t definitions, bool *out_good)
{
    TRY(block_admits(s, st->tree));
    TRY(session_prepare(s));
    return statement_is_current(s, st, definitions, out_good);
}

Status session_statement_is_current(Session *s, Statement *st, uint64_t definitions, bool *out_is)
{
    *out_is = false;
    if (st->plan == NULL || definitions != session_definitions(s)) {
        return ST_OK;
    }
    session_settings_refresh(s->settings);
    session_enter(s);
    session_running_prepared(s, st);
    const Status status = SESSION_GUARDED(s, lock_statement(s, st, definitions, out_is));
    *out_is &= definitions == session_definitions(s);
    return session_leave(s, status == ST_OK ? end_implicit(s) : status);
}

void session_statement_free(Session *s, Statement *st)
{
    if (st != NULL) {
        source_release(s, st->source);
    }
}

void session_statement_shape(const Statement *st, const Oid **out_params, uint32_t *out_n_params,
                             const LogicalColumns **out_columns)
{
    *out_params = st->params;
    *out_n_params = st->n_params;
    *out_columns = st->columns;
}

static Status find_value_type(Session *s, Oid oid, ValueType *out)
{
    TRY(session_prepare(s));
    return catalog_value_type(&s->cx, &s->view, oid, -1, out);
}

Status session_value_type(Session *s, Oid oid, ValueType *out)
{
    session_enter(s);
    const Status st = SESSION_GUARDED(s, find_value_type(s, oid, out));
    return session_leave(s, st == ST_OK ? end_implicit(s) : st);
}

Status session_read_value(Session *s, const ValueType *type, const SessionValue *value, Arena *heap, void *out_value)
{
    FnCtx fx = {.cx = &s->cx, .arena = &s->own->scratch, .facts = &s->facts};
    const Str text = {value->p, value->len};
    session_enter(s);
    Status st = SESSION_GUARDED(s, session_prepare(s));
    if (st == ST_OK) {
        st = SESSION_GUARDED(s, (value->binary ? type_recv : type_in)(&fx, type, text, heap, out_value));
    }
    if (st == ST_OK) {
        st = end_implicit(s);
    }
    return session_leave(s, st);
}

/* Its text may have names out of the catalog. */
static bool is_named(Oid type)
{
    Oid element = type_element(type);
    type = element != 0 ? element : type;
    return type == OID_RECORD || type == OID_ACLITEM || type >= OID_FIRST_NORMAL ||
           (type_is_unsigned_i32(type) && type != OID_OID && type != OID_XID && type != OID_CID);
}

static SessionFacts facts_in_style(const Session *s, const ValueStyle *style)
{
    SessionFacts f = s->facts;
    f.timezone = &style->zone;
    f.date_style = style->date_style;
    f.date_order = style->date_order;
    f.interval_style = style->interval_style;
    f.extra_float_digits = style->extra_float_digits;
    f.bytea_escape = style->bytea_escape;
    f.dollar_currency = style->dollar_currency;
    return f;
}

/* `style` NULL: that of the session. */
static Status write_value(Session *s, const ValueStyle *style, const ValueType *type, const void *value, bool binary,
                          StrBuf *out)
{
    FnCtx fx = {.cx = &s->cx, .arena = &s->own->scratch, .facts = &s->facts};
    SessionFacts styled;
    bool begins = UNLIKELY(s->txn == NULL && is_named(type->oid)); /* rows may outlive their transaction */
    session_enter(s);
    Status st = begins ? SESSION_GUARDED(s, session_prepare(s)) : ST_OK;
    if (style != NULL) {
        styled = facts_in_style(s, style);
        fx.facts = &styled;
    }
    if (st == ST_OK) {
        st = SESSION_GUARDED(s, (binary ? type_send : type_out)(&fx, type, value, out));
    }
    if (st == ST_OK && out->failed) {
        st = ctx_nomem(&s->cx, out->len);
    }
    if (st == ST_OK && begins) {
        st = end_implicit(s);
    }
    return session_leave(s, st);
}

Status session_write_value(Session *s, const ValueType *type, const void *value, bool binary, StrBuf *out)
{
    return write_value(s, NULL, type, value, binary, out);
}

void session_value_style(const Session *s, ValueStyle *out_style)
{
    const SessionFacts *f = &s->facts;
    *out_style = (ValueStyle){.zone = s->own->config.timezone,
                              .date_style = f->date_style,
                              .date_order = f->date_order,
                              .interval_style = f->interval_style,
                              .extra_float_digits = f->extra_float_digits,
                              .bytea_escape = f->bytea_escape,
                              .dollar_currency = f->dollar_currency};
}

Status session_write_styled(Session *s, const ValueStyle *style, const ValueType *type, const void *value, StrBuf *out)
{
    return write_value(s, style, type, value, false, out);
}

/* ---- runs ---- */

/* Everything into memory; the transaction may end. */
static Status hold(Session *s, Portal *p)
{
    if (p->exec != NULL) {
        TRY(portal_collect(p));
    }
    p->held = true;
    s->own->simple.portal = s->own->simple.portal == p ? NULL : s->own->simple.portal; /* it outlives its text */
    return end_implicit(s);
}

Status direct_run(Session *s, Statement *st, const SessionValue *params, uint32_t n_params, struct ParamFeed *feed,
                  Portal **holder)
{
    Portal *p;
    session_running_prepared(s, st);
    TRY(block_admits(s, st->tree));
    TRY(portal_open(s, NULL, st, params, n_params, &p));
    p->feed = feed;
    p->holder = holder;
    *holder = p;
    p->holds = p->ends_text = true;
    if (p->kind == PORTAL_PLANNED && p->columns != NULL && !p->plan->logical->read_only) {
        stats_portal_begins(s, p);
        TRY(portal_start(s, p));
        return hold(s, p);
    }
    return ST_OK;
}

Status session_run(Session *s, Statement *st, const SessionValue *params, uint32_t n_params, Portal **holder)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    return session_leave(s, SESSION_GUARDED(s, direct_run(s, st, params, n_params, NULL, holder)));
}

void session_run_end(Session *s, Portal *p)
{
    session_enter(s);
    bool given_up = p->copy != NULL && portal_copy_ops(p)->is_from(p->copy) && !p->copy_done;
    portal_close(s, p);
    /* Other changes were committed when they were made: there is nothing left whose failure would be news. */
    (void)session_leave(s, given_up ? err_set(&s->error, ST_QUERY_CANCELED, "COPY from stdin failed: it was given up")
                                    : end_implicit(s));
}

void portal_unread(Portal *p, uint32_t n)
{
    ASSERT(n <= p->given && n <= p->run_rows);
    p->given -= n;
    p->run_rows -= n;
}

void portal_leave_open(Portal *p)
{
    p->ends_text = false;
}

void portal_set_holder(Portal *p, Portal **holder)
{
    p->holder = holder;
    *holder = p;
}

bool portal_may_stop(const Portal *p)
{
    return p->session->own->block.state != BLOCK_IMPLICIT &&
           (!p->begun || (p->exec != NULL && p->plan->logical->read_only && logical_calls_only(p->plan->logical, NULL)));
}

bool portal_may_pause(const Portal *p)
{
    const SessionPrivate *own = p->session->own;
    return own->config.statement_timeout_us == 0 && own->config.transaction_timeout_us == 0 &&
           own->role_share.statements_max == 0 && portal_may_stop(p);
}

Status session_set_aside(Session *s, Portal *p)
{
    session_enter(s);
    if (p->copy != NULL) { /* no failed call: the COPY goes on */
        return err_set(&s->error, ST_OBJECT_IN_USE, "COPY is underway on this connection");
    }
    return session_leave(s, SESSION_GUARDED(s, hold(s, p)));
}
