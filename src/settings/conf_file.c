/*
 * settings/conf_file.c: reads the lines of configuration files, and writes those of rustdb.auto.conf.
 */
#include "settings/conf_file.h"

#include "settings/refused.h"
#include "settings/scope.h"
#include "settings/value.h"

/* ---- reading ---- */

static const char *skip_blanks(const char *p, const char *end)
{
    while (p < end && (*p == ' ' || *p == '\t' || *p == '\r')) {
        p++;
    }
    return p;
}

/* A word or a 'quoted text'; false: the quote is not closed. */
static bool conf_value(const char **io_p, const char *end, ConfQuotes quotes, StrBuf *out)
{
    const char *p = *io_p;
    strbuf_reset(out);
    if (p == end || *p != '\'') {
        while (p < end && strchr(" \t\r#", *p) == NULL) {
            strbuf_putc(out, *p++);
        }
        *io_p = p;
        return true;
    }
    for (p++; p < end; p++) {
        bool escaped = p + 1 < end && p[1] == '\'' && (*p == '\'' || (*p == '\\' && quotes == CONF_QUOTES_ESCAPED));
        if (*p == '\'' && !escaped) {
            *io_p = p + 1;
            return true;
        }
        p += escaped;
        strbuf_putc(out, *p);
    }
    return false;
}

static Status conf_line(const char *p, const char *end, ConfQuotes quotes, Str *out_name, StrBuf *value, Error *err)
{
    p = skip_blanks(p, end);
    const char *name = p;
    while (p < end && strchr(" \t\r=#", *p) == NULL) {
        p++;
    }
    *out_name = (Str){name, (size_t)(p - name)};
    if (out_name->len == 0) {
        return p == end || *p == '#' ? ST_OK
                                     : err_set(err, ST_CONFIG_FILE_ERROR, "syntax error: expected a parameter's name");
    }
    p = skip_blanks(p, end);
    p = skip_blanks(p < end && *p == '=' ? p + 1 : p, end);
    if (p == end || *p == '#') {
        return err_set(err, ST_CONFIG_FILE_ERROR, "syntax error: parameter \"%.*s\" has no value", (int)out_name->len,
                       name);
    }
    if (!conf_value(&p, end, quotes, value)) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "syntax error: a quoted value is not closed");
    }
    p = skip_blanks(p, end);
    return p == end || *p == '#' ? ST_OK
                                 : err_set(err, ST_CONFIG_FILE_ERROR, "syntax error near \"%.*s\"", (int)(end - p), p);
}

Status conf_next(ConfReader *r, Error *err, Str *out_name, StrBuf *value)
{
    while (r->rest.len > 0) {
        const char *line = r->rest.p, *feed = memchr(line, '\n', r->rest.len);
        const size_t len = feed != NULL ? (size_t)(feed - line) : r->rest.len, taken = len + (feed != NULL);
        r->rest = (Str){line + taken, r->rest.len - taken};
        r->line++;
        const Status st = conf_line(line, line + len, r->quotes, out_name, value, err);
        if (st != ST_OK || out_name->len > 0) {
            return st == ST_OK && value->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : st;
        }
    }
    return ST_END;
}

void conf_locate(const ConfReader *r, Error *err)
{
    err_context(err, "line %u of configuration file \"%s\"", r->line, r->file);
}

/* ---- writing ---- */

void conf_write_line(Str name, Str value, StrBuf *out)
{
    strbuf_append(out, name.p, name.len);
    strbuf_puts(out, " = '");
    for (size_t i = 0; i < value.len; i++) {
        if (value.p[i] == '\'') {
            strbuf_putc(out, '\'');
        }
        strbuf_putc(out, value.p[i]);
    }
    strbuf_puts(out, "'\n");
}

void auto_conf_empty(StrBuf *out)
{
    strbuf_puts(out, "# ALTER SYSTEM writes this file. Its settings stand above those of rustdb.conf.\n");
}

