/*
 * sources/store.c: the kinds of FileStore.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "s3/s3.h"
#include "session/foreign_command.h"
#include "session/services.h"
#include "sources/store_int.h"

typedef struct Visit {
    StoreVisitor *visit;
    void *arg;
    size_t hidden_bytes; /* at the start of each path */
} Visit;

/* ---- files of the server ---- */

static Status visit_local(void *arg, const char *path, const UserFile *file)
{
    const Visit *v = arg;
    return v->visit(v->arg, &(StoredFile){.path = path + v->hidden_bytes, .state = *file});
}

static Status find_local(StoreAccess *a, const char *path, StoreVisitor *visit, void *arg)
{
    UserFile file = {0};
    TRY(user_file_stat(path, a->cx->err, &file));
    return visit_local(&(Visit){visit, arg, 0}, path, &file);
}

/* The visitor itself says which folders it wants. */
static Status list_local(StoreAccess *a, const char *prefix, bool is_deep, StoreVisitor *visit, void *arg)
{
    (void)is_deep;
    const char *slash = strrchr(prefix, '/');
    const char *folder = slash != NULL ? arena_strndup(a->cx->arena, prefix, (size_t)(slash - prefix) + 1) : "./";
    if (folder == NULL) {
        return ctx_nomem(a->cx, strlen(prefix));
    }
    return user_file_walk(folder, visit_local, &(Visit){visit, arg, slash != NULL ? 0 : strlen(folder)}, a->cx->err);
}

static Status read_local(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    StoreAccess *a = arg;
    TRY(a->has_fd ? ST_OK : user_file_open(a->file->path, err, &a->fd));
    a->has_fd = true;
    return user_file_read(a->fd, &a->file->state, offset, out, bytes, err);
}

static const FileStore local_store = {16 << 10, find_local, list_local, read_local, NULL};

/* ---- object storage ---- */

enum { OBJECT_READ_BYTES_MIN = 2 << 20, TAIL_BYTES = 64 << 10, PREFETCH_BYTES_MAX = 4 << 20 };

/* One range for each of `n` files that follow each other in an array. */
typedef struct Prefetch {
    const StoredFile *first;
    size_t n;
    S3Range ranges[S3_BATCH_MAX];
    StrBuf bytes;
} Prefetch;

static Status need_client(StoreAccess *a)
{
    return a->client != NULL ? ST_OK : s3_client_new(a->cx, a->place.arg, &a->client);
}

static Status visit_object(void *arg, const char *address, const S3Object *object)
{
    const Visit *v = arg;
    return object == NULL ? ST_OK : v->visit(v->arg, &(StoredFile){address, {.bytes = object->bytes}, object->etag});
}

static Status find_object(StoreAccess *a, const char *path, StoreVisitor *visit, void *arg)
{
    S3Object object = {0};
    const char *slash = strrchr(path + strlen(S3_SCHEME), '/');
    TRY(need_client(a));
    TRY(slash != NULL && slash[1] != '\0' ? s3_stat(a->cx, a->client, path, &object) : ST_OK);
    return object.bytes > 0 ? visit_object(&(Visit){visit, arg, 0}, path, &object) : ST_FILE_NOT_FOUND;
}

static Status list_objects(StoreAccess *a, const char *prefix, bool is_deep, StoreVisitor *visit, void *arg)
{
    TRY(need_client(a));
    return s3_list(a->cx, a->client, prefix, is_deep ? S3_ALL_LEVELS : S3_ONE_LEVEL, visit_object,
                   &(Visit){visit, arg, 0});
}

static S3Range range_of(const StoredFile *file, uint64_t offset, size_t len)
{
    S3Range range = {.address = file->path, .object.bytes = file->state.bytes, .offset = offset, .len = len};
    (void)snprintf(range.object.etag, sizeof range.object.etag, "%s", file->etag);
    return range;
}

/* Of a->file; NULL = none. */
static const S3Range *prefetched(const StoreAccess *a)
{
    const Prefetch *p = a->prefetch;
    return p != NULL && p->n > 0 && a->file >= p->first && a->file < p->first + p->n ? &p->ranges[a->file - p->first]
                                                                                     : NULL;
}

static Status fill_prefetch(StoreAccess *a, size_t n_files, FileEnd end)
{
    Prefetch *p = a->prefetch;
    const size_t wanted = end == FILE_TAIL ? TAIL_BYTES : OBJECT_READ_BYTES_MIN;
    size_t n = 0, total = 0;
    p->n = 0;
    for (; n < n_files && n < S3_BATCH_MAX && total < PREFETCH_BYTES_MAX; n++) {
        const uint64_t bytes = a->file[n].state.bytes, len = MIN(bytes, wanted);
        p->ranges[n] = range_of(&a->file[n], end == FILE_TAIL ? bytes - len : 0, len);
        total += len;
    }
    TRY(strbuf_reserve(&p->bytes, total) ? need_client(a) : ctx_nomem(a->cx, total));
    for (size_t i = 0, at = 0; i < n; at += p->ranges[i++].len) {
        p->ranges[i].bytes = p->bytes.p + at;
    }
    TRY(s3_read_batch(a->cx, a->client, p->ranges, n));
    p->first = a->file;
    p->n = n;
    return ST_OK;
}

