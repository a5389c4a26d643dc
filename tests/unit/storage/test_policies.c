/*
 * Eviction policies and write strategies. Each story is told for all three, and says how they differ.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "helper_store.h"

enum { FRAMES = 256, PAGES = 4 * FRAMES, FEW_PAGES = 100, HOT = 32, KINDS = 3 };

typedef struct Table {
    Fixture *f;
    ObjectRef ref;
    StoreObject *object;
} Table;

/* Leaves the store closed. */
static Table make_table(Fixture *f, uint32_t pages)
{
    f->config.pool_bytes = (size_t)FRAMES * PAGE_BYTES;
    f->config.checkpoint_wal_bytes = UINT64_C(1) << 30;
    open_store(f, true);
    Table t = {.f = f, .ref = make_object(f)};
    StoreObject *o = open_object(f, t.ref);
    for (uint32_t i = 0; i < pages; i++) {
        assert_int_equal(add_page(f, o), i);
    }
    object_close(o);
    close_store(f, true);
    return t;
}

static void start_store(Table *t, EvictionPolicy eviction, WriteStrategy strategy)
{
    t->f->config.eviction = eviction;
    t->f->config.write_strategy = strategy;
    open_store(t->f, false);
    t->object = open_object(t->f, t->ref);
}

static void stop_store(Table *t)
{
    object_close(t->object);
    close_store(t->f, true);
}

static PageId id_of(const Table *t, uint32_t ordinal)
{
    PageId id;
    assert_true(object_page_at(t->object, ordinal, &id));
    return id;
}

static BufFrame *fix_page(Table *t, uint32_t ordinal, LatchMode mode)
{
    BufFrame *frame;
    OK(t->f, buf_fix(&t->f->cx, t->f->store, id_of(t, ordinal), t->ref.id, mode, &frame));
    return frame;
}

static void use(Table *t, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        buf_unfix(fix_page(t, i, LATCH_SHARED));
    }
}

/* As an index's inner nodes are used. */
static void use_optimistically(Table *t, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        BufOpt look;
        if (!buf_opt_begin(t->f->store, id_of(t, i), &look)) {
            use(t, i, i + 1);
        }
    }
}

static unsigned evicted(const Table *t, uint32_t from, uint32_t to)
{
    unsigned n = 0;
    for (uint32_t i = from; i < to; i++) {
        n += !buf_resident(t->f->store, id_of(t, i));
    }
    return n;
}

static BufStats stats_of(const Table *t)
{
    BufStats stats;
    buf_stats(t->f->store, &stats);
    return stats;
}

/* How often a hot page was lost while twice the pool of other pages went by. */
static unsigned hot_pages_lost(Table *t, EvictionPolicy policy, void (*use_hot)(Table *, uint32_t, uint32_t))
{
    unsigned lost = 0;
    start_store(t, policy, WRITE_BACK);
    for (uint32_t i = HOT; i < PAGES; i += 8) {
        use_hot(t, 0, HOT);
        use(t, i, i + 8);
        lost += i >= 2 * FRAMES ? evicted(t, 0, HOT) : 0;
    }
    stop_store(t);
    return lost;
}

static void only_random_evicts_hot_pages(void **state)
{
    Table t = make_table(*state, PAGES);
    assert_int_equal(hot_pages_lost(&t, EVICT_CLOCK, use), 0);
    assert_int_equal(hot_pages_lost(&t, EVICT_SAMPLED_LRU, use), 0);
    assert_in_range(hot_pages_lost(&t, EVICT_RANDOM, use), HOT, 3 * HOT); /* each twice on average */
    assert_int_equal(hot_pages_lost(&t, EVICT_CLOCK, use_optimistically), 0);
    assert_int_equal(hot_pages_lost(&t, EVICT_SAMPLED_LRU, use_optimistically), 0);
}

/* As the leaves of an index beside a far larger table, each of whose pages one statement uses several times. */
static void the_clock_keeps_what_was_used_again_for_several_rounds(void **state)
{
    Table t = make_table(*state, PAGES);
    start_store(&t, EVICT_CLOCK, WRITE_BACK);
    use(&t, HOT, PAGES);
    for (uint32_t i = HOT; i < 2 * FRAMES; i++) {
        use(&t, 0, HOT);
        use(&t, i, i + 1);
    }
    for (uint32_t i = 2 * FRAMES; i < PAGES; i++) {
        use(&t, i, i + 1);
        use(&t, i, i + 1);
    }
    assert_int_equal(evicted(&t, 0, HOT), 0);
    use(&t, HOT, PAGES);
    assert_int_equal(evicted(&t, 0, HOT), HOT);
    stop_store(&t);
}

