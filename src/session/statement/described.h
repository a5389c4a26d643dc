/*
 * session/statement/described.h: the types that Describe names, where they are not those in which values are read.
 */
#ifndef RDB_SESSION_STATEMENT_DESCRIBED_H
#define RDB_SESSION_STATEMENT_DESCRIBED_H

#include "session/session.h"

/*
 * Returns the types of the statement's parameters for ParameterDescription. They are those of
 * session_describe_statement, except that a parameter which was inferred from a domain has that domain. The statement
 * must exist.
 */
const Oid *session_described_params(Session *s, const char *name);

#endif
