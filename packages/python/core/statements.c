/*
 * statements.c: statements, and a session's cache of them.
 *
 * A statement is prepared for one text and one combination of kinds. It is out of the cache while it is in use. A text
 * without parameters needs no entry: the engine keeps its plan, also when its literals change.
 */
#include "core.h"

enum { CACHE_ENTRIES_MAX = 128, CACHED_CHARACTERS_MAX = 16 * 1024 };

void statement_free(rdb_stmt *stmt)
{
    if (stmt != NULL) {
        PyThreadState *thread = PyEval_SaveThread();
        rdb_free(stmt);
        PyEval_RestoreThread(thread);
    }
}

static int make(rdb_conn *conn, const char *text, bool is_query, rdb_stmt **out)
{
    *out = is_query ? rdb_query(conn, text, strlen(text)) : rdb_prepare(conn, text);
    return *out != NULL ? RDB_OK : RDB_ERROR;
}

static rdb_stmt *statement_of(Session *s, PyObject *sql, bool is_query)
{
    const char *text = sql_text(sql);
    rdb_stmt *stmt = NULL;
    if (text != NULL && session_begin(s) && IN_ENGINE(s, make(s->conn, text, is_query, &stmt)) == RDB_OK) {
        return stmt;
    }
    statement_free(stmt);
    return NULL;
}

rdb_stmt *statement_prepare(Session *s, PyObject *sql)
{
    return statement_of(s, sql, false);
}

PyObject *statement_columns(const rdb_stmt *stmt)
{
    const int n = 2 * rdb_column_count(stmt);
    PyObject *columns = PyTuple_New(n);
    for (int i = 0; columns != NULL && i < n; i++) {
        PyObject *item = i % 2 == 0 ? PyUnicode_FromString(rdb_column_name(stmt, i / 2))
                                    : PyLong_FromUnsignedLong(rdb_column_type(stmt, i / 2));
        if (item == NULL || PyTuple_SetItem(columns, i, item) < 0) {
            Py_CLEAR(columns);
        }
    }
    return columns;
}

/* ---- trying a text ---- */

/* An error of names or types leaves *out NULL, and the transaction as it was. */
static int try_prepare(rdb_conn *conn, const char *text, rdb_stmt **out)
{
    const bool is_in_block = rdb_transaction_state(conn) != 'I';
    if (is_in_block && rdb_exec(conn, "SAVEPOINT rustdb_try") != RDB_OK) {
        return RDB_ERROR;
    }
    *out = rdb_prepare(conn, text);
    if (*out == NULL && strncmp(rdb_last_error(conn)->sqlstate, "42", 2) != 0) {
        return RDB_ERROR;
    }
    return is_in_block
               ? rdb_exec(conn, *out != NULL ? "RELEASE rustdb_try" : "ROLLBACK TO rustdb_try; RELEASE rustdb_try")
               : RDB_OK;
}

/* For the Python code that makes the text of a statement, which runs in the turn. */
PyObject *session_parameter_types(Session *s, PyObject *sql)
{
    if (s->owner != PyThread_get_thread_ident() || s->is_in_engine) {
        return PyErr_Format(hooks.InterfaceError, "no statement is being prepared");
    }
    const char *text = sql_text(sql);
    rdb_stmt *stmt = NULL;
    PyObject *types = NULL;
    if (text != NULL && IN_ENGINE(s, try_prepare(s->conn, text, &stmt)) == RDB_OK) {
        types = stmt != NULL ? PyTuple_New(rdb_parameter_count(stmt)) : Py_NewRef(Py_None);
    }
    for (int i = 0; types != NULL && i < rdb_parameter_count(stmt); i++) {
        PyObject *type = PyLong_FromUnsignedLong(rdb_parameter_type(stmt, i + 1));
        if (type == NULL || PyTuple_SetItem(types, i, type) < 0) {
            Py_CLEAR(types);
        }
    }
    statement_free(stmt);
    return types;
}

/* ---- the cache ---- */

static rdb_stmt *take_cached(Session *s, PyObject *key)
{
    PyObject *handle = PyDict_GetItem(s->cache, key);
    rdb_stmt *stmt = handle != NULL ? PyLong_AsVoidPtr(handle) : NULL;
    return stmt != NULL && PyDict_DelItem(s->cache, key) == 0 ? stmt : NULL;
}

static bool find_or_prepare(Session *s, const Request *r, Statement *st)
{
    st->stmt = take_cached(s, st->key);
    const int is_current = st->stmt != NULL ? IN_ENGINE(s, rdb_is_current(st->stmt)) : 0;
    if (is_current != 0) {
        return is_current == 1;
    }
    statement_free(st->stmt);
    PyObject *sql = PyObject_CallFunctionObjArgs(hooks.typed_text, s, r->text, r->kinds, NULL);
    st->stmt = sql != NULL ? statement_prepare(s, sql) : NULL;
    Py_XDECREF(sql);
    return st->stmt != NULL;
}

bool statement_open(Session *s, Request *r, Statement *out)
{
    *out = (Statement){0};
    if (r->n == 0) {
        out->stmt = statement_of(s, r->text, true);
        return out->stmt != NULL;
    }
    out->key = PyTuple_Pack(2, r->text, r->kinds);
    return out->key != NULL && session_begin(s) && find_or_prepare(s, r, out) && request_bind(s, r, out->stmt);
}

static bool keep(Session *s, const Statement *st)
{
    PyObject *oldest;
    if (PyDict_Size(s->cache) >= CACHE_ENTRIES_MAX && PyDict_Next(s->cache, &(Py_ssize_t){0}, &oldest, NULL)) {
        Py_INCREF(oldest);
        statement_free(take_cached(s, oldest));
        Py_DECREF(oldest);
    }
    for (int i = rdb_parameter_count(st->stmt); i > 0; i--) {
        rdb_bind_null(st->stmt, i); /* A large value would stay in memory. */
    }
    PyObject *handle = PyLong_FromVoidPtr(st->stmt);
    const bool is_kept = handle != NULL && PyDict_SetItem(s->cache, st->key, handle) == 0;
    Py_XDECREF(handle);
    PyErr_Clear();
    return is_kept;
}

/* Without an exception the statement has run to its end. */
void statement_close(Session *s, Statement *st)
{
    const bool may_keep = st->stmt != NULL && st->key != NULL && !PyErr_Occurred() &&
                          PyUnicode_GetLength(PyTuple_GetItem(st->key, 0)) <= CACHED_CHARACTERS_MAX;
    if (!may_keep || !keep(s, st)) {
        statement_free(st->stmt);
    }
    Py_XDECREF(st->key);
    *st = (Statement){0};
}

PyObject *statement_use(Session *s, PyObject *sql, PyObject *parameters, StatementUse *use, PyObject *arg)
{
    Request request;
    PyObject *result = NULL;
    if (request_read(sql, parameters, &request) && session_enter(s, NULL)) {
        Statement st;
        result = statement_open(s, &request, &st) ? use(s, &st, arg) : NULL;
        statement_close(s, &st);
        session_leave(s);
    }
    request_done(&request);
    return result;
}
