/*
 * monitor/advice/statement_plan.c: rustdb_statement_plan, the generic plan of a statement that the statistics name.
 *
 * It takes a key and no text, so that the viewer cannot have a text of their own bound as another role.
 */
#include "monitor/advice/trial.h"

static Status find_text(Session *s, const StatementKey *key, StrBuf *out)
{
    bool sees_all = false;
    TRY(catalog_is_member(&s->cx, &s->view, s->view.role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, &sees_all));
    if (!sees_all && key->role != s->view.role) { /* A2 */
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                       "must have privileges of pg_read_all_stats to plan the statements of other roles");
    }
    const Status st =
        statement_table_find_text(&s->engine->stats.statements, *key, out) ? ST_OK : samples_find_text(s, key, out);
    if (st == ST_END) {
        return err_set(&s->error, ST_UNDEFINED_OBJECT,
                       "the text of statement %lld of role %u is not known in this database",
                       (long long)key->fingerprint, key->role);
    }
    TRY(st);
    if (out->len + 4 > STATEMENT_TEXT_BYTES_MAX) { /* a character has up to 4 bytes */
        return err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "the statement cannot be planned, as its text was cut");
    }
    return out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK;
}

static Status explain(Session *s, const StatementRow *row, ExplainFormat format, StrBuf *out)
{
    Trial t;
    TRY(session_prepare(s)); /* the calling statement may have set the search path */
    Status st = trial_begin(&t, s, row);
    if (st == ST_OK) {
        st = trial_explain(&t, format, out);
    }
    trial_end(&t);
    s->error.position = 0; /* it would point into the caller's text */
    return st;
}

/* As EXPLAIN does, it gives a row for each line of text, and one row of JSON. */
static Status add_rows(FnCtx *fx, SrfState *state, Str rest, bool is_json)
{
    while (rest.len > 0) {
        const char *end = is_json ? NULL : memchr(rest.p, '\n', rest.len);
        const StrView line = strview_make(rest.p, (uint32_t)(end != NULL ? (size_t)(end - rest.p) : rest.len));
        TRY(srf_add(fx, state, (const void *[]){&line}));
        rest = end != NULL ? (Str){end + 1, rest.len - line.len - 1} : STR_LIT("");
    }
    return ST_OK;
}

Status statement_plan_rows(FnCtx *fx, SrfState *state, const void *const *args)
{
    Session *s = fx->cx->session;
    const bool is_json = str_eq_ascii_nocase(strview_str(args[2]), STR_LIT("json"));
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "this function needs a session");
    }
    if (!is_json && !str_eq_ascii_nocase(strview_str(args[2]), STR_LIT("text"))) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "the format must be text or json");
    }
    const StatementKey key = {
        .role = *(const Oid *)args[0], .fingerprint = *(const uint64_t *)args[1], .database = s->view.database};
    StrBuf text, plan;
    strbuf_init(&text, &s->budget);
    strbuf_init(&plan, &s->budget);
    Status st = find_text(s, &key, &text);
    if (st == ST_OK) {
        st = explain(s, &(StatementRow){.key = key, .text = strbuf_str(&text)}, is_json ? EXPLAIN_JSON : EXPLAIN_TEXT,
                     &plan);
    }
    if (st == ST_OK) {
        st = plan.failed ? ctx_nomem(&s->cx, plan.len) : add_rows(fx, state, strbuf_str(&plan), is_json);
    }
    strbuf_done(&plan);
    strbuf_done(&text);
    return st;
}
