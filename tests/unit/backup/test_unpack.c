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

enum { HOLED_BYTES = (1 << 20) + 16384 };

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

static void make_archive(Fixture *f, size_t data_bytes)
{
    static const char end[2 * TAR_BLOCK_BYTES];
    Manifest m;
    strbuf_reset(&f->archive);
    strbuf_reset(&f->manifest);
    manifest_init(&m, &f->budget);
    add_entry(f, &m, "data", data_bytes, false);
    add_entry(f, &m, "wal", 0, true);
    add_entry(f, &m, "wal/1.wal", 8192, false);
    add_entry(f, &m, "a \"quoted\" name", 0, false);
    add_entry(f, &m, "backup_label", 513, false);
    add_entry(f, &m, "control", 512, false);
    add_entry(f, &m, "rustdb.version", 2, false);
    strbuf_append(&f->archive, end, sizeof end);
    assert_int_equal(manifest_write(&m, 0, false, &f->manifest, &f->err), ST_OK);
    manifest_done(&m);
}

static int setup(void **state)
{
    Fixture *f = test_calloc(1, sizeof *f);
    budget_init(&f->budget, "test", NULL, 0, 0);
    err_clear(&f->err);
    ctx_init(&f->cx, &f->err, &f->budget, NULL);
    strbuf_init(&f->archive, &f->budget);
    strbuf_init(&f->manifest, &f->budget);
    make_archive(f, 32768);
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

static void expect_crc(Str text, const char *expected)
{
    char found[CHECKSUM_TEXT_BYTES];
    assert_int_equal(checksum_of(CHECKSUM_CRC32C, text, NULL, found), ST_OK);
    assert_string_equal(found, expected);
}

static void a_checksum_does_not_depend_on_pieces_and_holes(void **state)
{
    enum { BYTES = 200003, HOLE_AT = 70001, HOLE_BYTES = 9999, PIECE_BYTES = 7 };
    static char text[BYTES];
    (void)state;
    expect_crc(STR_LIT("123456789"), "839206e3");
    for (size_t i = 0; i < BYTES; i++) {
        text[i] = (char)(i - HOLE_AT < HOLE_BYTES ? 0 : i * i >> 3);
    }
    for (ChecksumKind kind = CHECKSUM_CRC32C; kind <= CHECKSUM_SHA256; kind++) {
        char whole[CHECKSUM_TEXT_BYTES], pieced[CHECKSUM_TEXT_BYTES];
        Checksum c = {0};
        assert_int_equal(checksum_of(kind, (Str){text, BYTES}, NULL, whole), ST_OK);
        assert_int_equal(checksum_begin(&c, kind, NULL), ST_OK);
        checksum_add(&c, (Str){text, HOLE_AT});
        checksum_add_zeros(&c, HOLE_BYTES);
        for (size_t at = HOLE_AT + HOLE_BYTES; at < BYTES; at += PIECE_BYTES) {
            checksum_add(&c, (Str){text + at, BYTES - at < PIECE_BYTES ? BYTES - at : PIECE_BYTES});
        }
        assert_int_equal(checksum_end(&c, NULL, pieced), ST_OK);
        checksum_done(&c);
        assert_string_equal(whole, pieced);
    }
}

/* The first file, of HOLED_BYTES, has zeros from `from` to `to`, which are given as a hole. */
static void unpack_with_hole(Fixture *f, size_t from, size_t to)
{
    Manifest m;
    Vfs *vfs = NULL;
    Unpacker *u = NULL;
    SimDisk *disk = new_disk(f);
    make_archive(f, HOLED_BYTES);
    char *data = f->archive.p + TAR_BLOCK_BYTES;
    memset(data + from, 0, to - from);
    manifest_init(&m, &f->budget);
    assert_int_equal(manifest_parse(strbuf_str(&f->manifest), &f->err, &m), ST_OK);
    ManifestFile *listed = &m.files.v[manifest_find(&m, "data") - m.files.v];
    assert_int_equal(checksum_of(listed->kind, (Str){data, HOLED_BYTES}, &f->err, listed->checksum), ST_OK);
    strbuf_reset(&f->manifest);
    assert_int_equal(manifest_write(&m, 0, false, &f->manifest, &f->err), ST_OK);
    manifest_done(&m);
    assert_int_equal(simdisk_vfs(disk, &f->err, &vfs), ST_OK);
    assert_int_equal(unpack_open(&f->cx, vfs, &u), ST_OK);
    assert_int_equal(unpack_add_zeros(u, 1), ST_CORRUPTED);
    err_clear(&f->err);
    assert_int_equal(unpack_add(u, (Str){f->archive.p, TAR_BLOCK_BYTES + from}), ST_OK);
    assert_int_equal(unpack_add_zeros(u, HOLED_BYTES - from + 1), ST_CORRUPTED);
    err_clear(&f->err);
    assert_int_equal(unpack_add_zeros(u, to - from), ST_OK);
    assert_int_equal(unpack_add(u, (Str){data + to, f->archive.len - TAR_BLOCK_BYTES - to}), ST_OK);
    assert_int_equal(unpack_finish(u, strbuf_str(&f->manifest)), ST_OK);
    unpack_close(u);
    vfs_free(vfs);
    assert_true(is_whole(f, disk));
    simdisk_free(disk);
}

static void a_hole_may_begin_and_end_anywhere(void **state)
{
    static const size_t places[] = {0, 1, 4096, 5000, (1 << 20) - 1, 1 << 20, HOLED_BYTES - 1, HOLED_BYTES};
    for (size_t i = 0; i + 1 < ARRAY_LEN(places); i++) {
        for (size_t k = i; k < ARRAY_LEN(places); k++) {
            unpack_with_hole(*state, places[i], places[k]);
        }
    }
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
        cmocka_unit_test(a_checksum_does_not_depend_on_pieces_and_holes),
        cmocka_unit_test_setup_teardown(a_hole_may_begin_and_end_anywhere, setup, teardown),
        cmocka_unit_test_setup_teardown(a_size_may_exceed_8_gb, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
