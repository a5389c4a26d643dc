/*
 * session/stats/counts.h: the counts of databases, and the file that keeps them and those of relations over a restart.
 *
 * Engine.sessions_mutex guards the counts of ended sessions. Those of running ones are added when somebody asks.
 */
#ifndef RDB_SESSION_STATS_COUNTS_H
#define RDB_SESSION_STATS_COUNTS_H

#include "session/session.h"
#include "sysinfo/counts.h"

/* ---- database_counts.c ---- */

/* Adds the counts of a session that ends to those that are kept. */
void database_counts_keep_locked(Session *s);
DatabaseCounts database_counts_of(Engine *e, Oid database);
/* Over all databases since the engine was opened. It never falls. */
DatabaseCounts database_counts_total(Engine *e);
void database_counts_put(Engine *e, Oid database, const DatabaseCounts *saved);
/* Adds the counts of the previous leader, and takes over the time of their last reset. */
void database_counts_inherit(Engine *e, Oid database, const DatabaseCounts *from);

typedef struct DatabaseEntry {
    uint64_t database;
    DatabaseCounts counts;
} DatabaseEntry;
typedef VEC(DatabaseEntry) DatabaseEntries;
/* Lists entries whose sums are the counts of each database. False: no memory. */
MUST_CHECK bool database_counts_list(Engine *e, DatabaseEntries *out);

extern const SysCounts SESSION_COUNTS; /* SysSession.counts */

/* ---- counts_file.c; no session is open. A failure is logged, and loses only the counts. ---- */

void counts_load(Engine *e);
void counts_save(Engine *e);

#endif
