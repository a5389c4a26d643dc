/*
 * session/constraint/reference_queries.h: the SQL statements that check a foreign key and carry out its actions. A
 * session keeps them for each constraint. Private.
 */
#ifndef RDB_SESSION_CONSTRAINT_REFERENCE_QUERIES_H
#define RDB_SESSION_CONSTRAINT_REFERENCE_QUERIES_H

#include "session/core.h"

typedef enum RefQuery {
    REF_PARENT_OF_CHILD, /* finds a referenced row with the referencing row's key, or rows that cover its period */
    REF_PARENT_AGAIN,    /* finds a referenced row with the key that the changed one had */
    REF_CHILD,           /* finds a row that references that key, or a part of its period that is not covered now */
    REF_CHILD_OWN,       /* finds a referencing row that still has the event's key */
    REF_DELETE,
    REF_UPDATE,
    REF_SET_NULL,
    REF_SET_DEFAULT,
    REF_QUERIES
} RefQuery;

/* An event, with its constraint and its two tables, which are locked. */
typedef struct RefWork {
    Session *s;
    const RefEvent *e;
    const CatRelation *child, *parent;
    const CatConstraint *c;
} RefWork;

/*
 * Runs the statement `q` for the event's key, and sets *out_any to whether it has found a row. No privileges are
 * checked, and the functions that it calls run as the table's owner.
 */
STATUS references_query(const RefWork *w, RefQuery q, bool *out_any);

/* Returns a bit mask of the NULL columns in the event's key. Only a key that violates MATCH FULL is queued with any. */
uint32_t references_null_columns(const RefEvent *e);

#endif
