/*
 * many.c: executemany. The rows of a plain INSERT are collected and run as one statement, where nobody can tell.
 *
 * Each row has a turn of its own, since the iterator may use the connection or wait for a thread that does. Whoever
 * else takes a turn runs the collected rows first.
 */
#include "core.h"

enum { BATCH_ROWS_MAX = 2048, BATCH_BYTES_MAX = 1 << 20 };

typedef struct Many {
    PyObject *sql;
    Statement st;     /* open while it is Session.many */
    bool may_repeat;  /* Outside of a block each row commits alone, so a batch that fails has to be repeated by rows. */
    bool is_alone;    /* outside of a block */
    bool collects;    /* rows are added to `st` */
    bool must_repeat; /* a batch has failed, and none of its rows is stored */
    unsigned long thread;
    Py_ssize_t added, added_bytes;
    Py_ssize_t begun, done; /* sets of parameters. Those between are added, or have failed */
    int64_t count;          /* -1: a statement had none */
} Many;

/* Errors of a row's values or locks. After others, the statement may have committed, or is meant to end. */
static bool is_caused_by_a_row(const rdb_error *error)
{
    static const char *const prefixes[] = {"0A", "22", "23", "40001", "40P01", "42", "54", "55P03", "P0", NULL};
    const char *const *prefix = prefixes;
    while (*prefix != NULL && strncmp(error->sqlstate, *prefix, strlen(*prefix)) != 0) {
        prefix++;
    }
    return *prefix != NULL;
}

static int run_to_end(const Session *s, rdb_stmt *stmt, bool *out_row_failed)
{
    rdb_chunk chunk;
    int answer;
    do {
        answer = rdb_next_chunk(stmt, &chunk);
    } while (answer == RDB_ROW);
    *out_row_failed = answer == RDB_ERROR && s->raised.type == NULL && is_caused_by_a_row(rdb_last_error(s->conn));
    return answer;
}

static bool run(Session *s, Many *m, Py_ssize_t sets)
{
    bool row_failed = false;
    m->added = m->added_bytes = 0;
    if (!answer_is_done(IN_ENGINE(s, run_to_end(s, m->st.stmt, &row_failed)))) {
        m->must_repeat = row_failed && m->collects && m->is_alone;
        return false;
    }
    const bool has_count = strpbrk(rdb_tag(m->st.stmt), "0123456789") != NULL;
    m->count = has_count && m->count >= 0 ? m->count + rdb_row_count(m->st.stmt) : -1;
    m->done += sets;
    return true;
}

bool many_flush(Session *s)
{
    Many *m = s->many;
    if (m == NULL) {
        return true;
    }
    const bool is_lost = m->added > 0 && (s->is_closed || rdb_transaction_state(s->conn) == 'E');
    const bool is_good = m->added == 0 || is_lost || run(s, m, m->added);
    if (is_lost) {
        rdb_reset(m->st.stmt);
        m->added = 0;
    }
    statement_close(s, &m->st);
    s->many = NULL;
    if (!is_good && m->must_repeat && m->thread != s->owner && PyErr_ExceptionMatches(hooks.DatabaseError)) {
        PyErr_Clear(); /* The thread of the executemany gets the error when it repeats the rows. */
        return true;
    }
    return is_good;
}

/* In a plain INSERT, a NULL or a small integer may have the kind that earlier rows had. */
static bool fits(const Many *m, Request *r)
{
    if (m->st.key == NULL || r->text != PyTuple_GetItem(m->st.key, 0)) {
        return false;
    }
    const char *before = PyBytes_AsString(PyTuple_GetItem(m->st.key, 1));
    char *kinds = PyBytes_AsString(r->kinds);
    for (Py_ssize_t i = 0; m->collects && i < r->n; i++) {
        if (r->values[i].form == FORM_NULL || (kinds[i] == KIND_INT4 && before[i] == KIND_INT8)) {
            kinds[i] = before[i];
        }
    }
    return memcmp(kinds, before, (size_t)r->n) == 0;
}

