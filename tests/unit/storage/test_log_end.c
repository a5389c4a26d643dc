/*
 * Telling the end of the log from damage. Each kind of proof is tested alone, with the others destroyed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/pool/damage.h"
#include "storage/wal_format.h"

enum { BLOCK = WAL_BLOCK_ALIGN };

/* One flush of one block; returns where the block is. */
static WalPlace commit(Fixture *f)
{
    static const uint8_t body[100];
    StoreOp op;
    OK(f, op_begin(&f->cx, f->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, sizeof body)}, &op));
    (void)store_log(&op, WAL_NOOP, 0, TXN_NONE, NULL, 0, body, sizeof body);
    op_end(&op);
    OK(f, wal_flush(&f->cx, f->store->wal, wal_end(f->store)));
    const WalPlace end = wal_place(f->store->wal);
    return (WalPlace){end.segment, end.offset - BLOCK};
}

static void damage_log(Fixture *f, WalPlace at)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(at.segment, path);
    OK(f, simdisk_corrupt(f->disk, path, at.offset + 24, 1, &f->err));
}

static void remove_segment(Fixture *f, uint64_t number)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(number, path);
    OK(f, vfs_unlink(f->vfs, path, &f->err));
}

static void expect_refusal(Fixture *f, WalPlace at, const char *proof)
{
    char path[WAL_PATH_BYTES], place[80];
    wal_segment_path(at.segment, path);
    (void)snprintf(place, sizeof place, "\"%s\" at offset %llu:", path, (unsigned long long)at.offset);
    for (int attempt = 0; attempt < 2; attempt++) {
        assert_int_equal(try_open(f, false), ST_CORRUPTED);
        assert_non_null(strstr(f->err.message, place));
        assert_non_null(strstr(f->err.detail, proof));
        assert_non_null(strstr(f->err.hint, "rustdb repair"));
        err_clear(&f->err);
    }
}

static void the_durable_mark_vouches_for_the_last_block(void **state)
{
    Fixture *f = *state;
    open_store(f, true);
    const WalPlace last = commit(f);
    cut_power(f, UINT64_MAX); /* as after kill -9: nothing that was written is lost */
    damage_log(f, last);
    expect_refusal(f, last, "had been synced up to offset");
}

static void later_flushes_vouch_for_a_block(void **state)
{
    Fixture *f = *state;
    open_store(f, true);
    const WalPlace first = commit(f);
    commit(f);
    commit(f);
    cut_power(f, 0);
    damage_log(f, first);
    expect_refusal(f, first, "Valid blocks follow");
}

static void later_flushes_vouch_for_the_header_of_the_newest_segment(void **state)
{
    Fixture *f = *state;
    open_store(f, true);
    while (commit(f).segment < 2) {
    }
    commit(f);
    cut_power(f, 0);
    damage_log(f, (WalPlace){2, 0});
    expect_refusal(f, (WalPlace){2, 0}, "Valid blocks follow");
}

static void a_gap_after_a_full_segment_is_refused(void **state)
{
    Fixture *f = *state;
    open_store(f, true);
    while (commit(f).segment < 2) {
    }
    OK(f, wal_prepare_segments(&f->cx, f->store->wal, 1));
    cut_power(f, 0);
    remove_segment(f, 2);
    expect_refusal(f, (WalPlace){2, 0}, "is full");
}

static void written_pages_vouch_for_the_log(void **state)
{
    Fixture *f = *state;
    uint32_t written;
    open_store(f, true);
    const WalPlace only = wal_place(f->store->wal);
    (void)make_object(f);
    OK(f, writer_batch(&f->cx, f->store, LSN_MAX, &written));
    cut_power(f, 0);
    damage_log(f, only);
    OK(f, simdisk_corrupt(f->disk, "doublewrite", 0, 8, &f->err));
    expect_refusal(f, only, "pages were written");
}

/* The second block of a flush may reach the disk without the first. */
static void a_torn_flush_is_the_end(void **state)
{
    Fixture *f = *state;
    static const uint8_t body[16000];
    f->config.wal_ring_bytes = f->config.wal_segment_bytes = 1 << 20;
    open_store(f, true);
    commit(f);
    const Lsn end = wal_end(f->store);
    const WalPlace torn = wal_place(f->store->wal);
    while (wal_end(f->store).v - end.v < WAL_BLOCK_MAX + sizeof body) {
        StoreOp op;
        OK(f, op_begin(&f->cx, f->store, &(OpNeed){.wal_bytes = wal_record_bytes(0, sizeof body)}, &op));
        (void)store_log(&op, WAL_NOOP, 0, TXN_NONE, NULL, 0, body, sizeof body);
        op_end(&op);
    }
    cut_power(f, 0);
    damage_log(f, torn);
    open_store(f, false);
    assert_int_equal(wal_end(f->store).v, end.v);
    close_store(f, false);
}

