/*
 * http/sql_run.c: the statements of a request, one step at a time.
 *
 *     NEW --> BETWEEN --next statement--> ROWS --> BETWEEN ... --no more, commit--> FINISHED
 *                                         |  ^
 *                                   COPY_IN, COPY_OUT
 */
#include "http/sql_run.h"

#include "base/guard.h"
#include "base/try.h"
#include "base/work.h"
#include "session/reuse.h"

enum {
    NOTICES_MAX = 16,       /* of a request that become headers */
    NOTICE_BYTES_MAX = 300, /* of each part of one, before it is escaped: clients limit the size of a head */
    NOTICES_BYTES_MAX = 8192,
    END_BYTES = 256, /* kept free for RowFormat.end, which comes after the commit */
};

static const LogicalColumns NO_COLUMNS = {NULL, 0};

void sql_run_begin(SqlRun *run, HttpExchange *x, Session *session, const SqlRequest *request)
{
    ASSERT(run->phase == SQL_IDLE);
    *run = (SqlRun){.request = *request, .phase = SQL_NEW};
    strbuf_init(&run->text, http_ctx(x)->budget);
    run->writer = (RowWriter){
        .x = x, .session = session, .out = http_out(x), .text = &run->text, .options = request->format_options};
}

void sql_run_done(SqlRun *run)
{
    if (run->phase == SQL_IDLE) {
        return;
    }
    if (run->has_format && run->request.format->done != NULL) {
        run->request.format->done(&run->writer);
    }
    strbuf_done(&run->text);
    run->phase = SQL_IDLE;
}

/* ---- notices and errors ---- */

static void put_clipped(const char *before, const char *text, StrBuf *out)
{
    if (text != NULL) {
        strbuf_puts(out, before);
        http_put_escaped((Str){text, utf8_clip(text, strlen(text), NOTICE_BYTES_MAX)}, out);
    }
}

static void tell_notices(SqlRun *run)
{
    SessionNotice notice;
    while (session_next_notice(run->writer.session, &notice)) {
        if ((run->request.flags & SQL_NOTICES) == 0 || run->n_notices == NOTICES_MAX ||
            run->notices_bytes >= NOTICES_BYTES_MAX) {
            continue;
        }
        strbuf_reset(&run->text);
        strbuf_puts(&run->text, notice.severity);
        put_clipped(": ", notice.error.message, &run->text);
        put_clipped(" DETAIL: ", notice.error.detail, &run->text);
        put_clipped(" HINT: ", notice.error.hint, &run->text);
        http_add_header(run->writer.x, "rustdb-notice", strbuf_str(&run->text));
        run->n_notices++;
        run->notices_bytes += run->text.len;
    }
}

/* A call of the session has failed, and has rolled back. Ending the batch leaves the session fit for the pool. */
static Status session_failed(SqlRun *run)
{
    const Status st = http_session_failed(run->writer.x);
    tell_notices(run);
    if (!session_ends_with(st)) {
        (void)!session_end_of_batch(run->writer.session);
    }
    return st;
}

/* The same for an error of the run's own, which is in the session's Ctx. */
static Status fail(SqlRun *run, Status st)
{
    Error *err = session_ctx(run->writer.session)->err;
    Error problem;
    if (err->status == ST_OK) {
        (void)err_set(err, st, NULL);
    }
    err_copy(&problem, err);
    session_fail(run->writer.session, &problem);
    return session_failed(run);
}

bool sql_run_tell_error(SqlRun *run)
{
    const bool can = run->phase != SQL_IDLE && run->has_format && !run->is_copy && run->request.format->fail != NULL &&
                     http_has_begun(run->writer.x);
    if (can) {
        run->writer.columns = NULL;
        run->request.format->fail(&run->writer);
    }
    return can;
}

/* ---- the result ---- */

/* The task may have moved to another worker since the last call. */
static RowWriter *writer_of(SqlRun *run)
{
    RowWriter *w = &run->writer;
    w->fx = (FnCtx){
        .cx = session_ctx(w->session), .arena = &http_task(w->x)->scratch->arena, .facts = session_facts(w->session)};
    return w;
}

static Status keep_room(RowWriter *w)
{
    return strbuf_reserve(w->out, END_BYTES) ? ST_OK : ctx_nomem(w->fx.cx, w->out->len);
}

