/*
 * arrow/c_interface.c: see c_interface.h. One table of format strings serves both directions.
 */
#include "arrow/c_interface.h"

#include <stdio.h>
#include <stdlib.h>

#include "arrow/source.h"
#include "base/try.h"

enum { FORMAT_BYTES = 32 };

/* Arguments follow a colon. */
static const struct Format {
    const char *text;
    ArrowKind kind;
    uint32_t width;
    uint8_t unit;
} FORMATS[] = {
    {"n", ARROW_NULL, 0, 0},          {"b", ARROW_BOOL, 0, 0},          {"c", ARROW_INT, 1, 0},
    {"s", ARROW_INT, 2, 0},           {"i", ARROW_INT, 4, 0},           {"l", ARROW_INT, 8, 0},
    {"C", ARROW_INT, 1, 0},           {"S", ARROW_INT, 2, 0},           {"I", ARROW_INT, 4, 0},
    {"L", ARROW_INT, 8, 0},           {"f", ARROW_FLOAT, 4, 0},         {"g", ARROW_FLOAT, 8, 0},
    {"d:", ARROW_DECIMAL, 16, 0},     {"z", ARROW_BINARY, 0, 0},        {"Z", ARROW_LARGE_BINARY, 0, 0},
    {"vz", ARROW_BINARY_VIEW, 16, 0}, {"u", ARROW_UTF8, 0, 0},          {"U", ARROW_LARGE_UTF8, 0, 0},
    {"vu", ARROW_UTF8_VIEW, 16, 0},   {"w:", ARROW_FIXED_BINARY, 0, 0}, {"tdD", ARROW_DATE, 4, 0},
    {"tdm", ARROW_DATE, 8, 1},        {"tts", ARROW_TIME, 4, 0},        {"ttm", ARROW_TIME, 4, 1},
    {"ttu", ARROW_TIME, 8, 2},        {"ttn", ARROW_TIME, 8, 3},        {"tss:", ARROW_TIMESTAMP, 8, 0},
    {"tsm:", ARROW_TIMESTAMP, 8, 1},  {"tsu:", ARROW_TIMESTAMP, 8, 2},  {"tsn:", ARROW_TIMESTAMP, 8, 3},
    {"tDs", ARROW_DURATION, 8, 0},    {"tDm", ARROW_DURATION, 8, 1},    {"tDu", ARROW_DURATION, 8, 2},
    {"tDn", ARROW_DURATION, 8, 3},    {"tiM", ARROW_INTERVAL, 4, 0},    {"tiD", ARROW_INTERVAL, 8, 1},
    {"tin", ARROW_INTERVAL, 16, 2},   {"+l", ARROW_LIST, 0, 0},         {"+L", ARROW_LARGE_LIST, 0, 0},
    {"+w:", ARROW_FIXED_LIST, 0, 0},
};

static bool is_unsigned(const struct Format *format)
{
    return format->kind == ARROW_INT && format->text[0] < 'a';
}

/* ---- out ---- */

static void write_format(const ArrowField *f, char out[FORMAT_BYTES])
{
    if (f->kind == ARROW_DECIMAL) {
        (void)snprintf(out, FORMAT_BYTES, "d:%d,%d%s", f->precision, f->scale, f->width > 16 ? ",256" : "");
        return;
    }
    const struct Format *at = FORMATS;
    while (at->kind != f->kind || at->width != f->width || at->unit != f->unit || is_unsigned(at) != f->is_unsigned) {
        at++;
        ASSERT(at < FORMATS + ARRAY_LEN(FORMATS));
    }
    (void)snprintf(out, FORMAT_BYTES, "%s%s", at->text, f->is_utc ? "UTC" : "");
}

static bool export_fields(const ArrowField *fields, ArrowSchema *parent)
{
    for (int64_t i = 0; i < parent->n_children; i++) {
        char format[FORMAT_BYTES];
        write_format(&fields[i], format);
        if (!arrow_schema_new(format, fields[i].name, fields[i].n_children, parent->children[i]) ||
            !export_fields(fields[i].children, parent->children[i])) {
            return false;
        }
    }
    return true;
}

bool arrow_export_schema(const ArrowField *fields, uint32_t n_fields, ArrowSchema *out)
{
    return arrow_schema_new("+s", "", n_fields, out) && export_fields(fields, out);
}

static bool export_arrays(const ArrowField *fields, const ArrowBuffers **io_next, ArrowArray *parent)
{
    for (int64_t i = 0; i < parent->n_children; i++) {
        const ArrowBuffers *from = (*io_next)++;
        const size_t bytes[] = {from->buffers[0].len, from->buffers[1].len, from->buffers[2].len};
        ArrowArray *to = parent->children[i];
        if (!arrow_array_new(from->length, bytes, from->n_buffers, fields[i].n_children, to) ||
            !export_arrays(fields[i].children, io_next, to)) {
            return false;
        }
        to->null_count = from->null_count;
        for (unsigned k = 0; k < ARRAY_LEN(bytes); k++) {
            if (bytes[k] > 0) {
                memcpy((void *)to->buffers[k], from->buffers[k].p, bytes[k]);
            }
        }
    }
    return true;
}

