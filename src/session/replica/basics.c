/*
 * session/replica/basics.c: what a node needs of a data directory while it has no engine.
 */
#include "base/text/text_file.h"
#include "base/try.h"
#include "session/engine/engine_int.h"
#include "session/replica/replica.h"
#include "settings/conf_file.h"
#include "storage/seal/master_keys.h"

static Status read_conf_if_there(Vfs *vfs, StrBuf *out, Error *err)
{
    const Status st = directory_read(vfs, CONF_NAME, out, err);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(err);
        return ST_OK;
    }
    return st == ST_OK ? text_file_decode(out, CONF_NAME, err) : st;
}

/* The engine reads the same lines later, and reports those that it skips. */
static void skip_silently(void *arg, const char *name, const Error *refusal)
{
    (void)arg;
    (void)name;
    (void)refusal;
}

static Status load_files(Vfs *vfs, Budget *budget, ServerSettings *settings, Error *err)
{
    StrBuf conf, altered;
    strbuf_init(&conf, budget);
    strbuf_init(&altered, budget);
    Status st = read_conf_if_there(vfs, &conf, err);
    if (st == ST_OK) {
        st = directory_read_auto_conf(vfs, &altered, err);
    }
    if (st == ST_OK) {
        st = server_settings_load(settings, strbuf_str(&conf), strbuf_str(&altered), false, skip_silently, NULL, err);
    }
    strbuf_done(&conf);
    strbuf_done(&altered);
    return st;
}

static Status read_basics(Ctx *cx, Vfs *vfs, const EngineOptions *o, EngineBasics *basics)
{
    TRY(server_settings_new(cx->budget, cx->err, &basics->settings));
    if (o->serves) {
        server_settings_default_to_auto(basics->settings);
    }
    TRY(load_files(vfs, cx->budget, basics->settings, cx->err));
    for (uint32_t i = 0; i < o->n_settings; i++) {
        TRY(server_setting_set(basics->settings, str_from(o->settings[2 * i]), str_from(o->settings[2 * i + 1]),
                               SETTING_FROM_COMMAND_LINE, cx->err));
    }
    const char *home = o->key_home != NULL ? o->key_home : vfs_root(vfs);
    return master_keys_of_settings(cx, cx->budget, basics->settings, home, &basics->master_keys);
}

Status engine_basics_read(Vfs *vfs, const EngineOptions *o, Budget *budget, Error *err, EngineBasics *out_basics)
{
    Ctx cx;
    EngineBasics basics = {0};
    ctx_init(&cx, err, budget, NULL);
    const Status st = read_basics(&cx, vfs, o, &basics);
    if (st != ST_OK) {
        engine_basics_done(&basics);
        return st;
    }
    *out_basics = basics;
    return ST_OK;
}

void engine_basics_done(EngineBasics *basics)
{
    master_keys_free(basics->master_keys);
    server_settings_free(basics->settings);
    *basics = (EngineBasics){0};
}

/* The secret is shared so that every node gives an unknown role the same mock salt. */
bool engine_file_is_copied(const char *name)
{
    static const char *const copied[] = {"rustdb.version", "catalog.root", "rustdb.secret"};
    for (unsigned i = 0; i < ARRAY_LEN(copied); i++) {
        if (strcmp(name, copied[i]) == 0) {
            return true;
        }
    }
    return false;
}
