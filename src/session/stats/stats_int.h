/*
 * session/stats/stats_int.h: what an engine and its sessions keep for metrics and statement statistics. Private to
 * session. README.md has the invariants.
 */
#ifndef RDB_SESSION_STATS_INT_H
#define RDB_SESSION_STATS_INT_H

#include "session/session.h"
#include "session/stats/metrics.h"
#include "sysinfo/statement_stats/statement_table.h"
#include "sysinfo/counts.h"

/* ---- of an engine (metrics.c) ---- */

enum { ERROR_CLASSES = 29 };

/* EngineStats.sampler_state. Without a sampler it stays SAMPLER_BUSY. */
typedef enum SamplerState {
    SAMPLER_BUSY,   /* a client has worked in this interval */
    SAMPLER_QUIET,  /* none has yet */
    SAMPLER_ASLEEP, /* none has for a whole interval, and the thread waits without a timeout */
} SamplerState;

typedef struct EngineStats {
    Metrics registry;
    Histogram *durations; /* of statements, in microseconds */
    Counter *past_scans, *undos;
    struct CodePaths *paths; /* NULL in a build that counts none */
    _Atomic uint64_t logins[CLIENT_PROTOCOLS][LOGIN_OUTCOMES];
    _Atomic uint64_t errors[ERROR_CLASSES];
    StatementTable statements;
    int64_t counted_since_us;          /* of the databases that were never reset */
    SharedCounts resets[SHARED_VIEWS]; /* under Engine.tables_mutex */
    _Atomic bool are_kept;             /* engine_keep_statistics */
    struct Sampler *sampler;           /* monitor/samples; NULL = none */
    _Atomic uint32_t sampler_state;
} EngineStats;

/* Initializes the engine's metrics registry and statement table. It allocates nothing. */
void stats_init(Engine *e);

/*
 * Registers the engine's own metrics, and loads the statistics of the last clean stop. The settings must have been
 * read.
 */
STATUS stats_open(Engine *e, Error *err);

/* Frees the engine's statistics. It saves them first at a clean stop, or after engine_keep_statistics. */
void stats_done(Engine *e, bool is_clean_stop);

/* Counts an error under the class of its SQLSTATE. */
void stats_count_error(Engine *e, const Error *err);

/*
 * Returns the name of the error class with this index: the first two characters of a SQLSTATE, or "other" for the last
 * one.
 */
const char *stats_error_class(unsigned index);

/* ---- of a session (measure.c) ---- */

/* In the order of the words of pg_stat_statements.track. */
typedef enum StatsTrack { TRACK_NONE, TRACK_TOP, TRACK_ALL } StatsTrack;

/* A reading of the session's clock and usage counters. */
typedef struct StatsMark {
    int64_t us;
    uint64_t counts[USAGE_COUNTS];
} StatsMark;

enum { KNOWN_TEXTS = 32 };
typedef struct KnownText {
    uint64_t hash; /* of the text as it came, with the engine's secret seed */
    uint64_t fingerprint;
} KnownText;

typedef struct SessionStats {
    bool is_logged_in;
    StatsTrack track;
    bool tracks_utility, tracks_planning, shows_query_id;
    bool is_due;                /* a request has begun, and no statement has been counted for it */
    StatsMark mark;             /* usage up to this mark is counted already, or belongs to no statement */
    _Atomic uint64_t query_id;  /* for pg_stat_activity; 0 = none */
    _Atomic uint64_t conflicts; /* its transactions that replay has ended */
    SessionEnd end;
    StatementBuffer buffer;
    KnownText known_texts[KNOWN_TEXTS];
} SessionStats;

/* Initializes the session's buffer of statement statistics. */
void stats_session_init(Session *s);

/* Caches compute_query_id and the settings of pg_stat_statements in the session. */
void stats_read_settings(Session *s);

/* Flushes the session's buffered statement statistics to the engine, and frees the buffer's memory. */
void stats_session_rest(Session *s);

/* Marks the end of the login, so that what the session has used until now is charged to no statement. */
void stats_logged_in(Session *s);

/* Starts timing a client's request, and clears the query id that pg_stat_activity shows. */
static inline void stats_request_begins(SessionStats *stats)
{
    stats->is_due = true;
    stats->mark.us = os_monotonic_us();
    atomic_store_explicit(&stats->query_id, 0, memory_order_relaxed); /* relaxed: shown, no more */
}

/* Marks a portal that the client runs for the first time as to be counted, and publishes its query id. */
void stats_portal_begins(Session *s, Portal *p);

/* Saves the usage of a portal that has reached its row limit. The time until its next run does not count. */
void stats_portal_suspended(Session *s, Portal *p);

/*
 * Counts a portal that has succeeded, or is closed before its end, in the histogram of durations and in
 * pg_stat_statements.
 */
void stats_portal_ended(Session *s, Portal *p);

/* Counts the error of a failed call of the session, and the duration of its request. */
void stats_failed(Session *s);

extern const SysStatementStats STATEMENT_STATS; /* SysSession.statement_stats */

/* Returns the current reading of the session's clock and counters, for stats_nested_ended or stats_planned. */
StatsMark stats_mark(const Session *s);

/* Counts a nested statement in pg_stat_statements, with its usage since `begin`. Call it if `track` is TRACK_ALL. */
void stats_nested_ended(Session *s, Portal *p, const StatsMark *begin, uint64_t rows);

/*
 * Counts the time since `begin` as planning of the statement in pg_stat_statements. Call it if `tracks_planning` is
 * set.
 */
void stats_planned(Session *s, Statement *st, const StatsMark *begin);

#endif
