/*
 * contrib/file_fdw/file_fdw.c: the wrapper whose tables are files of the server, in a format of COPY.
 *
 * Each scan opens the file anew, and converts only the fields that its query names. As in COPY, a dropped or generated
 * column has no field.
 */
#include "contrib/file_fdw/options.h"
#include "contrib/validator.h"
#include "copy/copy_file.h"
#include "os/user_file.h"
#include "plan/foreign/wrapper.h"

enum { NO_FIELD = UINT32_MAX, ARENA_BYTES = 1024, GUESSED_FIELD_BYTES = 12 };

/* ---- planning ---- */

/* A missing file is left for the scan to report. */
static Status estimate(Ctx *cx, const ForeignRelation *relation, ForeignEstimate *io_estimate)
{
    const char *path = NULL;
    UserFile file;
    TRY(file_fdw_path(cx->err, relation->table.options, &path));
    if (relation->rel->stat_rows < 0 && user_file_stat(path, NULL, &file) == ST_OK) {
        io_estimate->table_rows = (double)file.bytes / (1.0 + GUESSED_FIELD_BYTES * (double)relation->rel->n_columns);
    }
    io_estimate->startup_cost = 0;
    return ST_OK;
}

static Status plan(const ExprBuilder *b, const ForeignQuery *query, ForeignPlan *out_plan)
{
    *out_plan = (ForeignPlan){.label = "Foreign File"};
    return file_fdw_path(b->cx->err, query->relation->table.options, &out_plan->text);
}

/* ---- reading ---- */

typedef struct FileReader {
    ForeignReader base;
    Ctx *cx;
    Arena arena;
    CopyFileSpec spec;
    uint32_t *fields; /* by output */
    CopyFile *file;   /* NULL until the scan wants its first rows */
} FileReader;

static Status read_flag(Error *err, ForeignOptions options, const char *name, bool *out_is_set)
{
    const ForeignOption option = {name, foreign_option(options, name)};
    *out_is_set = false;
    return option.value != NULL ? option_read_bool(err, &option, out_is_set) : ST_OK;
}

static Status describe_fields(FileReader *r, const ForeignQuery *query)
{
    const CatRelation *rel = query->relation->rel;
    CopyFileColumn *fields = ARENA_ARRAY(&r->arena, CopyFileColumn, rel->n_columns + 1U);
    r->fields = ARENA_ARRAY(&r->arena, uint32_t, query->outputs.n + 1U);
    if (fields == NULL || r->fields == NULL) {
        return ctx_nomem(r->cx, rel->n_columns * sizeof *fields);
    }
    for (uint32_t i = 0; i < query->outputs.n; i++) {
        r->fields[i] = NO_FIELD;
    }
    r->spec.columns = fields;
    for (uint32_t a = 0; a < rel->n_columns; a++) {
        const CatColumn *column = &rel->columns[a];
        if (column->dropped || column->generated != '\0') {
            continue;
        }
        const ForeignOptions options = query->relation->table.column_options[a];
        CopyFileColumn *field = &fields[r->spec.n_columns];
        *field = (CopyFileColumn){.name = column->name, .type = column->value_type};
        TRY(read_flag(r->cx->err, options, "force_not_null", &field->force_not_null));
        TRY(read_flag(r->cx->err, options, "force_null", &field->force_null));
        for (uint32_t i = 0; i < query->outputs.n; i++) {
            if (foreign_attribute(query->outputs.v[i]) == column->attnum) {
                r->fields[i] = r->spec.n_columns;
                field->is_wanted = true;
            }
        }
        r->spec.n_columns++;
    }
    return ST_OK;
}

static Status open_reader(Ctx *cx, const ForeignQuery *query, const ForeignPlan *prepared, const ValueType *types,
                          ForeignReader **out_reader)
{
    FileReader *r = mem_alloc0(cx->budget, sizeof *r);
    (void)types;
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    r->cx = cx;
    r->spec = (CopyFileSpec){.path = prepared->text, .table = query->relation->rel->name};
    arena_init(&r->arena, cx->budget, ARENA_BYTES);
    *out_reader = &r->base;
    TRY(file_fdw_format(cx, &r->arena, query->relation->table.options, &r->spec.options));
    return describe_fields(r, query);
}

static Status start(ForeignReader *reader, const ForeignRequest *request)
{
    FileReader *r = (FileReader *)reader;
    (void)request;
    copy_file_close(r->file);
    r->file = NULL;
    return ST_OK;
}

static Status next(ForeignReader *reader, Chunk *io_rows)
{
    FileReader *r = (FileReader *)reader;
    Chunk *read = NULL;
    if (r->file == NULL) {
        r->spec.chunk_rows = io_rows->capacity;
        TRY(copy_file_open(r->cx->session, &r->spec, &r->file));
    }
    TRY(copy_file_next(r->file, &read));
    if (read == NULL) {
        return ST_OK;
    }
    io_rows->count = read->count;
    for (uint32_t i = 0; i < io_rows->ncolumns; i++) {
        if (r->fields[i] != NO_FIELD) {
            vec_ref(&io_rows->columns[i], &read->columns[r->fields[i]]);
        } else if (!vec_set_constant(&io_rows->columns[i], NULL)) {
            return ctx_nomem(r->cx, sizeof(ExprValue));
        }
    }
    return ST_OK;
}

static void close_reader(ForeignReader *reader)
{
    FileReader *r = (FileReader *)reader;
    Budget *budget = r->arena.budget;
    copy_file_close(r->file);
    arena_done(&r->arena);
    mem_free(budget, r, sizeof *r);
}

static const ForeignWrapper WRAPPER = {.handler = "file_fdw_handler",
                                       .estimate = estimate,
                                       .plan = plan,
                                       .open_reader = open_reader,
                                       .start = start,
                                       .next = next,
                                       .close_reader = close_reader};

const Contrib file_fdw_contrib = {
    .part = {.foreign_wrapper = &WRAPPER, .steps[STEP_REGISTER] = file_fdw_register_validator}};
