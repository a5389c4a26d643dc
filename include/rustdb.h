/*
 * rustdb.h: a database in your process. PostgreSQL's SQL, on a directory, without a server.
 *
 *     rdb_error error;
 *     rdb_engine *engine = rdb_open("data", NULL, &error);
 *     rdb_conn *conn = rdb_connect(engine, NULL, NULL, &error);
 *     rdb_stmt *stmt = rdb_prepare(conn, "SELECT name FROM people WHERE age > $1");
 *     rdb_bind_int64(stmt, 1, 30);
 *     while (rdb_step(stmt) == RDB_ROW) {
 *         puts(rdb_text(stmt, 0, NULL));
 *     }
 *     rdb_free(stmt);
 *     rdb_disconnect(conn);
 *     rdb_close(engine);
 *
 * OBJECTS. An engine is one data directory, opened. A connection is a session on it with its own transaction and settings. A statement
 * is prepared once and run any number of times. You free what a function returned to you as a non-const pointer, by the function named
 * beside it; const pointers belong to the object you got them from and say how long they live. Every freeing function takes NULL.
 *
 * ERRORS. A function that returns a pointer returns NULL when it fails; one that returns int returns RDB_ERROR, the only negative result.
 * What went wrong is in the rdb_error you passed (rdb_open, rdb_connect), otherwise in rdb_last_error of the connection.
 * The NULL of a failed rdb_prepare may be passed on as a statement: binding, stepping and copying return RDB_ERROR and leave rdb_last_error
 * as it is, so one check at the end tells what was wrong with the SQL. It has no parameters, columns or rows, and its tag is "".
 *
 * TRANSACTIONS. As in PostgreSQL: outside BEGIN ... COMMIT each statement is a transaction of its own, which ends when the statement has
 * given its last row, is reset, freed or run again, or when another one runs on the connection. A change is on disk when the call that
 * says RDB_DONE or RDB_OK returns (unless synchronous_commit is off).
 *
 * THREADS. An engine may be used by any number of threads at once. A connection, and all its statements with it, by one thread at a time;
 * it may be another thread at each call. To work side by side, open a connection for each thread: it costs little. Only rdb_interrupt and
 * rdb_request_poll may be called at any time from anywhere. After fork() the child must not use what was opened before: every call fails with 55000.
 *
 * ONE PROCESS AT A TIME opens a directory; a second rdb_open of it fails with 55006. The library installs no signal handlers, sets no
 * locale, writes to no standard stream and never ends your process, but for abort() where its own state would be found corrupt.
 * An internal error that can only have harmed one connection fails the call with XX000 and rolls its transaction back; every
 * later call on that connection fails likewise, so close it and open another.
 *
 * Texts are UTF-8. Parameters are counted from 1, as in $1; columns from 0.
 */
#ifndef RUSTDB_H
#define RUSTDB_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define RDB_API __attribute__((visibility("default")))
#else
#define RDB_API
#endif

typedef struct rdb_engine rdb_engine;
typedef struct rdb_conn rdb_conn;
typedef struct rdb_stmt rdb_stmt;

/* What functions that return int say. */
enum {
    RDB_ERROR = -1,
    RDB_OK = 0,
    RDB_ROW = 1,     /* there is a row, or a chunk of them */
    RDB_DONE = 2,    /* there are no more */
    RDB_COPY_IN = 3, /* COPY ... FROM STDIN wants data: rdb_copy_write, rdb_copy_end */
    RDB_COPY_OUT = 4 /* COPY ... TO STDOUT has data: rdb_copy_read */
};

/* An error or notice, as PostgreSQL reports them. Texts are "" where there is none; those too long are cut. Plain data: copy it at will. */
typedef struct rdb_error {
    char sqlstate[8];     /* "23505"; "" = no error */
    int32_t position;     /* character in the SQL text where it was found, from 1; 0 = unknown */
    char message[2048];   /* what is wrong: one line */
    char detail[2048];    /* more about this very case */
    char hint[1024];      /* what to do */
    char schema_name[64]; /* the object it is about */
    char table_name[64];
    char column_name[64];
    char constraint_name[64];
} rdb_error;

/* ---- engine ---- */

