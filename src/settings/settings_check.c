/*
 * settings/settings_check.c: STRING parameters whose text has a meaning that is checked, or a form of its own when kept.
 *
 * Whether a time zone exists is checked by who sets it: that takes the engine's cache of zones (set.c).
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "audit/record.h"
#include "base/text/encoding_name.h"
#include "base/text/schedule.h"
#include "os/net/cidr.h"
#include "settings/value.h"

/* ---- DateStyle: "style, order" in any sequence ---- */

typedef struct DateStyle {
    const char *style;
    const char *order;
} DateStyle;

static bool word(Str text, const char *want)
{
    return str_eq_ascii_nocase(text, str_from(want));
}

/* false: a second, different word of the same kind. */
static bool put(const char **io_slot, const char *value)
{
    bool fits = *io_slot == NULL || strcmp(*io_slot, value) == 0;
    *io_slot = value;
    return fits;
}

static bool take(DateStyle *ds, Str w, bool *out_known)
{
    static const struct {
        const char *word, *style, *order;
    } words[] = {{"ISO", "ISO", NULL},       {"SQL", "SQL", NULL},      {"Postgres", "Postgres", NULL},
                 {"German", "German", NULL}, {"YMD", NULL, "YMD"},      {"DMY", NULL, "DMY"},
                 {"Euro", NULL, "DMY"},      {"European", NULL, "DMY"}, {"MDY", NULL, "MDY"},
                 {"US", NULL, "MDY"},        {"NonEuro", NULL, "MDY"},  {"NonEuropean", NULL, "MDY"},
                 {"PostgreSQL", "Postgres", NULL}};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (word(w, words[i].word)) {
            *out_known = true;
            return words[i].style != NULL ? put(&ds->style, words[i].style) : put(&ds->order, words[i].order);
        }
    }
    *out_known = word(w, "default");
    return true;
}

