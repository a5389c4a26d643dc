/*
 * Leaves that store a repeated key once: their answers, their size, and reading them when their bytes are garbage.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "access/btree/btree_shared.h"
#include "btree_model.h"
#include "storage/store_feature.h"

static void open_sharing(BtFix *f)
{
    bt_open(f, 256);
    store_allow(f->store, STORE_SHARED_KEYS);
    btree_cross_check(f->tree, true);
}

typedef struct Source {
    const Model *model;
    size_t at;
    uint8_t payload[64];
} Source;

static Status next_entry(void *arg, Ctx *cx, BTreeEntry *out)
{
    Source *s = arg;
    (void)cx;
    if (s->at == s->model->n) {
        return ST_END;
    }
    const TestEntry *e = &s->model->v[s->at++];
    *out = (BTreeEntry){bt_key(e), e->tid, bt_payload(e, s->payload)};
    return ST_OK;
}

/* Returns the leaves of a tree that is built from the model. */
static uint64_t build(BtFix *f, const Model *m)
{
    BTreeRef ref;
    BTreeBuilt built;
    BTree *t = bt_new_tree(&f->cx, f->store, &ref);
    OK(&f->cx, btree_build(&f->cx, t, next_entry, &(Source){.model = m}, &built));
    bt_expect_equal(&f->cx, t, m);
    const uint64_t leaves = bt_verify(&f->cx, t, true).leaf_pages;
    btree_close(t);
    return leaves;
}

/* Skewed keys. Now and then a TID widens a whole leaf, or a payload makes it plain. */
static void random_entry(Rng *r, uint32_t keys, uint32_t len_max, TestEntry *e)
{
    const uint64_t key = mix64(rng_below(r, 1 + rng_below(r, keys)));
    e->key_len = key % 3 == 0 ? len_max : (uint32_t)(key % (len_max + 1));
    for (uint32_t i = 0; i < e->key_len; i++) {
        e->key[i] = (uint8_t)(key >> (i * 16 / (len_max + 1) + 8) & 1);
    }
    e->tid = tid_make((PageId){1000 + rng_below(r, 300)}, (unsigned)rng_below(r, 100), 0);
    e->tid.v = rng_below(r, 900) == 0 ? 1 + (rng_next(r) >> rng_below(r, 64)) : e->tid.v;
    e->payload_len = rng_below(r, 3000) == 0 && e->key_len + 9 <= BTREE_ENTRY_MAX ? 9 : 0;
}

static void change_at_random(uint64_t seed, uint32_t keys, uint32_t len_max, uint32_t rounds)
{
    static uint8_t key[BTREE_ENTRY_MAX];
    TestEntry e = {.key = key};
    BtFix f;
    Model m = {0};
    Rng r;
    rng_seed(&r, seed);
    open_sharing(&f);
    while (rounds-- > 0) {
        Model run = {0};
        for (uint64_t n = 1 + rng_below(&r, 40); n > 0; n--) {
            random_entry(&r, keys, len_max, &e);
            (void)btree_model_insert(&run, &e);
        }
        (void)bt_insert_run(&f.cx, f.tree, &run, &m);
        for (size_t i = 0; i < run.n; i++) {
            (void)btree_model_insert(&m, &run.v[i]);
        }
        assert_int_equal(bt_delete(&f.cx, f.tree, &e, BTREE_UNDO), btree_model_delete(&m, &e));
        btree_model_done(&run);
    }
    (void)build(&f, &m);
    bt_reopen(&f);
    for (size_t check_at = m.n; m.n > 0;) {
        if (m.n == check_at) {
            bt_expect_equal(&f.cx, f.tree, &m);
            assert_int_equal(bt_verify(&f.cx, f.tree, true).entries, m.n);
            check_at /= 4;
        }
        const TestEntry victim = m.v[rng_below(&r, m.n)];
        assert_true(bt_delete(&f.cx, f.tree, &victim, BTREE_PURGE));
        (void)btree_model_delete(&m, &victim);
    }
    btree_model_done(&m);
    bt_close(&f);
}

