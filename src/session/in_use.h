/*
 * session/in_use.h: stops a function from using relations that its calling statements are working on.
 */
#ifndef RDB_SESSION_IN_USE_H
#define RDB_SESSION_IN_USE_H

#include "base/map.h"
#include "session/services.h"

/*
 * Marks the relation as in use by the running DDL statement. Fails with 55006 in a function that was called by another
 * DDL statement which has it open.
 */
STATUS in_use_open(Session *s, const CatRelation *rel);

/* Removes the mark of the last in_use_open. */
void in_use_close(Session *s);

/* Sets whether functions that the running DDL statement calls may change rows of the relations that it has open. */
void in_use_allow_changes(Session *s, bool allows);

/*
 * A table whose indexes are being filled, which no plan may use meanwhile. With `rows` the table itself is being
 * filled, and no function may read it.
 */
typedef struct InUseFilling {
    Oid table; /* 0 = none */
    bool rows;
} InUseFilling;

/* Sets which table is being filled or indexed. Returns the previous value, which the caller restores afterwards. */
InUseFilling in_use_set_filling(Session *s, InUseFilling filling);

/*
 * Fails with 55006 for a statement that changes rows of an open relation, or that reads a table whose rows are not
 * all there.
 */
STATUS in_use_admit(Session *s, const LogicalStatement *l);

/*
 * Returns whether an open cursor or an enclosing statement that changes rows uses the relation. It is session_reads,
 * restricted to such statements.
 */
bool in_use_by_writer(const Session *s, Oid relation);

typedef struct InUseRelation {
    Oid oid;
    bool allows_changes;
} InUseRelation;
typedef struct InUse {
    VEC(InUseRelation) defined; /* the relations that running definitions have open */
    InUseFilling filling;
} InUse;

/* Marks all relations as not in use, and frees the list. It also initializes a new session. */
void in_use_reset(Session *s);

#endif
