/*
 * What goes on in storage when another replica leads: keys, the archive, and backups.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "helper_node.h"
#include "storage/archive/restore.h"
#include "storage/archive/shipper.h"
#include "storage/archive/upkeep.h"
#include "storage/copy/store_copy.h"
#include "storage/follow/follow.h"
#include "storage/seal/encryption.h"

enum { ARCHIVE_ID = 1, TICKS_MAX = 300 };

#define OLD_KEY "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"
#define NEW_KEY "ff112233445566778899aabbccddeeff00112233445566778899aabbccddee00"

/* Two replicas of a store with one object, an archive and a backup, each on a disk of its own. */
typedef struct Site {
    Node a, b;
    Fixture *archive, *backup;
    MasterKeys *masters;
    ObjectRef ref;
    uint64_t value; /* of the first cell */
    Shipper shipper;
    bool command_fails;
} Site;

static Fixture *new_disk(void)
{
    void *f = NULL;
    assert_int_equal(setup_sim(&f), 0);
    return f;
}

static void free_disk(Fixture *f)
{
    void *state = f;
    assert_int_equal(teardown(&state), 0);
}

static MasterKeys *parse_keys(Fixture *f, const char *text)
{
    MasterKeys *keys = NULL;
    OK(f, master_keys_parse(&f->root, str_from(text), "the test", &f->err, &keys));
    return keys;
}

static void commits(Site *site, Fixture *f, unsigned n)
{
    StoreObject *o = open_object(f, site->ref);
    for (unsigned i = 0; i < n; i++) {
        set_cell(f, o, 0, 0, ++site->value);
        OK(f, wal_wait(&f->cx, f->store, wal_end(f->store)));
    }
    object_close(o);
}

/* Leaves the first replica open as a single server, with a master key and clear data. */
static void site_open(Site *site, Fixture *f)
{
    *site = (Site){.archive = new_disk(), .backup = new_disk(), .masters = parse_keys(f, OLD_KEY)};
    open_store(f, true);
    site->ref = make_object(f);
    StoreObject *o = open_object(f, site->ref);
    assert_int_equal(add_page(f, o), 0);
    object_close(o);
    node_init(&site->a, f);
    node_init(&site->b, new_disk());
    site->a.config.master_keys = site->b.config.master_keys = site->masters;
}

static void become_cluster(Site *site)
{
    close_store(site->a.f, true);
    node_found(&site->a);
    node_open_store(&site->a);
    close_store(site->a.f, false);
    node_copy(&site->a, &site->b);
    entry_log_keep_from(site->b.log, UINT64_MAX);
    node_lead(&site->a);
}

static void fail_over(Node *from, Node *to)
{
    node_step_down(from, false);
    node_replicate(from, to);
    node_lead(to);
}

static void site_close(Site *site)
{
    node_close(&site->a);
    node_close(&site->b);
    master_keys_free(site->masters);
    free_disk(site->b.f);
    free_disk(site->archive);
    free_disk(site->backup);
}

/* ---- keys ---- */

static uint32_t encrypt(Fixture *f)
{
    uint32_t key_id = 0;
    OK(f, store_encrypt(&f->cx, f->store, SEAL_AES_256_GCM, &key_id));
    return key_id;
}

static void keys_reach_the_other_replica(void **state)
{
    const uint8_t secret[SEAL_KEY_BYTES] = {1, 2, 3};
    uint8_t unwrapped[SEAL_KEY_BYTES];
    WrappedKey wrapped;
    Site site;
    site_open(&site, *state);
    become_cluster(&site);
    Fixture *a = site.a.f, *b = site.b.f;
    OK(a, keyring_wrap(&a->cx, store_keyring(a->store), STR_LIT("k"), secret, &wrapped));
    assert_int_equal(encrypt(a), 2);
    commits(&site, a, 3);
    fail_over(&site.a, &site.b);
    OK(b, keyring_unwrap(&b->cx, store_keyring(b->store), STR_LIT("k"), &wrapped, unwrapped));
    assert_memory_equal(unwrapped, secret, sizeof secret);
    for (unsigned i = 0; i < TICKS_MAX && store_encryption(b->store).keys.state != ENCRYPTION_ON; i++) {
        OK(b, store_tick(&b->cx, b->store));
    }
    assert_int_equal(store_encryption(b->store).keys.state, ENCRYPTION_ON);
    assert_int_equal(store_encryption(b->store).keys.key_id, 2);
    node_close(&site.b); /* a clear block that was left would now be refused */
    node_open(&site.b);
    node_lead(&site.b);
    check_clean(b, 1);
    site_close(&site);
}