static void shared_leaves_answer_as_an_array(void **state)
{
    const char *chosen = getenv("SEED");
    const uint64_t seed = chosen != NULL ? strtoull(chosen, NULL, 0) : 1;
    (void)state;
    change_at_random(seed, 3, 4, 600);
    change_at_random(seed, 2000, 20, 600);
    change_at_random(seed, 40, BTREE_ENTRY_MAX, 150);
}

static void runs_that_grow_side_by_side_fill_their_leaves(void **state)
{
    enum { ROWS = 45000, KEYS = 3, WRITERS = 4, PAGE_ROWS = 40 };
    uint8_t key[20] = {0};
    BtFix f;
    (void)state;
    open_sharing(&f);
    for (uint32_t i = 0; i < ROWS; i++) {
        const uint64_t page = i / (WRITERS * PAGE_ROWS) * WRITERS + i % WRITERS;
        const Tid tid = tid_make((PageId){1 + page * 1000}, i / WRITERS % PAGE_ROWS, 255); /* 5 bytes */
        key[0] = (uint8_t)(i % KEYS);
        assert_true(bt_insert(&f.cx, f.tree, &(TestEntry){.key = key, .key_len = sizeof key, .tid = tid}));
    }
    assert_in_range(bt_verify(&f.cx, f.tree, true).leaf_pages, 1, ROWS * 7 / PAGE_BYTES);
    bt_close(&f);
}

enum { POOL = 600 };

typedef struct PoolEntry {
    NodeEntry entry;
    bool is_in;
    uint8_t key[3];
} PoolEntry;

/* Ascending entries. Later TIDs are wider, so that a merge may have to rewrite all. */
static void fill_pool(Rng *r, PoolEntry pool[POOL])
{
    const uint64_t run_length = 1 + rng_below(r, 30);
    for (uint32_t i = 0, key = 0; i < POOL; i++) {
        key += rng_below(r, run_length) == 0;
        pool[i] = (PoolEntry){.key = {(uint8_t)(key >> 8), (uint8_t)key}};
        const Tid tid = tid_make((PageId){1 + (uint64_t)i * i * i}, (unsigned)rng_below(r, 1 + i), 0);
        pool[i].entry = (NodeEntry){.b = {pool[i].key, 2 + key % 2}, .tid = tid.v};
    }
}

/* Adds or removes some of the first `end` entries: in `page` all at once, in `wanted` one by one. */
static void change_both(Rng *r, PoolEntry *pool, uint32_t end, bool adds, uint8_t *page, uint8_t *wanted)
{
    static SharedMerge merge;
    const NodeEntry *chosen[POOL];
    uint8_t slots[2 * POOL];
    const uint64_t one_in = 1 + rng_below(r, 8);
    size_t n = 0;
    SharedRoom room;
    Node node;
    assert_true(node_load(page, &node));
    shared_room_begin(&node, &room);
    for (uint32_t i = 0, slot = 0; i < end; i++) {
        const bool was_in = pool[i].is_in;
        if (was_in != adds && rng_below(r, one_in) == 0) {
            assert_true(adds ? node_insert(wanted, slot + (uint32_t)n, &pool[i].entry)
                             : node_remove(wanted, slot - (uint32_t)n));
            assert_true(!adds || shared_room_take(&room, &node, slot, &pool[i].entry));
            store_u16(slots + 2 * n, (uint16_t)slot);
            chosen[n++] = &pool[i].entry;
            pool[i].is_in = adds;
        }
        slot += was_in;
    }
    if (!adds) {
        assert_true(node_remove_many(page, slots, (uint32_t)n));
        return;
    }
    shared_merge_begin(&node, &room, &merge);
    for (size_t i = 0; i < n; i++) {
        shared_merge_add(&merge, load_u16(slots + 2 * i), chosen[i]);
    }
    shared_merge_end(&merge, page);
}

static void many_changes_at_once_equal_single_ones(void **state)
{
    static alignas(8) uint8_t page[PAGE_BYTES], wanted[PAGE_BYTES];
    static PoolEntry pool[POOL];
    Rng r;
    Node n;
    (void)state;
    rng_seed(&r, 1);
    for (unsigned round = 0; round < 100; round++) {
        fill_pool(&r, pool);
        page_init(page, (PageId){5}, (ObjId){2}, 1, PAGE_INDEX, NODE_FORMAT);
        node_format(page, &(NodeSpec){.high_inf = true, .form = FORM_SHARED});
        memcpy(wanted, page, PAGE_BYTES);
        for (uint32_t end = 30; end <= POOL; end += 30) {
            change_both(&r, pool, end, end == 30 || rng_below(&r, 3) > 0, page, wanted);
            assert_true(node_load(page, &n));
            assert_memory_equal(page, wanted, n.front_end);
            assert_memory_equal(page + n.h.heap_at, wanted + n.h.heap_at, PAGE_BYTES - n.h.heap_at);
        }
    }
}

