/*
 * plpgsql/raise.c: RAISE, ASSERT and GET DIAGNOSTICS.
 *
 * Whatever SQLSTATE a body raises, its status is ST_RAISE_EXCEPTION: no caller can take it for one of the engine's own,
 * such as the end of the session.
 */
#include "plpgsql/run.h"
#include "session/whole_error.h"

/* ---- RAISE ---- */

static Status append_message(PlRun *run, const PlStmt *st, StrBuf *out)
{
    const PlExprList *argument = st->u.raise.arguments;
    for (const char *c = st->u.raise.format; *c != '\0'; c++) {
        if (*c != '%' || c[1] == '%') {
            c += *c == '%';
            strbuf_putc(out, *c);
            continue;
        }
        Str text = {0};
        TRY(pl_eval_text(run, argument->expr, &text));
        strbuf_puts(out, text.p != NULL ? text.p : "<NULL>");
        argument = argument->next;
    }
    return ST_OK;
}

static Status format_message(PlRun *run, const PlStmt *st, const char **out_message)
{
    StrBuf message;
    strbuf_init(&message, &run->s->budget);
    Status status = append_message(run, st, &message);
    if (status == ST_OK) {
        *out_message = message.failed ? NULL : arena_strdup(run->s->cx.arena, message.p);
        status = *out_message != NULL ? ST_OK : ctx_nomem(&run->s->cx, message.len);
    }
    strbuf_done(&message);
    return status;
}

static Status evaluate_options(PlRun *run, const PlStmt *st, const char *io_parts[PL_OPTION_COUNT])
{
    for (const PlItemUse *option = st->u.raise.options; option != NULL; option = option->next) {
        Str text = {0};
        TRY(pl_eval_text(run, option->value, &text));
        if (text.p == NULL) {
            return err_set(&run->s->error, ST_NULL_VALUE_NOT_ALLOWED, "RAISE statement option cannot be null");
        }
        if (io_parts[option->item] != NULL) {
            return err_set(&run->s->error, ST_SYNTAX_ERROR, "RAISE option already specified: %s",
                           PL_OPTION_NAMES[option->item]);
        }
        io_parts[option->item] = text.p;
    }
    return ST_OK;
}

static Status sqlstate_of(PlRun *run, const PlStmt *st, const char *condition, char out_sqlstate[6])
{
    const char *severity = st->u.raise.severity;
    const char *known = condition != NULL  ? (st->u.raise.condition != NULL ? st->u.raise.sqlstate : condition)
                        : severity == NULL ? status_sqlstate(ST_RAISE_EXCEPTION)
                        : strcmp(severity, "WARNING") == 0 ? status_sqlstate(ST_WARNING)
                                                           : status_sqlstate(ST_OK);
    if (pl_is_sqlstate(str_from(known))) {
        const bool is_no_error = severity == NULL && strcmp(known, status_sqlstate(ST_OK)) == 0;
        memcpy(out_sqlstate, is_no_error ? status_sqlstate(ST_RAISE_EXCEPTION) : known, 6);
        return ST_OK;
    }
    return pl_condition_sqlstate(str_from(known), 0, out_sqlstate)
               ? ST_OK
               : err_set(&run->s->error, ST_UNDEFINED_OBJECT, "unrecognized exception condition \"%s\"", known);
}

static void fill_error(Session *s, Error *err, const char sqlstate[6], const char *const parts[PL_OPTION_COUNT])
{
    const char *given = parts[PL_MESSAGE] != NULL ? parts[PL_MESSAGE] : parts[PL_ERRCODE];
    const char *message = given != NULL ? given : sqlstate;
    (void)err_set(err, ST_RAISE_EXCEPTION, "%s", message);
    memcpy(err->sqlstate, sqlstate, sizeof err->sqlstate);
    if (parts[PL_DETAIL] != NULL) {
        err_detail(err, "%s", parts[PL_DETAIL]);
    }
    if (parts[PL_HINT] != NULL) {
        err_hint(err, "%s", parts[PL_HINT]);
    }
    err_object(err, parts[PL_SCHEMA], parts[PL_TABLE], parts[PL_COLUMN], parts[PL_CONSTRAINT]);
    err_datatype(err, NULL, parts[PL_DATATYPE]);
    whole_error_keep(s, &(ErrorTexts){message, parts[PL_DETAIL], parts[PL_HINT]}, err);
}