/* Set it to zero first: zero is the default of every member, now and of those to come. */
typedef struct rdb_options {
    int must_exist; /* 1: a missing or empty directory is an error; otherwise it is initialised */
    /* Settings that go above those in rustdb.conf: name, value, name, value, ..., NULL. For example "buffer_pool_size", "64MB". */
    const char *const *settings;
    /* Told of what the engine logs (recovery, checkpoints, problems), a line with its newline at a time, from any thread. NULL = nobody. */
    void (*log)(void *log_arg, const char *line, size_t length);
    void *log_arg;
    void *reserved[8];
} rdb_options;

/*
 * Opens a data directory, after a crash recovering it first. A new one has the role and the database `postgres`.
 * With `directory` NULL the engine is new and temporary: it syncs nothing, and its files in $TMPDIR have no names, so nothing is left
 * however the process ends. `options` and `error` may be NULL. Close it by rdb_close.
 */
RDB_API rdb_engine *rdb_open(const char *directory, const rdb_options *options, rdb_error *error);
/*
 * Gives the engine up. It closes, with all on disk, when its last connection has been closed and the last of their statements
 * freed: before this call, in it, or later.
 */
RDB_API void rdb_close(rdb_engine *engine);
/* Such as "0.3.0". */
RDB_API const char *rdb_version(void);

/* ---- connections ---- */

/*
 * Opens a session as `user` (NULL = postgres, who may do everything) in `database` (NULL = the one named like the user). No password is asked
 * for: who can open the directory can read it. `error` may be NULL. Close it by rdb_disconnect.
 */
RDB_API rdb_conn *rdb_connect(rdb_engine *engine, const char *user, const char *database, rdb_error *error);
/* Rolls back an open transaction and closes the connection. Its statements answer 08003 from now on; they are still to be freed by rdb_free. */
RDB_API void rdb_disconnect(rdb_conn *conn);
/* The error of the last call on the connection or its statements that failed. Valid until the next call that fails. */
RDB_API const rdb_error *rdb_last_error(const rdb_conn *conn);
/* 'I' outside of a transaction block, 'T' in one, 'E' in one that has failed and waits for ROLLBACK. */
RDB_API char rdb_transaction_state(const rdb_conn *conn);
/* From any thread: the statement that runs now ends with 57014, wherever it computes or waits. Without one nothing happens. */
RDB_API void rdb_interrupt(rdb_conn *conn);
/* `notice` is called with what PostgreSQL would tell its client besides the answer, during calls on the connection; it must not call any. */
RDB_API void rdb_on_notice(rdb_conn *conn, void (*notice)(void *arg, const char *severity, const rdb_error *notice),
                           void *arg);

/* ---- running a text ---- */

/* Runs the statements of a text, one or many, and drops their rows. Outside of a block all of them are one transaction. RDB_OK. */
RDB_API int rdb_exec(rdb_conn *conn, const char *sql);
/*
 * The same, and calls `each` for every statement, to step through its answer as far as it likes. `stmt` is valid during that call and is not to be
 * freed; nothing else may be called on the connection meanwhile. A result of `each` other than RDB_OK ends the text and is returned; what
 * was implicitly one transaction is then rolled back. An error of the statement ends it as well: RDB_ERROR, even if `each` returns RDB_OK.
 */
RDB_API int rdb_exec_each(rdb_conn *conn, const char *sql, size_t length, int (*each)(void *arg, rdb_stmt *stmt),
                          void *arg);

/* ---- prepared statements ---- */

/* Prepares one statement; parameters are $1, $2, ... Free it by rdb_free, before or after its connection is closed. */
RDB_API rdb_stmt *rdb_prepare(rdb_conn *conn, const char *sql);
RDB_API void rdb_free(rdb_stmt *stmt);

RDB_API int rdb_parameter_count(const rdb_stmt *stmt);
/* PostgreSQL's type OID (23 = integer, 25 = text, ...); 0: there is no such parameter. */
RDB_API uint32_t rdb_parameter_type(const rdb_stmt *stmt, int parameter);

/*
 * Give a parameter its value, which is copied and stays for all further runs until it is given another; never given, it is NULL. RDB_OK, or
 * RDB_ERROR when the value does not fit the parameter's type. A statement that has rows left is reset first, so the value
 * must not be one of its own row; of another statement's row it may be.
 */
