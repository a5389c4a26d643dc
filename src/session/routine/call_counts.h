/*
 * session/routine/call_counts.h: the calls and times of routines, for pg_stat_user_functions.
 *
 * A routine has an entry in the session's RelationTally under its OID, so its counts are summed, saved, passed to a new
 * leader and reset together with those of tables.
 */
#ifndef RDB_SESSION_ROUTINE_CALL_COUNTS_H
#define RDB_SESSION_ROUTINE_CALL_COUNTS_H

#include "session/routine/invocation.h"

/* A call that is under way. */
typedef struct CountedCall {
    RelationCounts *counts; /* NULL: it is not counted */
    int64_t start_us;
    uint64_t total_before_us; /* ROUTINE_TOTAL_US at its start */
    uint64_t self_before_us;  /* RoutineCache.self_us at its start */
} CountedCall;

/* Begins to time a call, if track_functions covers the routine's language. call_counts_end must follow. */
CountedCall call_counts_begin(Session *s, const CachedRoutine *r);

/* Counts the call if it has returned. The time of one that has failed belongs to its caller, as in PostgreSQL. */
void call_counts_end(Session *s, const CountedCall *call, bool has_returned);

#endif
