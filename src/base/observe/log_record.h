/*
 * base/observe/log_record.h: log messages whose parts stay apart until a format joins them.
 *
 * A Log writes lines of text or JSON to its `write_line`, unless it is routed to a LogRecordSink. Sinks form a chain: a
 * session's adds who speaks, a group's adds its number, and the program's chooses the format and the file.
 */
#ifndef RDB_BASE_LOG_RECORD_H
#define RDB_BASE_LOG_RECORD_H

#include "base/mem.h"
#include "base/observe/log.h"
#include "base/str.h"

/* What PostgreSQL's formats tell of a connection, beyond its LogSource. NULL and 0 mean that a field has no value. */
typedef struct LogClient {
    const char *host; /* "" = a Unix socket */
    int32_t port;
    const char *local_host;
    const char *application, *command, *backend_type;
    int64_t start_us; /* since 1970 */
    uint64_t line_number;
    uint64_t lock_owner, virtual_txn; /* the two parts of pg_locks.virtualtransaction */
    uint64_t txn, query_id;
    bool is_verbose; /* log_error_verbosity */
} LogClient;

/* Every text but the message may be NULL. */
typedef struct LogRecord {
    LogLevel level;
    const char *sqlstate;
    const char *doing; /* what the server was doing; it is put before the message */
    const char *message, *detail, *hint, *context;
    Str statement;
    int32_t position;        /* in the statement, from 1 */
    bool wants_statement;    /* a session's sink adds the running statement, as log_min_error_statement says */
    bool is_from_any_thread; /* a session's sink must not read what only the session's own thread may */
    const LogSource *source; /* NULL = the server */
    const LogClient *client;
    uint32_t group; /* 0 = the home group, or a single server */
    Budget *budget; /* pays for a long line; without it, a line is cut at a few kilobytes */
} LogRecord;

typedef enum LogDestination { LOG_TO_STDERR, LOG_TO_CSV, LOG_TO_JSON, LOG_DESTINATIONS } LogDestination;

struct ServerSettings;

/* What an engine knows of its data directory that matters to the log. */
typedef struct LogHome {
    const char *path;      /* a relative log_directory begins here; NULL = the server must not write there */
    bool keeps_own_format; /* it was upgraded from a release that ignored PostgreSQL's settings of the log */
} LogHome;

/* The program's log, as its engine controls it. Any thread may call these functions, with `arg`. */
typedef struct LogControl {
    void *arg;
    void (*configure)(void *arg, struct ServerSettings *settings, const LogHome *home);
    /* Appends the name of the file that logging_collector writes. Returns false if it writes none of this format. */
    bool (*current_file)(void *arg, LogDestination destination, StrBuf *out);
    /* Begins new files. Returns false if logging_collector is not at work. */
    bool (*rotate)(void *arg);
} LogControl;

typedef struct LogRecordSink {
    void (*write)(void *arg, const LogRecord *record); /* called from any thread */
    void *arg;
    const _Atomic bool *is_postgres; /* a format of PostgreSQL is in use; NULL = never */
    const LogControl *control;       /* NULL in all sinks but the program's */
} LogRecordSink;

/* Routes the messages of `log` to the sink, which must live as long as the log. */
void log_route(Log *log, LogRecordSink *sink);

/* Makes `log` pass its messages to `write`, which is to add to them and to call log_forward with `next`. */
void log_relay(Log *log, LogRecordSink *sink, const Log *next, void (*write)(void *arg, const LogRecord *record),
               void *arg);

/* Logs the record if the log's level admits it. `log` may be NULL. */
void log_write(Log *log, const LogRecord *record);

/* Logs the record whatever the log's level is. */
void log_forward(const Log *log, const LogRecord *record);

/* Returns a record with the SQLSTATE and the texts of the error, which must outlive it. */
LogRecord log_record_of_error(LogLevel level, const Error *err);

/* Writes the record as one line in `format`, by the clock and the `write_line` of `plain`, which is not routed. */
void log_write_plain(const Log *plain, LogFormat format, const LogRecord *record);

/* Returns whether the log has a format of PostgreSQL, whose readers expect PostgreSQL's words. `log` may be NULL. */
bool log_is_postgres(const Log *log);

/* Returns the control of the program's log, or NULL if `log` is another one or NULL. */
const LogControl *log_control(const Log *log);

#endif
