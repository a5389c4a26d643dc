/*
 * Copies of a running store: torn reads are repeated, damage is named, and the page writer is never waited for.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/copy/store_copy.h"

enum { SPOILT_AT = 5000 };

/* Returns a page of an object, written to the file. */
static PageId store_with_page(Fixture *f, ObjectRef *out_ref)
{
    PageId id = {0};
    open_store(f, true);
    *out_ref = make_object(f);
    StoreObject *o = open_object(f, *out_ref);
    const uint32_t ordinal = add_page(f, o);
    set_cell(f, o, ordinal, 0, 42);
    assert_true(object_page_at(o, ordinal, &id));
    object_close(o);
    OK(f, store_checkpoint(&f->cx, f->store));
    return id;
}

/* A second call undoes the first. */
static void spoil(Fixture *f, PageId id)
{
    alignas(FILE_ALIGN_MAX) uint8_t page[PAGE_BYTES];
    OK(f, file_read(f->store->data, page, sizeof page, page_number(id) * PAGE_BYTES, &f->err));
    page[SPOILT_AT] ^= 1;
    OK(f, file_write(f->store->data, page, sizeof page, page_number(id) * PAGE_BYTES, &f->err));
}

typedef struct Reading {
    StoreCopy *copy;
    PageId wanted;
    uint64_t at;
    uint8_t page[PAGE_BYTES]; /* as the copy has it */
} Reading;

/* Reads to the end, or until it has been told to wait ten times. */
static Status read_on(Fixture *f, Reading *r)
{
    const uint64_t offset = page_number(r->wanted) * PAGE_BYTES;
    for (unsigned waits = 0; waits < 10;) {
        Str piece = {NULL, 0};
        const Status st = store_copy_pages(&f->cx, r->copy, &piece);
        if (st != ST_WOULD_BLOCK && (st != ST_OK || piece.len == 0)) {
            return st;
        }
        if (offset >= r->at && offset < r->at + piece.len) {
            memcpy(r->page, piece.p + (offset - r->at), PAGE_BYTES);
        }
        r->at += piece.len;
        waits += st == ST_WOULD_BLOCK;
    }
    return ST_WOULD_BLOCK;
}

typedef struct Batch {
    Store *store;
    _Atomic uint32_t stage; /* 1: it has the writer's mutex; 2: it may end */
} Batch;

static void hold_the_writer(void *arg)
{
    Batch *batch = arg;
    mutex_lock(&batch->store->writer.mutex);
    atomic_store(&batch->stage, 1);
    while (atomic_load(&batch->stage) != 2) {
        os_sleep_us(100);
    }
    mutex_unlock(&batch->store->writer.mutex);
}

static void a_torn_read_is_repeated_while_a_batch_hangs(void **state)
{
    Fixture *f = *state;
    ObjectRef ref;
    OsThread *thread = NULL;
    Reading r = {.wanted = store_with_page(f, &ref)};
    Batch batch = {.store = f->store};
    const Lsn end = wal_end(f->store);
    OK(f, os_thread_start("batch", hold_the_writer, &batch, &f->err, &thread));
    while (atomic_load(&batch.stage) != 1) {
        os_sleep_us(100);
    }
    spoil(f, r.wanted);
    OK(f, store_copy_open(&f->cx, f->store, true, &r.copy));
    assert_int_equal(read_on(f, &r), ST_WOULD_BLOCK);
    spoil(f, r.wanted);
    OK(f, read_on(f, &r));
    assert_true(page_valid(r.page, r.wanted));
    assert_int_equal(r.at, store_copy_data_bytes(r.copy));
    assert_int_equal(wal_end(f->store).v, end.v);
    atomic_store(&batch.stage, 2);
    os_thread_join(thread);
    store_copy_close(r.copy);
    close_store(f, false);
}

static void damage_is_named_unless_it_is_wanted(void **state)
{
    Fixture *f = *state;
    ObjectRef ref;
    Reading r = {.wanted = store_with_page(f, &ref)}, unverified = r;
    spoil(f, r.wanted);
    OK(f, store_copy_open(&f->cx, f->store, true, &r.copy));
    FAILS(f, ST_CORRUPTED, read_on(f, &r));
    OK(f, store_copy_open(&f->cx, f->store, false, &unverified.copy));
    OK(f, read_on(f, &unverified));
    assert_false(page_valid(unverified.page, r.wanted) || page_all_zero(unverified.page));
    store_copy_close(r.copy);
    store_copy_close(unverified.copy);
    close_store(f, false);
}

static void a_torn_free_page_is_copied_as_zeros(void **state)
{
    Fixture *f = *state;
    ObjectRef ref;
    Reading r = {.wanted = store_with_page(f, &ref), .page = {1}};
    free_object(f, ref);
    spoil(f, r.wanted);
    OK(f, store_copy_open(&f->cx, f->store, true, &r.copy));
    OK(f, read_on(f, &r));
    assert_true(page_all_zero(r.page));
    store_copy_close(r.copy);
    close_store(f, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_torn_read_is_repeated_while_a_batch_hangs, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(damage_is_named_unless_it_is_wanted, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_torn_free_page_is_copied_as_zeros, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
