/*
 * session/log/auto_explain.c: see auto_explain.h.
 */
#include "base/observe/log_long.h"
#include "parse/hide.h"
#include "session/core.h"
#include "session/log/shown_text.h"

enum { MESSAGE_BYTES_MAX = 1 << 20 };

static bool is_wanted(const Session *s)
{
    const Frame *f = s->own->frame;
    const SessionSettings *v = s->settings;
    return (f->parent == NULL || (f->in_routine && setting_on(v, SETTING_auto_explain_log_nested_statements))) &&
           statement_is_sampled(s, setting_real(v, SETTING_auto_explain_sample_rate));
}

Status auto_explain_start(Session *s, Portal *p)
{
    const SessionSettings *v = s->settings;
    AutoExplain a = {.is_on = is_wanted(s)};
    a.analyzes = a.is_on && setting_on(v, SETTING_auto_explain_log_analyze);
    a.times = a.analyzes && setting_on(v, SETTING_auto_explain_log_timing);
    a.counts_pages =
        a.analyzes && (setting_on(v, SETTING_auto_explain_log_buffers) || setting_on(v, SETTING_auto_explain_log_wal));
    if (a.analyzes) { /* an execution that has rested has the figures of earlier runs */
        plan_env(p->plan, &p->env);
        TRY(exec_start(&p->env, p->plan->physical, &p->exec));
    } else {
        TRY(plan_start(s, p->plan, &p->env, &p->exec));
    }
    if (a.times) {
        exec_take_times(p->exec);
    }
    if (a.counts_pages) {
        exec_take_pages(p->exec);
    }
    p->explained = a;
    return ST_OK;
}

void auto_explain_resume(AutoExplain *a)
{
    if (a->is_on && a->resumed_us == 0) {
        a->resumed_us = os_monotonic_us();
    }
}

void auto_explain_pause(AutoExplain *a)
{
    if (a->resumed_us != 0) {
        a->run_us += os_monotonic_us() - a->resumed_us;
        a->resumed_us = 0;
    }
}

/* ---- the message ---- */

typedef struct Message {
    Portal *portal;
    StrBuf query, text;
} Message;

/* As in PostgreSQL, JSON is one object and not an array of one. */
static void unwrap_json(StrBuf *text, size_t from)
{
    const char *open = strchr(text->p + from, '{'), *close = strrchr(text->p + from, '}');
    ASSERT(open != NULL && close != NULL);
    memmove(text->p + from, open, (size_t)(close + 1 - open));
    text->len = from + (size_t)(close + 1 - open);
}

/* A plan that was made for the values of its parameters has them as constants. */
static bool must_hide_constants(const Session *s, const Portal *p)
{
    return portal_names_secret(p) || text_has_password(p->statement->text) ||
           (p->n_params > 0 && !statement_log_shows_parameters(s));
}

/*
 * Appends the plan, with all constants hidden if it would show a secret. A parameter or a view may bring a token or a
 * URI into the plan. Hiding those alone could spoil its JSON.
 */
static Status put_plan(Session *s, const Portal *p, ExplainOptions *show, StrBuf *out)
{
    const size_t from = out->len;
    TRY(plan_explain(&s->cx, p->plan->physical, show, out));
    if (show->hides_constants || !text_has_password((Str){out->p + from, out->len - from})) {
        return ST_OK;
    }
    out->len = from;
    show->hides_constants = true;
    return plan_explain(&s->cx, p->plan->physical, show, out);
}

/* Builds the log message with the duration and the plan of an execution. `arg` is the Message. */
static Status write_message(Session *s, void *arg)
{
    Message *m = arg;
    Portal *p = m->portal;
    const SessionSettings *v = s->settings;
    const AutoExplain *a = &p->explained;
    put_portal_text(s, p, &m->query);
    ExplainOptions show = {
        .facts = &s->facts,
        .format = (ExplainFormat)setting_i64(v, SETTING_auto_explain_log_format), /* the words are in its order */
        .query_text = m->query.p,
        .hides_constants = must_hide_constants(s, p),
        .costs = true,
        .verbose = setting_on(v, SETTING_auto_explain_log_verbose),
        .timing = a->analyzes && a->times,
        .buffers = a->analyzes && a->counts_pages && setting_on(v, SETTING_auto_explain_log_buffers),
        .wal = a->analyzes && a->counts_pages && setting_on(v, SETTING_auto_explain_log_wal),
        .actual = a->analyzes ? explain_actual_of : NULL,
        .arg = p->exec,
    };
    TRY(setting_on(v, SETTING_auto_explain_log_settings) ? explain_list_settings(s, p, &show) : ST_OK);
    strbuf_printf(&m->text, "duration: %.3f ms  plan:\n", (double)a->run_us / 1000);
    const size_t from = m->text.len;
    TRY(put_plan(s, p, &show, &m->text));
    if (show.format == EXPLAIN_JSON) {
        unwrap_json(&m->text, from);
    }
    m->text.len -= m->text.p[m->text.len - 1] == '\n';
    m->text.len = utf8_clip(m->text.p, m->text.len, MESSAGE_BYTES_MAX);
    m->text.p[m->text.len] = '\0';
    return ST_OK;
}

/* Like any message, it reaches the client too if client_min_messages admits its level. */
static void report(Session *s, const char *message)
{
    enum { WORDS_OF_DEBUG = 6 }; /* with which those of auto_explain.log_level begin */
    static const LogLevel others[] = {LOG_INFO, LOG_NOTICE, LOG_WARNING, LOG_ASKED};
    const int64_t word = setting_i64(s->settings, SETTING_auto_explain_log_level);
    const LogLevel level = word < WORDS_OF_DEBUG ? LOG_DEBUG : others[word - WORDS_OF_DEBUG];
    log_long_line(session_log(s), level, message, &s->budget);
    session_notice(s, log_level_name(level), ST_OK, NULL, "%s", message);
}

void auto_explain_end(Session *s, Portal *p)
{
    AutoExplain *a = &p->explained;
    const int64_t least_ms = setting_i64(s->settings, SETTING_auto_explain_log_min_duration);
    auto_explain_pause(a);
    a->is_on = false;
    if (!p->begun || p->broken || s->error.status != ST_OK || s->own->guard.failed || s->txn == NULL || least_ms < 0 ||
        a->run_us < least_ms * 1000) {
        return;
    }
    Message m = {.portal = p};
    strbuf_init(&m.query, &s->budget);
    strbuf_init(&m.text, &s->budget);
    const Status st = session_run_aside(s, write_message, &m);
    if (st == ST_OK) {
        report(s, m.text.p);
    } else {
        log_line(session_log(s), LOG_WARNING, "auto_explain could not write a plan: %s", status_text(st));
    }
    strbuf_done(&m.text);
    strbuf_done(&m.query);
}