static Status prefetch_objects(StoreAccess *a, size_t n, FileEnd end)
{
    if (n == 1 || prefetched(a) != NULL) {
        return ST_OK;
    }
    if (a->prefetch == NULL) {
        a->prefetch = mem_alloc0(a->cx->budget, sizeof *a->prefetch);
        if (a->prefetch == NULL) {
            return ctx_nomem(a->cx, sizeof *a->prefetch);
        }
        strbuf_init(&a->prefetch->bytes, a->cx->budget);
    }
    return fill_prefetch(a, n, end);
}

static Status read_object(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    StoreAccess *a = arg;
    const S3Range *known = prefetched(a);
    (void)err;
    if (known != NULL && bytes > 0 && offset >= known->offset && offset + bytes <= known->offset + known->len) {
        memcpy(out, (const char *)known->bytes + (offset - known->offset), bytes);
        return ST_OK;
    }
    S3Range range = range_of(a->file, offset, bytes);
    range.bytes = out;
    TRY(need_client(a));
    return s3_read_batch(a->cx, a->client, &range, 1);
}

static const FileStore s3_store = {OBJECT_READ_BYTES_MIN, find_object, list_objects, read_object, prefetch_objects};

static Status place_in_s3(FnCtx *fx, StorePlace *out_place)
{
    Session *s = fx->cx->session;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "reading s3:// addresses here is not supported");
    }
    const S3Config config = s3_config_of_settings(engine_settings(s->engine), vfs_root(session_directory(s)));
    *out_place = (StorePlace){&s3_store, arena_copy(fx->arena, &config, sizeof config)};
    return out_place->arg != NULL ? ST_OK : ctx_nomem(fx->cx, sizeof config);
}

/* ---- uploads ---- */

static Status read_upload(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    return temp_read(((StoreAccess *)arg)->place.arg, out, bytes, offset, err);
}

static const FileStore upload_store = {.read_bytes_min = 16 << 10, .read = read_upload};

/* ---- any ---- */

Status place_of_path(FnCtx *fx, const char *path, StorePlace *out_place)
{
    const size_t scheme_bytes = strspn(path, "abcdefghijklmnopqrstuvwxyz0123456789");
    if (fx->cx->session != NULL && session_is_participant(fx->cx->session)) { /* its node may have other files */
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "cannot read files in a trigger or function that runs in a shard");
    }
    if (s3_is_address(str_from(path))) {
        return place_in_s3(fx, out_place);
    }
    if (strncmp(path + scheme_bytes, "://", strlen("://")) == 0) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "reading %.*s:// addresses is not supported",
                       (int)scheme_bytes, path);
    }
    *out_place = (StorePlace){.store = &local_store};
    return ST_OK;
}

StorePlace place_of_upload(TempFile *file)
{
    return (StorePlace){&upload_store, file};
}

void access_choose(StoreAccess *a, const StoredFile *file)
{
    if (a->has_fd) {
        user_file_close(a->fd);
    }
    a->has_fd = false;
    a->file = file;
}

void access_done(StoreAccess *a)
{
    access_choose(a, NULL);
    s3_client_free(a->client);
    if (a->prefetch != NULL) {
        strbuf_done(&a->prefetch->bytes);
        mem_free(a->cx->budget, a->prefetch, sizeof *a->prefetch);
    }
}

static bool is_interrupt(Status st)
{
    return strncmp(status_sqlstate(st), "57", 2) == 0 || strncmp(status_sqlstate(st), "25", 2) == 0;
}

Status access_blame(const StoreAccess *a, Status st)
{
    Error *err = a->cx->err, cause;
    if (st == ST_OK || err->message == NULL || a->file->path == NULL || is_interrupt(st) ||
        (a->file->etag != NULL && strstr(err->message, a->file->path) != NULL)) {
        return st;
    }
    err_copy(&cause, err);
    err_clear(err);
    (void)err_set(err, st, "could not read \"%s\": %s", a->file->path, cause.message);
    if (cause.detail != NULL) {
        err_detail(err, "%s", cause.detail);
    }
    if (cause.hint != NULL) {
        err_hint(err, "%s", cause.hint);
    }
    if (cause.context != NULL) {
        err_context(err, "%s", cause.context);
    }
    return st;
}
