/*
 * plan/scan/key_test.h: conditions on the *later keys* of a B+tree, which are those that do not bound a scan's ranges.
 *
 * Invariants
 *  K1  Tests ascend by key, and all keys before a tested one have a known extent (asserted by key_tests_open).
 *  K2  A test only saves work: the scan's filter, or a bitmap's recheck, has its conditions too. So any entry may pass.
 */
#ifndef RDB_PLAN_SCAN_KEY_TEST_H
#define RDB_PLAN_SCAN_KEY_TEST_H

#include "plan/physical.h"

/* The conditions on one later key, which the scan tests on index entries before it fetches their rows. */
typedef struct PhysicalKeyTest {
    const struct PhysicalKeyTest *next;
    uint32_t key;
    /*
     * Only the fields from `equal` to `prefix` are used, as if all earlier keys had equalities. They are positions in
     * the `bounds` of the scan that has the test.
     */
    PhysicalScan ranges;
} PhysicalKeyTest;

#endif
