/*
 * cli/replay/replay.h: the types and functions that the files of `rustdb replay` share. Everything runs in one thread.
 *
 * Terms
 *   side      one of the two servers: the source (--from) or the target (--to)
 *   step      one executed statement of a request; the reply has one result for each, up to the first error
 *   shape     a normalized statement, which stands for all requests that differ only in their values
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

/* The outcomes of a comparison, from harmless to worst. A request has the highest verdict of its parts. */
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

/* Returns the worse of two verdicts. */
static inline ReplayVerdict verdict_max(ReplayVerdict a, ReplayVerdict b)
{
    return a > b ? a : b;
}

/* The reasons why a recorded statement is not replayed. */
typedef enum Omission {
    OMIT_WRITE,
    OMIT_VOLATILE,
    OMIT_TRANSACTION,
    OMIT_CANCELLED,
    OMIT_NO_VALUES,
    OMIT_UNPARSED,
    OMISSIONS
} Omission;

/* One call of a shape, as the report shows it. */
typedef struct ShapeExample {
    StrBuf statement, parameters;
    StrBuf of_side[SIDES]; /* the answers, or the plans */
} ShapeExample;

/* The totals and examples of one shape, for the report. */
typedef struct ReplayShape {
    uint64_t id;
    StrBuf text;
    StrBuf description; /* the last RowDescription; some clients ask for it only once */
    uint64_t calls, verdicts[ANSWER_VERDICTS], errors[SIDES];
    uint64_t slower_calls; /* those whose wall time was longer on the target */
    int64_t wall_us[SIDES], cpu_us[SIDES];
    ReplayVerdict worst_verdict;
    ShapeExample difference; /* the first call with that verdict */
    ShapeExample slowest;    /* if slowest_us[SIDE_TO] > 0 */
    int64_t slowest_us[SIDES];
} ReplayShape;

/* One executed statement of the current request. */
typedef struct ReplayStep {
    unsigned traits;      /* Trait bits */
    uint32_t result_type; /* of a fast-path function call, if it is known; otherwise 0 */
    Str sql[SIDES];       /* as sent */
    Str types;            /* the parameter types, as at the end of its Parse message */
    Str values[SIDES];    /* its Bind message after the two names; this and `types` are empty for a Query */
} ReplayStep;

typedef struct ReplayReply {
    StrBuf messages; /* descriptions, rows, tags and errors */
    bool has_error;
    bool is_long;           /* the reply was too long to keep, so `messages` lacks rows */
    uint64_t in_order, sum; /* hashes of all rows: one depends on their order, and one does not */
} ReplayReply;

/* A session's connection to one server, with the current request and its reply. */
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

/* An entry that has been read and waits in its session's queue. */
typedef struct QueuedTraffic {
    struct QueuedTraffic *next;
    uint64_t number;
    Traffic traffic; /* its bytes follow */
} QueuedTraffic;

/* One recorded client session, which is replayed on a connection to each server. */
typedef struct ReplaySession {
    uint64_t id;
    StrBuf startup;
    ReplayExchange sides[SIDES];
    U64Map statements, portals;  /* the prepared statements and portals by name (request.c) */
    uint64_t generation;         /* rises when the servers may have lost prepared statements */
    uint64_t transaction;        /* unique in the replay */
    StrBuf local_settings;       /* read-only: the SET LOCAL statements of the recorded transaction */
    size_t ended_settings_bytes; /* the prefix of local_settings whose transaction ends in the current request */
    QueuedTraffic *first, *last;
    uint64_t last_number;
    bool is_active, is_running, is_blocked;

    /* The current request. */
    Arena arena;
    VEC(ReplayStep) steps;
    Str parsed; /* the text of its last Parse */
    Str keys;   /* Traffic.keys of the recorded reply */
    unsigned flags, traits;
    ReplayShape *shape; /* NULL: it is not reported */
    bool is_simple, is_wrapped, was_blocked;
    bool has_guess; /* a value was substituted that may not have been a server-generated one */
} ReplaySession;

/* One of the two servers, with its totals. */
typedef struct ReplayServer {
    const char *option;
    ConnInfo info;
    Client *monitor;
    char version[64];
    bool is_rustdb;
    char address[256]; /* host, port and database */
    int64_t round_trip_us, clock_ahead_us;
    int64_t elapsed_us, wall_us, cpu_us;
    uint64_t errors;

    /* meter.c */
    OsFamily processes; /* pid 0: the CPU time is unknown */
    int64_t read_cpu_us, read_at_us;
    ReplayShape *charged;
    bool is_counting;
} ReplayServer;

