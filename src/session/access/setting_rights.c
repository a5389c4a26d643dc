/*
 * session/access/setting_rights.c: who may change which setting (setting_rights.h).
 *
 * Superusers may change all, and everybody the parameters of context `user`. Administrators may change the others,
 * except those that lead to the server's files, to a superuser's rights or around the audit, and their own limits.
 * GRANT ... ON PARAMETER opens any parameter but code_privileges to any role.
 */
#include "session/access/setting_rights.h"

#include "catalog/rights/parameter.h"
#include "session/core.h"
#include "settings/value.h"

static bool is_for_everybody(SettingId id)
{
    return id == SETTING_COUNT || setting_defs[id].context == SETTING_USER ||
           setting_defs[id].context == SETTING_BACKEND;
}

static bool is_limit_of_role(SettingId id)
{
    return id == SETTING_statement_firewall || id == SETTING_role_memory_limit || id == SETTING_role_max_statements ||
           id == SETTING_temp_file_limit;
}

/*
 * Returns whether the setting is withheld from pg_administrator. Any privileged string may name a path or a program, so
 * it is withheld unless it is listed here.
 */
static bool is_reserved(SettingId id)
{
    if (id == SETTING_COUNT) {
        return false;
    }
    switch (id) {
    case SETTING_cluster_name:
    case SETTING_cron_database_name:
    case SETTING_cron_timezone:
    case SETTING_firewall_allow:
    case SETTING_firewall_deny:
    case SETTING_firewall_exempt:
    case SETTING_http_allowed_origins:
    case SETTING_lc_messages:
    case SETTING_log_line_prefix:
    case SETTING_log_timezone:
    case SETTING_metrics_allow:
    case SETTING_protocols:
    /* ALTER SYSTEM tries these first (engine/start_check.h). */
    case SETTING_listen_addresses:
    case SETTING_ssl_ciphers:
    case SETTING_ssl_ecdh_curve: return false;
    /* These decide which backups are removed. */
    case SETTING_backup_full_interval:
    case SETTING_backup_retention:
    case SETTING_audit:
    case SETTING_code_privileges:
    case SETTING_cron_enable_superuser_jobs:
    case SETTING_audit_retention:
    case SETTING_local_preload_libraries:
    case SETTING_log_file_mode:
    case SETTING_role:
    case SETTING_session_authorization:
    case SETTING_unix_socket_permissions: /* the socket may trust whoever reaches it */
    case SETTING_allow_system_table_mods:
    case SETTING_debug_skip_validation:
    case SETTING_ignore_checksum_failure:
    case SETTING_zero_damaged_pages: return true;
    default: return setting_defs[id].type == SETTING_STRING && !is_for_everybody(id);
    }
}

Status session_can_set(Session *s, SettingId id, SettingTarget target, bool *out_may)
{
    if (s->superuser || (target != SETTING_FOR_SERVER && is_for_everybody(id))) {
        *out_may = true;
        return ST_OK;
    }
    AclMode granted = 0;
    TRY(id != SETTING_COUNT
            ? catalog_parameter_rights(&s->cx, &s->view, str_from(setting_defs[id].name), s->role, &granted, NULL)
            : ST_OK);
    if ((granted & (target == SETTING_FOR_SERVER ? ACL_ALTER_SYSTEM : ACL_SET)) != 0) {
        *out_may = true;
        return ST_OK;
    }
    if (is_reserved(id) || (target == SETTING_FOR_SELF && is_limit_of_role(id))) {
        *out_may = false;
        return ST_OK;
    }
    return session_has_role(s, ROLE_ADMINISTRATOR, out_may);
}

int64_t session_role_limit(const Session *s, SettingId id)
{
    static const char *const for_many[] = {"configuration file", "global", "database"};
    const int64_t limit = setting_i64(s->settings, id);
    bool waits = false;
    ASSERT(is_limit_of_role(id));
    for (size_t i = 0; UNLIKELY(limit != 0) && s->own->login.is_superuser && i < ARRAY_LEN(for_many); i++) {
        if (strcmp(setting_source(s->settings, id, &waits), for_many[i]) == 0) {
            return 0;
        }
    }
    return limit;
}

Status session_may_set(Session *s, Str name, SettingTarget target)
{
    const SettingId id = setting_find(name);
    bool may;
    AclMode granted = 0;
    TRY(session_can_set(s, id, target, &may));
    if (!may && id == SETTING_COUNT) {
        TRY(catalog_parameter_rights(&s->cx, &s->view, name, s->role, &granted, NULL));
        may = (granted & ACL_ALTER_SYSTEM) != 0;
    }
    if (id != SETTING_COUNT) {
        name = str_from(setting_defs[id].name);
    }
    return may ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%.*s\"",
                         (int)name.len, name.p);
}
