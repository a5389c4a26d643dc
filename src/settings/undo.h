/*
 * settings/undo.h: taking back a part of a transaction's settings, without a savepoint.
 */
#ifndef RDB_SETTINGS_UNDO_H
#define RDB_SETTINGS_UNDO_H

#include "settings/settings.h"

/* Undoes every SET since settings_mark, in the same transaction. */
void settings_undo_to(SessionSettings *s, size_t mark);

#endif
