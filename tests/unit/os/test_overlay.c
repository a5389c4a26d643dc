/*
 * An overlay behaves as a copy of its directory would, and leaves the directory as it is.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/rng.h"
#include "os/overlay.h"

enum { REAL_BYTES = 30001, MODEL_BYTES = 60000, CHANGE_BYTES_MAX = 9000 };
#define OK(call) assert_int_equal((call), ST_OK)

typedef struct Fixture {
    Budget budget;
    char dir[32];
    Vfs *real, *overlay;
    File *file;
    uint8_t content[MODEL_BYTES];
} Fixture;

static void assert_content(File *f, const uint8_t *content, uint64_t bytes)
{
    uint8_t found[MODEL_BYTES];
    uint64_t size = 0;
    OK(file_size(f, NULL, &size));
    assert_int_equal(size, bytes);
    OK(file_read(f, found, bytes, 0, NULL));
    assert_int_equal(memcmp(found, content, bytes), 0);
    assert_int_equal(file_read(f, found, 1, bytes, NULL), ST_END);
}

static int setup(void **state)
{
    static Fixture fx;
    *state = memset(&fx, 0, sizeof fx);
    budget_init(&fx.budget, "test", NULL, 0, 0);
    assert_non_null(mkdtemp(strcpy(fx.dir, "/tmp/rdb-test-XXXXXX")));
    OK(vfs_open_dir(&fx.budget, fx.dir, false, NULL, &fx.real));
    OK(vfs_open(fx.real, "file", FILE_CREATE, NULL, &fx.file));
    for (unsigned i = 0; i < REAL_BYTES; i++) {
        fx.content[i] = (uint8_t)mix64(i);
    }
    OK(file_write(fx.file, fx.content, REAL_BYTES, 0, NULL));
    OK(vfs_open_overlay(&fx.budget, fx.dir, NULL, &fx.overlay));
    return 0;
}

/* The directory must have its one file, unchanged. */
static int teardown(void **state)
{
    Fixture *fx = *state;
    vfs_free(fx->overlay);
    assert_content(fx->file, fx->content, REAL_BYTES);
    file_close(fx->file);
    OK(vfs_unlink(fx->real, "file", NULL));
    vfs_free(fx->real);
    budget_done(&fx->budget);
    return rmdir(fx->dir);
}

static void change_at_random(File *f, uint64_t random, uint8_t *model, uint64_t *io_bytes)
{
    const uint64_t at = random % (MODEL_BYTES - CHANGE_BYTES_MAX), len = 1 + (random >> 20) % CHANGE_BYTES_MAX;
    *io_bytes = at + len > *io_bytes ? at + len : *io_bytes;
    switch (random >> 61) {
    case 0:
        OK(file_truncate(f, at, NULL));
        memset(model + at, 0, MODEL_BYTES - at);
        *io_bytes = at;
        break;
    case 1: OK(file_allocate(f, at, len, NULL)); break;
    default: OK(file_write(f, memset(model + at, (uint8_t)random, len), len, at, NULL));
    }
}

static void random_changes_agree_with_a_model(void **state)
{
    Fixture *fx = *state;
    uint8_t model[MODEL_BYTES];
    for (uint64_t round = 1; round <= 200; round++) {
        uint64_t bytes = REAL_BYTES;
        Vfs *overlay = NULL;
        File *f = NULL;
        memcpy(model, fx->content, sizeof model);
        OK(vfs_open_overlay(&fx->budget, fx->dir, NULL, &overlay));
        OK(vfs_open(overlay, "file", 0, NULL, &f));
        for (uint64_t step = 0; step < 10; step++) {
            change_at_random(f, mix64(round * 10 + step), model, &bytes);
            assert_content(f, model, bytes);
        }
        file_close(f);
        vfs_free(overlay);
    }
}

static Status take_only_name(void *arg, const char *name)
{
    const char **expected = arg;
    assert_string_equal(name, *expected);
    *expected = "";
    return ST_OK;
}

static void assert_only_name(Vfs *v, const char *directory, const char *name)
{
    OK(vfs_list(v, directory, take_only_name, (void *)&name, NULL));
    assert_string_equal(name, "");
}

static void names_change_in_the_overlay_alone(void **state)
{
    Fixture *fx = *state;
    File *f = NULL;
    assert_only_name(fx->overlay, "", "file");
    OK(vfs_mkdir(fx->overlay, "new", NULL));
    OK(vfs_rename(fx->overlay, "file", "new/moved", NULL));
    assert_only_name(fx->overlay, "", "new");
    assert_only_name(fx->overlay, "new", "moved");
    OK(vfs_open(fx->overlay, "new/moved", 0, NULL, &f));
    OK(vfs_unlink(fx->overlay, "new/moved", NULL));
    assert_content(f, fx->content, REAL_BYTES);
    file_close(f);
    assert_int_equal(vfs_open(fx->overlay, "file", 0, NULL, &f), ST_FILE_NOT_FOUND);
    OK(vfs_open(fx->overlay, "file", FILE_CREATE | FILE_EXCL, NULL, &f));
    assert_content(f, fx->content, 0);
    file_close(f);
}

static void its_lock_and_a_real_one_exclude_each_other(void **state)
{
    Fixture *fx = *state;
    File *lock = NULL, *second = NULL;
    OK(vfs_lock(fx->real, "lock", NULL, &lock));
    assert_int_equal(vfs_lock(fx->overlay, "lock", NULL, &second), ST_OBJECT_IN_USE);
    vfs_unlock(lock);
    OK(vfs_lock(fx->overlay, "lock", NULL, &lock));
    assert_int_equal(vfs_lock(fx->real, "lock", NULL, &second), ST_OBJECT_IN_USE);
    vfs_unlock(lock);
    OK(vfs_unlink(fx->real, "lock", NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(random_changes_agree_with_a_model, setup, teardown),
        cmocka_unit_test_setup_teardown(names_change_in_the_overlay_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(its_lock_and_a_real_one_exclude_each_other, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
