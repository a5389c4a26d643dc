/*
 * backup/manifest.c: writing and reading a manifest. Its last line holds the SHA-256 of all lines before it.
 */
#include "backup/manifest.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>
#include <yajl/yajl_parse.h>

#include "base/try.h"

#define LAST_LINE_HEAD "\"Manifest-Checksum\": \""
#define LAST_LINE_TAIL "\"}\n"
enum { SHA256_DIGITS = 64, LAST_LINE_BYTES = sizeof LAST_LINE_HEAD - 1 + SHA256_DIGITS + sizeof LAST_LINE_TAIL - 1 };

void manifest_init(Manifest *m, Budget *budget)
{
    *m = (Manifest){.files.budget = budget};
}

void manifest_done(Manifest *m)
{
    VEC_DONE(&m->files);
}

uint64_t manifest_bytes(const Manifest *m)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < m->files.n; i++) {
        bytes += m->files.v[i].bytes;
    }
    return bytes;
}

static int by_path(const void *a, const void *b)
{
    STATIC_ASSERT(offsetof(ManifestFile, path) == 0, "a path serves as a key");
    return strcmp(a, b);
}

const ManifestFile *manifest_find(const Manifest *m, const char *path)
{
    return m->files.n > 0 ? bsearch(path, m->files.v, m->files.n, sizeof *m->files.v, by_path) : NULL;
}

Status manifest_compare(const ManifestFile *listed, const ManifestFile *found, Error *err)
{
    if (listed->bytes != found->bytes) {
        return err_set(err, ST_CORRUPTED,
                       "file \"%s\" of the backup has %" PRIu64 " bytes, but the manifest says %" PRIu64, listed->path,
                       found->bytes, listed->bytes);
    }
    if (listed->kind == found->kind && strcmp(listed->checksum, found->checksum) != 0) {
        return err_set(err, ST_CORRUPTED,
                       "file \"%s\" of the backup is damaged: its checksum differs from the manifest's", listed->path);
    }
    return ST_OK;
}

/* ---- writing ---- */

static void write_path(const char *path, bool encodes, StrBuf *out)
{
    if (!encodes && strpbrk(path, "\"\\") == NULL && utf8_valid(path, strlen(path), NULL)) {
        strbuf_printf(out, "\"Path\": \"%s\"", path);
        return;
    }
    strbuf_puts(out, "\"Encoded-Path\": \"");
    for (; *path != '\0'; path++) {
        strbuf_printf(out, "%02x", (uint8_t)*path);
    }
    strbuf_putc(out, '"');
}

static void write_lsn(const char *name, Lsn lsn, StrBuf *out)
{
    strbuf_printf(out, ", \"%s\": \"%X/%X\"", name, (unsigned)(lsn.v >> 32), (unsigned)(lsn.v & UINT32_MAX));
}

