/*
 * session.c: a connection of the library, and whose turn it is to use it.
 */
#include "core.h"

enum { WAIT_STEP_US = 50 * 1000 };

/* ---- turns ---- */

bool session_is_open(const Session *s)
{
    if (s->is_inherited) {
        return fail(hooks.InterfaceError, "the connection was opened before fork(), and belongs to the parent");
    }
    return !s->is_closed || fail(hooks.InterfaceError, "the connection is closed");
}

static void begin_turn(Session *s)
{
    s->owner = PyThread_get_thread_ident();
    s->outer = calling;
    calling = NULL;
}

static bool take_turn(Session *s)
{
    return s->holder == PyThread_get_thread_ident() ? s->owner == 0 : PyThread_acquire_lock(s->turn, NOWAIT_LOCK);
}

bool session_try_enter(Session *s)
{
    if (s->is_inherited || !take_turn(s)) {
        return false;
    }
    begin_turn(s);
    return true;
}

bool session_await_turn(Session *s, bool heeds_signals)
{
    for (bool has_turn = take_turn(s); !has_turn;) {
        if (heeds_signals && PyErr_CheckSignals() < 0) {
            return false;
        }
        PyThreadState *thread = PyEval_SaveThread();
        has_turn = PyThread_acquire_lock_timed(s->turn, WAIT_STEP_US, 1) == PY_LOCK_ACQUIRED;
        PyEval_RestoreThread(thread);
    }
    begin_turn(s);
    return true;
}

static void free_abandoned(Session *s)
{
    while (PySet_Size(s->abandoned) > 0) {
        PyObject *handle = PySet_Pop(s->abandoned);
        if (PySet_Discard(s->paused, handle) == 1) {
            statement_free(PyLong_AsVoidPtr(handle));
        }
        Py_DECREF(handle);
    }
}

bool session_enter(Session *s, const struct Many *many)
{
    if (!session_is_open(s)) {
        return false;
    }
    if (s->owner == PyThread_get_thread_ident()) {
        return fail(hooks.ProgrammingError, "the connection is in the middle of another call of this thread");
    }
    if (!session_await_turn(s, true)) {
        return false;
    }
    free_abandoned(s);
    if (session_is_open(s) && (s->many == many || many_flush(s))) {
        return true;
    }
    session_leave(s);
    return false;
}

/* Each statement would keep the engine open. */
static void disconnect(Session *s)
{
    PyObject *handle;
    many_flush(s);
    for (Py_ssize_t at = 0; PyDict_Next(s->cache, &at, NULL, &handle);) {
        statement_free(PyLong_AsVoidPtr(handle));
    }
    PyDict_Clear(s->cache);
    while (PySet_Size(s->paused) > 0) {
        handle = PySet_Pop(s->paused);
        statement_free(PyLong_AsVoidPtr(handle));
        Py_DECREF(handle);
    }
    signals_forget(s);
    rdb_conn *conn = s->conn;
    s->conn = NULL;
    PyThreadState *thread = PyEval_SaveThread();
    rdb_disconnect(conn);
    PyEval_RestoreThread(thread);
}

void session_leave(Session *s)
{
    free_abandoned(s);
    if (s->is_closed && s->conn != NULL && !s->is_inherited) {
        disconnect(s);
    }
    calling = s->outer;
    s->owner = 0;
    if (s->holder == 0) {
        PyThread_release_lock(s->turn);
    }
}

int session_check(Session *s, int answer)
{
    if (answer == RDB_ERROR) {
        raise_report(rdb_last_error(s->conn));
    }
    return answer;
}

bool session_begin(Session *s)
{
    return s->autocommit || rdb_transaction_state(s->conn) != 'I' || IN_ENGINE(s, rdb_exec(s->conn, "BEGIN")) == RDB_OK;
}

/* ---- life ---- */

/* It runs no Python code, in which a signal's exception could be raised and lost. */
static void keep_notice(void *notices, const char *severity, const rdb_error *n)
{
    const PyGILState_STATE gil = PyGILState_Ensure();
    const Raised before = raised_take();
    PyObject *text = PyUnicode_FromFormat("%s:  %s%s%s%s%s", severity, n->message, n->detail[0] ? "\nDETAIL:  " : "",
                                          n->detail, n->hint[0] ? "\nHINT:  " : "", n->hint);
    Py_XDECREF(PyObject_CallMethod(notices, "append", "N", text));
    PyErr_Clear();
    raised_restore(before);
    PyGILState_Release(gil);
}

