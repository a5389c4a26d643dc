/*
 * An encrypted store: what it refuses, what its conversion leaves, and its log without it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/archive/hold.h"
#include "storage/seal/encryption_int.h"
#include "storage/wal/wal_segment.h"

enum { PAGES = 100, TICKS_MAX = 200 };
static const uint64_t MARKER = UINT64_C(0x52454b52414d2121);

static MasterKeys *use_master_key(Fixture *f)
{
    MasterKeys *keys = NULL;
    const Str text = STR_LIT("00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff");
    OK(f, master_keys_parse(&f->root, text, "the test", &f->err, &keys));
    f->config.master_keys = keys;
    return keys;
}

/* Leaves the store closed. *out_page is one of its pages. */
static ObjectRef fill_store(Fixture *f, PageId *out_page)
{
    open_store(f, true);
    const ObjectRef ref = make_object(f);
    StoreObject *o = open_object(f, ref);
    for (unsigned i = 0; i < PAGES; i++) {
        set_cell(f, o, add_page(f, o), 0, MARKER);
    }
    assert_true(object_page_at(o, 50, out_page));
    object_close(o);
    close_store(f, true);
    return ref;
}

static void transfer(Fixture *f, const char *path, uint64_t offset, void *bytes, size_t len, bool writes)
{
    File *file = NULL;
    OK(f, vfs_open(f->vfs, path, 0, &f->err, &file));
    OK(f, writes ? file_write(file, bytes, len, offset, &f->err) : file_read(file, bytes, len, offset, &f->err));
    OK(f, file_sync(file, &f->err));
    file_close(file);
}

static void transfer_page(Fixture *f, PageId id, uint8_t *page, bool writes)
{
    transfer(f, "data", page_number(id) * PAGE_BYTES, page, PAGE_BYTES, writes);
}

static void page_is_refused(Fixture *f, PageId id, const char *why)
{
    BufFrame *frame;
    assert_int_equal(buf_fix(&f->cx, f->store, id, OBJ_NONE, LATCH_SHARED, &frame), ST_CORRUPTED);
    assert_non_null(strstr(f->err.message, why));
    err_clear(&f->err);
}

static EncryptionState tick_a_while(Fixture *f)
{
    for (unsigned i = 0; i < TICKS_MAX && store_encryption(f->store).keys.state == ENCRYPTION_CONVERTING; i++) {
        OK(f, store_tick(&f->cx, f->store));
    }
    return store_encryption(f->store).keys.state;
}

static void begin_conversion(Fixture *f)
{
    uint32_t key_id;
    OK(f, store_encrypt(&f->cx, f->store, SEAL_CHACHA20_POLY1305, &key_id));
}

/* ---- what is refused ---- */

static void a_changed_page_with_a_good_checksum_is_corrupted(void **state)
{
    const size_t places[] = {offsetof(PageHeader, flags), 100, PAGE_BODY_END, PAGE_BODY_END + SEAL_TAG_BYTES};
    Fixture *f = *state;
    alignas(8) uint8_t page[PAGE_BYTES];
    PageId id;
    MasterKeys *keys = use_master_key(f);
    (void)fill_store(f, &id);
    transfer_page(f, id, page, false);
    assert_true(page_valid(page, id) && page_key_id(page) == 1);
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        page[places[i]] ^= 1;
        page_set_checksum(page);
        transfer_page(f, id, page, true);
        page[places[i]] ^= 1;
        open_store(f, false);
        page_is_refused(f, id, "wrong authentication tag");
        close_store(f, true);
    }
    master_keys_free(keys);
}

static void each_write_has_its_own_nonce(void **state)
{
    Fixture *f = *state;
    alignas(8) uint8_t pages[3][PAGE_BYTES];
    MasterKeys *keys = use_master_key(f);
    open_store(f, true);
    for (unsigned i = 0; i < 3; i++) {
        page_init(pages[i], (PageId){7}, OBJ_NONE, 0, PAGE_TABLE, 1);
    }
    pages_seal(store_keyring(f->store), pages[0], 2);
    pages_seal(store_keyring(f->store), pages[2], 1);
    for (unsigned i = 0; i < 3; i++) {
        assert_memory_not_equal(pages[i] + PAGE_HEADER_BYTES, pages[(i + 1) % 3] + PAGE_HEADER_BYTES, 32);
    }
    close_store(f, true);
    master_keys_free(keys);
}