bool arrow_export_batch(const ArrowField *fields, uint32_t n_fields, const ArrowBatch *batch, ArrowArray *out)
{
    const ArrowBuffers *next = batch->arrays;
    return arrow_array_new(batch->rows, &(size_t){0}, 1, n_fields, out) && export_arrays(fields, &next, out);
}

/* ---- in ---- */

static bool read_arguments(const char *text, ArrowField *f)
{
    char *rest = NULL;
    const long first = strtol(text, &rest, 10);
    if (f->kind == ARROW_DECIMAL) {
        f->scale = *rest == ',' ? (int32_t)strtol(rest + 1, &rest, 10) : 0;
        f->width = *rest == ',' ? (uint32_t)strtol(rest + 1, &rest, 10) / 8 : f->width;
        return f->width >= 4 && f->width <= 32 && abs(f->scale) <= DECIMAL_SCALE_MAX;
    }
    f->width = f->kind == ARROW_FIXED_BINARY || f->kind == ARROW_FIXED_LIST ? (uint32_t)first : f->width;
    f->is_utc = f->kind == ARROW_TIMESTAMP && text[0] != '\0';
    return true;
}

static bool read_format(const char *text, ArrowField *out)
{
    for (const struct Format *at = FORMATS; at < FORMATS + ARRAY_LEN(FORMATS); at++) {
        if (strncmp(text, at->text, strlen(at->text)) == 0) {
            *out = (ArrowField){.kind = at->kind, .width = at->width, .unit = at->unit, .is_unsigned = is_unsigned(at)};
            return read_arguments(text + strlen(at->text), out);
        }
    }
    return false;
}

static Status import_field(ArrowReader *r, Ctx *cx, const ArrowSchema *field, unsigned depth, ArrowSource *s)
{
    if (depth > DEPTH_MAX || !read_format(field->format, &s->field) || field->n_children != (field->format[0] == '+')) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "Arrow's type \"%s\" is not supported", field->format);
    }
    int32_t length = 0;
    const char *extension = arrow_extension_name(field, &length);
    s->field.is_uuid =
        s->field.kind == ARROW_FIXED_BINARY && str_eq((Str){extension, (size_t)length}, STR_LIT("arrow.uuid"));
    s->adjusted = r->adjusted;
    if (field->n_children == 0 && field->dictionary == NULL) {
        return ST_OK;
    }
    ArrowSource *inner = ARENA_NEW(r->arena, ArrowSource);
    *(field->n_children > 0 ? &s->elements : &s->dictionary) = inner;
    return inner != NULL
               ? import_field(r, cx, field->n_children > 0 ? field->children[0] : field->dictionary, depth + 1, inner)
               : ctx_nomem(cx, sizeof *s);
}

Status arrow_import_schema(ArrowReader *r, Ctx *cx, const ArrowSchema *schema)
{
    if (strcmp(schema->format, "+s") != 0 || schema->n_children > ARROW_COLUMNS_MAX) {
        return source_malformed(cx, "a stream of record batches was expected");
    }
    r->n_columns = (uint32_t)schema->n_children;
    r->columns = ARENA_ARRAY(r->arena, ArrowSource, r->n_columns);
    if (r->columns == NULL) {
        return ctx_nomem(cx, r->n_columns * sizeof *r->columns);
    }
    for (uint32_t i = 0; i < r->n_columns; i++) {
        TRY(import_field(r, cx, schema->children[i], 0, &r->columns[i]));
    }
    return ST_OK;
}

static Str buffer_from(const ArrowArray *a, int64_t buffer, size_t offset)
{
    const char *start = buffer < a->n_buffers ? a->buffers[buffer] : NULL;
    return start != NULL ? (Str){start + offset, PTRDIFF_MAX} : STR_LIT("");
}

/* The offset of the parent leaves out the first `skipped` values. */
static bool import_array(const ArrowArray *a, size_t skipped, ArrowSource *s)
{
    const ArrowKind kind = s->field.kind;
    const size_t first = (size_t)a->offset + skipped, length = (size_t)a->length - skipped;
    s->length = (uint32_t)length;
    s->first_bit = first % 8;
    s->validity = a->null_count != 0 ? buffer_from(a, 0, first / 8) : STR_LIT("");
    s->slots = buffer_from(a, 1, kind == ARROW_BOOL ? first / 8 : first * (s->field.width + offset_bytes(kind)));
    s->bytes = buffer_from(a, 2, 0);
    s->view_pointers = a->n_buffers > 2 ? a->buffers + 2 : NULL;
    if (length > UINT32_MAX || a->n_children != (s->elements != NULL) || !a->dictionary != !s->dictionary) {
        return false;
    }
    return s->elements != NULL
               ? import_array(a->children[0], kind == ARROW_FIXED_LIST ? first * s->field.width : 0, s->elements)
               : s->dictionary == NULL || import_array(a->dictionary, 0, s->dictionary);
}

Status arrow_import_batch(ArrowReader *r, Ctx *cx, const ArrowArray *batch)
{
    bool fits = batch->n_children == r->n_columns && batch->null_count <= 0;
    for (uint32_t i = 0; fits && i < r->n_columns; i++) {
        fits = import_array(batch->children[i], (size_t)batch->offset, &r->columns[i]) &&
               r->columns[i].length >= batch->length;
    }
    r->rows = fits ? (uint32_t)batch->length : 0;
    return fits ? ST_OK : source_malformed(cx, "a record batch does not match its schema, or is too long");
}
