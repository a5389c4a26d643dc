/*
 * sources/table.c: describes each file, and unites their columns by name.
 */
#include "import/import.h"
#include "sources/table_int.h"

/* The headings that have given a column its name. */
typedef struct Headings {
    Str first, other; /* p NULL: there is none */
    bool is_named_by_place;
} Headings;

typedef struct Builder {
    FnCtx *fx;
    const TableCall *call;
    FileTable *t;
    StoreAccess access;
    StoredFiles found;
    uint32_t n; /* columns */
    const char *names[SOURCE_COLUMNS_MAX];
    ValueType types[SOURCE_COLUMNS_MAX];
    const TableFile *typed_by[SOURCE_COLUMNS_MAX]; /* NULL: no file has values of it so far */
    Headings headings[SOURCE_COLUMNS_MAX];
    bool is_key[SOURCE_COLUMNS_MAX]; /* of a folder */
} Builder;

/* Finds the column, or adds it. Files mostly have their columns in the same order, so the search begins at *io_column. */
static Status column_named(Builder *b, Str name, uint32_t *io_column)
{
    for (uint32_t i = 0; i < b->n; i++) {
        if (str_eq(str_from(b->names[(*io_column + i) % b->n]), name)) {
            *io_column = (*io_column + i) % b->n;
            return ST_OK;
        }
    }
    if (b->n == SOURCE_COLUMNS_MAX) {
        return err_set(b->fx->cx->err, ST_TOO_MANY_COLUMNS, "the files have more than %d columns", SOURCE_COLUMNS_MAX);
    }
    *io_column = b->n++;
    b->types[*io_column] = value_type_of(OID_TEXT);
    b->names[*io_column] = arena_strndup(b->fx->arena, name.p, name.len);
    return b->names[*io_column] != NULL ? ST_OK : ctx_nomem(b->fx->cx, name.len);
}

static Status refuse_type(const Builder *b, uint32_t column, const ValueType *type)
{
    StrBuf text;
    strbuf_init(&text, b->fx->cx->budget);
    type_format(type->oid, type->typmod, &text);
    strbuf_puts(&text, ", but of type ");
    type_format(b->types[column].oid, b->types[column].typmod, &text);
    const Status st = err_set(b->fx->cx->err, ST_DATATYPE_MISMATCH, "column \"%s\" is of type %s in \"%s\"",
                              b->names[column], text.p, b->typed_by[column]->stored.path);
    err_hint(b->fx->cx->err, b->call->format->widen != NULL
                                 ? "Give the types in a column definition list."
                                 : "Read these files by separate calls, and join those by UNION ALL.");
    strbuf_done(&text);
    return st;
}

/* "Type" in one file and "type" in another are one column. If a file has both, they are two, whose values must not mix. */
static Status check_heading(Builder *b, uint32_t column, const ImportHeading *heading)
{
    Headings *h = &b->headings[column];
    h->first = h->first.p != NULL ? h->first : heading->text;
    h->other = str_eq(h->first, heading->text) ? h->other : heading->text;
    h->is_named_by_place |= heading->is_named_by_place;
    if (h->other.p == NULL || !h->is_named_by_place) {
        return ST_OK;
    }
    (void)err_set(b->fx->cx->err, ST_AMBIGUOUS_COLUMN,
                  "column \"%s\" would be \"%s\" in one file and \"%s\" in another", b->names[column], h->first.p,
                  h->other.p);
    err_hint(b->fx->cx->err, "Give the option \"keep-names\": true, or read these files by separate calls.");
    return ST_AMBIGUOUS_COLUMN;
}