/*
 * Maps server-generated values (sequence numbers, UUIDs, times) in the recording to those that each server has
 * generated in the replay. Identifiers call them *made* values. When the newer of the two generations is full, the
 * older one is discarded.
 */
typedef struct MadeValues {
    U64Map by_key[2];
    Arena arenas[2];
    unsigned newer;
    bool has_integers, has_others;
} MadeValues;

/* The options, state and totals of one replay. */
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
    bool has_compared; /* a request with more than transaction control and settings has succeeded on a server */
    uint64_t n_sessions, n_requests, verdicts[ANSWER_VERDICTS], omissions[OMISSIONS];
    uint64_t n_unparsed; /* statements that were sent although they do not parse */
    uint64_t n_emptied;  /* requests with TRAFFIC_EMPTIED */
    bool is_cut, shapes_have_cpu;
} Replay;

/* Sets r->err to "out of memory", and returns that status. */
static inline Status replay_no_memory(Replay *r)
{
    return err_set(&r->err, ST_OUT_OF_MEMORY, NULL);
}

/* Returns the pointer that the map holds for `key`, or NULL if the key is missing. */
static inline void *pointer_at(const U64Map *map, uint64_t key)
{
    uint64_t address = 0;
    (void)u64map_get(map, key, &address);
    return (void *)(uintptr_t)address;
}

/* ---- schedule.c ---- */

/* Replays the whole file once, on the sides from r->first_side up to r->end_side, and adds the results to `r`. */
STATUS replay_traffic(Replay *r, TrafficReader *reader);

/* ---- session.c ---- */

/* Allocates a session with a copy of its start-up parameters. It does not connect. Returns NULL without memory. */
ReplaySession *replay_session_new(Replay *r, uint64_t id, Str startup);

/* Disconnects the session from both servers, and frees it. Its queue must be empty. */
void replay_session_free(Replay *r, ReplaySession *s);

/* Returns whether the session is inside a transaction block on the first server of this pass. */
bool replay_in_transaction(const Replay *r, const ReplaySession *s);

/*
 * Builds the messages for a recorded request, finds its shape and prepares the connections to send it. It sets
 * s->is_running unless the whole request is omitted. The session must not be running a request.
 */
STATUS replay_begin_request(Replay *r, ReplaySession *s, const Traffic *t);

/*
 * Finishes the running request after all servers have answered: compares the replies, updates the totals, and ends the
 * read-only transaction around it, if there is one.
 */
STATUS replay_end_request(Replay *r, ReplaySession *s);

/* ---- request.c ---- */

/*
 * Returns whether Parse messages are held back until their statement is executed. That is so in a read-only replay, and
 * for traffic from a log.
 */
static inline bool replay_defers_parse(const Replay *r, unsigned traffic_flags)
{
    return !r->allows_writes || (traffic_flags & TRAFFIC_FROM_LOG) != 0;
}

/*
 * Translates a recorded request into s->steps and into the messages for each server. There are none if all its
 * statements are omitted.
 */
STATUS replay_build_request(Replay *r, ReplaySession *s, const Traffic *t);

/* Frees all entries of ReplaySession.statements or ReplaySession.portals, and empties that map. */
void replay_forget_prepared(U64Map *statements_or_portals);

/* ---- exchange.c ---- */

/*
 * Opens the monitoring connection to the server at `address`. It reads the server's version, clock offset and
 * round-trip time, and loads the traits of the names in its catalogs.
 */
STATUS replay_open_server(Replay *r, ReplayServer *server, const char *address);

/*
 * Connects the session to one server, with its recorded start-up settings. In a read-only replay it adds
 * default_transaction_read_only and a statement_timeout. That side must not be connected yet.
 */
STATUS replay_connect(Replay *r, ReplaySession *s, unsigned side);

/*
 * Closes the connection, if there is one. An unanswered request is cancelled. Otherwise it waits until the server has
 * ended the session, and so has released its locks.
 */
void replay_disconnect(ReplayExchange *x);

/* Clears the reply and the timing of the previous request. The connection stays open. */
void replay_reset_exchange(ReplayExchange *x);

