/*
 * sysinfo/counts.h: the counters under the pg_stat_* views, as a session hands them over.
 *
 * Times are microseconds since 2000; 0 = never.
 */
#ifndef RDB_SYSINFO_COUNTS_H
#define RDB_SYSINFO_COUNTS_H

#include "base/observe/relation_tally.h"

/* Of one table or index. It has no padding. */
typedef struct TableCounts {
    uint32_t database, relation;
    /* RELATION_CHANGED is since the last ANALYZE. Unless `knows_live`, RELATION_LIVE lacks pg_class.reltuples. */
    uint64_t n[RELATION_COUNTS];
    uint64_t knows_live;
    double rows;          /* that the last ANALYZE found; 0 = not known here */
    uint64_t analyzed[2]; /* by a user, and automatically */
    int64_t analyzed_us[2];
    uint64_t vacuumed, inserted_before_vacuum;
    int64_t vacuumed_us;
    uint64_t inherited_scans; /* of dropped indexes with the same first key, whose work may pass to this one */
    int64_t since_us;         /* when the index was made or the counts were reset; 0 = as the database's */
} TableCounts;

/* What a database counts beside the CountKinds of its sessions. */
enum {
    DATABASE_SESSIONS = COUNT_KINDS,
    DATABASE_SESSION_US,
    DATABASE_ACTIVE_US,
    DATABASE_IDLE_IN_TRANSACTION_US,
    DATABASE_ABANDONED, /* sessions whose client went away without a word, */
    DATABASE_FATAL,     /* that an error ended, */
    DATABASE_KILLED,    /* and that an administrator ended */
    DATABASE_CONFLICTS, /* transactions that replay has ended */
    DATABASE_COUNTS
};

typedef struct DatabaseCounts {
    uint64_t counts[DATABASE_COUNTS];
    int64_t since_us;
} DatabaseCounts;

/* The counters of the whole engine never fall, so a reset notes where they stand. */
typedef enum SharedView { SHARED_BGWRITER, SHARED_WAL, SHARED_ARCHIVER, SHARED_VIEWS } SharedView;
enum { SHARED_COUNTS_MAX = 9 };
typedef struct SharedCounts {
    uint64_t n[SHARED_COUNTS_MAX];
    int64_t since_us;
} SharedCounts;

/* SysSession.counts; `arg` is SysSession.arg. Relations are those of the session's database. */
typedef struct SysCounts {
    DatabaseCounts (*database)(void *arg, uint32_t database);
    /* With what other sessions had counted when the statement first asked, or first after `look_again`. */
    TableCounts (*table)(void *arg, uint32_t relation);
    void (*look_again)(void *arg);
    uint64_t (*in_transaction)(void *arg, uint32_t relation, RelationCount kind);
    void (*reset_database)(void *arg); /* with its tables and indexes */
    void (*reset_table)(void *arg, uint32_t relation);
    SharedCounts (*last_reset)(void *arg, SharedView view);
    void (*reset_shared)(void *arg, SharedView view, SharedCounts now); /* sets since_us */
} SysCounts;

#endif
