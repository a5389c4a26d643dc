/*
 * What storage says of damaged, lost and unexpected files: damage is named and never served, and never taken for emptiness.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/frozen/frozen_int.h"
#include "storage/wal_format.h"

static ObjectRef store_with_pages(Fixture *f, unsigned n)
{
    open_store(f, true);
    ObjectRef ref = make_object(f);
    StoreObject *o = open_object(f, ref);
    for (unsigned i = 0; i < n; i++) {
        set_cell(f, o, add_page(f, o), 0, i + 1);
    }
    object_close(o);
    return ref;
}

/* Damages the file, and the doublewrite area, whose copy would repair it. */
static void damage(Fixture *f, PageId id, uint64_t offset)
{
    OK(f, simdisk_corrupt(f->disk, "data", page_number(id) * PAGE_BYTES + offset, 3, &f->err));
    OK(f, simdisk_corrupt(f->disk, "doublewrite", 0, 8, &f->err));
}

static PageId page_of(Fixture *f, ObjectRef ref, uint32_t ordinal)
{
    PageId id;
    StoreObject *o = open_object(f, ref);
    assert_true(object_page_at(o, ordinal, &id));
    object_close(o);
    return id;
}

static void a_damaged_page_is_named(void **state)
{
    Fixture *f = *state;
    BufFrame *frame;
    ObjectRef ref = store_with_pages(f, 5);
    PageId id = page_of(f, ref, 3);
    close_store(f, true);
    damage(f, id, 5000);
    open_store(f, false);
    assert_int_equal(buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame), ST_CORRUPTED);
    char page[32];
    snprintf(page, sizeof page, "page 0:%llu ", (unsigned long long)id.v);
    assert_non_null(strstr(f->err.message, page));
    assert_string_equal(f->err.detail, "The page belongs to object 1.");
    err_clear(&f->err);
    StoreCheck c = {0};
    OK(f, store_check(&f->cx, f->store, &c));
    assert_int_equal(c.problems, 1);
    close_store(f, false);
}

static void a_page_of_another_object_is_refused(void **state)
{
    Fixture *f = *state;
    BufFrame *frame;
    ObjectRef ref = store_with_pages(f, 1);
    FAILS(f, ST_CORRUPTED, buf_fix(&f->cx, f->store, page_of(f, ref, 0), (ObjId){77}, LATCH_SHARED, &frame));
    FAILS(f, ST_CORRUPTED, buf_fix(&f->cx, f->store, page_id(SPACE_MAIN, 100000000), OBJ_NONE, LATCH_SHARED, &frame));
    close_store(f, false);
}

static void expect_readable_but_full(Fixture *f, ObjectRef ref)
{
    open_store(f, false);
    assert_true(f->store->space.n_extents > 0);
    assert_int_equal(f->store->space.n_free, 0);
    StoreObject *o = open_object(f, ref);
    assert_int_equal(get_cell(f, o, 4, 0), 5);
    object_close(o);
    close_store(f, false);
}

/* Else every extent of the group would be given away again. */
static void a_damaged_extent_map_is_not_taken_for_a_new_one(void **state)
{
    Fixture *f = *state;
    ObjectRef ref = store_with_pages(f, 5);
    close_store(f, true);
    damage(f, page_id(SPACE_MAIN, 0), 100);
    expect_readable_but_full(f, ref);
    File *data;
    static const uint8_t zeros[PAGE_BYTES];
    OK(f, vfs_open(f->vfs, "data", 0, &f->err, &data));
    OK(f, file_write(data, zeros, sizeof zeros, 0, &f->err));
    file_close(data);
    expect_readable_but_full(f, ref);
}

/* A live page that was damaged, and has records in the log to be redone, must not be served as zeros. */
static void a_damaged_page_with_records_to_redo_stays_damaged(void **state)
{
    Fixture *f = *state;
    BufFrame *frame;
    ObjectRef ref = store_with_pages(f, 5);
    PageId id = page_of(f, ref, 3);
    OK(f, store_checkpoint(&f->cx, f->store));
    StoreObject *o = open_object(f, ref);
    set_cell(f, o, 3, 1, 99);
    object_close(o);
    cut_power(f, 0);
    damage(f, id, 5000);
    open_store(f, false);
    FAILS(f, ST_CORRUPTED, buf_fix(&f->cx, f->store, id, OBJ_NONE, LATCH_SHARED, &frame));
    close_store(f, false);
}

static void a_torn_page_is_restored_from_the_doublewrite_area(void **state)
{
    Fixture *f = *state;
    ObjectRef ref = store_with_pages(f, 3);
    PageId id = page_of(f, ref, 1);
    close_store(f, true);
    OK(f, simdisk_corrupt(f->disk, "data", page_number(id) * PAGE_BYTES + 512, 512, &f->err));
    open_store(f, false);
    StoreObject *o = open_object(f, ref);
    assert_int_equal(get_cell(f, o, 1, 0), 2);
    object_close(o);
    check_clean(f, 1);
    close_store(f, false);
}

