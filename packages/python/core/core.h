/*
 * core.h: the core of the Python package: rustdb.h on the stable ABI of Python 3.11. README.md has the invariants.
 *
 * A function that returns false, NULL or RDB_ERROR has set an exception. The GIL guards every field that is not atomic.
 */
#ifndef RUSTDB_PYTHON_CORE_H
#define RUSTDB_PYTHON_CORE_H

#define Py_LIMITED_API 0x030B0000
#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdlib.h>
#include <string.h>

#include "arrow/c_data.h"
#include "rustdb.h"

enum {
    OID_BOOL = 16,
    OID_BYTEA,
    OID_INT8 = 20,
    OID_INT2,
    OID_INT4 = 23,
    OID_TEXT = 25,
    OID_FLOAT8 = 701,
    OID_VARCHAR = 1043
};

/* ---- module.c ---- */

/* What the core takes from the package, by these names (native.py). */
extern struct Hooks {
    PyObject *DatabaseError, *DataError, *InterfaceError, *NotSupportedError, *OperationalError, *ProgrammingError;
    PyObject *from_report, *parse, *arrange, *typed_text, *dump, *LOADERS;
} hooks;
extern PyTypeObject *session_type, *result_type, *frame_type;

/* An exception that is put away while other code runs. */
typedef struct Raised {
    PyObject *type, *value, *traceback;
} Raised;
Raised raised_take(void);
void raised_restore(Raised raised); /* If it is empty, a newer exception stays. */

bool fail(PyObject *type, const char *message);
void raise_report(const rdb_error *report);
const char *sql_text(PyObject *sql); /* lives as long as `sql` */
void object_free(void *object);

/* ---- session.c ---- */

typedef struct Session {
    PyObject head;
    rdb_conn *conn; /* NULL: closed */
    PyThread_type_lock turn;
    unsigned long owner;  /* the thread that has the turn; 0 = none */
    unsigned long holder; /* the thread that keeps the turn between its calls, in call_alone; 0 = none */
    unsigned cancels;     /* counts the calls of cancel() */
    bool autocommit;
    bool streams_alone;     /* A result may be under way outside of a transaction block. */
    _Atomic bool is_closed; /* Whoever ends the next turn disconnects. */
    bool is_inherited;      /* by fork() */
    PyObject *notices;
    PyObject *loaders; /* as values.LOADERS */
    /* Statements, as integers: */
    PyObject *cache;     /* a dict of those that are not in use, least recently used first */
    PyObject *paused;    /* a set of those that a Result has */
    PyObject *abandoned; /* a set of paused ones whose Result is gone */
    struct Many *many;   /* the executemany that had the last turn; NULL = none */
    /* signals.c: */
    _Atomic bool is_in_engine;
    PyThreadState *thread;
    Raised raised;                   /* by a signal's handler during the call */
    struct Session *outer;           /* in whose call this turn was taken */
    struct Session *previous, *next; /* all that are open; changed with both the GIL and the ticker's mutex */
} Session;

extern PyType_Spec session_spec;
PyObject *session_new(rdb_conn *conn, PyObject *notices); /* owns `conn`, also if it fails */
bool session_is_open(const Session *s);
bool session_try_enter(Session *s); /* sets no exception */
bool session_await_turn(Session *s, bool heeds_signals);
/* Waits for the turn. `many` is the executemany that asks, or NULL: any other one is flushed first. */
bool session_enter(Session *s, const struct Many *many);
void session_leave(Session *s);
int session_check(Session *s, int answer); /* raises the connection's error for RDB_ERROR */
bool session_begin(Session *s);            /* begins a transaction if one is due */

/* ---- signals.c ---- */

extern thread_local Session *calling; /* whose call this thread is in */
void signals_init(void);
void signals_watch(Session *s);
void signals_forget(Session *s);
void engine_begin(Session *s);
int engine_end(Session *s, int answer);
/* The answer of a call of the library, which runs without the GIL. RDB_ERROR too if a signal's handler has raised. */
#define IN_ENGINE(s, call) (engine_begin(s), engine_end(s, call))

