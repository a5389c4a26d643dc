/*
 * settings/file_report.c: see file_report.h.
 */
#include "settings/file_report.h"

#include "base/map.h"
#include "base/text/scrub.h"
#include "base/try.h"
#include "settings/conf_file.h"
#include "settings/refused.h"
#include "settings/value.h"

static const char NOT_APPLIED[] = "setting could not be applied";

typedef struct Report {
    ServerSettings *settings;
    Error *err;
    Arena arena;
    VEC(FileSetting) rows;
    StrBuf value, canonical;
    bool fails; /* a reload, which is all or nothing */
    struct {
        size_t row;         /* the last valid line, from 1; 0 = none */
        bool needs_restart; /* for the value of that line */
    } last[SETTING_COUNT];
} Report;

static Status no_memory(Report *r)
{
    return err_set(r->err, ST_OUT_OF_MEMORY, NULL);
}

/* The files may hold any bytes, but SQL text must be UTF-8. */
static const char *keep(Report *r, Str text)
{
    char *copy = arena_strndup(&r->arena, text.p, text.len);
    if (copy != NULL) {
        utf8_scrub(copy, text.len);
    }
    return copy;
}

static bool needs_restart(const Report *r, SettingId id, const SettingValue *v)
{
    if (setting_defs[id].context != SETTING_POSTMASTER ||
        server_setting_source(r->settings, id) == SETTING_FROM_COMMAND_LINE) {
        return false;
    }
    const SettingValue now = server_setting(r->settings, id);
    return now.i != v->i || now.r != v->r || !str_eq(now.s, v->s);
}

static Status read_value(Report *r, SettingId id, Str text, SettingValue *out_value)
{
    Error ignored;
    err_clear(&ignored);
    strbuf_reset(&r->canonical);
    return server_setting_read(r->settings, id, text, SETTING_FROM_FILE, &r->canonical, &ignored, out_value);
}

/* Of the line that will be the next row. */
static Status judge(Report *r, Str name, FileSetting *row)
{
    const SettingId id = setting_find(name);
    SettingValue v = {0};
    row->name = keep(r, name);
    row->value = keep(r, strbuf_str(&r->value));
    const Status st = id != SETTING_COUNT ? read_value(r, id, strbuf_str(&r->value), &v) : ST_UNDEFINED_OBJECT;
    if (row->name == NULL || row->value == NULL || st == ST_OUT_OF_MEMORY) {
        return no_memory(r);
    }
    if (st == ST_OK) {
        r->last[id].row = r->rows.n + 1;
        r->last[id].needs_restart = needs_restart(r, id, &v);
        return ST_OK;
    }
    row->error = id != SETTING_COUNT ? NOT_APPLIED : "unrecognized configuration parameter";
    /* A reload passes over some values (refused.h), and over what the command line has set. */
    r->fails |= id == SETTING_COUNT ||
                (!setting_was_lenient(id, st) && server_setting_source(r->settings, id) != SETTING_FROM_COMMAND_LINE);
    return ST_OK;
}

static Status read_file(Report *r, ConfReader reader)
{
    for (;;) {
        Error syntax;
        Str name = {0};
        err_clear(&syntax);
        const Status st = conf_next(&reader, &syntax, &name, &r->value);
        if (st == ST_END || st == ST_OUT_OF_MEMORY) {
            return st == ST_END ? ST_OK : no_memory(r);
        }
        FileSetting row = {.file = reader.file, .line = reader.line, .error = st != ST_OK ? "syntax error" : NULL};
        r->fails |= st != ST_OK;
        TRY(st == ST_OK ? judge(r, name, &row) : ST_OK);
        TRY(VEC_PUSH(&r->rows, row) ? ST_OK : no_memory(r));
    }
}

/* A parameter whose line has been removed goes back to its default, which may need a restart too. */
static Status add_if_removed(Report *r, SettingId id)
{
    const SettingDef *d = &setting_defs[id];
    SettingValue boot = {0};
    if (server_setting_source(r->settings, id) != SETTING_FROM_FILE || d->boot == NULL ||
        read_value(r, id, str_from(d->boot), &boot) != ST_OK || !needs_restart(r, id, &boot)) {
        return ST_OK;
    }
    const FileSetting row = {
        .error = arena_printf(&r->arena, "parameter \"%s\" cannot be changed without restarting the server", d->name)};
    return row.error != NULL && VEC_PUSH(&r->rows, row) ? ST_OK : no_memory(r);
}

static Status make_report(Report *r, Str conf, Str auto_conf)
{
    TRY(read_file(r, (ConfReader){.file = CONF_NAME, .rest = conf, .quotes = CONF_QUOTES_ESCAPED}));
    TRY(read_file(r, (ConfReader){.file = AUTO_CONF_NAME, .rest = auto_conf, .quotes = CONF_QUOTES_DOUBLED}));
    for (SettingId id = 0; id < SETTING_COUNT; id++) {
        if (r->last[id].row == 0) {
            TRY(add_if_removed(r, id));
            continue;
        }
        FileSetting *row = &r->rows.v[r->last[id].row - 1];
        row->error = r->last[id].needs_restart ? NOT_APPLIED : NULL;
        row->is_applied = !r->fails && row->error == NULL;
    }
    return ST_OK;
}

Status settings_report_files(ServerSettings *s, Str conf, Str auto_conf, Budget *budget, Error *err,
                             Status (*fn)(void *arg, const FileSetting *f), void *arg)
{
    Report r = {.settings = s, .err = err, .rows = {.budget = budget}};
    arena_init(&r.arena, budget, 4096);
    strbuf_init(&r.value, budget);
    strbuf_init(&r.canonical, budget);
    Status st = make_report(&r, conf, auto_conf);
    for (size_t i = 0; st == ST_OK && i < r.rows.n; i++) {
        st = fn(arg, &r.rows.v[i]);
    }
    strbuf_done(&r.canonical);
    strbuf_done(&r.value);
    VEC_DONE(&r.rows);
    arena_done(&r.arena);
    return st;
}