static Status add_file(Builder *b, TableFile *file)
{
    const FileFormat *format = b->call->format;
    TRY(ctx_poll(b->fx->cx));
    TRY(format->describe(b->fx, &b->access, b->call->options, file));
    for (uint32_t i = 0, column = 0; i < file->columns.n; i++, column++) {
        const ValueType *type = &file->columns.types[i];
        TRY(column_named(b, str_from(file->columns.names[i]), &column));
        TRY(file->headings != NULL ? check_heading(b, column, &file->headings[i]) : ST_OK);
        ValueType *common = &b->types[column];
        if (b->typed_by[column] == NULL) {
            *common = *type;
            b->typed_by[column] = file->is_untyped[i] ? NULL : file;
        } else if (!file->is_untyped[i] && (type->oid != common->oid || type->typmod != common->typmod)) {
            TRY(format->widen != NULL && format->widen(common, type) ? ST_OK : refuse_type(b, column, type));
        }
    }
    if (file->n_parts > INT32_MAX - b->t->table.n_parts) {
        return err_set(b->fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the files have too many row groups");
    }
    file->first_part = b->t->table.n_parts;
    b->t->table.n_parts += file->n_parts;
    b->t->table.n_rows += file->n_rows;
    return ST_OK;
}

/* From here on the file's columns have the types of the table. */
static Status place_columns(Builder *b, TableFile *file)
{
    Arena *arena = b->fx->arena;
    ValueType *types = ARENA_ARRAY(arena, ValueType, file->columns.n);
    file->places = ARENA_ARRAY(arena, uint16_t, b->t->n_stored);
    file->constants = ARENA_ARRAY(arena, HeapValue, b->n);
    if (types == NULL || file->places == NULL || file->constants == NULL) {
        return ctx_nomem(b->fx->cx, b->n * sizeof *types);
    }
    for (uint32_t column = 0; column < b->t->n_stored; column++) {
        file->places[column] = NOT_STORED;
        file->constants[column].state = HEAP_NULL;
    }
    for (uint32_t i = 0, column = 0; i < file->columns.n; i++, column++) {
        TRY(column_named(b, str_from(file->columns.names[i]), &column));
        types[i] = b->types[column];
        file->places[column] = file->is_untyped[i] && types[i].oid != OID_TEXT ? NOT_STORED : (uint16_t)i;
    }
    file->columns.types = types;
    if (b->call->with_filename) {
        const HeapView path = heap_view(file->stored.path, (uint32_t)strlen(file->stored.path));
        file->constants[b->n - 1] = (HeapValue){.view = path, .state = HEAP_PRESENT};
    }
    return ctx_poll(b->fx->cx);
}

static Status add_constants(Builder *b)
{
    FileTable *t = b->t;
    uint32_t column = t->n_stored = b->n;
    for (uint32_t i = 0; i < t->n_files && b->call->upload == NULL; i++) {
        Str key, value;
        for (const char *path = t->files[i].stored.path; folder_next_key(&path, &key, &value);) {
            TRY(column_named(b, key, &column));
            b->is_key[column] = true;
        }
    }
    const uint32_t keys_end = b->n;
    TRY(b->call->with_filename ? column_named(b, STR_LIT("filename"), &column) : ST_OK);
    if (b->call->with_filename && column < keys_end) {
        return err_set(b->fx->cx->err, ST_DUPLICATE_COLUMN, "the files have a column \"filename\" already");
    }
    for (uint32_t i = 0; i < t->n_files; i++) {
        TRY(place_columns(b, &t->files[i]));
    }
    for (column = 0; column < keys_end; column++) {
        TRY(b->is_key[column] ? folder_read_values(b->fx, t, str_from(b->names[column]), column, &b->types[column])
                              : ST_OK);
    }
    return ST_OK;
}

static Status find_files(Builder *b)
{
    if (b->call->upload != NULL) {
        const StoredFile upload = {.state.bytes = b->call->upload_bytes};
        b->access.place = place_of_upload(b->call->upload);
        return VEC_PUSH(&b->found, upload) ? ST_OK : ctx_nomem(b->fx->cx, sizeof upload);
    }
    const char *path = arena_strndup(b->fx->arena, b->call->path.p, b->call->path.len);
    TRY(path != NULL ? place_of_path(b->fx, path, &b->access.place) : ctx_nomem(b->fx->cx, b->call->path.len));
    return pattern_find_files(&b->access, b->fx->arena, path, &b->found);
}

static Status build(Builder *b, const SourceTable **out_table)
{
    Arena *arena = b->fx->arena;
    TRY(find_files(b));
    FileTable *t = b->t = ARENA_NEW(arena, FileTable);
    TableFile *files = ARENA_ARRAY(arena, TableFile, b->found.n);
    if (t == NULL || files == NULL) {
        return ctx_nomem(b->fx->cx, b->found.n * sizeof *files);
    }
    *t = (FileTable){{.source = b->call->source}, b->call->format, b->access.place, files, (uint32_t)b->found.n, 0};
    for (uint32_t i = 0; i < t->n_files; i++) {
        files[i].stored = b->found.v[i];
        access_choose(&b->access, &b->found.v[i]);
        TRY(t->place.store->prefetch != NULL
                ? t->place.store->prefetch(&b->access, t->n_files - i, t->format->described_by)
                : ST_OK);
        TRY(access_blame(&b->access, add_file(b, &files[i])));
    }
    TRY(add_constants(b));
    t->table.columns = (RecordFields){b->n, arena_copy(arena, b->types, b->n * sizeof *b->types),
                                      arena_copy(arena, b->names, b->n * sizeof *b->names)};
    if (t->table.columns.types == NULL || t->table.columns.names == NULL) {
        return ctx_nomem(b->fx->cx, b->n * sizeof *b->types);
    }
    *out_table = &t->table;
    return ST_OK;
}

Status file_table_describe(FnCtx *fx, const TableCall *call, const SourceTable **out_table)
{
    Builder *b = mem_alloc0(fx->cx->budget, sizeof *b);
    if (b == NULL) {
        return ctx_nomem(fx->cx, sizeof *b);
    }
    b->fx = fx;
    b->call = call;
    b->access.cx = fx->cx;
    b->found.budget = fx->cx->budget;
    const Status st = build(b, out_table);
    access_done(&b->access);
    VEC_DONE(&b->found);
    mem_free(fx->cx->budget, b, sizeof *b);
    return st;
}

uint32_t sources_stored_columns(const SourceTable *table)
{
    return ((const FileTable *)table)->n_stored;
}

Status file_table_estimate(Ctx *cx, const SourceTable *table, uint32_t column, SourceEstimate *out_estimate)
{
    const FileTable *t = (const FileTable *)table;
    StoreAccess access = {.cx = cx, .place = t->place};
    *out_estimate = (SourceEstimate){.distinct = column < t->n_stored ? 0 : t->n_files};
    const Status st = column < t->n_stored && t->format->estimate != NULL
                          ? t->format->estimate(&access, t, column, out_estimate)
                          : ST_OK;
    access_done(&access);
    return st;
}