PyObject *session_new(rdb_conn *conn, PyObject *notices)
{
    Session *s = (Session *)PyType_GenericAlloc(session_type, 0);
    if (s != NULL) {
        s->notices = Py_NewRef(notices);
        s->loaders = PyDict_Copy(hooks.LOADERS);
        s->turn = PyThread_allocate_lock();
        s->cache = PyDict_New();
        s->paused = PySet_New(NULL);
        s->abandoned = PySet_New(NULL);
    }
    if (s == NULL || s->loaders == NULL || s->turn == NULL || s->cache == NULL || s->paused == NULL ||
        s->abandoned == NULL) {
        rdb_disconnect(conn);
        Py_XDECREF((PyObject *)s);
        return PyErr_NoMemory();
    }
    s->conn = conn;
    rdb_on_notice(conn, keep_notice, notices);
    signals_watch(s);
    return &s->head;
}

static void dealloc(Session *s)
{
    s->is_closed = true;
    if (s->conn != NULL && session_try_enter(s)) {
        session_leave(s);
    }
    if (s->turn != NULL) {
        PyThread_free_lock(s->turn);
    }
    Py_XDECREF(s->notices);
    Py_XDECREF(s->loaders);
    Py_XDECREF(s->cache);
    Py_XDECREF(s->paused);
    Py_XDECREF(s->abandoned);
    object_free(s);
}

/* ---- methods ---- */

static void interrupt(Session *s)
{
    if (s->conn != NULL && s->owner != 0 && !s->is_inherited) {
        rdb_interrupt(s->conn);
    }
}

static PyObject *cancel(Session *s, PyObject *Py_UNUSED(args))
{
    s->cancels++;
    interrupt(s);
    return Py_NewRef(Py_None);
}

static PyObject *close_session(Session *s, PyObject *Py_UNUSED(args))
{
    s->is_closed = true;
    interrupt(s);
    if (!s->is_inherited && s->owner != PyThread_get_thread_ident()) {
        if (!session_await_turn(s, true)) {
            return NULL;
        }
        session_leave(s);
    }
    return Py_NewRef(Py_None);
}

static PyObject *check_open(Session *s, PyObject *Py_UNUSED(args))
{
    return session_is_open(s) ? Py_NewRef(Py_None) : NULL;
}

static PyObject *is_closed(Session *s, PyObject *Py_UNUSED(args))
{
    return PyBool_FromLong(s->is_closed || s->is_inherited);
}

static PyObject *set_autocommit(Session *s, PyObject *value)
{
    s->autocommit = value == Py_True;
    return Py_NewRef(Py_None);
}

static PyObject *has_autocommit(Session *s, PyObject *Py_UNUSED(args))
{
    return PyBool_FromLong(s->autocommit);
}

static PyObject *loaders(Session *s, PyObject *Py_UNUSED(args))
{
    return Py_NewRef(s->loaders);
}

static PyObject *state(Session *s, PyObject *Py_UNUSED(args))
{
    if (!session_enter(s, NULL)) {
        return NULL;
    }
    const char letter = rdb_transaction_state(s->conn);
    session_leave(s);
    return PyUnicode_FromStringAndSize(&letter, 1);
}

static PyObject *has_behavior(Session *s, PyObject *args)
{
    const char *name = NULL;
    if (!PyArg_ParseTuple(args, "s", &name) || !session_enter(s, NULL)) {
        return NULL;
    }
    const int has = rdb_has_behavior(s->conn, name);
    session_leave(s);
    return PyBool_FromLong(has);
}

/* A result that fails in its remaining rows must not prevent it. That result's next fetch raises. */
static int roll_back(rdb_conn *conn)
{
    (void)rdb_set_aside(conn);
    return rdb_exec(conn, "ROLLBACK");
}

static PyObject *end(Session *s, PyObject *commits)
{
    if (!session_enter(s, NULL)) {
        return NULL;
    }
    const char letter = rdb_transaction_state(s->conn);
    const int answer = letter == 'I' ? RDB_OK
                                     : IN_ENGINE(s, commits == Py_True && letter == 'T' ? rdb_exec(s->conn, "COMMIT")
                                                                                        : roll_back(s->conn));
    session_leave(s);
    return answer == RDB_OK ? PyUnicode_FromStringAndSize(&letter, 1) : NULL;
}

