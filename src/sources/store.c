/*
 * sources/store.c: the kinds of FileStore.
 */
#include <stdio.h>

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

static const FileStore local_store = {16 << 10, find_local, list_local, read_local};

/* ---- object storage ---- */

static Status need_client(StoreAccess *a)
{
    return a->client != NULL ? ST_OK : s3_client_new(a->cx, a->place.arg, &a->client);
}

/* Some tools mark a folder by an empty object. */
static Status visit_object(void *arg, const char *address, const S3Object *object)
{
    const Visit *v = arg;
    return object == NULL || address[strlen(address) - 1] == '/'
               ? ST_OK
               : v->visit(v->arg, &(StoredFile){address, {.bytes = object->bytes}, object->etag});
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

static Status read_object(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    StoreAccess *a = arg;
    S3Object object = {.bytes = a->file->state.bytes};
    (void)err;
    (void)snprintf(object.etag, sizeof object.etag, "%s", a->file->etag);
    TRY(need_client(a));
    return s3_read(a->cx, a->client, a->file->path, &object, offset, bytes, out);
}

static const FileStore s3_store = {2 << 20, find_object, list_objects, read_object};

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
