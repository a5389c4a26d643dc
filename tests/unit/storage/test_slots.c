/*
 * Objects that begin as slots (storage/object/object_slot.h): what they take, their growth and their end, with power cuts, a full
 * disk and threads.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "helper_store.h"
#include "storage/object/slots_int.h"
#include "storage/store_feature.h"

static void open_with_slots(Fixture *f, bool create)
{
    open_store(f, create);
    store_allow(f->store, STORE_OBJECT_SLOTS);
}

static unsigned shared_pages(Fixture *f)
{
    BufFrame *map;
    unsigned n = 0;
    OK(f, buf_fix(&f->cx, f->store, extent_map_page(0), OBJ_NONE, LATCH_SHARED, &map));
    for (uint32_t i = 0; i < f->store->space.n_extents; i++) {
        const ExtentEntry e = extent_entry(buf_page(map), i);
        n += e.state == EXTENT_SHARED ? (unsigned)__builtin_popcountll(e.used) : 0;
    }
    buf_unfix(map);
    return n;
}

/* The number stands at both ends of the user area. */
static Status write_number(Ctx *cx, StoreObject *o, uint64_t number)
{
    uint8_t user[OBJECT_USER_BYTES] = {0};
    store_u64(user, number);
    store_u64(user + sizeof user - sizeof number, number);
    return object_write_user(cx, o, TXN_NONE, user);
}

static void set_number(Fixture *f, ObjectRef ref, uint64_t number)
{
    StoreObject *o = open_object(f, ref);
    OK(f, write_number(&f->cx, o, number));
    object_close(o);
}

static uint64_t get_number(Fixture *f, ObjectRef ref)
{
    uint8_t user[OBJECT_USER_BYTES];
    StoreObject *o = open_object(f, ref);
    OK(f, object_read_user(&f->cx, o, user));
    object_close(o);
    assert_int_equal(load_u64(user), load_u64(user + sizeof user - sizeof(uint64_t)));
    return load_u64(user);
}

static void empty_objects_share_pages(void **state)
{
    Fixture *f = *state;
    enum { N = 2 * PAGE_SLOTS + 1 };
    ObjectRef refs[N];
    open_store(f, true);
    const ObjectRef older = make_object(f);
    assert_false(object_has_slot(older));
    store_allow(f->store, STORE_OBJECT_SLOTS);
    for (unsigned i = 0; i < N; i++) {
        refs[i] = make_object(f);
        set_number(f, refs[i], i);
    }
    assert_int_equal(shared_pages(f), 1 + 3);
    cut_power(f, 1);
    open_with_slots(f, false);
    check_clean(f, 1 + N);
    for (unsigned i = 0; i < N; i++) {
        assert_int_equal(get_number(f, refs[i]), i);
        free_object(f, refs[i]);
    }
    assert_int_equal(shared_pages(f), 1);
    check_clean(f, 1);
    close_store(f, true);
}

static void a_slot_is_used_again_and_its_old_name_leads_nowhere(void **state)
{
    Fixture *f = *state;
    StoreObject *o = NULL;
    open_with_slots(f, true);
    (void)make_object(f);
    const ObjectRef gone = make_object(f);
    set_number(f, gone, 7);
    free_object(f, gone);
    const ObjectRef next = make_object(f);
    assert_int_equal(next.header.v, gone.header.v);
    assert_int_equal(get_number(f, next), 0);
    FAILS(f, ST_CORRUPTED, object_open(&f->cx, f->store, gone, &o));
    free_object(f, gone);
    check_clean(f, 2);
    close_store(f, true);
}

/* The file still has the freed page as the checkpoint wrote it, but a follower's file or a backup may not. */
static void nothing_is_logged_for_the_page_of_a_freed_object(void **state)
{
    Fixture *f = *state;
    open_store(f, true);
    for (int has_slot = 0; has_slot < 2; has_slot++) {
        StoreObject *o = NULL;
        const ObjectRef gone = make_object(f);
        OK(f, store_checkpoint(&f->cx, f->store));
        free_object(f, gone);
        const Lsn end = wal_end(f->store);
        OK(f, object_open(&f->cx, f->store, gone, &o));
        FAILS(f, ST_CORRUPTED, write_number(&f->cx, o, 7));
        object_close(o);
        assert_int_equal(wal_end(f->store).v, end.v);
        store_allow(f->store, STORE_OBJECT_SLOTS);
    }
    (void)make_object(f);
    check_clean(f, 1);
    close_store(f, true);
}

typedef struct Life {
    ObjectRef ref;
    uint64_t created_io, grown_io, dropped_io;
} Life;

static uint64_t make_durable(Fixture *f)
{
    OK(f, wal_wait(&f->cx, f->store, wal_end(f->store)));
    return simdisk_io_count(f->disk);
}

/* Every record has a flush of its own, or is one of the three that give the object its first page. */
static Life live_and_die(Fixture *f, bool checkpoints)
{
    Life life = {.ref = make_object(f)};
    set_number(f, life.ref, 42);
    life.created_io = make_durable(f);
    StoreObject *o = open_object(f, life.ref);
    OK(f, checkpoints ? store_checkpoint(&f->cx, f->store) : ST_OK);
    set_cell(f, o, add_page(f, o), 0, 9);
    life.grown_io = make_durable(f);
    object_close(o);
    OK(f, checkpoints ? store_checkpoint(&f->cx, f->store) : ST_OK);
    life.dropped_io = make_durable(f);
    for (bool done = false; !done; (void)make_durable(f)) {
        OK(f, object_free_step(&f->cx, f->store, life.ref, &done));
    }
    return life;
}

