/*
 * s3/listing.c: ListObjectsV2, page by page.
 */
#include <ctype.h>
#include <stdlib.h>

#include "s3/s3_int.h"

typedef struct Listing {
    Ctx *cx;
    S3Address prefix;
    S3Visitor *visit;
    void *arg;
    bool is_encoded; /* the keys of this page, since XML cannot hold control characters */
    StrBuf address;
    StrBuf token; /* of the next page; empty after the last */
} Listing;

static void append_decoded(const char *key, StrBuf *out)
{
    for (; *key != '\0'; key++) {
        if (key[0] == '%' && isxdigit((unsigned char)key[1]) && isxdigit((unsigned char)key[2])) {
            strbuf_putc(out, (char)strtoul((const char[]){key[1], key[2], '\0'}, NULL, 16));
            key += 2;
        } else {
            strbuf_append(out, *key == '+' ? " " : key, 1);
        }
    }
}

static bool ends_with(Str text, Str end)
{
    return text.len >= end.len && memcmp(text.p + text.len - end.len, end.p, end.len) == 0;
}

/* Consoles and Hadoop make an empty object for a folder. */
static bool marks_folder(Str address, const S3Object *object)
{
    return object != NULL &&
           (ends_with(address, STR_LIT("/")) || (object->bytes == 0 && ends_with(address, STR_LIT("_$folder$"))));
}

static Status visit_key(Listing *l, const S3Request *page, const char *key, const S3Object *object)
{
    strbuf_reset(&l->address);
    strbuf_printf(&l->address, S3_SCHEME "%.*s/", (int)l->prefix.bucket.len, l->prefix.bucket.p);
    const size_t key_at = l->address.len;
    if (l->is_encoded) {
        append_decoded(key, &l->address);
    } else {
        strbuf_puts(&l->address, key);
    }
    TRY(l->address.failed ? ctx_nomem(l->cx, strlen(key)) : ST_OK);
    if (marks_folder(strbuf_str(&l->address), object) || strlen(l->address.p) != l->address.len) {
        return ST_OK;
    }
    if (strncmp(l->address.p + key_at, l->prefix.key.p, l->prefix.key.len) != 0) {
        return s3_request_failed(l->cx, page, "the service has listed a key outside of the prefix");
    }
    return l->visit(l->arg, l->address.p, object);
}

static Status visit_object(Listing *l, const S3Request *page, const S3Element *element)
{
    const char *key = s3_xml_text(element, "Key");
    S3Object object = {.bytes = strtoull(s3_xml_text(element, "Size"), NULL, 10)};
    s3_etag_keep(s3_xml_text(element, "ETag"), object.etag);
    return visit_key(l, page, key, &object);
}

static Status take_page(Listing *l, const S3Request *page)
{
    l->is_encoded = strcmp(s3_xml_text(page->answer, "EncodingType"), "url") == 0;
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
                                    {"encoding-type", "url"},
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
