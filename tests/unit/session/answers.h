/*
 * Statements with the whole answers of a PostgreSQL 15 (oracle.py), asked one after the other.
 *
 * An answer is rows "a|b", notices, tags and errors, a line each; errors with all their fields.
 */
#ifndef RDB_TEST_SESSION_ANSWERS_H
#define RDB_TEST_SESSION_ANSWERS_H

#include "sql_fixture.h"

/* A session that is asked for whole answers. */
typedef struct SqlSession {
    Session *s;
    Str copy;         /* what COPY FROM STDIN is given */
    size_t copy_step; /* bytes at a time; 0 = all */
    StrBuf out;
} SqlSession;

static inline void sql_session_open(Sql *f, SqlSession *q)
{
    *q = (SqlSession){.s = sql_session(f)};
    strbuf_init(&q->out, &f->root);
}

static inline void sql_session_close(SqlSession *q)
{
    session_close(q->s);
    strbuf_done(&q->out);
}

static inline void put_notices(SqlSession *q)
{
    SessionNotice n;
    while (session_next_notice(q->s, &n)) {
        strbuf_printf(&q->out, "%s:  %s: %s\n", n.severity, n.error.sqlstate, n.error.message);
        if (n.error.detail != NULL) {
            strbuf_printf(&q->out, "DETAIL:  %s\n", n.error.detail);
        }
    }
}

static inline void put_error(SqlSession *q)
{
    const Error *e = session_error(q->s);
    strbuf_printf(&q->out, "ERROR:  %s: %s\n", e->sqlstate, e->message);
    const struct {
        const char *name, *text;
    } parts[] = {{"DETAIL", e->detail},
                 {"HINT", e->hint},
                 {"CONTEXT", e->context},
                 {"SCHEMA NAME", e->schema_name},
                 {"TABLE NAME", e->table_name},
                 {"COLUMN NAME", e->column_name},
                 {"CONSTRAINT NAME", e->constraint_name}};
    if (e->position > 0) {
        strbuf_printf(&q->out, "POSITION:  %d\n", e->position);
    }
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (parts[i].text != NULL) {
            strbuf_printf(&q->out, "%s:  %s\n", parts[i].name, parts[i].text);
        }
    }
}

static inline Status copy_in(SqlSession *q, Portal *p)
{
    size_t step = q->copy_step != 0 ? q->copy_step : q->copy.len;
    for (size_t at = 0; at < q->copy.len; at += step) {
        Status st = portal_copy_data(p, q->copy.p + at, step < q->copy.len - at ? step : q->copy.len - at);
        if (st != ST_OK) {
            return st;
        }
    }
    return portal_copy_end(p, NULL);
}

static inline Status put_portal(SqlSession *q, Portal *p)
{
    for (;;) {
        Chunk *chunk;
        PortalState state;
        Status st = portal_next(p, 0, &chunk, &state);
        if (st != ST_OK) {
            return st;
        }
        if (chunk != NULL) {
            sql_put_rows(q->s, p, chunk, "", &q->out);
        } else if (state == PORTAL_WANTS_COPY) {
            st = copy_in(q, p);
        } else if (state == PORTAL_HAS_COPY) {
            Str data;
            while ((st = portal_copy_next(p, &data)) == ST_OK && data.len > 0) {
                strbuf_append(&q->out, data.p, data.len);
            }
        } else {
            put_notices(q);
            strbuf_printf(&q->out, "%s\n", portal_tag(p));
            return ST_OK;
        }
        if (st != ST_OK) {
            return st;
        }
    }
}

/* Runs a text of statements; the answer is valid until the next one. */
static inline const char *sql(SqlSession *q, const char *text)
{
    Portal *p;
    strbuf_reset(&q->out);
    Status st = session_submit(q->s, text, strlen(text));
    while (st == ST_OK && (st = session_next_statement(q->s, &p)) == ST_OK) {
        st = put_portal(q, p);
    }
    put_notices(q);
    if (st != ST_END) {
        put_error(q);
    }
    if (session_end_of_batch(q->s) != ST_OK) {
        put_error(q);
    }
    return q->out.p;
}

typedef struct Answer {
    const char *sql, *data;
    size_t bytes;
    const char *answer;
} Answer;

/* COPY adds hints to PostgreSQL's errors; tests/wire/test_copy_files.py checks those. */
static inline bool same_but_for_copy_hint(const char *got, const char *answer)
{
    const char *hint = strstr(got, "\nHINT:  ");
    const char *context = hint != NULL ? strstr(hint, "\nCONTEXT:  COPY ") : NULL;
    return context != NULL && strncmp(got, answer, (size_t)(hint - got)) == 0 &&
           strcmp(context, answer + (hint - got)) == 0;
}

/* Reports every difference; the number of them. */
static inline unsigned answers_differ(SqlSession *q, const Answer *all, size_t n)
{
    unsigned differ = 0;
    for (size_t i = 0; i < n; i++) {
        q->copy = (Str){all[i].data, all[i].bytes};
        const char *got = sql(q, all[i].sql);
        if (strcmp(got, all[i].answer) != 0 && !same_but_for_copy_hint(got, all[i].answer)) {
            fprintf(stderr, "%s\n--- PostgreSQL\n%s--- RustDB\n%s\n", all[i].sql, all[i].answer, got);
            differ++;
        }
    }
    return differ;
}

#endif
