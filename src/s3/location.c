/*
 * s3/location.c: see location.h.
 */
#include "s3/location.h"

#include <stdio.h>
#include <stdlib.h>

#include "os/process.h"
#include "os/tree.h"
#include "os/vfs_ops.h"
#include "s3/s3_int.h"

typedef struct Bucket {
    Vfs head; /* its root has no slash at its end */
    S3Client *client;
    const _Atomic uint32_t *interrupts;
} Bucket;

typedef struct BucketFile {
    File head;
    S3Object object;
    S3Upload *upload; /* until file_sync */
} BucketFile;

/* What one call needs. */
typedef struct Access {
    Ctx cx;
    Error unwanted;
    S3Client *client;
    char address[PATH_MAX]; /* one that is cut is still too long to be valid */
} Access;

static void access_file(Vfs *v, const char *path, Error *err, Access *out)
{
    const Bucket *b = (const Bucket *)v;
    err_clear(&out->unwanted);
    ctx_init(&out->cx, err != NULL ? err : &out->unwanted, v->budget, NULL);
    out->cx.intr = b->interrupts;
    out->client = b->client;
    (void)snprintf(out->address, sizeof out->address, "%s/%s", v->root, path);
}

static void access_folder(Vfs *v, const char *path, Error *err, Access *out)
{
    access_file(v, path, err, out);
    const size_t len = strlen(out->address);
    (void)snprintf(out->address + len, sizeof out->address - len, "%s", path[0] != '\0' ? "/" : "");
}

/* ---- files ---- */

static void bucket_close(File *f)
{
    Budget *budget = f->vfs->budget;
    s3_upload_free(((BucketFile *)f)->upload);
    file_done_head(f);
    mem_free(budget, f, sizeof(BucketFile));
}

static Status bucket_open(Vfs *v, const char *path, uint32_t flags, Error *err, File **out_file)
{
    Access a;
    ASSERT(flags == FILE_READONLY || flags == FILE_CREATE);
    access_file(v, path, err, &a);
    BucketFile *f = mem_alloc0(v->budget, sizeof *f);
    if (f == NULL || !file_init_head(&f->head, v, path)) {
        mem_free(v->budget, f, f != NULL ? sizeof *f : 0);
        return ctx_nomem(&a.cx, sizeof *f);
    }
    f->head.is_readonly = flags == FILE_READONLY;
    const Status st = f->head.is_readonly ? s3_stat(&a.cx, a.client, a.address, &f->object)
                                          : s3_upload_begin(&a.cx, a.client, a.address, &f->upload);
    if (st != ST_OK) {
        bucket_close(&f->head);
        return st;
    }
    *out_file = &f->head;
    return ST_OK;
}

static Status bucket_size(File *f, Error *err, uint64_t *out_bytes)
{
    (void)err;
    *out_bytes = ((const BucketFile *)f)->object.bytes;
    return ST_OK;
}

static Status bucket_read(File *f, void *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    const S3Object *object = &((const BucketFile *)f)->object;
    Access a;
    ASSERT(f->is_readonly);
    *out_errno = 0;
    access_file(f->vfs, f->path, err, &a);
    return offset + len > object->bytes ? ST_END : s3_read(&a.cx, a.client, a.address, object, offset, len, buf);
}

static Status bucket_write(File *f, const void *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    BucketFile *own = (BucketFile *)f;
    Access a;
    ASSERT(own->upload != NULL && offset == own->object.bytes);
    *out_errno = 0;
    access_file(f->vfs, f->path, err, &a);
    own->object.bytes += len;
    return s3_upload_write(&a.cx, own->upload, (Str){buf, len});
}

static Status bucket_sync(File *f, Error *err, int *out_errno)
{
    BucketFile *own = (BucketFile *)f;
    Access a;
    ASSERT(own->upload != NULL);
    *out_errno = 0;
    access_file(f->vfs, f->path, err, &a);
    const Status st = s3_upload_finish(&a.cx, own->upload);
    s3_upload_free(own->upload);
    own->upload = NULL;
    return st;
}

/* ---- names ---- */

