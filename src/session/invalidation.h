/*
 * session/invalidation.h: decides which of a session's caches are invalidated by DDL, which identifiers call
 * *definitions*.
 *
 * Each plan has its own read set (catalog/read_set.h). All else that the session looks up goes to one set of the
 * session: its role and search path, compiled routines and their expressions. That set has a *generation*, and what was
 * made in an earlier one is invalid. Only definitions themselves read without a record, and they cache nothing.
 */
#ifndef RDB_SESSION_INVALIDATION_H
#define RDB_SESSION_INVALIDATION_H

#include "catalog/read_set.h"
#include "session/session.h"

typedef struct SessionReads {
    CatReadSet set;
    uint64_t generation;
    uint64_t definitions;     /* Engine.definitions when `set` was last checked; 0 = it is to be checked */
    uint64_t own_definitions; /* rises with source_cache_clear and session_own_definitions_changed */
} SessionReads;

/* Empties the session's read set and begins a new generation, which invalidates all that was cached in the old one. */
void session_reads_reset(Session *s);

/* Returns the current generation. It first begins a new one if DDL has changed anything in the session's read set. */
uint64_t session_generation(Session *s);

/*
 * Directs catalog lookups to be recorded in the session's read set, and returns the previous set for
 * catalog_record_reads to restore. Call it before filling a cache of the session.
 */
CatReadSet *session_record_reads(Session *s);

/*
 * Acts as session_record_reads before a routine runs. A plan that is being made may keep the routine's result, so that
 * plan is made to depend on all routines.
 */
CatReadSet *session_record_routine_reads(Session *s);

/* Makes the session revalidate its caches, after it has run DDL. */
void session_own_definitions_changed(Session *s);

/* Makes the session revalidate its caches after a rollback, to a point at which Block.n_untracked had this value. */
void session_own_definitions_undone(Session *s, uint64_t n_untracked);

/* Returns the DID_ bits (two_phase.h) that the commit of the session's transaction must announce to other sessions. */
unsigned session_announcement(const Session *s);

/*
 * Makes all sessions revalidate their caches, after the commit of the DDL in `did` is visible. DID_DEFINE without
 * DID_TRACK invalidates everything.
 */
void engine_announce_definitions(Engine *e, unsigned did);

#endif