/* What is not named stays; the caller of setting_check has put the value so far into `canonical`. */
static Status check_date_style(const SettingDef *d, Str *io, StrBuf *canonical, Error *err)
{
    DateStyle ds = {0};
    Str rest = *io;
    while (rest.len > 0) {
        const char *comma = memchr(rest.p, ',', rest.len);
        size_t len = comma != NULL ? (size_t)(comma - rest.p) : rest.len;
        Str w = str_trim((Str){rest.p, len});
        bool known = false;
        bool fits = take(&ds, w, &known);
        if (!known || !fits) {
            Status st = setting_invalid(d, *io, err);
            if (known) {
                err_detail(err, "Conflicting \"datestyle\" specifications.");
            } else {
                err_detail(err, "Unrecognized key word: \"%.*s\".", (int)w.len, w.p);
            }
            return st;
        }
        rest = comma != NULL ? (Str){comma + 1, rest.len - len - 1} : (Str){rest.p, 0};
    }
    Str before = strbuf_str(canonical);
    const char *comma = before.len > 0 ? memchr(before.p, ',', before.len) : NULL;
    char style[16] = "ISO", order[8] = "MDY";
    if (comma != NULL && (size_t)(comma - before.p) < sizeof style && before.len - (size_t)(comma - before.p) == 5) {
        memcpy(style, before.p, (size_t)(comma - before.p));
        style[comma - before.p] = '\0';
        memcpy(order, comma + 2, 4);
        order[3] = '\0';
    }
    /* German dates are written day first unless the order is given. */
    const char *new_order = ds.order != NULL                                      ? ds.order
                            : ds.style != NULL && strcmp(ds.style, "German") == 0 ? "DMY"
                                                                                  : order;
    strbuf_reset(canonical);
    strbuf_printf(canonical, "%s, %s", ds.style != NULL ? ds.style : style, new_order);
    *io = strbuf_str(canonical);
    return canonical->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* ---- TimeZone ---- */

Str setting_zone_name(Str text, char room[SETTING_TEXT_BYTES])
{
    enum { WEEK_HOURS = 168 };
    if (text.len == 0) {
        return text;
    }
    char *end = NULL;
    (void)snprintf(room, SETTING_TEXT_BYTES, "%.*s", (int)text.len, text.p);
    const double hours = strtod(room, &end);
    if (*end != '\0' || !isfinite(hours) || fabs(hours) >= WEEK_HOURS) {
        return text;
    }
    const int32_t east_s = (int32_t)lrint(hours * 3600), s = abs(east_s);
    char digits[24];
    int n = snprintf(digits, sizeof digits, "%02d", s / 3600);
    if (s % 3600 != 0) {
        n += snprintf(digits + n, sizeof digits - (size_t)n, ":%02d", s / 60 % 60);
    }
    if (s % 60 != 0) {
        (void)snprintf(digits + n, sizeof digits - (size_t)n, ":%02d", s % 60);
    }
    (void)snprintf(room, SETTING_TEXT_BYTES, "<%c%s>%c%s", east_s < 0 ? '-' : '+', digits, east_s < 0 ? '+' : '-',
                   digits);
    return str_from(room);
}

static Status name_time_zone(Str *io, StrBuf *canonical, Error *err)
{
    char room[SETTING_TEXT_BYTES];
    if (setting_zone_name(*io, room).p != room) {
        return ST_OK;
    }
    strbuf_reset(canonical);
    strbuf_puts(canonical, room);
    *io = strbuf_str(canonical);
    return canonical->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* ---- client_encoding: names are compared without case, blanks and punctuation ---- */

static Status check_encoding(const SettingDef *d, Str *io, Error *err)
{
    Encoding encoding;
    if (!encoding_find(*io, &encoding)) {
        return setting_invalid(d, *io, err);
    }
    if (!encoding_is_supported(encoding)) {
        Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED, "invalid value for parameter \"%s\": \"%.*s\"", d->name,
                            (int)io->len, io->p);
        err_detail(err, "Conversion between %s and UTF8 is not supported.", encoding_name(encoding));
        return st;
    }
    *io = str_from(encoding_name(encoding));
    return ST_OK;
}

/* ---- application_name: other sessions and the log show it, so it is printable ASCII of a name's length ---- */

static Status clean_application_name(Str *io, StrBuf *canonical, Error *err)
{
    enum { BYTES_MAX = 63 };
    size_t len = utf8_clip(io->p, io->len, BYTES_MAX);
    strbuf_reset(canonical);
    for (size_t i = 0; i < len; i++) {
        strbuf_putc(canonical, io->p[i] >= ' ' && io->p[i] <= '~' ? io->p[i] : '?');
    }
    *io = strbuf_str(canonical);
    return canonical->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* ---- lists ---- */

static Status check_networks(const SettingDef *d, Str list, Error *err)
{
    Str item;
    if (cidr_list_check(list, &item)) {
        return ST_OK;
    }
    Status st = setting_invalid(d, list, err);
    err_detail(err, "\"%.*s\" is neither an IP address nor a network in CIDR notation.", (int)item.len, item.p);
    return st;
}

static Status check_audit(const SettingDef *d, Str list, Error *err)
{
    AuditClasses classes;
    Str item;
    if (audit_classes_parse(list, &classes, &item)) {
        return ST_OK;
    }
    Status st = setting_invalid(d, list, err);
    err_detail(err, "\"%.*s\" is not a class of events.", (int)item.len, item.p);
    err_hint(err, "Write all, none, or a list of: login, denied, role, ddl, admin, write, read.");
    return st;
}

static Status check_protocols(const SettingDef *d, Str list, Error *err)
{
    const Str known = STR_LIT("postgres, http, websocket, grpc");
    bool is_valid = list.len > 0;
    for (Str rest = list; is_valid && rest.len > 0;) {
        is_valid = setting_list_has(known, setting_list_next(&rest));
    }
    if (is_valid) {
        return ST_OK;
    }
    Status st = setting_invalid(d, list, err);
    err_hint(err, "List one or more of: %s.", known.p);
    return st;
}

static Status check_self_grant(const SettingDef *d, Str list, Error *err)
{
    for (Str rest = list; rest.len > 0;) {
        const Str option = setting_list_next(&rest);
        if (!setting_list_has(STR_LIT("set, inherit"), option)) {
            const Status st = setting_invalid(d, list, err);
            err_detail(err, "Unrecognized key word: \"%.*s\".", (int)option.len, option.p);
            return st;
        }
    }
    return ST_OK;
}

/* ---- backups and object storage ---- */

static Status check_schedule(const SettingDef *d, Str text, Error *err)
{
    Schedule schedule;
    if (text.len == 0 || (schedule_parse(text, &schedule) && !schedule.has_ignored_text && schedule_next(&schedule, 0) != 0)) {
        return ST_OK;
    }
    Status st = setting_invalid(d, text, err);
    err_hint(err, "Write the five fields of a crontab, such as \"30 2 * * *\", or @hourly, @daily or @weekly.");
    return st;
}

static bool begins_with(Str text, const char *start)
{
    return text.len >= strlen(start) && memcmp(text.p, start, strlen(start)) == 0;
}

/* Views would show a password in a URL. The message does not quote the value either. */
static Status check_url(const SettingDef *d, Str text, bool has_known_scheme, const char *form, Error *err)
{
    if (text.len == 0 || (has_known_scheme && memchr(text.p, '@', text.len) == NULL)) {
        return ST_OK;
    }
    Status st = err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\"", d->name);
    err_hint(err, "Write %s, without credentials. Those belong into s3_credentials_file.", form);
    return st;
}

static Status check_location(const SettingDef *d, Str text, Error *err)
{
    const bool is_url = text.len > 0 && text.p[0] != '/' && memmem(text.p, text.len, "://", 3) != NULL;
    return is_url ? check_url(d, text, begins_with(text, "s3://"), "a path or s3://bucket/folder", err) : ST_OK;
}

static Status check_endpoint(const SettingDef *d, Str text, Error *err)
{
    return check_url(d, text, begins_with(text, "https://") || begins_with(text, "http://"), "https://host:port", err);
}

static Status check_addressing_style(const SettingDef *d, Str text, Error *err)
{
    if (text.len == 0 || str_eq(text, STR_LIT("path")) || str_eq(text, STR_LIT("virtual"))) {
        return ST_OK;
    }
    Status st = setting_invalid(d, text, err);
    err_hint(err, "Write path or virtual.");
    return st;
}

/* Each service has its own words. They are sent as the value of an HTTP header. */
static Status check_header_value(const SettingDef *d, Str text, Error *err)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] <= ' ' || text.p[i] > '~') {
            return setting_invalid(d, text, err);
        }
    }
    return ST_OK;
}

