/*
 * storage/archive/history_fork.h: whether the store's history has a parent.
 */
#ifndef RDB_STORAGE_ARCHIVE_HISTORY_FORK_H
#define RDB_STORAGE_ARCHIVE_HISTORY_FORK_H

#include "storage/storage.h"

/*
 * Returns whether the store's history has a parent. A directory's first history has none, nor has one that a repair
 * began.
 */
bool store_history_is_fork(const Store *s);

#endif