/* Recovery reads a batch in several parts. */
static void all_pages_of_a_large_batch_are_restored(void **state)
{
    enum { PAGES = DW_PAGES_LEAST - 9 };
    Fixture *f = *state;
    PageId ids[PAGES];
    f->config.pool_bytes = 8 * DW_PAGES_LEAST * PAGE_BYTES; /* No page is written before the end. */
    const ObjectRef ref = store_with_pages(f, PAGES);
    for (unsigned i = 0; i < PAGES; i++) {
        ids[i] = page_of(f, ref, i);
    }
    assert_true(PAGES > f->store->writer.max / 2);
    close_store(f, true);
    for (unsigned i = 0; i < PAGES; i++) {
        OK(f, simdisk_corrupt(f->disk, "data", page_number(ids[i]) * PAGE_BYTES + 512, 512, &f->err));
    }
    open_store(f, false);
    StoreObject *o = open_object(f, ref);
    for (unsigned i = 0; i < PAGES; i++) {
        assert_int_equal(get_cell(f, o, i, 0), i + 1);
    }
    object_close(o);
    close_store(f, false);
}

static void one_damaged_control_slot_does_no_harm_two_do(void **state)
{
    Fixture *f = *state;
    store_with_pages(f, 3);
    close_store(f, true);
    uint64_t newest = 0;
    open_store(f, false);
    newest = f->store->control.sequence & 1;
    check_clean(f, 1);
    close_store(f, false);
    OK(f, simdisk_corrupt(f->disk, "control", newest * CONTROL_SLOT_BYTES, 8, &f->err));
    open_store(f, false);
    check_clean(f, 1);
    close_store(f, false);
    OK(f, simdisk_corrupt(f->disk, "control", 20, 8, &f->err));
    OK(f, simdisk_corrupt(f->disk, "control", CONTROL_SLOT_BYTES + 20, 8, &f->err));
    FAILS(f, ST_CORRUPTED, try_open(f, false));
}

/* An error of the control file must not put the one good slot at risk. */
static void a_failed_control_write_is_repeated_in_its_slot(void **state)
{
    Fixture *f = *state;
    store_with_pages(f, 3);
    for (int i = 0; i < 3; i++) {
        uint64_t before = f->store->control.sequence;
        simdisk_fail_at(f->disk, SIM_WRITES, 1, false, ST_IO_ERROR);
        FAILS(f, ST_IO_ERROR, control_write(&f->cx, f->store));
        simdisk_heal(f->disk);
        assert_int_equal(f->store->control.sequence, before);
    }
    cut_power(f, 3);
    open_store(f, false);
    check_clean(f, 1);
    close_store(f, false);
}

static void a_new_doublewrite_file_survives_a_power_cut(void **state)
{
    Fixture *f = *state;
    ObjectRef ref = store_with_pages(f, 3);
    PageId id = page_of(f, ref, 1);
    close_store(f, true);
    OK(f, vfs_unlink(f->vfs, "doublewrite", &f->err)); /* as in a copy */
    OK(f, vfs_sync_dir(f->vfs, "", &f->err));
    open_store(f, false);
    StoreObject *o = open_object(f, ref);
    set_cell(f, o, 1, 0, 7);
    object_close(o);
    OK(f, store_checkpoint(&f->cx, f->store));
    cut_power(f, 0);
    OK(f, simdisk_corrupt(f->disk, "data", page_number(id) * PAGE_BYTES + 512, 512, &f->err));
    open_store(f, false);
    o = open_object(f, ref);
    assert_int_equal(get_cell(f, o, 1, 0), 7);
    object_close(o);
    close_store(f, false);
}

static void a_lost_data_file_is_an_error(void **state)
{
    Fixture *f = *state;
    store_with_pages(f, 3);
    close_store(f, true);
    OK(f, vfs_unlink(f->vfs, "data", &f->err));
    FAILS(f, ST_CORRUPTED, try_open(f, true));
}

static void what_is_no_store_is_left_alone(void **state)
{
    Fixture *f = *state;
    bool exists = true;
    FAILS(f, ST_FILE_NOT_FOUND, try_open(f, false));
    OK(f, vfs_exists(f->vfs, "lock", &f->err, &exists));
    assert_false(exists);
}

static void nonsense_in_the_configuration_is_an_error(void **state)
{
    Fixture *f = *state;
    f->config.pool_bytes = PAGE_BYTES;
    FAILS(f, ST_CONFIGURATION_LIMIT, try_open(f, true));
    f->config.pool_bytes = 64 * PAGE_BYTES;
    f->config.wal_ring_bytes = 100000;
    FAILS(f, ST_CONFIGURATION_LIMIT, try_open(f, true));
    f->config.wal_ring_bytes = 65536;
    f->config.wal_segment_bytes = 100000;
    FAILS(f, ST_CONFIGURATION_LIMIT, try_open(f, true));
}

