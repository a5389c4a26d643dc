/* sort_array beside qsort, and interrupted at each of its polls. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdlib.h>

#include "base/rng.h"
#include "base/sort.h"

enum { ITEMS_MAX = 20001 };

typedef struct Raiser {
    _Atomic uint32_t interrupts;
    int countdown;
} Raiser;

static void count_down(void *arg)
{
    Raiser *r = arg;
    r->interrupts = --r->countdown == 0 ? INTR_CANCEL : 0;
}

static int compare(const void *a, const void *b, void *arg)
{
    (void)arg;
    return *(const int *)a - *(const int *)b;
}

/* Whatever the status, no item is lost. */
static Status sort_random(size_t n, int cancel_at_poll, size_t limit_bytes)
{
    static int items[ITEMS_MAX], expected[ITEMS_MAX];
    Raiser raiser = {.countdown = cancel_at_poll};
    Budget budget;
    Error err;
    Ctx cx;
    Rng rng;
    budget_init(&budget, "test", NULL, limit_bytes, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    cx.intr = &raiser.interrupts;
    cx.owner = &raiser;
    cx.poll_hook = count_down;
    rng_seed(&rng, n);
    for (size_t i = 0; i < n; i++) {
        items[i] = expected[i] = (int)rng_below(&rng, n);
    }
    qsort_r(expected, n, sizeof *expected, compare, NULL);
    Status st = sort_array(&cx, items, n, sizeof *items, compare, NULL);
    if (st != ST_OK) {
        qsort_r(items, n, sizeof *items, compare, NULL);
    }
    assert_memory_equal(items, expected, n * sizeof *items);
    budget_done(&budget);
    return st;
}

static void it_sorts(void **state)
{
    (void)state;
    const size_t sizes[] = {0, 1, 2, 4096, 4097, 8193, ITEMS_MAX};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        assert_int_equal(sort_random(sizes[i], 0, 0), ST_OK);
    }
}

static void it_can_fail(void **state)
{
    (void)state;
    int poll = 1;
    while (sort_random(ITEMS_MAX, poll, 0) == ST_QUERY_CANCELED) {
        poll++;
    }
    assert_true(poll > 4);
    assert_int_equal(sort_random(ITEMS_MAX, 0, 1024), ST_OUT_OF_MEMORY);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_sorts), cmocka_unit_test(it_can_fail)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
