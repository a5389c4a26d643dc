/*
 * session/statement/explain.h: what EXPLAIN shares with auto_explain.
 */
#ifndef RDB_SESSION_STATEMENT_EXPLAIN_H
#define RDB_SESSION_STATEMENT_EXPLAIN_H

#include "plan/explain/explain.h"
#include "session/session.h"

/* ExplainOptions.actual; `arg` is the Exec. */
void explain_actual_of(void *arg, uint32_t node, ExplainActual *out);
/* Gives `show` the settings that affect plans and differ from their defaults. They live in the portal's arena. */
STATUS explain_list_settings(Session *s, Portal *p, ExplainOptions *show);

#endif
