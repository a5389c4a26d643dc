/*
 * s3/object.c: finding, reading and removing objects.
 */
#include "s3/s3_int.h"

static Status take_listed(void *arg, const char *address, const S3Object *object)
{
    S3Request *r = arg;
    if (object == NULL || strcmp(address, r->address) != 0) {
        return ST_OK;
    }
    r->object = *object;
    return ST_END;
}

/* A listing always has the size. */
Status s3_stat(Ctx *cx, S3Client *client, const char *address, S3Object *out_object)
{
    S3Request r = {.method = "HEAD", .address = address, .action = "open"};
    TRY(s3_request(cx, client, &r));
    const Status st = r.has_size ? ST_END : s3_list(cx, client, address, S3_ONE_LEVEL, take_listed, &r);
    if (st != ST_END) {
        return st == ST_OK ? s3_request_failed(cx, &r, "the service does not tell its size") : st;
    }
    *out_object = r.object;
    return ST_OK;
}

Status s3_read_batch(Ctx *cx, S3Client *client, const S3Range *ranges, size_t n)
{
    S3Request requests[S3_BATCH_MAX] = {0};
    const char *etags[S3_BATCH_MAX] = {0};
    size_t n_sent = 0;
    ASSERT(n <= S3_BATCH_MAX);
    for (const S3Range *range = ranges; range < ranges + n; range++) {
        requests[n_sent] = (S3Request){.method = "GET",
                                       .address = range->address,
                                       .action = "read",
                                       .range = range->bytes,
                                       .range_offset = range->offset,
                                       .range_bytes = range->len};
        etags[n_sent] = range->object.etag;
        if (range->offset > range->object.bytes || range->len > range->object.bytes - range->offset) {
            return s3_request_failed(cx, &requests[n_sent], "the object is too short");
        }
        n_sent += range->len > 0;
    }
    TRY(s3_request_batch(cx, client, requests, n_sent));
    for (size_t i = 0; i < n_sent; i++) {
        const char *found = requests[i].object.etag;
        if (etags[i][0] != '\0' && found[0] != '\0' && strcmp(etags[i], found) != 0) {
            return s3_request_failed(cx, &requests[i], "the object has been replaced meanwhile");
        }
    }
    return ST_OK;
}

Status s3_read(Ctx *cx, S3Client *client, const char *address, const S3Object *object, uint64_t offset, size_t len,
               void *out_bytes)
{
    return s3_read_batch(cx, client, &(S3Range){address, *object, offset, len, out_bytes}, 1);
}

Status s3_delete_batch(Ctx *cx, S3Client *client, const char *const *addresses, size_t n)
{
    S3Request requests[S3_BATCH_MAX];
    ASSERT(n <= S3_BATCH_MAX);
    for (size_t i = 0; i < n; i++) {
        requests[i] =
            (S3Request){.method = "DELETE", .address = addresses[i], .action = "remove", .may_be_missing = true};
    }
    return s3_request_batch(cx, client, requests, n);
}

Status s3_delete(Ctx *cx, S3Client *client, const char *address)
{
    return s3_delete_batch(cx, client, &address, 1);
}
