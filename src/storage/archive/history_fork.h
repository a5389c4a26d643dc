/*
 * storage/archive/history_fork.h: whether the store's history has a parent.
 */
#ifndef RDB_STORAGE_ARCHIVE_HISTORY_FORK_H
#define RDB_STORAGE_ARCHIVE_HISTORY_FORK_H

#include "storage/storage.h"

/* False for the first history of a directory, and for one that a repair has begun. */
bool store_history_is_fork(const Store *s);

#endif
