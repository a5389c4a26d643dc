/*
 * session/log/server_log.c: see server_log.h.
 */
#include "session/log/server_log.h"

#include <stdio.h>

#include "session/core.h"
#include "session/engine/defaults.h"

static bool is_set(const Engine *e, SettingId id)
{
    return server_setting_source(e->settings, id) != SETTING_FROM_DEFAULT;
}

/* Returns whether the log would differ between a new directory and an upgraded one. */
static bool depends_on_directory(const Engine *e)
{
    return !is_set(e, SETTING_log_format) &&
           (is_set(e, SETTING_log_line_prefix) || is_set(e, SETTING_log_destination) ||
            is_set(e, SETTING_logging_collector));
}

void engine_configure_log(Engine *e)
{
    const LogControl *control = log_control(e->log);
    int64_t stored_format = -1;
    Ctx cx;
    Error err;
    if (control == NULL) {
        return;
    }
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    if (depends_on_directory(e) && engine_read_default(&cx, e, SETTING_log_format, &stored_format) != ST_OK) {
        log_error(e->log, LOG_WARNING, &err, "reading the directory's default of log_format; the log stays as it is");
        return;
    }
    const LogHome home = {.path = vfs_is_temporary(e->vfs) || engine_is_branch(e) ? NULL : vfs_root(e->vfs),
                          .keeps_own_format = stored_format >= 0};
    control->configure(control->arg, e->settings, &home);
}

void session_log_authorized(Session *s, const char *encryption)
{
    const SessionOptions *o = &s->own->options;
    const char *application = s->own->activity.application;
    atomic_store(&s->own->log.n_lines, 1); /* "connection received" */
    log_line(session_log(s), LOG_ASKED, "connection authorized: user=%s database=%s%s%s%s", o->user, o->database,
             application[0] != '\0' ? " application_name=" : "", application, encryption);
}

void session_log_end(Session *s, const Error *problem)
{
    if (!s->own->log.has_logged_end && problem->status != ST_ASSERTION_FAILED) { /* the guard has logged that */
        s->own->log.has_logged_end = true;
        log_error(session_log(s), LOG_FATAL, problem, NULL);
    }
}

void session_log_disconnection(Session *s, int64_t lasted_us)
{
    const SessionOptions *o = &s->own->options;
    const long long seconds = lasted_us / 1000000;
    char port[32] = "";
    if (o->client_address[0] != '\0') {
        (void)snprintf(port, sizeof port, " port=%d", (int)o->client_port);
    }
    log_line(session_log(s), LOG_ASKED,
             "disconnection: session time: %lld:%02lld:%02lld.%03d user=%s database=%s host=%s%s", seconds / 3600,
             seconds / 60 % 60, seconds % 60, (int)(lasted_us % 1000000 / 1000), o->user, o->database,
             o->client_address[0] != '\0' ? o->client_address : "[local]", port);
}
