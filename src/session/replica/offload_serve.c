/*
 * session/replica/offload_serve.c: a follower's side of offload.h: a session with the state of the client's for one statement.
 */
#include "bind/derive/functions_used.h"
#include "session/core.h"
#include "session/replica/offload.h"
#include "session/replica/offload_format.h"
#include "session/replica/replica.h"
#include "txn/shared/follow.h"

enum {
    REPLAY_WAIT_US = 2 * 1000 * 1000,
    PARTS_WAIT_US = 100 * 1000,
    PIECE_BYTES = 128 * 1024,
    ARENA_BYTES = 16 * 1024
};

struct Offload {
    Budget *budget;
    Arena arena;   /* of the request */
    Arena scratch; /* of a row */
    OffloadReader request;
    uint64_t role;
    int64_t transaction_us, statement_us;
    Str text;
    Session *session;
    Source *source;
    Portal *portal; /* NULL until the first offload_next */
    StrBuf rows, value;
};

static Status refuse(Error *err)
{
    return err_set(err, ST_PROTOCOL_VIOLATION, "invalid request to run a statement");
}

static const char *take_text(OffloadReader *r)
{
    const Str field = offload_take_field(r);
    r->is_broken |= field.p == NULL;
    return field.p != NULL ? field.p : "";
}

/* Each of them takes at least eight bytes of what is left. */
static uint32_t take_count(OffloadReader *r)
{
    const uint64_t n = offload_take_number(r);
    r->is_broken |= n > r->left.len / 8;
    return r->is_broken ? 0 : (uint32_t)n;
}

/* ---- opening ---- */

/*
 * Decodes the first part of the request, waits until its LSN is replayed, and opens a session with its role and
 * settings.
 */
static Status open_session(Ctx *cx, Engine *e, Offload *o)
{
    OffloadReader *r = &o->request;
    SessionOptions options = {.application_name = "offloaded statement", .internal = true};
    r->is_broken |= offload_take_number(r) != OFFLOAD_VERSION;
    const Lsn lsn = {offload_take_number(r)};
    o->transaction_us = (int64_t)offload_take_number(r);
    o->statement_us = (int64_t)offload_take_number(r);
    o->role = offload_take_number(r);
    options.user = take_text(r);
    options.database = take_text(r);
    o->text = str_from(take_text(r));
    options.n_settings = take_count(r);
    const char **settings = ARENA_ARRAY(&o->arena, const char *, 2 * (size_t)options.n_settings);
    if (settings == NULL) {
        return ctx_nomem(cx, options.n_settings);
    }
    for (size_t i = 0; i < 2 * (size_t)options.n_settings; i++) {
        settings[i] = take_text(r);
    }
    TRY(r->is_broken ? refuse(cx->err) : ST_OK);
    Status st = engine_is_follower(e) ? engine_wait_replayed(cx, e, lsn, REPLAY_WAIT_US) : ST_WOULD_BLOCK;
    if (st == ST_OK) {
        st = txn_wait_parts(cx, e->txns, lsn, 0, PARTS_WAIT_US);
    }
    TRY(st == ST_WOULD_BLOCK ? err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node does not follow the leader closely")
                             : st);
    options.settings = settings;
    options.pid = engine_new_pid(e);
    return session_open(cx, e, &options, &o->session);
}

Status offload_open(Ctx *cx, Engine *e, Str request, Offload **out_offload)
{
    Offload *o = mem_alloc0(&e->budget, sizeof *o);
    if (o == NULL) {
        return ctx_nomem(cx, sizeof *o);
    }
    o->budget = &e->budget;
    arena_init(&o->arena, o->budget, ARENA_BYTES);
    arena_init(&o->scratch, o->budget, ARENA_BYTES);
    strbuf_init(&o->rows, o->budget);
    strbuf_init(&o->value, o->budget);
    o->request.left = (Str){arena_strndup(&o->arena, request.p, request.len), request.len};
    const Status st = o->request.left.p != NULL ? open_session(cx, e, o) : ctx_nomem(cx, request.len);
    if (st != ST_OK) {
        offload_close(o);
        return st;
    }
    *out_offload = o;
    return ST_OK;
}

void offload_interrupt(Offload *o)
{
    session_interrupt(o->session, INTR_TERMINATE);
}

void offload_close(Offload *o)
{
    if (o == NULL) {
        return;
    }
    if (o->source != NULL) {
        source_release(o->session, o->source);
    }
    session_close(o->session);
    strbuf_done(&o->value);
    strbuf_done(&o->rows);
    arena_done(&o->scratch);
    arena_done(&o->arena);
    mem_free(o->budget, o, sizeof *o);
}

