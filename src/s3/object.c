/*
 * s3/object.c: the operations that take one request.
 */
#include "s3/s3_int.h"

Status s3_stat(Ctx *cx, S3Client *client, const char *address, S3Object *out_object)
{
    S3Request r = {.method = "HEAD", .address = address, .action = "open"};
    TRY(s3_request(cx, client, &r));
    *out_object = r.object;
    return ST_OK;
}

Status s3_read(Ctx *cx, S3Client *client, const char *address, const S3Object *object, uint64_t offset, size_t len,
               void *out_bytes)
{
    S3Request r = {.method = "GET",
                   .address = address,
                   .action = "read",
                   .range = out_bytes,
                   .range_offset = offset,
                   .range_bytes = len};
    if (offset > object->bytes || len > object->bytes - offset) {
        return s3_request_failed(cx, &r, "the object is too short");
    }
    TRY(len > 0 ? s3_request(cx, client, &r) : ST_OK);
    const bool differs =
        object->etag[0] != '\0' && r.object.etag[0] != '\0' && strcmp(object->etag, r.object.etag) != 0;
    return differs ? s3_request_failed(cx, &r, "the object has been replaced meanwhile") : ST_OK;
}

Status s3_delete(Ctx *cx, S3Client *client, const char *address)
{
    const Status st = s3_request(cx, client, &(S3Request){.method = "DELETE", .address = address, .action = "remove"});
    if (st != ST_FILE_NOT_FOUND) {
        return st;
    }
    err_clear(cx->err);
    return ST_OK;
}
