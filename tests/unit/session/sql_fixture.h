/*
 * SQL on an engine on the simulated disk: for tests of everything that shows in results.
 *
 *     Sql q;
 *     sql_open(&q);
 *     SQL(&q, "SELECT 1 AS a, NULL", "1|~\nSELECT 1\n");
 *     sql_close(&q);
 *
 * The answer to a text is one line a row (columns by |, NULL as ~), one line a command tag, notices as "WARNING 25P01: ...", errors as
 * "ERROR 42P01: ..." with " at N" for a position.
 */
#ifndef RDB_TEST_SQL_FIXTURE_H
#define RDB_TEST_SQL_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "boot/boot.h"
#include "os/sim/simdisk.h"
#include "session/session.h"

typedef struct Sql {
    Budget disk_budget, root;
    Error err;
    Arena arena;
    Ctx cx;
    SimDisk *disk;
    Vfs *vfs;
    Log *log;        /* NULL = none; to be set between sql_prepare and sql_try_open_engine */
    bool no_threads; /* likewise */
    Engine *engine;
    Session *session; /* of the superuser, in database postgres */
    StrBuf answer;
} Sql;

static inline void sql_fail(const char *what, const Error *err)
{
    fprintf(stderr, "%s: %s %s (%s)\n", what, err->sqlstate, err->message != NULL ? err->message : "",
            err->detail != NULL ? err->detail : "");
    abort();
}

enum { SQL_SMALL = 5 };
static const char *const sql_small[2 * SQL_SMALL] = {"buffer_pool_size", "16MB", "max_connections", "20",
                                                     "undo_memory",      "4MB",  "direct_io",       "off",
                                                     "deadlock_timeout", "600"};

static inline Status sql_try_open_engine(Sql *q, const char *password)
{
    Status st = simdisk_vfs(q->disk, &q->err, &q->vfs);
    if (st != ST_OK) {
        return st;
    }
    const EngineOptions o = {.vfs = q->vfs,
                             .budget = &q->root,
                             .log = q->log,
                             .no_threads = q->no_threads,
                             .settings = sql_small,
                             .n_settings = SQL_SMALL,
                             .password = password};
    st = engine_open(&o, &q->err, &q->engine);
    if (st != ST_OK) {
        vfs_free(q->vfs);
    }
    return st;
}

static inline void sql_close_engine(Sql *q, bool checkpoint)
{
    engine_close(q->engine, checkpoint);
    vfs_free(q->vfs);
    q->engine = NULL;
}

static inline Session *sql_session_as(Sql *q, const char *user, const char *database)
{
    Session *s;
    const SessionOptions o = {.user = user, .database = database, .pid = engine_new_pid(q->engine)};
    err_clear(&q->err);
    if (session_open(&q->cx, q->engine, &o, &s) != ST_OK) {
        sql_fail("session_open", &q->err);
    }
    return s;
}

static inline Session *sql_session(Sql *q)
{
    return sql_session_as(q, "postgres", "postgres");
}

static inline void sql_prepare(Sql *q)
{
    budget_init(&q->disk_budget, "disk", NULL, 0, 0);
    budget_init(&q->root, "test", NULL, 0, 0);
    q->log = NULL;
    q->no_threads = false;
    err_clear(&q->err);
    arena_init(&q->arena, &q->root, 4096);
    ctx_init(&q->cx, &q->err, &q->root, &q->arena);
    strbuf_init(&q->answer, &q->disk_budget);
    if (simdisk_new(&q->disk_budget, &q->err, &q->disk) != ST_OK) {
        sql_fail("simdisk_new", &q->err);
    }
}

/* On a copy of a new directory that is made once in each process. */
static inline void sql_open(Sql *q)
{
    static Sql made;
    if (made.disk == NULL) {
        sql_prepare(&made);
        if (sql_try_open_engine(&made, NULL) != ST_OK) {
            sql_fail("engine_open", &made.err);
        }
        sql_close_engine(&made, true);
    }
    sql_prepare(q);
    simdisk_free(q->disk);
    if (simdisk_survivor(made.disk, 0, &q->err, &q->disk) != ST_OK || sql_try_open_engine(q, NULL) != ST_OK) {
        sql_fail("engine_open", &q->err);
    }
    q->session = sql_session(q);
}

