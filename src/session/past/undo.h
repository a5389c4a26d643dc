/*
 * session/past/undo.h: rustdb_undo, which takes a committed transaction back by a new one (docs/changes/TIME_TRAVEL.md).
 */
#ifndef RDB_SESSION_PAST_UNDO_H
#define RDB_SESSION_PAST_UNDO_H

#include "types/registry.h"

void undo_register(Registry *registry);

#endif
