/*
 * session/foreign_command.c: see foreign_command.h.
 */
#include "session/foreign_command.h"

#include "session/core.h"

void session_foreign_begin(Session *s, Str text)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    session_running(s, text);
    timer_disarm(&s->own->timers, TIMER_STATEMENT);
}

Status session_foreign_call(Session *s, Status (*work)(void *arg), void *arg)
{
    session_enter(s);
    return session_leave(s, SESSION_GUARDED(s, work(arg)));
}

Status session_foreign_admit(Session *s, Str name)
{
    SessionPrivate *own = s->own;
    if (own->block.state == BLOCK_FAILED) {
        return err_set(&s->error, ST_IN_FAILED_SQL_TRANSACTION,
                       "current transaction is aborted, commands ignored until end of transaction block");
    }
    if (s->engine->log != NULL && setting_i64(s->settings, SETTING_log_replication_commands) != 0) {
        log_line(session_log(s), LOG_ASKED, "received replication command: %.*s", (int)own->activity.query_len,
                 own->activity.query);
    }
    return statement_firewall_admit_command(s, name);
}

void session_wake(Session *s)
{
    const SessionOptions *o = &s->own->options;
    if (o->notified != NULL) {
        o->notified(o->owner);
    }
}

const char *session_database_name(const Session *s)
{
    return s->own->options.database;
}

const SessionOptions *session_options(const Session *s)
{
    return &s->own->options;
}

Vfs *session_directory(const Session *s)
{
    return s->engine->vfs;
}