typedef struct Names {
    size_t prefix_len;
    Status (*fn)(void *arg, const char *name);
    void *arg;
} Names;

static Status give_name(void *arg, const char *address, const S3Object *object)
{
    const Names *names = arg;
    const char *rest = address + names->prefix_len;
    char name[PATH_MAX];
    (void)object;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(rest, "/"), rest);
    return name[0] != '\0' ? names->fn(names->arg, name) : ST_OK;
}

static Status bucket_list(Vfs *v, const char *path, Status (*fn)(void *arg, const char *name), void *arg, Error *err)
{
    Access a;
    access_folder(v, path, err, &a);
    return s3_list(&a.cx, a.client, a.address, S3_ONE_LEVEL, give_name, &(Names){strlen(a.address), fn, arg});
}

static Status stop_at_match(void *arg, const char *address, const S3Object *object)
{
    const char *wanted = arg, *rest = address + strlen(wanted);
    (void)object;
    return rest[-1] == '/' || rest[0] == '\0' || rest[0] == '/' ? ST_END : ST_OK;
}

/* One listing finds a file or a folder, and tells a missing bucket from a missing key. */
static Status bucket_exists(Vfs *v, const char *path, Error *err, bool *out_exists)
{
    Access a;
    access_file(v, path, err, &a);
    const Status st = s3_list(&a.cx, a.client, a.address, S3_ONE_LEVEL, stop_at_match, a.address);
    TRY(st == ST_END ? ST_OK : st);
    *out_exists = st == ST_END;
    return ST_OK;
}

static Status bucket_unlink(Vfs *v, const char *path, Error *err)
{
    Access a;
    access_file(v, path, err, &a);
    return s3_delete(&a.cx, a.client, a.address);
}

static Status needs_nothing(Vfs *v, const char *path, Error *err)
{
    (void)v, (void)path, (void)err;
    return ST_OK;
}

static void bucket_free(Vfs *v)
{
    Budget *budget = v->budget;
    s3_client_free(((Bucket *)v)->client);
    vfs_done_head(v);
    mem_free(budget, v, sizeof(Bucket));
}

static const VfsOps BUCKET_OPS = {.free = bucket_free,
                                  .open = bucket_open,
                                  .mkdir = needs_nothing,
                                  .unlink = bucket_unlink,
                                  .exists = bucket_exists,
                                  .sync_dir = needs_nothing,
                                  .list = bucket_list,
                                  .close = bucket_close,
                                  .size = bucket_size,
                                  .read = bucket_read,
                                  .write = bucket_write,
                                  .sync = bucket_sync};

/* ---- locations ---- */

bool location_is_bucket(const Vfs *vfs)
{
    return vfs->ops == &BUCKET_OPS;
}

const char *location_absolute(const Vfs *vfs, char buffer[PATH_MAX])
{
    return !location_is_bucket(vfs) && realpath(vfs->root, buffer) != NULL ? buffer : vfs->root;
}

void location_resolve(Str directory, Str location, StrBuf *out)
{
    if (!s3_is_address(location)) {
        os_resolve_path(directory, location, out);
        return;
    }
    while (location.len > strlen(S3_SCHEME) && location.p[location.len - 1] == '/') {
        location.len--;
    }
    strbuf_append(out, location.p, location.len);
}

static Status bucket_new(Ctx *cx, S3Client *client, const char *address, Vfs **out_vfs)
{
    S3Address parsed;
    TRY(s3_address_parse(address, cx->err, &parsed));
    Bucket *b = mem_alloc0(cx->budget, sizeof *b);
    if (b == NULL || !vfs_init_head(&b->head, &BUCKET_OPS, cx->budget, address)) {
        mem_free(cx->budget, b, b != NULL ? sizeof *b : 0);
        return ctx_nomem(cx, sizeof *b);
    }
    for (size_t len = strlen(address); b->head.root[len - 1] == '/'; len--) {
        b->head.root[len - 1] = '\0';
    }
    b->client = s3_client_share(client);
    b->interrupts = cx->intr;
    *out_vfs = &b->head;
    return ST_OK;
}

