/*
 * Packed backups against a model: files that change, grow, shrink and go, in small volumes; failed allocations; power cuts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "backup/packed/format.h"
#include "base/rng.h"
#include "base/try.h"
#include "os/sim/simdisk.h"
#include "s3/location.h"
#include "storage/archive/side_file.h"

enum {
    FILES = 2,
    FILE_BYTES_MAX = 2 * CHUNK_BYTES + 5000,
    VOLUME_BYTES = 30011,
    GENERATIONS = 12,
    CHANGE_BYTES = 40000
};

static const char *const PATHS[FILES] = {"wal/1", "data"};
static struct {
    char bytes[FILE_BYTES_MAX];
    size_t len;
    bool exists;
} model[FILES];
static char top[] = "/tmp/rustdb-packed-XXXXXX";
static MemFault fault = {.countdown = -1};
static Budget budget;
static Error err;
static Ctx cx;
static Rng rng;
static Vfs *root;

static void change_model(void)
{
    for (size_t f = 0; f < FILES; f++) {
        model[f].exists = rng_below(&rng, 6) > 0;
        model[f].len = rng_below(&rng, 3) > 0 ? FILE_BYTES_MAX : rng_below(&rng, FILE_BYTES_MAX);
        memset(model[f].bytes + rng_below(&rng, FILE_BYTES_MAX - CHUNK_BYTES / 2), 0, CHUNK_BYTES / 2);
        for (size_t at = rng_below(&rng, FILE_BYTES_MAX - CHANGE_BYTES), i = 0; i < CHANGE_BYTES; i++) {
            model[f].bytes[at + i] = (char)rng_next(&rng);
        }
    }
}

/* As a server does, it leaves out blocks that the base has, but only some. */
static Status send_file(UnpackTarget *t, size_t f)
{
    TarEntry entry = {.bytes = model[f].len};
    (void)snprintf(entry.path, sizeof entry.path, "%s", PATHS[f]);
    TRY(t->ops->begin_file(t, &entry));
    size_t at = 0;
    for (BlockHash old = {0}; at + BACKUP_BLOCK_BYTES <= entry.bytes; at += BACKUP_BLOCK_BYTES) {
        TRY(t->ops->hash_base(t, 1, &old));
        const bool keeps = rng_below(&rng, 2) == 0 && block_hash_eq(old, block_hash(model[f].bytes + at));
        TRY(keeps ? t->ops->keep_base(t, 1) : t->ops->add(t, (Str){model[f].bytes + at, BACKUP_BLOCK_BYTES}));
    }
    TRY(t->ops->add(t, (Str){model[f].bytes + at, entry.bytes - at}));
    return t->ops->end_file(t);
}

static Status pack(Vfs *folder, Vfs *base)
{
    UnpackTarget *t = NULL;
    Status st = ST_OK;
    err_clear(&err);
    TRY(packed_target_new(&cx, folder, base, VOLUME_BYTES, &t));
    for (size_t f = 0; st == ST_OK && f < FILES; f++) {
        st = model[f].exists ? send_file(t, f) : ST_OK;
    }
    st = st == ST_OK ? t->ops->finish(t, str_from(vfs_root(folder))) : st;
    t->ops->close(t);
    return st;
}

static Status compare(Vfs *folder)
{
    Vfs *files = NULL;
    StrBuf found;
    strbuf_init(&found, &budget);
    Status st = backup_open_files(&cx, folder, &files);
    for (size_t f = 0; st == ST_OK && f < FILES; f++) {
        bool exists = false;
        assert_true(vfs_exists(files, PATHS[f], &err, &exists) == ST_OK && exists == model[f].exists);
        st = exists ? side_file_read(&cx, files, PATHS[f], &found) : ST_OK;
        assert_true(st != ST_OK || !exists || str_eq(strbuf_str(&found), (Str){model[f].bytes, model[f].len}));
    }
    strbuf_done(&found);
    vfs_free(files);
    return st;
}

static Vfs *new_folder(const char *kind, int number)
{
    char name[32];
    Vfs *folder = NULL;
    (void)snprintf(name, sizeof name, "%s%d", kind, number);
    assert_int_equal(location_open_folder(&cx, root, name, true, &folder), ST_OK);
    return folder;
}

static void each_backup_of_a_chain_has_its_files(void **state)
{
    Vfs *base = NULL;
    (void)state;
    for (int i = 0; i < GENERATIONS; i++) {
        Vfs *folder = new_folder("chain", i);
        change_model();
        assert_int_equal(pack(folder, base), ST_OK);
        assert_int_equal(compare(folder), ST_OK);
        vfs_free(base);
        base = folder;
    }
    vfs_free(base);
}

static void use_small_model(void)
{
    model[0].exists = false;
    model[1].exists = true;
    model[1].len = CHANGE_BYTES;
    for (size_t i = 0; i < CHANGE_BYTES; i++) {
        model[1].bytes[i] = (char)rng_next(&rng);
    }
}

static void zeroed_hashes_do_not_stand_for_zeroed_blocks(void **state)
{
    Vfs *base = new_folder("hashes", 0), *folder = new_folder("hashes", 1);
    Descriptor d = {0};
    StrBuf unused;
    (void)state;
    use_small_model();
    strbuf_init(&unused, &budget);
    assert_true(pack(base, NULL) == ST_OK && descriptor_read(&cx, base, &d, &unused) == ST_OK);
    memset(model[1].bytes, 0, BACKUP_BLOCK_BYTES);
    assert_int_equal(side_file_write(&cx, base, "hashes.0", (Str){model[1].bytes, d.hashes_bytes}), ST_OK);
    assert_true(pack(folder, base) == ST_OK && compare(folder) == ST_OK);
    strbuf_done(&unused);
    vfs_free(folder);
    vfs_free(base);
}

