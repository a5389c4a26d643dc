/*
 * import/container/zip.c: an ImportSource as a source of libzip, and libzip's errors as ours.
 */
#include "import/container/zip.h"

#include <zip.h>

#include "base/minmax.h"
#include "base/try.h"

/* libzip takes no allocator. Its directory is charged as a multiple of what it reads while it opens an archive. */
enum { DIRECTORY_BYTES_MAX = 16 * 1024 * 1024, DIRECTORY_FACTOR = 8 };

struct ZipArchive {
    Ctx *cx;
    const Content *content;
    zip_t *zip;
    zip_error_t error;
    uint64_t offset, directory_bytes;
    Status source_status; /* why the source has failed; cx->err has the details */
};

static Status read_bytes(ZipArchive *a, void *out, uint64_t bytes)
{
    const ImportSource *source = a->content->source;
    TRY(ctx_poll(a->cx));
    if (a->zip == NULL) {
        if (a->directory_bytes + bytes > DIRECTORY_BYTES_MAX) {
            return err_set(a->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the ZIP archive's list of files exceeds 16 MB");
        }
        if (!budget_charge(a->cx->budget, bytes * DIRECTORY_FACTOR)) {
            return ctx_nomem(a->cx, bytes * DIRECTORY_FACTOR);
        }
        a->directory_bytes += bytes;
    }
    return bytes > 0 ? source->read(source->arg, a->offset, out, bytes, a->cx->err) : ST_OK;
}

static zip_int64_t read_source(ZipArchive *a, void *out, uint64_t wanted)
{
    const ImportSource *source = a->content->source;
    const uint64_t bytes = MIN(wanted, source->bytes - a->offset);
    a->source_status = a->source_status == ST_OK ? read_bytes(a, out, bytes) : a->source_status;
    if (a->source_status != ST_OK) {
        zip_error_set(&a->error, ZIP_ER_READ, 0);
        return -1;
    }
    a->offset += bytes;
    return (zip_int64_t)bytes;
}

static zip_int64_t serve(void *arg, void *data, zip_uint64_t len, zip_source_cmd_t command)
{
    ZipArchive *a = arg;
    const uint64_t size = a->content->source->bytes;
    switch (command) {
    case ZIP_SOURCE_SUPPORTS: return ZIP_SOURCE_SUPPORTS_SEEKABLE;
    case ZIP_SOURCE_READ: return read_source(a, data, len);
    case ZIP_SOURCE_TELL: return (zip_int64_t)a->offset;
    case ZIP_SOURCE_ERROR: return zip_error_to_data(&a->error, data, len);
    case ZIP_SOURCE_STAT:
        *(zip_stat_t *)data = (zip_stat_t){.valid = ZIP_STAT_SIZE, .size = size};
        return sizeof(zip_stat_t);
    case ZIP_SOURCE_SEEK: {
        const zip_int64_t offset = zip_source_seek_compute_offset(a->offset, size, data, len, &a->error);
        a->offset = offset >= 0 ? (uint64_t)offset : a->offset;
        return offset >= 0 ? 0 : -1;
    }
    default: return 0;
    }
}

static Status fail(const ZipArchive *a, zip_error_t *error)
{
    Error *err = a->cx->err;
    TRY(a->source_status);
    switch (zip_error_code_zip(error)) {
    case ZIP_ER_MEMORY: return ctx_nomem(a->cx, 0);
#ifdef ZIP_ER_TRUNCATED_ZIP
    case ZIP_ER_TRUNCATED_ZIP:
#endif
    case ZIP_ER_NOZIP: return content_fail_truncated(err, "ZIP");
    case ZIP_ER_NOPASSWD:
    case ZIP_ER_ENCRNOTSUPP: (void)err_set(err, ST_FEATURE_NOT_SUPPORTED, "the ZIP archive is encrypted"); break;
    case ZIP_ER_COMPNOTSUPP:
        (void)err_set(err, ST_FEATURE_NOT_SUPPORTED, "the ZIP archive's method of compression is not supported");
        break;
    default: return err_set(err, ST_DATA_EXCEPTION, "the ZIP file is damaged: %s", zip_error_strerror(error));
    }
    err_hint(err, "Unpack it first.");
    return ST_FEATURE_NOT_SUPPORTED;
}

Status zipfile_open(Ctx *cx, const Content *content, ZipArchive **out_archive)
{
    ZipArchive *a = mem_alloc0(cx->budget, sizeof *a);
    if (a == NULL) {
        return ctx_nomem(cx, sizeof *a);
    }
    *a = (ZipArchive){.cx = cx, .content = content};
    zip_error_init(&a->error);
    zip_source_t *source = zip_source_function_create(serve, a, &a->error);
    a->zip = source != NULL ? zip_open_from_source(source, ZIP_RDONLY, &a->error) : NULL;
    if (a->zip == NULL) {
        const Status st = fail(a, &a->error);
        zip_source_free(source);
        zipfile_free(a);
        return st;
    }
    *out_archive = a;
    return ST_OK;
}

void zipfile_free(ZipArchive *a)
{
    if (a == NULL) {
        return;
    }
    if (a->zip != NULL) {
        zip_discard(a->zip);
    }
    zip_error_fini(&a->error);
    budget_release(a->cx->budget, a->directory_bytes * DIRECTORY_FACTOR);
    mem_free(a->cx->budget, a, sizeof *a);
}

bool zipfile_find(const ZipArchive *a, const char *name, uint64_t *out_index)
{
    zip_int64_t index = zip_name_locate(a->zip, name, 0);
    index = index >= 0 ? index : zip_name_locate(a->zip, name, ZIP_FL_NOCASE);
    *out_index = (uint64_t)index;
    return index >= 0;
}

/* macOS adds a hidden file for each file, and for each folder. */
static bool is_visible_file(const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    return name[0] != '\0' && name[0] != '.';
}

Status zipfile_choose(ZipArchive *a, const char *name, uint64_t *out_index, const char **out_name)
{
    Choices files = {.whole = "ZIP archive", .part = "file", .option = "--member", .wanted = name};
    if (name == NULL || !zipfile_find(a, name, out_index)) {
        for (uint64_t i = 0; i < (uint64_t)zip_get_num_entries(a->zip, 0); i++) {
            const char *path = zip_get_name(a->zip, i, 0);
            if (path != NULL && is_visible_file(path)) {
                choices_add(&files, path);
                *out_index = i;
            }
        }
        TRY(choices_check(&files, a->cx->err));
    }
    *out_name = zip_get_name(a->zip, *out_index, 0);
    return *out_name != NULL ? ST_OK : fail(a, zip_get_error(a->zip));
}

/* Some builds of libzip have xz and zstd, which fill a window of up to the member's size. */
static size_t decompressor_bytes(const zip_stat_t *facts)
{
    enum { DEFLATE_BYTES = 64 << 10, BZIP2_BYTES = 4 << 20, WINDOW_BYTES_MAX = 128 << 20 };
    switch (facts->comp_method) {
    case ZIP_CM_STORE: return 0;
    case ZIP_CM_DEFLATE: return DEFLATE_BYTES;
    case ZIP_CM_BZIP2: return BZIP2_BYTES;
    default: return facts->size < WINDOW_BYTES_MAX ? (size_t)facts->size : WINDOW_BYTES_MAX;
    }
}

Status zipfile_member_open(ZipMember *m, ZipArchive *a, uint64_t index)
{
    zip_stat_t facts;
    *m = (ZipMember){.archive = a};
    if (zip_stat_index(a->zip, index, 0, &facts) != 0) {
        return fail(a, zip_get_error(a->zip));
    }
    TRY(content_check_size(a->content, facts.size, a->cx->err));
    m->name = facts.name;
    m->bytes_left = facts.size;
    m->file = zip_fopen_index(a->zip, index, 0);
    TRY(m->file != NULL ? ST_OK : fail(a, zip_get_error(a->zip)));
    const size_t bytes = decompressor_bytes(&facts);
    TRY(budget_charge(a->cx->budget, bytes) ? ST_OK : ctx_nomem(a->cx, bytes));
    m->charged_bytes = bytes;
    return ST_OK;
}

void zipfile_member_done(ZipMember *m)
{
    if (m->file != NULL) {
        (void)zip_fclose(m->file);
        budget_release(m->archive->cx->budget, m->charged_bytes);
    }
    *m = (ZipMember){0};
}

Status zipfile_member_read(ZipMember *m, char *out, size_t room_bytes, size_t *out_bytes)
{
    size_t bytes = 0;
    TRY(ctx_poll(m->archive->cx));
    for (zip_int64_t n = 1; n > 0 && bytes < room_bytes; bytes += (size_t)n) {
        n = zip_fread(m->file, out + bytes, room_bytes - bytes);
        TRY(n >= 0 ? ST_OK : fail(m->archive, zip_file_get_error(m->file)));
    }
    if (bytes != MIN(m->bytes_left, room_bytes)) {
        return err_set(m->archive->cx->err, ST_DATA_EXCEPTION,
                       "the ZIP file is damaged: %s has another size than it states",
                       import_show(str_from(m->name)).text);
    }
    m->bytes_left -= bytes;
    *out_bytes = bytes;
    return ST_OK;
}
