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

Census sessions_census(Engine *e);

/* ---- paused_work.c ---- */

STATUS paused_work_register(Registry *registry, Error *err);
void paused_work_warn(Ctx *cx, Engine *e); /* in the log, at the start */
STATUS paused_work_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- stale_indexes.c ---- */

/* Logs a warning for each database that has some. A failure is logged too. */
void stale_indexes_warn(Ctx *cx, Engine *e);
/* The metric is left out if the catalogs cannot be read. */
void stale_indexes_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- advice/ and samples/ ---- */

void advice_register(Registry *registry);
void samples_register(Registry *registry);
/* Appends the text of a sampled statement, at any nesting. ST_END: no file has all of it. Checks no privileges. */
STATUS samples_find_text(Session *s, const StatementKey *key, StrBuf *out);
/* Does nothing unless the engine is a server's and metrics_history_interval is set. */
STATUS sampler_start(Engine *e, Error *err);
/* No session is left. If the statistics are saved, the interval that has begun becomes the last sample. */
void sampler_stop(Engine *e, bool is_clean_stop);
void sampler_note_first_request(Engine *e);

#endif