static void a_replica_needs_the_master_key_that_seals_a_new_key(void **state)
{
    Site site;
    bool rotated = false;
    site_open(&site, *state);
    become_cluster(&site);
    Fixture *a = site.a.f, *b = site.b.f;
    MasterKeys *both = parse_keys(a, NEW_KEY "\n" OLD_KEY);
    OK(a, keyring_set_masters(&a->cx, store_keyring(a->store), both, &rotated));
    assert_int_equal(encrypt(a), 1);
    node_step_down(&site.a, false);
    node_replicate(&site.a, &site.b);
    b->config.entry_log = site.b.log;
    FAILS(b, ST_CONFIG_FILE_ERROR, try_open(b, false));
    b->config.master_keys = both;
    node_lead(&site.b);
    assert_int_equal(keyring_current(store_keyring(b->store)), 1);
    master_keys_free(both);
    site_close(&site);
}

/* ---- archive and backup ---- */

static Status run_command(void *arg, Ctx *cx, const ArchiveEntry *file)
{
    const Site *site = arg;
    return site->command_fails && file->kind == ARCHIVE_LOG ? err_set(cx->err, ST_SYSTEM_ERROR, NULL) : ST_OK;
}

static Status ship(Site *site, Fixture *f)
{
    if (f->store->retention->archive.next.segment == 0) {
        OK(f, archive_state_begin(&f->cx, f->store));
    }
    return shipper_round(&f->cx, &site->shipper, site->archive->vfs, ARCHIVE_ID);
}

static Status ship_anew(Site *site, Fixture *f)
{
    site->shipper = (Shipper){.store = f->store, .finished = run_command, .arg = site};
    return ship(site, f);
}

static void copy_pieces(Fixture *f, StoreCopy *copy, Status (*next)(Ctx *, StoreCopy *, Str *), Fixture *to,
                        const char *path)
{
    File *file = NULL;
    Str piece = {0};
    uint64_t at = 0;
    OK(to, vfs_open(to->vfs, path, FILE_CREATE, &to->err, &file));
    do {
        OK(f, next(&f->cx, copy, &piece));
        OK(to, piece.len > 0 ? file_write(file, piece.p, piece.len, at, &to->err) : ST_OK);
        at += piece.len;
    } while (piece.len > 0);
    file_close(file);
}

static BackupLabel back_up(Site *site, Fixture *f)
{
    Fixture *to = site->backup;
    StoreCopy *copy = NULL;
    CopiedSegment segment;
    StrBuf text;
    OK(f, store_copy_open(&f->cx, f->store, true, &copy));
    BackupLabel label = {store_history(f->store), store_copy_start(copy), {0}, 1, 2};
    copy_pieces(f, copy, store_copy_pages, to, "data");
    OK(f, store_copy_stop(&f->cx, copy, &label.stop));
    commits(site, f, 1); /* it is in the files, and no part of the backup */
    OK(to, vfs_mkdir(to->vfs, "wal", &to->err));
    while (store_copy_segment(&f->cx, copy, &segment) == ST_OK) {
        copy_pieces(f, copy, store_copy_log, to, segment.path);
    }
    assert_int_equal(f->err.status, ST_OK);
    OK(to, side_file_write(&to->cx, to->vfs, "control", store_copy_control(copy)));
    store_copy_close(copy);
    strbuf_init(&text, &f->root);
    backup_label_write(&label, STR_LIT("test"), &text);
    OK(to, side_file_write(&to->cx, to->vfs, BACKUP_LABEL_FILE, strbuf_str(&text)));
    strbuf_done(&text);
    return label;
}

/* Leaves the copy's store open, or NULL. */
static Fixture *try_restore(Site *site, const BackupLabel *label, Restore restore)
{
    Fixture *copy = new_disk();
    const HistoryId history = restore.history.v != 0 ? restore.history : label->history;
    vfs_free(copy->vfs);
    simdisk_free(copy->disk);
    OK(copy, simdisk_survivor(site->backup->disk, UINT64_MAX, &copy->err, &copy->disk));
    OK(copy, simdisk_vfs(copy->disk, &copy->err, &copy->vfs));
    OK(copy,
       restore.archive != NULL ? archive_take_keyring(&copy->cx, restore.archive, history, label, copy->vfs) : ST_OK);
    copy->config.restore = &restore;
    copy->config.master_keys = site->masters;
    (void)!try_open(copy, false);
    copy->config.restore = NULL;
    return copy;
}

