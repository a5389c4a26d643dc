/*
 * lib/lib_int.h: what stands behind the handles of rustdb.h. Private.
 *
 * Who holds whom: a statement its connection, a connection its engine. Each is counted, so handles may be given up in any order; what a
 * closed connection leaves to its statements is an empty shell that answers 08003.
 *
 * Invariants
 *  L1  At most one statement of a connection is being read from an execution: conn->reading. Before anything else runs on the session, it is
 *      set aside (conn_turn).
 *  L2  stmt->portal is NULL whenever the session has closed the portal: nothing of the row is read then (stmt_has_row).
 *  L3  No row, notice, error or RDB_DONE is given before the log is durable up to the session's gate (conn_durable).
 *  L4  Whatever may read or write a number or a name runs in the C locale, and no code of the host does (IN_C_LOCALE).
 */
#ifndef RDB_LIB_LIB_INT_H
#define RDB_LIB_LIB_INT_H

#include <locale.h>
#include <sys/queue.h>

#include "rustdb.h"
#include "base/map.h"
#include "session/statement/direct.h"
#include "session/statement/param_rows.h"

/* The value of `call`, which runs with the thread in that locale. */
#define IN_LOCALE(locale, call)                                                                                        \
    __extension__({                                                                                                    \
        const locale_t locale_before = uselocale(locale);                                                              \
        const __typeof__(call) value_of_call = (call);                                                                 \
        uselocale(locale_before);                                                                                      \
        value_of_call;                                                                                                 \
    })
/* strtod and printf would take the host's decimal comma. The C locale is a constant: newlocale allocates nothing. */
#define IN_C_LOCALE(call) IN_LOCALE(newlocale(LC_ALL_MASK, "C", (locale_t)0), call)
/* For the host's functions that the engine calls. */
#define IN_HOST_LOCALE(call) IN_LOCALE(LC_GLOBAL_LOCALE, call)

struct rdb_engine {
    Engine *engine;
    _Atomic uint32_t references;   /* its handle, and connections */
    const volatile uint32_t *here; /* 0 in a child process */
    Log log;
    void (*log_line)(void *arg, const char *line, size_t length);
    void *log_arg;
};

struct rdb_conn {
    rdb_engine *engine;
    Session *session;     /* NULL: closed */
    uint32_t references;  /* its handle, and statements */
    LIST_HEAD(, rdb_stmt) statements;
    rdb_stmt *reading;    /* has rows left in an execution, or COPY data; NULL = none */
    rdb_stmt *in_text;    /* of rdb_exec_each: nobody else may run; NULL = none */
    void (*notice)(void *arg, const char *severity, const rdb_error *notice);
    void *notice_arg;
    Ctx cx; /* for waits on the log, and for errors of our own */
    Error err;
    rdb_error last_error;
    /* Other threads write these, for rdb_next_notification. */
    _Atomic uint32_t wake_count;
    _Atomic uint32_t interrupts;
};

enum { STMT_TAG_BYTES = 64 };

/* A parameter: its value as it lies in memory. */
typedef struct StmtParam {
    uint64_t value[2] VALUE_ALIGNED;
    ValueType type;
    Arena heap; /* bytes of a string */
    bool has_heap;
} StmtParam;

/* What rdb_add_row has kept for the next run. */
typedef struct AddedRows {
    VEC(ExprParam) values;
    Arena strings;
    ParamFeed feed; /* n_rows 0: there are none */
} AddedRows;

struct rdb_stmt {
    rdb_conn *conn;
    LIST_ENTRY(rdb_stmt) in_connection;
    Statement *statement;  /* NULL: a statement of a text */
    uint64_t definitions; /* session_definitions before it was prepared */
    Portal *portal;        /* the run; NULL = none */
    /* The chunk being read, and the row in it; at == rows: no row. */
    const Chunk *chunk;
    uint32_t at, rows;
    bool running;                  /* from the first step to the last; without a portal: it was closed by others */
    bool failed;                   /* a statement of a text: nothing behind it may run */
    bool is_query; /* of rdb_query: a statement of a text, which the host frees */
    bool ends_text; /* ... and that text has not been ended yet */
    bool is_timeless; /* it is known to have no literal such as 'today' */
    bool has_texts;                /* in `texts`, of this row */
    const LogicalColumns *columns; /* NULL: returns no rows */
    rdb_vector *vectors;           /* of rdb_next_chunk */
    uint32_t n_vectors;
    Arena texts;
    StrBuf text;
    SessionValue *values;
    StmtParam *params;
    uint32_t n_params;
    AddedRows added;
    char tag[STMT_TAG_BYTES];
    bool is_set_aside; /* of this run; its values are then written in `style` */
    ValueStyle style;
    bool adjusts_arrow; /* rdb_adjust_arrow */
    uint64_t adjusted;  /* values since its last call */
};

/* ---- connections (connection.c) ---- */

void error_out(const Error *e, rdb_error *out);
/*
 * `stmt` (NULL = none of the connection's) is about to use the session: another that has rows left is set aside. 55000 after fork(), 08003 on
 * a closed connection, 55006 inside rdb_exec_each.
 */
MUST_CHECK bool conn_turn(rdb_conn *c, rdb_stmt *stmt);
/* What the session told so far may be said: the log is on disk. false: it never will be. */
MUST_CHECK bool conn_durable(rdb_conn *c);
/* The session's last call failed. Returns RDB_ERROR. */
int conn_failed(rdb_conn *c);
/* An error of our own; the session does not hear of it. Returns RDB_ERROR. */
int conn_fail(rdb_conn *c, Status st, const char *fmt, ...) PRINTF_LIKE(3, 4);
void conn_tell_notices(rdb_conn *c);
void conn_noticed(void *owner); /* SessionOptions.noticed */
void conn_release(rdb_conn *c);
static inline Budget *conn_budget(const rdb_conn *c)
{
    return engine_budget(c->engine->engine);
}

/* ---- hooks of SessionOptions (notification.c) ---- */

void conn_wake(void *conn);
void conn_interrupted(void *conn, uint32_t bits);

/* ---- statements (statement.c, run.c) ---- */

/* A handle without a statement, for rdb_free. NULL: the connection has the error. */
rdb_stmt *stmt_new(rdb_conn *c);
void stmt_init(rdb_stmt *t, rdb_conn *c);
void stmt_done(rdb_stmt *t);
/* Gives back what it has of the session, which is about to close. */
void stmt_detach(rdb_stmt *t);
/* Runs what is prepared: t->portal. */
MUST_CHECK bool stmt_run(rdb_stmt *t);
void stmt_drop_added_rows(rdb_stmt *t);
/* Others are to run on the session: its rows go to memory, the row it stands on stays. */
MUST_CHECK bool stmt_set_aside(rdb_stmt *t);

/* Text and strings' bytes are the same, and the values are StrViews. */
bool type_is_text(Oid type);

static inline bool stmt_has_row(const rdb_stmt *t)
{
    return t->portal != NULL && t->at < t->rows;
}

#endif
