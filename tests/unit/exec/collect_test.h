/*
 * collect_test.h: plans made by hand, run on a simulated disk; for tests of the operators that collect rows.
 *
 * Rows come from PHYSICAL_RESULT nodes. Expressions are made with the helpers of the expression tests.
 */
#ifndef RDB_TESTS_COLLECT_TEST_H
#define RDB_TESTS_COLLECT_TEST_H

#include "unit/expr/expr_test.h"

#include "base/rng.h"
#include "exec/collect.h"
#include "os/sim/simdisk.h"

typedef struct Run {
    Bench b;
    Budget disk_budget;
    SimDisk *disk;
    Vfs *vfs;
    ExecEnv env; /* vector_size, work_mem_bytes and the hostile switches are the test's to set */
    PhysicalPlan plan;
    ColumnId next_id;
} Run;

void run_open(Run *r);
void run_close(Run *r);

/* A node of the plan with columns of these types, of new ids (or the ids given). */
Physical *node_of(Run *r, PhysicalKind kind, Physical *left, Physical *right, const ValueType *types,
                  const ColumnId *ids, uint32_t n);
/* Constant rows; texts as for chunk_of. */
Physical *values_of(Run *r, const ValueType *types, uint32_t n_columns, uint32_t n_rows, const char *const *texts);
/* A value out of `variety` different ones of the type; one of nine is NULL. For values_of. */
const char *random_text(Run *r, Rng *rng, Oid type, uint32_t variety);
/* Rows of random values; the last column, int4, is the row's number from 0. */
Physical *random_values(Run *r, Rng *rng, const ValueType *types, uint32_t n_columns, uint32_t n_rows,
                        uint32_t variety);
/* The value that a cell of a PHYSICAL_RESULT stands for; NULL = NULL. */
static inline const void *cell_of(const Physical *p, uint32_t row, uint32_t column)
{
    return p->u.result.cells[row * p->n_columns + column]->u.value;
}

/* Column i of a node as an expression. */
const Expr *column_of(Run *r, const Physical *p, uint32_t i);
/* Compiles over the columns of `left`, then `right`'s (NULL: nothing). */
PhysicalExprs compile(Run *r, const Physical *left, const Physical *right, const Expr *const *exprs, uint32_t n);

/* Rows as text, "1|x|NULL"; in the test's arena. */
typedef struct Rows {
    char **v;
    uint32_t n;
} Rows;
/* Runs the plan; a failure is in *out_status, or fails the test when that is NULL. */
Rows run(Run *r, Physical *root, Status *out_status);
void rows_sort(Rows *rows);
void rows_equal(const Rows *got, const Rows *expected); /* asserts; in this order */
void rows_push(Run *r, Rows *rows, const char *fmt, ...) PRINTF_LIKE(3, 4);

/*
 * Calls check with every allocation, then every I/O, failing, once and from then on. It must give `got` equal results whenever the
 * status is ST_OK, and may otherwise only be out of memory, or fail as I/O does.
 */
void run_with_faults(Run *r, Physical *root, const Rows *expected);

#endif