static uint64_t restored_value(Site *site, const BackupLabel *label, Restore restore)
{
    Fixture *copy = try_restore(site, label, restore);
    OK(copy, copy->err.status);
    close_store(copy, true);
    open_store(copy, false); /* it is a single server's from now on */
    StoreObject *o = open_object(copy, site->ref);
    const uint64_t value = get_cell(copy, o, 0, 0);
    object_close(o);
    check_clean(copy, 1);
    close_store(copy, false);
    free_disk(copy);
    return value;
}

static void no_progress(void *arg, uint64_t done, uint64_t total)
{
    (void)arg, (void)done, (void)total;
}

static Status verify(Site *site, HistoryId history)
{
    return archive_verify(&site->archive->cx, site->archive->vfs, history, no_progress, NULL);
}

static void the_next_leader_goes_on_with_the_archive(void **state)
{
    Site site;
    site_open(&site, *state);
    become_cluster(&site);
    Fixture *a = site.a.f, *b = site.b.f;
    OK(a, ship_anew(&site, a));
    commits(&site, a, 20);
    const BackupLabel label = back_up(&site, a);
    OK(a, ship(&site, a));
    (void)encrypt(a);
    commits(&site, a, 20);
    site.command_fails = true; /* the file is written, and that is never logged */
    FAILS(a, ST_SYSTEM_ERROR, ship(&site, a));
    site.command_fails = false;
    commits(&site, a, 20);
    const Lsn target = wal_end(a->store);
    fail_over(&site.a, &site.b);
    commits(&site, b, 40);
    OK(b, store_checkpoint(&b->cx, b->store)); /* it keeps what is not archived, also across a restart */
    node_close(&site.b);
    node_open(&site.b);
    entry_log_keep_from(site.b.log, UINT64_MAX);
    node_lead(&site.b);
    OK(b, ship_anew(&site, b));
    OK(b, store_checkpoint(&b->cx, b->store));
    assert_true(lsn_lt(target, entry_log_bounds(site.b.log).base.end));
    OK(site.archive, verify(&site, label.history));
    assert_int_equal(restored_value(&site, &label, (Restore){0}), 20);
    assert_int_equal(restored_value(&site, &label, (Restore){.archive = site.archive->vfs}), site.value);
    assert_int_equal(
        restored_value(&site, &label, (Restore){.archive = site.archive->vfs, .target = RESTORE_TO_LSN, .lsn = target}),
        61);
    site_close(&site);
}

static size_t log_files(Site *site, ArchiveEntry *out_last_but_one)
{
    Fixture *f = site->archive;
    ArchiveEntries entries = {.budget = &f->root};
    ArchiveEntry last = {0};
    size_t n = 0;
    OK(f, archive_list(&f->cx, f->vfs, &entries));
    for (size_t i = 0; i < entries.n; i++) {
        if (entries.v[i].kind == ARCHIVE_LOG) {
            *out_last_but_one = last;
            last = entries.v[i];
            n++;
        }
    }
    VEC_DONE(&entries);
    return n;
}

static void a_single_servers_backup_is_restored_through_its_time_as_a_cluster(void **state)
{
    Site site;
    ArchiveEntry victim = {0};
    Fixture *a = *state;
    site_open(&site, a);
    OK(a, ship_anew(&site, a));
    const BackupLabel label = back_up(&site, a);
    commits(&site, a, 20);
    OK(a, ship(&site, a));
    commits(&site, a, 20); /* they are not archived when the cluster is founded */
    become_cluster(&site);
    fail_over(&site.a, &site.b);
    Fixture *b = site.b.f;
    OK(b, ship_anew(&site, b));
    commits(&site, b, 5);
    OK(b, ship(&site, b));
    const size_t files = log_files(&site, &victim);
    OK(b, ship(&site, b)); /* an idle cluster adds none */
    assert_int_equal(log_files(&site, &victim), files);
    OK(site.archive, verify(&site, label.history));
    assert_int_equal(restored_value(&site, &label, (Restore){.archive = site.archive->vfs}), site.value);

    OK(site.archive, vfs_unlink(site.archive->vfs, archive_name(&victim).text, &site.archive->err));
    FAILS(site.archive, ST_CORRUPTED, verify(&site, label.history));
    Fixture *copy = try_restore(&site, &label, (Restore){.archive = site.archive->vfs});
    assert_int_equal(copy->err.status, ST_CORRUPTED);
    free_disk(copy);
    site_close(&site);
}

