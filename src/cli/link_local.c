/*
 * cli/link_local.c: a session in this process, on a data directory of its own.
 */
#include "base/guard.h"
#include "boot/boot.h"
#include "cli/cli_int.h"
#include "cli/shell.h"
#include "session/session.h"

typedef struct LocalLink {
    Link link; /* first */
    Engine *engine;
    Session *session;
    ProgramLog log;
    Arena arena; /* of a chunk's texts */
} LocalLink;

/* Nothing is shown that a crash could take back. False: the log has failed, which `run` reports. */
static bool may_tell(LocalLink *l)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, l->link.budget, NULL);
    return wal_force(&cx, engine_store(l->engine), session_gate(l->session)) == ST_OK;
}

static void tell_notices(LocalLink *l, const ShellSink *sink)
{
    SessionNotice notice;
    while (session_next_notice(l->session, &notice) && may_tell(l)) {
        sink->problem(sink->arg, notice.severity, &notice.error);
    }
}

static void tell_notifications(LocalLink *l, const ShellSink *sink)
{
    SessionNotification n;
    while (session_next_notification(l->session, &n) && may_tell(l)) {
        sink->notification(sink->arg, n.pid, str_from(n.channel), str_from(n.payload));
    }
}

static void take_reports(LocalLink *l)
{
    const char *name, *value;
    while (session_next_report(l->session, &name, &value)) {
        link_report(&l->link, str_from(name), str_from(value));
    }
}

static Status tell_columns(LocalLink *l, const LogicalColumns *columns, const ShellSink *sink)
{
    ShellColumn *out = ARENA_ARRAY(&l->arena, ShellColumn, columns->n);
    if (out == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        out[i] = (ShellColumn){str_from(columns->v[i].name != NULL ? columns->v[i].name : "?column?"),
                               columns->v[i].type.oid};
    }
    sink->columns(sink->arg, out, columns->n);
    arena_reset(&l->arena);
    return ST_OK;
}

static Status tell_row(LocalLink *l, const LogicalColumns *columns, const Chunk *chunk, uint32_t row,
                       const ShellSink *sink)
{
    FnCtx fx = {.cx = session_ctx(l->session), .arena = &l->arena, .facts = session_facts(l->session)};
    Str *values = ARENA_ARRAY(&l->arena, Str, columns->n);
    StrBuf text;
    Status st = values != NULL ? ST_OK : ST_OUT_OF_MEMORY;
    strbuf_init(&text, l->link.budget);
    for (uint32_t i = 0; st == ST_OK && i < columns->n; i++) {
        const Vector *v = &chunk->columns[i];
        if (vec_is_null(v, row)) {
            continue;
        }
        strbuf_reset(&text);
        st = GUARDED(fx.cx, type_out(&fx, &columns->v[i].type, vec_at(v, row), &text));
        if (st == ST_OK) {
            values[i] = (Str){arena_copy(&l->arena, text.p, text.len), text.len};
            st = values[i].p != NULL && !text.failed ? ST_OK : ST_OUT_OF_MEMORY;
        }
    }
    if (st == ST_OK) {
        sink->row(sink->arg, values, columns->n);
    }
    strbuf_done(&text);
    arena_reset(&l->arena);
    return st;
}

static Status copy_in(Portal *p, const ShellSink *sink)
{
    Str line;
    LineResult r;
    while ((r = sink->copy_in(sink->arg, &line)) == LINE_READ) {
        Status st = portal_copy_data(p, line.p, line.len);
        if (st != ST_OK) {
            while (sink->copy_in(sink->arg, &line) == LINE_READ) { /* the rest is data, no statements */
            }
            return st;
        }
    }
    return portal_copy_end(p, r == LINE_ABANDONED ? COPY_ABANDONED : NULL);
}

static Status copy_out(LocalLink *l, Portal *p, const ShellSink *sink)
{
    Str data;
    Status st;
    while ((st = portal_copy_next(p, &data)) == ST_OK && data.len > 0 && may_tell(l)) {
        sink->copy_out(sink->arg, data);
    }
    return st;
}

