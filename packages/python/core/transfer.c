/*
 * transfer.c: rows in bulk: COPY and Arrow's IPC format with a file, and Arrow streams that are loaded.
 */
#include "core.h"

enum { COPY_PIECE_BYTES = 1 << 16 };

static bool write_bytes(PyObject *file, const void *bytes, size_t length)
{
    PyObject *written = PyObject_CallMethod(file, "write", "y#", bytes, (Py_ssize_t)length);
    Py_XDECREF(written);
    return written != NULL && PyErr_CheckSignals() == 0;
}

/* ---- COPY ---- */

/* RDB_DONE at the end of the file. */
static int copy_piece_in(Session *s, rdb_stmt *stmt, PyObject *file)
{
    Py_buffer view;
    int answer = RDB_ERROR;
    PyObject *piece = PyObject_CallMethod(file, "read", "i", COPY_PIECE_BYTES);
    if (piece != NULL && PyErr_CheckSignals() == 0 && PyObject_GetBuffer(piece, &view, PyBUF_SIMPLE) == 0) {
        answer = view.len == 0 ? RDB_DONE : IN_ENGINE(s, rdb_copy_write(stmt, view.buf, (size_t)view.len));
        PyBuffer_Release(&view);
    }
    Py_XDECREF(piece);
    return answer;
}

static bool copy_in(Session *s, rdb_stmt *stmt, PyObject *file)
{
    int answer;
    do {
        answer = copy_piece_in(s, stmt, file);
    } while (answer == RDB_OK);
    return answer == RDB_DONE && IN_ENGINE(s, rdb_copy_end(stmt, NULL)) == RDB_OK;
}

static bool copy_out(Session *s, rdb_stmt *stmt, PyObject *file)
{
    const char *row;
    size_t length;
    int answer;
    do {
        answer = IN_ENGINE(s, rdb_copy_read(stmt, &row, &length));
    } while (answer == RDB_ROW && write_bytes(file, row, length));
    return answer == RDB_DONE;
}

PyObject *transfer_copy(Session *s, Statement *st, PyObject *file)
{
    const int answer = IN_ENGINE(s, rdb_step(st->stmt));
    if (answer != RDB_COPY_IN && answer != RDB_COPY_OUT) {
        return answer == RDB_ERROR
                   ? NULL
                   : PyErr_Format(hooks.ProgrammingError, "the statement was no COPY with STDIN or STDOUT");
    }
    const bool is_done = (answer == RDB_COPY_IN ? copy_in : copy_out)(s, st->stmt, file) &&
                         answer_is_done(IN_ENGINE(s, rdb_step(st->stmt)));
    return is_done ? PyLong_FromLongLong(rdb_row_count(st->stmt)) : NULL;
}

/* ---- Arrow's IPC format ---- */

/* An exception cancels the statement, as that of a signal's handler does. */
static int write_piece(void *file, const void *bytes, size_t length)
{
    Session *s = calling;
    const PyGILState_STATE gil = PyGILState_Ensure();
    if (s->raised.type == NULL && !write_bytes(file, bytes, length)) {
        s->raised = raised_take();
        rdb_interrupt(s->conn);
    }
    PyGILState_Release(gil);
    return RDB_OK;
}

PyObject *transfer_ipc(Session *s, Statement *st, PyObject *file)
{
    return IN_ENGINE(s, rdb_write_arrow(st->stmt, write_piece, file)) == RDB_DONE ? Py_NewRef(Py_None) : NULL;
}

/* ---- Arrow streams that are loaded ---- */

static ArrowArrayStream *stream_of(PyObject *capsule)
{
    ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, STREAM_CAPSULE);
    return stream == NULL || stream->release != NULL ||
                   fail(hooks.ProgrammingError, "the Arrow stream has been read already")
               ? stream
               : NULL;
}

static PyObject *describe(const ArrowSchema *field)
{
    const ArrowSchema *values = field->dictionary != NULL ? field->dictionary : field;
    PyObject *children = PyList_New(values->n_children);
    for (Py_ssize_t i = 0; children != NULL && i < values->n_children; i++) {
        PyObject *child = describe(values->children[i]);
        if (child == NULL || PyList_SetItem(children, i, child) < 0) {
            Py_CLEAR(children);
        }
    }
    int32_t length = 0;
    const char *extension = arrow_extension_name(field, &length);
    if (length == 0) {
        extension = arrow_extension_name(values, &length);
    }
    return children != NULL ? Py_BuildValue("sss#N", field->name != NULL ? field->name : "", values->format, extension,
                                            (Py_ssize_t)length, children)
                            : NULL;
}

PyObject *stream_schema(PyObject *Py_UNUSED(module), PyObject *capsule)
{
    ArrowSchema schema = {0};
    ArrowArrayStream *stream = stream_of(capsule);
    if (stream == NULL) {
        return NULL;
    }
    if (stream->get_schema(stream, &schema) != 0) {
        const char *cause = stream->get_last_error(stream);
        return PyErr_Format(hooks.DataError, "could not read the Arrow stream: %s",
                            cause != NULL ? cause : "no schema");
    }
    PyObject *description = describe(&schema);
    ARROW_RELEASE(&schema);
    return description;
}

PyObject *session_load(Session *s, PyObject *args)
{
    PyObject *make_sql, *capsule;
    ArrowArrayStream *stream = PyArg_ParseTuple(args, "OO", &make_sql, &capsule) ? stream_of(capsule) : NULL;
    if (stream == NULL || !session_enter(s, NULL)) {
        return NULL;
    }
    PyObject *sql = PyObject_CallNoArgs(make_sql);
    rdb_stmt *stmt = sql != NULL ? statement_prepare(s, sql) : NULL;
    Py_XDECREF(sql);
    const bool is_done = stmt != NULL && answer_is_done(IN_ENGINE(s, rdb_insert_arrow(stmt, stream)));
    const long long count = rdb_row_count(stmt);
    statement_free(stmt);
    session_leave(s);
    return is_done ? PyLong_FromLongLong(count) : NULL;
}
