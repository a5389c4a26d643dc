/*
 * session/engine/table_counts.h: how many rows of each table have changed: for pg_stat_all_tables, and for whoever analyses tables by itself.
 *
 * Key idea: a session counts for itself and adds up in the engine's table once a second at most, or when much has come together. So a
 * short transaction takes no lock that others take.
 */
#ifndef RDB_SESSION_TABLE_COUNTS_H
#define RDB_SESSION_TABLE_COUNTS_H

#include "base/map.h"
#include "exec/exec.h"

typedef struct Engine Engine;
typedef struct Session Session;

/* Of one table since the engine was opened. */
typedef struct TableCounts {
    Oid database, relation;
    uint64_t inserted, updated, deleted;
    uint64_t changed; /* all of them, since the last ANALYZE */
    double rows;      /* that the last one found; 0 = not known here */
    /* By a user, and automatically: how often, and when last, in microseconds since 2000; 0 = never. */
    uint64_t analyzed[2];
    int64_t analyzed_us[2];
} TableCounts;

/* What a session has not told the engine yet. */
typedef struct TableChange {
    Oid relation;
    uint64_t rows[3]; /* inserted, updated, deleted */
    uint64_t open;    /* by the transaction that runs */
    uint64_t changed; /* by those that have been committed */
    bool dropped;     /* by the transaction that runs */
    bool gone;        /* nothing is to be told of it any more */
} TableChange;
typedef struct TableChanges {
    VEC(TableChange) v;
    U64Map by_relation; /* subscripts */
    uint64_t rows;
    int64_t told_us;
} TableChanges;

void table_changes_init(Session *s);
void table_changes_done(Session *s);
/* For ExecEnv.changes; `arg` is the session. */
void table_changes_note(void *arg, const CatRelation *rel, LogicalModifyKind kind, uint64_t rows);
/* The transaction drops the table, unless it is rolled back, if only to a savepoint. */
void table_changes_dropped(Session *s, Oid relation);
void table_changes_back(Session *s);
/* The transaction has ended. Tells the engine when it is time. */
void table_changes_end(Session *s, bool committed);
void table_changes_tell(Session *s);
/* Appends the running transaction's changes to a prepared state; and makes them those of the session that commits it. */
void table_changes_save(const Session *s, StrBuf *out);
void table_changes_restore(Session *s, Str saved);

/* ---- the engine's ---- */

void table_counts_init(Engine *e);
void table_counts_done(Engine *e);
/* Zeros for a table that nothing is known of. */
TableCounts table_counts_of(Engine *e, Oid database, Oid relation);
/* ANALYZE has looked at the table and found so many rows. */
void table_counts_analyzed(Engine *e, Oid database, Oid relation, double rows, bool automatic);
/* Those with at least `changed` changed rows, to a growing array. false: no memory. */
typedef VEC(TableCounts) TableCountsVec;
MUST_CHECK bool table_counts_busy(Engine *e, uint64_t changed, TableCountsVec *out);
void table_counts_forget(Engine *e, Oid database, Oid relation);
void table_counts_forget_database(Engine *e, Oid database);

#endif