static Status require_content(Ctx *cx, Vfs *bucket)
{
    bool exists = false;
    TRY(bucket_exists(bucket, "", cx->err, &exists));
    return exists ? ST_OK : err_set(cx->err, ST_FILE_NOT_FOUND, "there is nothing in \"%s\"", vfs_root(bucket));
}

Status location_open(Ctx *cx, const S3Config *config, const char *location, bool create, Vfs **out_vfs)
{
    S3Client *client = NULL;
    Vfs *bucket = NULL;
    if (!s3_is_address(str_from(location))) {
        return vfs_open_dir(cx->budget, location, create, cx->err, out_vfs);
    }
    TRY(s3_client_new(cx, config != NULL ? config : &(S3Config){0}, &client));
    Status st = bucket_new(cx, client, location, &bucket);
    s3_client_free(client);
    TRY(st);
    st = create ? ST_OK : require_content(cx, bucket);
    if (st != ST_OK) {
        vfs_free(bucket);
        return st;
    }
    *out_vfs = bucket;
    return ST_OK;
}

Status location_open_like(Ctx *cx, Vfs *other, const char *location, Vfs **out_vfs)
{
    const bool is_bucket = s3_is_address(str_from(location));
    return is_bucket && location_is_bucket(other) ? bucket_new(cx, ((Bucket *)other)->client, location, out_vfs)
                                                  : location_open(cx, NULL, location, is_bucket, out_vfs);
}

Status location_open_folder(Ctx *cx, Vfs *parent, const char *name, bool create, Vfs **out_vfs)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s%s%s", parent->root, name[0] != '\0' ? "/" : "", name) >= PATH_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the path of folder \"%s\" is too long", name);
    }
    if (create) {
        TRY(vfs_mkdir(parent, name, cx->err));
        TRY(vfs_sync_dir(parent, "", cx->err));
    }
    return location_open_like(cx, parent, path, out_vfs);
}

static Status remove_object(void *arg, const char *address, const S3Object *object)
{
    Access *a = arg;
    (void)object;
    return s3_delete(&a->cx, a->client, address);
}

Status location_remove_folder(Ctx *cx, Vfs *parent, const char *name)
{
    Access a;
    ASSERT(name[0] != '\0');
    if (!location_is_bucket(parent)) {
        return vfs_remove_tree(parent, name, cx->err);
    }
    access_folder(parent, name, cx->err, &a);
    if (s3_abort_uploads(&a.cx, a.client, a.address) != ST_OK) { /* a policy may deny this alone */
        err_clear(cx->err);
    }
    return s3_list(&a.cx, a.client, a.address, S3_ALL_LEVELS, remove_object, &a);
}

static Status remove_objects(Ctx *cx, Arena *texts, const Bucket *b, const char *const *names, size_t n)
{
    const char *addresses[S3_BATCH_MAX] = {0};
    for (size_t i = 0; i < n; i++) {
        addresses[i] = arena_printf(texts, "%s/%s", b->head.root, names[i]);
        TRY(addresses[i] != NULL ? ST_OK : ctx_nomem(cx, PATH_MAX));
    }
    return s3_delete_batch(cx, b->client, addresses, n);
}

Status location_remove_files(Ctx *cx, Vfs *folder, const char *const *names, size_t n)
{
    ASSERT(n <= S3_BATCH_MAX);
    if (location_is_bucket(folder)) {
        Arena texts;
        arena_init(&texts, cx->budget, PATH_MAX);
        const Status st = remove_objects(cx, &texts, (const Bucket *)folder, names, n);
        arena_done(&texts);
        return st;
    }
    for (size_t i = 0; i < n; i++) {
        const Status st = vfs_unlink(folder, names[i], cx->err);
        TRY(st == ST_FILE_NOT_FOUND ? ST_OK : st);
        err_clear(cx->err);
    }
    return ST_OK;
}

bool location_keeps_object(const Vfs *vfs, Status st)
{
    return location_is_bucket(vfs) && (st == S3_LOCKED || st == ST_INSUFFICIENT_PRIVILEGE);
}
