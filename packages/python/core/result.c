/*
 * result.c: the rows of a statement as tuples.
 *
 * A short result is read at once. A longer one keeps its statement, and reads on when rows are fetched.
 */
#include "core.h"

enum { READ_AHEAD_ROWS = 10000, SPOOLED_ROWS = 1000 };

typedef struct Result {
    PyObject head;
    Session *session;
    PyObject *connection; /* It would close if a loop over the rows were its last user. NULL before a fetch */
    PyObject *columns;
    PyObject *rows; /* a list, of which the first `given` have been fetched */
    Py_ssize_t given;
    PyObject *spool;  /* a Spool with the rows that follow those, or NULL */
    PyObject *tag;    /* NULL: the statement has not come to its end */
    PyObject *handle; /* in session->paused. NULL without a tag: it has failed */
} Result;

/* ---- values ---- */

static PyObject *load(PyObject *loader, PyObject *text)
{
    PyObject *value = PyObject_CallFunctionObjArgs(loader, text, NULL);
    Py_DECREF(text);
    if (value == NULL && (PyErr_ExceptionMatches(PyExc_ValueError) || PyErr_ExceptionMatches(PyExc_OverflowError))) {
        Raised cause = raised_take();
        PyErr_NormalizeException(&cause.type, &cause.value, &cause.traceback);
        PyErr_Format(hooks.DataError, "a value has no counterpart in Python, so cast its column to text: %S",
                     cause.value);
        Py_XDECREF(cause.type);
        Py_XDECREF(cause.value);
        Py_XDECREF(cause.traceback);
    }
    return value;
}

static PyObject *value_by_text(const Result *r, rdb_stmt *stmt, int column, uint32_t row)
{
    size_t length = 0;
    const char *bytes = rdb_chunk_text(stmt, column, row, &length);
    if (bytes == NULL) {
        raise_report(rdb_last_error(r->session->conn));
        return NULL;
    }
    PyObject *loader = PyDict_GetItem(r->session->loaders, PyTuple_GetItem(r->columns, 2 * column + 1));
    PyObject *text = PyUnicode_FromStringAndSize(bytes, (Py_ssize_t)length);
    return text != NULL && loader != NULL ? load(loader, text) : text;
}

static PyObject *value_at(const Result *r, rdb_stmt *stmt, const rdb_chunk *chunk, int column, uint32_t row)
{
    const rdb_vector *v = &chunk->columns[column];
    const rdb_string *strings = v->values;
    const uint32_t at = rdb_at(chunk, column, row);
    if (rdb_is_null_at(v, at)) {
        return Py_NewRef(Py_None);
    }
    switch (v->type) {
    case OID_BOOL: return PyBool_FromLong(((const uint8_t *)v->values)[at]);
    case OID_INT2: return PyLong_FromLong(((const int16_t *)v->values)[at]);
    case OID_INT4: return PyLong_FromLong(((const int32_t *)v->values)[at]);
    case OID_INT8: return PyLong_FromLongLong(((const int64_t *)v->values)[at]);
    case OID_FLOAT8: return PyFloat_FromDouble(((const double *)v->values)[at]);
    case OID_BYTEA: return PyBytes_FromStringAndSize(rdb_string_bytes(&strings[at]), strings[at].length);
    case OID_TEXT:
    case OID_VARCHAR: return PyUnicode_FromStringAndSize(rdb_string_bytes(&strings[at]), strings[at].length);
    default: return value_by_text(r, stmt, column, row);
    }
}

static bool add_rows(Result *r, rdb_stmt *stmt, const rdb_chunk *chunk)
{
    bool is_added = true;
    for (uint32_t i = 0; is_added && i < chunk->row_count; i++) {
        PyObject *row = PyTuple_New(chunk->column_count);
        for (int column = 0; row != NULL && column < (int)chunk->column_count; column++) {
            PyObject *value = value_at(r, stmt, chunk, column, i);
            if (value == NULL || PyTuple_SetItem(row, column, value) < 0) {
                Py_CLEAR(row);
            }
        }
        is_added = row != NULL && PyList_Append(r->rows, row) == 0;
        Py_XDECREF(row);
    }
    return is_added;
}

/* ---- reading ---- */

bool answer_is_done(int answer)
{
    return answer == RDB_DONE ||
           (answer != RDB_ERROR && fail(hooks.NotSupportedError, "COPY with STDIN or STDOUT needs Connection.copy()"));
}

/* A statement that could change something fails, so that no part of it is committed. */
static void cancel_rest(Session *s, rdb_stmt *stmt)
{
    rdb_chunk chunk;
    PyThreadState *thread = PyEval_SaveThread();
    if (!rdb_may_pause(stmt)) {
        rdb_interrupt(s->conn);
        (void)rdb_next_chunk(stmt, &chunk);
    }
    PyEval_RestoreThread(thread);
}