static void every_allocation_may_fail(void **state)
{
    Vfs *base = new_folder("memory", 0), *folder = new_folder("memory", 1);
    (void)state;
    use_small_model();
    assert_int_equal(pack(base, NULL), ST_OK);
    model[1].bytes[0] ^= 1;
    const size_t used = budget_used(&budget);
    for (int reads = 0; reads < 2; reads++) {
        Status st = ST_OUT_OF_MEMORY;
        for (int64_t n = 1; st == ST_OUT_OF_MEMORY; n++) {
            fault.countdown = n;
            st = reads ? compare(folder) : pack(folder, base);
            fault.countdown = -1;
            assert_int_equal(budget_used(&budget), used);
        }
        assert_int_equal(st, ST_OK);
    }
    vfs_free(folder);
    vfs_free(base);
}

static Status copy_out(void *from, const char *name)
{
    Vfs *to = new_folder("survivor", 0);
    File *file = NULL;
    StrBuf bytes;
    strbuf_init(&bytes, &budget);
    assert_true(side_file_read(&cx, from, name, &bytes) == ST_OK &&
                vfs_open(to, name, FILE_CREATE, &err, &file) == ST_OK);
    const Status st = file_write(file, bytes.p, bytes.len, 0, &err);
    file_close(file);
    strbuf_done(&bytes);
    vfs_free(to);
    return st;
}

/* A chain is opened by its path, so the files go into a real folder. */
static bool survives_whole(SimDisk *disk, uint64_t seed)
{
    SimDisk *survivor = NULL;
    Vfs *vfs = NULL;
    BackupInfo info;
    assert_true(simdisk_survivor(disk, seed, &err, &survivor) == ST_OK && simdisk_vfs(survivor, &err, &vfs) == ST_OK);
    const bool is_backup = backup_read_info(&cx, vfs, &info) != ST_END;
    if (is_backup) {
        Vfs *copy = new_folder("survivor", 0);
        assert_true(vfs_list(vfs, "", copy_out, vfs, &err) == ST_OK && compare(copy) == ST_OK);
        vfs_free(copy);
        assert_int_equal(location_remove_folder(&cx, root, "survivor0"), ST_OK);
    }
    vfs_free(vfs);
    simdisk_free(survivor);
    return is_backup;
}

static void no_power_cut_leaves_what_only_looks_whole(void **state)
{
    Status st = ST_IO_ERROR;
    (void)state;
    use_small_model();
    for (uint64_t cut = 1; st != ST_OK; cut++) {
        SimDisk *disk = NULL;
        Vfs *vfs = NULL;
        assert_true(simdisk_new(&budget, &err, &disk) == ST_OK && simdisk_vfs(disk, &err, &vfs) == ST_OK);
        simdisk_cut_at(disk, cut);
        st = pack(vfs, NULL);
        vfs_free(vfs);
        simdisk_cut_now(disk);
        for (uint64_t seed = 0; seed < 4; seed++) {
            assert_true(survives_whole(disk, seed) || st != ST_OK);
        }
        simdisk_free(disk);
    }
}

/* The hash of the index is made right, so the checks of its structure are reached. */
static void a_changed_index_is_read_or_refused(void **state)
{
    Vfs *folder = new_folder("index", 0);
    Descriptor d = {0};
    StrBuf index, found;
    unsigned n_refused = 0;
    (void)state;
    use_small_model();
    strbuf_init(&index, &budget);
    strbuf_init(&found, &budget);
    assert_true(pack(folder, NULL) == ST_OK && descriptor_read(&cx, folder, &d, &found) == ST_OK &&
                side_file_read(&cx, folder, "index.0", &index) == ST_OK);
    for (size_t at = offsetof(IndexFile, n_chunks); at < sizeof(IndexFile) + sizeof(IndexChunk); at++) {
        Vfs *files = NULL;
        index.p[at] ^= 0x41;
        d.index_hash = backup_hash(strbuf_str(&index));
        assert_true(side_file_write(&cx, folder, "index.0", strbuf_str(&index)) == ST_OK &&
                    descriptor_write(&cx, folder, d, "") == ST_OK);
        Status st = backup_open_files(&cx, folder, &files);
        st = st == ST_OK ? side_file_read(&cx, files, "data", &found) : st;
        assert_true(st == ST_OK || st == ST_CORRUPTED);
        n_refused += st != ST_OK;
        vfs_free(files);
        index.p[at] ^= 0x41;
    }
    assert_true(n_refused > sizeof(uint64_t));
    strbuf_done(&found);
    strbuf_done(&index);
    vfs_free(folder);
}

static int setup(void **state)
{
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    budget.fault = &fault;
    ctx_init(&cx, &err, &budget, NULL);
    rng_seed(&rng, 1);
    return mkdtemp(top) == NULL || location_open(&cx, NULL, top, false, &root) != ST_OK;
}

static int teardown(void **state)
{
    (void)state;
    vfs_free(root);
    assert_int_equal(location_open(&cx, NULL, "/tmp", false, &root), ST_OK);
    assert_int_equal(location_remove_folder(&cx, root, top + strlen("/tmp/")), ST_OK);
    vfs_free(root);
    budget_done(&budget);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_backup_of_a_chain_has_its_files),
        cmocka_unit_test(zeroed_hashes_do_not_stand_for_zeroed_blocks),
        cmocka_unit_test(every_allocation_may_fail),
        cmocka_unit_test(no_power_cut_leaves_what_only_looks_whole),
        cmocka_unit_test(a_changed_index_is_read_or_refused),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