static void a_clear_page_is_refused_once_encryption_is_on(void **state)
{
    Fixture *f = *state;
    alignas(8) uint8_t clear[PAGE_BYTES];
    PageId id;
    (void)fill_store(f, &id);
    transfer_page(f, id, clear, false);
    MasterKeys *keys = use_master_key(f);
    open_store(f, false);
    assert_int_equal(store_encryption(f->store).keys.state, ENCRYPTION_OFF);
    begin_conversion(f);
    assert_int_equal(tick_a_while(f), ENCRYPTION_ON);
    close_store(f, true);
    transfer_page(f, id, clear, true);
    open_store(f, false);
    page_is_refused(f, id, "it is not encrypted");
    close_store(f, true);
    master_keys_free(keys);
}

/* The last block is where a wrong checksum would pass for the end of the log. */
static void a_changed_or_clear_block_is_never_the_end_of_the_log(void **state)
{
    Fixture *f = *state;
    alignas(8) uint8_t original[WAL_BLOCK_ALIGN], bytes[WAL_BLOCK_ALIGN];
    WalBlockHeader *block = (WalBlockHeader *)(void *)bytes;
    char path[WAL_PATH_BYTES];
    MasterKeys *keys = use_master_key(f);
    open_store(f, true);
    (void)make_object(f);
    OK(f, wal_wait(&f->cx, f->store, wal_end(f->store)));
    const WalPlace end = wal_place(f->store->wal);
    wal_segment_path(end.segment, path);
    transfer(f, path, end.offset - sizeof bytes, original, sizeof bytes, false);
    alignas(8) uint8_t clear[WAL_BLOCK_ALIGN];
    memcpy(clear, original, WAL_BLOCK_HEADER_BYTES);
    memcpy(bytes, original, sizeof bytes);
    OK(f, wal_block_open(block, store_keyring(f->store), clear + WAL_BLOCK_HEADER_BYTES, &f->err));
    cut_power(f, 0);

    const size_t places[] = {offsetof(WalBlockHeader, index), WAL_BLOCK_HEADER_BYTES, WAL_BLOCK_HEADER_BYTES + 40};
    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        memcpy(bytes, original, sizeof bytes);
        bytes[places[i]] ^= 1;
        block->checksum = 0;
        block->checksum = wal_hash(block, wal_block_used_bytes(block));
        transfer(f, path, end.offset - sizeof bytes, bytes, sizeof bytes, true);
        assert_int_equal(try_open(f, false), ST_CORRUPTED);
        assert_non_null(strstr(f->err.message, "wrong authentication tag"));
        err_clear(&f->err);
    }
    memcpy(bytes, clear, WAL_BLOCK_HEADER_BYTES + block->payload_bytes);
    block->magic = WAL_BLOCK_MAGIC;
    wal_block_finish(block, NULL, 0);
    transfer(f, path, end.offset - sizeof bytes, bytes, sizeof bytes, true);
    assert_int_equal(try_open(f, false), ST_CORRUPTED);
    assert_non_null(strstr(f->err.message, "it is not encrypted"));
    err_clear(&f->err);
    transfer(f, path, end.offset - sizeof bytes, original, sizeof bytes, true);
    open_store(f, false);
    check_clean(f, 1);
    close_store(f, true);
    master_keys_free(keys);
}

/* ---- conversion ---- */

