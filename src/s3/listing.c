/*
 * s3/listing.c: ListObjectsV2, page by page.
 */
#include <stdlib.h>

#include "s3/s3_int.h"

typedef struct Listing {
    Ctx *cx;
    S3Address prefix;
    S3Visitor *visit;
    void *arg;
    StrBuf address;
    StrBuf token; /* of the next page; empty after the last */
} Listing;

static Status visit_key(Listing *l, const S3Request *page, const char *key, const S3Object *object)
{
    if (strncmp(key, l->prefix.key.p, l->prefix.key.len) != 0) {
        return s3_request_failed(l->cx, page, "the service has listed a key outside of the prefix");
    }
    strbuf_reset(&l->address);
    strbuf_printf(&l->address, S3_SCHEME "%.*s/%s", (int)l->prefix.bucket.len, l->prefix.bucket.p, key);
    return l->address.failed ? ctx_nomem(l->cx, strlen(key)) : l->visit(l->arg, l->address.p, object);
}

/* Consoles make an empty object for a folder. */
static Status visit_object(Listing *l, const S3Request *page, const S3Element *element)
{
    const char *key = s3_xml_text(element, "Key");
    S3Object object = {.bytes = strtoull(s3_xml_text(element, "Size"), NULL, 10)};
    s3_etag_keep(s3_xml_text(element, "ETag"), object.etag);
    return key[0] == '\0' || key[strlen(key) - 1] == '/' ? ST_OK : visit_key(l, page, key, &object);
}

static Status take_page(Listing *l, const S3Request *page)
{
    for (const S3Element *e = NULL; (e = s3_xml_child(page->answer, "Contents", e)) != NULL;) {
        TRY(visit_object(l, page, e));
    }
    for (const S3Element *e = NULL; (e = s3_xml_child(page->answer, "CommonPrefixes", e)) != NULL;) {
        TRY(visit_key(l, page, s3_xml_text(e, "Prefix"), NULL));
    }
    const bool goes_on = strcmp(s3_xml_text(page->answer, "IsTruncated"), "true") == 0;
    const char *token = goes_on ? s3_xml_text(page->answer, "NextContinuationToken") : "";
    if (goes_on && (token[0] == '\0' || strcmp(token, l->token.p) == 0)) {
        return s3_request_failed(l->cx, page, "the service does not name the next page");
    }
    strbuf_reset(&l->token);
    strbuf_puts(&l->token, token);
    return l->token.failed ? ctx_nomem(l->cx, strlen(token)) : ST_OK;
}

static Status list_pages(Listing *l, S3Client *client, const char *prefix, S3Depth depth)
{
    do {
        S3Request page = {.method = "GET",
                          .address = prefix,
                          .action = "list",
                          .is_for_bucket = true,
                          .query = {{"continuation-token", l->token.len > 0 ? l->token.p : NULL},
                                    {"delimiter", depth == S3_ONE_LEVEL ? "/" : NULL},
                                    {"list-type", "2"},
                                    {"max-keys", "1000"},
                                    {"prefix", l->prefix.key.p}},
                          .answer_name = "ListBucketResult"};
        TRY(s3_request(l->cx, client, &page));
        const Status st = take_page(l, &page);
        s3_xml_free(page.answer);
        TRY(st);
    } while (l->token.len > 0);
    return ST_OK;
}

Status s3_list(Ctx *cx, S3Client *client, const char *prefix, S3Depth depth, S3Visitor *visit, void *arg)
{
    Listing l = {.cx = cx, .visit = visit, .arg = arg};
    TRY(s3_address_parse(prefix, cx->err, &l.prefix));
    strbuf_init(&l.address, cx->budget);
    strbuf_init(&l.token, cx->budget);
    const Status st = list_pages(&l, client, prefix, depth);
    strbuf_done(&l.token);
    strbuf_done(&l.address);
    return st;
}