/*
 * Sends as much of the request and receives as much of the reply as is possible without waiting. Returns true when the
 * exchange is complete. It cancels a request that exceeds the timeout. A lost connection becomes an error in the reply.
 */
bool replay_exchange(const Replay *r, ReplayExchange *x, unsigned flags, bool is_simple);

/*
 * Waits at most `wait_ms` for more of the reply. While the request is not fully sent, it waits 1 ms for room to send.
 */
void replay_wait(const ReplayExchange *x, int wait_ms);

/*
 * Returns whether another session blocks this connection, by asking pg_blocking_pids on the monitoring connection.
 * Returns false if that query fails.
 */
bool replay_waits_for_lock(ReplayServer *server, const ReplayExchange *x);

/* ---- meter.c ---- */

/*
 * Finds the operating-system processes of both servers, so that their CPU time can be measured. If it cannot, CPU time
 * stays unknown.
 */
void replay_meter_open(Replay *r);

/*
 * Attributes one server's CPU time from now on to its total, and to `shape` unless that is NULL. It does nothing with
 * concurrent clients.
 */
void replay_meter_charge(Replay *r, unsigned side, ReplayShape *shape);

/*
 * Stops counting CPU time until the next replay_meter_charge, because the replay's own statements follow. It does
 * nothing with concurrent clients.
 */
void replay_meter_pause(Replay *r);

/* Starts counting the CPU time of the servers of this pass towards their totals. */
void replay_meter_start(Replay *r);

/* Adds the CPU time since the last reading to the totals, and stops counting. */
void replay_meter_stop(Replay *r);

/* ---- made_values.c ---- */

/* Initialize an empty map of server-generated values, and free it. */
void made_values_init(MadeValues *m, Budget *budget);
void made_values_done(MadeValues *m);

/*
 * Compares the current replies with the recorded one, and remembers which value each server has returned where they
 * differ. Both servers' rows must be in the same order. It learns nothing in a read-only replay.
 */
void made_values_learn(Replay *r, const ReplaySession *s);

/* Returns whether `from` and `to` are known as the two servers' counterparts of one server-generated value. */
bool made_values_are_pair(const MadeValues *m, Str from, Str to);

/* Returns whether the recorded reply to the current request contained `value`, judged by its hash. */
bool recorded_reply_has(const ReplaySession *s, Str value);

/* Appends `sql` to `out`, and replaces literals that are recorded server-generated values by those of server `side`. */
void made_values_put_sql(Replay *r, ReplaySession *s, unsigned side, Str sql, StrBuf *out);

/*
 * Appends `bound`, the body of a Bind message after its two names, to `out`. It replaces parameters that are recorded
 * server-generated values by those of server `side`. `sql` is the statement that is bound.
 */
void made_values_put_bound(Replay *r, ReplaySession *s, unsigned side, Str sql, Str bound, StrBuf *out);

/* ---- id_values.c ---- */

/*
 * Finds the literals and parameters that are compared with, or written to, a column whose name ends in "id". Returns a
 * flag for each byte of `sql`, which is set where such a value begins. Returns NULL without memory.
 */
const bool *replay_find_ids(Arena *arena, Str sql);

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

/* The leading items of a statement's ORDER BY, as far as they are columns of the result. */
typedef struct ReplaySortKeys {
    bool is_ordered, is_whole; /* is_whole: `columns` has all items */
    uint32_t n, columns[REPLAY_SORT_KEYS_MAX];
} ReplaySortKeys;

/* Returns whether an ORDER BY decides the order of the statement's result, and by which result columns it sorts. */
ReplaySortKeys replay_sort_keys(Budget *budget, Str sql, const ReplayColumns *columns);

/*
 * Compares the two servers' replies to the current request, and returns the worst verdict of its statements. It also
 * saves an example of the shape's worst verdict, and learns server-generated values.
 */
ReplayVerdict replay_compare(Replay *r, ReplaySession *s);

/*
 * Compares the source's and the target's value of one column. Returns ANSWER_EQUAL, the verdict of a known cause of
 * their difference (such as rounding or the clock), or ANSWER_DIFFERENT.
 */
ReplayVerdict replay_compare_value(const Replay *r, const ReplaySession *s, unsigned traits, ReplayColumn column,
                                   Str from, Str to);

/*
 * Returns a hash of the part of a value that must be equal on both servers. It leaves out what may differ harmlessly,
 * such as timestamps, floats and UUIDs.
 */
