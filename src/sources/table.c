/*
 * sources/table.c: finds the files, has the format describe them, and adds the columns that they do not store.
 */
#include "sources/table_int.h"

Status file_table_check_room(Ctx *cx, uint32_t n_columns)
{
    return n_columns < SOURCE_COLUMNS_MAX
               ? ST_OK
               : err_set(cx->err, ST_TOO_MANY_COLUMNS, "the files have more than %d columns", SOURCE_COLUMNS_MAX);
}

static uint32_t count_spellings(const char *const *names, uint32_t n, Str *io_name)
{
    uint32_t count = 0;
    for (uint32_t i = 0; names != NULL && i < n; i++) {
        if (str_eq_ascii_nocase(str_from(names[i]), *io_name)) {
            *io_name = str_from(names[i]);
            count++;
        }
    }
    return count;
}

/* A declared column takes its key in any case. Otherwise it would be NULL below the folders with another spelling. */
static FolderKey key_named(const TableBuilder *b, Str name)
{
    Str own = name;
    const bool is_declared = count_spellings(b->call->declared.names, b->call->declared.n, &own) == 1 &&
                             count_spellings(b->columns.names, b->t->n_stored, &own) == 0;
    return (FolderKey){is_declared ? own : name, is_declared};
}

/* Finds the column, or adds it. Paths mostly have their keys in the same order, so the search begins at *io_column. */
static Status column_named(TableBuilder *b, Str name, uint32_t *io_column)
{
    for (uint32_t i = 0; i < b->columns.n; i++) {
        if (str_eq(str_from(b->columns.names[(*io_column + i) % b->columns.n]), name)) {
            *io_column = (*io_column + i) % b->columns.n;
            return ST_OK;
        }
    }
    TRY(file_table_check_room(b->fx->cx, b->columns.n));
    *io_column = b->columns.n++;
    b->columns.types[*io_column] = value_type_of(OID_TEXT);
    b->columns.names[*io_column] = arena_strndup(b->fx->arena, name.p, name.len);
    return b->columns.names[*io_column] != NULL ? ST_OK : ctx_nomem(b->fx->cx, name.len);
}

Status file_table_choose(TableBuilder *b, uint32_t file)
{
    const FileTable *t = b->t;
    access_choose(&b->access, &b->found.v[file]);
    TRY(ctx_poll(b->fx->cx));
    return t->place.store->prefetch != NULL
               ? t->place.store->prefetch(&b->access, t->n_files - file, t->format->described_by)
               : ST_OK;
}