static void cleaning_spares_hot_pages(void **state)
{
    Table t = make_table(*state, PAGES);
    uint64_t before = 0;
    start_store(&t, EVICT_CLOCK, WRITE_BACK);
    for (uint32_t i = HOT; i < PAGES; i++) {
        before = i == PAGES / 2 ? stats_of(&t).writes : before;
        set_cell(t.f, t.object, i % HOT, 0, i);
        set_cell(t.f, t.object, i, 0, i);
    }
    assert_in_range(stats_of(&t).writes - before, PAGES / 4, PAGES / 2 + HOT);
    stop_store(&t);
}

/* The pool is filled, its first half is used again, and a quarter is replaced. */
static unsigned recent_pages_lost(Table *t, EvictionPolicy policy, uint32_t first_stamp)
{
    start_store(t, policy, WRITE_BACK);
    atomic_store(&t->f->store->pool.stamp, first_stamp);
    uint32_t room = stats_of(t).free_frames;
    use(t, 0, room);
    use(t, 0, FRAMES / 2);
    use(t, room, room + FRAMES / 4);
    unsigned lost = evicted(t, 0, FRAMES / 2);
    stop_store(t);
    return lost;
}

/* To the clock all pages are just "used", so it takes them in the order of their frames. */
static void only_lru_knows_the_order_of_uses(void **state)
{
    Table t = make_table(*state, 2 * FRAMES);
    assert_in_range(recent_pages_lost(&t, EVICT_CLOCK, STAMP_USED), 60, 64);
    assert_in_range(recent_pages_lost(&t, EVICT_RANDOM, STAMP_USED), 18, 40);
    assert_in_range(recent_pages_lost(&t, EVICT_SAMPLED_LRU, STAMP_USED), 0, 8);
    uint32_t about_to_wrap = (uint32_t)(STAMP_USED - 56 * STAMP_TICK);
    assert_in_range(recent_pages_lost(&t, EVICT_SAMPLED_LRU, about_to_wrap), 0, 8);
}

static unsigned pages_lost_to_a_scan(Table *t, EvictionPolicy policy)
{
    ReadAhead ahead = {0};
    start_store(t, policy, WRITE_BACK);
    use(t, 0, HOT);
    for (uint32_t i = HOT; i < PAGES; i++) {
        object_read_ahead(&t->f->cx, t->object, &ahead, i);
        use(t, i, i + 1);
    }
    assert_true(stats_of(t).hits < HOT); /* what was read ahead is no hit */
    unsigned lost = evicted(t, 0, HOT);
    stop_store(t);
    return lost;
}

static void idle_pages_stay_through_a_long_scan(void **state)
{
    Table t = make_table(*state, PAGES);
    for (unsigned policy = 0; policy < KINDS; policy++) {
        assert_int_equal(pages_lost_to_a_scan(&t, (EvictionPolicy)policy), 0);
    }
}

static void count_wait(void *count)
{
    ++*(unsigned *)count;
}

/* The server's hook lets another statement run meanwhile. */
static void a_read_is_announced_as_a_wait(void **state)
{
    Table t = make_table(*state, FEW_PAGES);
    unsigned waits = 0;
    start_store(&t, EVICT_CLOCK, WRITE_BACK);
    t.f->cx.owner = &waits;
    t.f->cx.wait_begin = count_wait;
    use(&t, 0, HOT);
    use(&t, 0, HOT);
    atomic_store(&t.f->store->pool.n_waiting, FRAMES / 4); /* more of them could take all frames */
    use(&t, HOT, 2 * HOT);
    t.f->cx.wait_begin = NULL;
    assert_int_equal(waits, HOT);
    stop_store(&t);
}

/* V1 and V2: of all frames but one, some are dirty, some being written, some latched. */
static void every_policy_finds_the_last_evictable_page(void **state)
{
    Table t = make_table(*state, FRAMES);
    for (unsigned policy = 0; policy < KINDS; policy++) {
        start_store(&t, (EvictionPolicy)policy, WRITE_BACK);
        BufPool *p = &t.f->store->pool;
        use(&t, 0, stats_of(&t).free_frames);
        for (uint32_t i = 2; i < FEW_PAGES; i++) {
            set_cell(t.f, t.object, i, 0, 1);
        }
        BufFrame *latched = fix_page(&t, 0, LATCH_SHARED), *last = fix_page(&t, 1, LATCH_SHARED);
        for (BufFrame *frame = p->frames; frame < p->frames + FRAMES; frame++) {
            atomic_store(&frame->writing, frame != latched && frame != last && atomic_load(&frame->rec_lsn) == 0);
        }
        assert_null(evict_victim(p));
        buf_unfix(last);
        for (unsigned i = 0; i < 50; i++) {
            assert_ptr_equal(evict_victim(p), last);
            buf_unfix(last);
        }
        buf_unfix(latched);
        for (uint32_t i = 0; i < FRAMES; i++) {
            atomic_store(&p->frames[i].writing, 0);
        }
        stop_store(&t);
    }
}

