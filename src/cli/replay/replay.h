/*
 * cli/replay/replay.h: what the files of `rustdb replay` share. Everything runs in one thread.
 *
 * Terms
 *   side      one of the two servers
 *   step      one executed statement of a request; the reply has one result for each, up to the first error
 *   shape     the requests that differ only in their values
 *   verdict   how the two replies to a request relate
 *   probe     a statement of our own within a replayed session: EXPLAIN, or a query without its LIMIT
 */
#ifndef RDB_CLI_REPLAY_REPLAY_H
#define RDB_CLI_REPLAY_REPLAY_H

#include <stdio.h>

#include "cli/replay/recording.h"
#include "cli/replay/traits.h"
#include "os/other_process.h"

enum { SIDE_FROM, SIDE_TO, SIDES };
enum { FIRST_UNPINNED_OID = 10000 }; /* From here on, each server has its own OIDs. */

/* From harmless to worst: a request has the highest verdict of its parts. */
typedef enum ReplayVerdict {
    ANSWER_EQUAL,
    ANSWER_NOT_COMPARED,
    ANSWER_ROUNDING,
    ANSWER_TIME,
    ANSWER_GENERATED,
    ANSWER_ORDER,
    ANSWER_CATALOG,
    ANSWER_SAME_ERROR,
    ANSWER_UNDECIDED,
    ANSWER_NO_ERROR, /* this and the following ones make the exit status 1 */
    ANSWER_DIFFERENT,
    ANSWER_NEW_ERROR,
    ANSWER_VERDICTS
} ReplayVerdict;

static inline ReplayVerdict verdict_max(ReplayVerdict a, ReplayVerdict b)
{
    return a > b ? a : b;
}

typedef enum Omission {
    OMIT_WRITE,
    OMIT_VOLATILE,
    OMIT_TRANSACTION,
    OMIT_CANCELLED,
    OMIT_NO_VALUES,
    OMISSIONS
} Omission;

/* One call of a shape, as the report shows it. */
typedef struct ShapeExample {
    StrBuf statement, parameters;
    StrBuf of_side[SIDES]; /* the answers, or the plans */
} ShapeExample;

typedef struct ReplayShape {
    uint64_t id;
    StrBuf text;
    StrBuf description; /* the last RowDescription; some clients ask for it only once */
    uint64_t calls, verdicts[ANSWER_VERDICTS], errors[SIDES];
    int64_t wall_us[SIDES], cpu_us[SIDES];
    ReplayVerdict worst_verdict;
    ShapeExample difference; /* the first call with that verdict */
    ShapeExample slowest;    /* if slowest_us[SIDE_TO] > 0 */
    int64_t slowest_us[SIDES];
} ReplayShape;

typedef struct ReplayStep {
    unsigned traits;
    Str sql[SIDES];    /* as sent */
    Str types;         /* the end of its Parse */
    Str values[SIDES]; /* its Bind behind the names; both are empty for a Query */
} ReplayStep;

typedef struct ReplayReply {
    StrBuf messages; /* descriptions, rows, tags and errors */
    bool has_error;
    bool is_long;           /* rows are missing in `messages` */
    uint64_t in_order, sum; /* hashes of all rows */
} ReplayReply;

/* A request on one side. */
typedef struct ReplayExchange {
    Client *client; /* NULL: not connected */
    ConnInfo info;  /* it shares its texts with the server's, but for `options` */
    StrBuf options;
    StrBuf request;
    ReplayReply reply;
    size_t sent_bytes;
    int open_copies; /* begun by the server, and not ended by the request */
    bool is_started, is_answered, is_cancelled, is_lost;
    int64_t started_us, wall_us;
} ReplayExchange;

typedef struct QueuedTraffic {
    struct QueuedTraffic *next;
    uint64_t number;
    Traffic traffic; /* its bytes follow */
} QueuedTraffic;

typedef struct ReplaySession {
    uint64_t id;
    StrBuf startup;
    ReplayExchange sides[SIDES];
    U64Map statements, portals;  /* of request.c */
    uint64_t generation;         /* rises when the servers may have lost prepared statements */
    uint64_t transaction;        /* unique in the replay */
    StrBuf local_settings;       /* read-only: the SET LOCAL statements of the recorded transaction */
    size_t ended_settings_bytes; /* the first of them, whose transaction ends in the current request */
    QueuedTraffic *first, *last;
    uint64_t last_number;
    bool is_active, is_running, is_blocked;

    /* The current request. */
    Arena arena;
    VEC(ReplayStep) steps;
    Str parsed; /* the text of its last Parse */
    Str keys;
    unsigned flags, traits;
    ReplayShape *shape; /* NULL: it is not reported */
    bool is_simple, is_wrapped, was_blocked;
    bool has_guess; /* a value was replaced that may have meant something else */
} ReplaySession;

