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

void stats_init(Engine *e);               /* allocates nothing */
STATUS stats_open(Engine *e, Error *err); /* after the settings were read */
void stats_done(Engine *e, bool is_clean_stop);
void stats_count_error(Engine *e, const Error *err);
/* The first two characters of a SQLSTATE. The last class is "other". */
const char *stats_error_class(unsigned index);

/* ---- of a session (measure.c) ---- */

/* In the order of the words of pg_stat_statements.track. */
typedef enum StatsTrack { TRACK_NONE, TRACK_TOP, TRACK_ALL } StatsTrack;

/* Where the session's clock and counters stood. */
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

void stats_session_init(Session *s);
void stats_read_settings(Session *s);
/* Passes what the session has counted to the engine, and frees the memory for it. */
void stats_session_rest(Session *s);
/* What the session has used until now belongs to no statement. */
void stats_logged_in(Session *s);

static inline void stats_request_begins(SessionStats *stats)
{
    stats->is_due = true;
    stats->mark.us = os_monotonic_us();
    atomic_store_explicit(&stats->query_id, 0, memory_order_relaxed); /* relaxed: shown, no more */
}
/* The client has a portal run for the first time. */
void stats_portal_begins(Session *s, Portal *p);
/* A run of it has reached its limit of rows: the time until the next one does not count. */
void stats_portal_suspended(Session *s, Portal *p);
/* It has ended well, or is closed before its end. */
void stats_portal_ended(Session *s, Portal *p);
/* A call of the session has failed. */
void stats_failed(Session *s);

extern const SysStatementStats STATEMENT_STATS; /* SysSession.statement_stats */

/* Around a statement that another one runs, if `track` is TRACK_ALL, and around planning, if `tracks_planning`. */
StatsMark stats_mark(const Session *s);
void stats_nested_ended(Session *s, Portal *p, const StatsMark *begin, uint64_t rows);
void stats_planned(Session *s, Statement *st, const StatsMark *begin);

#endif