static void read_anywhere(const uint8_t *page, Rng *r)
{
    static Tid tids[NODE_COUNT_MAX];
    const uint8_t key = (uint8_t)rng_next(r);
    Node n;
    NodeCell c;
    uint32_t slot = 0;
    bool exact = false;
    if (!node_load(page, &n) || !node_find(&n, 0, (NodeKey){&key, 1, rng_next(r) >> 30}, &slot, &exact)) {
        return;
    }
    assert_true(slot <= n.h.count && node_count_shorter(&n, slot, n.h.count - slot, 2) <= n.h.count - slot);
    assert_true(node_tids(&n, slot, n.h.count, tids) || !node_is_shared(&n));
    assert_true(!node_cell(&n, slot, &c) || (c.suffix.p >= page && c.suffix.p + c.suffix.len <= page + PAGE_BODY_END));
}

/* What a writer has tested must not fail when its record is applied. */
static void change_anywhere(uint8_t *page, Rng *r)
{
    static SharedMerge merge;
    const uint8_t slots[] = {(uint8_t)rng_below(r, 30), 0, (uint8_t)(30 + rng_below(r, 30)), 0}, key = 100;
    const NodeEntry e = {.b = {&key, 1}, .tid = rng_next(r) >> 30};
    uint32_t run = 0;
    SharedRoom room;
    NodeCell c;
    Node n;
    if (!node_load(page, &n) || !node_is_shared(&n) || slots[2] > n.h.count) {
        return;
    }
    shared_room_begin(&n, &room);
    if (rng_below(r, 2) == 0 && shared_room_take(&room, &n, slots[0], &e) &&
        shared_room_take(&room, &n, slots[2], &e)) {
        shared_merge_begin(&n, &room, &merge);
        shared_merge_add(&merge, slots[0], &e);
        shared_merge_add(&merge, slots[2], &e);
        shared_merge_end(&merge, page);
    } else if (shared_cell(&n, slots[0], &run, &c) && shared_cell(&n, slots[2], &run, &c)) {
        assert_true(node_remove_many(page, slots, 2));
    }
    assert_true(node_load(page, &n));
}

static void garbage_is_read_and_changed_within_the_page(void **state)
{
    static alignas(8) uint8_t sound[PAGE_BYTES], page[PAGE_BYTES];
    unsigned noticed = 0;
    Rng r;
    (void)state;
    rng_seed(&r, 1);
    page_init(sound, (PageId){5}, (ObjId){2}, 1, PAGE_INDEX, NODE_FORMAT);
    node_format(sound, &(NodeSpec){.high_inf = true, .form = FORM_SHARED});
    for (uint32_t i = 0; i < 60; i++) {
        const uint8_t key = (uint8_t)(i / 5 * 20);
        assert_true(node_insert(sound, i, &(NodeEntry){.b = {&key, 1}, .tid = tid_make((PageId){i + 1}, i, 0).v}));
    }
    assert_null(node_problem(sound));
    for (unsigned round = 0; round < 20000; round++) {
        memcpy(page, sound, PAGE_BYTES);
        for (unsigned i = 0; i <= round % 3; i++) {
            page[PAGE_HEADER_BYTES + offsetof(NodeHeader, count) + rng_below(&r, 100)] = (uint8_t)rng_next(&r);
        }
        read_anywhere(page, &r);
        noticed += node_problem(page) != NULL;
        change_anywhere(page, &r);
    }
    assert_true(noticed > 18000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shared_leaves_answer_as_an_array),
        cmocka_unit_test(runs_that_grow_side_by_side_fill_their_leaves),
        cmocka_unit_test(many_changes_at_once_equal_single_ones),
        cmocka_unit_test(garbage_is_read_and_changed_within_the_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
