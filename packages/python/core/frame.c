/*
 * frame.c: a whole result, which pyarrow or polars takes over through Arrow's C stream interface without a copy.
 *
 * The statement has ended before a consumer sees a batch. So its errors are our exceptions, and types can follow values.
 */
#include "core.h"

#include <errno.h>

enum { TAKE_NO_MEMORY = 100 }; /* no answer of the library */

typedef struct Frame {
    PyObject head;
    Batches *batches; /* NULL: a stream has them */
} Frame;

static void batches_free(Batches *b)
{
    if (b != NULL) {
        for (size_t i = b->given; i < b->n; i++) {
            ARROW_RELEASE(&b->v[i]);
        }
        ARROW_RELEASE(&b->schema);
        free(b->v);
        free(b);
    }
}

static int take_batch(void *batches, ArrowArray *batch)
{
    Batches *b = batches;
    if (b->n == b->capacity) {
        ArrowArray *more = realloc(b->v, (2 * b->n + 1) * sizeof *more);
        if (more == NULL) {
            return TAKE_NO_MEMORY;
        }
        b->v = more;
        b->capacity = 2 * b->n + 1;
    }
    b->v[b->n++] = *batch;
    batch->release = NULL;
    return RDB_OK;
}

static PyObject *read_frame(Session *s, rdb_stmt *stmt)
{
    Batches *b = calloc(1, sizeof *b);
    const int answer = b != NULL ? IN_ENGINE(s, rdb_export_arrow(stmt, &b->schema, take_batch, b)) : TAKE_NO_MEMORY;
    Frame *f = answer == RDB_DONE ? (Frame *)PyType_GenericAlloc(frame_type, 0) : NULL;
    if (f == NULL) {
        batches_free(b);
        return answer == TAKE_NO_MEMORY ? PyErr_NoMemory() : NULL;
    }
    f->batches = b;
    return &f->head;
}

PyObject *frame_new(Session *s, Statement *st, PyObject *Py_UNUSED(arg))
{
    PyObject *columns = statement_columns(st->stmt);
    if (columns == NULL) {
        return NULL;
    }
    return Py_BuildValue("NN", read_frame(s, st->stmt), columns);
}

/* ---- the stream ---- */

static bool copy_schema(const ArrowSchema *from, const char *name, ArrowSchema *out)
{
    if (!arrow_schema_new(from->format, name, (size_t)from->n_children, out)) {
        return false;
    }
    for (int64_t i = 0; i < from->n_children; i++) {
        if (!copy_schema(from->children[i], from->children[i]->name, out->children[i])) {
            ARROW_RELEASE(out);
            return false;
        }
    }
    return true;
}

static int get_schema(ArrowArrayStream *stream, ArrowSchema *out)
{
    return copy_schema(&((Batches *)stream->private_data)->schema, "", out) ? 0 : ENOMEM;
}

static int get_next(ArrowArrayStream *stream, ArrowArray *out)
{
    Batches *b = stream->private_data;
    *out = b->given < b->n ? b->v[b->given++] : (ArrowArray){0};
    return 0;
}

static const char *get_last_error(ArrowArrayStream *Py_UNUSED(stream))
{
    return "out of memory";
}

static void release_stream(ArrowArrayStream *stream)
{
    batches_free(stream->private_data);
    stream->release = NULL;
}

static void free_capsule(PyObject *capsule)
{
    ArrowArrayStream *stream = PyCapsule_GetPointer(capsule, STREAM_CAPSULE);
    ARROW_RELEASE(stream);
    PyMem_Free(stream);
}

/* ---- methods ---- */

/* The protocol lets a producer pass over the schema that a consumer requests. */
static PyObject *to_stream(Frame *f, PyObject *Py_UNUSED(args), PyObject *Py_UNUSED(keywords))
{
    if (f->batches == NULL) {
        return PyErr_Format(hooks.InterfaceError, "the frame has been read already");
    }
    ArrowArrayStream *stream = PyMem_Malloc(sizeof *stream);
    PyObject *capsule = stream != NULL ? PyCapsule_New(stream, STREAM_CAPSULE, free_capsule) : NULL;
    if (capsule == NULL) {
        PyMem_Free(stream);
        return PyErr_NoMemory();
    }
    *stream = (ArrowArrayStream){get_schema, get_next, get_last_error, release_stream, f->batches};
    f->batches = NULL;
    return capsule;
}

static bool has_column(const Frame *f, int column)
{
    return (f->batches != NULL && column >= 0 && column < f->batches->schema.n_children) ||
           fail(PyExc_IndexError, "the frame has no such column");
}

static PyObject *rename_column(Frame *f, PyObject *args)
{
    int column;
    const char *name;
    if (!PyArg_ParseTuple(args, "is", &column, &name) || !has_column(f, column)) {
        return NULL;
    }
    ArrowSchema *field = f->batches->schema.children[column], renamed;
    if (!copy_schema(field, name, &renamed)) {
        return PyErr_NoMemory();
    }
    ARROW_RELEASE(field);
    *field = renamed;
    return Py_NewRef(Py_None);
}

static PyObject *change_column(Frame *f, PyObject *args, Change (*change)(Batches *, int64_t, int))
{
    int column, option = 0;
    if (!PyArg_ParseTuple(args, "i|i", &column, &option) || !has_column(f, column)) {
        return NULL;
    }
    PyThreadState *thread = PyEval_SaveThread();
    const Change outcome = change(f->batches, column, option);
    PyEval_RestoreThread(thread);
    const char *name = f->batches->schema.children[column]->name;
    switch (outcome) {
    case CHANGE_DONE: break;
    case CHANGE_LOSES_DIGITS:
        return PyErr_Format(hooks.DataError,
                            "no type of a frame holds all digits of column \"%s\": cast it to float8 or text", name);
    case CHANGE_HAS_MONTHS:
        return PyErr_Format(hooks.DataError,
                            "column \"%s\" has months, which a duration cannot hold: use extract(epoch from ...)",
                            name);
    case CHANGE_OUT_OF_RANGE:
        return PyErr_Format(hooks.DataError, "a value of column \"%s\" is out of range for a frame", name);
    case CHANGE_NO_MEMORY: return PyErr_NoMemory();
    }
    return Py_NewRef(Py_None);
}

static PyObject *to_numbers(Frame *f, PyObject *args)
{
    return change_column(f, args, column_to_numbers);
}

static PyObject *to_floats(Frame *f, PyObject *args)
{
    return change_column(f, args, column_to_floats);
}

static PyObject *to_durations(Frame *f, PyObject *args)
{
    return change_column(f, args, column_to_durations);
}

static void dealloc(Frame *f)
{
    batches_free(f->batches);
    object_free(f);
}

static PyMethodDef methods[] = {
    {"__arrow_c_stream__", (PyCFunction)(void (*)(void))to_stream, METH_VARARGS | METH_KEYWORDS, NULL},
    {"rename", (PyCFunction)rename_column, METH_VARARGS, "(column, name)"},
    {"to_numbers", (PyCFunction)to_numbers, METH_VARARGS, "(column, most digits of a decimal)"},
    {"to_floats", (PyCFunction)to_floats, METH_VARARGS, "(column, most digits of a decimal)"},
    {"to_durations", (PyCFunction)to_durations, METH_VARARGS, "(column, whether no other type will do)"},
    {0},
};
static PyType_Slot slots[] = {{Py_tp_dealloc, dealloc}, {Py_tp_methods, methods}, {0}};
PyType_Spec frame_spec = {.name = "rustdb_core.Frame", .basicsize = sizeof(Frame), .slots = slots};
