/* Temporary files read back what was written, and hold no clear byte once they are sealed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "base/rng.h"
#include "os/sim/sched.h"
#include "os/sim/simdisk.h"
#include "os/temp.h"
#include "os/thread.h"

#define OK(call) assert_int_equal((call), ST_OK)

enum { FILE_BYTES = 2500 * 1000, TRANSFER_BYTES_MAX = 40000 };
static const char MARKER[] = "planted-marker!";

typedef struct Fixture {
    Budget budget;
    SimDisk *disk;
    Vfs *vfs;
    Error err;
} Fixture;

/* A temporary file beside what it should hold. */
typedef struct Modelled {
    TempFile *file;
    uint8_t *model;
    size_t size;
    Rng rng;
} Modelled;

static int setup(void **state)
{
    Fixture *fx = calloc(1, sizeof *fx);
    budget_init(&fx->budget, "disk", NULL, 0, BUDGET_QUANTUM);
    err_clear(&fx->err);
    OK(simdisk_new(&fx->budget, &fx->err, &fx->disk));
    OK(simdisk_vfs(fx->disk, &fx->err, &fx->vfs));
    OK(vfs_mkdir(fx->vfs, "temp", &fx->err));
    *state = fx;
    return 0;
}

static int teardown(void **state)
{
    Fixture *fx = *state;
    vfs_free(fx->vfs);
    simdisk_free(fx->disk);
    budget_trim(&fx->budget);
    assert_int_equal(budget_used(&fx->budget), 0);
    budget_done(&fx->budget);
    free(fx);
    return 0;
}

static bool holds_marker(Fixture *fx, const char *path)
{
    File *f = NULL;
    uint64_t size = 0;
    OK(vfs_open(fx->vfs, path, FILE_READONLY, &fx->err, &f));
    OK(file_size(f, &fx->err, &size));
    assert_true(size > 0);
    char *bytes = malloc(size + 1);
    OK(file_read(f, bytes, size, 0, &fx->err));
    const bool found = memmem(bytes, size, MARKER, strlen(MARKER)) != NULL;
    free(bytes);
    file_close(f);
    return found;
}

static size_t random_length(Modelled *m, size_t room)
{
    const size_t len = 1 + (size_t)rng_below(&m->rng, rng_below(&m->rng, 2) == 0 ? 20 : TRANSFER_BYTES_MAX);
    return len < room ? len : room;
}

static void write_at(Modelled *m, size_t offset, size_t len)
{
    const size_t shift = (size_t)rng_below(&m->rng, sizeof MARKER);
    for (size_t i = 0; i < len; i++) {
        m->model[offset + i] = (uint8_t)MARKER[(i + shift) % sizeof MARKER];
    }
    OK(temp_write(m->file, m->model + offset, len, offset, NULL));
    m->size = offset + len > m->size ? offset + len : m->size;
}

/* Overwrites and appends at any offset, and compares a random range each time. */
static void exercise(Modelled *m, unsigned rounds)
{
    uint8_t *got = malloc(TRANSFER_BYTES_MAX);
    for (unsigned i = 0; i < rounds; i++) {
        size_t at = rng_below(&m->rng, 4) == 0 ? m->size : (size_t)rng_below(&m->rng, m->size + 1);
        write_at(m, at, random_length(m, FILE_BYTES - at));
        at = (size_t)rng_below(&m->rng, m->size);
        const size_t len = random_length(m, m->size - at);
        OK(temp_read(m->file, got, len, at, NULL));
        assert_memory_equal(got, m->model + at, len);
    }
    free(got);
}

static Modelled modelled(TempFile *file, uint64_t seed, size_t size)
{
    Modelled m = {.file = file, .model = malloc(FILE_BYTES)};
    rng_seed(&m.rng, seed);
    write_at(&m, 0, size);
    return m;
}

static void compare_and_free(Modelled *m)
{
    uint8_t *got = malloc(m->size + 1);
    OK(temp_read(m->file, got, m->size, 0, NULL));
    assert_memory_equal(got, m->model, m->size);
    assert_int_equal(temp_read(m->file, got, m->size + 1, 0, NULL), ST_END);
    free(got);
    free(m->model);
    temp_free(m->file);
}

