/*
 * session/trigger/truncate.h: the triggers of TRUNCATE, which no executor runs.
 */
#ifndef RDB_SESSION_TRIGGER_TRUNCATE_H
#define RDB_SESSION_TRIGGER_TRUNCATE_H

#include "session/services.h"

/* Fires the BEFORE, or the AFTER, triggers of the tables that one TRUNCATE empties. The caller holds and has locked them. */
STATUS triggers_truncate(Session *s, const CatRelation *const *tables, size_t n, bool before);

#endif
