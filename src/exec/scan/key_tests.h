/*
 * exec/scan/key_tests.h: tests of later keys on index entries (plan/scan/key_test.h), and skip scans. Private.
 *
 * Key idea: a test is a set of ranges for the rest of a key, from the tested column on. An entry that fails also tells
 * where the next one could pass: behind the same leading columns at the next range, or else at other leading columns.
 * The cursor descends from the root for each batch anyway, so after a batch it moves there for free. With few leading
 * values that is a skip scan. With many it is one pass over the leaves, whatever the planner has expected.
 *
 * Under SERIALIZABLE the skipped parts count as read, because a new leading value could appear in any of them.
 */
#ifndef RDB_EXEC_SCAN_KEY_TESTS_H
#define RDB_EXEC_SCAN_KEY_TESTS_H

#include "exec/scan/index_range.h"

enum { KEY_TESTS_BATCH = 64 };

typedef struct KeyTests KeyTests;

/* Creates the state for the scan's tests of later keys. Leaves *out unchanged (NULL) if the scan has none. */
STATUS key_tests_open(Op *op, const IndexRanges *ranges, KeyTests **out);
/*
 * Evaluates the bounds of the tests. If no value can pass one of them, it empties `io_ranges`. Call it after
 * ranges_compute.
 */
STATUS key_tests_compute(Op *op, KeyTests *t, IndexRanges *io_ranges);
/*
 * Reads the next batch of entries as btree_cursor_next_shorter does, but omits those that fail a test, and skips ahead
 * where it can. Long keys always pass. The batch's arrays must have room for KEY_TESTS_BATCH entries, whatever its
 * `max` is.
 */
STATUS key_tests_next(Ctx *cx, KeyTests *t, BTreeCursor *cursor, uint32_t stop_len, BTreeBatch *io_batch);
/* Returns how many entries have failed a test since the last call, and resets that count. */
uint64_t key_tests_take_failed(KeyTests *t);
/* Frees the ranges of the tests. `t` may be NULL. */
void key_tests_end(KeyTests *t);

#endif