/* ---- parameters.c ---- */

/* The type to which a parameter is cast, as an index into values.KINDS, which has more. */
enum { KIND_UNTYPED, KIND_BOOL, KIND_INT4, KIND_INT8, KIND_FLOAT8, KIND_BYTEA };

typedef struct Parameter {
    enum { FORM_NULL, FORM_INTEGER, FORM_REAL, FORM_TEXT, FORM_BYTES, FORM_LIST } form;
    PyObject *owner; /* of `bytes`; of a list, the function that gives its text for a type */
    union {
        int64_t integer;
        double real;
        const char *bytes;
    };
    Py_ssize_t length;
} Parameter;

/* A statement as the program has given it. */
typedef struct Request {
    PyObject *text;  /* Template.text; plain SQL if n is 0 */
    PyObject *kinds; /* bytes */
    Parameter *values;
    Py_ssize_t n;
} Request;

/* Needs no turn. *out is for request_done also after a failure. */
bool request_read(PyObject *sql, PyObject *parameters, Request *out);
void request_done(Request *r);
bool request_bind(Session *s, Request *r, rdb_stmt *stmt);

/* ---- statements.c ---- */

typedef struct Statement {
    rdb_stmt *stmt;
    PyObject *key; /* in the cache: the request's text and kinds. NULL: it is not to be kept */
} Statement;

/* Gives a statement that is ready for its first step. *out is for statement_close also after a failure. */
bool statement_open(Session *s, Request *r, Statement *out);
void statement_close(Session *s, Statement *st); /* keeps an exception */
void statement_free(rdb_stmt *stmt);
rdb_stmt *statement_prepare(Session *s, PyObject *sql);
PyObject *statement_columns(const rdb_stmt *stmt); /* a tuple of names and OIDs, in turn */
PyObject *session_parameter_types(Session *s, PyObject *sql);
/* Calls `use` in a turn, with the open statement. */
typedef PyObject *StatementUse(Session *s, Statement *st, PyObject *arg);
PyObject *statement_use(Session *s, PyObject *sql, PyObject *parameters, StatementUse *use, PyObject *arg);

/* ---- result.c ---- */

extern PyType_Spec result_spec;
StatementUse result_new;
bool answer_is_done(int answer); /* of a statement that must be no COPY with the host */

/* ---- many.c ---- */

PyObject *session_execute_many(Session *s, PyObject *args);
bool many_flush(Session *s); /* runs the rows that s->many has added, unless the session is closed, and clears it */

/* ---- transfer.c ---- */

StatementUse transfer_copy, transfer_ipc;
PyObject *session_load(Session *s, PyObject *args);
PyObject *stream_schema(PyObject *module, PyObject *capsule);

/* ---- frame.c, frame_types.c ---- */

#define STREAM_CAPSULE "arrow_array_stream"

/* A whole result. It needs neither the GIL nor the engine. */
typedef struct Batches {
    ArrowSchema schema;
    ArrowArray *v;
    size_t n, capacity, given;
} Batches;

extern PyType_Spec frame_spec;
StatementUse frame_new;

/* These change the type of a column, or of its lists' elements. They set no exception. */
typedef enum Change {
    CHANGE_DONE,
    CHANGE_LOSES_DIGITS,
    CHANGE_HAS_MONTHS,
    CHANGE_OUT_OF_RANGE,
    CHANGE_NO_MEMORY
} Change;
Change column_to_numbers(Batches *b, int64_t column, int digits_max);
Change column_to_floats(Batches *b, int64_t column, int digits_max);   /* or to numbers, if a float would change one */
Change column_to_durations(Batches *b, int64_t column, int is_needed); /* otherwise only if they fit */

#endif
