/*
 * session/routine/routine_int.h: the session's cache of routines, and what a call collects. Private to session.
 */
#ifndef RDB_SESSION_ROUTINE_INT_H
#define RDB_SESSION_ROUTINE_INT_H

#include "session/routine/invocation.h"
#include "types/srf.h"

/* ---- cache.c ---- */

STATUS routine_may_execute(Session *s, CachedRoutine *r);
void routines_forget_if_stale(Session *s);

/* ---- context.c ---- */

/* Runs `work` as the routine's owner if it is SECURITY DEFINER or authors_run says so, and under its SET clauses. */
typedef Status RoutineWork(Session *s, const CachedRoutine *r, void *arg);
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

/* ---- marked.c: the kernel and the SrfDef of a function without a body ---- */

STATUS marked_call(KernelCall *c);
STATUS marked_set_start(FnCtx *fx, SrfState *state, const void *const *values);
STATUS marked_set_next(FnCtx *fx, SrfState *state, const void *const **out_values);
void marked_set_end(SrfState *state);

/* ---- sql.c ---- */

extern const Language SQL_LANGUAGE;
/* The calling statement goes on at once, with its own role and search path. A frame below may have replaced either. */
STATUS routine_restore_names(Session *s, const CatView *before, bool had_own_path);

#endif