static Status find_marker_in_saved_page(void *arg, const char *name)
{
    Fixture *f = arg;
    char path[128];
    StrBuf copy;
    bool exists = false;
    strbuf_init(&copy, &f->root);
    (void)snprintf(path, sizeof path, SAVED_PAGES "/%s", name);
    OK(f, seal_read_file(&f->cx, f->vfs, path, SIZE_MAX, &copy, &exists));
    assert_null(memmem(copy.p, copy.len, &MARKER, sizeof MARKER));
    assert_int_equal(side_seal_key(strbuf_str(&copy)), keyring_current(store_keyring(f->store)));
    assert_int_equal(side_unseal(store_keyring(f->store), &copy), UNSEALED_OK);
    assert_non_null(memmem(copy.p, copy.len, &MARKER, sizeof MARKER));
    strbuf_done(&copy);
    return ST_END;
}

static void a_damaged_page_is_kept_sealed_and_stays_unreadable(void **state)
{
    Fixture *f = *state;
    alignas(8) uint8_t page[PAGE_BYTES];
    PageId id;
    (void)fill_store(f, &id);
    transfer_page(f, id, page, false);
    page[9000] ^= 1;
    transfer_page(f, id, page, true);
    OK(f, simdisk_corrupt(f->disk, "doublewrite", 0, 8, &f->err));
    MasterKeys *keys = use_master_key(f);
    open_store(f, false);
    for (unsigned rotation = 0; rotation < 2; rotation++) {
        begin_conversion(f);
        assert_int_equal(tick_a_while(f), ENCRYPTION_ON);
        page_is_refused(f, id, "it is all zeros");
        FAILS(f, ST_END, vfs_list(f->vfs, SAVED_PAGES, find_marker_in_saved_page, f, &f->err));
    }
    close_store(f, true);
    master_keys_free(keys);
}

static void held_log_keeps_the_state_converting(void **state)
{
    Fixture *f = *state;
    WalHold hold;
    PageId id;
    (void)fill_store(f, &id);
    MasterKeys *keys = use_master_key(f);
    open_store(f, false);
    (void)wal_hold_take(f->store, &hold, "the test", WAL_HOLD_LIMITED);
    begin_conversion(f);
    assert_true(store_encryption(f->store).pages_left >= PAGES);
    assert_int_equal(tick_a_while(f), ENCRYPTION_CONVERTING);
    assert_int_equal(store_encryption(f->store).pages_left, 0);
    wal_hold_release(&hold);
    cut_power(f, 0);
    open_store(f, false);
    assert_int_equal(store_encryption(f->store).pages_left, 0); /* the pages are not looked at again */
    assert_int_equal(tick_a_while(f), ENCRYPTION_ON);
    close_store(f, true);
    master_keys_free(keys);
}

/* Each kind of fault at each point: the conversion goes on afterwards, or after a restart. */
static void a_conversion_outlasts_failing_io(void **state)
{
    Fixture *f = *state;
    PageId id;
    const ObjectRef ref = fill_store(f, &id);
    MasterKeys *keys = use_master_key(f);
    bool fired = true;
    for (uint64_t nth = 1; fired; nth += nth < 60 ? 7 : 5) {
        const uint64_t before = simdisk_faults_fired(f->disk);
        open_store(f, false);
        begin_conversion(f);
        simdisk_fail_at(f->disk, SIM_ANY, nth, false, nth % 2 == 0 ? ST_IO_ERROR : ST_DISK_FULL);
        for (unsigned i = 0; i < 30 && store_tick(&f->cx, f->store) == ST_OK; i++) {
        }
        err_clear(&f->err);
        fired = simdisk_faults_fired(f->disk) > before;
        simdisk_heal(f->disk);
        close_store(f, false);
        open_store(f, false);
        assert_int_equal(tick_a_while(f), ENCRYPTION_ON);
        StoreObject *o = open_object(f, ref);
        for (uint32_t ordinal = 0; ordinal < PAGES; ordinal++) {
            assert_true(get_cell(f, o, ordinal, 0) == MARKER);
        }
        object_close(o);
        close_store(f, true);
    }
    master_keys_free(keys);
}

/* X2: the first reading of a page is torn by a rewrite that ends before the reader looks at it. */
typedef struct Tearing {
    Fixture *fixture;
    PageId id;
    unsigned reads;
    alignas(8) uint8_t page[PAGE_BYTES];
} Tearing;

