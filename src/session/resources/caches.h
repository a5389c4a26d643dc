/*
 * session/resources/caches.h: makes the engine's caches give way to a charge that finds no room. They are the shared
 * plans, the compiled regular expressions and the catalog's entries.
 */
#ifndef RDB_SESSION_RESOURCES_CACHES_H
#define RDB_SESSION_RESOURCES_CACHES_H

#include "session/session.h"

/* Frees cached memory until `bytes` more can be charged, or none is left. The caller holds no lock or latch. */
void caches_give_way(Engine *e, size_t bytes);

/* Serves an engine without a governor's thread: the thread whose charge was refused calls caches_give_way itself. */
typedef struct CacheRelief {
    BudgetRelief relief; /* first */
    Engine *engine;
} CacheRelief;

/* Makes `r` the relief of the engine's budget. The caller must remove it before the caches are freed. */
void cache_relief_install(CacheRelief *r, Engine *e);

#endif