typedef struct ReplayServer {
    const char *option;
    ConnInfo info;
    Client *monitor;
    char version[64];
    int64_t round_trip_us, clock_ahead_us;
    int64_t elapsed_us, wall_us, cpu_us;
    uint64_t errors;

    /* meter.c */
    OsFamily processes; /* pid 0: the CPU time is unknown */
    int64_t read_cpu_us, read_at_us;
    ReplayShape *charged;
    bool is_counting;
} ReplayServer;

/* Values that the servers made. When the newer generation is full, the older one is forgotten. */
typedef struct MadeValues {
    U64Map by_key[2];
    Arena arenas[2];
    unsigned newer;
    bool has_integers, has_others;
} MadeValues;

typedef struct Replay {
    bool allows_writes, hides_values;
    unsigned n_clients; /* 0: in order, on both sides */
    uint64_t rate;      /* 0 = no limit */
    int64_t timeout_us;
    double slower_factor;

    Budget budget;
    Error err;
    ReplayServer servers[SIDES];
    unsigned first_side, end_side; /* those that this pass uses */
    NameTraits names;
    MadeValues made;
    StrBuf scratch;
    int64_t started_wall_us;
    int64_t skew_us; /* the longest time in which a request ran on both sides */
    uint64_t n_transactions;

    U64Map shape_by_id;
    VEC(ReplayShape *) shapes;
    uint64_t n_sessions, n_requests, verdicts[ANSWER_VERDICTS], omissions[OMISSIONS];
    bool is_cut, shapes_have_cpu;
} Replay;

static inline Status replay_no_memory(Replay *r)
{
    return err_set(&r->err, ST_OUT_OF_MEMORY, NULL);
}

/* NULL if the key is missing. */
static inline void *pointer_at(const U64Map *map, uint64_t key)
{
    uint64_t address = 0;
    (void)u64map_get(map, key, &address);
    return (void *)(uintptr_t)address;
}

/* ---- schedule.c ---- */

/* One pass over the file. */
STATUS replay_traffic(Replay *r, TrafficReader *reader);

/* ---- session.c ---- */

ReplaySession *replay_session_new(Replay *r, uint64_t id, Str startup);
void replay_session_free(Replay *r, ReplaySession *s);
bool replay_in_transaction(const Replay *r, const ReplaySession *s);
/* Makes the request ready to be sent, and sets is_running unless it is left out. */
STATUS replay_begin_request(Replay *r, ReplaySession *s, const Traffic *t);
/* When all sides are done: compares and counts. */
STATUS replay_end_request(Replay *r, ReplaySession *s);

/* ---- request.c ---- */

static inline bool replay_defers_parse(const Replay *r, unsigned traffic_flags)
{
    return !r->allows_writes || (traffic_flags & TRAFFIC_FROM_LOG) != 0;
}

/* Sets the steps, and the messages for each side. There are none if all is left out. */
STATUS replay_build_request(Replay *r, ReplaySession *s, const Traffic *t);
void replay_forget_prepared(U64Map *statements_or_portals);

/* ---- exchange.c ---- */

STATUS replay_open_server(Replay *r, ReplayServer *server, const char *address);
STATUS replay_connect(Replay *r, ReplaySession *s, unsigned side);
/* Returns when the server has ended the session, and so has released its locks. */
void replay_disconnect(ReplayExchange *x);
void replay_reset_exchange(ReplayExchange *x);
/* Sends and receives without waiting; true when it is done. A lost connection becomes an error in the reply. */
bool replay_exchange(const Replay *r, ReplayExchange *x, unsigned flags, bool is_simple);
void replay_wait(const ReplayExchange *x, int wait_ms);
bool replay_waits_for_lock(ReplayServer *server, const ReplayExchange *x);

/* ---- meter.c ---- */

void replay_meter_open(Replay *r);
/* The CPU time from now on goes to the total, and to the shape unless that is NULL. */
void replay_meter_charge(Replay *r, unsigned side, ReplayShape *shape);
/* The CPU time from now on is caused by the replay itself, and does not count. */
void replay_meter_pause(Replay *r);
void replay_meter_start(Replay *r);
void replay_meter_stop(Replay *r);