static __attribute__((noinline)) void send_notice(PlRun *run, const char *severity, const char sqlstate[6],
                                                  const char *const parts[PL_OPTION_COUNT])
{
    Error notice;
    err_clear(&notice);
    fill_error(run->s, &notice, sqlstate, parts);
    frame_notice(run->s, severity, &notice);
}

static Status raise_again(PlRun *run)
{
    if (run->handled == NULL) {
        return err_set(&run->s->error, ST_STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER,
                       "RAISE without parameters cannot be used outside an exception handler");
    }
    err_copy(&run->s->error, run->handled);
    run->has_context = true;
    return run->handled->status;
}

Status pl_exec_raise(PlRun *run, const PlStmt *st)
{
    const char *parts[PL_OPTION_COUNT] = {[PL_ERRCODE] = st->u.raise.condition};
    char sqlstate[6] = "";
    if (st->u.raise.condition == NULL && st->u.raise.format == NULL && st->u.raise.options == NULL) {
        return raise_again(run);
    }
    TRY(st->u.raise.format != NULL ? format_message(run, st, &parts[PL_MESSAGE]) : ST_OK);
    TRY(evaluate_options(run, st, parts));
    TRY(sqlstate_of(run, st, parts[PL_ERRCODE], sqlstate));
    if (st->u.raise.severity != NULL) {
        send_notice(run, st->u.raise.severity, sqlstate, parts);
        return ST_OK;
    }
    fill_error(run->s, &run->s->error, sqlstate, parts);
    return ST_RAISE_EXCEPTION;
}

/* ---- ASSERT ---- */

Status pl_exec_assert(PlRun *run, const PlStmt *st)
{
    bool holds = true;
    Str message = {0};
    TRY(pl_setting_is_on(run->s, "plpgsql.check_asserts", true) ? pl_eval_condition(run, st->expr, &holds) : ST_OK);
    if (holds) {
        return ST_OK;
    }
    TRY(st->u.message != NULL ? pl_eval_text(run, st->u.message, &message) : ST_OK);
    return err_set(&run->s->error, ST_ASSERT_FAILURE, "%s",
                   message.p != NULL ? message.p : status_text(ST_ASSERT_FAILURE));
}

/* ---- GET DIAGNOSTICS ---- */

/* The lines of an error end with this call; those of its callers follow. */
static Status assign_context(PlRun *run, const PlTarget *target, const Error *err)
{
    StrBuf lines;
    strbuf_init(&lines, &run->s->budget);
    strbuf_puts(&lines, err != NULL && err->context != NULL ? err->context : "");
    frame_call_stack(run->s, err != NULL ? 1 : 0, &lines);
    const Status st = lines.failed ? ctx_nomem(&run->s->cx, lines.len) : pl_assign_text(run, target, lines.p);
    strbuf_done(&lines);
    return st;
}

static const char *part_of(const Session *s, const Error *err, PlItem item)
{
    const ErrorTexts whole = whole_error_texts(s, err);
    const char *const parts[PL_OPTION_COUNT] = {
        [PL_ERRCODE] = err->sqlstate,       [PL_MESSAGE] = whole.message,
        [PL_DETAIL] = whole.detail,         [PL_HINT] = whole.hint,
        [PL_COLUMN] = err->column_name,     [PL_CONSTRAINT] = err->constraint_name,
        [PL_DATATYPE] = err->datatype_name, [PL_TABLE] = err->table_name,
        [PL_SCHEMA] = err->schema_name,
    };
    return parts[item] != NULL ? parts[item] : "";
}

static Status assign_item(PlRun *run, const PlItemUse *use)
{
    switch (use->item) {
    case PL_ROW_COUNT:
        return pl_assign(run, use->target, &(PlValue){{.value.i64 = (int64_t)run->row_count}, &run->program->bigint});
    case PL_CONTEXT: return assign_context(run, use->target, NULL);
    case PL_EXCEPTION_CONTEXT: return assign_context(run, use->target, run->handled);
    default: return pl_assign_text(run, use->target, part_of(run->s, run->handled, use->item));
    }
}

Status pl_exec_diagnostics(PlRun *run, const PlStmt *st)
{
    if (st->u.diagnostics.is_stacked && run->handled == NULL) {
        return err_set(&run->s->error, ST_STACKED_DIAGNOSTICS_ACCESSED_WITHOUT_ACTIVE_HANDLER,
                       "GET STACKED DIAGNOSTICS cannot be used outside an exception handler");
    }
    for (const PlItemUse *use = st->u.diagnostics.items; use != NULL; use = use->next) {
        TRY(assign_item(run, use));
    }
    return ST_OK;
}