static Status add_parts(TableBuilder *b, TableFile *file)
{
    if (file->n_parts > INT32_MAX - b->t->table.n_parts) {
        return err_set(b->fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the files have too many row groups");
    }
    file->first_part = b->t->table.n_parts;
    b->t->table.n_parts += file->n_parts;
    b->t->table.n_rows += file->n_rows;
    return ST_OK;
}

static Status place_columns(TableBuilder *b, TableFile *file)
{
    Arena *arena = b->fx->arena;
    ValueType *types = ARENA_ARRAY(arena, ValueType, file->columns.n);
    const char **names = ARENA_ARRAY(arena, const char *, file->columns.n);
    file->places = ARENA_ARRAY(arena, uint16_t, b->t->n_stored);
    file->constants = ARENA_ARRAY(arena, HeapValue, b->columns.n);
    if (types == NULL || names == NULL || file->places == NULL || file->constants == NULL) {
        return ctx_nomem(b->fx->cx, b->columns.n * sizeof *types);
    }
    for (uint32_t column = 0; column < b->t->n_stored; column++) {
        file->places[column] = NOT_STORED;
        file->constants[column].state = HEAP_NULL;
    }
    for (uint32_t i = 0; i < file->columns.n; i++) {
        types[i] = b->columns.types[file->numbers[i]];
        names[i] = b->columns.names[file->numbers[i]];
        file->places[file->numbers[i]] = (uint16_t)i;
    }
    file->columns.names = names;
    file->columns.types = types;
    if (b->call->with_filename) {
        const HeapView path = heap_view(file->stored.path, (uint32_t)strlen(file->stored.path));
        file->constants[b->columns.n - 1] = (HeapValue){.view = path, .state = HEAP_PRESENT};
    }
    return ctx_poll(b->fx->cx);
}

static Status add_constants(TableBuilder *b)
{
    FileTable *t = b->t;
    uint32_t column = t->n_stored = b->columns.n;
    for (uint32_t i = 0; i < t->n_files && b->call->upload == NULL; i++) {
        Str key, value;
        for (const char *path = t->files[i].stored.path; folder_next_key(&path, &key, &value);) {
            TRY(column_named(b, key_named(b, key).name, &column));
            b->is_key[column] = true;
        }
    }
    const uint32_t keys_end = b->columns.n;
    TRY(b->call->with_filename ? column_named(b, STR_LIT("filename"), &column) : ST_OK);
    if (b->call->with_filename && column < keys_end) {
        return err_set(b->fx->cx->err, ST_DUPLICATE_COLUMN, "the files have a column \"filename\" already");
    }
    for (uint32_t i = 0; i < t->n_files; i++) {
        TRY(place_columns(b, &t->files[i]));
    }
    for (column = 0; column < keys_end; column++) {
        TRY(b->is_key[column] ? folder_read_values(b->fx, t, key_named(b, str_from(b->columns.names[column])), column,
                                                   &b->columns.types[column])
                              : ST_OK);
    }
    return ST_OK;
}

static Status find_files(TableBuilder *b)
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

static Status build(TableBuilder *b, const SourceTable **out_table)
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
    }
    TRY(t->format->describe(b));
    for (uint32_t i = 0; i < t->n_files; i++) {
        TRY(add_parts(b, &files[i]));
    }
    TRY(add_constants(b));
    t->table.columns =
        (RecordFields){b->columns.n, arena_copy(arena, b->columns.types, b->columns.n * sizeof *b->columns.types),
                       arena_copy(arena, b->columns.names, b->columns.n * sizeof *b->columns.names)};
    if (t->table.columns.types == NULL || t->table.columns.names == NULL) {
        return ctx_nomem(b->fx->cx, b->columns.n * sizeof *b->columns.types);
    }
    *out_table = &t->table;
    return ST_OK;
}

Status file_table_describe(FnCtx *fx, const TableCall *call, const SourceTable **out_table)
{
    TableBuilder *b = mem_alloc0(fx->cx->budget, sizeof *b);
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

static Status list_paths(Ctx *cx, const char *folder, StoredFiles *found, const char ***out_paths)
{
    StoreAccess access = {.cx = cx};
    Str key, value;
    TRY(place_of_path(&(FnCtx){.cx = cx, .arena = cx->arena}, folder, &access.place));
    TRY(pattern_find_files(&access, cx->arena, folder, found));
    const char **paths = ARENA_ARRAY(cx->arena, const char *, found->n);
    for (size_t i = 0; paths != NULL && i < found->n; i++) {
        paths[i] = found->v[i].path;
        if (folder_next_key(&(const char *){paths[i] + strlen(folder)}, &key, &value)) {
            (void)err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                          "the column \"%.*s\" in the path \"%s\" cannot be imported", (int)key.len, key.p, paths[i]);
            err_hint(cx->err, "read_csv and read_json read such a folder on the server.");
            return ST_FEATURE_NOT_SUPPORTED;
        }
    }
    *out_paths = paths;
    return paths != NULL ? ST_OK : ctx_nomem(cx, found->n * sizeof *paths);
}

Status sources_list_folder(Ctx *cx, const char *folder, const char ***out_paths, uint32_t *out_n)
{
    StoredFiles found = {.budget = cx->budget};
    const Status st = list_paths(cx, folder, &found, out_paths);
    *out_n = (uint32_t)found.n;
    VEC_DONE(&found);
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
