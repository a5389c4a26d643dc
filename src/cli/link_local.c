/*
 * cli/link_local.c: a session in this process, on a data directory of its own.
 */
#include "base/guard.h"
#include "boot/boot.h"
#include "base/try.h"
#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "cli/shell.h"
#include "session/client_text.h"

typedef struct LocalLink {
    Link link; /* first */
    Engine *engine;
    Session *session;
    ProgramLog log;
    Arena arena; /* of a chunk's texts */
    const char *wanted_encoding;
    const ShellSink *sink; /* of the text that is running; NULL = none */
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

/* NULL: the shell takes UTF-8. */
static Converter *answer_converter(const LocalLink *l)
{
    return session_facts(l->session)->client_converter;
}

/* The result is in the link's arena. */
static Status text_out(LocalLink *l, Str *io_text)
{
    Ctx cx;
    ctx_init(&cx, session_ctx(l->session)->err, l->link.budget, &l->arena);
    return answer_converter(l) == NULL ? ST_OK : client_text_out(answer_converter(l), &cx, io_text);
}

static void tell_problem(LocalLink *l, const char *severity, const Error *e, const ShellSink *sink)
{
    Error converted;
    if (answer_converter(l) != NULL) {
        client_error_out(answer_converter(l), e, &converted);
        e = &converted;
    }
    sink->problem(sink->arg, severity, e);
}

static void tell_notification(LocalLink *l, const SessionNotification *n, const ShellSink *sink)
{
    if (answer_converter(l) == NULL) {
        sink->notification(sink->arg, n->pid, str_from(n->channel), str_from(n->payload));
        return;
    }
    StrBuf texts;
    strbuf_init(&texts, l->link.budget);
    converter_from_utf8_lossy(answer_converter(l), str_from(n->channel), &texts);
    size_t split = texts.len;
    converter_from_utf8_lossy(answer_converter(l), str_from(n->payload), &texts);
    sink->notification(sink->arg, n->pid, (Str){texts.p, split}, (Str){texts.p + split, texts.len - split});
    strbuf_done(&texts);
}

static void tell_notices(LocalLink *l, const ShellSink *sink)
{
    SessionNotice notice;
    while (session_next_notice(l->session, &notice) && may_tell(l)) {
        tell_problem(l, notice.severity, &notice.error, sink);
    }
}

static void noticed(void *owner)
{
    LocalLink *l = owner;
    if (l->sink != NULL) {
        tell_notices(l, l->sink);
    }
}

static void tell_notifications(LocalLink *l, const ShellSink *sink)
{
    SessionNotification n;
    while (session_next_notification(l->session, &n) && may_tell(l)) {
        tell_notification(l, &n, sink);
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
        TRY(text_out(l, &out[i].name));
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
            st = values[i].p != NULL && !text.failed ? text_out(l, &values[i]) : ST_OUT_OF_MEMORY;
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

/* An error in what is shown, not in a call of the session, must fail the statement all the same. */
static Status failed_here(LocalLink *l, Status st)
{
    if (st != ST_OK && session_ctx(l->session)->err->status != ST_OK) {
        session_fail(l->session, session_ctx(l->session)->err);
    }
    return st;
}

static Status run_portal(LocalLink *l, Portal *p, const ShellSink *sink)
{
    const LogicalColumns *columns = portal_columns(p);
    Status st = columns != NULL ? failed_here(l, tell_columns(l, columns, sink)) : ST_OK;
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
            st = failed_here(l, st);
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
    tell_notices(l, sink);
    if (may_tell(l)) {
        tell_problem(l, "ERROR", e, sink);
    }
}

static Status submit(LocalLink *l, Str text)
{
    Converter *converter = session_converter(l->session);
    if (converter == NULL) {
        return session_submit(l->session, text.p, text.len);
    }
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, l->link.budget, &l->arena);
    Status st = client_statement_in(l->session, converter, &cx, &text);
    if (st == ST_OK) {
        st = session_submit(l->session, text.p, text.len);
    } else {
        session_fail(l->session, &err);
    }
    arena_reset(&l->arena);
    return st;
}

static Status run(Link *link, Str text, const ShellSink *sink, Error *err)
{
    LocalLink *l = (LocalLink *)link;
    Portal *p;
    l->sink = sink;
    Status st = submit(l, text);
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
    l->sink = NULL;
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

void link_local_want_encoding(Link *link, const char *name)
{
    ((LocalLink *)link)->wanted_encoding = name;
}

Status link_local_again(Link *link, const char *user, const char *database, Error *err)
{
    LocalLink *l = (LocalLink *)link;
    Session *before = l->session;
    Ctx cx;
    const char *const settings[] = {"client_encoding", l->wanted_encoding != NULL ? l->wanted_encoding : "UTF8"};
    SessionOptions so = {.user = user,
                         .database = database,
                         .application_name = "rustdb shell",
                         .pid = engine_new_pid(l->engine),
                         .settings = settings,
                         .n_settings = 1,
                         .client_address = "",
                         .owner = l,
                         .noticed = noticed,
                         .converts_text = true};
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

Status link_open_local(const char *dir, const char *key_file, const char *user, const char *database, Budget *budget,
                       Error *err, Link **out_link)
{
    char key_path[PATH_MAX];
    const char *const settings[] = {"encryption_key_file", key_file_setting(key_file, key_path)};
    LocalLink *l = mem_alloc0(budget, sizeof *l);
    if (l == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    l->link = (Link){.ops = &OPS, .budget = budget};
    arena_init(&l->arena, budget, 16 * 1024);
    program_log_init(&l->log, LOG_WARNING);
    EngineOptions o = {.dir = dir, .log = &l->log.log, .settings = settings, .n_settings = key_file != NULL};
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
