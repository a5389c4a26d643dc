/*
 * session/engine/defaults.c: see defaults.h.
 */
#include "session/engine/defaults.h"

#include "catalog/upgrade/defaults.h"
#include "session/access/code_privileges.h"
#include "session/core.h"
#include "settings/defaults.h"
#include "settings/value.h"

/* ---- for a session ---- */

static Status put_default(void *session, Str name, Str value)
{
    Session *s = session;
    const SettingId id = setting_find(name);
    return id != SETTING_COUNT ? setting_put_default(s->settings, id, value, &s->error) : ST_OK;
}

static Status put_defaults(Session *s)
{
    TRY(catalog_each_default(&s->cx, &s->view, put_default, s));
    return code_privileges_resolve_auto(s);
}

Status session_read_defaults(Session *s)
{
    const uint64_t serial = settings_serial(s->settings);
    if (s->own->cluster.participant != NULL) { /* it has its coordinator's values */
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(s->cx.arena);
    const Status st = put_defaults(s);
    arena_rewind(s->cx.arena, mark);
    if (settings_serial(s->settings) != serial) {
        facts_from_settings(s);
    }
    return st;
}

/* ---- for the engine ---- */

typedef struct Reading {
    SettingId id;
    int64_t value;
} Reading;

static Status read_integer(void *arg, Ctx *cx, CatView *v)
{
    Reading *r = arg;
    SettingValue value = {0};
    StrBuf canonical;
    Str text = {0};
    TRY(catalog_default(cx, v, setting_defs[r->id].name, &text));
    if (text.p == NULL) {
        return ST_OK;
    }
    strbuf_init(&canonical, cx->budget);
    const Status st = setting_read(&setting_defs[r->id], text, &canonical, cx->err, &value);
    strbuf_done(&canonical);
    r->value = setting_scaled(r->id, value.i);
    return st;
}

Status engine_read_default(Ctx *cx, Engine *e, SettingId id, int64_t *io_value)
{
    Reading reading = {id, *io_value};
    ASSERT(setting_defs[id].type != SETTING_STRING && setting_defs[id].type != SETTING_REAL);
    TRY(engine_transact(cx, e, read_integer, &reading, NULL));
    *io_value = reading.value;
    return ST_OK;
}