static inline void sql_done(Sql *q)
{
    simdisk_free(q->disk);
    strbuf_done(&q->answer);
    arena_done(&q->arena);
    budget_done(&q->root);
    budget_done(&q->disk_budget);
}

static inline void sql_close(Sql *q)
{
    session_close(q->session);
    sql_close_engine(q, true);
    sql_done(q);
}

/* ---- answers ---- */

static inline void sql_put_notices(Session *s, StrBuf *out)
{
    SessionNotice *n = malloc(sizeof *n);
    while (session_next_notice(s, n)) {
        strbuf_printf(out, "%s %s: %s\n", n->severity, n->error.sqlstate, n->error.message);
    }
    free(n);
}

static inline void sql_put_error(Session *s, StrBuf *out)
{
    const Error *e = session_error(s);
    sql_put_notices(s, out);
    strbuf_printf(out, "ERROR %s: %s", e->sqlstate, e->message);
    strbuf_printf(out, e->position > 0 ? " at %d\n" : "\n", e->position);
}

static inline void sql_put_rows(Session *s, const Portal *p, const Chunk *c, const char *null, StrBuf *out)
{
    const LogicalColumns *columns = portal_columns(p);
    Arena scratch;
    arena_init(&scratch, out->budget, 1024);
    FnCtx fx = {.cx = session_ctx(s), .arena = &scratch, .facts = session_facts(s)};
    for (uint32_t r = 0; r < chunk_rows(c); r++) {
        uint32_t at = sel_row(c->sel, r);
        for (uint32_t i = 0; i < columns->n; i++) {
            const Vector *v = &c->columns[i];
            strbuf_puts(out, i > 0 ? "|" : "");
            if (vec_is_null(v, at)) {
                strbuf_puts(out, null);
            } else if (type_out(&fx, &columns->v[i].type, vec_at(v, at), out) != ST_OK) {
                strbuf_puts(out, "?");
            }
        }
        strbuf_puts(out, "\n");
    }
    arena_done(&scratch);
}

/* Runs a portal to its end, or until max_rows rows have come. */
static inline Status sql_run_portal(Session *s, Portal *p, uint64_t max_rows, StrBuf *out)
{
    for (;;) {
        Chunk *c;
        PortalState state;
        Status st = portal_next(p, max_rows, &c, &state);
        if (st != ST_OK) {
            sql_put_error(s, out);
            return st;
        }
        sql_put_notices(s, out);
        if (c != NULL) {
            sql_put_rows(s, p, c, "~", out);
            continue;
        }
        strbuf_printf(out, "%s\n",
                      state == PORTAL_DONE        ? portal_tag(p)
                      : state == PORTAL_SUSPENDED ? "(more)"
                                                  : "(copy)");
        return ST_OK;
    }
}

/* Appends the answer to a text of any number of statements, as the simple protocol gives it. */
static inline Status sql_run(Session *s, const char *text, StrBuf *out)
{
    Portal *p;
    Status st = session_submit(s, text, strlen(text));
    while (st == ST_OK && (st = session_next_statement(s, &p)) == ST_OK) {
        st = sql_run_portal(s, p, 0, out);
        if (st != ST_OK) {
            (void)!session_end_of_batch(s);
            return st;
        }
    }
    if (st != ST_END) {
        sql_put_error(s, out);
        (void)!session_end_of_batch(s);
        return st;
    }
    st = session_end_of_batch(s);
    if (st != ST_OK) {
        sql_put_error(s, out);
    }
    return st;
}

/* The answer of one session; valid until the next. */
static inline const char *sql_answer_of(Sql *q, Session *s, const char *text)
{
    strbuf_reset(&q->answer);
    (void)!sql_run(s, text, &q->answer);
    return q->answer.p;
}

static inline const char *sql_answer(Sql *q, const char *text)
{
    return sql_answer_of(q, q->session, text);
}

#define SQL_AS(q, s, text, expected) assert_string_equal(sql_answer_of(q, s, text), expected)
#define SQL(q, text, expected) assert_string_equal(sql_answer(q, text), expected)

#endif
