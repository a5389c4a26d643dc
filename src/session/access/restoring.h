/*
 * session/access/restoring.h: decides when, during a superuser's restore, an unprivileged role's code may read objects
 * before the dump has granted it the privileges. Such a read is a *loan* (catalog/rights/loan.h).
 *
 * A dump grants privileges last, so checks, generated columns, indexes and partition keys run before their authors have
 * any. A *load* is a statement of the kind that dumps contain, which runs such code and no other: COPY or INSERT of
 * constants into all columns of a table without triggers and rules, CREATE INDEX, ADD CONSTRAINT and ATTACH PARTITION.
 * The setting restoring_table names its table, and so reaches the other groups of a cluster.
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

/*
 * Returns whether the client's statement is part of a restore: a superuser's session has itself turned
 * check_function_bodies off, as dumps do.
 */
bool restoring_is_on(const Session *s);

/*
 * Ends the previous load, and begins a new one if the client's statement `tree` is a load. Call it with NULL before a
 * statement is planned, and with its tree before it runs.
 */
STATUS restoring_note_statement(Session *s, const AstNode *tree);

/*
 * Begins or ends a load in a participant session when its coordinator has changed restoring_table, and keeps the
 * restrictions of L2 in force. Call it after settings have changed.
 */
void restoring_follow_settings(Session *s);

/*
 * Fails with 42501 if the running code holds a loan, and so must have no side effects (L2). `what` names the action in
 * the message.
 */
STATUS restoring_refuse(Session *s, const char *what);

/*
 * Checks a plan that is about to start during a load. Fails with 42501 if its changes of rows would remain although a
 * loan is held (L2).
 */
STATUS restoring_admit_plan(Session *s, const LogicalStatement *l);

/*
 * Checks a table with generated columns before the engine changes, checks, indexes or analyzes its rows. If the table
 * is closed by a loan, it fails with 42501; during a load it imposes the restrictions of L2 instead (L5).
 */
STATUS restoring_admit_table(Session *s, const CatRelation *table);

/*
 * Calls `work`, which runs a volatile routine during a load. It rolls back the routine's changes of rows if a loan is
 * held when the routine ends (L2).
 */
STATUS restoring_call(Session *s, Status (*work)(void *arg), void *arg);

/*
 * Imposes the restrictions of L2 before a protected role's SECURITY DEFINER routine runs during a load, because the
 * dump may yet revoke the privilege to call it.
 */
STATUS restoring_enter_definer(Session *s, Oid owner);

#endif
