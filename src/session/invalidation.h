/*
 * session/invalidation.h: which of a session's caches a definition invalidates.
 *
 * Each plan has its own read set (catalog/read_set.h). All else that the session looks up goes to one set of the session:
 * its role and search path, compiled routines and their expressions. That set has a *generation*, and what was made in an
 * earlier one is invalid. Only definitions themselves read without a record, and they cache nothing.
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

/* Begins a generation with an empty set. */
void session_reads_reset(Session *s);
uint64_t session_generation(Session *s);
/* catalog_record_reads with the session's set. For whatever fills a cache of the session. */
CatReadSet *session_record_reads(Session *s);
/* The same before a routine runs. A plan that is being made may keep the result, so it then depends on all routines. */
CatReadSet *session_record_routine_reads(Session *s);

/* After the session has run a definition, or has rolled one back. */
void session_own_definitions_changed(Session *s);
/* The DID_ bits (two_phase.h) that the commit of the session's transaction announces. */
unsigned session_announcement(const Session *s);
/* Tells all sessions of the definitions in `did`, after their commit is published. DID_DEFINE alone invalidates everything. */
void engine_announce_definitions(Engine *e, unsigned did);

#endif
