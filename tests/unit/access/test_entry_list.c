/*
 * The radix sort of index entries against the order of the B+tree.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "access/btree/btree_node.h"
#include "access/btree/entry_list.h"
#include "base/rng.h"

/* Few different bytes, zero among them, make long common prefixes and keys that differ only in their length. */
static void sort_and_compare(uint32_t n, uint32_t prefix, uint32_t tail_max, uint32_t letters)
{
    uint8_t key[BTREE_ENTRY_MAX] = {0};
    uint64_t sum = 0;
    Budget budget;
    EntryList list;
    budget_init(&budget, "test", NULL, 0, 0);
    entry_list_init(&list, &budget);
    for (uint64_t i = 1; i <= n; i++) {
        const uint32_t len = prefix + (uint32_t)(mix64(i) % (tail_max + 1));
        for (uint32_t k = prefix; k < len; k++) {
            key[k] = (uint8_t)(mix64(i << 16 | k) % letters * (255 / (letters - 1)));
        }
        assert_true(entry_list_add(&list, (BTreeBytes){key, len}, (Tid){mix64(i)}, len % 2 == 0));
        sum += mix64(i) * (len + 1);
    }
    entry_list_sort(&list);
    for (size_t i = 0; i < n; i++) {
        const BTreeEntry e = entry_list_at(&list, i), before = entry_list_at(&list, i > 0 ? i - 1 : 0);
        assert_true(i == 0 || node_key_cmp(node_key(before.key, before.tid), node_key(e.key, e.tid)) < 0);
        assert_int_equal(list.entries.v[i].marked, e.key.len % 2 == 0);
        sum -= e.tid.v * (e.key.len + 1);
    }
    assert_int_equal(sum, 0);
    entry_list_done(&list);
    budget_done(&budget);
}

static void entries_come_in_the_order_of_the_tree(void **state)
{
    (void)state;
    sort_and_compare(0, 0, 0, 2);
    sort_and_compare(30, 0, 20, 2);
    sort_and_compare(5000, 0, 0, 2);
    sort_and_compare(5000, 0, 20, 2);
    sort_and_compare(5000, 7, 3, 3);
    sort_and_compare(5000, 0, 40, 256);
    sort_and_compare(200, BTREE_ENTRY_MAX - 4, 4, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(entries_come_in_the_order_of_the_tree)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
