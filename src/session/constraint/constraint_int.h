/*
 * session/constraint/constraint_int.h: foreign keys, and unique ones that can wait (references.c).
 */
#ifndef RDB_SESSION_CONSTRAINT_CONSTRAINT_INT_H
#define RDB_SESSION_CONSTRAINT_CONSTRAINT_INT_H

#include "base/map.h"
#include "session/constraint/check_queue.h"
#include "session/services.h"
#include "txn/foreign_key.h"

/* What waits for COMMIT, and what SET CONSTRAINTS has said in this transaction (deferred.c). */
typedef struct DeferredState DeferredState;
typedef struct Deferred {
    CheckQueue events;
    VEC(DeferredState) states; /* current ones, and those that savepoints may return to */
    U64Map current;            /* constraint -> index in `states` */
    uint64_t clock;            /* counts the modes that were set */
    uint32_t n_firing;         /* loops over `events` that are under way: a trigger may run SET CONSTRAINTS */
} Deferred;
typedef struct DeferredMark {
    uint64_t events_end;
    size_t n_states;
    uint64_t queued; /* the end of References.events */
} DeferredMark;
void deferred_init(Session *s);
void deferred_done(Session *s);
STATUS deferred_add(Session *s, const RefEvent *e);
DeferredMark deferred_mark(const Session *s);
void deferred_back_to(Session *s, DeferredMark mark);

typedef struct References {
    ExecReferences hooks;
    CheckQueue events;  /* of the statement that runs */
    U64Map constraints; /* statements by constraint */
    Deferred deferred;
} References;
void references_init(Session *s);
void references_done(Session *s);
void references_clear(Session *s); /* forgets its statements: names may mean other things now */
Status references_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
Status references_moved(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
bool session_is_replica(const Session *s); /* by session_replication_role */
/* Is the constraint due at COMMIT, as things are set in this transaction? */
bool references_are_deferred(Session *s, const CatConstraint *c);
/* A value of a column as a parameter of the same SQL type, whose physical form may be another. */
STATUS references_param(Session *s, const ValueType *from, const HeapValue *v, const ValueType *to, ExprParam *out);
/* unique_keys.c */
STATUS references_settle_repeated(Session *s, const CatRelation *rel, const CatConstraint *c, const RefEvent *e);
Status references_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid);
/* Queues a copy of the event, for the end of the statement or for COMMIT. */
STATUS references_add_event(Session *s, bool deferred, const RefEvent *e);
STATUS references_settle_event(Session *s, const RefEvent *e);
STATUS references_settle_deferred(Session *s); /* before a commit */
/* After a rollback to a savepoint. */
void references_back_to(Session *s, DeferredMark mark);
void references_end(Session *s);
STATUS references_set_mode(Session *s, const AstConstraintsSetStmt *stmt);

#endif
