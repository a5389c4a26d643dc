/*
 * session/engine/start_check.c: see start_check.h.
 */
#include "session/engine/start_check.h"

#include "session/core.h"

void engine_set_start_check(Engine *e, const StartCheck *check)
{
    mutex_lock(&e->reload_mutex);
    e->start_check = check;
    mutex_unlock(&e->reload_mutex);
}

static bool is_of_sockets(SettingId id)
{
    return id == SETTING_port || id == SETTING_listen_addresses;
}

static bool is_of_tls(SettingId id)
{
    return strncmp(setting_defs[id].name, "ssl", strlen("ssl")) == 0;
}

static Status copy_command_line(Engine *e, SettingId changed, ServerSettings *next, StrBuf *text, Error *err)
{
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        const bool counts = is_of_sockets(id) || is_of_tls(id) || id == SETTING_unix_socket_directories;
        if (id == SETTING_data_directory ||
            (counts && id != changed && server_setting_source(e->settings, id) == SETTING_FROM_COMMAND_LINE)) {
            strbuf_reset(text);
            TRY(engine_setting_text(e, setting_defs[id].name, text) == ST_OK ? ST_OK
                                                                             : err_set(err, ST_OUT_OF_MEMORY, NULL));
            TRY(server_setting_set(next, str_from(setting_defs[id].name), strbuf_str(text), SETTING_FROM_COMMAND_LINE,
                                   err));
        }
    }
    return ST_OK;
}

static Status check(Engine *e, SettingId id, Str auto_conf, ServerSettings *next, StrBuf texts[2], Error *err)
{
    const StartCheck *by = e->start_check;
    TRY(engine_read_conf_files(e, &texts[0], &texts[1], err));
    TRY(server_settings_load(next, strbuf_str(&texts[0]), auto_conf, false, NULL, NULL, err));
    TRY(copy_command_line(e, id, next, &texts[1], err));
    if ((is_of_tls(id) ? by->tls : by->sockets)(by->server, next, err) == ST_OK) {
        return ST_OK;
    }
    Error cause;
    err_copy(&cause, err);
    err_clear(err);
    const Status st =
        err_set(err, ST_INSUFFICIENT_PRIVILEGE,
                "permission denied to set parameter \"%s\" to a value with which the server would not start",
                setting_defs[id].name);
    err_detail(err, "%s", cause.message);
    return st;
}

Status engine_check_start_locked(Engine *e, SettingId id, Str auto_conf, Budget *budget, Error *err)
{
    ServerSettings *next = NULL;
    StrBuf texts[2];
    if (!is_of_sockets(id) && !is_of_tls(id)) {
        return ST_OK;
    }
    if (e->start_check == NULL) {
        return err_set(err, ST_INSUFFICIENT_PRIVILEGE,
                       "permission denied to set parameter \"%s\" without a server that can try it",
                       setting_defs[id].name);
    }
    TRY(server_settings_new(budget, err, &next));
    strbuf_init(&texts[0], budget);
    strbuf_init(&texts[1], budget);
    const Status st = check(e, id, auto_conf, next, texts, err);
    strbuf_done(&texts[0]);
    strbuf_done(&texts[1]);
    server_settings_free(next);
    return st;
}
