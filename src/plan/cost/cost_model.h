/*
 * plan/cost/cost_model.h: all cost constants of the planner and the executor, other than PostgreSQL's five in
 * PlanSettings. The planner writes cost limits into the plan, and an adaptive operator counts its work with the same
 * constants.
 *
 * A *unit* is the cost unit of EXPLAIN: about 0.5 us of a scan in memory. "Measured" is what bench/unit_costs.py
 * printed for a release build on two virtual x86-64 cores. Every other value is an estimate.
 */
#ifndef RDB_PLAN_COST_MODEL_H
#define RDB_PLAN_COST_MODEL_H

/* Costs in units. */
#define COST_LOOKUP 4.0        /* starting an index scan or a subquery for an outer row; measured 2.8 to 5.3 */
#define COST_FETCH 2.0         /* a row that it finds on a page of its own; measured 2.0 to 2.1 */
#define COST_PAIR 0.01         /* a pair that a materialized loop tests; measured 0.009 to 0.012 */
#define COST_HASH_ROW 0.16     /* a row that enters or probes a hash table; measured 0.16 to 0.17 */
#define COST_HASHED_PAIR 0.1   /* a pair with equal keys that a hash join tests */
#define COST_TURN 0.3          /* rescanning the materialized inner rows for one outer row */
#define COST_SORT_ROW 0.4      /* a materialized row that is sorted */
#define COST_BOX_ROW 0.5       /* a materialized row that is inserted into an R-tree */
#define COST_BOX_PROBE 2.0     /* a search in that tree */
#define COST_BOX_LOOKUP 20.0   /* a search for a box in an index, or in such a tree whose rows are in a file */
#define COST_BOX_FETCH 1.0     /* a row that the index finds */
#define COST_ENTRY_ROW 0.1     /* a row that is made from an index entry */
#define COST_ENTRY_TEST 0.04   /* an index entry that is read and fails a test of its later keys */
#define COST_MEMO_PROBE 0.15   /* searching a memoization cache for the values of parameters */
#define COST_MEMO_ENTRY 0.15   /* adding a result to it */
#define COST_MEMO_BYTE 0.001   /* each byte of that result */
#define COST_PAGE_VISIT 1.0    /* a page that a run has used, where nothing else is known of its work */
#define COST_CHANGE 500        /* making the operators of another join method */
#define COST_SWITCH 100        /* starting the other plan of a LIMIT */
#define COST_HEAD_START 1000   /* a plan under a LIMIT that is estimated to be the cheaper one may do this alone */
#define COST_PLANNING 60.0     /* planning a statement that is bound already, */
#define COST_PLANNED_NODE 15.0 /* and each node of its plan */
#define COST_COLD_SCAN 10.0    /* a plain page beyond the pool that a scan reads */
#define COST_COLD_FETCH 20.0   /* a page that a fetch reads or rebuilds */
#define COST_DECODE 2.0        /* each further page of a row group that a fetch decodes its row from */
#define COST_GATHER_ROW 0.02   /* a row that a parallel worker buffers and the leader reads back */
#define COST_BUILD_PAGE 25.0   /* making and sorting the index entries of a table's page */
#define COST_ENCODE_ROW 2.0    /* assigning and encoding a row for an approximate index */
#define COST_FALLBACK_SCAN 100 /* the large scan that may replace a loop's look-ups, weighed by how rarely it does */
#define COST_ROUND_TRIP 10.0   /* a request to another group of shards */
#define COST_UNWANTED 1e9      /* a scan that lacks an order which it must deliver if it can */
#define COST_DISABLED 1e10     /* a method that a setting turns off: it is taken only when there is no other */
/* Costs as multiples of another cost, which the words after "of" name. */
#define COST_FROZEN_SCAN 0.25      /* a frozen page in a scan, of a plain one; measured 0.26 to 0.29 */
#define COST_REBUILT_LOOKUP 8.0    /* what a look-up costs more in frozen pages beyond the pool, of one in the pool */
#define COST_REBUILD_PAGE 100.0    /* rebuilding a frozen page, of seq_page_cost */
#define COST_REBUILD_COLUMN 20.0   /* opening a column of a row group for one row, of seq_page_cost */
#define COST_UNBOUNDED 100.0       /* the risk that a serializable scan of all rows is retried, of random_page_cost */
#define COST_DESCENT 100.0         /* finding a leaf of a B+tree, of cpu_operator_cost */
#define COST_BITMAP_ROW 4.0        /* a row of a bitmap scan, of cpu_tuple_cost */
#define COST_FAR_MORE 4.0          /* the work that proves an estimate wrong, of the planned work */
#define COST_TRIAL_ESTIMATE 10.0   /* the highest estimate with which a generic plan runs on trial, of planning it */
#define COST_NEAREST_START 1000    /* starting a search by distance, of cpu_operator_cost */
#define COST_NEAREST_LIST 20       /* each of the sqrt(rows) lists that it ranks, of cpu_operator_cost */
#define COST_RADIUS_START 2000.0   /* starting an exact one, of cpu_operator_cost */
#define COST_RADIUS_INDEX 0.25     /* reading the whole index for it, of a scan of the table */
#define COST_RADIUS_ROW 6.0        /* a row that it measures, of one in such a scan */
#define COST_FILE_ROW 2            /* decoding a row of a file, of cpu_tuple_cost */
#define COST_FOREIGN_QUERY 100.0   /* a query of a foreign table, unless its wrapper knows better */
#define COST_FOREIGN_ROW 0.2       /* a row that such a query transfers */
#define COST_SENT_ROW 2.0          /* a row that travels between groups, of cpu_tuple_cost */
#define COST_REQUEST 500           /* a request to a group, of a row that travels */
#define COST_UNSENT_ROW 0.1        /* a row that a group only reads, of one that travels */
#define COST_LATE_FETCH 8          /* fetching a row's other columns after a sort, of decoding them in the scan */
#define COST_LATE_FROZEN 50        /* what that costs more if its page may have to be rebuilt once */
#define COST_LATE_COLD 500         /* what it costs more if the page is rebuilt each time */
#define COST_SORTED_MEMBERS 3      /* sorting partitions one by one, with no workers, of one sort of all their rows */
#define COST_JOIN_WITHOUT_KEY 1000 /* the risk that a join without an equality is quadratic, of cpu_tuple_cost */
#define COST_RISKED_ROW 0.2        /* a row that only the cautious estimate expects, of cpu_tuple_cost */
#define COST_RISKED_LOOKUP 200     /* a look-up for such a row, of the row */
#define COST_UNLIKELY_LOOKUP 20    /* the same where only several wrong estimates together explain the row */
#define COST_ROUTINE 100.0         /* a user's function without a COST, of a built-in one (the unit of procost) */
#define COST_RERUN 1e6             /* a subquery that runs for each row, of a built-in function */