static Status check_zone(const SettingDef *d, Str text, Error *err)
{
    enum { ZONE_BYTES_MAX = 63 };
    const Status st = text.len > ZONE_BYTES_MAX ? setting_invalid(d, text, err) : check_header_value(d, text, err);
    if (st != ST_OK) {
        err_hint(err, "The name of a zone has up to %d ASCII characters, and no spaces.", ZONE_BYTES_MAX);
    }
    return st;
}

static Status check_storage_class(const SettingDef *d, Str text, Error *err)
{
    if (!str_eq(text, STR_LIT("GLACIER")) && !str_eq(text, STR_LIT("DEEP_ARCHIVE"))) {
        return check_header_value(d, text, err);
    }
    Status st = setting_invalid(d, text, err);
    err_hint(err, "Objects of this class cannot be read back. Those of GLACIER_IR can.");
    return st;
}

/* ---- values that the server cannot do, wherever they come from ---- */

Status setting_check(const SettingDef *d, Str *io_text, StrBuf *canonical, Error *err)
{
    switch ((SettingId)(d - setting_defs)) {
    case SETTING_application_name: return clean_application_name(io_text, canonical, err);
    case SETTING_archive_directory:
    case SETTING_backup_directory: return check_location(d, *io_text, err);
    case SETTING_backup_schedule: return check_schedule(d, *io_text, err);
    case SETTING_cluster_zone: return check_zone(d, *io_text, err);
    case SETTING_s3_endpoint: return check_endpoint(d, *io_text, err);
    case SETTING_s3_addressing_style: return check_addressing_style(d, *io_text, err);
    case SETTING_s3_server_side_encryption:
    case SETTING_s3_sse_kms_key_id: return check_header_value(d, *io_text, err);
    case SETTING_s3_storage_class: return check_storage_class(d, *io_text, err);
    case SETTING_audit: return check_audit(d, *io_text, err);
    case SETTING_createrole_self_grant: return check_self_grant(d, *io_text, err);
    case SETTING_DateStyle: return check_date_style(d, io_text, canonical, err);
    case SETTING_TimeZone: return name_time_zone(io_text, canonical, err);
    case SETTING_client_encoding: return check_encoding(d, io_text, err);
    case SETTING_firewall_allow:
    case SETTING_firewall_deny:
    case SETTING_firewall_exempt:
    case SETTING_metrics_allow: return check_networks(d, *io_text, err);
    case SETTING_protocols: return check_protocols(d, *io_text, err);
    default: return ST_OK;
    }
}

Status setting_supported(const SettingDef *d, Str text, const SettingValue *value, Error *err)
{
    SettingId id = (SettingId)(d - setting_defs);
#ifdef RDB_SLOW_CHECKS
    const bool test_build = true;
#else
    const bool test_build = false;
#endif
    if (id == SETTING_debug_skip_validation && value->i != 0 && !test_build) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "\"%s\" is supported only in builds for testing", d->name);
    }
    return setting_within_limits(d, text, value, err);
}