static void a_sealed_file_hides_what_it_reads_back(void **state)
{
    Fixture *fx = *state;
    TempFile *fixed = NULL, *named = NULL;
    OK(temp_open_fixed(fx->vfs, "undo", &fx->err, &fixed)); /* first, as at the start of an engine */
    temp_begin_sealing(fx->vfs);
    temp_set_open_max(fx->vfs, 0);
    OK(temp_create(fx->vfs, NULL, &fx->err, &named));
    Modelled a = modelled(fixed, 1, 1), b = modelled(named, 2, 5000);
    exercise(&a, 200);
    exercise(&b, 200);
    assert_false(holds_marker(fx, "undo"));
    assert_false(holds_marker(fx, "temp/0"));
    OK(temp_empty(fixed, &fx->err));
    a.size = 0;
    exercise(&a, 20);
    compare_and_free(&a);
    compare_and_free(&b);
}

/* Converts a file of two steps. The step `failing` meets a fault in its I/O of that class. */
static void convert_with_fault(Fixture *fx, SimOpClass ops, unsigned failing)
{
    TempFile *file = NULL;
    vfs_free(fx->vfs);
    OK(simdisk_vfs(fx->disk, &fx->err, &fx->vfs));
    OK(temp_open_fixed(fx->vfs, "undo", &fx->err, &file));
    Modelled m = modelled(file, failing, 1100 * 1000 + failing);
    assert_true(holds_marker(fx, "undo"));
    temp_begin_sealing(fx->vfs);
    bool done = false;
    for (unsigned step = 0; !done; step++) {
        if (step == failing) {
            simdisk_fail_at(fx->disk, ops, 1, true, ST_IO_ERROR);
        }
        assert_int_equal(temp_seal_older(fx->vfs, NULL, &done), step == failing ? ST_IO_ERROR : ST_OK);
        simdisk_heal(fx->disk);
        exercise(&m, 15);
    }
    assert_false(holds_marker(fx, "undo"));
    compare_and_free(&m);
}

static void an_older_file_is_sealed_while_in_use(void **state)
{
    convert_with_fault(*state, SIM_READS, 99);
    for (unsigned failing = 0; failing < 2; failing++) {
        convert_with_fault(*state, SIM_READS, failing);
        convert_with_fault(*state, SIM_WRITES, failing);
    }
}

static void use_files(void *arg)
{
    Fixture *fx = arg;
    for (unsigned i = 0; i < 3; i++) {
        TempFile *file = NULL;
        OK(temp_create(fx->vfs, NULL, NULL, &file));
        Modelled m = modelled(file, i, 9000);
        exercise(&m, 2);
        compare_and_free(&m);
    }
}

static void convert_beside_users(void *arg)
{
    Fixture *fx = arg;
    OsThread *users[3];
    for (unsigned i = 0; i < ARRAY_LEN(users); i++) {
        OK(os_thread_start("user", use_files, fx, NULL, &users[i]));
    }
    for (unsigned i = 0; i < 30; i++) {
        os_yield();
    }
    temp_begin_sealing(fx->vfs);
    for (bool done = false; !done;) {
        OK(temp_seal_older(fx->vfs, NULL, &done));
    }
    for (unsigned i = 0; i < ARRAY_LEN(users); i++) {
        os_thread_join(users[i]);
    }
}

static void files_come_and_go_during_the_conversion(void **state)
{
    Fixture *fx = *state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        vfs_free(fx->vfs);
        OK(simdisk_vfs(fx->disk, &fx->err, &fx->vfs));
        OK(sched_run(seed, 2, convert_beside_users, fx, &fx->err, NULL));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_sealed_file_hides_what_it_reads_back, setup, teardown),
        cmocka_unit_test_setup_teardown(an_older_file_is_sealed_while_in_use, setup, teardown),
        cmocka_unit_test_setup_teardown(files_come_and_go_during_the_conversion, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
