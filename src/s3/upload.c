/*
 * s3/upload.c: writing an object: by one request if it fits one part, and otherwise as a multipart upload.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "s3/s3_int.h"

/* The cheaper storage classes charge each object for at least this size, so smaller ones keep the bucket's class. */
enum { CHARGED_BYTES_MIN = 128 << 10 };

struct S3Upload {
    S3Client *client;
    StrBuf address;
    StrBuf id;    /* of the multipart upload; empty before the first part and after the end */
    StrBuf part;  /* what is not sent yet */
    StrBuf parts; /* the body of the completion so far */
    unsigned n_parts;
    uint64_t sent_bytes;
};

/* ---- parts ---- */

static Status begin_parts(Ctx *cx, S3Upload *u)
{
    S3Request r = {.method = "POST",
                   .address = u->address.p,
                   .action = "write",
                   .query = {{"uploads", ""}},
                   .creates_object = true,
                   .answer_name = "InitiateMultipartUploadResult"};
    TRY(s3_request(cx, u->client, &r));
    strbuf_puts(&u->id, s3_xml_text(r.answer, "UploadId"));
    s3_xml_free(r.answer);
    strbuf_puts(&u->parts, "<CompleteMultipartUpload xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    TRY(u->id.failed ? ctx_nomem(cx, u->id.len) : ST_OK);
    return u->id.len > 0 ? ST_OK : s3_request_failed(cx, &r, "the service has given the upload no id");
}

static Status send_part(Ctx *cx, S3Upload *u)
{
    char number[sizeof "4294967295"];
    if (u->n_parts == S3_PARTS_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "could not write \"%s\": an object can have at most %d MB",
                       u->address.p, (S3_PART_BYTES >> 20) * S3_PARTS_MAX);
    }
    TRY(u->n_parts == 0 ? begin_parts(cx, u) : ST_OK);
    (void)snprintf(number, sizeof number, "%u", ++u->n_parts);
    S3Request r = {.method = "PUT",
                   .address = u->address.p,
                   .action = "write",
                   .query = {{"partNumber", number}, {"uploadId", u->id.p}},
                   .body = strbuf_str(&u->part)};
    TRY(s3_request(cx, u->client, &r));
    strbuf_printf(&u->parts, "<Part><PartNumber>%s</PartNumber><ETag>\"%s\"</ETag></Part>", number, r.object.etag);
    u->sent_bytes += u->part.len;
    u->part.len = 0;
    return ST_OK;
}

/* If the answer to an earlier attempt was lost, the service no longer knows the upload, and has the object. */
static Status complete_parts(Ctx *cx, S3Upload *u)
{
    S3Object found = {0};
    strbuf_puts(&u->parts, "</CompleteMultipartUpload>");
    TRY(u->parts.failed ? ctx_nomem(cx, u->parts.len) : ST_OK);
    S3Request r = {.method = "POST",
                   .address = u->address.p,
                   .action = "write",
                   .query = {{"uploadId", u->id.p}},
                   .body = strbuf_str(&u->parts),
                   .answer_name = "CompleteMultipartUploadResult"};
    const Status st = s3_request(cx, u->client, &r);
    s3_xml_free(r.answer);
    if (st != ST_FILE_NOT_FOUND || !r.was_repeated) {
        return st;
    }
    err_clear(cx->err);
    TRY(s3_stat(cx, u->client, u->address.p, &found));
    return found.bytes == u->sent_bytes ? ST_OK : s3_request_failed(cx, &r, "the service has lost the upload");
}

/* ---- an upload ---- */

Status s3_upload_begin(Ctx *cx, S3Client *client, const char *address, S3Upload **out_upload)
{
    S3Address parsed;
    TRY(s3_address_parse(address, cx->err, &parsed));
    S3Upload *u = mem_alloc0(client->budget, sizeof *u);
    if (u == NULL) {
        return ctx_nomem(cx, sizeof *u);
    }
    u->client = client;
    strbuf_init(&u->address, client->budget);
    strbuf_init(&u->id, client->budget);
    strbuf_init(&u->part, client->budget);
    strbuf_init(&u->parts, client->budget);
    strbuf_puts(&u->address, address);
    if (u->address.failed) {
        s3_upload_free(u);
        return ctx_nomem(cx, strlen(address));
    }
    *out_upload = u;
    return ST_OK;
}

Status s3_upload_write(Ctx *cx, S3Upload *upload, Str bytes)
{
    while (bytes.len > 0) {
        TRY(upload->part.len == S3_PART_BYTES ? send_part(cx, upload) : ST_OK);
        const size_t room = S3_PART_BYTES - upload->part.len, len = MIN(bytes.len, room);
        strbuf_append(&upload->part, bytes.p, len);
        TRY(upload->part.failed ? ctx_nomem(cx, S3_PART_BYTES) : ST_OK);
        bytes = (Str){bytes.p + len, bytes.len - len};
    }
    return ST_OK;
}

Status s3_upload_finish(Ctx *cx, S3Upload *upload)
{
    if (upload->n_parts == 0) {
        S3Request r = {.method = "PUT",
                       .address = upload->address.p,
                       .action = "write",
                       .body = strbuf_str(&upload->part),
                       .creates_object = true,
                       .is_small_object = upload->part.len < CHARGED_BYTES_MIN};
        return s3_request(cx, upload->client, &r);
    }
    TRY(send_part(cx, upload));
    TRY(complete_parts(cx, upload));
    strbuf_reset(&upload->id);
    return ST_OK;
}

/* ---- giving up ---- */

/* A failure costs only storage, and the caller may have an error to report already. */
static void abort_upload(S3Client *client, const char *address, const char *id)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, client->budget, NULL);
    const Status ignored = s3_request(&cx, client,
                                      &(S3Request){.method = "DELETE",
                                                   .address = address,
                                                   .action = "abort",
                                                   .query = {{"uploadId", id}},
                                                   .is_cleanup = true});
    (void)ignored;
}

void s3_upload_free(S3Upload *upload)
{
    if (upload == NULL) {
        return;
    }
    if (upload->id.len > 0) {
        abort_upload(upload->client, upload->address.p, upload->id.p);
    }
    strbuf_done(&upload->parts);
    strbuf_done(&upload->part);
    strbuf_done(&upload->id);
    strbuf_done(&upload->address);
    mem_free(upload->client->budget, upload, sizeof *upload);
}

Status s3_abort_uploads(Ctx *cx, S3Client *client, const char *prefix)
{
    S3Address a = {0};
    StrBuf address;
    TRY(s3_address_parse(prefix, cx->err, &a));
    S3Request r = {.method = "GET",
                   .address = prefix,
                   .action = "list the uploads of",
                   .is_for_bucket = true,
                   .query = {{"prefix", a.key.p}, {"uploads", ""}},
                   .answer_name = "ListMultipartUploadsResult"};
    TRY(s3_request(cx, client, &r));
    strbuf_init(&address, cx->budget);
    for (const S3Element *e = NULL; (e = s3_xml_child(r.answer, "Upload", e)) != NULL;) {
        const char *id = s3_xml_text(e, "UploadId");
        strbuf_reset(&address);
        strbuf_printf(&address, S3_SCHEME "%.*s/%s", (int)a.bucket.len, a.bucket.p, s3_xml_text(e, "Key"));
        if (!address.failed && id[0] != '\0' && strncmp(address.p, prefix, strlen(prefix)) == 0) {
            abort_upload(client, address.p, id);
        }
    }
    strbuf_done(&address);
    s3_xml_free(r.answer);
    return ST_OK;
}
