/*
 * What the client decides without a service: addresses, endpoints, credentials, signatures and answers. Nothing is sent.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "s3/s3_int.h"

static Budget budget;
static Error err;
static Ctx cx;

static void addresses_name_no_host_and_stay_in_their_bucket(void **state)
{
    static const char *const wrong[] = {"s3://",     "s3:///k",    "s3://me:hush@b/k", "s3://b:9000/k",
                                        "s3://../k", "s3://b?x/k", "s3://b/a/../../c", "s3://b/\xff",
                                        "/b/k"};
    S3Address a;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        assert_int_equal(s3_address_parse(wrong[i], &err, &a), ST_INVALID_PARAMETER_VALUE);
        assert_null(strstr(err.message, "hush"));
        err_clear(&err);
    }
    assert_int_equal(s3_address_parse("s3://my.bucket/a b/..c", &err, &a), ST_OK);
    assert_true(str_eq(a.bucket, STR_LIT("my.bucket")) && str_eq(a.key, STR_LIT("a b/..c")));
}

static void an_endpoint_is_a_plain_url(void **state)
{
    static const char *const wrong[] = {"127.0.0.1:1", "ftp://127.0.0.1:1", "http://me:hush@127.0.0.1:1", "http://",
                                        "http://127.0.0.1:1/?a"};
    S3Client *client = NULL;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        assert_int_equal(s3_client_new(&cx, &(S3Config){.endpoint = str_from(wrong[i])}, &client),
                         ST_INVALID_PARAMETER_VALUE);
        assert_null(strstr(err.message, "hush"));
        err_clear(&err);
    }
    assert_int_equal(s3_client_new(&cx, &(S3Config){.endpoint = STR_LIT("http://127.0.0.1:1/v1/")}, &client), ST_OK);
    assert_string_equal(client->host, "127.0.0.1:1");
    assert_string_equal(client->path, "/v1");
    s3_client_free(client);
}

static void a_named_file_stands_above_the_environment(void **state)
{
    char path[] = "/tmp/rustdb-credentials-XXXXXX";
    S3Credentials c;
    const int fd = mkstemp(path);
    (void)state;
    assert_true(dprintf(fd, "\xef\xbb\xbf[default]\r\naws_access_key_id = one\r\naws_secret_access_key=a=b\r\n"
                            "#aws_session_token = old\n[half]\naws_secret_access_key = hush") > 0);
    assert_int_equal(close(fd) | unsetenv("AWS_PROFILE") | setenv("AWS_ACCESS_KEY_ID", "two", 1) |
                         setenv("AWS_SECRET_ACCESS_KEY", "hush", 1) | setenv("AWS_SESSION_TOKEN", "t", 1),
                     0);
    assert_int_equal(s3_credentials_read(&cx, path, &c), ST_OK);
    assert_true(strcmp(c.id, "one") == 0 && strcmp(c.secret, "a=b") == 0 && c.token[0] == '\0');
    assert_int_equal(s3_credentials_read(&cx, "", &c), ST_OK);
    assert_true(strcmp(c.id, "two") == 0 && strcmp(c.token, "t") == 0);
    assert_int_equal(setenv("AWS_PROFILE", "half", 1) | setenv("AWS_SESSION_TOKEN", "t\r\nheader: hush", 1), 0);
    for (int named = 0; named < 2; named++) {
        assert_int_equal(s3_credentials_read(&cx, named ? path : "", &c), ST_CONFIG_FILE_ERROR);
        assert_null(strstr(err.message, "hush"));
        err_clear(&err);
    }
    assert_int_equal(unlink(path), 0);
}

/* The example of a listing in S3's reference, with its example key. */
static void the_signature_is_that_of_the_specification(void **state)
{
    static const S3Credentials credentials = {.id = "EXAMPLE", .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
    const S3Signing signing = {
        "GET", "examplebucket.s3.amazonaws.com", "/", "max-keys=2&prefix=J", .region = "us-east-1", .time = 1369353600};
    StrBuf headers;
    (void)state;
    strbuf_init(&headers, &budget);
    assert_int_equal(s3_sign(&cx, &signing, &credentials, &headers), ST_OK);
    assert_string_equal(headers.p + headers.len - 65,
                        "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
    strbuf_done(&headers);
}

static void answers_are_plain_xml(void **state)
{
    S3Element *root = s3_xml_parse(STR_LIT(" \n<?xml version='1.0'?><A xmlns='x'><K>a&amp;&#34;b</K></A>"));
    (void)state;
    assert_string_equal(s3_xml_text(root, "K"), "a&\"b");
    assert_string_equal(s3_xml_text(root, "L"), "");
    s3_xml_free(root);
    assert_null(s3_xml_parse(STR_LIT("<A><K>cut")));
    assert_null(s3_xml_parse(STR_LIT("<!DOCTYPE A [<!ENTITY e 'x'>]><A>&e;</A>")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_name_no_host_and_stay_in_their_bucket),
        cmocka_unit_test(an_endpoint_is_a_plain_url),
        cmocka_unit_test(a_named_file_stands_above_the_environment),
        cmocka_unit_test(the_signature_is_that_of_the_specification),
        cmocka_unit_test(answers_are_plain_xml),
    };
    budget_init(&budget, "test", NULL, 0, 0);
    ctx_init(&cx, &err, &budget, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
