/*
 * s3/address.c: the parts of an address, and their form in a URL.
 */
#include "s3/s3_int.h"

enum { BUCKET_BYTES_MAX = 255, KEY_BYTES_MAX = 1024 };

static bool is_one_of(char c, const char *others)
{
    return ascii_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c != '\0' && strchr(others, c) != NULL);
}

bool s3_is_made_of(Str text, const char *others)
{
    size_t n = 0;
    while (n < text.len && is_one_of(text.p[n], others)) {
        n++;
    }
    return n == text.len;
}

void s3_escape(Str text, bool keeps_slashes, StrBuf *out)
{
    for (size_t i = 0; i < text.len; i++) {
        if (is_one_of(text.p[i], keeps_slashes ? "-._~/" : "-._~")) {
            strbuf_putc(out, text.p[i]);
        } else {
            strbuf_printf(out, "%%%02X", (unsigned char)text.p[i]);
        }
    }
}

/* A proxy or a service could resolve such a part, and so leave the bucket. */
static bool has_part_of_dots(const char *key)
{
    for (size_t len = 0; *key != '\0'; key += len + (key[len] == '/')) {
        len = strcspn(key, "/");
        if (str_eq((Str){key, len}, STR_LIT(".")) || str_eq((Str){key, len}, STR_LIT(".."))) {
            return true;
        }
    }
    return false;
}

Status s3_address_parse(const char *text, Error *err, S3Address *out_address)
{
    const Status invalid = ST_INVALID_PARAMETER_VALUE;
    const char *rest = s3_is_address(str_from(text)) ? text + strlen(S3_SCHEME) : "";
    const Str bucket = {rest, strcspn(rest, "/")};
    const Str key = str_from(rest + bucket.len + (rest[bucket.len] == '/'));
    if (!is_one_of(rest[0], "") || bucket.len > BUCKET_BYTES_MAX || !s3_is_made_of(bucket, "-._")) {
        /* The text is not shown, because it may have a password. */
        (void)err_set(err, invalid, "the s3:// address does not begin with the name of a bucket");
        err_hint(err, "Write s3://bucket/key, without a host, a port or credentials.");
        return invalid;
    }
    if (key.len > KEY_BYTES_MAX || !utf8_valid(key.p, key.len, NULL)) {
        return err_set(err, invalid, "the key of an s3:// address must be UTF-8 of at most %d bytes", KEY_BYTES_MAX);
    }
    if (has_part_of_dots(key.p)) {
        return err_set(err, invalid, "address \"%s\" has a part \".\" or \"..\"", text);
    }
    *out_address = (S3Address){bucket, key};
    return ST_OK;
}
