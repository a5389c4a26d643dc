/*
 * monitor/monitor_int.h: what the files of this module share.
 */
#ifndef RDB_MONITOR_MONITOR_INT_H
#define RDB_MONITOR_MONITOR_INT_H

#include "session/core.h"

/* ---- export.c: what the sessions are doing ---- */

typedef struct Census {
    unsigned active, idle, idle_in_transaction, waiting_for_lock;
    bool has_working_client;               /* active or in a transaction; no worker or replication stream */
    int64_t now_us, oldest_transaction_us; /* the latter is when it began */
} Census;

/* Counts the engine's sessions by state, and finds the start of the oldest transaction. */
Census sessions_census(Engine *e);

/* Appends the metrics of what the engine's sessions and parts do, without those of the node. */
STATUS workload_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- groups.c ---- */

/* In home's engine, appends the metrics rustdb_group_* of the workload of the node's other engines. */
STATUS other_groups_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- paused_work.c ---- */

/* Registers the SQL functions that list and resume paused background work. */
STATUS paused_work_register(Registry *registry, Error *err);
/* Logs warnings for safe mode and for paused work, at the start. Only the home group does so. */
void paused_work_warn(Ctx *cx, Engine *e);
/* Appends the metrics rustdb_safe_mode and rustdb_paused_work. */
STATUS paused_work_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- stale_indexes.c ---- */

/*
 * Logs a warning for each database with indexes that were built with another version of ICU, GEOS or PROJ. A failure is
 * logged too.
 */
void stale_indexes_warn(Ctx *cx, Engine *e);
/* Appends the metric rustdb_stale_indexes, unless the catalogs cannot be read. */
void stale_indexes_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- advice/ and samples/ ---- */

/* Registers the set-returning functions for index advice and for the plans of recorded statements. */
void advice_register(Registry *registry);
/* Registers the set-returning functions for the history of metrics and of statements. */
void samples_register(Registry *registry);
/* Appends the text of a sampled statement, at any nesting. ST_END: no file has all of it. Checks no privileges. */
STATUS samples_find_text(Session *s, const StatementKey *key, StrBuf *out);
/*
 * Starts the thread that samples metrics. Does nothing unless the engine is a server's and metrics_history_interval is
 * set.
 */
STATUS sampler_start(Engine *e, Error *err);
/*
 * Stops and frees the sampler, if there is one. No session may be left. If the statistics are saved, the interval that
 * has begun becomes the last sample.
 */
void sampler_stop(Engine *e, bool is_clean_stop);
/* Marks the engine as busy, and wakes the sampler if it has gone to sleep for lack of requests. */
void sampler_note_first_request(Engine *e);

#endif
