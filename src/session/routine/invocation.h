/*
 * session/routine/invocation.h: finding a routine in the session's cache, and calling it.
 */
#ifndef RDB_SESSION_ROUTINE_INVOCATION_H
#define RDB_SESSION_ROUTINE_INVOCATION_H

#include "session/core.h"
#include "session/routine.h"

typedef struct CachedRoutine {
    Routine routine;
    Arena arena;
    uint32_t references; /* the cache, and each call that is under way */
    const Language *language;
    bool is_definer;       /* SECURITY DEFINER */
    bool is_kept;          /* routine.owner is its author, and another role owns it (catalog/rights/authorship.h) */
    const char **settings; /* "name=value" */
    uint32_t n_settings;
    Oid allowed_role;            /* the last one that was found to have EXECUTE */
    struct CallProfile *profile; /* distributed/call, in `arena`; NULL = none */
} CachedRoutine;

/*
 * Finds the compiled routine for a call's actual types in the session's cache, or compiles it. If `call` is NULL, it is
 * the trigger function for `table`. The caller releases it with routine_release.
 */
STATUS routine_get(Session *s, Oid oid, const UserFn *call, Oid table, CachedRoutine **out);

/* Drops a reference to the routine, and frees it with the last one. `r` may be NULL. */
void routine_release(Session *s, CachedRoutine *r);

/*
 * Fails with 42501 unless the current role has EXECUTE on the routine. In restricted code (access/authors.h) the author
 * needs it too.
 */
STATUS routine_may_call(Session *s, CachedRoutine *r);

/*
 * Calls a routine that returns no set, and allocates the bytes of its result in `arena`. In a cluster, a call by the
 * client's own statement may run in another group.
 */
STATUS routine_invoke(Session *s, CachedRoutine *r, const ExprParam *args, bool may_end_transaction, Arena *arena,
                      ExprParam *out_value);

/* The arguments of routine_invoke. */
typedef struct Invocation {
    CachedRoutine *routine;
    const ExprParam *args;
    bool may_end_transaction;
    Arena *arena;
    ExprParam *out_value;
} Invocation;

/* Calls a routine that returns no set, always in the session's own group. */
STATUS routine_invoke_here(Session *s, const Invocation *call);

#endif
