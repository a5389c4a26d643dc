/*
 * session/statement/foreign_tables.h: the session's side of foreign tables: finding their wrappers, and telling a
 * wrapper of the transaction's course.
 */
#ifndef RDB_SESSION_FOREIGN_TABLES_H
#define RDB_SESSION_FOREIGN_TABLES_H

#include "plan/foreign/wrapper.h"
#include "session/session.h"

/* The ForeignDescribe of cx->session. It refuses where the table would have to be read as of a past moment. */
STATUS foreign_tables_describe(Ctx *cx, Arena *arena, const CatRelation *rel, Oid role, ForeignRelation *out_relation);

/* Fails with 55000 if the setting restrict_nonsystem_relation_kind lists foreign tables. */
STATUS foreign_tables_check_allowed(Session *s);

/* Returns the role whose user mapping serves the table. As in PostgreSQL, a cursor keeps the role that has opened it. */
Oid foreign_tables_role(const Session *s, const ForeignRelation *relation);

/* Returns whether the running query is older than a savepoint, and so would go on after a rollback to it. */
bool foreign_tables_query_outlives_savepoint(const Session *s);

/* The transactions that a wrapper has on other servers. Its state for a session begins with this. */
typedef struct ForeignTransactions {
    /* Commits them. It is the last step before the local commit that may fail for a reason known beforehand. */
    Status (*before_commit)(Session *s);
    /* Fails if there are any, since they cannot be prepared. */
    Status (*before_prepare)(Session *s);
    /* Undoes what was done since the savepoint with this Savepoint.number. */
    void (*roll_back_to)(Session *s, uint32_t savepoint);
    /* The local transaction has ended; those that are left are rolled back. */
    void (*ended)(Session *s);
} ForeignTransactions;

#endif