/*
 * The estimated cost, in units, above which an optimization pays. Each comment names what is costed, and then the
 * optimization. Each value is a threshold that tests can lower (base/testing/threshold.h).
 */
#define WORTH_LISTS 20             /* of a scan: offering an OR with IN (SELECT ...) to its indexes */
#define WORTH_SAMPLE 50            /* of a scan: testing its conditions on a sample */
#define WORTH_SCAN_FILTER 25       /* of a scan: a run-time filter. A cheaper scan has a few pages at most */
#define WORTH_FALLBACK_FILTER 1000 /* of the scan that may replace a loop's look-ups: a run-time filter */
#define WORTH_REPLAN_SEQ_SCAN 100  /* of a scan: planning for the parameters' values, which takes a fraction of it */
#define WORTH_REPLAN_INDEX 1000    /* of an index scan, whose pages are mostly in memory: planning for the values */
#define WORTH_REPLAN_JOIN 2000     /* of a join whose unguarded estimates are all too low: planning for the values */
#define WORTH_REPLAN_REMOTE 2000   /* of a fragment that runs on all groups: planning for the values */
#define WORTH_FIRST_ROWS 30        /* of a whole join: looking for an order that gives its first rows sooner */
#define WORTH_CURSOR_PLAN 100      /* before a cursor's first row: planning for a part of its rows */
#define WORTH_FULL_VECTORS 300     /* of an operator: vectors of full length */
#define WORTH_KEPT_ANSWERS 20      /* of a subquery's run: memoizing its results */
#define WORTH_JOINED_SUBQUERY 100  /* of a subquery's run: computing its join once for all runs */
#define WORTH_HASHED_SUBQUERY 160  /* of all its runs: a hash table in their place */
#define WORTH_KEPT_TABLE 4000      /* of repeated look-ups: keeping the table's rows in memory */

/* How the two plans of a LIMIT share the work (exec/switch/README.md). Each is a multiple of the work that its comment names. */
#define SWITCH_START_SHARE 0.125  /* of the complete plan's cost: the least that the other plan does alone */
#define SWITCH_GUESS_SHARE 0.25   /* of the complete plan's cost: the same, if that cost is a guess */
#define SWITCH_FALLBACK_SHARE 0.5 /* of the preferred plan's work: what the fallback may do before it has priority */
#define SWITCH_OVERRUN 2.0        /* of the complete plan's cost: the work that shows this estimate to be too low */
#define SWITCH_TURN_GROWTH 0.25   /* of the preferred plan's work so far: its next turn */

/* What the executor counts as work, in units (exec/switch/meter.h). */
#define WORK_OF_PAGE 0.5           /* a page that is touched */
#define WORK_OF_STEP 0.2           /* a step of an operator */
#define WORK_OF_PASSED_ROW 0.015   /* a row that a scan tests on its page, or that an operator passes on */
#define WORK_OF_COLLECTED_TID 0.02 /* a TID that an index adds to a bitmap */
#define WORK_OF_FETCHED_ROW 0.2    /* a row that is fetched by its TID */
#define WORK_OF_COLLECTED_ROW 0.06 /* a row that enters or probes a hash table, or enters a top-N sort */
#define WORK_OF_CALL 0.05   /* a call of a built-in function, other than a comparison, on a value of variable length */
#define WORK_OF_ROUTINE 3.0 /* a call of a user's routine, apart from the pages that it touches */

/* Quantities that are assumed for each unit of a scan's cost. */
#define UNIT_SCANNED_ROWS 20 /* about half of the rows that it reads, for when its estimate is in doubt */
#define UNIT_FILTER_KEYS 100 /* keys of a join's filter: more than the scan has rows are not worth collecting */
#define UNIT_FILTER_WORDS 4  /* spare words in the bitmap of such a filter */

#endif