uint64_t replay_fixed_part(const Replay *r, ReplayColumn column, Str value);

/* ---- probe.c ---- */

/* Runs one statement on the connection, and ignores its reply. */
void replay_run_quietly(Replay *r, ReplayExchange *session, Str sql);

/* Runs EXPLAIN for the step on both servers, and appends each plan's text to out_plans. */
void replay_explain(Replay *r, ReplaySession *s, const ReplayStep *step, StrBuf out_plans[SIDES]);

/*
 * Runs the step's query again on both servers, without its OFFSET and with a LIMIT that is PROBE_ROWS higher. Returns
 * false if that is not safe, fails or gives too long a reply. The caller frees the replies' messages in either case.
 */
bool replay_without_limit(Replay *r, ReplaySession *s, const ReplayStep *step, ReplayReply out_replies[SIDES]);

/* ---- shapes.c ---- */

/*
 * Returns the shape of the session's current request, and creates it if it is new. Beyond the limit on shapes, all new
 * ones share one entry. Returns NULL without memory.
 */
ReplayShape *replay_find_shape(Replay *r, const ReplaySession *s);

/* Frees all shapes of the replay. */
void replay_free_shapes(Replay *r);

/* Sorts r->shapes for the report, with the worst finding first. It drops the statements that were only prepared. */
void replay_sort_shapes(Replay *r);

/* Returns the shape's total time on one server: CPU time if that was measured per shape, and otherwise wall time. */
int64_t replay_shape_us(const Replay *r, const ReplayShape *shape, unsigned side);

/*
 * Returns whether the shape is slower on the target by more than r->slower_factor, and by more time or in more calls
 * than noise explains. A shape that always failed on the source is not.
 */
bool replay_is_slower(const Replay *r, const ReplayShape *shape);

/* Clears the example, and sets its statement and parameters from the step, unless r->hides_values is set. */
void replay_set_example(const Replay *r, const ReplayStep *step, ShapeExample *example);

/* Appends a value as the report shows it: NULL, a quoted string, or hexadecimal digits. A long value is shortened. */
void replay_put_value(Str value, StrBuf *out);

/* Appends a binary int2, int4 or int8 as a quoted decimal number. Returns false for any other value. */
bool replay_put_binary_integer(uint32_t type, Str value, StrBuf *out);

/* Appends the SQLSTATE of an ErrorResponse and, unless r->hides_values is set, its message. */
void replay_put_error(const Replay *r, Str body, StrBuf *out);

/* Appends `text`. If it is too long for the report, it is shortened and ends with "...". */
void replay_put_clipped(Str text, StrBuf *out);

/* ---- report.c, report_html.c ---- */

/* A name in the JSON report (`key`), and its wording for people (`text`). */
typedef struct ReportLabel {
    const char *key, *text;
} ReportLabel;
extern const ReportLabel REPLAY_VERDICTS[ANSWER_VERDICTS];

/* Returns whether more than half of the requests have failed on each server. */
bool replay_mostly_fails(const Replay *r);

/* Appends the totals of the replay as text: requests, verdicts, omissions and the figures of both servers. */
void replay_put_summary(const Replay *r, StrBuf *out);

/*
 * Appends the text about one shape: its calls and times, the first example of its worst verdict, and its slowest call
 * if the shape is slower.
 */
void replay_put_details(const Replay *r, const ReplayShape *shape, StrBuf *out);

/* Appends `text` as valid UTF-8 without control characters other than tabs, with `line_break` for each newline. */
void replay_put_lines(Str text, const char *line_break, StrBuf *out);

/*
 * Returns the label under which the shape is reported: "slower", or its worst verdict. Returns NULL if there is nothing
 * to report.
 */
const char *replay_shape_finding(const Replay *r, const ReplayShape *shape);

/* Returns the shape's time on the target divided by its time on the source. */
double replay_shape_ratio(const Replay *r, const ReplayShape *shape);

/* Appends the report as plain text: the shapes that have a finding, and then the summary. */
void replay_report_text(const Replay *r, StrBuf *out);

/* Appends the report as a JSON object, with the totals and all shapes. */
void replay_report_json(const Replay *r, StrBuf *out);

/* Appends the report as an HTML page, with the summary, a plot and a table of all shapes. */
void replay_report_html(const Replay *r, StrBuf *out);

#endif
