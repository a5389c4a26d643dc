/*
 * Archives and manifests: what is unpacked verifies, and no power cut leaves a directory that only looks whole.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "backup/tar.h"
#include "backup/unpack.h"
#include "backup/verify.h"
#include "os/sim/simdisk.h"

typedef struct Fixture {
    Budget budget;
    Error err;
    Ctx cx;
    StrBuf archive, manifest;
} Fixture;

static void add_entry(Fixture *f, Manifest *m, const char *path, size_t bytes, bool is_folder)
{
    TarEntry entry = {.bytes = bytes, .is_folder = is_folder};
    ManifestFile file = {.bytes = bytes, .kind = CHECKSUM_CRC32C};
    char block[TAR_BLOCK_BYTES];
    (void)snprintf(entry.path, sizeof entry.path, "%s", path);
    memcpy(file.path, entry.path, sizeof file.path);
    tar_write_header(&entry, 0, block);
    strbuf_append(&f->archive, block, sizeof block);
    const size_t from = f->archive.len;
    for (size_t i = 0; i < bytes + tar_padding(bytes); i++) {
        strbuf_putc(&f->archive, (char)(i < bytes ? 1 + i % 101 : 0));
    }
    assert_int_equal(checksum_of(file.kind, (Str){f->archive.p + from, bytes}, &f->err, file.checksum), ST_OK);
    assert_true(is_folder || VEC_PUSH(&m->files, file));
}

static int setup(void **state)
{
    static const char end[2 * TAR_BLOCK_BYTES];
    Fixture *f = test_calloc(1, sizeof *f);
    Manifest m;
    budget_init(&f->budget, "test", NULL, 0, 0);
    err_clear(&f->err);
    ctx_init(&f->cx, &f->err, &f->budget, NULL);
    strbuf_init(&f->archive, &f->budget);
    strbuf_init(&f->manifest, &f->budget);
    manifest_init(&m, &f->budget);
    add_entry(f, &m, "data", 32768, false);
    add_entry(f, &m, "wal", 0, true);
    add_entry(f, &m, "wal/1.wal", 8192, false);
    add_entry(f, &m, "a \"quoted\" name", 0, false);
    add_entry(f, &m, "backup_label", 513, false);
    add_entry(f, &m, "control", 512, false);
    add_entry(f, &m, "rustdb.version", 2, false);
    strbuf_append(&f->archive, end, sizeof end);
    assert_int_equal(manifest_write(&m, 0, false, &f->manifest, &f->err), ST_OK);
    manifest_done(&m);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    Fixture *f = *state;
    strbuf_done(&f->archive);
    strbuf_done(&f->manifest);
    budget_done(&f->budget);
    test_free(f);
    return 0;
}

static SimDisk *new_disk(Fixture *f)
{
    SimDisk *disk = NULL;
    err_clear(&f->err);
    assert_int_equal(simdisk_new(&f->budget, &f->err, &disk), ST_OK);
    return disk;
}

static Status unpack(Fixture *f, SimDisk *disk, size_t archive_bytes, size_t piece_bytes)
{
    Vfs *vfs = NULL;
    Unpacker *u = NULL;
    assert_int_equal(simdisk_vfs(disk, &f->err, &vfs), ST_OK);
    Status st = unpack_open(&f->cx, vfs, &u);
    for (size_t at = 0; st == ST_OK && at < archive_bytes; at += piece_bytes) {
        const size_t left = archive_bytes - at;
        st = unpack_add(u, (Str){f->archive.p + at, left < piece_bytes ? left : piece_bytes});
    }
    st = st == ST_OK ? unpack_finish(u, strbuf_str(&f->manifest)) : st;
    unpack_close(u);
    vfs_free(vfs);
    return st;
}

/* A server would open the directory exactly if it verifies. */
static bool is_whole(Fixture *f, SimDisk *disk)
{
    Vfs *vfs = NULL;
    Manifest m;
    bool opens = false;
    err_clear(&f->err);
    manifest_init(&m, &f->budget);
    assert_int_equal(simdisk_vfs(disk, &f->err, &vfs), ST_OK);
    assert_int_equal(vfs_exists(vfs, "rustdb.version", &f->err, &opens), ST_OK);
    assert_int_equal(backup_verify(&f->cx, vfs, NULL, NULL, &m), opens ? ST_OK : ST_CORRUPTED);
    manifest_done(&m);
    vfs_free(vfs);
    return opens;
}

static void pieces_of_any_size_give_the_same_files(void **state)
{
    Fixture *f = *state;
    static const size_t sizes[] = {1, 511, 512, 513, 5000, 1 << 20};
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        SimDisk *disk = new_disk(f);
        assert_int_equal(unpack(f, disk, f->archive.len, sizes[i]), ST_OK);
        assert_true(is_whole(f, disk));
        simdisk_free(disk);
    }
}

static void no_power_cut_leaves_what_only_looks_whole(void **state)
{
    Fixture *f = *state;
    Status st = ST_IO_ERROR;
    for (uint64_t cut = 1; st != ST_OK; cut++) {
        SimDisk *disk = new_disk(f);
        simdisk_cut_at(disk, cut);
        st = unpack(f, disk, f->archive.len, 5000);
        simdisk_cut_now(disk);
        for (uint64_t seed = 0; seed < 8; seed++) {
            SimDisk *survivor = NULL;
            assert_int_equal(simdisk_survivor(disk, seed, &f->err, &survivor), ST_OK);
            assert_true(is_whole(f, survivor) || st != ST_OK);
            simdisk_free(survivor);
        }
        simdisk_free(disk);
    }
}

static void expect_refusal(Fixture *f, size_t archive_bytes, const char *words)
{
    SimDisk *disk = new_disk(f);
    assert_int_equal(unpack(f, disk, archive_bytes, 5000), ST_CORRUPTED);
    assert_non_null(strstr(f->err.message, words));
    assert_false(is_whole(f, disk));
    simdisk_free(disk);
}

static void what_was_changed_on_the_way_is_refused(void **state)
{
    Fixture *f = *state;
    expect_refusal(f, f->archive.len - 2 * TAR_BLOCK_BYTES, "does not have the files");
    f->archive.p[1000] ^= 1;
    expect_refusal(f, f->archive.len, "file \"data\" of the backup is damaged");
    f->archive.p[1] ^= 1;
    expect_refusal(f, f->archive.len, "a header");
    char block[TAR_BLOCK_BYTES];
    tar_write_header(&(TarEntry){.path = "../data", .bytes = 32768}, 0, block);
    memcpy(f->archive.p, block, sizeof block);
    expect_refusal(f, f->archive.len, "no file of a data directory");
}

static void a_size_may_exceed_8_gb(void **state)
{
    static const uint64_t sizes[] = {(UINT64_C(8) << 30) - 1, UINT64_C(8) << 30, UINT64_C(16) << 40};
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        char block[TAR_BLOCK_BYTES];
        TarEntry found = {.bytes = 0};
        tar_write_header(&(TarEntry){.path = "data", .bytes = sizes[i]}, 0, block);
        assert_int_equal(tar_read_header(block, &((Fixture *)*state)->err, &found), ST_OK);
        assert_int_equal(found.bytes, sizes[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(pieces_of_any_size_give_the_same_files, setup, teardown),
        cmocka_unit_test_setup_teardown(no_power_cut_leaves_what_only_looks_whole, setup, teardown),
        cmocka_unit_test_setup_teardown(what_was_changed_on_the_way_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_size_may_exceed_8_gb, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