/* A value that Python cannot hold does not fail a transaction block: its statement runs to the end. */
static void give_up(Session *s, rdb_stmt *stmt)
{
    if (!PyErr_ExceptionMatches(hooks.DataError) || rdb_transaction_state(s->conn) != 'T' || rdb_may_pause(stmt)) {
        cancel_rest(s, stmt);
        return;
    }
    const Raised first = raised_take();
    (void)IN_ENGINE(s, rdb_set_aside(s->conn));
    const Raised second = raised_take();
    raised_restore(first);
    raised_restore(second);
}

static Py_ssize_t rows_ready(const Result *r)
{
    return PyList_Size(r->rows) - r->given;
}

static bool read_rows(Result *r, rdb_stmt *stmt, Py_ssize_t wanted)
{
    Session *s = r->session;
    while (rows_ready(r) < wanted) {
        rdb_chunk chunk;
        const int answer = IN_ENGINE(s, rdb_next_chunk(stmt, &chunk));
        if (answer != RDB_ROW && answer != RDB_ERROR) {
            r->tag = answer_is_done(answer) ? PyUnicode_FromString(rdb_tag(stmt)) : NULL;
            return r->tag != NULL;
        }
        if (answer == RDB_ERROR || !add_rows(r, stmt, &chunk) || PyErr_CheckSignals() < 0) {
            give_up(s, stmt);
            return false;
        }
    }
    return true;
}

static bool pause_statement(Result *r, Statement *st)
{
    Session *s = r->session;
    if (!rdb_has_behavior(s->conn, "streamed_results")) {
        return read_rows(r, st->stmt, PY_SSIZE_T_MAX);
    }
    if (!rdb_may_pause(st->stmt) && IN_ENGINE(s, rdb_set_aside(s->conn)) == RDB_ERROR) {
        return false;
    }
    r->handle = PyLong_FromVoidPtr(st->stmt);
    if (r->handle == NULL || PySet_Add(s->paused, r->handle) < 0) {
        return false;
    }
    st->stmt = NULL;
    s->streams_alone = rdb_transaction_state(s->conn) == 'I';
    return true;
}

PyObject *result_new(Session *s, Statement *st, PyObject *Py_UNUSED(arg))
{
    Result *r = (Result *)PyType_GenericAlloc(result_type, 0);
    if (r == NULL) {
        return NULL;
    }
    r->session = (Session *)Py_NewRef(&s->head);
    r->columns = statement_columns(st->stmt);
    r->rows = r->columns != NULL ? PyList_New(0) : NULL;
    if (r->rows != NULL && read_rows(r, st->stmt, READ_AHEAD_ROWS + 1) && (r->tag != NULL || pause_statement(r, st))) {
        return &r->head;
    }
    Py_DECREF(&r->head);
    return NULL;
}

/* The garbage collector calls it at any time, so it does not wait: the end of the turn frees the statement. */
static void abandon(Result *r)
{
    const Raised before = raised_take();
    if (PySet_Add(r->session->abandoned, r->handle) < 0) {
        PyErr_Clear(); /* then close() does */
    }
    Py_CLEAR(r->handle);
    if (session_try_enter(r->session)) {
        session_leave(r->session);
    }
    raised_restore(before);
}

static bool read_on(Result *r, Py_ssize_t wanted)
{
    if (r->handle == NULL) {
        return r->tag != NULL || fail(hooks.OperationalError, "the statement has failed before its last row");
    }
    if (PyList_SetSlice(r->rows, 0, r->given, NULL) < 0) {
        return false;
    }
    r->given = 0;
    const bool is_read = read_rows(r, PyLong_AsVoidPtr(r->handle), wanted);
    if (!is_read || r->tag != NULL) {
        abandon(r);
    }
    return is_read;
}

/* Afterwards so many rows are ready, or all that are left. */
static bool make_ready(Result *r, Py_ssize_t wanted)
{
    if (r->tag != NULL || rows_ready(r) >= wanted) {
        return true;
    }
    if (!session_enter(r->session, NULL)) {
        return false;
    }
    const bool is_ready = read_on(r, wanted);
    session_leave(r->session);
    return is_ready;
}

/* ---- rows that outlive the connection ---- */

/* The rows before a failure are kept too. */
static bool spool_batch(Result *part, PyObject *spool)
{
    part->rows = PyList_New(0);
    if (part->rows == NULL) {
        return false;
    }
    const bool is_read = read_rows(part, PyLong_AsVoidPtr(part->handle), SPOOLED_ROWS);
    const Raised failure = raised_take();
    PyObject *none = PyObject_CallMethod(spool, "put", "N", part->rows);
    Py_XDECREF(none);
    raised_restore(failure);
    return is_read && none != NULL;
}

