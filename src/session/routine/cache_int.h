/*
 * session/routine/cache_int.h: a session's cache of compiled routines.
 */
#ifndef RDB_SESSION_ROUTINE_CACHE_INT_H
#define RDB_SESSION_ROUTINE_CACHE_INT_H

#include "base/map.h"
#include "session/session.h"

typedef struct RoutineCache {
    U64Map cached;            /* by a hash of OID and actual types */
    U64Map is_protected;      /* by role (access/authors.h) */
    U64Map authors;           /* by object (access/authors.h) */
    U64Map names_ctid;        /* by trigger function (trigger/after_trigger.c) */
    uint64_t generation;      /* session_generation when it was last emptied */
    bool is_stale;            /* it is to be emptied whatever the generation */
    uint64_t immutable_calls; /* counts the calls of immutable ones */
    uint64_t self_us;         /* the sum of ROUTINE_SELF_US over the session's calls (call_counts.h) */
} RoutineCache;

/* Initialize the session's empty routine cache, and free it. */
void routines_init(Session *s);

/*
 * Empties the cache of routines, and the cached authors and protected roles. A running routine is freed when its call
 * ends.
 */
void routines_forget(Session *s);
void routines_done(Session *s);

#endif