static void a_restore_follows_a_history_that_has_left_a_cluster(void **state)
{
    Site site;
    site_open(&site, *state);
    become_cluster(&site);
    Fixture *a = site.a.f;
    OK(a, ship_anew(&site, a));
    const BackupLabel label = back_up(&site, a);
    commits(&site, a, 10);
    const Lsn fork = wal_end(a->store);
    commits(&site, a, 10);
    OK(a, ship(&site, a));
    Fixture *child =
        try_restore(&site, &label, (Restore){.archive = site.archive->vfs, .target = RESTORE_TO_LSN, .lsn = fork});
    const HistoryId history = store_history(child->store);
    site.value = 1000;
    commits(&site, child, 30);
    OK(child, ship_anew(&site, child));
    close_store(child, false);
    free_disk(child);
    assert_int_equal(restored_value(&site, &label, (Restore){.archive = site.archive->vfs}), 21);
    assert_int_equal(restored_value(&site, &label, (Restore){.archive = site.archive->vfs, .history = history}), 1030);
    site_close(&site);
}

#define SIM(test) cmocka_unit_test_setup_teardown(test, setup_sim, teardown)

static uint64_t only_keyring(Site *site)
{
    Fixture *f = site->archive;
    ArchiveEntries entries = {.budget = &f->root};
    uint64_t generation = 0;
    OK(f, archive_list(&f->cx, f->vfs, &entries));
    for (size_t i = 0; i < entries.n; i++) {
        if (entries.v[i].kind == ARCHIVE_KEYRING) {
            assert_int_equal(generation, 0);
            generation = entries.v[i].last;
        }
    }
    VEC_DONE(&entries);
    return generation;
}

static void the_archive_keeps_only_the_newest_keyring(void **state)
{
    Site site;
    site_open(&site, *state);
    become_cluster(&site);
    Fixture *a = site.a.f;
    for (int i = 0; i < 2; i++) {
        (void)encrypt(a);
        commits(&site, a, 1);
        OK(a, i == 0 ? ship_anew(&site, a) : ship(&site, a));
        assert_int_equal(only_keyring(&site), keyring_generation(store_keyring(a->store)));
    }
    site_close(&site);
}

/* ---- replay ---- */

static void a_change_that_does_not_fit_stops_the_replica(void **state)
{
    Site site;
    StoreReplay replay;
    WalRecord record = {.type = TEST_WAL, .n_pages = 1, .pages = {{.redo = TEST_REDO}}};
    site_open(&site, *state);
    become_cluster(&site);
    Fixture *b = site.b.f;
    node_step_down(&site.a, false);
    node_replicate(&site.a, &site.b);
    node_open_store(&site.b);
    StoreObject *o = open_object(b, site.ref);
    assert_true(object_page_at(o, 0, &record.pages[0].id));
    object_close(o);
    record.lsn = record.end = wal_end(b->store);
    OK(b, store_replay_latch(&b->cx, b->store, &record, &replay));
    assert_int_equal(store_replay_apply(&b->cx, &replay), ST_CORRUPTED);
    assert_string_equal(b->err.message, "bad test record");
    assert_true(store_failed(b->store));
    store_replay_unlatch(&replay);
    store_replay_done(b->store);
    err_clear(&b->err);
    site_close(&site);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SIM(keys_reach_the_other_replica),
        SIM(a_replica_needs_the_master_key_that_seals_a_new_key),
        SIM(the_next_leader_goes_on_with_the_archive),
        SIM(a_single_servers_backup_is_restored_through_its_time_as_a_cluster),
        SIM(a_restore_follows_a_history_that_has_left_a_cluster),
        cmocka_unit_test_setup_teardown(the_archive_keeps_only_the_newest_keyring, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_change_that_does_not_fit_stops_the_replica, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
