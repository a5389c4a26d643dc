/*
 * logical/history/history.h: the SQL functions on the history of tables (docs/changes/TIME_TRAVEL.md).
 */
#ifndef RDB_LOGICAL_HISTORY_HISTORY_H
#define RDB_LOGICAL_HISTORY_HISTORY_H

#include "types/registry.h"

/* rustdb_changes, and the functions behind the store's views. */
void feed_functions_register(Registry *registry);
/* rustdb_undo, which takes a committed transaction back by a new one. */
void undo_register(Registry *registry);

#endif