static void damage_before_the_redo_position_does_no_harm(void **state)
{
    Fixture *f = *state;
    open_store(f, true);
    const WalPlace old = commit(f);
    OK(f, store_checkpoint(&f->cx, f->store));
    commit(f);
    const Lsn end = wal_end(f->store);
    cut_power(f, UINT64_MAX);
    damage_log(f, old);
    open_store(f, false);
    assert_int_equal(wal_end(f->store).v, end.v);
    close_store(f, false);
}

static PageId one_page(Fixture *f, ObjectRef *out_ref)
{
    PageId id;
    *out_ref = make_object(f);
    StoreObject *o = open_object(f, *out_ref);
    assert_true(object_page_at(o, add_page(f, o), &id));
    object_close(o);
    return id;
}

static void a_page_newer_than_the_log_never_becomes_valid(void **state)
{
    Fixture *f = *state;
    alignas(8) uint8_t page[PAGE_BYTES];
    ObjectRef ref;
    BufFrame *frame;
    File *data;
    open_store(f, true);
    const PageId id = one_page(f, &ref);
    const uint64_t future = wal_end(f->store).v + 2000;
    close_store(f, true);
    OK(f, vfs_open(f->vfs, "data", 0, &f->err, &data));
    OK(f, file_read(data, page, sizeof page, id.v * PAGE_BYTES, &f->err));
    page_header(page)->lsn = future;
    page_set_checksum(page);
    OK(f, file_write(data, page, sizeof page, id.v * PAGE_BYTES, &f->err));
    file_close(data);
    OK(f, simdisk_corrupt(f->disk, "doublewrite", 0, 8, &f->err));
    open_store(f, false);
    FAILS(f, ST_CORRUPTED, buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame));
    while (wal_end(f->store).v <= future) {
        commit(f);
    }
    cut_power(f, 0);
    open_store(f, false);
    assert_int_equal(buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame), ST_CORRUPTED);
    assert_non_null(strstr(f->err.message, "newer than the log"));
    err_clear(&f->err);
    close_store(f, false);
}

/* The log has all that is needed to make the page anew, and the doublewrite area has a good copy. */
static void a_page_that_was_set_aside_does_not_come_back(void **state)
{
    Fixture *f = *state;
    ObjectRef ref;
    BufFrame *frame;
    uint32_t written;
    open_store(f, true);
    const PageId id = one_page(f, &ref);
    OK(f, writer_batch(&f->cx, f->store, LSN_MAX, &written));
    buf_discard(f->store, id);
    OK(f, simdisk_corrupt(f->disk, "data", id.v * PAGE_BYTES + 5000, 3, &f->err));
    assert_int_equal(buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame), ST_CORRUPTED);
    OK(f, page_set_aside(&f->cx, f->store, id, (ObjId){0}));
    cut_power(f, 0);
    open_store(f, false);
    assert_int_equal(buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame), ST_CORRUPTED);
    assert_non_null(strstr(f->err.message, "set aside"));
    err_clear(&f->err);
    close_store(f, false);
}

static void an_intact_page_of_another_object_is_not_set_aside(void **state)
{
    Fixture *f = *state;
    ObjectRef ref;
    BufFrame *frame;
    open_store(f, true);
    const PageId id = one_page(f, &ref);
    const ObjId other = {ref.id.v + 1};
    assert_int_equal(buf_fix(&f->cx, f->store, id, other, LATCH_SHARED, &frame), ST_CORRUPTED);
    OK(f, page_set_aside(&f->cx, f->store, id, other));
    OK(f, buf_fix(&f->cx, f->store, id, ref.id, LATCH_SHARED, &frame));
    buf_unfix(frame);
    close_store(f, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_intact_page_of_another_object_is_not_set_aside, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(the_durable_mark_vouches_for_the_last_block, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(later_flushes_vouch_for_a_block, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(later_flushes_vouch_for_the_header_of_the_newest_segment, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_gap_after_a_full_segment_is_refused, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(written_pages_vouch_for_the_log, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_torn_flush_is_the_end, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(damage_before_the_redo_position_does_no_harm, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_page_newer_than_the_log_never_becomes_valid, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_page_that_was_set_aside_does_not_come_back, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
