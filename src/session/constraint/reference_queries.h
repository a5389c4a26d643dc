/*
 * session/constraint/reference_queries.h: the SQL statements that check a foreign key and carry out its actions. A
 * session keeps them for each constraint. Private.
 */
#ifndef RDB_SESSION_CONSTRAINT_REFERENCE_QUERIES_H
#define RDB_SESSION_CONSTRAINT_REFERENCE_QUERIES_H

#include "session/core.h"

typedef enum RefQuery {
    REF_PARENT_OF_CHILD, /* is there a row with the child's key? */
    REF_PARENT_AGAIN,    /* or with the key that the parent had? */
    REF_CHILD,           /* does any row reference it? */
    REF_CHILD_OWN,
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
 * Runs the statement for the event's key. *out_any: it has found a row. No privileges are checked, and what the
 * statement calls runs as the table's owner.
 */
STATUS references_query(const RefWork *w, RefQuery q, bool *out_any);
/* A bit for each column. Only a key that MATCH FULL refuses becomes an event with any. */
uint32_t references_null_columns(const RefEvent *e);

#endif
