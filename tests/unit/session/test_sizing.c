/*
 * The steps of the automatic sizes. All numbers are megabytes, on a machine of 16,000.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "session/resources/sizing.h"

enum { MB = 1 << 20, ALL = 16000, POOL_CEILING = ALL / 2, MEMORY_CEILING = ALL / 4 };

static size_t bytes(size_t mb)
{
    return mb * MB;
}

static MachineState machine(size_t available)
{
    return (MachineState){.physical_bytes = bytes(ALL), .limit_bytes = bytes(ALL), .available_bytes = bytes(available)};
}

static size_t pool_step(size_t available, size_t size, size_t used, bool missed)
{
    const MachineState m = machine(available);
    const PoolUse use = {bytes(size), bytes(used), missed};
    return sizing_pool_step(&m, bytes(POOL_CEILING), use, sizing_under_pressure(&m)) / MB;
}

static void the_pool_doubles_while_it_misses(void **state)
{
    (void)state;
    assert_int_equal(pool_step(ALL, 256, 200, true), 256);
    assert_int_equal(pool_step(ALL, 256, 256, false), 256);
    assert_int_equal(pool_step(ALL, 256, 210, true), 512);
    assert_int_equal(pool_step(ALL, 4096, 4096, true), POOL_CEILING);
    assert_int_equal(pool_step(2500, 1024, 1024, true), 1524); /* an eighth stays available */
    assert_int_equal(pool_step(2010, 1024, 1024, true), 1024);
    assert_int_equal(pool_step(1100, 1024, 1024, true), 1024);
}

static void the_pool_halves_under_pressure(void **state)
{
    (void)state;
    assert_int_equal(pool_step(900, 1024, 1024, true), 512);
    assert_int_equal(pool_step(0, 100, 100, true), 64);
    assert_int_equal(pool_step(0, 8, 8, true), 8);
    assert_int_equal(pool_step(ALL, 9000, 0, false), POOL_CEILING);
}

static void memory_step(size_t available, size_t limit, size_t reach, size_t used, size_t new_limit, size_t new_reach)
{
    const MachineState m = machine(available);
    const MemorySize next = sizing_memory_step(&m, bytes(MEMORY_CEILING), (MemorySize){bytes(limit), bytes(reach)},
                                               bytes(used), sizing_under_pressure(&m));
    assert_int_equal(next.limit_bytes, bytes(new_limit));
    assert_int_equal(next.reach_bytes, bytes(new_reach));
}

static void memory_follows_its_use(void **state)
{
    (void)state;
    memory_step(ALL, 1024, 1024, 100, 1024, MEMORY_CEILING);
    memory_step(ALL, 1024, 4000, 900, 2048, MEMORY_CEILING);
    memory_step(ALL, 1024, 4000, 3000, 4000, MEMORY_CEILING);
    memory_step(3500, 1024, 4000, 100, 1024, 1600);
    memory_step(900, 1024, 4000, 100, 512, 512);
    memory_step(900, 1024, 1024, 600, 751, 751); /* not below what is in use */
    memory_step(900, 256, 256, 10, 256, 256);
}

static void ceilings_fit_small_machines(void **state)
{
    const MachineState tiny = {.physical_bytes = bytes(ALL), .limit_bytes = bytes(100)}, large = machine(ALL);
    (void)state;
    assert_int_equal(sizing_pool_start(sizing_pool_ceiling(&tiny, sizing_pool_capacity(&tiny, UINT64_MAX))), bytes(50));
    assert_int_equal(sizing_memory_ceiling(&tiny, UINT64_MAX), bytes(64));
    assert_int_equal(sizing_pool_ceiling(&large, sizing_pool_capacity(&large, bytes(2000))), bytes(500));
    assert_int_equal(sizing_memory_ceiling(&large, bytes(2000)), bytes(500));
}

static size_t loan_step(size_t loan, size_t needed)
{
    return sizing_loan_step(bytes(loan), sizing_loan_most(bytes(256), bytes(128)), bytes(128), bytes(needed)) / MB;
}

static void a_loan_follows_the_need(void **state)
{
    (void)state;
    assert_int_equal(loan_step(0, 96), 0);
    assert_int_equal(loan_step(0, 100), 20);
    assert_int_equal(loan_step(20, 90), 20);
    assert_int_equal(loan_step(20, 1000), 224);
    assert_int_equal(loan_step(224, 30), 0);
    assert_int_equal(sizing_loan_most(bytes(POOL_CEILING), bytes(MEMORY_CEILING)), 0);
}

static void a_loan_takes_frames_last(void **state)
{
    const MachineState roomy = machine(ALL), full = machine(ALL / 8);
    (void)state;
    LoanParts parts = sizing_loan_parts(&roomy, bytes(512), bytes(256), bytes(56), bytes(300));
    assert_true(parts.of_growth == bytes(200) && parts.of_frames == bytes(100));
    parts = sizing_loan_parts(&full, bytes(512), bytes(256), bytes(56), bytes(300));
    assert_true(parts.of_growth == 0 && parts.of_frames == bytes(192));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_pool_doubles_while_it_misses), cmocka_unit_test(the_pool_halves_under_pressure),
        cmocka_unit_test(memory_follows_its_use),           cmocka_unit_test(a_loan_follows_the_need),
        cmocka_unit_test(a_loan_takes_frames_last),         cmocka_unit_test(ceilings_fit_small_machines),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
