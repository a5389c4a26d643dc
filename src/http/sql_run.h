/*
 * http/sql_run.h: runs a text of SQL on the session of an exchange, and writes the result of its last statement.
 *
 * The text is one transaction, as a Query message is. The run can stop between any two rows, when the client is slow.
 */
#ifndef RDB_HTTP_SQL_RUN_H
#define RDB_HTTP_SQL_RUN_H

#include "http/row_format.h"

enum {
    SQL_COPIES_IN = 1u << 0,  /* the body of the request is the data of COPY FROM STDIN */
    SQL_COPIES_OUT = 1u << 1, /* the data of a last COPY TO STDOUT are the body of the answer */
    SQL_IN_BLOCK = 1u << 2,   /* a transaction block may stay open; otherwise that fails with 25001 */
    SQL_NOTICES = 1u << 3,    /* notices become `Rustdb-Notice` headers */
    SQL_HIDES_TAG = 1u << 4,  /* the client sees no tag, so a COMMIT that rolls back fails with 25P02 */
};

/* What it points to outlives the run. */
typedef struct SqlRequest {
    Str query;
    SessionValue *params; /* with any, the text is one statement */
    uint32_t n_params;
    const RowFormat *format; /* NULL: the rows are dropped */
    const void *format_options;
    unsigned flags;
    /* With SQL_COPIES_IN: gives the data in place of the request's body, as http_body_next would. May be NULL. */
    Status (*copy_source)(HttpExchange *x, Str *out_data);
} SqlRequest;

typedef enum SqlPhase { SQL_IDLE, SQL_NEW, SQL_BETWEEN, SQL_ROWS, SQL_COPY_IN, SQL_COPY_OUT, SQL_FINISHED } SqlPhase;

/* A zeroed one is idle. */
typedef struct SqlRun {
    SqlRequest request;
    SqlPhase phase;
    Portal *portal;
    bool writes;     /* the portal gives the result */
    bool has_format; /* RowFormat.begin has been called */
    bool is_copy;    /* the result is the data of COPY */
    uint32_t n_notices;
    size_t notices_bytes;
    RowWriter writer;
    StrBuf text;
    char tag[64]; /* of the last statement, once the run has finished */
} SqlRun;

/*
 * Prepares an idle `run` for the request; nothing is executed before sql_run_advance. The exchange must have its
 * session.
 */
void sql_run_begin(SqlRun *run, HttpExchange *x, Session *session, const SqlRequest *request);
/*
 * Executes the request and writes its result. Returns ST_OK when it has finished, or ST_WOULD_BLOCK if it must be
 * called again in the next step. Any other status is a failure, described by http_error.
 */
STATUS sql_run_advance(SqlRun *run);
/*
 * Ends an answer that has begun with http_error, if the format can do so, and returns whether it did. It is for
 * HttpRoute.fail.
 */
bool sql_run_tell_error(SqlRun *run);
/* Makes it idle, in any phase. */
void sql_run_done(SqlRun *run);

/* Runs a text that neither waits for the client nor gives a result, such as BEGIN. */
STATUS sql_run_command(HttpExchange *x, Session *session, Str query, unsigned flags);

#endif
