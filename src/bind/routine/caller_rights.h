/*
 * bind/routine/caller_rights.h: which functions without a body depend on who calls them (authors.c).
 */
#ifndef RDB_BIND_ROUTINE_CALLER_RIGHTS_H
#define RDB_BIND_ROUTINE_CALLER_RIGHTS_H

#include "types/registry.h"

/* Returns whether the result or effect of a function without a body may depend on the role that calls it. */
bool fn_uses_caller_rights(const Registry *registry, const FnRow *fn);

#endif
