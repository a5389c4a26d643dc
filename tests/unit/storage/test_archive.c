/*
 * Holds on the log, archiving with a full disk and with power cuts, and the start of a backup, on simulated disks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/archive/restore.h"
#include "storage/archive/shipper.h"
#include "storage/copy/store_copy.h"
#include "storage/wal_format.h"

enum { ARCHIVE_ID = 1 };

/* A store with one object, a backup of it, and an archive, each on a disk of its own. */
typedef struct Site {
    Fixture *origin, *backup, *archive;
    ObjectRef ref;
    Shipper shipper;
    uint64_t value; /* of the first cell */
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

/* Goes on with what a power cut has left. */
static void replace_by_survivor(Fixture *f, const Fixture *of, uint64_t seed)
{
    SimDisk *found = NULL;
    OK(f, simdisk_survivor(of->disk, seed, &f->err, &found));
    vfs_free(f->vfs);
    simdisk_free(f->disk);
    f->disk = found;
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
}

static void copy_file(Fixture *from, Fixture *to, const char *name)
{
    StrBuf bytes;
    strbuf_init(&bytes, &from->root);
    OK(from, side_file_read(&from->cx, from->vfs, name, &bytes));
    OK(to, side_file_write(&to->cx, to->vfs, name, strbuf_str(&bytes)));
    strbuf_done(&bytes);
}

static void begin_backup(Site *site)
{
    OK(site->origin, store_checkpoint(&site->origin->cx, site->origin->store));
    copy_file(site->origin, site->backup, "control");
    copy_file(site->origin, site->backup, "data");
}

/* No checkpoint has run since begin_backup. */
static void end_backup(Site *site)
{
    Fixture *f = site->origin, *to = site->backup;
    const BackupLabel label = {store_history(f->store), {f->store->control.redo_lsn}, wal_end(f->store), 1, 2};
    StrBuf text;
    OK(f, wal_wait(&f->cx, f->store, label.stop));
    OK(to, vfs_mkdir(to->vfs, "wal", &to->err));
    for (size_t i = 0; i < f->store->wal->live.n; i++) {
        char path[WAL_PATH_BYTES];
        wal_segment_path(f->store->wal->live.v[i].number, path);
        copy_file(f, to, path);
    }
    OK(to, vfs_sync_dir(to->vfs, "wal", &to->err));
    strbuf_init(&text, &f->root);
    backup_label_write(&label, STR_LIT("test"), &text);
    OK(to, side_file_write(&to->cx, to->vfs, BACKUP_LABEL_FILE, strbuf_str(&text)));
    strbuf_done(&text);
}

static Status accept_file(void *arg, Ctx *cx, const ArchiveEntry *file)
{
    (void)arg, (void)cx, (void)file;
    return ST_OK;
}

static void restart_shipper(Site *site)
{
    site->shipper = (Shipper){.store = site->origin->store, .finished = accept_file};
}

static Status ship(Site *site)
{
    return shipper_round(&site->origin->cx, &site->shipper, site->archive->vfs, ARCHIVE_ID);
}

static Site site_open(Fixture *origin)
{
    Site site = {.origin = origin, .backup = new_disk(), .archive = new_disk()};
    open_store(origin, true);
    site.ref = make_object(origin);
    StoreObject *o = open_object(origin, site.ref);
    assert_int_equal(add_page(origin, o), 0);
    object_close(o);
    restart_shipper(&site);
    return site;
}

static void site_close(Site *site)
{
    close_store(site->origin, false);
    free_disk(site->backup);
    free_disk(site->archive);
}

/* Each is a block of the log; fifteen fill a segment. */
static Status try_commits(Site *site, unsigned n)
{
    Fixture *f = site->origin;
    StoreObject *o = open_object(f, site->ref);
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && i < n; i++) {
        st = try_set_cell(f, o, 0, 0, site->value + 1);
        site->value += st == ST_OK;
        st = st == ST_OK ? wal_wait(&f->cx, f->store, wal_end(f->store)) : st;
    }
    object_close(o);
    return st;
}

static uint64_t first_cell(Fixture *f, ObjectRef ref)
{
    StoreObject *o = open_object(f, ref);
    const uint64_t value = get_cell(f, o, 0, 0);
    object_close(o);
    return value;
}

static uint64_t restored_value(Site *site, Restore *restore)
{
    Fixture *copy = new_disk();
    replace_by_survivor(copy, site->backup, UINT64_MAX);
    restore->archive = site->archive->vfs;
    copy->config.restore = restore;
    open_store(copy, false);
    const uint64_t value = first_cell(copy, site->ref);
    check_clean(copy, 1);
    close_store(copy, true);
    free_disk(copy);
    return value;
}

static Lsn oldest_kept(const Fixture *f)
{
    return f->store->wal->live.v[0].first_lsn;
}