/* `id` SETTING_COUNT stands for all shared parameters. */
static Status copy_others(Str before, SettingId id, StrBuf *out, Error *err)
{
    ConfReader r = {.file = AUTO_CONF_NAME, .rest = before, .quotes = CONF_QUOTES_DOUBLED};
    StrBuf value;
    Str name;
    Status st;
    strbuf_init(&value, out->budget);
    while ((st = conf_next(&r, err, &name, &value)) == ST_OK) {
        if (id != SETTING_COUNT ? setting_find(name) != id : !setting_is_shared(setting_find(name))) {
            conf_write_line(name, strbuf_str(&value), out);
        }
    }
    strbuf_done(&value);
    if (st != ST_END) {
        conf_locate(&r, err);
    }
    return st == ST_END ? ST_OK : st;
}

Status auto_conf_change(Str before, SettingId id, Str value, StrBuf *out, Error *err)
{
    ASSERT(id < SETTING_COUNT);
    if (value.len > 0 && memchr(value.p, '\n', value.len) != NULL) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "parameter value for ALTER SYSTEM must not contain a newline");
    }
    auto_conf_empty(out);
    const Status st = copy_others(before, id, out, err);
    if (value.p != NULL) {
        conf_write_line(str_from(setting_defs[id].name), value, out);
    }
    return st == ST_OK && out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : st;
}

Status auto_conf_reset_shared(Str before, StrBuf *out, Error *err)
{
    auto_conf_empty(out);
    const Status st = copy_others(before, SETTING_COUNT, out, err);
    return st == ST_OK && out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : st;
}

Status conf_check_value(SettingId id, Str text, Budget *budget, Error *err)
{
    SettingValue value;
    StrBuf canonical;
    strbuf_init(&canonical, budget);
    const Status st = setting_read(&setting_defs[id], text, &canonical, err, &value);
    strbuf_done(&canonical);
    if (st == ST_INVALID_PARAMETER_VALUE && setting_safe_value(id) != NULL) {
        err_clear(err);
        return ST_OK;
    }
    return st;
}

/* The next valid line of a shared parameter; SETTING_COUNT after the last. A lack of memory marks `value` as failed. */
static SettingId next_shared(ConfReader *r, StrBuf *value, Str *out_line)
{
    Status st = ST_OK;
    while (st != ST_END && st != ST_OUT_OF_MEMORY) {
        Error ignored;
        Str name = {0};
        err_clear(&ignored);
        st = conf_next(r, &ignored, &name, value);
        const SettingId id = st == ST_OK ? setting_find(name) : SETTING_COUNT;
        if (!setting_is_shared(id)) {
            continue;
        }
        st = conf_check_value(id, strbuf_str(value), value->budget, &ignored);
        if (st == ST_OK) {
            *out_line = (Str){name.p, (size_t)(r->rest.p - name.p) - (r->rest.p[-1] == '\n')};
            return id;
        }
    }
    value->failed |= st == ST_OUT_OF_MEMORY;
    return SETTING_COUNT;
}

void conf_copy_shared(Str from, Str own, ConfQuotes quotes, StrBuf *out)
{
    ConfReader r = {.rest = own, .quotes = quotes};
    bool is_own[SETTING_COUNT] = {0};
    StrBuf value;
    Str line = {0};
    strbuf_init(&value, out->budget);
    for (SettingId id; (id = next_shared(&r, &value, &line)) != SETTING_COUNT;) {
        is_own[id] = true;
    }
    out->failed |= value.failed;
    r.rest = from;
    for (SettingId id; (id = next_shared(&r, &value, &line)) != SETTING_COUNT;) {
        if (!is_own[id]) {
            strbuf_append(out, line.p, line.len);
            strbuf_putc(out, '\n');
        }
    }
    out->failed |= value.failed;
    strbuf_done(&value);
}
