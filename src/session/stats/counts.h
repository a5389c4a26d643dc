/*
 * session/stats/counts.h: the cumulative statistics of databases, and the file that keeps them and those of relations
 * over a restart.
 *
 * Engine.sessions_mutex guards the counts of ended sessions. Those of running ones are added when somebody asks.
 */
#ifndef RDB_SESSION_STATS_COUNTS_H
#define RDB_SESSION_STATS_COUNTS_H

#include "session/session.h"
#include "sysinfo/counts.h"

/* ---- database_counts.c ---- */

/* Adds the counts of a session that is ending to those of its database and of the engine. */
void database_counts_keep_locked(Session *s);

/* Returns the counts of one database, including those of its running sessions. */
DatabaseCounts database_counts_of(Engine *e, Oid database);

/* Returns the counts over all databases since the engine was opened. They never fall. */
DatabaseCounts database_counts_total(Engine *e);

/* Replaces the stored counts of a database by `saved`. */
void database_counts_put(Engine *e, Oid database, const DatabaseCounts *saved);

/* Adds the counts of the previous leader, and takes over the time of their last reset. */
void database_counts_inherit(Engine *e, Oid database, const DatabaseCounts *from);

typedef struct DatabaseEntry {
    uint64_t database;
    DatabaseCounts counts;
} DatabaseEntry;
typedef VEC(DatabaseEntry) DatabaseEntries;

/* Appends entries whose sums, by database, are the counts of each database. Returns false without memory. */
MUST_CHECK bool database_counts_list(Engine *e, DatabaseEntries *out);

/*
 * Puts into `out`, by database, the microseconds for which this engine's clients have run statements and not waited for a
 * lock, a timer, the client or another server. Returns false without memory.
 */
MUST_CHECK bool database_busy_times(Engine *e, U64Map *out);

/* Frees the stored counts when the engine closes. */
void database_counts_done(Engine *e);

extern const SysCounts SESSION_COUNTS; /* SysSession.counts */

/* ---- counts_file.c; no session is open. A failure is logged, and loses only the counts. ---- */

/* Loads the counts of databases and relations from their file, and deletes the file. */
void counts_load(Engine *e);

/* Writes the counts of databases and relations to their file, for the next start. */
void counts_save(Engine *e);

#endif
