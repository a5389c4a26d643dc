/*
 * settings/plan_hash.h: one number for the values of all settings that cached plans depend on.
 */
#ifndef RDB_SETTINGS_PLAN_HASH_H
#define RDB_SETTINGS_PLAN_HASH_H

#include "settings/settings.h"

/* Returns a hash of the session's values of the settings that settings.def marks AFFECTS_PLANS. */
uint64_t settings_plan_hash(const SessionSettings *s, uint64_t seed);

#endif