static void check_survivor(Fixture *f, const Life *life, uint64_t io, unsigned neighbours)
{
    open_with_slots(f, false);
    if (io <= life->dropped_io) {
        assert_int_equal(get_number(f, life->ref), 42);
        StoreObject *o = open_object(f, life->ref);
        assert_true(io < life->grown_io || get_cell(f, o, 0, 0) == 9);
        (void)add_page(f, o);
        object_close(o);
        check_clean(f, neighbours + 1);
    }
    free_object(f, life->ref);
    check_clean(f, neighbours);
    assert_int_equal(shared_pages(f), neighbours);
    close_store(f, false);
}

static void cut_everywhere(bool checkpoints, unsigned neighbours)
{
    void *state;
    (void)setup_sim(&state);
    Fixture *f = state;
    SimDisk *recorded = f->disk;
    Vfs *vfs = f->vfs;
    OK(f, simdisk_record(recorded, true, &f->err));
    open_with_slots(f, true);
    if (neighbours > 0) {
        (void)make_object(f);
    }
    const Life life = live_and_die(f, checkpoints);
    close_store(f, true);
    for (uint64_t io = life.created_io; io <= simdisk_io_count(recorded); io++) {
        OK(f, simdisk_survivor_at(recorded, io, io, &f->err, &f->disk));
        OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
        check_survivor(f, &life, io, neighbours);
        vfs_free(f->vfs);
        simdisk_free(f->disk);
    }
    f->disk = recorded;
    f->vfs = vfs;
    (void)teardown(&state);
}

static void a_power_cut_anywhere_loses_and_leaks_nothing(void **state)
{
    (void)state;
    for (unsigned form = 0; form < 4; form++) {
        cut_everywhere(form / 2 == 1, form % 2);
    }
}

static void a_full_disk_refuses_the_header_and_keeps_the_slot(void **state)
{
    Fixture *f = *state;
    enum { N = 100 };
    ObjectRef refs[N];
    Status st = ST_OK;
    unsigned n = 0;
    f->config.wal_segment_bytes = 1 << 20;
    open_with_slots(f, true);
    for (unsigned i = 0; i < N; i++) {
        refs[i] = make_object(f);
        set_number(f, refs[i], i);
    }
    simdisk_fail_at(f->disk, SIM_ALLOCS, 1, true, ST_DISK_FULL);
    for (; st == ST_OK; n++) {
        uint32_t ordinal;
        assert_true(n < N);
        StoreObject *o = open_object(f, refs[n]);
        st = object_reserve(&f->cx, o, 1, &ordinal);
        object_close(o);
    }
    FAILS(f, ST_DISK_FULL, st);
    simdisk_heal(f->disk);
    check_clean(f, N);
    StoreObject *o = open_object(f, refs[n - 1]);
    assert_int_equal(add_page(f, o), 0);
    object_close(o);
    for (unsigned i = 0; i < N; i++) {
        assert_int_equal(get_number(f, refs[i]), i);
    }
    close_store(f, true);
}

/* ---- the user area moves while it is written (T2) ---- */

enum { WRITES = 6 };

typedef struct Race {
    Fixture *f;
    StoreObject *object;
} Race;

static void count_up(void *arg)
{
    const Race *r = arg;
    uint8_t user[OBJECT_USER_BYTES];
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &r->f->root, NULL);
    for (uint64_t i = 0; i < WRITES; i++) {
        Status st = object_read_user(&cx, r->object, user);
        ASSERT(st == ST_OK && load_u64(user) == i);
        st = write_number(&cx, r->object, i + 1);
        ASSERT(st == ST_OK);
    }
}

static void grow_beside_a_writer(void *arg)
{
    Fixture *f = arg;
    OsThread *writer;
    open_with_slots(f, true);
    const ObjectRef ref = make_object(f);
    Race race = {f, open_object(f, ref)};
    OK(f, os_thread_start("writer", count_up, &race, &f->err, &writer));
    (void)add_page(f, race.object);
    os_thread_join(writer);
    object_close(race.object);
    ASSERT(get_number(f, ref) == WRITES);
    close_store(f, false);
}

static void no_write_of_the_user_area_is_lost_when_it_moves(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        void *fixture;
        SchedStats stats;
        (void)setup_sim(&fixture);
        Fixture *f = fixture;
        OK(f, sched_run(seed, 2, grow_beside_a_writer, f, &f->err, &stats));
        (void)teardown(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(empty_objects_share_pages, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_slot_is_used_again_and_its_old_name_leads_nowhere, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(nothing_is_logged_for_the_page_of_a_freed_object, setup_sim, teardown),
        cmocka_unit_test(a_power_cut_anywhere_loses_and_leaks_nothing),
        cmocka_unit_test_setup_teardown(a_full_disk_refuses_the_header_and_keeps_the_slot, setup_sim, teardown),
        cmocka_unit_test(no_write_of_the_user_area_is_lost_when_it_moves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
