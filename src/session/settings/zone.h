/*
 * session/settings/zone.h: the settings that name a time zone, for SET, ALTER SYSTEM, files and flags alike.
 */
#ifndef RDB_SESSION_SETTINGS_ZONE_H
#define RDB_SESSION_SETTINGS_ZONE_H

#include "session/engine/engine.h"
#include "settings/refused.h"
#include "settings/value.h"
#include "types/func.h"

/* Reads an interval of this type, and returns it as the text of a number of hours. Fails with 22023 if it has days. */
STATUS zone_interval_hours(FnCtx *fx, const ValueType *type, Str text, char room[SETTING_TEXT_BYTES], Str *out_hours);

/*
 * A SettingCanonicalizer whose `arg` is the engine. It replaces a time zone by its usual spelling, and fails with 22023
 * if there is no such zone. It leaves other parameters alone.
 */
STATUS zone_canonical(void *engine, SettingId id, Str *io_text, char room[SETTING_CANONICAL_BYTES], Error *err);

#endif