static Status run_portal(LocalLink *l, Portal *p, const ShellSink *sink)
{
    const LogicalColumns *columns = portal_columns(p);
    Status st = columns != NULL ? tell_columns(l, columns, sink) : ST_OK;
    while (st == ST_OK) {
        Chunk *chunk;
        PortalState state;
        st = portal_next(p, 0, &chunk, &state);
        st = may_tell(l) ? st : ST_CRASH_SHUTDOWN;
        tell_notices(l, sink);
        if (st != ST_OK) {
            break;
        }
        if (chunk != NULL) {
            for (uint32_t i = 0; st == ST_OK && i < chunk_rows(chunk); i++) {
                st = tell_row(l, columns, chunk, sel_row(chunk->sel, i), sink);
            }
        } else if (state == PORTAL_WANTS_COPY) {
            st = copy_in(p, sink);
        } else if (state == PORTAL_HAS_COPY) {
            st = copy_out(l, p, sink);
        } else if (state == PORTAL_DONE) {
            sink->done(sink->arg, portal_tag(p));
            return ST_OK;
        }
    }
    return st;
}

static void tell_error(LocalLink *l, Status st, const ShellSink *sink)
{
    const Error *e = session_error(l->session);
    Error own;
    if (e->status == ST_OK) { /* ours: no memory for what is to be shown */
        err_clear(&own);
        (void)err_set(&own, st, NULL);
        session_fail(l->session, &own);
        e = &own;
    }
    if (may_tell(l)) {
        sink->problem(sink->arg, "ERROR", e);
    }
}

static Status run(Link *link, Str text, const ShellSink *sink, Error *err)
{
    LocalLink *l = (LocalLink *)link;
    Portal *p;
    Status st = session_submit(l->session, text.p, text.len);
    while (st == ST_OK && (st = session_next_statement(l->session, &p)) == ST_OK) {
        st = run_portal(l, p, sink);
    }
    if (st != ST_END) {
        tell_error(l, st, sink);
    }
    Lsn gate = session_gate(l->session);
    if (session_end_of_batch(l->session) != ST_OK && st == ST_END) {
        tell_error(l, st, sink);
    }
    tell_notices(l, sink);
    tell_notifications(l, sink);
    take_reports(l);
    gate = lsn_max(gate, session_gate(l->session));
    /* What was committed must be safe before anybody reads that it was. */
    Ctx cx;
    ctx_init(&cx, err, link->budget, NULL);
    st = engine_state(l->engine, err);
    return st == ST_OK ? wal_force(&cx, engine_store(l->engine), gate) : st;
}

static void cancel(Link *link)
{
    session_interrupt(((LocalLink *)link)->session, INTR_CANCEL);
}

static char status(Link *link)
{
    return session_status(((LocalLink *)link)->session);
}

static void close_link(Link *link)
{
    LocalLink *l = (LocalLink *)link;
    if (l->session != NULL) {
        session_close(l->session);
    }
    if (l->engine != NULL) {
        engine_close(l->engine, true);
    }
    arena_done(&l->arena);
    mem_free(link->budget, l, sizeof *l);
}

static const LinkOps OPS = {run, cancel, status, close_link};

Status link_local_again(Link *link, const char *user, const char *database, Error *err)
{
    LocalLink *l = (LocalLink *)link;
    Session *before = l->session;
    Ctx cx;
    SessionOptions so = {.user = user,
                         .database = database,
                         .application_name = "rustdb shell",
                         .pid = engine_new_pid(l->engine),
                         .client_address = ""};
    ctx_init(&cx, err, engine_budget(l->engine), NULL);
    Status st = session_open(&cx, l->engine, &so, &l->session);
    if (st != ST_OK) {
        l->session = before;
        return st;
    }
    if (before != NULL) {
        session_close(before);
    }
    take_reports(l);
    return ST_OK;
}

Status link_open_local(const char *dir, const char *user, const char *database, Budget *budget, Error *err,
                       Link **out_link)
{
    LocalLink *l = mem_alloc0(budget, sizeof *l);
    if (l == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    l->link = (Link){.ops = &OPS, .budget = budget};
    arena_init(&l->arena, budget, 16 * 1024);
    program_log_init(&l->log, LOG_WARNING);
    EngineOptions o = {.dir = dir, .log = &l->log.log};
    Status st = engine_open(&o, err, &l->engine);
    if (st == ST_OK &&
        engine_is_new(l->engine)) { /* nobody should wonder where his tables are when he has mistyped its name */
        fprintf(stderr, "Made a new database directory \"%s\".\n", dir);
    }
    if (st == ST_OK) {
        st = link_local_again(&l->link, user, database, err);
    }
    if (st != ST_OK) {
        close_link(&l->link);
        return st;
    }
    *out_link = &l->link;
    return ST_OK;
}
