/*
 * session/statement/prepared.c: prepared statements by name, and the messages Parse, Describe and Close.
 *
 * A Parse takes its statement from the text cache if it can. So several names may share a statement and its plans.
 */
#include "session/statement/described.h"

#include "session/core.h"
#include "session/log/shown_text.h"
#include "settings/compatibility.h"

/* ---- names ---- */

static Prepared *prepared_named(const Session *s, const char *name)
{
    return (Prepared *)(void *)names_find(&s->own->statements.named, name);
}

Status statement_add(Session *s, const char *name, Statement *st, int64_t prepared_us)
{
    ASSERT(name[0] != '\0');
    if (prepared_named(s, name) != NULL) {
        return err_set(&s->error, ST_DUPLICATE_PREPARED_STATEMENT, "prepared statement \"%s\" already exists", name);
    }
    const size_t name_bytes = strlen(name) + 1;
    const size_t bytes = sizeof(Prepared) + name_bytes;
    Prepared *p = mem_alloc(&s->budget, bytes);
    if (p == NULL) {
        return ctx_nomem(&s->cx, bytes);
    }
    *p = (Prepared){.named.name = p->name, .statement = st, .prepared_us = prepared_us};
    memcpy(p->name, name, name_bytes);
    if (!names_add(&s->own->statements.named, &p->named)) {
        mem_free(&s->budget, p, bytes);
        return ctx_nomem(&s->cx, bytes);
    }
    (void)source_hold(st->source);
    return ST_OK;
}

Statement *statement_named(Session *s, const char *name)
{
    if (name[0] == '\0') {
        return s->own->statements.unnamed;
    }
    const Prepared *p = prepared_named(s, name);
    return p != NULL ? p->statement : NULL;
}

Status statement_find(Session *s, const char *name, Statement **out)
{
    if (name[0] == '\0') {
        *out = s->own->statements.unnamed;
        return *out != NULL
                   ? ST_OK
                   : err_set(&s->error, ST_INVALID_SQL_STATEMENT_NAME, "unnamed prepared statement does not exist");
    }
    Prepared *p = prepared_named(s, name);
    if (p != NULL) {
        p->statement->prepared = p;
        *out = p->statement;
        return ST_OK;
    }
    const Status st =
        err_set(&s->error, ST_INVALID_SQL_STATEMENT_NAME, "prepared statement \"%s\" does not exist", name);
    err_routine(&s->error, "FetchPreparedStatement");
    return st;
}

static void drop(Session *s, Prepared *p)
{
    Statement *st = p->statement;
    if (st->prepared == p) {
        st->prepared = NULL;
    }
    names_remove(&s->own->statements.named, &p->named);
    mem_free(&s->budget, p, sizeof *p + strlen(p->name) + 1);
    source_release(s, st->source);
}

void session_close_statement(Session *s, const char *name)
{
    if (name[0] == '\0') {
        Statement *st = s->own->statements.unnamed;
        s->own->statements.unnamed = NULL;
        source_release(s, st != NULL ? st->source : NULL);
        return;
    }
    Prepared *p = prepared_named(s, name);
    if (p != NULL) {
        drop(s, p);
    }
}

void statements_drop_all(Session *s)
{
    for (Named *n; (n = names_any(&s->own->statements.named)) != NULL;) {
        drop(s, (Prepared *)(void *)n);
    }
}

/* ---- messages ---- */

static Status parse_one(Session *s, const char *name, Str text, const Oid *types, uint32_t n, Source **out)
{
    const bool is_named = name[0] != '\0';
    if (!is_named) { /* first, so that a Bind after a failed Parse cannot run the previous statement */
        session_close_statement(s, "");
    }
    TRY(statement_cached(s, text, types, n, is_named, out));
    Statement *st = &(*out)->statements[0];
    if (is_named) {
        return statement_add(s, name, st, s->facts.statement_us);
    }
    s->own->statements.unnamed = st;
    (void)source_hold(st->source);
    return ST_OK;
}

Status session_parse(Session *s, const char *name, const char *text, size_t len, const Oid *param_types,
                     uint32_t n_params)
{
    Source *source = NULL;
    session_settings_refresh(s->settings);
    session_enter(s);
    session_running(s, (Str){text, len});
    Status st = SESSION_GUARDED(s, parse_one(s, name, (Str){text, len}, param_types, n_params, &source));
    source_release(s, source);
    if (UNLIKELY(s->own->log.logs_durations) && st == ST_OK) {
        session_log_parse(s, name);
    }
    return session_leave_parsed(s, (Str){text, len}, st);
}

const Oid *statement_described_params(const Session *s, const Statement *st)
{
    return st->params_with_domains != NULL && setting_has_behavior(s->settings, BEHAVIOR_described_domains)
               ? st->params_with_domains
               : st->params;
}

const Oid *session_described_params(Session *s, const char *name)
{
    const Statement *st = statement_named(s, name);
    ASSERT(st != NULL);
    return statement_described_params(s, st);
}

Status session_describe_statement(Session *s, const char *name, const Oid **out_params, uint32_t *out_n_params,
                                  const LogicalColumns **out_columns)
{
    Statement *st = NULL;
    session_enter(s);
    Status status = statement_find(s, name, &st);
    if (status == ST_OK) {
        ASSERT(st != NULL);
        *out_params = st->params;
        *out_n_params = st->n_params;
        *out_columns = st->columns;
    }
    return session_leave(s, status);
}
