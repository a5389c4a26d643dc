/*
 * session/settings/zone.c: see zone.h.
 */
#include "session/settings/zone.h"

#include <stdio.h>

#include "base/try.h"
#include "session/core.h"

enum { INTERVAL_ARENA_BYTES = 1024 };
STATIC_ASSERT((int)SETTING_CANONICAL_BYTES == (int)TZ_NAME_BYTES, "the room holds the name of a zone");

Status zone_interval_hours(FnCtx *fx, const ValueType *type, Str text, char room[SETTING_TEXT_BYTES], Str *out_hours)
{
    uint64_t value[2] VALUE_ALIGNED;
    Interval v;
    TRY(type_in(fx, type, text, fx->arena, value));
    memcpy(&v, value, sizeof v);
    if (v.months != 0 || v.days != 0) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "cannot specify %s in time zone interval",
                       v.months != 0 ? "months" : "days");
    }
    (void)snprintf(room, SETTING_TEXT_BYTES, "%.17g", (double)v.time_us / 3600e6);
    *out_hours = str_from(room);
    return ST_OK;
}

/* PostgreSQL stores and dumps SET TIME ZONE INTERVAL as the text INTERVAL '02:00:00'. Returns what is in its quotes. */
static bool is_quoted_interval(Str text, Str *out_interval)
{
    const Str keyword = STR_LIT("interval");
    if (text.len < keyword.len || !str_eq_ascii_nocase((Str){text.p, keyword.len}, keyword)) {
        return false;
    }
    const Str quoted = str_trim((Str){text.p + keyword.len, text.len - keyword.len});
    if (quoted.len < 2 || quoted.p[0] != '\'' || quoted.p[quoted.len - 1] != '\'') {
        return false;
    }
    *out_interval = (Str){quoted.p + 1, quoted.len - 2};
    return true;
}

static Status read_hours(Engine *e, Str interval, char room[SETTING_TEXT_BYTES], Error *err, Str *out_hours)
{
    Arena arena;
    Ctx cx;
    arena_init(&arena, &e->budget, INTERVAL_ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    FnCtx fx = {.cx = &cx, .arena = &arena, .facts = &session_facts_default};
    const ValueType type = value_type_of(OID_INTERVAL);
    const Status st = zone_interval_hours(&fx, &type, interval, room, out_hours);
    arena_done(&arena);
    return st;
}

Status zone_canonical(void *engine, SettingId id, Str *io_text, char room[SETTING_CANONICAL_BYTES], Error *err)
{
    Engine *e = engine;
    char hours[SETTING_TEXT_BYTES], name[SETTING_TEXT_BYTES];
    Str text = *io_text, interval;
    const TimeZone *zone = NULL;
    TimeZone zone_room;
    if (id != SETTING_TimeZone && id != SETTING_log_timezone && id != SETTING_cron_timezone) {
        return ST_OK;
    }
    if (id == SETTING_TimeZone && is_quoted_interval(text, &interval)) {
        TRY(read_hours(e, interval, hours, err, &text));
    }
    TRY(tz_find(e->zones, id == SETTING_TimeZone ? setting_zone_name(text, name) : text, err, &zone_room, &zone));
    if (zone == NULL) {
        return setting_invalid(&setting_defs[id], *io_text, err);
    }
    (void)snprintf(room, SETTING_CANONICAL_BYTES, "%s", tz_name(zone));
    *io_text = str_from(room);
    return ST_OK;
}
