/*
 * session/constraint/constraint_int.h: enforces foreign keys and deferrable unique constraints (references.c). An
 * *event* is a queued check, referential action or AFTER trigger. To *settle* an event is to run it.
 */
#ifndef RDB_SESSION_CONSTRAINT_CONSTRAINT_INT_H
#define RDB_SESSION_CONSTRAINT_CONSTRAINT_INT_H

#include "base/map.h"
#include "session/constraint/check_queue.h"
#include "session/services.h"
#include "txn/foreign_key.h"

/* What waits for COMMIT, and what SET CONSTRAINTS has said in this transaction (deferred.c). */
typedef struct DeferredState DeferredState;

/* The events that wait for COMMIT, and the modes that SET CONSTRAINTS has set in this transaction (deferred.c). */
typedef struct Deferred {
    CheckQueue events;
    VEC(DeferredState) states; /* current ones, and those that savepoints may return to */
    U64Map current;            /* constraint -> index in `states` */
    uint64_t clock;            /* counts the modes that were set */
    uint32_t n_firing;         /* loops over `events` that are under way: a trigger may run SET CONSTRAINTS */
} Deferred;

/* The state of the event queues at a savepoint. */
typedef struct DeferredMark {
    uint64_t events_end;
    size_t n_states;
    uint64_t queued; /* the end of References.events */
} DeferredMark;

/* Initialize the session's queue of deferred events, and free it. */
void deferred_init(Session *s);
void deferred_done(Session *s);

/* Queues a copy of the event until COMMIT, or until SET CONSTRAINTS makes its constraint immediate. */
STATUS deferred_add(Session *s, const RefEvent *e);

/* Returns the current ends of the event queues and of the constraint modes, for a savepoint. */
DeferredMark deferred_mark(const Session *s);

/* Discards the deferred events and the SET CONSTRAINTS modes that were added after `mark`. */
void deferred_back_to(Session *s, DeferredMark mark);

typedef struct References {
    ExecReferences hooks;
    CheckQueue events;  /* those that are due at the end of the running statement */
    U64Map constraints; /* the cached SQL statements of each foreign key */
    Deferred deferred;
} References;

/* Initialize the session's state for constraints and triggers, and free it. */
void references_init(Session *s);
void references_done(Session *s);

/* Drops the cached SQL statements of all foreign keys, because DDL may have changed what their names mean. */
void references_clear(Session *s);

/*
 * Runs or queues the foreign-key checks and actions for an inserted, updated or deleted row. It is a hook of the
 * executor, and `arg` is the session.
 */
Status references_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);

/*
 * Runs or queues the work of the foreign keys that reference a row which an UPDATE moves to another partition. It is a
 * hook of the executor, and `arg` is the session.
 */
Status references_moved(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);

/* Returns whether session_replication_role is `replica`. */
bool session_is_replica(const Session *s);

/* Returns whether the constraint is currently deferred until COMMIT, by its declaration or by SET CONSTRAINTS. */
bool references_are_deferred(Session *s, const CatConstraint *c);

/*
 * Converts a column's value into a statement parameter of the same SQL type, whose physical representation may differ.
 */
STATUS references_param(Session *s, const ValueType *from, const HeapValue *v, const ValueType *to, ExprParam *out);

/*
 * Rechecks an index entry that references_repeated has queued, and fails if it still violates the constraint
 * (unique_keys.c).
 */
STATUS references_settle_repeated(Session *s, const CatRelation *rel, const CatConstraint *c, const RefEvent *e);

/*
 * Queues a recheck of a possible duplicate in the index of a deferrable constraint, for the end of the statement or for
 * COMMIT. It is a hook of the executor, and `arg` is the session.
 */
Status references_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid);

/* Queues a copy of the event, for the end of the statement or for COMMIT. */
STATUS references_add_event(Session *s, bool deferred, const RefEvent *e);

/* Runs one queued event: a constraint check, a referential action or an AFTER trigger. */
STATUS references_settle_event(Session *s, const RefEvent *e);

/* Runs all deferred events, before a commit. */
STATUS references_settle_deferred(Session *s);

/* Discards the events and constraint modes since `mark`, after a rollback to a savepoint. */
void references_back_to(Session *s, DeferredMark mark);

/* Discards all queued events, transition tables and constraint modes, at the end of a transaction. */
void references_end(Session *s);

/* Executes SET CONSTRAINTS, and runs the pending checks of the constraints that become immediate. */
STATUS references_set_mode(Session *s, const AstConstraintsSetStmt *stmt);

#endif