static Status begin_format(SqlRun *run, const LogicalColumns *columns)
{
    const RowFormat *format = run->request.format;
    RowWriter *w = writer_of(run);
    w->columns = columns;
    w->state = arena_alloc0(http_ctx(w->x)->arena, format->state_bytes);
    if (w->state == NULL) {
        return ctx_nomem(w->fx.cx, format->state_bytes);
    }
    if (format->content_type != NULL) {
        http_set_type(w->x, format->content_type);
    }
    run->has_format = true;
    const Status st = format->begin != NULL ? GUARDED(w->fx.cx, format->begin(w)) : ST_OK;
    arena_reset(w->fx.arena);
    return st == ST_OK ? keep_room(w) : st;
}

static Status put_rows(const RowFormat *format, RowWriter *w, const Chunk *chunk, size_t *io_whole_bytes,
                       uint32_t *out_taken)
{
    if (format->rows != NULL) {
        TRY(format->rows(w, chunk, out_taken));
        ASSERT(*out_taken > 0 && *out_taken <= chunk_rows(chunk));
        w->rows += *out_taken;
        return keep_room(w);
    }
    uint32_t i = 0;
    do {
        TRY(format->row(w, chunk, sel_row(chunk->sel, i)));
        TRY(keep_room(w));
        TRY(ctx_work(w->fx.cx, 4 * (w->out->len - *io_whole_bytes)));
        *io_whole_bytes = w->out->len;
        w->rows++;
    } while (++i < chunk_rows(chunk) && !http_out_is_full(w->x));
    *out_taken = i;
    return ST_OK;
}

/* Drops a part of a row, and with it a failure of the buffer to grow. */
static void take_back(StrBuf *out, size_t whole_bytes)
{
    out->failed = false;
    if (out->len > whole_bytes) {
        out->len = whole_bytes;
        out->p[whole_bytes] = '\0';
    }
}

static Status write_chunk(SqlRun *run, const Chunk *chunk)
{
    RowWriter *w = writer_of(run);
    size_t whole_bytes = w->out->len;
    uint32_t taken = 0;
    w->columns = portal_columns(run->portal);
    const Status st = GUARDED(w->fx.cx, put_rows(run->request.format, w, chunk, &whole_bytes, &taken));
    arena_reset(w->fx.arena);
    if (st != ST_OK) {
        take_back(w->out, whole_bytes);
        return fail(run, st);
    }
    portal_unread(run->portal, chunk_rows(chunk) - taken);
    return ST_OK;
}

/* ---- COPY ---- */

static Status refuse_copy(SqlRun *run, const char *which, const char *hint)
{
    Error *err = session_ctx(run->writer.session)->err;
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "COPY %s is not possible in this request", which);
    err_hint(err, "%s", hint);
    return fail(run, st);
}

static Status begin_copy_in(SqlRun *run)
{
    if ((run->request.flags & SQL_COPIES_IN) == 0) {
        return refuse_copy(run, "FROM STDIN", "POST the data to /query?query=COPY..., with one COPY in the text.");
    }
    run->request.flags &= ~(unsigned)SQL_COPIES_IN; /* there is one body */
    run->phase = SQL_COPY_IN;
    return ST_OK;
}

static Status copy_in(SqlRun *run)
{
    Str data = {0};
    TRY((run->request.copy_source != NULL ? run->request.copy_source : http_body_next)(run->writer.x, &data));
    if ((data.len > 0 ? portal_copy_data(run->portal, data.p, data.len) : portal_copy_end(run->portal, NULL)) !=
        ST_OK) {
        return session_failed(run);
    }
    run->phase = data.len > 0 ? SQL_COPY_IN : SQL_ROWS;
    return ST_OK;
}

static Status begin_copy_out(SqlRun *run)
{
    bool is_binary = false;
    uint32_t n_columns = 0;
    if ((run->request.flags & SQL_COPIES_OUT) == 0) {
        return refuse_copy(run, "TO STDOUT", "POST the statement to /query.");
    }
    if (run->writes && portal_is_copy_to(run->portal, &is_binary, &n_columns)) {
        run->is_copy = true;
        http_set_type(run->writer.x, is_binary ? "application/octet-stream" : "text/plain");
    }
    run->phase = SQL_COPY_OUT;
    return ST_OK;
}

static Status copy_out(SqlRun *run)
{
    Str data = {0};
    if (portal_copy_next(run->portal, &data) != ST_OK) {
        return session_failed(run);
    }
    strbuf_append(run->writer.out, data.p, run->writes ? data.len : 0);
    run->phase = data.len > 0 ? SQL_COPY_OUT : SQL_ROWS;
    return ST_OK;
}

/* ---- statements ---- */

