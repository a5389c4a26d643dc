/*
 * session/access/restoring.h: when a superuser's restore lets a lower role's code read by a loan (catalog/rights/loan.h).
 *
 * A dump grants privileges last, so checks, generated columns, indexes and partition keys run before their authors have any.
 * A *load* is a statement as dumps have them that runs such code, and no other: COPY or INSERT of constants into all columns
 * of a table without triggers and rules, CREATE INDEX, ADD CONSTRAINT and ATTACH PARTITION. The setting restoring_table names
 * its table, and so reaches the other groups of a cluster.
 *
 * Invariants
 *  L1  Only a load borrows, and only user objects that pg_readonly reads and that have no grants yet.
 *  L2  From the first loan to the end of the load, code keeps no change of rows, notifies nobody and leaves no setting,
 *      seed or cursor (SysSession.holds_loan). No code borrows within a statement of its own whose changes would stay.
 *  L3  A loan is recorded before the code reads, if the table stores what a user's code computes.
 *  L4  No plan of a load that has borrowed is used after it.
 *  L5  A table's code sees the generated columns of a closed table only in a load, and then under L2.
 */
#ifndef RDB_SESSION_ACCESS_RESTORING_H
#define RDB_SESSION_ACCESS_RESTORING_H

#include "session/services.h"

/* Is the client's statement part of a superuser's restore? */
bool restoring_is_on(const Session *s);
/* Before a statement of the client runs. With `tree` NULL before it is planned, which ends the last load. */
STATUS restoring_note_statement(Session *s, const AstNode *tree);
/* After the settings have changed. */
void restoring_follow_settings(Session *s);
/* 42501 if L2 forbids the running code to do `what`. */
STATUS restoring_refuse(Session *s, const char *what);
/* The same before a plan starts during a load. */
STATUS restoring_admit_plan(Session *s, const LogicalStatement *l);
/* L5, before the engine changes, checks, indexes or analyzes the table's rows: 42501, or in a load L2 begins. */
STATUS restoring_admit_table(Session *s, const CatRelation *table);
/* Runs a volatile routine during a load, and rolls its changes of rows back if L2 has begun by its end. */
STATUS restoring_call(Session *s, Status (*work)(void *arg), void *arg);
/* Before a SECURITY DEFINER routine runs during a load. The dump may yet revoke a protected role's, so L2 begins. */
STATUS restoring_enter_definer(Session *s, Oid owner);

#endif