/* Another thread may be fetching, so `r` changes only at the end. */
static PyObject *spool_rest(Result *r, PyObject *spool)
{
    if (r->handle == NULL) {
        return Py_NewRef(Py_None);
    }
    if (!session_enter(r->session, NULL)) {
        return NULL;
    }
    bool is_well = true;
    if (r->handle != NULL) {
        Result part = {.session = r->session, .columns = r->columns, .handle = r->handle};
        while (is_well && part.tag == NULL) {
            is_well = spool_batch(&part, spool);
        }
        r->spool = Py_NewRef(spool);
        r->tag = is_well ? Py_NewRef(part.tag) : NULL;
        Py_XDECREF(part.tag);
        abandon(r);
    }
    session_leave(r->session);
    return is_well ? Py_NewRef(Py_None) : NULL;
}

static bool unspool(Result *r)
{
    if (r->spool == NULL || rows_ready(r) > 0) {
        return true;
    }
    PyObject *rows = PyObject_CallMethod(r->spool, "take", NULL);
    if (rows != NULL) {
        PyObject *fetched = r->rows;
        r->rows = rows;
        r->given = 0;
        Py_DECREF(fetched);
    }
    return rows != NULL;
}

/* ---- methods ---- */

/* The spool may appear while make_ready waits for its turn. */
static PyObject *next_row(Result *r)
{
    const bool is_ready = unspool(r) && make_ready(r, 1) && unspool(r);
    return is_ready && rows_ready(r) > 0 ? Py_NewRef(PyList_GetItem(r->rows, r->given++)) : NULL;
}

static PyObject *tag(Result *r, PyObject *reads_on)
{
    if (r->tag == NULL && reads_on == Py_True && !make_ready(r, PY_SSIZE_T_MAX)) {
        return NULL;
    }
    return r->tag != NULL ? Py_NewRef(r->tag) : PyUnicode_FromString("");
}

/* A statement that is set aside has its tag before its last row is read. This does not wait for another thread's turn. */
static PyObject *known_tag(Result *r, PyObject *Py_UNUSED(args))
{
    Session *s = r->session;
    if (r->handle == NULL || !session_try_enter(s)) {
        return tag(r, Py_False);
    }
    PyObject *text = PyUnicode_FromString(s->conn != NULL ? rdb_tag(PyLong_AsVoidPtr(r->handle)) : "");
    session_leave(s);
    return text;
}

static PyObject *columns(Result *r, PyObject *Py_UNUSED(args))
{
    return Py_NewRef(r->columns);
}

static PyObject *keep_alive(Result *r, PyObject *connection)
{
    r->connection = r->connection != NULL ? r->connection : Py_NewRef(connection);
    return Py_NewRef(&r->head);
}

/* A program may keep a cursor in an attribute of its connection. */
static int traverse(Result *r, visitproc visit, void *arg)
{
    Py_VISIT(r->connection);
    return 0;
}

static void dealloc(Result *r)
{
    PyObject_GC_UnTrack(r);
    if (r->handle != NULL) {
        abandon(r);
    }
    Py_XDECREF(r->columns);
    Py_XDECREF(r->rows);
    Py_XDECREF(r->spool);
    Py_XDECREF(r->tag);
    Py_XDECREF(r->connection);
    Py_DECREF(&r->session->head);
    object_free(r);
}

static PyMethodDef methods[] = {
    {"tag", (PyCFunction)tag, METH_O, "(whether to read all rows for it) -> the command tag, or ''"},
    {"known_tag", (PyCFunction)known_tag, METH_NOARGS, "() -> the command tag if the statement has ended, or ''"},
    {"columns", (PyCFunction)columns, METH_NOARGS, "() -> (name, OID, name, OID, ...)"},
    {"spool_rest", (PyCFunction)spool_rest, METH_O, "(Spool): reads the statement to its end"},
    {"keep_alive", (PyCFunction)keep_alive, METH_O, "(connection) -> itself"},
    {0},
};
static PyType_Slot slots[] = {{Py_tp_dealloc, dealloc},        {Py_tp_traverse, traverse}, {Py_tp_methods, methods},
                              {Py_tp_iter, PyObject_SelfIter}, {Py_tp_iternext, next_row}, {0}};
PyType_Spec result_spec = {
    .name = "rustdb_core.Result", .basicsize = sizeof(Result), .flags = Py_TPFLAGS_HAVE_GC, .slots = slots};