/* ---- running ---- */

/*
 * Fails with 0A000 if the text means something else here than when the leader bound it. DDL may have been committed
 * since, and a prepared statement keeps the literals that it read at another time, or under another DateStyle or
 * TimeZone.
 */
static Status check_statement(Offload *o, const Portal *p)
{
    OffloadReader *r = &o->request;
    bool is_same = p->kind == PORTAL_PLANNED && p->plan->logical->read_only && p->columns != NULL &&
                   p->columns->n > 0 && take_count(r) == p->columns->n && o->session->role == o->role;
    for (uint32_t i = 0; is_same && i < p->columns->n; i++) {
        is_same = offload_take_number(r) == p->columns->v[i].type.oid;
    }
    const uint64_t meaning = offload_take_number(r);
    is_same = is_same && (meaning == 0 || meaning == logical_meaning(p->plan->logical));
    return is_same ? ST_OK
                   : err_set(&o->session->error, ST_FEATURE_NOT_SUPPORTED, "the statement means another query here");
}

/*
 * Decodes the request's parameters, prepares its statement, and opens o->portal after checking it against the leader's
 * description.
 */
static Status open_statement(Offload *o)
{
    Session *s = o->session;
    OffloadReader *r = &o->request;
    const uint32_t n = take_count(r);
    Oid *types = ARENA_ARRAY(&o->arena, Oid, n);
    SessionValue *values = ARENA_ARRAY(&o->arena, SessionValue, n);
    Portal *p = NULL;
    if (types == NULL || values == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *values);
    }
    for (uint32_t i = 0; i < n; i++) {
        types[i] = (Oid)offload_take_number(r);
        const Str field = offload_take_field(r);
        values[i] = (SessionValue){.p = field.p, .len = (uint32_t)field.len, .binary = true};
    }
    TRY(r->is_broken ? refuse(&s->error) : ST_OK);
    session_running(s, o->text);
    TRY(block_need(s));
    s->facts.transaction_us = o->transaction_us;
    s->facts.statement_us = o->statement_us;
    TRY(statement_new(s, o->text, types, n, true, &o->source));
    TRY(portal_open(s, NULL, &o->source->statements[0], values, n, &p));
    TRY(check_statement(o, p));
    o->portal = p;
    return ST_OK;
}

/* Leaves the rows that do not fit the piece to the portal. */
static Status put_rows(Offload *o, const Chunk *chunk)
{
    Session *s = o->session;
    const LogicalColumns *columns = portal_columns(o->portal);
    FnCtx fx = {.cx = &s->cx, .arena = &o->scratch, .facts = &s->facts};
    uint32_t i = 0;
    for (; i < chunk_rows(chunk) && o->rows.len < PIECE_BYTES; i++) {
        const uint32_t row = sel_row(chunk->sel, i);
        for (uint32_t k = 0; k < columns->n; k++) {
            const Vector *v = &chunk->columns[k];
            TRY(offload_put_value(&fx, &columns->v[k].type, vec_is_null(v, row) ? NULL : vec_at(v, row), &o->value,
                                  &o->rows));
        }
        arena_reset(&o->scratch);
    }
    portal_unread(o->portal, chunk_rows(chunk) - i);
    return o->rows.len <= OFFLOAD_BYTES_MAX
               ? ST_OK
               : err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "a row is too long to be sent to the leader");
}

static Status fill_piece(Offload *o)
{
    Session *s = o->session;
    if (o->portal == NULL) {
        session_enter(s);
        TRY(session_leave(s, SESSION_GUARDED(s, open_statement(o))));
    }
    for (PortalState state = PORTAL_READY; state != PORTAL_DONE && o->rows.len < PIECE_BYTES;) {
        Chunk *chunk = NULL;
        TRY(portal_next(o->portal, 0, &chunk, &state));
        TRY(chunk != NULL ? session_leave(s, SESSION_GUARDED(s, put_rows(o, chunk))) : ST_OK);
    }
    return ST_OK;
}

Status offload_next(Offload *o, Error *err, Str *out_rows)
{
    strbuf_reset(&o->rows);
    const Status st = fill_piece(o);
    if (st != ST_OK) {
        err_copy(err, session_error(o->session));
        return st;
    }
    *out_rows = strbuf_str(&o->rows);
    return ST_OK;
}