static void expect_damage(Fixture *f, Status st, const char *text)
{
    assert_int_equal(st, ST_CORRUPTED);
    if (strstr(f->err.message, text) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", f->err.message, text);
    }
    err_clear(&f->err);
}

static void a_malformed_change_leaves_its_page_alone(void **state)
{
    static const struct {
        RedoFn redo;
        PageType type;
        uint8_t flags;
        uint32_t len, data[24];
        const char *message;
    } cases[] = {
        {redo_extent_map, PAGE_EXTENT_MAP, 0, EXTENT_CHANGE_BYTES - 1, {0}, "bad length of extent changes"},
        {redo_extent_map, PAGE_TABLE, 0, EXTENT_CHANGE_BYTES, {0}, "not an extent map"},
        {redo_extent_map, PAGE_TABLE, WAL_PAGE_INIT, EXTENT_CHANGE_BYTES, {MAP_EXTENTS}, "bad extent change"},
        {redo_extent_map, PAGE_EXTENT_MAP, 0, 2 * EXTENT_CHANGE_BYTES, {1, EXTENT_OWNED, [7] = 99}, "bad extent change"},
        {redo_object_header, PAGE_TABLE, 0, HEADER_DATA_BYTES, {0}, "bad object header"},
        {redo_object_header, PAGE_TABLE, WAL_PAGE_INIT, 8, {0}, "bad object header"},
        {redo_object_user, PAGE_TABLE, 0, OBJECT_USER_BYTES, {1}, "bad object user area"},
        {redo_object_user, PAGE_OBJECT_HEADER, 0, 4, {1}, "bad object user area"},
        {redo_object_map, PAGE_OBJECT_HEADER, 0, 4, {255}, "bad change of an object map"},
        {redo_object_map, PAGE_OBJECT_HEADER, 0, 8, {MAP_ADD_SINGLE}, "bad change of an object map"},
        {redo_object_map, PAGE_OBJECT_HEADER, 0, 8, {MAP_ADD_EXTENT | 1 << 16}, "bad change of an object map"},
        {redo_object_map, PAGE_OBJECT_MAP, 0, 4, {MAP_CLASS}, "bad change of an object map"},
        {redo_object_map, PAGE_OBJECT_MAP, 0, 16, {MAP_INIT_DIR}, "bad change of an object map"},
        {redo_group_page, PAGE_GROUP, 0, PAGE_HEADER_BYTES, {0}, "bad page of a row group"},
        {redo_group_page, PAGE_GROUP, WAL_PAGE_INIT, PAGE_HEADER_BYTES, {0}, "bad page of a row group"},
        {redo_group_parts, PAGE_TABLE, 0, 16, {1}, "bad page of a row group"},
        {redo_group_parts, PAGE_GROUP, 0, 8, {1}, "bad page of a row group"},
        {redo_group_parts, PAGE_GROUP, 0, 16, {2}, "bad page of a row group"},
    };
    _Alignas(16) uint8_t page[PAGE_BYTES], before[PAGE_BYTES];
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const WalPage change = {
            .id = {5}, .flags = cases[i].flags, .data = (const uint8_t *)cases[i].data, .len = cases[i].len};
        page_init(page, change.id, (ObjId){2}, 0, cases[i].type, GROUP_FORMAT);
        page_header(page)->flags = GROUP_FIRST_PAGE;
        memcpy(before, page, PAGE_BYTES);
        expect_damage(f, cases[i].redo(&change, page, &f->err), cases[i].message);
        assert_memory_equal(page, before, PAGE_BYTES);
    }
}

static void a_malformed_record_is_refused(void **state)
{
    /* Length, type and count of pages, transaction, length of the body; one page with 8 bytes of data; a body of 8 bytes. */
    static const uint32_t sound[14] = {56, TEST_WAL | 1 << 16, [4] = 8, [6] = 5, TEST_REDO << 8, 8};
    static const struct {
        unsigned word;
        uint32_t value;
    } cases[] = {{0, 16}, {0, 48}, {0, 64}, {1, 3 << 16}, {1, 255 << 16}, {4, 0}, {4, UINT32_MAX}, {8, 24}, {8, UINT32_MAX}};
    Fixture *f = *state;
    WalRecord record;
    OK(f, wal_record_parse(&f->cx, (const uint8_t *)sound, sizeof sound, (Lsn){800}, &record));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint32_t words[ARRAY_LEN(sound)];
        memcpy(words, sound, sizeof sound);
        words[cases[i].word] = cases[i].value;
        expect_damage(f, wal_record_parse(&f->cx, (const uint8_t *)words, sizeof words, (Lsn){800}, &record),
                      "the log record at 800 is corrupted");
    }
}