static bool bind(Session *s, Many *m, Request *r)
{
    if (fits(m, r)) {
        return request_bind(s, r, m->st.stmt);
    }
    if (!many_flush(s)) {
        return false;
    }
    s->many = m;
    const bool is_open = statement_open(s, r, &m->st);
    m->is_alone = rdb_transaction_state(s->conn) == 'I';
    const bool may_collect = !m->is_alone || (m->may_repeat && rdb_has_behavior(s->conn, "batched_autocommit"));
    m->collects = is_open && may_collect && rdb_may_add_rows(m->st.stmt);
    return is_open;
}

static bool is_whole(const Many *m)
{
    return m->done + m->added == m->begun || fail(hooks.OperationalError, "earlier rows of executemany have failed");
}

static bool add_or_run(Session *s, Many *m, Request *r)
{
    if (!is_whole(m) || !bind(s, m, r)) {
        return false;
    }
    m->begun++;
    if (!m->collects) { /* Only a block keeps the locks under which the statement stays current. */
        return run(s, m, 1) && (!m->is_alone || many_flush(s));
    }
    if (session_check(s, rdb_add_row(m->st.stmt)) != RDB_OK) {
        return false;
    }
    for (Py_ssize_t i = 0; i < r->n; i++) {
        m->added_bytes += r->values[i].length + (Py_ssize_t)sizeof r->values[i];
    }
    return (++m->added < BATCH_ROWS_MAX && m->added_bytes < BATCH_BYTES_MAX) || many_flush(s);
}

static bool take_set(Session *s, Many *m, PyObject *parameters)
{
    Request request;
    bool is_taken = request_read(m->sql, parameters, &request) && session_enter(s, m);
    if (is_taken) {
        is_taken = add_or_run(s, m, &request);
        if (!is_taken && m->added == 0) {
            many_flush(s); /* with the exception, so that a statement which has not ended is freed */
        }
        session_leave(s);
    }
    request_done(&request);
    return is_taken;
}

/* The rows before an exception are run too. Their own error would have come first, but hides no Ctrl-C. */
static bool finish(Session *s, Many *m)
{
    if (s->many == m && !s->is_inherited) {
        const Raised later = raised_take();
        session_await_turn(s, false);
        if (s->many == m) {
            many_flush(s);
        }
        session_leave(s);
        const Raised earlier = raised_take();
        const bool is_ours = later.type != NULL && PyErr_GivenExceptionMatches(later.type, hooks.DatabaseError);
        raised_restore(is_ours ? later : earlier);
        raised_restore(is_ours ? earlier : later);
    }
    return !PyErr_Occurred() && session_is_open(s) && is_whole(m);
}

static bool take_all(Session *s, Many *m, PyObject *sets)
{
    const unsigned cancels = s->cancels;
    PyObject *iterator = PyObject_GetIter(sets);
    for (bool goes_on = iterator != NULL; goes_on;) {
        PyObject *parameters = PyIter_Next(iterator);
        goes_on = parameters != NULL && take_set(s, m, parameters) && PyErr_CheckSignals() == 0;
        Py_XDECREF(parameters);
        if (goes_on && s->cancels != cancels) { /* It came between two statements. */
            raise_report(&(rdb_error){.sqlstate = "57014", .message = "canceling statement due to user request"});
            goes_on = false;
        }
    }
    Py_XDECREF(iterator);
    return finish(s, m);
}

PyObject *session_execute_many(Session *s, PyObject *args)
{
    Many m = {.thread = PyThread_get_thread_ident()};
    PyObject *sets;
    if (!PyArg_ParseTuple(args, "UO", &m.sql, &sets)) {
        return NULL;
    }
    m.may_repeat = PyList_CheckExact(sets) || PyTuple_CheckExact(sets);
    bool is_done = take_all(s, &m, sets);
    if (!is_done && m.must_repeat && PyErr_ExceptionMatches(hooks.DatabaseError)) {
        PyErr_Clear();
        PyObject *rest = PySequence_GetSlice(sets, m.done, PY_SSIZE_T_MAX);
        m = (Many){.sql = m.sql, .thread = m.thread, .count = m.count};
        is_done = rest != NULL && take_all(s, &m, rest);
        Py_XDECREF(rest);
    }
    return is_done ? PyLong_FromLongLong(m.count) : NULL;
}
