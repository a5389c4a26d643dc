/*
 * sources/lake_table.c: refuses the data files of Delta Lake, Hudi and Iceberg tables.
 *
 * The folder of such a table also holds files whose rows were deleted or replaced, and only its log tells which. The log
 * lies beside the data or above it, where a pattern does not look, so it is searched for from the files that were found.
 */
#include "base/try.h"
#include "sources/store_int.h"

typedef struct LakeFormat {
    const char *name;
    const char *log_folder;
    const char *log_suffix; /* of a file in it; empty if the folder's name says enough */
} LakeFormat;

static const LakeFormat FORMATS[] = {
    {"Delta Lake", "_delta_log/", ""},
    {"Hudi", ".hoodie/", ""},
    {"Iceberg", "metadata/", ".metadata.json"},
};

static bool ends_with(const char *text, const char *suffix)
{
    const size_t len = strlen(text), suffix_len = strlen(suffix);
    return len >= suffix_len && strcmp(text + len - suffix_len, suffix) == 0;
}

/* Returns the folder that holds a file or folder. Folders end with their slash, and the working directory is empty. */
static Str parent_of(Str path)
{
    const char *slash = path.len > 1 ? memrchr(path.p, '/', path.len - 1) : NULL;
    return (Str){path.p, slash != NULL ? (size_t)(slash - path.p) + 1 : 0};
}

/* Returns whether nothing lies above a folder: it is the root, the working directory or a bucket. */
static bool is_top(Str folder)
{
    return folder.len <= 1 || str_eq(parent_of(folder), STR_LIT("s3://"));
}

static bool holds(Str folder, Str path)
{
    return path.p != NULL && path.len >= folder.len && memcmp(path.p, folder.p, folder.len) == 0;
}

/* Returns the folder of a file without the folders of its partition, such as year=2026/ or 2026/01/. */
static Str above_partitions(const char *path)
{
    Str folder = parent_of(str_from(path));
    while (!is_top(folder)) {
        const Str parent = parent_of(folder);
        const char *name = path + parent.len;
        if (name[strcspn(name, "=/")] != '=' && name[strspn(name, "0123456789-")] != '/') {
            break;
        }
        folder = parent;
    }
    return folder;
}

typedef struct LogSearch {
    const LakeFormat *format;
    bool is_found;
} LogSearch;

/* ST_FEATURE_NOT_SUPPORTED ends the listing. */
static Status look_at(void *arg, const StoredFile *file)
{
    LogSearch *search = arg;
    search->is_found = ends_with(file->path, search->format->log_suffix);
    if (search->is_found) {
        return ST_FEATURE_NOT_SUPPORTED;
    }
    return file->state.is_folder ? ST_END : ST_OK;
}

static Status refuse_folder(StoreAccess *a, Arena *arena, Str folder)
{
    Error *err = a->cx->err;
    for (const LakeFormat *format = FORMATS; format < FORMATS + ARRAY_LEN(FORMATS); format++) {
        LogSearch search = {.format = format};
        const char *log = arena_printf(arena, "%.*s%s", (int)folder.len, folder.p, format->log_folder);
        if (log == NULL) {
            return ctx_nomem(a->cx, folder.len);
        }
        /* The right to read the files need not reach the folder above them, so a listing that fails finds nothing. */
        if (a->place.store->list(a, log, false, look_at, &search) != ST_OK) {
            err_clear(err);
        }
        if (search.is_found) {
            (void)err_set(err, ST_FEATURE_NOT_SUPPORTED,
                          "reading the files of the %s table in \"%.*s\" is not supported", format->name,
                          (int)folder.len, folder.p);
            err_hint(err, "They include deleted rows. Export the table to plain Parquet files.");
            return ST_FEATURE_NOT_SUPPORTED;
        }
        TRY(ctx_poll(a->cx));
    }
    return ST_OK;
}

/* Searches a folder and those above it, up to one that holds `searched`, whose p may be NULL. */
static Status refuse_folders(StoreAccess *a, Arena *arena, Str folder, Str searched)
{
    /* The folders of Hudi's partitions, and those over which the others spread their files, can have any name. */
    while (!holds(folder, searched)) {
        TRY(refuse_folder(a, arena, folder));
        if (is_top(folder)) {
            break;
        }
        folder = parent_of(folder);
    }
    return ST_OK;
}

Status lake_table_refuse(StoreAccess *a, Arena *arena, const StoredFiles *files)
{
    Str searched = {0};
    for (size_t i = 0; i < files->n; i++) {
        const char *path = files->v[i].path;
        if (ends_with(path, ".parquet")) {
            /* A table can be named like a partition, but searching all partitions would take three requests each. */
            const Str folder = searched.p == NULL ? parent_of(str_from(path)) : above_partitions(path);
            TRY(refuse_folders(a, arena, folder, searched));
            searched = folder;
        }
    }
    return ST_OK;
}
