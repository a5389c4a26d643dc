/*
 * settings/copies.h: for keeping a copy of a session's settings in another session.
 */
#ifndef RDB_SETTINGS_COPIES_H
#define RDB_SETTINGS_COPIES_H

#include "settings/settings.h"

/* Returns whether the session has set, reset or restored the parameter since settings_serial was `serial`, even to the
 * same value. */
bool setting_touched_since(const SessionSettings *s, SettingId id, uint64_t serial);
/* Iterates like setting_next_custom over the custom parameters touched since `serial`. Returns false after the last. */
bool setting_next_touched_custom(const SessionSettings *s, uint64_t serial, uint32_t *io_at, Str *out_name,
                                 Str *out_value);
/* Resets the named parameter as RESET does, but without checks. It does nothing unless a SET is in force. */
STATUS setting_unset(SessionSettings *s, Str name, Error *err);
typedef void SettingCopier(void *arg, Str name, Str value, SettingHow how);
/* Calls `fn` with the arguments of setting_set that give a new session the same values, and the same ones for RESET.
 * Call it outside a transaction. What setting_put has stored is left out. After a lack of memory scratch->failed is
 * set. */
void settings_each_own(const SessionSettings *s, StrBuf *scratch, SettingCopier *fn, void *arg);

#endif
