/*
 * contrib/pg_cron/job_table.c: the trigger that guards cron.job, and the sessions in which the engine reads and
 * writes the tables of pg_cron.
 */
#include "contrib/pg_cron/cron.h"
#include "session/access/authors.h"
#include "session/core.h"
#include "session/engine/engine_int.h"
#include "session/trigger/trigger_call.h"
#include "session/worker.h"

/* ---- the trigger ---- */

static Status place_of(Session *s, const TriggerCall *t, const char *column, Oid type, size_t *out_place)
{
    for (const CatColumn *c = t->relation->columns; c < t->relation->columns + t->relation->n_columns; c++) {
        if (!c->dropped && c->type == type && strcmp(c->name, column) == 0) {
            *out_place = (size_t)c->attnum - 1;
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_TRIGGER_PROTOCOL_VIOLATED, "\"%s\" is not a table of jobs", t->relation->name);
}

static Status text_of(Session *s, const TriggerCall *t, const ExprParam *row, const char *column, Str *out)
{
    size_t at = 0;
    TRY(place_of(s, t, column, OID_TEXT, &at));
    ExprParam *value = arena_copy(t->arena, &row[at], sizeof *value);
    if (value == NULL) {
        return ctx_nomem(&s->cx, sizeof *value);
    }
    TRY(trigger_read_value(s, &t->relation->columns[at].value_type, t->arena, value));
    *out = value->is_null ? STR_LIT("") : strview_str(&value->value.str);
    return ST_OK;
}

static Status refuse_lower(Session *s, Oid author)
{
    CatObject role;
    bool is_protected = true;
    TRY(author != 0 ? authors_is_protected(s, author, &is_protected) : ST_OK);
    if (is_protected) {
        return ST_OK;
    }
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, author, &role));
    return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                   "permission denied to change a job through a rule or view of role \"%s\"", role.name);
}

/* C2. The owner of a rule or view chooses what is written through it, while current_user stays the caller. */
static Status check_authors(Session *s, const Plan *plan)
{
    bool lends = false;
    TRY(plan != NULL ? authors_is_protected(s, s->role, &lends) : ST_OK);
    for (uint32_t i = 0; lends && i < plan->logical->n_relations; i++) {
        const LogicalStatement *l = plan->logical;
        if ((l->wanted[i] & (ACL_INSERT | ACL_UPDATE | ACL_DELETE)) != 0) {
            TRY(refuse_lower(s, l->as[i]));
            TRY(l->relations[i]->kind == 'v' ? refuse_lower(s, l->relations[i]->owner) : ST_OK);
        }
    }
    return ST_OK;
}

/* C4: the role keeps its name until the job is committed. A restore may bring the job of a role that does not exist. */
static Status keep_role(Session *s, const TriggerCall *t)
{
    CatObject role, locked;
    Str name = {0};
    TRY(text_of(s, t, t->new_row, "username", &name));
    TRY(catalog_object_named(&s->cx, &s->view, CAT_ROLE, 0, name, &role));
    if (role.oid == 0) {
        return ST_OK;
    }
    TRY(cron_lock(s, CAT_pg_authid, role.oid, LOCK_ACCESS_SHARE));
    TRY(catalog_object_named(&s->cx, &s->view, CAT_ROLE, 0, name, &locked));
    if (locked.oid != role.oid) {
        return err_set(&s->error, ST_UNDEFINED_OBJECT, "role \"%s\" was concurrently dropped or renamed", role.name);
    }
    return role.superuser && t->old_row == NULL && !s->own->frame->restores ? cron_admit_superuser(s) : ST_OK;
}

/* C2. Code that runs restricted has its caller's name, but must not borrow that role's rights for later. */
static Status check_owner(Session *s, const TriggerCall *t, const ExprParam *row)
{
    CatObject role;
    Str owner = {0};
    TRY(session_prepare(s));
    TRY(text_of(s, t, row, "username", &owner));
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, s->role, &role));
    return s->own->frame->author == 0 && (s->superuser || (role.oid != 0 && str_eq(owner, str_from(role.name))))
               ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "must be superuser to change a job of another role");
}

Status cron_admit_superuser(Session *s)
{
    return server_setting(s->engine->settings, SETTING_cron_enable_superuser_jobs).i != 0
               ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                         "superusers cannot have jobs while cron.enable_superuser_jobs is off");
}

static Status check_schedule(Session *s, const TriggerCall *t)
{
    Schedule schedule;
    Str text = {0}, before = {0};
    TRY(text_of(s, t, t->new_row, "schedule", &text));
    TRY(t->old_row != NULL ? text_of(s, t, t->old_row, "schedule", &before) : ST_OK);
    if (t->old_row != NULL && str_eq(text, before)) {
        return ST_OK;
    }
    if (schedule_parse(text, &schedule)) {
        if (schedule.has_ignored_text) {
            session_notice(s, "WARNING", ST_WARNING, NULL,
                           "schedule \"%.*s\" has more than minute, hour, day, month and weekday; the rest is ignored",
                           (int)text.len, text.p);
        }
        return ST_OK;
    }
    const Status st = err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "invalid schedule: %.*s", (int)text.len, text.p);
    err_hint(&s->error, "Use cron's five fields, such as '5 4 * * *', or '1 second' to '59 seconds'.");
    return st;
}

