/*
 * settings/copies.h: for keeping a copy of a session's settings in another session.
 */
#ifndef RDB_SETTINGS_COPIES_H
#define RDB_SETTINGS_COPIES_H

#include "settings/settings.h"

/* Has the session set, reset or restored it since settings_serial was `serial`, even to the value that it had? */
bool setting_touched_since(const SessionSettings *s, SettingId id, uint64_t serial);
/* setting_next_custom for those that were touched since then. */
bool setting_next_touched_custom(const SessionSettings *s, uint64_t serial, uint32_t *io_at, Str *out_name,
                                 Str *out_value);
/* RESET without checks. It does nothing unless a SET is in force. */
STATUS setting_unset(SessionSettings *s, Str name, Error *err);
/*
 * Outside a transaction: calls `fn` with the arguments of setting_set that give a new session the same values, and the
 * same ones for RESET. What setting_put has stored is left out. After a lack of memory scratch->failed is set.
 */
typedef void SettingCopier(void *arg, Str name, Str value, SettingHow how);
void settings_each_own(const SessionSettings *s, StrBuf *scratch, SettingCopier *fn, void *arg);

#endif
