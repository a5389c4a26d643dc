/*
 * session/advice/advice.h: the view rustdb_index_advice (README.md).
 */
#ifndef RDB_SESSION_ADVICE_H
#define RDB_SESSION_ADVICE_H

#include "types/registry.h"

void advice_register(Registry *registry);

#endif