RDB_API int rdb_bind_null(rdb_stmt *stmt, int parameter);
RDB_API int rdb_bind_int64(rdb_stmt *stmt, int parameter, int64_t value);
RDB_API int rdb_bind_double(rdb_stmt *stmt, int parameter, double value);
/* As SQL would write it in quotes, for a parameter of any type: '2024-02-29', '{1,2}', 'abc'. Length -1: up to its zero byte. */
RDB_API int rdb_bind_text(rdb_stmt *stmt, int parameter, const char *text, ptrdiff_t length);
/* In PostgreSQL's binary format of the type; of bytea and text these are the bytes themselves. */
RDB_API int rdb_bind_binary(rdb_stmt *stmt, int parameter, const void *bytes, size_t length);

/*
 * For an INSERT with one row of VALUES: keeps a copy of the parameters' present values as one more row, and runs nothing. The next rdb_step
 * or rdb_next_chunk inserts all added rows, and no other, as one statement with so many rows of VALUES: several times faster than a run for each.
 * It takes the rows away, also if it fails; so does rdb_reset. That run fails with 0A000 if the statement is of another kind, or has a parameter
 * outside of VALUES. A statement that has rows left is reset first. RDB_OK, or RDB_ERROR when memory has run out; the earlier rows stay then.
 */
RDB_API int rdb_add_row(rdb_stmt *stmt);

/*
 * Runs the statement, or goes on with it: RDB_ROW (the row is read by the functions below), RDB_DONE, RDB_COPY_IN, RDB_COPY_OUT. After RDB_DONE or
 * RDB_ERROR the next call runs it anew. INSERT, UPDATE and DELETE have made all their changes when the first call returns.
 * When another statement runs on the connection meanwhile, the rows that are left are read into memory first, and remain there to be stepped through.
 */
RDB_API int rdb_step(rdb_stmt *stmt);
/* Ends a run early. Parameters stay. A COPY ... FROM STDIN without its rdb_copy_end has failed then, here as in rdb_free: no row of it stays. */
RDB_API void rdb_reset(rdb_stmt *stmt);
/* "INSERT 0 5", "CREATE TABLE", ...: PostgreSQL's command tag of the last run that has come to RDB_DONE. Valid until the next run. */
RDB_API const char *rdb_tag(const rdb_stmt *stmt);
/* Rows that this run inserted, updated, deleted, copied or returned: the number in the tag; 0 for other statements. */
RDB_API int64_t rdb_row_count(const rdb_stmt *stmt);

/* ---- the row ---- */

/* 0: the statement returns no rows. Known once it is prepared. */
RDB_API int rdb_column_count(const rdb_stmt *stmt);
/* Valid until the statement begins or ends a run, or is freed. NULL: there is no such column. */
RDB_API const char *rdb_column_name(const rdb_stmt *stmt, int column);
/* PostgreSQL's type OID; 0: there is no such column. */
RDB_API uint32_t rdb_column_type(const rdb_stmt *stmt, int column);

/* The row that rdb_step has come to. What is asked without a row, or of a column there is not, is NULL. */
RDB_API int rdb_is_null(const rdb_stmt *stmt, int column);
/*
 * Numbers are rounded toward zero and kept to the type's range; booleans are 0 and 1; date counts days, time, timestamp and timestamptz count
 * microseconds since 2000-01-01 00:00 (UTC). NULL and all other types are 0.
 */
RDB_API int64_t rdb_int64(const rdb_stmt *stmt, int column);
/* As rdb_int64, without the rounding. */
RDB_API double rdb_double(const rdb_stmt *stmt, int column);
/*
 * Any value as psql would show it, with a zero byte behind it; its length goes to *length unless that is NULL. The pointer is valid until the
 * statement steps, is reset or freed. NULL: the value is NULL, or memory has run out (rdb_is_null tells which).
 */
RDB_API const char *rdb_text(rdb_stmt *stmt, int column, size_t *length);
/*
 * PostgreSQL's binary format of the type. Of bytea and text the bytes themselves, where they lie: nothing is copied, and the pointer is valid
 * until the next call that runs, prepares or binds anything on the connection. Otherwise as rdb_text.
 */
RDB_API const void *rdb_binary(rdb_stmt *stmt, int column, size_t *length);

