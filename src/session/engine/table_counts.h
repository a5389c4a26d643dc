/*
 * session/engine/table_counts.h: the counts of each table and index, summed over sessions: for pg_stat_all_tables and its kin, for the automatic
 * ANALYZE and for rustdb_index_advice.
 *
 * Key idea: a session counts in a RelationTally of its own and tells nobody. Whoever reads the sums first collects from all sessions. So a
 * short transaction takes no lock, and what an idle session has done is seen.
 *
 * Engine.tables_mutex guards the sums, and is the lock of C3 in base/observe/relation_tally.h. It is taken after Engine.sessions_mutex.
 */
#ifndef RDB_SESSION_TABLE_COUNTS_H
#define RDB_SESSION_TABLE_COUNTS_H

#include "catalog/catalog.h"
#include "sysinfo/counts.h"

typedef struct Engine Engine;
typedef struct Session Session;

/* ---- a session's ---- */

typedef struct TableChanges {
    RelationTally tally;
    bool removes;         /* the transaction may have emptied or dropped a relation, */
    bool removes_shared;  /* and one that other sessions use */
    int64_t collected_us; /* the statement that has last collected from all sessions */
} TableChanges;

void table_changes_init(Session *s);
/* Adds the session's counts to the sums, and frees their memory if nothing uses it. */
void table_changes_rest(Session *s);
/* The entry in which the session counts for the relation; NULL: no memory. */
RelationCounts *table_changes_of(Session *s, Oid relation);
/* Until it is called with 0, new executions count nothing for the table: its rows are only being copied. */
void table_changes_ignore(Session *s, Oid table);
/* These two take effect if the transaction commits. A table's indexes are dropped with it. */
void table_changes_emptied(Session *s, const CatRelation *table);
void table_changes_dropped(Session *s, const CatRelation *rel);
void table_changes_end(Session *s, bool committed);
/* Appends the running transaction's outcomes to a prepared state; and makes them those of the session that commits it. */
void table_changes_save(const Session *s, StrBuf *out);
void table_changes_restore(Session *s, Str saved);

/* ---- the sums, of a relation of the session's database ---- */

/* SysCounts.table. Zeros for a relation that nothing is known of. */
TableCounts table_counts_of(Session *s, Oid relation);
/* ANALYZE has found so many rows. `is_whole`: it has looked at all columns. */
void table_counts_analyzed(Session *s, Oid table, double rows, bool is_whole);
void table_counts_vacuumed(Session *s, Oid table);
void table_counts_index_made(Session *s, Oid index);
/* Relation 0 stands for all. The numbers of live rows stay. */
void table_counts_reset(Session *s, Oid relation);

/* ---- the sums of the engine ---- */

void table_counts_init(Engine *e);
void table_counts_done(Engine *e);
/* Those with at least `changed` changed rows, to a growing array. false: no memory. */
typedef VEC(TableCounts) TableCountsVec;
MUST_CHECK bool table_counts_busy(Engine *e, uint64_t changed, TableCountsVec *out);
void table_counts_put(Engine *e, const TableCounts *saved);
/* Adds the counts of the previous leader, whose number of live rows replaces this engine's. */
void table_counts_inherit(Engine *e, const TableCounts *from);
void table_counts_forget(Engine *e, Oid database, Oid relation);
void table_counts_forget_database(Engine *e, Oid database);

#endif
