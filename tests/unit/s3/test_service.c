/*
 * The client against the service that RDB_S3_ENDPOINT names, in its bucket "vault". tests/clients/object_storage.py runs it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "s3/s3_int.h"

#define ODD "s3://vault/unit/a b+c%20&<ü>?=#'"
enum { LARGE_BYTES = 2 * S3_PART_BYTES + 12345, READERS = 4, MANY = 1100 };

static Budget budget;
static Error err;
static Ctx cx;
static S3Client *client;
static char large[LARGE_BYTES];
static S3Object object;

static void expect(Status st, Status wanted)
{
    if (st != wanted) {
        fail_msg("%s: %s", status_name(st), err.message);
    }
    err_clear(&err);
}

static void need_service(void)
{
    const Str endpoint = s3_variable("RDB_S3_ENDPOINT");
    if (endpoint.len == 0) {
        skip();
    }
    expect(client == NULL ? s3_client_new(&cx, &(S3Config){.endpoint = endpoint}, &client) : ST_OK, ST_OK);
}

static void put(const char *address, size_t len, bool finishes)
{
    S3Upload *upload = NULL;
    expect(s3_upload_begin(&cx, client, address, &upload), ST_OK);
    expect(s3_upload_write(&cx, upload, (Str){large, len}), ST_OK);
    expect(finishes ? s3_upload_finish(&cx, upload) : ST_OK, ST_OK);
    s3_upload_free(upload);
}

static Status take_odd(void *arg, const char *address, const S3Object *found)
{
    (void)arg;
    assert_string_equal(address, ODD);
    object = *found;
    return ST_OK;
}

static void read_ranges(void *n_wrong)
{
    char piece[70001];
    Error own_err;
    Ctx own;
    err_clear(&own_err);
    ctx_init(&own, &own_err, &budget, NULL);
    for (int64_t at = LARGE_BYTES - sizeof piece; at >= 0; at -= S3_PART_BYTES / 4) {
        *(_Atomic int *)n_wrong += s3_read(&own, client, ODD, &object, (uint64_t)at, sizeof piece, piece) != ST_OK ||
                                   memcmp(piece, large + at, sizeof piece) != 0;
    }
}

static void threads_read_what_was_written_in_parts(void **state)
{
    OsThread *threads[READERS];
    _Atomic int n_wrong = 0;
    char byte = 0;
    (void)state;
    need_service();
    os_random_bytes(large, sizeof large);
    put(ODD, LARGE_BYTES, false);
    expect(s3_stat(&cx, client, ODD, &object), ST_FILE_NOT_FOUND);
    put(ODD, LARGE_BYTES, true);
    expect(s3_list(&cx, client, "s3://vault/unit/a b+", S3_ALL_LEVELS, take_odd, NULL), ST_OK);
    assert_int_equal(object.bytes, LARGE_BYTES);
    for (int i = 0; i < READERS; i++) {
        expect(os_thread_start("reader", read_ranges, (void *)&n_wrong, &err, &threads[i]), ST_OK);
    }
    for (int i = 0; i < READERS; i++) {
        os_thread_join(threads[i]);
    }
    assert_int_equal(n_wrong, 0);
    put(ODD, 10, true);
    expect(s3_read(&cx, client, ODD, &object, 0, 1, &byte), ST_IO_ERROR);
    expect(s3_delete(&cx, client, ODD), ST_OK);
    expect(s3_delete(&cx, client, ODD), ST_OK);
}

static Status count(void *counts, const char *address, const S3Object *found)
{
    (void)address;
    ((int *)counts)[found == NULL]++;
    return ST_OK;
}

static void a_listing_has_all_pages(void **state)
{
    int all[2] = {0}, top[2] = {0};
    (void)state;
    need_service();
    for (int i = 0; i < MANY; i++) {
        char address[64];
        (void)snprintf(address, sizeof address, "s3://vault/many/%s%d", i < 10 ? "below/" : "", i);
        put(address, 0, true);
    }
    expect(s3_list(&cx, client, "s3://vault/many/", S3_ALL_LEVELS, count, all), ST_OK);
    expect(s3_list(&cx, client, "s3://vault/many/", S3_ONE_LEVEL, count, top), ST_OK);
    assert_true(all[0] == MANY && all[1] == 0 && top[0] == MANY - 10 && top[1] == 1);
    expect(s3_list(&cx, client, "s3://missing", S3_ONE_LEVEL, count, top), ST_FILE_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(threads_read_what_was_written_in_parts),
        cmocka_unit_test(a_listing_has_all_pages),
    };
    budget_init(&budget, "test", NULL, 0, 0);
    ctx_init(&cx, &err, &budget, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