/* A cell as a power cut would leave it in the data file now. Checks the WAL rule on the way. */
static uint64_t cell_on_disk(const Table *t, uint32_t ordinal, uint32_t cell)
{
    Fixture *f = t->f;
    _Alignas(8) uint8_t page[PAGE_BYTES];
    SimDisk *found;
    Vfs *vfs;
    File *data;
    OK(f, simdisk_survivor(f->disk, 0, &f->err, &found));
    OK(f, simdisk_vfs(found, &f->err, &vfs));
    OK(f, vfs_open(vfs, "data", 0, &f->err, &data));
    OK(f, file_read(data, page, PAGE_BYTES, page_number(id_of(t, ordinal)) * PAGE_BYTES, &f->err));
    file_close(data);
    vfs_free(vfs);
    simdisk_free(found);
    assert_true(page_header_const(page)->lsn <= wal_durable(f->store).v);
    return load_u64(page + 64 + 8 * cell);
}

static void run_scheduled(uint64_t seed, void (*story)(void *), Table *t)
{
    t->f->config.background = true;
    OK(t->f, sched_run(seed, 2, story, t, &t->f->err, NULL));
}

static unsigned pages_on_disk(const Table *t, uint32_t cell)
{
    unsigned n = 0;
    for (uint32_t i = 0; i < FEW_PAGES; i++) {
        n += cell_on_disk(t, i, cell) != 0;
    }
    return n;
}

/* More than one batch of pages, less than half of the pool. Time is the scheduler's. */
static void commit_and_watch(void *arg)
{
    Table *t = arg;
    Fixture *f = t->f;
    for (unsigned strategy = 0; strategy < KINDS; strategy++) {
        start_store(t, EVICT_CLOCK, (WriteStrategy)strategy);
        for (uint32_t i = 0; i < 3 * FEW_PAGES; i++) {
            set_cell(f, t->object, i % FEW_PAGES, strategy, 1);
        }
        store_after_commit(&f->cx, f->store);
        assert_int_equal(pages_on_disk(t, strategy), strategy == WRITE_THROUGH ? FEW_PAGES : 0);
        os_sleep_us(f->config.write_behind_us * 3 / 4);
        assert_int_equal(stats_of(t).writes, strategy == WRITE_THROUGH ? FEW_PAGES : 0);
        os_sleep_us(f->config.write_behind_us / 2);
        assert_int_equal(pages_on_disk(t, strategy), strategy == WRITE_BACK ? 0 : FEW_PAGES);
        OK(f, store_checkpoint(&f->cx, f->store));
        assert_int_equal(pages_on_disk(t, strategy), FEW_PAGES);
        assert_int_equal(stats_of(t).writes, FEW_PAGES); /* three changes, one write */

        set_cell(f, t->object, 0, strategy, 2); /* no commit follows this one */
        os_sleep_us(f->config.write_behind_us * 5 / 4);
        assert_int_equal(cell_on_disk(t, 0, strategy), strategy == WRITE_BACK ? 1 : 2);
        stop_store(t);
    }
}

static void pages_are_written_at_commit_after_the_delay_or_at_a_checkpoint(void **state)
{
    Table t = make_table(*state, FEW_PAGES);
    run_scheduled(1, commit_and_watch, &t);
}

enum { COMMITTERS = 6, COMMITS = 10 };

typedef struct Committer {
    Fixture own; /* for its context and error */
    Table table;
    uint32_t number;
    OsThread *thread;
} Committer;

/* Changes a page of its own and one that all share, which it also keeps latched now and then. */
static void committer_main(void *arg)
{
    Committer *c = arg;
    Table *t = &c->table;
    for (unsigned i = 0; i < COMMITS; i++) {
        uint64_t value = wal_end(t->f->store).v;
        set_cell(t->f, t->object, 0, c->number, value);
        set_cell(t->f, t->object, c->number, 0, value);
        store_after_commit(&t->f->cx, t->f->store);
        assert_int_equal(cell_on_disk(t, 0, c->number), value);
        assert_int_equal(cell_on_disk(t, c->number, 0), value);
        if (i == c->number) {
            BufFrame *shared = fix_page(t, 0, LATCH_EXCLUSIVE);
            os_sleep_us(5000);
            buf_unfix(shared);
        }
    }
}

