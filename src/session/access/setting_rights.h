/*
 * session/access/setting_rights.h: decides which role may change which setting.
 */
#ifndef RDB_SESSION_SETTING_RIGHTS_H
#define RDB_SESSION_SETTING_RIGHTS_H

#include "session/services.h"

/* Whose value a change is for. */
typedef enum SettingTarget {
    SETTING_FOR_SELF,   /* SET, the start-up packet, ALTER ROLE of a role that this session is logged in or acts as */
    SETTING_FOR_OTHERS, /* ALTER ROLE of another role, ALTER DATABASE */
    SETTING_FOR_SERVER, /* ALTER SYSTEM */
} SettingTarget;

/*
 * Sets *out_may to whether the current role may set or reset the parameter. SETTING_COUNT as `id` stands for a custom
 * parameter with a two-part name. It does not check whether the parameter can change at this time, or whether the role
 * may alter the target. It needs a transaction.
 */
STATUS session_can_set(Session *s, SettingId id, SettingTarget target, bool *out_may);

/* Fails with 42501 unless the current role may set or reset the parameter called `name`. */
STATUS session_may_set(Session *s, Str name, SettingTarget target);

/*
 * Returns the value of statement_firewall, role_memory_limit or role_max_statements that applies to the session, or 0
 * for no limit. A limit that is set for a database or in a file does not apply to superusers, who must be able to
 * remove it.
 */
int64_t session_role_limit(const Session *s, SettingId id);

#endif
