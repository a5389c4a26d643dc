/*
 * sysinfo/files/contents.c: pg_read_file, pg_read_binary_file and pg_stat_file, on this node's files.
 *
 * Only regular files are read, because a pipe or a device could make the call wait without end.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/minmax.h"
#include "catalog/objects/routine.h"
#include "sysinfo/files/directory.h"
#include "types/text/database_bytes.h"
#include "types/text/text_format.h"

enum { STEP_BYTES = 256 << 10 };

/* What a call asks for. */
typedef struct FilePart {
    const char *shown; /* the file's name in errors */
    const char *path;
    int64_t offset; /* a negative one counts from the end */
    int64_t bytes_max;
    bool may_be_missing;
} FilePart;

static Status name_file(SysRow *r, Str given, FilePart *io_part)
{
    io_part->shown = arena_strndup(r->cx->arena, given.p, given.len);
    if (io_part->shown == NULL) {
        (void)ctx_nomem(r->cx, given.len);
        return ST_OUT_OF_MEMORY;
    }
    TRY(catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->session->role, 0));
    return sys_permitted_path(r, given, &io_part->path);
}

/* ---- reading ---- */

/* Reads to the end of the file whatever its size says, because the files of /proc have the size 0. */
static Status read_from(SysRow *r, const FilePart *part, int fd, int64_t offset)
{
    StrBuf *out = &r->text;
    while ((int64_t)out->len < part->bytes_max) {
        const size_t wanted = (size_t)MIN(part->bytes_max - (int64_t)out->len, (int64_t)STEP_BYTES);
        TRY(strbuf_reserve(out, wanted) ? ctx_poll(r->cx) : ctx_nomem(r->cx, out->len + wanted));
        const ssize_t n = pread(fd, out->p + out->len, wanted, offset + (int64_t)out->len);
        if (n == 0) {
            return ST_OK;
        }
        if (n < 0 && errno != EINTR) {
            return sys_file_error(r, "read file", part->shown, errno);
        }
        out->len += n > 0 ? (size_t)n : 0;
        if (out->len > VALUE_BYTES_MAX) {
            return sys_fail(r, ST_PROGRAM_LIMIT_EXCEEDED, "file length too large");
        }
    }
    return ST_OK;
}

static Status read_open_file(SysRow *r, const FilePart *part, int fd)
{
    struct stat facts;
    if (fstat(fd, &facts) != 0) {
        return sys_file_error(r, "stat file", part->shown, errno);
    }
    if (!S_ISREG(facts.st_mode)) {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a regular file", part->shown);
    }
    const int64_t offset = part->offset >= 0 ? part->offset : facts.st_size + part->offset;
    if (offset < 0) {
        return sys_file_error(r, "seek in file", part->shown, EINVAL);
    }
    if (offset > facts.st_size) { /* This also keeps the server's own memory in /proc out of reach. */
        return ST_OK;
    }
    if (MIN(facts.st_size - offset, part->bytes_max) > VALUE_BYTES_MAX) {
        return sys_fail(r, ST_PROGRAM_LIMIT_EXCEEDED, "file length too large");
    }
    return read_from(r, part, fd, offset);
}

/* The arguments are the name, optionally the offset and the length, and then optionally missing_ok. */
static Status part_of_call(SysRow *r, FilePart *out_part)
{
    const bool has_range = r->n_args >= 3;
    *out_part = (FilePart){.offset = has_range ? sys_i64(r, 1) : 0,
                           .bytes_max = has_range ? sys_i64(r, 2) : INT64_MAX,
                           .may_be_missing = r->n_args == 4 && sys_bool(r, 3)};
    TRY(name_file(r, sys_str(r, 0), out_part));
    if (out_part->bytes_max < 0) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "requested length cannot be negative");
    }
    return has_range && out_part->bytes_max > VALUE_BYTES_MAX
               ? sys_fail(r, ST_INVALID_PARAMETER_VALUE, "requested length too large")
               : ST_OK;
}

SYS_FN(read_bytes)
{
    FilePart part;
    TRY(part_of_call(r, &part));
    const int fd = open(part.path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT && part.may_be_missing ? sys_null(r) : sys_file_error(r, "open file", part.shown, errno);
    }
    const Status st = read_open_file(r, &part, fd);
    close(fd);
    return st;
}

/* The file has the encoding of the database. */
SYS_FN(read_text)
{
    TRY(read_bytes_row(r));
    const Str bytes = strbuf_str(&r->text);
    Str text = bytes;
    TRY(text_from_database_bytes(r->cx, fn_encoding(r->fx), r->cx->arena, &text));
    TRY(check_utf8(r->cx->err, text));
    if (text.p != bytes.p) {
        strbuf_reset(&r->text);
        strbuf_append(&r->text, text.p, text.len);
    }
    return ST_OK;
}

/* ---- pg_stat_file ---- */

static Status stat_file(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    struct stat facts;
    FilePart part = {.may_be_missing = fx->call->fn->nargs == 2 && *(const uint8_t *)values[1] != 0};
    TRY(sys_begin(fx, &r));
    TRY(name_file(&r, strview_str(values[0]), &part));
    if (stat(part.path, &facts) != 0) {
        return errno == ENOENT && part.may_be_missing ? ST_OK : sys_file_error(&r, "stat file", part.shown, errno);
    }
    const int64_t bytes = facts.st_size, accessed = sys_timestamp_of(facts.st_atime),
                  modified = sys_timestamp_of(facts.st_mtime), changed = sys_timestamp_of(facts.st_ctime);
    const bool is_directory = S_ISDIR(facts.st_mode);
    return srf_add(fx, state, (const void *[]){&bytes, &accessed, &modified, &changed, NULL, &is_directory});
}

#define READER(prosrc, kernel) SYS(prosrc, kernel, FN_READS_SESSION, .since_format = 7)
static const KernelDef kernels[] = {
    READER("pg_read_file_all", read_text),
    READER("pg_read_file_off_len", read_text),
    READER("pg_read_file_v2", read_text),
    READER("pg_read_binary_file_all", read_bytes),
    READER("pg_read_binary_file_off_len", read_bytes),
    READER("pg_read_binary_file", read_bytes),
};
static const SrfDef srfs[] = {
    {.fn = 2623, .rows = stat_file, .flags = FN_READS_SESSION, .since_format = 7},
    {.fn = 3307, .rows = stat_file, .flags = FN_READS_SESSION, .since_format = 7},
};
const SysList sys_file_contents_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
