/*
 * s3/signature.c: AWS Signature Version 4. The hash of the body is signed, so the service refuses a body that was damaged on the way.
 */
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "s3/s3_int.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

enum { HEX_BYTES = 2 * SHA256_DIGEST_LENGTH + 1, DATE_DIGITS = 8, NAMES_BYTES = 256 };

static void write_hex(const uint8_t digest[SHA256_DIGEST_LENGTH], char out_text[HEX_BYTES])
{
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        (void)snprintf(out_text + 2 * i, 3, "%02x", digest[i]);
    }
}

static bool hash(Str bytes, char out_text[HEX_BYTES])
{
    uint8_t digest[SHA256_DIGEST_LENGTH] = {0};
    const bool is_done = SHA256((const uint8_t *)bytes.p, bytes.len, digest) != NULL;
    write_hex(digest, out_text);
    return is_done;
}

/* The code of each text is the key for the next. */
static bool authenticate(const S3Credentials *credentials, const Str *texts, size_t n, char out_text[HEX_BYTES])
{
    char key[sizeof "AWS4" + sizeof credentials->secret];
    uint8_t code[SHA256_DIGEST_LENGTH] = {0};
    int key_bytes = snprintf(key, sizeof key, "AWS4%s", credentials->secret);
    bool is_done = true;
    for (size_t i = 0; is_done && i < n; i++) {
        is_done = HMAC(EVP_sha256(), key, key_bytes, (const uint8_t *)texts[i].p, texts[i].len, code, NULL) != NULL;
        memcpy(key, code, sizeof code);
        key_bytes = sizeof code;
    }
    explicit_bzero(key, sizeof key);
    write_hex(code, out_text);
    return is_done;
}

static bool sign(const S3Signing *s, const S3Credentials *credentials, StrBuf *text, StrBuf *io_headers)
{
    char moment[sizeof "20270105T100000Z"], body[HEX_BYTES], request[HEX_BYTES], signature[HEX_BYTES];
    struct tm utc;
    const bool is_signed = credentials->id[0] != '\0';
    if (gmtime_r(&s->time, &utc) == NULL || strftime(moment, sizeof moment, "%Y%m%dT%H%M%SZ", &utc) == 0 ||
        !hash(s->body, body)) {
        return false;
    }
    char names[NAMES_BYTES] = "";
    const char *const headers[][2] = {{"host", s->host}, /* sorted by name */
                                      {"x-amz-content-sha256", is_signed ? body : NULL},
                                      {"x-amz-date", is_signed ? moment : NULL},
                                      {"x-amz-security-token", is_signed ? credentials->token : NULL},
                                      {"x-amz-server-side-encryption", s->encryption},
                                      {"x-amz-server-side-encryption-aws-kms-key-id", s->kms_key_id},
                                      {"x-amz-storage-class", s->storage_class}};
    strbuf_printf(text, "%s\n%s\n%s\n", s->method, s->path, s->query);
    for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
        if (headers[i][1] != NULL && headers[i][1][0] != '\0') {
            const size_t len = strlen(names);
            (void)snprintf(names + len, sizeof names - len, "%s%s", len > 0 ? ";" : "", headers[i][0]);
            strbuf_printf(text, "%s:%s\n", headers[i][0], headers[i][1]);
            strbuf_printf(io_headers, "%s: %s%c", headers[i][0], headers[i][1], '\0');
        }
    }
    if (!is_signed) {
        return !io_headers->failed;
    }
    strbuf_printf(text, "\n%s\n%s", names, body);
    if (text->failed || !hash(strbuf_str(text), request)) {
        return false;
    }
    strbuf_reset(text);
    strbuf_printf(text, ALGORITHM "\n%s\n%.*s/%s/s3/aws4_request\n%s", moment, DATE_DIGITS, moment, s->region, request);
    const Str texts[] = {
        {moment, DATE_DIGITS}, str_from(s->region), STR_LIT("s3"), STR_LIT("aws4_request"), strbuf_str(text)};
    if (text->failed || !authenticate(credentials, texts, ARRAY_LEN(texts), signature)) {
        return false;
    }
    strbuf_printf(io_headers,
                  "authorization: " ALGORITHM
                  " Credential=%s/%.*s/%s/s3/aws4_request, SignedHeaders=%s, Signature=%s%c",
                  credentials->id, DATE_DIGITS, moment, s->region, names, signature, '\0');
    return !io_headers->failed;
}

Status s3_sign(Ctx *cx, const S3Signing *s, const S3Credentials *credentials, StrBuf *io_headers)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    const Status st = sign(s, credentials, &text, io_headers) ? ST_OK : ctx_nomem(cx, text.len);
    strbuf_done(&text);
    return st;
}

/* OpenSSL has no MD5 in FIPS mode. Other buckets work without the header. */
void s3_add_checksum(Str body, StrBuf *io_headers)
{
    uint8_t digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
    unsigned len = 0;
    if (EVP_Digest(body.p, body.len, digest, &len, EVP_md5(), NULL) == 1) {
        (void)EVP_EncodeBlock(text, digest, (int)len);
        strbuf_printf(io_headers, "content-md5: %s%c", (const char *)text, '\0');
    }
}
