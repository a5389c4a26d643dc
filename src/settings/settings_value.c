/*
 * settings/settings_value.c: the table of parameters, and their values as text (PostgreSQL's guc.c is the specification).
 *
 * Numbers are kept in the parameter's own unit. What is written with another one is converted and rounded; shown is the largest unit that leaves a
 * whole number.
 */
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "base/try.h"
#include "settings/refused.h"
#include "settings/value.h"

const SettingDef setting_defs[SETTING_COUNT] = {
#define SETTING(name, type, context, unit, category, text, boot, min, max, enums, report, inert, secret, plans)        \
    {#name, type, context, unit, category, text, boot, min, max, enums, report, inert, secret},
#define DOTTED_SETTING(prefix, name, type, context, unit, category, text, boot, min, max, enums, report, inert, secret, \
                       plans)                                                                                          \
    {#prefix "." #name, type, context, unit, category, text, boot, min, max, enums, report, inert, secret},
#include "settings/settings.def"
#undef DOTTED_SETTING
#undef SETTING
};

/* ---- names: settings.def is sorted by their lower-case forms ---- */

static int lower(char c)
{
    return c >= 'A' && c <= 'Z' ? c + 32 : (uint8_t)c;
}

static int compare_names(Str a, const char *b)
{
    size_t i = 0;
    for (; i < a.len && b[i] != '\0' && lower(a.p[i]) == lower(b[i]); i++) {
    }
    return (i < a.len ? lower(a.p[i]) : 0) - lower(b[i]);
}

SettingId setting_find(Str name)
{
    unsigned low = 0, high = SETTING_COUNT;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        int order = compare_names(name, setting_defs[middle].name);
        if (order == 0) {
            return (SettingId)middle;
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return SETTING_COUNT;
}

/* ---- units ---- */

typedef struct Unit {
    const char *name;
    double size; /* in bytes or microseconds */
} Unit;

/* Largest first: SHOW takes the first that leaves a whole number. */
static const Unit memory_units[] = {{"TB", 0x1p40}, {"GB", 0x1p30}, {"MB", 0x1p20}, {"kB", 0x1p10}, {"B", 1}};
static const Unit time_units[] = {{"d", 86400e6}, {"h", 3600e6}, {"min", 60e6}, {"s", 1e6}, {"ms", 1e3}, {"us", 1}};

/* The units that may be written for a parameter, and the size of its own; NULL: a plain number. */
static const Unit *units_of(const SettingDef *d, size_t *out_n, double *out_own)
{
    double times = 1;
    const char *name = d->unit;
    if (name[0] == '8') { /* "8kB" */
        times = 8;
        name++;
    }
    for (size_t i = 0; i < ARRAY_LEN(memory_units); i++) {
        if (strcmp(name, memory_units[i].name) == 0) {
            *out_own = times * memory_units[i].size;
            *out_n = ARRAY_LEN(memory_units);
            return memory_units;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(time_units); i++) {
        if (strcmp(name, time_units[i].name) == 0) {
            *out_own = time_units[i].size;
            *out_n = ARRAY_LEN(time_units);
            return time_units;
        }
    }
    return NULL;
}

int64_t setting_scaled(SettingId id, int64_t value)
{
    size_t n;
    double own = 1;
    return units_of(&setting_defs[id], &n, &own) != NULL && value > 0 ? (int64_t)((double)value * own) : value;
}

LogLevel setting_log_level(int64_t value)
{
    /* debug5 ... debug1, info, notice, warning, error, log, fatal, panic */
    static const LogLevel levels[] = {LOG_DEBUG,  LOG_DEBUG,   LOG_DEBUG, LOG_DEBUG, LOG_DEBUG, LOG_INFO,
                                      LOG_NOTICE, LOG_WARNING, LOG_ERROR, LOG_ASKED, LOG_FATAL, LOG_PANIC};
    return levels[value];
}

/* ---- reading ---- */

Status setting_invalid(const SettingDef *d, Str text, Error *err)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%.*s\"", d->name,
                   (int)text.len, text.p);
}

static bool begins(Str text, const char *word, size_t min)
{
    return text.len >= min && text.len <= strlen(word) && str_eq_ascii_nocase(text, (Str){word, text.len});
}

bool setting_read_bool(Str text, bool *out)
{
    *out = begins(text, "true", 1) || begins(text, "yes", 1) || begins(text, "on", 2) || begins(text, "1", 1);
    return *out || begins(text, "false", 1) || begins(text, "no", 1) || begins(text, "off", 2) || begins(text, "0", 1);
}

static Status unit_hint(const SettingDef *d, const Unit *units, Str text, Error *err)
{
    Status st = setting_invalid(d, text, err);
    err_hint(err, units == memory_units
                      ? "Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\"."
                      : "Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\".");
    return st;
}

/* A number with an optional unit, in the parameter's unit. */
static Status read_number(const SettingDef *d, Str text, Error *err, double *out)
{
    char copy[SETTING_TEXT_BYTES];
    if (text.len == 0 || text.len >= sizeof copy) {
        return setting_invalid(d, text, err);
    }
    memcpy(copy, text.p, text.len);
    copy[text.len] = '\0';
    const char *at = copy;
    char *end;
    errno = 0;
    long long whole = strtoll(at, &end, 0); /* also 0x.. and 0.., as PostgreSQL */
    double value = (double)whole;
    if (end == at || *end == '.' || *end == 'e' || *end == 'E') {
        value = strtod(at, &end);
    }
    if (end == at || isnan(value)) {
        return setting_invalid(d, text, err);
    }
    end += strspn(end, " \t\n\r\f\v");
    if (*end != '\0') {
        size_t n = 0, i = 0;
        double own = 1;
        size_t len = strcspn(end, " \t\n\r\f\v");
        const Unit *units = units_of(d, &n, &own);
        while (i < n && !(strlen(units[i].name) == len && memcmp(units[i].name, end, len) == 0)) {
            i++;
        }
        if (units == NULL) {
            return setting_invalid(d, text, err);
        }
        if (i == n || end[len + strspn(end + len, " \t\n\r\f\v")] != '\0') {
            return unit_hint(d, units, text, err);
        }
        value = value * units[i].size / own;
    }
    *out = value;
    return ST_OK;
}

static Status out_of_range(const SettingDef *d, double value, Error *err)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE,
                   "%g%s%s is outside the valid range for parameter \"%s\" (%.*g .. %.*g)", value,
                   d->unit[0] != '\0' ? " " : "", d->unit, d->name, d->type == SETTING_REAL ? 6 : 15, d->min,
                   d->type == SETTING_REAL ? 6 : 15, d->max);
}