static void a_limited_hold_keeps_the_log_up_to_the_limit(void **state)
{
    Site site = site_open(*state);
    Fixture *f = site.origin;
    WalHold hold;
    const Lsn from = wal_hold_take(f->store, &hold, "a backup", WAL_HOLD_LIMITED);
    wal_holds_set_limit(f->store, 4 * f->config.wal_segment_bytes);
    OK(f, try_commits(&site, 45));
    OK(f, store_checkpoint(&f->cx, f->store));
    OK(f, wal_hold_check(&hold, &f->err));
    assert_true(lsn_le(oldest_kept(f), from));
    OK(f, try_commits(&site, 45));
    OK(f, store_checkpoint(&f->cx, f->store));
    FAILS(f, ST_CONFIGURATION_LIMIT, wal_hold_check(&hold, &f->err));
    assert_true(lsn_lt(from, oldest_kept(f)));
    wal_hold_release(&hold);
    site_close(&site);
}

static void a_replayed_hold_keeps_the_redo_position_back(void **state)
{
    Site site = site_open(*state);
    Fixture *f = site.origin;
    WalHold hold;
    (void)wal_hold_take(f->store, &hold, "events", WAL_HOLD_REPLAYED);
    wal_holds_set_limit(f->store, 0);
    const Lsn from = wal_end(f->store);
    wal_hold_move(&hold, from);
    OK(f, try_commits(&site, 45));
    OK(f, store_checkpoint(&f->cx, f->store));
    assert_int_equal(f->store->control.redo_lsn, from.v);
    wal_hold_move(&hold, LSN_MAX);
    OK(f, store_checkpoint(&f->cx, f->store));
    assert_true(lsn_lt(from, oldest_kept(f)));
    wal_hold_release(&hold);
    site_close(&site);
}

static void a_stuck_archive_ends_in_a_full_disk_and_not_in_a_gap(void **state)
{
    Site site = site_open(*state);
    Fixture *f = site.origin;
    Status st = ST_OK;
    OK(f, archive_state_begin(&f->cx, f->store));
    begin_backup(&site);
    end_backup(&site);
    simdisk_set_capacity(f->disk, simdisk_used_bytes(f->disk) + 16 * f->config.wal_segment_bytes);
    for (unsigned round = 0; st == ST_OK; round++) {
        assert_true(round < 100);
        OK(f, store_checkpoint(&f->cx, f->store));
        st = try_commits(&site, 15);
    }
    FAILS(f, ST_DISK_FULL, st);
    cut_power(f, 1); /* the hold outlasts a restart */
    open_store(f, false);
    restart_shipper(&site);
    OK(f, ship(&site));
    OK(f, store_checkpoint(&f->cx, f->store));
    OK(f, try_commits(&site, 15));
    OK(f, ship(&site));
    assert_int_equal(restored_value(&site, &(Restore){0}), site.value);
    site_close(&site);
}

static void power_cuts_while_archiving_leave_no_gap(void **state)
{
    Site site = site_open(*state);
    Fixture *f = site.origin;
    OK(f, archive_state_begin(&f->cx, f->store));
    begin_backup(&site);
    end_backup(&site);
    for (uint64_t nth = 1; nth <= 80; nth++) {
        OK(f, try_commits(&site, 7));
        OK(f, store_checkpoint(&f->cx, f->store));
        simdisk_cut_at(nth % 2 == 0 ? f->disk : site.archive->disk, (nth + 1) / 2);
        (void)ship(&site);
        err_clear(&f->err);
        simdisk_cut_now(site.archive->disk);
        replace_by_survivor(site.archive, site.archive, nth);
        cut_power(f, nth);
        open_store(f, false);
        restart_shipper(&site);
        OK(f, nth % 3 == 0 ? ST_OK : ship(&site));
    }
    assert_int_equal(restored_value(&site, &(Restore){0}), site.value);
    site_close(&site);
}

/* Redo skips the changes of pages that are freed later, unless the log is cut first. */
static void an_object_freed_after_the_target_keeps_its_changes(void **state)
{
    Site site = site_open(*state);
    Fixture *f = site.origin;
    OK(f, archive_state_begin(&f->cx, f->store));
    begin_backup(&site);
    end_backup(&site);
    OK(f, try_commits(&site, 20));
    StoreObject *o = open_object(f, site.ref);
    set_cell(f, o, 0, 0, 777); /* in one block with what frees it */
    object_close(o);
    Restore restore = {.target = RESTORE_TO_LSN, .lsn = wal_end(f->store)};
    free_object(f, site.ref);
    OK(f, ship(&site));
    assert_int_equal(restored_value(&site, &restore), 777);
    assert_int_equal(restore.reached.v, restore.lsn.v);
    site_close(&site);
}

