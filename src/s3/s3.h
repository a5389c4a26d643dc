/*
 * s3/s3.h: a client of S3-compatible object storage.
 *
 * An *address* is "s3://bucket/key". The key is taken as it is written, without percent escapes. The *endpoint* is the
 * URL of the service. It comes from the configuration, never from an address.
 *
 * All functions wait for the service. They call ctx_wait_begin meanwhile, so no latch may be held, and they end within
 * 50 ms of an interrupt. A request that fails for a passing cause is repeated for about 10 seconds. Errors name the
 * address:
 *
 *     58P01 no such object or bucket      42501 access denied      22023 invalid address      58030 all else
 *     55000 the object is in cold storage (S3_COLD)                55006 the object is locked (S3_LOCKED)
 *
 * Any number of threads may use one client at once, each with its own Ctx.
 */
#ifndef RDB_S3_S3_H
#define RDB_S3_S3_H

#include "base/ctx.h"
#include "base/str.h"

#define S3_SCHEME "s3://"
#define S3_COLD ST_OBJECT_NOT_IN_PREREQUISITE_STATE
#define S3_LOCKED ST_OBJECT_IN_USE

enum { S3_BATCH_MAX = 16 }; /* requests that one call sends at once */

/* Returns whether `text` begins with "s3://". */
static inline bool s3_is_address(Str text)
{
    return text.len >= sizeof S3_SCHEME - 1 && memcmp(text.p, S3_SCHEME, sizeof S3_SCHEME - 1) == 0;
}

/* ---- clients ---- */

typedef struct S3Client S3Client;
struct ServerSettings;

/* What is empty comes from the environment. */
typedef struct S3Config {
    Str endpoint, region, credentials_file, ca_file;
    Str addressing_style, storage_class, encryption, kms_key_id;
    Str directory;    /* where relative names of files start; empty = the working directory */
    bool tries_twice; /* and no more, for a caller that repeats its work by itself */
} S3Config;

/*
 * Returns the configuration that the settings s3_* give. Its texts last as long as the settings and `data_directory`.
 */
S3Config s3_config_of_settings(struct ServerSettings *settings, const char *data_directory);
/*
 * Creates a client with a copy of the configuration, and sends nothing yet. cx->budget must outlive the client. Fails
 * with 55000 if libcurl is missing.
 */
STATUS s3_client_new(Ctx *cx, const S3Config *config, S3Client **out_client);
/* Drops a reference to a client, which may be NULL. The last one closes its connections and frees it. */
void s3_client_free(S3Client *client);

/* ---- reading ---- */

enum { S3_ETAG_BYTES = 128 };

typedef struct S3Object {
    uint64_t bytes;
    char etag[S3_ETAG_BYTES]; /* changes with the content; "" = not known */
} S3Object;

/* Gets the size and entity tag of an object. */
STATUS s3_stat(Ctx *cx, S3Client *client, const char *address, S3Object *out_object);
/*
 * Reads exactly `len` bytes, which lie within `object` as s3_stat or s3_list gave it. Fails with 58030 if the object
 * has been replaced since. Each call is one request, so read megabytes at a time.
 */
STATUS s3_read(Ctx *cx, S3Client *client, const char *address, const S3Object *object, uint64_t offset, size_t len,
               void *out_bytes);

typedef struct S3Range {
    const char *address;
    S3Object object;
    uint64_t offset;
    size_t len;
    void *bytes; /* result */
} S3Range;
/* Reads up to S3_BATCH_MAX ranges at once, each as s3_read does. */
STATUS s3_read_batch(Ctx *cx, S3Client *client, const S3Range *ranges, size_t n);

/*
 * `object` is NULL for a folder, whose address ends with a slash. Any status but ST_OK ends the listing, and is its
 * result.
 */
typedef Status S3Visitor(void *arg, const char *address, const S3Object *object);
typedef enum S3Depth {
    S3_ALL_LEVELS,
    S3_ONE_LEVEL, /* keys with a further slash behind the prefix are given as their folder, once */
} S3Depth;
/* Visits the objects whose address begins with `prefix`, in no promised order. The visitor may use the client. */
STATUS s3_list(Ctx *cx, S3Client *client, const char *prefix, S3Depth depth, S3Visitor *visit, void *arg);

/* ---- writing ---- */

enum { S3_PART_BYTES = 8 << 20, S3_PARTS_MAX = 10000 };
typedef struct S3Upload S3Upload;

/*
 * Begins to write one object of at most S3_PARTS_MAX parts (54000), of which one is held in memory. The object appears
 * whole, in place of an older one, when s3_upload_finish succeeds. One thread at a time uses an upload. After a failure
 * only s3_upload_free may follow.
 */
STATUS s3_upload_begin(Ctx *cx, S3Client *client, const char *address, S3Upload **out_upload);
/* Appends bytes to the object, and sends a full part when more follows it. */
STATUS s3_upload_write(Ctx *cx, S3Upload *upload, Str bytes);
/* Sends the rest and completes the upload, so that the object appears. */
STATUS s3_upload_finish(Ctx *cx, S3Upload *upload);
/* Frees an upload, which may be NULL. If it is unfinished, it first tries for two seconds to discard its parts. */
void s3_upload_free(S3Upload *upload);
/* Discards the parts that killed writers have left under the prefix, of up to 1,000 uploads. */
STATUS s3_abort_uploads(Ctx *cx, S3Client *client, const char *prefix);

/* Deletes an object. A missing object is no error. */
STATUS s3_delete(Ctx *cx, S3Client *client, const char *address);
/* Deletes up to S3_BATCH_MAX objects at once. After a failure any of them may be gone. */
STATUS s3_delete_batch(Ctx *cx, S3Client *client, const char *const *addresses, size_t n);

#endif