Status manifest_write(const Manifest *m, int64_t time_us, bool encodes_paths, StrBuf *out, Error *err)
{
    const size_t from = out->len;
    const time_t seconds = (time_t)(time_us / 1000000);
    struct tm parts = {0};
    char modified[32] = "", checksum[CHECKSUM_TEXT_BYTES];
    (void)gmtime_r(&seconds, &parts);
    (void)strftime(modified, sizeof modified, "%Y-%m-%d %H:%M:%S GMT", &parts);
    strbuf_puts(out, "{ \"PostgreSQL-Backup-Manifest-Version\": 1,\n\"Files\": [");
    for (size_t i = 0; i < m->files.n; i++) {
        const ManifestFile *f = &m->files.v[i];
        strbuf_puts(out, i == 0 ? "\n{ " : ",\n{ ");
        write_path(f->path, encodes_paths, out);
        strbuf_printf(out, ", \"Size\": %" PRIu64 ", \"Last-Modified\": \"%s\"", f->bytes, modified);
        if (f->kind != CHECKSUM_NONE) {
            strbuf_printf(out, ", \"Checksum-Algorithm\": \"%s\", \"Checksum\": \"%s\"", checksum_name(f->kind),
                          f->checksum);
        }
        strbuf_puts(out, " }");
    }
    strbuf_puts(out, "\n],\n\"WAL-Ranges\": [\n{ \"Timeline\": 1");
    write_lsn("Start-LSN", m->start, out);
    write_lsn("End-LSN", m->stop, out);
    strbuf_puts(out, " }\n],\n");
    TRY(checksum_of(CHECKSUM_SHA256, (Str){out->p + from, out->len - from}, err, checksum));
    strbuf_printf(out, LAST_LINE_HEAD "%s" LAST_LINE_TAIL, checksum);
    return out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* ---- reading: callbacks of yajl, which return 0 to stop it ---- */

enum { DEPTH_TOP = 1, DEPTH_LIST, DEPTH_ENTRY, KEY_BYTES = 48 };

typedef struct Reader {
    Manifest *manifest;
    unsigned depth;
    char key[KEY_BYTES];
    bool in_files, has_version, has_size;
    ManifestFile file;
    const char *problem;
} Reader;

static int refuse(Reader *r, const char *problem)
{
    r->problem = problem;
    return 0;
}

static bool is_key(const Reader *r, unsigned depth, const char *key)
{
    return r->depth == depth && strcmp(r->key, key) == 0;
}

static void copy_text(Str text, char *out, size_t out_bytes)
{
    const size_t len = text.len < out_bytes ? text.len : 0;
    memcpy(out, text.p, len);
    out[len] = '\0';
}

/* At most 15 digits, so that nothing overflows. */
static bool read_number(Str text, int base, uint64_t *out_value)
{
    char digits[16];
    copy_text(text, digits, sizeof digits);
    *out_value = strtoull(digits, NULL, base);
    return text.len > 0 && strspn(digits, base == 16 ? "0123456789abcdefABCDEF" : "0123456789") == text.len;
}

static bool read_lsn(Str text, Lsn *out_lsn)
{
    const char *slash = memchr(text.p, '/', text.len);
    const size_t at = slash != NULL ? (size_t)(slash - text.p) : 0;
    uint64_t high = 0, low = 0;
    const bool is_lsn = slash != NULL && read_number((Str){text.p, at}, 16, &high) &&
                        read_number((Str){slash + 1, text.len - at - 1}, 16, &low) && (high | low) <= UINT32_MAX;
    out_lsn->v = high << 32 | low;
    return is_lsn;
}

static int take_path(Reader *r, Str path)
{
    copy_text(path, r->file.path, sizeof r->file.path);
    return backup_path_is_safe(path) ? 1 : refuse(r, "a path is too long or leads out of the directory");
}

static int take_encoded_path(Reader *r, Str digits)
{
    char path[BACKUP_PATH_BYTES];
    size_t len = 0;
    uint64_t byte = 0;
    while (2 * len + 2 <= digits.len && len < sizeof path && read_number((Str){digits.p + 2 * len, 2}, 16, &byte)) {
        path[len++] = (char)byte;
    }
    return 2 * len == digits.len ? take_path(r, (Str){path, len}) : refuse(r, "an encoded path is not valid");
}

static int on_string(void *arg, const unsigned char *p, size_t len)
{
    Reader *r = arg;
    const Str text = {(const char *)p, len};
    if (is_key(r, DEPTH_ENTRY, "Path")) {
        return take_path(r, text);
    }
    if (is_key(r, DEPTH_ENTRY, "Encoded-Path")) {
        return take_encoded_path(r, text);
    }
    if (is_key(r, DEPTH_ENTRY, "Checksum-Algorithm")) {
        return checksum_find(text, &r->file.kind) ? 1 : refuse(r, "a checksum algorithm is unknown");
    }
    if (is_key(r, DEPTH_ENTRY, "Start-LSN") || is_key(r, DEPTH_ENTRY, "End-LSN")) {
        Lsn *lsn = r->key[0] == 'S' ? &r->manifest->start : &r->manifest->stop;
        return read_lsn(text, lsn) ? 1 : refuse(r, "an LSN is not valid");
    }
    if (is_key(r, DEPTH_ENTRY, "Checksum")) {
        copy_text(text, r->file.checksum, sizeof r->file.checksum);
        return strspn(r->file.checksum, "0123456789abcdef") == len ? 1 : refuse(r, "a checksum is not valid");
    }
    return 1;
}

static int on_number(void *arg, const char *p, size_t len)
{
    Reader *r = arg;
    if (is_key(r, DEPTH_TOP, "PostgreSQL-Backup-Manifest-Version")) {
        r->has_version = str_eq((Str){p, len}, STR_LIT("1"));
    } else if (is_key(r, DEPTH_ENTRY, "Size")) {
        r->has_size = read_number((Str){p, len}, 10, &r->file.bytes);
    }
    return 1;
}

static int on_key(void *arg, const unsigned char *p, size_t len)
{
    Reader *r = arg;
    copy_text((Str){(const char *)p, len}, r->key, sizeof r->key);
    r->in_files = r->depth == DEPTH_TOP ? strcmp(r->key, "Files") == 0 : r->in_files;
    return 1;
}

static int on_open(void *arg)
{
    Reader *r = arg;
    r->file = (ManifestFile){.kind = CHECKSUM_NONE};
    r->has_size = false;
    return ++r->depth <= DEPTH_ENTRY ? 1 : refuse(r, "it is nested too deeply");
}

static int on_close(void *arg)
{
    Reader *r = arg;
    if (r->depth-- != DEPTH_ENTRY || !r->in_files) {
        return 1;
    }
    if (r->file.path[0] == '\0' || !r->has_size || (r->file.kind == CHECKSUM_NONE) != (r->file.checksum[0] == '\0')) {
        return refuse(r, "a file lacks its path, size or checksum");
    }
    return VEC_PUSH(&r->manifest->files, r->file) ? 1 : refuse(r, "there is no memory for its files");
}

static Status refuse_manifest(const char *problem, Error *err)
{
    return err_set(err, ST_CORRUPTED, "file \"" MANIFEST_FILE "\" of the backup is damaged: %s", problem);
}

static Status check_last_line(Str text, Error *err)
{
    char checksum[CHECKSUM_TEXT_BYTES];
    const size_t at = text.len - LAST_LINE_BYTES;
    if (text.len < LAST_LINE_BYTES || memcmp(text.p + at, LAST_LINE_HEAD, strlen(LAST_LINE_HEAD)) != 0) {
        return refuse_manifest("it does not end with its checksum", err);
    }
    TRY(checksum_of(CHECKSUM_SHA256, (Str){text.p, at}, err, checksum));
    return memcmp(text.p + at + strlen(LAST_LINE_HEAD), checksum, SHA256_DIGITS) == 0
               ? ST_OK
               : refuse_manifest("it does not match its checksum", err);
}

static Status sort_files(Manifest *m, Error *err)
{
    if (m->files.n == 0) {
        return refuse_manifest("it lists no file", err);
    }
    qsort(m->files.v, m->files.n, sizeof *m->files.v, by_path);
    for (size_t i = 1; i < m->files.n; i++) {
        if (by_path(&m->files.v[i - 1], &m->files.v[i]) == 0) {
            return refuse_manifest("it lists a file twice", err);
        }
    }
    return ST_OK;
}

Status manifest_parse(Str text, Error *err, Manifest *io_manifest)
{
    static const yajl_callbacks callbacks = {.yajl_number = on_number,
                                             .yajl_string = on_string,
                                             .yajl_start_map = on_open,
                                             .yajl_map_key = on_key,
                                             .yajl_end_map = on_close,
                                             .yajl_start_array = on_open,
                                             .yajl_end_array = on_close};
    Reader r = {.manifest = io_manifest, .problem = "it is not JSON"};
    ASSERT(io_manifest->files.n == 0);
    TRY(check_last_line(text, err));
    yajl_handle parser = yajl_alloc(&callbacks, NULL, &r);
    if (parser == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    const bool is_parsed = yajl_parse(parser, (const unsigned char *)text.p, text.len) == yajl_status_ok &&
                           yajl_complete_parse(parser) == yajl_status_ok;
    yajl_free(parser);
    if (!is_parsed || !r.has_version) {
        return refuse_manifest(is_parsed ? "its version is not 1" : r.problem, err);
    }
    return sort_files(io_manifest, err);
}