/* C5, for the copies that cron_detach_copies cannot recognize. */
static Status pause_doubtful_copy(Session *s, TriggerCall *t)
{
    const size_t bytes = t->relation->n_columns * sizeof *t->new_row;
    size_t id = 0, active = 0;
    bool may_be_copy = false;
    Str database = {0};
    TRY(place_of(s, t, "jobid", OID_INT8, &id));
    TRY(place_of(s, t, "active", OID_BOOL, &active));
    TRY(text_of(s, t, t->new_row, "database", &database));
    TRY(t->new_row[id].is_null ? ST_OK : cron_may_copy_removed(s, database, t->new_row[id].value.i64, &may_be_copy));
    if (!may_be_copy) {
        return ST_OK;
    }
    ExprParam *row = arena_copy(t->arena, t->new_row, bytes);
    if (row == NULL) {
        return ctx_nomem(&s->cx, bytes);
    }
    row[active] = (ExprParam){0};
    t->result = row;
    session_notice(s, "WARNING", ST_WARNING, "Activate it with cron.alter_job if it is meant to run there.",
                   "job %lld is inactive, because it may be a copy of one that database \"%.*s\" has removed",
                   (long long)row[id].value.i64, (int)database.len, database.p);
    return ST_OK;
}

/* A change counts as a definition, so that the scheduler hears of its commit. */
Status cron_job_changes(Session *s, Frame *f, RoutineCall *call)
{
    TriggerCall *t = call->trigger;
    TRY(check_authors(s, frames_plan(f)));
    TRY(t->new_row != NULL ? keep_role(s, t) : ST_OK);
    TRY(t->old_row != NULL ? check_owner(s, t, t->old_row) : ST_OK);
    TRY(t->new_row != NULL ? check_owner(s, t, t->new_row) : ST_OK);
    TRY(t->new_row != NULL ? check_schedule(s, t) : ST_OK);
    t->result = t->new_row != NULL ? t->new_row : t->old_row;
    /* The functions of the extension draw new numbers, so only the client's own statement can bring a copy. */
    const bool is_restored = t->old_row == NULL && t->new_row != NULL && f->restores && !f->parent->in_routine;
    TRY(is_restored ? pause_doubtful_copy(s, t) : ST_OK);
    session_note_definitions(s);
    return cron_start(s->engine, &s->error);
}

/* ---- the engine's sessions ---- */

Status cron_connect(CronWorker *w, Oid database, Error *err, Session **out)
{
    const SessionOptions options = {
        .application_name = "pg_cron scheduler",
        .pid = engine_new_pid(w->engine),
        WORKER_SETTINGS("search_path", "pg_catalog", "lock_timeout", "1s", "DateStyle", "ISO")};
    atomic_store(&w->pid, options.pid);
    const Status st =
        atomic_load(&w->is_stopping) ? ST_END : session_open_worker(w->engine, database, &options, err, out);
    if (st == ST_INVALID_CATALOG_NAME) {
        err_clear(err);
        return ST_END;
    }
    return st;
}

Status cron_disconnect(CronWorker *w, Session *s, Status st, Error *err)
{
    if (st != ST_OK && session_error(s)->status != ST_OK) {
        err_copy(err, session_error(s));
    }
    atomic_store(&w->pid, 0);
    session_close(s);
    return st;
}

Status cron_end_batch(Session *s, Status st)
{
    Error cause;
    err_copy(&cause, &s->error);
    const Status ended = session_end_of_batch(s);
    if (st != ST_OK) {
        err_copy(&s->error, &cause);
    }
    return st != ST_OK ? st : ended;
}

static Status give_row(Session *s, const LogicalColumns *columns, const Chunk *chunk, uint32_t at, StrBuf *text,
                       Str *out_values)
{
    size_t starts[CRON_VALUES_MAX + 1] = {0};
    ASSERT(columns->n <= CRON_VALUES_MAX);
    strbuf_reset(text);
    for (uint32_t i = 0; i < columns->n; i++) {
        const Vector *column = &chunk->columns[i];
        TRY(vec_is_null(column, at) ? ST_OK
                                    : session_write_value(s, &columns->v[i].type, vec_at(column, at), false, text));
        strbuf_putc(text, '\0');
        starts[i + 1] = text->len;
    }
    for (uint32_t i = 0; !text->failed && i < columns->n; i++) {
        out_values[i] = (Str){text->p + starts[i], starts[i + 1] - starts[i] - 1};
    }
    return text->failed ? ctx_nomem(&s->cx, text->len) : ST_OK;
}

static Status give_rows(Session *s, CronRow *row, void *arg, StrBuf *text)
{
    Portal *p = NULL;
    TRY(session_next_statement(s, &p));
    for (;;) {
        Chunk *chunk = NULL;
        PortalState state;
        TRY(portal_next(p, 0, &chunk, &state));
        if (chunk == NULL) {
            return ST_OK;
        }
        for (uint32_t i = 0; row != NULL && i < chunk_rows(chunk); i++) {
            Str values[CRON_VALUES_MAX];
            TRY(give_row(s, portal_columns(p), chunk, sel_row(chunk->sel, i), text, values));
            TRY(row(arg, values));
        }
    }
}

Status cron_query(Session *s, const char *sql, const char *const *params, CronRow *row, void *arg)
{
    SessionValue values[CRON_VALUES_MAX];
    uint32_t n = 0;
    StrBuf text;
    for (; params != NULL && params[n] != NULL; n++) {
        ASSERT(n < CRON_VALUES_MAX);
        values[n] = (SessionValue){.p = params[n], .len = (uint32_t)strlen(params[n])};
    }
    strbuf_init(&text, &s->budget);
    Status st = session_submit_with(s, sql, strlen(sql), values, n);
    st = st == ST_OK ? give_rows(s, row, arg, &text) : st;
    strbuf_done(&text);
    return cron_end_batch(s, st);
}

Status cron_transact(Engine *e, EngineWork *work, void *arg, Error *err, Lsn *out_gate)
{
    enum { ARENA_BYTES = 4096 };
    Arena arena;
    Ctx cx;
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    const Status st = engine_transact(&cx, e, work, arg, out_gate);
    arena_done(&arena);
    return st;
}
