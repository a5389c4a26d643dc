/*
 * parameters.c: from Python's values to bound parameters. What is not of the most common kinds is left to the hooks.
 */
#include "core.h"

enum { TEMPLATE_TEXT, TEMPLATE_KEYS, TEMPLATE_SHAPE };

/* The values as a tuple. NULL without an exception: the hook has to arrange them, or to say what is wrong. */
static PyObject *plain_values(PyObject *template, PyObject *parameters)
{
    PyObject *keys = PyTuple_GetItem(template, TEMPLATE_KEYS), *shape = PyTuple_GetItem(template, TEMPLATE_SHAPE);
    const Py_ssize_t n = PyTuple_Size(keys);
    if (shape == (PyObject *)&PyTuple_Type && (PyTuple_CheckExact(parameters) || PyList_CheckExact(parameters))) {
        return Py_SIZE(parameters) == n ? PySequence_Tuple(parameters) : NULL;
    }
    PyObject *values = shape == (PyObject *)&PyDict_Type && PyDict_CheckExact(parameters) ? PyTuple_New(n) : NULL;
    for (Py_ssize_t i = 0; values != NULL && i < n; i++) {
        PyObject *value = PyDict_GetItemWithError(parameters, PyTuple_GetItem(keys, i));
        if (value == NULL || PyTuple_SetItem(values, i, Py_NewRef(value)) < 0) {
            Py_CLEAR(values);
        }
    }
    return values;
}

static PyObject *arrange(PyObject *sql, PyObject *parameters, PyObject **out_text)
{
    PyObject *template = PyObject_CallFunctionObjArgs(hooks.parse, sql, NULL);
    PyObject *values = template != NULL ? plain_values(template, parameters) : NULL;
    if (values != NULL) {
        *out_text = Py_NewRef(PyTuple_GetItem(template, TEMPLATE_TEXT));
    } else if (!PyErr_Occurred()) {
        PyObject *pair = PyObject_CallFunctionObjArgs(hooks.arrange, template, parameters, NULL);
        if (pair != NULL) {
            *out_text = Py_NewRef(PyTuple_GetItem(pair, 0));
            values = Py_NewRef(PyTuple_GetItem(pair, 1));
            Py_DECREF(pair);
        }
    }
    Py_XDECREF(template);
    return values;
}

/* Takes None, a str, bytes, or the function of a list. */
static bool hold(Parameter *p, PyObject *value)
{
    Py_XDECREF(p->owner);
    p->owner = Py_NewRef(value);
    if (PyUnicode_CheckExact(value) || PyUnicode_Check(value)) {
        p->form = FORM_TEXT;
        p->bytes = PyUnicode_AsUTF8AndSize(value, &p->length);
        return p->bytes != NULL;
    }
    p->form = value == Py_None ? FORM_NULL : PyBytes_Check(value) ? FORM_BYTES : FORM_LIST;
    return p->form != FORM_BYTES || PyBytes_AsStringAndSize(value, (char **)&p->bytes, &p->length) == 0;
}

/* Returns the kind, or -1. */
static long read_value(PyObject *value, Parameter *p)
{
    if (PyLong_CheckExact(value) || PyBool_Check(value)) {
        int overflows = 0;
        p->form = FORM_INTEGER;
        p->integer = PyLong_AsLongLongAndOverflow(value, &overflows);
        if (!overflows) {
            return PyBool_Check(value) ? KIND_BOOL : p->integer == (int32_t)p->integer ? KIND_INT4 : KIND_INT8;
        }
    } else if (value == Py_None || PyUnicode_CheckExact(value) || PyBytes_CheckExact(value)) {
        return !hold(p, value) ? -1 : p->form == FORM_BYTES ? KIND_BYTEA : KIND_UNTYPED;
    } else if (PyFloat_Check(value)) {
        p->form = FORM_REAL;
        p->real = PyFloat_AsDouble(value);
        p->real = isnan(p->real) ? (double)NAN : p->real; /* without its sign and payload */
        return KIND_FLOAT8;
    }
    PyObject *pair = PyObject_CallFunctionObjArgs(hooks.dump, value, NULL);
    const long kind = pair != NULL && hold(p, PyTuple_GetItem(pair, 1)) ? PyLong_AsLong(PyTuple_GetItem(pair, 0)) : -1;
    Py_XDECREF(pair);
    return kind;
}

static bool read_values(PyObject *values, Request *r)
{
    const Py_ssize_t n = PyTuple_Size(values);
    r->values = PyMem_Calloc((size_t)n, sizeof *r->values);
    r->kinds = r->values != NULL ? PyBytes_FromStringAndSize(NULL, n) : PyErr_NoMemory();
    if (r->values == NULL || r->kinds == NULL) {
        return false;
    }
    char *kinds = PyBytes_AsString(r->kinds);
    long kind = 0;
    for (; kind >= 0 && r->n < n; r->n++) {
        kind = read_value(PyTuple_GetItem(values, r->n), &r->values[r->n]);
        kinds[r->n] = (char)kind;
    }
    return kind >= 0;
}

bool request_read(PyObject *sql, PyObject *parameters, Request *out)
{
    *out = (Request){0};
    if (!PyUnicode_Check(sql)) {
        return fail(PyExc_TypeError, "the statement must be a str");
    }
    if (parameters == Py_None) {
        out->text = Py_NewRef(sql);
        return true;
    }
    PyObject *values = arrange(sql, parameters, &out->text);
    const bool is_read = values != NULL && read_values(values, out);
    Py_XDECREF(values);
    return is_read;
}

void request_done(Request *r)
{
    for (Py_ssize_t i = 0; i < r->n; i++) {
        Py_XDECREF(r->values[i].owner);
    }
    PyMem_Free(r->values);
    Py_XDECREF(r->kinds);
    Py_XDECREF(r->text);
}

static int bind_all(const Request *r, rdb_stmt *stmt)
{
    int answer = RDB_OK;
    for (int i = 0; answer == RDB_OK && i < r->n; i++) {
        const Parameter *p = &r->values[i];
        switch (p->form) {
        case FORM_INTEGER: answer = rdb_bind_int64(stmt, i + 1, p->integer); break;
        case FORM_REAL: answer = rdb_bind_double(stmt, i + 1, p->real); break;
        case FORM_TEXT: answer = rdb_bind_text(stmt, i + 1, p->bytes, p->length); break;
        case FORM_BYTES: answer = rdb_bind_binary(stmt, i + 1, p->bytes, (size_t)p->length); break;
        default: answer = rdb_bind_null(stmt, i + 1); break;
        }
    }
    return answer;
}

/* Reading a value of another type may need the catalog, or take long. */
static bool is_only_copied(const Parameter *p, uint32_t type)
{
    return p->form < FORM_TEXT ||
           (p->form == FORM_TEXT && (type == OID_TEXT || type == OID_VARCHAR) && strlen(p->bytes) == (size_t)p->length);
}

bool request_bind(Session *s, Request *r, rdb_stmt *stmt)
{
    bool keeps_gil = true;
    for (int i = 0; i < r->n; i++) {
        Parameter *p = &r->values[i];
        const uint32_t type = rdb_parameter_type(stmt, i + 1);
        if (p->form == FORM_LIST) {
            PyObject *text = PyObject_CallFunction(p->owner, "I", type);
            const bool is_held = text != NULL && hold(p, text);
            Py_XDECREF(text);
            if (!is_held) {
                return false;
            }
        }
        keeps_gil &= is_only_copied(p, type);
    }
    return (keeps_gil ? session_check(s, bind_all(r, stmt)) : IN_ENGINE(s, bind_all(r, stmt))) == RDB_OK;
}