static Status submit(SqlRun *run)
{
    const SqlRequest *r = &run->request;
    Session *s = run->writer.session;
    if (memchr(r->query.p, '\0', r->query.len) != NULL) {
        return err_set(http_error(run->writer.x), ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"UTF8\": 0x00");
    }
    run->phase = SQL_BETWEEN;
    const Status st = r->n_params > 0 ? session_submit_with(s, r->query.p, r->query.len, r->params, r->n_params)
                                      : session_submit(s, r->query.p, r->query.len);
    return st == ST_OK ? ST_OK : session_failed(run);
}

static Status finish(SqlRun *run)
{
    RowWriter *w = &run->writer;
    const RowFormat *format = run->is_copy ? NULL : run->request.format;
    w->columns = NULL;
    if (session_end_of_batch(w->session) != ST_OK) {
        return session_failed(run);
    }
    tell_notices(run);
    if ((run->request.flags & SQL_IN_BLOCK) == 0 && session_status(w->session) != 'I') {
        const Status st = err_set(http_error(w->x), ST_ACTIVE_SQL_TRANSACTION,
                                  "the request has left a transaction block open, which was rolled back");
        err_hint(http_error(w->x), "A request is one transaction. Leave BEGIN out, or end the text with COMMIT.");
        return st;
    }
    if (format != NULL && !run->has_format && begin_format(run, &NO_COLUMNS) != ST_OK) {
        http_abort(w->x); /* an error would claim that the transaction has failed */
    } else if (format != NULL && format->end != NULL) {
        w->columns = NULL;
        format->end(writer_of(run), run->tag);
    }
    run->phase = SQL_FINISHED;
    return ST_OK;
}

static Status next_statement(SqlRun *run)
{
    const Status st = session_next_statement(run->writer.session, &run->portal);
    if (st != ST_OK) {
        return st == ST_END ? finish(run) : session_failed(run);
    }
    run->phase = SQL_ROWS;
    run->writes = run->request.format != NULL && portal_is_last(run->portal);
    const LogicalColumns *columns = run->writes ? portal_columns(run->portal) : NULL;
    const Status begun = columns != NULL ? begin_format(run, columns) : ST_OK;
    return begun == ST_OK ? ST_OK : fail(run, begun);
}

static Status check_commit(SqlRun *run)
{
    if ((run->request.flags & SQL_HIDES_TAG) == 0 || strcmp(run->tag, "ROLLBACK") != 0 ||
        !portal_is_commit(run->portal)) {
        return ST_OK;
    }
    return fail(run, err_set(session_ctx(run->writer.session)->err, ST_IN_FAILED_SQL_TRANSACTION,
                             "the transaction has been rolled back, because one of its statements has failed"));
}

static Status next_rows(SqlRun *run)
{
    Chunk *chunk = NULL;
    PortalState state = PORTAL_READY;
    if (portal_next(run->portal, 0, &chunk, &state) != ST_OK) {
        return session_failed(run);
    }
    tell_notices(run);
    if (chunk != NULL) {
        return run->writes && chunk_rows(chunk) > 0 ? write_chunk(run, chunk) : ST_OK;
    }
    if (state == PORTAL_DONE) {
        const char *tag = portal_tag(run->portal);
        ASSERT(strlen(tag) < sizeof run->tag);
        memcpy(run->tag, tag, strlen(tag) + 1);
        run->phase = SQL_BETWEEN;
        return check_commit(run);
    }
    return state == PORTAL_WANTS_COPY ? begin_copy_in(run) : state == PORTAL_HAS_COPY ? begin_copy_out(run) : ST_OK;
}

static Status step(SqlRun *run)
{
    switch (run->phase) {
    case SQL_NEW: return submit(run);
    case SQL_BETWEEN: return next_statement(run);
    case SQL_ROWS: return next_rows(run);
    case SQL_COPY_IN: return copy_in(run);
    default: return copy_out(run);
    }
}

Status sql_run_advance(SqlRun *run)
{
    ASSERT(run->phase != SQL_IDLE);
    while (run->phase != SQL_FINISHED) {
        /* Not between statements: the last one has committed by then, and no timeout may turn that into an error. */
        if (run->writes && run->phase != SQL_BETWEEN && (run->has_format || run->phase == SQL_COPY_OUT)) {
            TRY(http_flush(run->writer.x));
        }
        TRY(step(run));
    }
    return ST_OK;
}

Status sql_run_command(HttpExchange *x, Session *session, Str query, unsigned flags)
{
    SqlRun run = {.phase = SQL_IDLE};
    ASSERT((flags & SQL_COPIES_IN) == 0);
    sql_run_begin(&run, x, session, &(SqlRequest){.query = query, .flags = flags});
    const Status st = sql_run_advance(&run);
    sql_run_done(&run);
    return st;
}