/* ---- made_values.c ---- */

void made_values_init(MadeValues *m, Budget *budget);
void made_values_done(MadeValues *m);
/* Notes what the sides have answered in the place of the recorded values. Their rows must be in the same order. */
void made_values_learn(Replay *r, const ReplaySession *s);
bool made_values_are_pair(const MadeValues *m, Str from, Str to);
bool recorded_reply_has(const ReplaySession *s, Str value);
/* Append SQL, or a Bind behind its names, with the values of one side. */
void made_values_put_sql(Replay *r, ReplaySession *s, unsigned side, Str sql, StrBuf *out);
void made_values_put_bound(Replay *r, ReplaySession *s, unsigned side, Str sql, Str bound, StrBuf *out);

/* ---- compare.c, compare_value.c, sort_keys.c ---- */

enum { REPLAY_COLUMNS_MAX = 1664, REPLAY_SORT_KEYS_MAX = 16, PROBE_ROWS = 10000 };

typedef struct ReplayColumn {
    Str name;
    uint32_t type;     /* 0 = unknown */
    bool is_stored;    /* it is a column of a table or view, and not computed */
    bool is_user_data; /* it is a column of a user's table, and no system column */
} ReplayColumn;

typedef struct ReplayColumns {
    uint32_t n;
    ReplayColumn v[REPLAY_COLUMNS_MAX];
} ReplayColumns;

/* The first items of a statement's ORDER BY, as far as they are columns of the result. */
typedef struct ReplaySortKeys {
    bool is_ordered, is_whole;
    uint32_t n, columns[REPLAY_SORT_KEYS_MAX];
} ReplaySortKeys;

ReplaySortKeys replay_sort_keys(Str sql, unsigned traits, const ReplayColumns *columns);
/* It also keeps the example of the shape's worst verdict, and learns the values that the servers made. */
ReplayVerdict replay_compare(Replay *r, ReplaySession *s);
ReplayVerdict replay_compare_value(const Replay *r, const ReplaySession *s, unsigned traits, ReplayColumn column,
                                   Str from, Str to);
/* A hash of what must be the same on both sides. */
uint64_t replay_fixed_part(const Replay *r, ReplayColumn column, Str value);

/* ---- probe.c ---- */

/* Runs one statement and ignores its reply. */
void replay_run_quietly(Replay *r, ReplayExchange *session, Str sql);
void replay_explain(Replay *r, ReplaySession *s, const ReplayStep *step, StrBuf out_plans[SIDES]);
/* Runs a query without its OFFSET and with PROBE_ROWS more rows. The caller frees the messages, also after false. */
bool replay_without_limit(Replay *r, ReplaySession *s, const ReplayStep *step, ReplayReply out_replies[SIDES]);

/* ---- shapes.c ---- */

ReplayShape *replay_find_shape(Replay *r, const ReplaySession *s);
void replay_free_shapes(Replay *r);
void replay_sort_shapes(Replay *r); /* worst first */
int64_t replay_shape_us(const Replay *r, const ReplayShape *shape, unsigned side);
bool replay_is_slower(const Replay *r, const ReplayShape *shape);
/* Sets the statement and the parameters, and empties the rest. */
void replay_set_example(const Replay *r, const ReplayStep *step, ShapeExample *example);
void replay_put_value(Str value, StrBuf *out);
/* False if the value is no such integer. */
bool replay_put_binary_integer(uint32_t type, Str value, StrBuf *out);
void replay_put_error(const Replay *r, Str body, StrBuf *out);
void replay_put_clipped(Str text, StrBuf *out);

/* ---- report.c, report_html.c ---- */

typedef struct ReportLabel {
    const char *key, *text;
} ReportLabel;
extern const ReportLabel REPLAY_VERDICTS[ANSWER_VERDICTS];

void replay_put_summary(const Replay *r, StrBuf *out);
void replay_put_details(const Replay *r, const ReplayShape *shape, StrBuf *out);
/* Appends valid UTF-8 without control characters, and `line_break` for each end of a line. */
void replay_put_lines(Str text, const char *line_break, StrBuf *out);
const char *replay_shape_finding(const Replay *r, const ReplayShape *shape); /* NULL = none */
double replay_shape_ratio(const Replay *r, const ReplayShape *shape);
void replay_report_text(const Replay *r, StrBuf *out);
void replay_report_json(const Replay *r, StrBuf *out);
void replay_report_html(const Replay *r, StrBuf *out);

#endif
