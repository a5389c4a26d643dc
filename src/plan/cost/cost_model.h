/*
 * plan/cost/cost_model.h: the unit costs of joins, scans and subqueries, beside PostgreSQL's five in PlanSettings. The
 * planner writes limits into the plan, and an operator that may change its method counts its work at the same prices.
 *
 * A *unit* is that of EXPLAIN: about 0.5 us of a scan in memory. "Measured" is what bench/unit_costs.py printed for a
 * release build on two virtual x86-64 cores. Every other value is an estimate.
 */
#ifndef RDB_PLAN_COST_MODEL_H
#define RDB_PLAN_COST_MODEL_H

/* In units. */
#define COST_LOOKUP 4.0      /* starting an index scan or a subquery for an outer row; measured 2.8 to 5.3 */
#define COST_FETCH 2.0       /* a row that it finds on a page of its own; measured 2.0 to 2.1 */
#define COST_PAIR 0.01       /* a pair that a loop over kept rows tests; measured 0.009 to 0.012 */
#define COST_HASH_ROW 0.16   /* a row that enters or probes a hash table; measured 0.16 to 0.17 */
#define COST_HASHED_PAIR 0.1 /* a pair with equal keys that a hash join tests */
#define COST_TURN 0.3        /* starting over the kept rows for a left row */
#define COST_SORT_ROW 0.4    /* a kept row that is sorted */
#define COST_ENTRY_ROW 0.1   /* a row that is made from an index entry */
#define COST_ENTRY_TEST 0.04 /* an index entry that is read and fails a test of its later keys */
#define COST_CHANGE 500      /* making the operators of another join method */
#define COST_COLD_SCAN 10.0  /* a plain page beyond the pool that a scan reads */
#define COST_COLD_FETCH 20.0 /* a page that a fetch reads or rebuilds */
#define COST_DECODE 2.0      /* each further page of a row group that a fetch decodes its row from */
/* In multiples of another price. */
#define COST_FROZEN_SCAN 0.25    /* a frozen page in a scan, of a plain one; measured 0.26 to 0.29 */
#define COST_REBUILT_LOOKUP 8.0  /* what a look-up costs more in frozen pages beyond the pool, of one in the pool */
#define COST_REBUILD_PAGE 100.0  /* rebuilding a frozen page, of seq_page_cost */
#define COST_REBUILD_COLUMN 20.0 /* opening a column of a row group for one row, of seq_page_cost */
#define COST_UNBOUNDED 100.0     /* the risk that a serializable scan of all rows is retried, of random_page_cost */
#define COST_DESCENT 100.0       /* finding a leaf of a B+tree, of cpu_operator_cost */
#define COST_BITMAP_ROW 4.0      /* a row of a bitmap scan, of cpu_tuple_cost */
#define COST_FAR_MORE 4.0        /* the work that proves an estimate wrong, of the planned work */

#endif