/* The data file of the backup is shorter than the log needs, and its log goes on beyond the label. */
static void the_start_of_a_backup_may_be_cut_anywhere(void **state)
{
    Site site = site_open(*state);
    Fixture *f = site.origin;
    uint64_t copied_bytes = 0, grown_bytes = 0;
    f->store->checkpoint_wal_bytes = UINT64_C(1) << 40;
    begin_backup(&site);
    OK(f, file_size(f->store->data, &f->err, &copied_bytes));
    StoreObject *o = open_object(f, site.ref);
    while (grown_bytes <= copied_bytes) {
        (void)add_page(f, o);
        OK(f, file_size(f->store->data, &f->err, &grown_bytes));
    }
    object_close(o);
    OK(f, try_commits(&site, 3));
    end_backup(&site);
    const Lsn stop = wal_end(f->store);
    OK(f, try_commits(&site, 1));
    char last[WAL_PATH_BYTES];
    wal_segment_path(wal_place(f->store->wal).segment, last);
    copy_file(f, site.backup, last);
    bool was_cut = true;
    for (uint64_t nth = 1; was_cut; nth++) {
        Fixture *copy = new_disk();
        replace_by_survivor(copy, site.backup, UINT64_MAX);
        simdisk_cut_at(copy->disk, nth);
        const Status st = try_open(copy, false);
        was_cut = simdisk_is_cut(copy->disk);
        assert_true(st == ST_OK || was_cut);
        err_clear(&copy->err);
        simdisk_cut_now(copy->disk);
        close_store(copy, false);
        replace_by_survivor(copy, copy, nth);
        open_store(copy, false);
        assert_int_equal(first_cell(copy, site.ref), 3);
        assert_int_equal(history_shared_until(copy->store, store_history(f->store)).v, stop.v);
        assert_int_equal(copy->store->retention->lineage.entries.n, 2);
        assert_true(history_is_unsettled(copy->store));
        OK(copy, history_check_position(copy->store, store_history(f->store), stop, &copy->err));
        FAILS(copy, ST_SNAPSHOT_TOO_OLD,
              history_check_position(copy->store, store_history(f->store), (Lsn){stop.v + 8}, &copy->err));
        check_clean(copy, 1);
        close_store(copy, false);
        free_disk(copy);
    }
    site_close(&site);
}

static Status copy_store(Fixture *f)
{
    StoreCopy *copy = NULL;
    CopiedSegment segment;
    Str piece = STR_LIT("");
    OK(f, store_copy_open(&f->cx, f->store, true, &copy));
    do {
        OK(f, store_copy_pages(&f->cx, copy, &piece));
    } while (piece.len > 0);
    Status st = store_copy_stop(&f->cx, copy, &(Lsn){0});
    while (st == ST_OK) {
        st = store_copy_segment(&f->cx, copy, &segment);
    }
    store_copy_close(copy);
    return st == ST_END ? ST_OK : st;
}

static void expect_damaged_log(Fixture *f, Status st, const char *path, unsigned offset)
{
    char text[128];
    (void)snprintf(text, sizeof text, "the log is damaged in file \"%s\" at offset %u", path, offset);
    assert_int_equal(st, ST_CORRUPTED);
    assert_memory_equal(f->err.message, text, strlen(text));
    err_clear(&f->err);
}

/* The damage is in a segment's header, in a segment that others follow, or in the last one. */
static void a_damaged_log_is_neither_archived_nor_backed_up(void **state)
{
    enum { SECOND_BLOCK = WAL_SEGMENT_HEADER_BYTES + WAL_BLOCK_ALIGN };
    static const struct {
        unsigned segments_back, offset;
    } cases[] = {{1, 0}, {1, SECOND_BLOCK}, {0, SECOND_BLOCK}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char path[WAL_PATH_BYTES];
        Fixture *f = new_disk();
        Site site = site_open(f);
        OK(f, archive_state_begin(&f->cx, f->store));
        OK(f, try_commits(&site, 35));
        OK(f, copy_store(f));
        wal_segment_path(atomic_load(&f->store->wal->segment) - cases[i].segments_back, path);
        OK(f, simdisk_corrupt(f->disk, path, cases[i].offset + 16, 8, &f->err));
        expect_damaged_log(f, copy_store(f), path, cases[i].offset);
        expect_damaged_log(f, ship(&site), path, cases[i].offset);
        expect_damaged_log(f, ship(&site), path, cases[i].offset); /* it does not pass over the damage */
        OK(f, store_checkpoint(&f->cx, f->store));
        OK(f, cases[i].segments_back > 0 ? copy_store(f) : ST_OK);
        site_close(&site);
        free_disk(f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_limited_hold_keeps_the_log_up_to_the_limit, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_replayed_hold_keeps_the_redo_position_back, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_stuck_archive_ends_in_a_full_disk_and_not_in_a_gap, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(power_cuts_while_archiving_leave_no_gap, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(an_object_freed_after_the_target_keeps_its_changes, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(the_start_of_a_backup_may_be_cut_anywhere, setup_sim, teardown),
        cmocka_unit_test(a_damaged_log_is_neither_archived_nor_backed_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
