/*
 * storage/archive/history_fork.h: how the store's history has come about.
 */
#ifndef RDB_STORAGE_ARCHIVE_HISTORY_FORK_H
#define RDB_STORAGE_ARCHIVE_HISTORY_FORK_H

#include "storage/archive/history.h"

/*
 * Returns whether a recovery has made the store's history from a parent. A directory's first history has none, nor has
 * one that a repair began. Copies of the directory do not count.
 */
bool store_history_is_fork(const Store *s);
/* Returns whether history `id` is the store's own, or leads to it through copies of the directory alone. */
bool store_continues_history(const Store *s, HistoryId id);

#endif
