/*
 * settings/bare_time.c: see bare_time.h.
 */
#include "settings/bare_time.h"

#include <stdio.h>
#include <stdlib.h>

#include "settings/value.h"

bool bare_time_warning(Str name, Str value, char out_text[BARE_TIME_WARNING_BYTES])
{
    const SettingId id = setting_find(name);
    char number[32], *unit = NULL;
    if (id != SETTING_backup_retention && id != SETTING_backup_full_interval && id != SETTING_audit_retention) {
        return false;
    }
    value = str_trim(value);
    (void)snprintf(number, sizeof number, "%.*s", (int)value.len, value.p);
    if (strtod(number, &unit) <= 0 || *unit != '\0') {
        return false;
    }
    (void)snprintf(out_text, BARE_TIME_WARNING_BYTES,
                   "parameter \"%s\" has no unit, so it means %s seconds; for days, write '%sd'", setting_defs[id].name,
                   number, number);
    return true;
}

void bare_time_log(Log *log, Str name, Str value)
{
    char text[BARE_TIME_WARNING_BYTES];
    if (bare_time_warning(name, value, text)) {
        log_line(log, LOG_WARNING, "%s", text);
    }
}

void bare_time_log_file(Log *log, Budget *budget, Str text, ConfQuotes quotes)
{
    ConfReader reader = {.file = "", .rest = text, .quotes = quotes};
    Error unwanted;
    StrBuf value;
    err_clear(&unwanted);
    strbuf_init(&value, budget);
    for (Str name; conf_next(&reader, &unwanted, &name, &value) == ST_OK;) {
        bare_time_log(log, name, strbuf_str(&value));
    }
    strbuf_done(&value);
}