bool setting_takes_auto(SettingId id)
{
    return id == SETTING_buffer_pool_size || id == SETTING_memory_limit || id == SETTING_work_mem;
}

static Status read_integer(const SettingDef *d, Str text, Error *err, SettingValue *out)
{
    double value;
    if (setting_takes_auto((SettingId)(d - setting_defs)) && str_eq_ascii_nocase(text, STR_LIT("auto"))) {
        out->i = SETTING_AUTO;
        return ST_OK;
    }
    Status st = read_number(d, text, err, &value);
    if (st != ST_OK) {
        return st;
    }
    value = rint(value);
    if (fabs(value) > INT32_MAX && fabs(value) > d->max) {
        st = setting_invalid(d, text, err);
        err_hint(err, "Value exceeds integer range.");
        return st;
    }
    out->i = (int64_t)value;
    return value < d->min || value > d->max ? out_of_range(d, value, err) : ST_OK;
}

static Status read_real(const SettingDef *d, Str text, Error *err, SettingValue *out)
{
    Status st = read_number(d, text, err, &out->r);
    return st == ST_OK && !(out->r >= d->min && out->r <= d->max) ? out_of_range(d, out->r, err) : st;
}

/* Words that stand for others and are not shown. */
static Str enum_alias(const SettingDef *d, Str text)
{
    bool on;
    bool has_on = strstr(d->enums, "on") == d->enums || strstr(d->enums, ",on") != NULL;
    if (has_on && !str_eq_ascii_nocase(text, STR_LIT("on")) && setting_read_bool(text, &on)) {
        return on ? STR_LIT("on") : STR_LIT("off");
    }
    return str_eq_ascii_nocase(text, STR_LIT("debug")) ? STR_LIT("debug2") : text;
}

