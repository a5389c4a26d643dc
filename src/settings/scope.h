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

/* Returns whether the parameter belongs to the whole cluster or to each node. */
SettingScope setting_scope(SettingId id);
/* Returns whether the parameter has SCOPE_CLUSTER. It is false for SETTING_COUNT. */
bool setting_is_shared(SettingId id);

#endif