static void commit_side_by_side(void *arg)
{
    Table *t = arg;
    Committer all[COMMITTERS];
    start_store(t, EVICT_CLOCK, WRITE_THROUGH);
    uint64_t before = t->f->store->writer.sequence;
    for (uint32_t i = 0; i < COMMITTERS; i++) {
        Committer *c = &all[i];
        *c = (Committer){
            .own = {.disk = t->f->disk, .store = t->f->store}, .table = {&c->own, t->ref, t->object}, .number = i + 1};
        ctx_init(&c->own.cx, &c->own.err, &t->f->root, NULL);
        OK(t->f, os_thread_start("committer", committer_main, c, &t->f->err, &c->thread));
    }
    for (uint32_t i = 0; i < COMMITTERS; i++) {
        os_thread_join(all[i].thread);
    }
    assert_in_range(t->f->store->writer.sequence - before, COMMITS, COMMITTERS * COMMITS / 2);
    stop_store(t);
}

static void write_through_commits_share_batches(void **state)
{
    Table t = make_table(*state, COMMITTERS + 1);
    simdisk_set_latency(t.f->disk, 0, 0, 1000);
    for (uint64_t seed = 1; seed <= 10; seed++) {
        run_scheduled(seed, commit_side_by_side, &t);
    }
}

static void a_commit_stands_when_its_pages_cannot_be_written(void **state)
{
    Fixture *f = *state;
    Table t = make_table(f, 1);
    start_store(&t, EVICT_CLOCK, WRITE_THROUGH);
    set_cell(f, t.object, 0, 0, 7);
    OK(f, wal_wait(&f->cx, f->store, wal_end(f->store)));
    simdisk_fail_at(f->disk, SIM_WRITES, 2, false, ST_IO_ERROR);
    store_after_commit(&f->cx, f->store);
    assert_int_equal(f->err.status, ST_OK);
    FAILS(f, ST_IO_ERROR, try_set_cell(f, t.object, 0, 0, 8));
    object_close(t.object);
    cut_power(f, 0);
    start_store(&t, EVICT_CLOCK, WRITE_BACK);
    assert_int_equal(get_cell(f, t.object, 0, 0), 7);
    stop_store(&t);
}

/* A steady stream of asynchronous commits; the flusher is woken for nothing in between, and once bypassed. */
static void request_and_watch(void *arg)
{
    enum { STEPS = 100, STEPS_PER_DELAY = 10 };
    Table *t = arg;
    Lsn ends[STEPS];
    StoreStats stats;
    start_store(t, EVICT_CLOCK, WRITE_BACK);
    Store *s = t->f->store;
    store_set_delays(s, 0, STEPS_PER_DELAY * 1000);
    for (unsigned i = 0; i < STEPS; i++) {
        set_cell(t->f, t->object, 0, 0, i);
        ends[i] = wal_end(s);
        wal_request_soon(s, ends[i]);
        os_sleep_us(1000);
        wal_kick(s->wal);
        if (i == 2) {
            OK(t->f, wal_force(&t->f->cx, s, ends[i]));
        }
        assert_true(i < STEPS_PER_DELAY || lsn_le(ends[i - STEPS_PER_DELAY], wal_durable(s)));
    }
    store_stats(s, &stats);
    assert_true(stats.log_syncs <= STEPS / STEPS_PER_DELAY + 2);
    stop_store(t);
}

static void the_log_is_flushed_once_in_each_delay(void **state)
{
    Table t = make_table(*state, 1);
    for (uint64_t seed = 1; seed <= 5; seed++) {
        run_scheduled(seed, request_and_watch, &t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_random_evicts_hot_pages, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(the_clock_keeps_what_was_used_again_for_several_rounds, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(cleaning_spares_hot_pages, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(only_lru_knows_the_order_of_uses, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(idle_pages_stay_through_a_long_scan, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_read_is_announced_as_a_wait, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(every_policy_finds_the_last_evictable_page, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(pages_are_written_at_commit_after_the_delay_or_at_a_checkpoint, setup_sim,
                                        teardown),
        cmocka_unit_test_setup_teardown(write_through_commits_share_batches, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_commit_stands_when_its_pages_cannot_be_written, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(the_log_is_flushed_once_in_each_delay, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
