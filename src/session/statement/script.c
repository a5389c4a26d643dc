/*
 * session/statement/script.c: see script.h.
 */
#include "session/statement/script.h"

#include "os/process.h"
#include "session/access/code_privileges.h"
#include "session/core.h"
#include "settings/undo.h"

Status script_directory(Session *s, Ctx *cx, const char **out_path)
{
    const Str named = setting_str(s->settings, SETTING_extension_directory);
    StrBuf path;
    *out_path = NULL;
    if (named.len == 0) {
        return ST_OK;
    }
    strbuf_init(&path, cx->budget);
    os_resolve_path(str_from(vfs_root(s->engine->vfs)), named, &path);
    *out_path = path.failed ? NULL : arena_strndup(cx->arena, path.p, path.len);
    strbuf_done(&path);
    return *out_path != NULL ? ST_OK : ctx_nomem(cx, named.len);
}

/*
 * Adds the script's file and line to the error's CONTEXT. It clears the position, which refers to a text that the
 * client has not sent.
 */
static void locate_error(Session *s, const Script *script, size_t statement_at)
{
    const Str text = script->text;
    size_t at = statement_at + strspn(text.p + statement_at, " \t\r\n");
    unsigned line = 1;
    if (s->error.position > 0) {
        at = utf8_prefix_bytes(text.p, text.len, (size_t)s->error.position - 1);
    }
    for (size_t i = 0; i < at; i++) {
        line += text.p[i] == '\n';
    }
    s->error.position = 0;
    frame_error_context(&s->error, "extension script file \"%s\", near line %u", script->file, line);
}

static Status run_statement(Frame *f, Statement *statement)
{
    FrameCounts unwanted;
    if (statement->tree != NULL && statement->tree->tag == AST_TRANSACTION_STMT) {
        return err_set(&f->session->error, ST_FEATURE_NOT_SUPPORTED,
                       "transaction control statements are not allowed within an extension script");
    }
    return frame_run(f, statement, &(FrameRun){0}, &unwanted);
}

static Status run_statements(Frame *f, const Script *script)
{
    Session *s = f->session;
    Source *source = NULL;
    size_t at = 0;
    Status st = source_new(s, script->text, &source);
    for (uint32_t i = 0; st == ST_OK && i < source->n; i++) {
        at = (size_t)(source->statements[i].text.p - source->text.p);
        st = run_statement(f, &source->statements[i]);
    }
    if (st != ST_OK && script->file != NULL) {
        locate_error(s, script, at < script->text.len ? at : 0);
    }
    source_release(s, source);
    return st;
}

static Status set_and_run(Frame *f, const Script *script)
{
    Session *s = f->session;
    StrBuf level;
    strbuf_init(&level, &s->budget);
    setting_text(s->settings, SETTING_client_min_messages, &level);
    const bool is_quieter = str_eq(strbuf_str(&level), STR_LIT("error"));
    strbuf_done(&level);
    TRY(is_quieter ? ST_OK : session_set(s, STR_LIT("client_min_messages"), STR_LIT("warning"), true));
    if (f->options.becomes_user) { /* a superuser runs it for another role */
        TRY(code_privileges_impose(s, SETTING_LOCAL));
    }
    TRY(session_set(s, STR_LIT("check_function_bodies"), STR_LIT("off"), true));
    TRY(session_set(s, STR_LIT("search_path"), script->search_path, true));
    TRY(session_prepare(s));
    return run_statements(f, script);
}

Status script_run(Session *s, const Script *script)
{
    const FrameOptions options = {.snapshot = FRAME_AS_CLIENT,
                                  .role = script->role != s->role ? script->role : 0,
                                  .becomes_user = script->role != s->role};
    const size_t mark = settings_mark(s->settings);
    struct OidTape *tape = s->view.oid_tape;
    Frame *frame = NULL;
    ASSERT(s->view.creating_extension == 0);
    TRY(frame_push(s, &options, &frame));
    s->view.creating_extension = script->extension;
    s->view.oid_tape = NULL;
    const Status st = set_and_run(frame, script);
    s->view.oid_tape = tape;
    s->view.creating_extension = 0;
    settings_undo_to(s->settings, mark);
    facts_from_settings(s);
    TRY(frame_pop(frame, st));
    return session_prepare(s);
}

Status script_run_nested(Session *s, Str text)
{
    struct OidTape *tape = s->view.oid_tape;
    Frame *frame = NULL;
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_AS_CLIENT}, &frame));
    s->view.oid_tape = NULL;
    const Status st = run_statements(frame, &(Script){.text = text});
    s->view.oid_tape = tape;
    TRY(frame_pop(frame, st));
    return session_prepare(s);
}

static Status plan_and_execute(Frame *f, Statement *statement, const ExprParam *params, uint32_t n_params)
{
    FrameCounts unwanted;
    Plan *plan = NULL;
    TRY(frame_plan(f, statement, &plan));
    const Status st = frame_execute(f, plan, params, n_params, NULL, &unwanted);
    plan_drop(f->session, plan);
    return st;
}

Status script_run_own(Session *s, Str text, const ExprParam *params, uint32_t n_params)
{
    Frame *frame = NULL;
    Source *source = NULL;
    TRY(frame_push(s, &(FrameOptions){.internal = true}, &frame));
    Status st = source_own(s, text, &source);
    if (st == ST_OK) {
        st = plan_and_execute(frame, &source->statements[0], params, n_params);
        source_release(s, source);
    }
    return frame_pop(frame, st);
}