/* ---- many rows at once ---- */

/* How the values of a column lie in memory. */
typedef enum rdb_format {
    RDB_BOOL,  /* uint8_t: 0 and 1. boolean; "char" */
    RDB_INT16, /* int16_t: smallint */
    RDB_INT32, /* int32_t: integer; date (days since 2000-01-01); oid and its kin, unsigned */
    RDB_INT64, /* int64_t: bigint; time, timestamp, timestamptz (microseconds since 2000-01-01); numeric times 10^scale */
    RDB_FLOAT,  /* float: real */
    RDB_DOUBLE, /* double: double precision */
    RDB_INT128, /* rdb_int128: numeric times 10^scale; uuid: its 16 bytes */
    RDB_STRING, /* rdb_string: text, varchar, char(n), name, json, bytea */
    RDB_OPAQUE  /* 16 bytes that only rdb_chunk_text can read: other types, numeric without a precision */
} rdb_format;

typedef struct rdb_int128 {
    uint64_t low;
    int64_t high;
} rdb_int128;

/* Up to 12 bytes stand in the string itself, from `prefix` on; a longer one has its first four bytes there and a pointer to all of them. */
typedef struct rdb_string {
    uint32_t length;
    char prefix[4];
    union {
        char rest[8];
        const char *pointer;
    } more;
} rdb_string;

typedef struct rdb_vector {
    const void *values;
    const uint64_t *
        nulls; /* bit row % 64 of word row / 64: the value is NULL, what stands in its place means nothing. NULL: there are none */
    uint32_t type; /* PostgreSQL's type OID */
    rdb_format format;
    int16_t scale;    /* of numeric; NaN is the smallest integer of the format */
    uint8_t constant; /* 1: values and nulls have one entry, which counts for every row */
} rdb_vector;

/* The engine's own vectors, not a copy of them. */
typedef struct rdb_chunk {
    uint32_t row_count;
    uint32_t column_count;
    const uint16_t *rows; /* where the rows stand in the vectors, ascending; NULL: from 0 on without a gap */
    const rdb_vector *columns;
} rdb_chunk;

/*
 * As rdb_step, but takes all rows that are ready, up to 2048: RDB_ROW, RDB_DONE, ... The chunk is valid until the next call on the connection.
 * Steps and chunks may be mixed: a chunk begins behind the row that was stepped to last.
 */
RDB_API int rdb_next_chunk(rdb_stmt *stmt, rdb_chunk *chunk);
/* A value of the last chunk as rdb_text gives it; `row` counts from 0 to row_count - 1. The text is valid until the next call of rdb_next_chunk. */
RDB_API const char *rdb_chunk_text(rdb_stmt *stmt, int column, uint32_t row, size_t *length);

/* Where the chunk's row number `row` stands in a column: values[rdb_at(...)]. */
static inline uint32_t rdb_at(const rdb_chunk *chunk, int column, uint32_t row)
{
    return chunk->columns[column].constant ? 0 : chunk->rows != NULL ? chunk->rows[row] : row;
}

static inline int rdb_is_null_at(const rdb_vector *vector, uint32_t at)
{
    return vector->nulls != NULL && (vector->nulls[at / 64] >> (at % 64) & 1) != 0;
}

/* The bytes of a string: `length` of them, no zero byte behind. They live as long as the chunk, and the string where it stands. */
static inline const char *rdb_string_bytes(const rdb_string *string)
{
    return string->length <= 12 ? (const char *)string + offsetof(rdb_string, prefix) : string->more.pointer;
}

/*
 * Runs a prepared statement that returns rows to its end, and gives them to `write`, a piece at a time, as one stream in Apache Arrow's
 * IPC format: RDB_DONE. The bytes are valid during that call, which must not use the connection. A result of `write` other than RDB_OK
 * ends the run as rdb_reset does, and is returned. So does a value that Arrow cannot hold, with RDB_ERROR.
 */
RDB_API int rdb_write_arrow(rdb_stmt *stmt, int (*write)(void *arg, const void *bytes, size_t length), void *arg);

/* Of Arrow's C data and stream interfaces. Take their definitions from Arrow. */
struct ArrowSchema;
struct ArrowArray;
struct ArrowArrayStream;