static void tear_the_first_read(void *arg)
{
    Tearing *t = arg;
    const uint64_t extent = page_number(t->id) / EXTENT_PAGES;
    t->page[9000] ^= 1;
    transfer_page(t->fixture, t->id, t->page, true);
    atomic_store(&t->fixture->store->conversion->rewriting, 2 * extent + (t->reads++ == 0 ? 1 : 2));
}

static void a_reader_that_meets_a_rewrite_reads_again(void **state)
{
    Fixture *f = *state;
    Tearing t = {.fixture = f};
    BufFrame *frame;
    (void)fill_store(f, &t.id);
    open_store(f, false);
    transfer_page(f, t.id, t.page, false);
    SyncHooks *hooks = sync_hooks_new();
    sync_hooks_set(hooks, "buf.read", tear_the_first_read, &t);
    sync_hooks_enter(hooks);
    OK(f, buf_fix(&f->cx, f->store, t.id, OBJ_NONE, LATCH_SHARED, &frame));
    sync_hooks_enter(NULL);
    sync_hooks_free(hooks);
    buf_unfix(frame);
    assert_int_equal(t.reads, 2);
    close_store(f, true);
}

/* ---- the log by itself ---- */

static Status count_record(void *arg, Ctx *cx, const WalRecord *rec)
{
    (void)cx;
    *(unsigned *)arg += rec->type == TEST_WAL;
    return ST_OK;
}

static void append_record(Fixture *f, Wal *w)
{
    const uint8_t record[24] = {24, 0, 0, 0, TEST_WAL};
    atomic_fetch_add(&w->admitted, sizeof record);
    const WalSpace space = wal_claim(w, sizeof record);
    wal_copy_in(w, space.start.v, record, sizeof record);
    wal_done(w, &space);
    OK(f, wal_await(&f->cx, w, space.end));
}

static void a_log_needs_no_store(void **state)
{
    Fixture *f = *state;
    Keyring *ring = NULL;
    Wal *w = NULL;
    Lsn end;
    unsigned records = 0;
    uint32_t key_id;
    MasterKeys *keys = use_master_key(f);
    OK(f, keyring_open(&f->cx, f->vfs, &f->root, keys, &ring));
    OK(f, wal_new(&f->cx, f->vfs, &f->root, NULL, &w));
    w->files.segment_bytes = f->config.wal_segment_bytes;
    w->keyring = ring;
    OK(f, wal_open(&f->cx, w, f->config.wal_ring_bytes));
    OK(f, wal_create(&f->cx, w, 1, (Lsn){LSN_FIRST}));
    OK(f, wal_start_flusher(&f->cx, w));
    append_record(f, w);
    OK(f, keyring_add_data_key(&f->cx, ring, SEAL_AES_256_GCM, false, &key_id));
    OK(f, wal_switch_segment(&f->cx, w));
    OK(f, wal_switch_segment(&f->cx, w)); /* leaves a segment without blocks */
    append_record(f, w);
    wal_stop_flusher(w);
    OK(f, wal_scan(&f->cx, w, (Lsn){LSN_FIRST}, count_record, &records, false, &end));
    assert_true(records == 2 && end.v == wal_durable_lsn(w).v);
    w->keyring = NULL;
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
          wal_scan(&f->cx, w, (Lsn){LSN_FIRST}, count_record, &records, false, &end));
    wal_free(w);
    keyring_free(ring);
    master_keys_free(keys);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_changed_page_with_a_good_checksum_is_corrupted, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(each_write_has_its_own_nonce, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_clear_page_is_refused_once_encryption_is_on, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_changed_or_clear_block_is_never_the_end_of_the_log, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_damaged_page_is_kept_sealed_and_stays_unreadable, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(held_log_keeps_the_state_converting, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_conversion_outlasts_failing_io, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_reader_that_meets_a_rewrite_reads_again, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_log_needs_no_store, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
