/*
 * session/in_use.h: stops a function from using relations that its calling statements are working on.
 */
#ifndef RDB_SESSION_IN_USE_H
#define RDB_SESSION_IN_USE_H

#include "base/map.h"
#include "session/services.h"

/* A definition opens the relation. Fails with 55006 in a function that was called by a definition which has it open. */
STATUS in_use_open(Session *s, const CatRelation *rel);
/* Ends the last in_use_open. */
void in_use_close(Session *s);
/*
 * Lets the functions that the running definition calls change the rows of the relations that it has open, or ends
 * that.
 */
void in_use_allow_changes(Session *s, bool allows);
/*
 * A table whose indexes are being filled, which no plan may use meanwhile. With `rows` the table itself is being
 * filled, and no function may read it.
 */
typedef struct InUseFilling {
    Oid table; /* 0 = none */
    bool rows;
} InUseFilling;
/* Returns the previous value, which the caller restores afterwards. */
InUseFilling in_use_set_filling(Session *s, InUseFilling filling);
/*
 * Fails with 55006 for a statement that changes rows of an open relation, or that reads a table whose rows are not
 * all there.
 */
STATUS in_use_admit(Session *s, const LogicalStatement *l);
/* session_reads, of the statements that change rows. */
bool in_use_by_writer(const Session *s, Oid relation);

typedef struct InUseRelation {
    Oid oid;
    bool allows_changes;
} InUseRelation;
typedef struct InUse {
    VEC(InUseRelation) defined; /* the relations that running definitions have open */
    InUseFilling filling;
} InUse;
void in_use_reset(Session *s); /* nothing is in use, and no memory is held; also of a new session */

#endif
