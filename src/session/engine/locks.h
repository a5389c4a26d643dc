/*
 * session/engine/locks.h: the sessions' side of the lock manager.
 */
#ifndef RDB_SESSION_LOCKS_H
#define RDB_SESSION_LOCKS_H

#include "session/core.h"

/* Makes the engine the host of its lock manager (lock/lock_host.h). */
void locks_attach(Engine *e);

/* Runs LOCK TABLE (lock_table.c). */
STATUS lock_tables(Session *s, const AstLockStmt *stmt);

#endif