/*
 * As rdb_write_arrow, but gives record batches. To keep one, `take` moves it: it copies the structure and sets batch->release to NULL.
 * *schema is filled before the first batch, and is yours to release after RDB_DONE. Both may outlive the engine.
 */
RDB_API int rdb_export_arrow(rdb_stmt *stmt, struct ArrowSchema *schema, int (*take)(void *arg, struct ArrowArray *batch), void *arg);
/*
 * As rdb_add_row for each row of a stream of record batches and then rdb_step, but holds one batch at a time. The columns are the
 * parameters, in their order. Each value is read as its text would be by rdb_bind_text. Structs, maps and unions fail with 0A000,
 * times finer than a microsecond with 22008. The stream stays yours, and must not use the connection.
 */
RDB_API int rdb_insert_arrow(rdb_stmt *stmt, struct ArrowArrayStream *stream);

/* ---- for drivers of other languages ---- */

/*
 * As rdb_exec, but returns the last statement of the text, to be stepped through once and freed by rdb_free. Until its first step nothing
 * else can run on the connection, and after its last one it has no columns. If it could change anything, an early end fails its transaction.
 */
RDB_API rdb_stmt *rdb_query(rdb_conn *conn, const char *sql, size_t length);
/*
 * For a cache of statements. 1: rdb_prepare would give the same statement now. 0: perhaps not, since a definition or a setting has
 * changed, or it has a literal such as 'today'. It waits for the locks that rdb_prepare would wait for, and can fail likewise.
 */
RDB_API int rdb_is_current(rdb_stmt *stmt);
/* 1: it takes rdb_add_row, and no trigger, subquery or the like could tell that from a run for each row. Otherwise 0. */
RDB_API int rdb_may_add_rows(const rdb_stmt *stmt);
/* 1: its other rows may be read late or never, since computing them changes nothing and no timeout is running. Otherwise 0. */
RDB_API int rdb_may_pause(const rdb_stmt *stmt);
/* Runs the statement that has rows left, if any, to its end, and keeps them for it, as before another statement. RDB_OK. */
RDB_API int rdb_set_aside(rdb_conn *conn);
/*
 * Sets the function, or NULL, that the library may call on this thread in the middle of a long call, as an interpreter needs for its
 * signal handlers. It may use other connections. On the one that is running it may only call rdb_interrupt.
 * `waits_for_lock`: the call waits for the lock of a table or another object, which a statement with rows left can hold.
 */
RDB_API void rdb_on_poll(void (*poll)(int waits_for_lock));
/* From any thread: the statement that runs now calls the `poll` of its thread soon, wherever it computes or waits, and goes on. */
RDB_API void rdb_request_poll(rdb_conn *conn);

/* ---- LISTEN and NOTIFY ---- */

/* Plain data: copy it at will. */
typedef struct rdb_notification {
    int32_t pid; /* pg_backend_pid() of the connection that sent it */
    char channel[64];
    char payload[8000];
} rdb_notification;

/*
 * Takes the oldest notification of the channels on which the connection has run LISTEN: RDB_ROW. They come in the order of their commits, which
 * are on disk by then. If there is none it waits up to `timeout_ms` (0 = not at all, negative = for ever) and says RDB_DONE; rdb_interrupt ends
 * the wait with 57014. In a transaction block it says RDB_DONE at once: notifications are kept until the block has ended.
 */
RDB_API int rdb_next_notification(rdb_conn *conn, int timeout_ms, rdb_notification *notification);

/* ---- COPY ---- */

/* After RDB_COPY_IN: the next data, cut anywhere. RDB_OK. */
RDB_API int rdb_copy_write(rdb_stmt *stmt, const void *data, size_t length);
/* That was all; then rdb_step says RDB_DONE. With `failure` the COPY ends with an error of this text instead (57014). RDB_OK. */
RDB_API int rdb_copy_end(rdb_stmt *stmt, const char *failure);
/* After RDB_COPY_OUT: the next row with its line end, valid until the next call. RDB_ROW, or RDB_DONE; then rdb_step says RDB_DONE too. */
RDB_API int rdb_copy_read(rdb_stmt *stmt, const char **data, size_t *length);

#ifdef __cplusplus
}
#endif

#endif