static PyObject *next_notification(Session *s, PyObject *args)
{
    int timeout_ms;
    rdb_notification n;
    if (!PyArg_ParseTuple(args, "i", &timeout_ms) || !session_enter(s, NULL)) {
        return NULL;
    }
    const int answer = IN_ENGINE(s, rdb_next_notification(s->conn, timeout_ms, &n));
    session_leave(s);
    return answer == RDB_ROW    ? Py_BuildValue("ssi", n.channel, n.payload, n.pid)
           : answer == RDB_DONE ? Py_NewRef(Py_None)
                                : NULL;
}

/* Other threads wait until the function has returned, so a savepoint that it sets covers only its own statements. */
static PyObject *call_alone(Session *s, PyObject *function)
{
    if (!session_enter(s, NULL)) {
        return NULL;
    }
    const unsigned long outer_holder = s->holder;
    s->holder = s->owner;
    session_leave(s);
    PyObject *result = PyObject_CallNoArgs(function);
    begin_turn(s);
    s->holder = outer_holder;
    session_leave(s);
    return result;
}

static PyObject *run(Session *s, PyObject *args, StatementUse *use)
{
    PyObject *sql, *parameters, *arg = Py_None;
    return PyArg_UnpackTuple(args, "run", 2, 3, &sql, &parameters, &arg) ? statement_use(s, sql, parameters, use, arg)
                                                                         : NULL;
}

static PyObject *execute(Session *s, PyObject *args)
{
    return run(s, args, result_new);
}

static PyObject *copy(Session *s, PyObject *args)
{
    return run(s, args, transfer_copy);
}

static PyObject *write_ipc(Session *s, PyObject *args)
{
    return run(s, args, transfer_ipc);
}

static PyObject *frame(Session *s, PyObject *args)
{
    return run(s, args, frame_new);
}

static PyMethodDef methods[] = {
    {"execute", (PyCFunction)execute, METH_VARARGS, "(sql, parameters) -> Result"},
    {"execute_many", (PyCFunction)session_execute_many, METH_VARARGS, "(sql, sets of parameters) -> count, or -1"},
    {"copy", (PyCFunction)copy, METH_VARARGS, "(sql, parameters, file) -> count"},
    {"write_ipc", (PyCFunction)write_ipc, METH_VARARGS, "(sql, parameters, file)"},
    {"frame", (PyCFunction)frame, METH_VARARGS, "(sql, parameters) -> (Frame, columns)"},
    {"load", (PyCFunction)session_load, METH_VARARGS, "(function that gives an INSERT, stream) -> count"},
    {"call_alone", (PyCFunction)call_alone, METH_O, "(function) -> its result"},
    {"parameter_types", (PyCFunction)session_parameter_types, METH_O, "(sql) -> OIDs, or None if it is not valid"},
    {"loaders", (PyCFunction)loaders, METH_NOARGS, "() -> a dict, which may be changed before the first statement"},
    {"state", (PyCFunction)state, METH_NOARGS, "() -> 'I', 'T' or 'E'"},
    {"has_behavior", (PyCFunction)has_behavior, METH_VARARGS, "(name) -> bool, by compatibility_level"},
    {"end", (PyCFunction)end, METH_O, "(commits) -> the state before"},
    {"set_autocommit", (PyCFunction)set_autocommit, METH_O, "(bool)"},
    {"has_autocommit", (PyCFunction)has_autocommit, METH_NOARGS, NULL},
    {"next_notification", (PyCFunction)next_notification, METH_VARARGS, "(ms) -> (channel, payload, pid) or None"},
    {"cancel", (PyCFunction)cancel, METH_NOARGS, NULL},
    {"close", (PyCFunction)close_session, METH_NOARGS, NULL},
    {"check_open", (PyCFunction)check_open, METH_NOARGS, NULL},
    {"is_closed", (PyCFunction)is_closed, METH_NOARGS, NULL},
    {0},
};
static PyType_Slot slots[] = {{Py_tp_dealloc, dealloc}, {Py_tp_methods, methods}, {0}};
PyType_Spec session_spec = {.name = "rustdb_core.Session", .basicsize = sizeof(Session), .slots = slots};
