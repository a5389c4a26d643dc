/*
 * session/stats/census.h: what the sessions of an engine are doing. Private to session.
 */
#ifndef RDB_SESSION_STATS_CENSUS_H
#define RDB_SESSION_STATS_CENSUS_H

#include "session/engine/engine.h"

typedef struct Census {
    unsigned active, idle, idle_in_transaction, waiting_for_lock;
    bool has_working_client;               /* active or in a transaction; no worker or replication stream */
    int64_t now_us, oldest_transaction_us; /* the latter is when it began */
} Census;

Census sessions_census(Engine *e);

#endif
