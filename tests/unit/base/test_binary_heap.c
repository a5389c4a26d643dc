/* Binary heaps of every size up to a bound, in both directions and with equal keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/binary_heap.h"
#include "base/rng.h"

enum { ITEMS_MAX = 130, KEYS = 40 };

typedef struct Node {
    size_t index;
    int key;
    bool has_left;
} Node;

/* The context is the direction: 1 or -1. */
static bool is_before(Node *const *a, Node *const *b, const void *context)
{
    const int *direction = context;
    return (*a)->key * *direction < (*b)->key * *direction;
}

static void note_index(Node *const *node, size_t index)
{
    (*node)->index = index;
}

DEFINE_BINARY_HEAP(plain, Node *, is_before)
DEFINE_INDEXED_BINARY_HEAP(indexed, Node *, is_before, note_index)

static void fill(Rng *rng, Node *nodes, Node **v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        nodes[i] = (Node){.key = (int)rng_below(rng, KEYS), .index = i};
        v[i] = &nodes[i];
    }
}

/* Each node must leave once, and none before one that has left already. */
static void pop_all(Node **v, size_t n, int direction)
{
    for (Node *last = NULL; n > 0;) {
        assert_false(v[0]->has_left || (last != NULL && is_before(&v[0], &last, &direction)));
        last = v[0];
        last->has_left = true;
        n--;
        plain_sift_down(v, n, 0, v[n], &direction);
    }
}

static void built_and_pushed_items_leave_in_order(void **state)
{
    (void)state;
    Rng rng;
    rng_seed(&rng, 1);
    Node nodes[ITEMS_MAX], *v[ITEMS_MAX];
    for (size_t n = 0; n <= ITEMS_MAX; n++) {
        for (int direction = -1; direction <= 1; direction += 2) {
            fill(&rng, nodes, v, n);
            plain_build(v, n, &direction);
            pop_all(v, n, direction);

            fill(&rng, nodes, v, n);
            for (size_t i = 0; i < n; i++) {
                plain_sift_up(v, i, &nodes[i], &direction);
            }
            pop_all(v, n, direction);
        }
    }
}

static void items_know_their_indexes_when_keys_change(void **state)
{
    (void)state;
    const int direction = 1;
    Rng rng;
    rng_seed(&rng, 2);
    Node nodes[ITEMS_MAX], *v[ITEMS_MAX];
    fill(&rng, nodes, v, ITEMS_MAX);
    indexed_build(v, ITEMS_MAX, &direction);
    for (int round = 0; round < 1000; round++) {
        Node *node = &nodes[rng_below(&rng, ITEMS_MAX)];
        const int old_key = node->key;
        node->key = (int)rng_below(&rng, KEYS);
        if (node->key < old_key) {
            indexed_sift_up(v, node->index, node, &direction);
        } else {
            indexed_sift_down(v, ITEMS_MAX, node->index, node, &direction);
        }
        for (size_t i = 0; i < ITEMS_MAX; i++) {
            assert_int_equal(v[i]->index, i);
            assert_false(i > 0 && is_before(&v[i], &v[(i - 1) / 2], &direction));
        }
    }
    pop_all(v, ITEMS_MAX, direction);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(built_and_pushed_items_leave_in_order),
        cmocka_unit_test(items_know_their_indexes_when_keys_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
