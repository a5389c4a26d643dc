/*
 * session/access/setting_rights.h: who may change which setting.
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
 * May the current role set or reset the parameter? `id` SETTING_COUNT stands for a two-part name. It does not ask
 * whether the parameter can change at this time, or whether the role may alter the target. Needs a transaction.
 */
STATUS session_can_set(Session *s, SettingId id, SettingTarget target, bool *out_may);
/* The same by name; fails with 42501 if it may not. */
STATUS session_may_set(Session *s, Str name, SettingTarget target);

/*
 * The value of statement_firewall, role_memory_limit or role_max_statements that holds for the session; 0 = none. A
 * limit that is set for a database or in a file does not apply to superusers, who must be able to remove it.
 */
int64_t session_role_limit(const Session *s, SettingId id);

#endif