static Status read_enum(const SettingDef *d, Str text, Error *err, SettingValue *out)
{
    Str wanted = enum_alias(d, text);
    const char *at = d->enums;
    for (out->i = 0;; out->i++) {
        size_t len = strcspn(at, ",");
        if (str_eq_ascii_nocase(wanted, (Str){at, len})) {
            return ST_OK;
        }
        if (at[len] == '\0') {
            break;
        }
        at += len + 1;
    }
    char words[512];
    size_t n = 0;
    for (at = d->enums; *at != '\0' && n + 3 < sizeof words; at++) {
        words[n++] = *at;
        if (*at == ',') {
            words[n++] = ' ';
        }
    }
    words[n] = '\0';
    Status st = setting_invalid(d, text, err);
    err_hint(err, "Available values: %s.", words);
    return st;
}

Status setting_read(const SettingDef *d, Str text, StrBuf *canonical, Error *err, SettingValue *out)
{
    bool on;
    *out = (SettingValue){0};
    switch (d->type) {
    case SETTING_BOOL:
        if (!setting_read_bool(text, &on)) {
            return err_set(err, ST_INVALID_PARAMETER_VALUE, "parameter \"%s\" requires a Boolean value", d->name);
        }
        out->i = on;
        return setting_supported(d, text, out, err);
    case SETTING_INTEGER:
        TRY(read_integer(d, text, err, out));
        return setting_check_unit((SettingId)(d - setting_defs), text, err);
    case SETTING_REAL: return read_real(d, text, err, out);
    case SETTING_ENUM: {
        Status st = read_enum(d, text, err, out);
        return st == ST_OK ? setting_supported(d, text, out, err) : st;
    }
    case SETTING_STRING: {
        out->s = text;
        Status st = setting_check(d, &out->s, canonical, err);
        return st == ST_OK ? setting_supported(d, text, out, err) : st;
    }
    }
    UNREACHABLE();
}

/* ---- writing ---- */

static void write_number(const SettingDef *d, double value, bool units, StrBuf *out)
{
    size_t n = 0;
    double own = 1;
    const Unit *all = units && value > 0 ? units_of(d, &n, &own) : NULL;
    for (size_t i = 0; i < n; i++) {
        double in_unit = value * own / all[i].size;
        if (in_unit == floor(in_unit) || i == n - 1) {
            strbuf_printf(out, "%.15g%s", in_unit, all[i].name);
            return;
        }
    }
    strbuf_printf(out, d->type == SETTING_REAL ? "%g" : "%.15g", value);
}

static bool is_file_mode(const SettingDef *d)
{
    SettingId id = (SettingId)(d - setting_defs);
    return id == SETTING_data_directory_mode || id == SETTING_log_file_mode || id == SETTING_unix_socket_permissions;
}

void setting_write(const SettingDef *d, const SettingValue *v, bool units, StrBuf *out)
{
    const char *at = d->enums;
    if (is_file_mode(d)) {
        strbuf_printf(out, "%04o", (unsigned)v->i);
        return;
    }
    switch (d->type) {
    case SETTING_BOOL: strbuf_puts(out, v->i ? "on" : "off"); return;
    case SETTING_INTEGER: write_number(d, (double)v->i, units, out); return;
    case SETTING_REAL: write_number(d, v->r, units, out); return;
    case SETTING_STRING: strbuf_append(out, v->s.p, v->s.len); return;
    case SETTING_ENUM:
        for (int64_t i = 0; i < v->i; i++) {
            at += strcspn(at, ",") + 1;
        }
        strbuf_append(out, at, strcspn(at, ","));
        return;
    }
}
