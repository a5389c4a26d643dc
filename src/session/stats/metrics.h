/*
 * session/stats/metrics.h: the metrics of an engine.
 */
#ifndef RDB_SESSION_STATS_METRICS_H
#define RDB_SESSION_STATS_METRICS_H

#include "auth/origin.h"
#include "base/observe/metrics.h"
#include "session/engine/engine.h"

/* Returns the registry of the metrics that /metrics exports. It lives until engine_close. */
Metrics *engine_metrics(Engine *e);

/* Sets *out_may to whether the role of this name has the privileges of pg_monitor. */
STATUS engine_may_monitor(Ctx *cx, Engine *e, Str role, bool *out_may);

typedef enum LoginOutcome {
    LOGIN_OUTCOME_ACCEPTED,
    LOGIN_OUTCOME_REFUSED, /* by the host rules, for its proof, or for its role or database */
    LOGIN_OUTCOME_BANNED,  /* after too many refusals */
    LOGIN_OUTCOMES
} LoginOutcome;

/* Counts one attempt in rustdb_logins_total. Takes no lock; may be called from any thread. */
void engine_count_login(Engine *e, ClientProtocol protocol, LoginOutcome outcome);

#endif
