/*
 * settings/refused.c: see refused.h.
 */
#include "settings/refused.h"

#include <stdio.h>
#include <stdlib.h>

#include "settings/value.h"

enum { BARE_SECONDS_MIN = 3600 }; /* Nobody means so many days or backups. */

static bool belongs_to_session(SettingId id)
{
    return id == SETTING_transaction_isolation || id == SETTING_transaction_read_only ||
           id == SETTING_transaction_deferrable || id == SETTING_role || id == SETTING_session_authorization ||
           id == SETTING_seed;
}

bool setting_has_no_place_in_file(SettingId id)
{
    ASSERT(id < SETTING_COUNT);
    return setting_defs[id].context == SETTING_INTERNAL || belongs_to_session(id) || id == SETTING_data_directory ||
           id == SETTING_config_file;
}

Status setting_check_source(SettingId id, SettingSource source, Error *err)
{
    const bool is_refused = source == SETTING_FROM_FILE
                                ? setting_has_no_place_in_file(id)
                                : setting_defs[id].context == SETTING_INTERNAL || belongs_to_session(id);
    return is_refused
               ? err_set(err, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed", setting_defs[id].name)
               : ST_OK;
}

static bool is_meant_in_days(SettingId id)
{
    return id == SETTING_backup_retention || id == SETTING_backup_full_interval || id == SETTING_audit_retention;
}

Status setting_check_unit(SettingId id, Str text, Error *err)
{
    char number[SETTING_TEXT_BYTES], *unit = NULL;
    if (!is_meant_in_days(id)) {
        return ST_OK;
    }
    text = str_trim(text);
    (void)snprintf(number, sizeof number, "%.*s", (int)text.len, text.p);
    const double seconds = strtod(number, &unit);
    if (*unit != '\0' || seconds <= 0 || seconds >= BARE_SECONDS_MIN) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_INVALID_PARAMETER_VALUE, "value %s of parameter \"%s\" needs a unit", number,
                              setting_defs[id].name);
    err_hint(err, "Write '%sd' for days, or '%ss' for seconds.", number, number);
    return st;
}

const char *setting_safe_value(SettingId id)
{
    switch (id) {
    case SETTING_audit_retention:
    case SETTING_backup_retention: return "0"; /* Nothing expires. */
    case SETTING_backup_full_interval:
    case SETTING_cron_timezone:
    case SETTING_log_timezone:
    case SETTING_TimeZone: return setting_defs[id].boot;
    default: return NULL;
    }
}

bool setting_was_lenient(SettingId id, Status refusal)
{
    ASSERT(refusal != ST_OK);
    switch (refusal) {
    case ST_FEATURE_NOT_SUPPORTED: return true;
    case ST_CANT_CHANGE_RUNTIME_PARAM: return setting_defs[id].context != SETTING_INTERNAL;
    case ST_INVALID_PARAMETER_VALUE: return setting_safe_value(id) != NULL;
    default: return false;
    }
}