/* Changes the data file, which has a valid checksum afterwards. The store is closed. */
static void forge(Fixture *f, PageId id, size_t offset, const void *bytes, size_t len)
{
    _Alignas(FILE_ALIGN_MAX) uint8_t page[PAGE_BYTES];
    File *data;
    OK(f, vfs_open(f->vfs, "data", 0, &f->err, &data));
    OK(f, file_read(data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES, &f->err));
    memcpy(page + offset, bytes, len);
    page_set_checksum(page);
    OK(f, file_write(data, page, PAGE_BYTES, page_number(id) * PAGE_BYTES, &f->err));
    file_close(data);
    OK(f, simdisk_corrupt(f->disk, "doublewrite", 0, 8, &f->err));
}

/* A4 of redo.c. */
static void a_page_that_does_not_fit_the_log_is_set_aside(void **state)
{
    Fixture *f = *state;
    BufFrame *frame;
    bool is_saved = false;
    const ObjectRef ref = store_with_pages(f, 5);
    const PageId id = page_of(f, ref, 3);
    OK(f, store_checkpoint(&f->cx, f->store));
    StoreObject *o = open_object(f, ref);
    set_cell(f, o, 3, 1, 98);
    set_cell(f, o, 3, 2, 98);
    set_cell(f, o, 4, 1, 99);
    object_close(o);
    cut_power(f, 0);
    forge(f, id, offsetof(PageHeader, type), &(uint8_t){PAGE_INDEX}, 1);
    for (int start = 0; start < 2; start++) {
        open_store(f, false);
        expect_damage(f, buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame), "set aside");
        o = open_object(f, ref);
        assert_int_equal(get_cell(f, o, 4, 1), 99);
        object_close(o);
        close_store(f, true);
    }
    OK(f, vfs_exists(f->vfs, SAVED_PAGES, &f->err, &is_saved));
    assert_true(is_saved);
}

static void an_object_with_an_impossible_map_is_neither_opened_nor_freed(void **state)
{
    Fixture *f = *state;
    StoreObject *o;
    bool done = false;
    const ObjectRef ref = store_with_pages(f, 5);
    close_store(f, true);
    forge(f, ref.header, offsetof(ObjectHeaderPage, n_maps), &(uint32_t){DIRS_MAX * DIR_MAPS + 1}, 4);
    open_store(f, false);
    const Lsn end = wal_end(f->store);
    expect_damage(f, object_open(&f->cx, f->store, ref, &o), "the page map of object 1 is corrupted");
    expect_damage(f, object_free_step(&f->cx, f->store, ref, &done), "the page map of dropped object 1 is corrupted");
    assert_false(done);
    assert_int_equal(wal_end(f->store).v, end.v);
    close_store(f, false);
}

static void expect_stray_group_page(void *arg, const char *text)
{
    (void)arg;
    assert_string_equal(text, "object 1 has pages of row groups that no extent names");
}

static void a_stray_page_of_a_row_group_is_reported_and_not_read(void **state)
{
    Fixture *f = *state;
    StoreCheck check = {.report = expect_stray_group_page};
    GroupReader reader = {.bytes = 8};
    uint8_t bytes[16];
    const ObjectRef ref = store_with_pages(f, 5);
    const PageId id = page_of(f, ref, 3);
    close_store(f, true);
    forge(f, id, offsetof(PageHeader, type), &(uint8_t){PAGE_GROUP}, 1);
    open_store(f, false);
    OK(f, store_check(&f->cx, f->store, &check));
    assert_int_equal(check.problems, 1);
    reader.store = f->store;
    OK(f, buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &reader.head));
    expect_damage(f, group_read(&f->cx, &reader, 0, sizeof bytes, bytes), "its row group is too short");
    group_close(&reader);
    close_store(f, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_damaged_page_is_named, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_page_of_another_object_is_refused, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_extent_map_is_not_taken_for_a_new_one, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_page_with_records_to_redo_stays_damaged, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_torn_page_is_restored_from_the_doublewrite_area, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(all_pages_of_a_large_batch_are_restored, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(one_damaged_control_slot_does_no_harm_two_do, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_failed_control_write_is_repeated_in_its_slot, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_new_doublewrite_file_survives_a_power_cut, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_lost_data_file_is_an_error, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(what_is_no_store_is_left_alone, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(nonsense_in_the_configuration_is_an_error, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_malformed_change_leaves_its_page_alone, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_malformed_record_is_refused, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_page_that_does_not_fit_the_log_is_set_aside, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(an_object_with_an_impossible_map_is_neither_opened_nor_freed, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_stray_page_of_a_row_group_is_reported_and_not_read, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
