/*
 * session/cluster/client_only.h: what a language must know of calls that run in another group (distributed/call).
 */
#ifndef RDB_SESSION_CLUSTER_CLIENT_ONLY_H
#define RDB_SESSION_CLUSTER_CLIENT_ONLY_H

#include "session/services.h"

/* Must a routine evaluate the expression in a statement, where a shipped call can refuse it? */
bool participant_checks_expr(Session *s, const Expr *e);

#endif
