/*
 * session/routine/routine_int.h: the session's cache of routines, and what a call collects. Private to session.
 */
#ifndef RDB_SESSION_ROUTINE_INT_H
#define RDB_SESSION_ROUTINE_INT_H

#include "session/routine/invocation.h"
#include "types/srf.h"

/* ---- cache.c ---- */

/*
 * Fails with 42501 unless the role of the session's catalog view has EXECUTE on the routine. It caches the last role
 * that passed.
 */
STATUS routine_may_execute(Session *s, CachedRoutine *r);

/* Empties the routine cache if DDL has invalidated it. */
void routines_forget_if_stale(Session *s);

/* ---- context.c ---- */

/* The callback of routine_in_context. */
typedef Status RoutineWork(Session *s, const CachedRoutine *r, void *arg);

/* Calls `work` under the routine's SET clauses, and as its owner if it is SECURITY DEFINER or authors_run says so. */
STATUS routine_in_context(Session *s, const CachedRoutine *r, RoutineWork *work, void *arg);

/* ---- invoke.c ---- */

/* Where the results of a call go: one value, or a set. */
typedef struct RoutineResults {
    Arena *arena;    /* of the value's bytes; of a set, of `rows` */
    ExprParam value; /* starts as NULL */
    /* A set is first in `rows`, and moves to `kept` whenever that chunk is full. */
    Chunk rows;
    ExecKept *kept;
    uint64_t next; /* the member that is read next */
    StrBuf record;
    const struct UsedColumns *used_fields; /* by the caller; NULL = all */
} RoutineResults;

/* The arguments of a kernel. */
typedef struct KernelCall {
    FnCtx *fx;
    const Vector *const *args;
    const uint16_t *sel;
    uint32_t n;
    Vector *out;
} KernelCall;

/* ---- marked.c: calls of built-in functions that the binder has marked with an author ---- */

/* Runs the function's own kernel with the privileges that authors_run gives its author. */
STATUS marked_call(KernelCall *c);

/* Starts a marked set-returning function, with the privileges that authors_run gives its author. */
STATUS marked_set_start(FnCtx *fx, SrfState *state, const void *const *values);

/* Returns the next row of a marked set-returning function in *out_values, or ST_END after the last. */
STATUS marked_set_next(FnCtx *fx, SrfState *state, const void *const **out_values);

/* Frees the state of a marked set-returning function. It may be called more than once. */
void marked_set_end(SrfState *state);

/* ---- sql.c ---- */

extern const Language SQL_LANGUAGE;

/*
 * Restores the calling statement's role and search path from `before`, after a routine whose frames may have replaced
 * them. With `had_own_path` the session's current path is used instead.
 */
STATUS routine_restore_names(Session *s, const CatView *before, bool had_own_path);

#endif
