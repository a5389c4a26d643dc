/*
 * lock/give_way.h: for those who hold locks that others matter more for.
 */
#ifndef RDB_TXN_GIVE_WAY_H
#define RDB_TXN_GIVE_WAY_H

#include "lock/lock.h"

/* Does anybody wait for it? */
bool lock_is_wanted(LockManager *mgr, const LockTag *tag);

#endif
