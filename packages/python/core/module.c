/*
 * module.c: the module, its errors, and engines.
 */
#include "core.h"

struct Hooks hooks;
PyTypeObject *session_type, *result_type, *frame_type;

Raised raised_take(void)
{
    Raised raised;
    PyErr_Fetch(&raised.type, &raised.value, &raised.traceback);
    return raised;
}

void raised_restore(Raised raised)
{
    if (raised.type != NULL) {
        PyErr_Restore(raised.type, raised.value, raised.traceback);
    }
}

bool fail(PyObject *type, const char *message)
{
    PyErr_SetString(type, message);
    return false;
}

void raise_report(const rdb_error *r)
{
    PyObject *error =
        PyObject_CallFunction(hooks.from_report, "iyyyyyyyy", r->position, r->sqlstate, r->message, r->detail, r->hint,
                              r->schema_name, r->table_name, r->column_name, r->constraint_name);
    if (error != NULL) {
        PyErr_SetObject((PyObject *)Py_TYPE(error), error);
        Py_DECREF(error);
    }
}

/* C would read only up to a NUL, and so run another statement than the one that was given. */
const char *sql_text(PyObject *sql)
{
    Py_ssize_t length = 0;
    const char *text = PyUnicode_AsUTF8AndSize(sql, &length);
    if (text != NULL && strlen(text) != (size_t)length) {
        fail(hooks.ProgrammingError, "SQL, names and settings cannot contain the character NUL");
        return NULL;
    }
    return text;
}

void object_free(void *object)
{
    PyObject *type = (PyObject *)Py_TYPE((PyObject *)object);
    (PyType_IS_GC((PyTypeObject *)type) ? PyObject_GC_Del : PyObject_Free)(object);
    Py_DECREF(type);
}

static PyObject *set_hooks(PyObject *Py_UNUSED(module), PyObject *names)
{
#define TAKE(name) ((hooks.name = PyMapping_GetItemString(names, #name)) != NULL)
    const bool has_all = TAKE(DatabaseError) && TAKE(DataError) && TAKE(InterfaceError) && TAKE(NotSupportedError) &&
                         TAKE(OperationalError) && TAKE(ProgrammingError) && TAKE(from_report) && TAKE(parse) &&
                         TAKE(arrange) && TAKE(typed_text) && TAKE(dump) && TAKE(LOADERS);
    return has_all ? Py_NewRef(Py_None) : NULL;
}

/* ---- engines ---- */

/* A capsule, so that an engine closes even if a signal's exception takes the place of open's result. */
#define ENGINE_CAPSULE "rdb_engine"

static void close_engine(PyObject *capsule)
{
    rdb_engine *engine = PyCapsule_GetPointer(capsule, ENGINE_CAPSULE);
    PyThreadState *thread = PyEval_SaveThread();
    rdb_close(engine);
    PyEval_RestoreThread(thread);
}

static PyObject *open_with(const char *path, const rdb_options *options)
{
    rdb_error error;
    PyThreadState *thread = PyEval_SaveThread();
    rdb_engine *engine = rdb_open(path, options, &error);
    PyEval_RestoreThread(thread);
    if (engine == NULL) {
        raise_report(&error);
        return NULL;
    }
    PyObject *capsule = PyCapsule_New(engine, ENGINE_CAPSULE, close_engine);
    rdb_close(capsule == NULL ? engine : NULL);
    return capsule;
}

static PyObject *open_engine(PyObject *Py_UNUSED(module), PyObject *args)
{
    const char *path;
    PyObject *words;
    rdb_options options = {0};
    if (!PyArg_ParseTuple(args, "yO!p", &path, &PyTuple_Type, &words, &options.must_exist)) {
        return NULL;
    }
    Py_ssize_t n = PyTuple_Size(words), read = 0;
    const char **settings = PyMem_Calloc((size_t)n + 1, sizeof *settings);
    if (settings == NULL) {
        return PyErr_NoMemory();
    }
    while (read < n && (settings[read] = sql_text(PyTuple_GetItem(words, read))) != NULL) {
        read++;
    }
    options.settings = settings;
    PyObject *engine = read == n ? open_with(path[0] != '\0' ? path : NULL, &options) : NULL;
    PyMem_Free(settings);
    return engine;
}

static PyObject *connect_engine(PyObject *Py_UNUSED(module), PyObject *args)
{
    PyObject *capsule, *user_name, *database_name, *notices;
    if (!PyArg_ParseTuple(args, "OUUO", &capsule, &user_name, &database_name, &notices)) {
        return NULL;
    }
    const char *user = sql_text(user_name), *database = user != NULL ? sql_text(database_name) : NULL;
    rdb_engine *engine = database != NULL ? PyCapsule_GetPointer(capsule, ENGINE_CAPSULE) : NULL;
    if (engine == NULL) {
        return NULL;
    }
    rdb_error error;
    PyThreadState *thread = PyEval_SaveThread();
    rdb_conn *conn = rdb_connect(engine, user, database, &error);
    PyEval_RestoreThread(thread);
    if (conn == NULL) {
        raise_report(&error);
        return NULL;
    }
    return session_new(conn, notices);
}

/* ---- the module ---- */

static PyMethodDef functions[] = {
    {"set_hooks", set_hooks, METH_O, "(names): comes before any other call"},
    {"open", open_engine, METH_VARARGS, "(path or b'', (setting, value, ...), must_exist) -> engine"},
    {"connect", connect_engine, METH_VARARGS, "(engine, user, database, notices) -> Session"},
    {"stream_schema", stream_schema, METH_O, "(stream) -> (name, format, extension type, children)"},
    {0},
};

static bool make_type(PyType_Spec *spec, PyTypeObject **out)
{
    spec->flags |= Py_TPFLAGS_DEFAULT | Py_TPFLAGS_DISALLOW_INSTANTIATION;
    *out = (PyTypeObject *)PyType_FromSpec(spec);
    return *out != NULL;
}

PyMODINIT_FUNC PyInit_rustdb_core(void)
{
    static PyModuleDef module = {PyModuleDef_HEAD_INIT, .m_name = "rustdb_core", .m_size = -1, .m_methods = functions};
    const bool is_ready = make_type(&session_spec, &session_type) && make_type(&result_spec, &result_type) &&
                          make_type(&frame_spec, &frame_type);
    signals_init();
    return is_ready ? PyModule_Create(&module) : NULL;
}
