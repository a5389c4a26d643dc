/*
 * settings/scope.h: which parameters belong to a cluster, and which to each of its nodes.
 */
#ifndef RDB_SETTINGS_SCOPE_H
#define RDB_SETTINGS_SCOPE_H

#include "settings/settings.h"

typedef enum SettingScope {
    SCOPE_CLUSTER,       /* shared: ALTER SYSTEM sets it on all nodes */
    SCOPE_NODE,          /* its value never leaves the node */
    SCOPE_NODE_COMPARED, /* likewise, but either all nodes should use it or none */
} SettingScope;

SettingScope setting_scope(SettingId id);
bool setting_is_shared(SettingId id); /* false for SETTING_COUNT */

#endif
