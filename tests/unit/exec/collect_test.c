#include "unit/exec/collect_test.h"

#include <string.h>

enum { NODES_MAX = 64, ROWS_FIRST = 16 };

void run_open(Run *r)
{
    memset(r, 0, sizeof *r);
    bench_open(&r->b);
    budget_init(&r->disk_budget, "disk", NULL, 0, 0);
    assert_int_equal(simdisk_new(&r->disk_budget, &r->b.err, &r->disk), ST_OK);
    assert_int_equal(simdisk_vfs(r->disk, &r->b.err, &r->vfs), ST_OK);
    assert_int_equal(vfs_mkdir(r->vfs, "temp", &r->b.err), ST_OK);
    r->env = (ExecEnv){
        .cx = &r->b.cx,
        .registry = &r->b.registry,
        .facts = &session_facts_default,
        .work_mem_bytes = 4 << 20,
        .vector_size = VECTOR_SIZE,
        .vfs = r->vfs,
    };
    arena_init(&r->plan.arena, &r->b.budget, 4096);
    r->plan.references = 1;
    r->next_id = 1;
}

void run_close(Run *r)
{
    assert_int_equal(r->plan.references, 1);
    arena_done(&r->plan.arena);
    vfs_free(r->vfs);
    simdisk_free(r->disk);
    budget_done(&r->disk_budget);
    bench_close(&r->b);
}

Physical *node_of(Run *r, PhysicalKind kind, Physical *left, Physical *right, const ValueType *types,
                  const ColumnId *ids, uint32_t n)
{
    Arena *a = &r->plan.arena;
    Physical *p = ARENA_NEW(a, Physical);
    ColumnId *own_ids = ARENA_ARRAY(a, ColumnId, n);
    for (uint32_t i = 0; i < n; i++) {
        own_ids[i] = ids != NULL ? ids[i] : r->next_id++;
    }
    p->kind = kind;
    p->id = r->plan.n_nodes++;
    p->left = left;
    p->right = right;
    p->types = arena_copy(a, types, n * sizeof *types);
    p->ids = own_ids;
    p->n_columns = n;
    return p;
}

Physical *values_of(Run *r, const ValueType *types, uint32_t n_columns, uint32_t n_rows, const char *const *texts)
{
    Physical *p = node_of(r, PHYSICAL_RESULT, NULL, NULL, types, NULL, n_columns);
    const Expr **cells = ARENA_ARRAY(&r->plan.arena, const Expr *, n_rows *n_columns);
    for (uint32_t i = 0; i < n_rows * n_columns; i++) {
        cells[i] = lit_type(&r->b, &types[i % n_columns], texts[i]);
    }
    assert_int_equal(r->b.st, ST_OK);
    p->u.result.cells = cells;
    p->u.result.n_rows = n_rows;
    return p;
}

const char *random_text(Run *r, Rng *rng, Oid type, uint32_t variety)
{
    uint32_t v = (uint32_t)rng_below(rng, variety);
    if (rng_below(rng, 9) == 0) {
        return NULL;
    }
    switch (type) {
    case OID_BOOL: return v % 2 ? "t" : "f";
    case OID_TEXT:
        return v % 3 == 0   ? arena_printf(&r->b.arena, "%u", v)
               : v % 3 == 1 ? arena_printf(&r->b.arena, "a long common beginning %u", v)
                            : arena_printf(&r->b.arena, "%08u and then twenty-four more", v * 7919);
    case OID_FLOAT8: return v == 3 ? "NaN" : v == 5 ? "-Infinity" : arena_printf(&r->b.arena, "%de-1", 17 - (int)v);
    case OID_NUMERIC: return v == 3 ? "NaN" : arena_printf(&r->b.arena, "%d.%u", 5 - (int)v / 10, v % 10);
    case OID_INTERVAL: return arena_printf(&r->b.arena, v % 2 ? "%u days" : "%u months", v % 2 ? v * 15 : v / 2);
    case OID_DATE: return arena_printf(&r->b.arena, "2020-01-%02u", 1 + v % 28);
    default: return arena_printf(&r->b.arena, "%d", (int)v - (int)variety / 2);
    }
}

Physical *random_values(Run *r, Rng *rng, const ValueType *types, uint32_t n_columns, uint32_t n_rows, uint32_t variety)
{
    const char **texts = ARENA_ARRAY(&r->b.arena, const char *, n_rows *n_columns + 1);
    for (uint32_t i = 0; i < n_rows * n_columns; i++) {
        texts[i] = i % n_columns == n_columns - 1 ? arena_printf(&r->b.arena, "%u", i / n_columns)
                                                  : random_text(r, rng, types[i % n_columns].oid, variety);
    }
    return values_of(r, types, n_columns, n_rows, texts);
}

const Expr *column_of(Run *r, const Physical *p, uint32_t i)
{
    return col_type(&r->b, p->ids[i], &p->types[i]);
}

PhysicalExprs compile(Run *r, const Physical *left, const Physical *right, const Expr *const *exprs, uint32_t n)
{
    Arena *a = &r->plan.arena;
    uint32_t n_left = left != NULL ? left->n_columns : 0;
    uint32_t n_all = n_left + (right != NULL ? right->n_columns : 0);
    ColumnId *ids = ARENA_ARRAY(a, ColumnId, n_all);
    ValueType *types = ARENA_ARRAY(a, ValueType, n_all);
    for (uint32_t i = 0; i < n_all; i++) {
        ids[i] = i < n_left ? left->ids[i] : right->ids[i - n_left];
        types[i] = i < n_left ? left->types[i] : right->types[i - n_left];
    }
    PhysicalExprs x = {.exprs = arena_copy(a, exprs, n * sizeof *exprs), .n = n};
    ExprLayout layout = {.ids = ids, .types = types, .n = n_all};
    if (n > 0) {
        assert_int_equal(expr_compile(&r->b.cx, a, x.exprs, n, &layout, &x.program), ST_OK);
    }
    return x;
}

/* ---- results ---- */

void rows_push(Run *r, Rows *rows, const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (rows->n >= ROWS_FIRST && (rows->n & (rows->n - 1)) == 0) {
        char **more = arena_alloc(&r->b.arena, rows->n * 2 * sizeof *more);
        assert_non_null(more);
        memcpy(more, rows->v, rows->n * sizeof *more);
        rows->v = more;
    } else if (rows->n == 0) {
        rows->v = arena_alloc(&r->b.arena, ROWS_FIRST * sizeof *rows->v);
        assert_non_null(rows->v);
    }
    rows->v[rows->n] = arena_strdup(&r->b.arena, text);
    assert_non_null(rows->v[rows->n]);
    rows->n++;
}

static void push_chunk(Run *r, Rows *rows, const Physical *p, const Chunk *c)
{
    for (uint32_t i = 0; i < chunk_rows(c); i++) {
        char text[1000];
        size_t len = 0;
        uint32_t row = sel_row(c->sel, i);
        for (uint32_t k = 0; k < p->n_columns; k++) {
            const char *value = show(&r->b, &p->types[k], &c->columns[k], row);
            len += (size_t)snprintf(text + len, sizeof text - len, "%s%s", k > 0 ? "|" : "",
                                    value != NULL ? value : "NULL");
            assert_true(len < sizeof text);
        }
        text[len] = 0;
        rows_push(r, rows, "%s", text);
    }
}

Rows run(Run *r, Physical *root, Status *out_status)
{
    Rows rows = {0};
    Exec *e = NULL;
    int64_t countdown = r->b.fault.countdown;
    r->plan.root = root;
    err_clear(&r->b.err);
    Status st = exec_start(&r->env, &r->plan, &e);
    for (ExecAnswer answer = EXEC_OUTPUT; st == ST_OK;) {
        Chunk *c = NULL;
        st = exec_next(e, &c, &answer);
        if (st != ST_OK || answer == EXEC_DONE) {
            break;
        }
        assert_int_equal(answer, EXEC_OUTPUT);
        assert_true(chunk_rows(c) > 0 && chunk_rows(c) <= r->env.vector_size);
        for (uint32_t i = 0; i < c->ncolumns; i++) {
            vec_check(&c->columns[i], 0);
        }
        countdown = atomic_exchange(&r->b.fault.countdown, -1); /* what the test needs does not fail */
        push_chunk(r, &rows, root, c);
        atomic_store(&r->b.fault.countdown, countdown);
    }
    exec_free(e);
    if (out_status != NULL) {
        *out_status = st;
    } else if (st != ST_OK) {
        fail_msg("%s: %s", status_sqlstate(st), r->b.err.message);
    }
    return rows;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

void rows_sort(Rows *rows)
{
    if (rows->n > 0) {
        qsort(rows->v, rows->n, sizeof *rows->v, by_text);
    }
}

void rows_equal(const Rows *got, const Rows *expected)
{
    for (uint32_t i = 0; i < got->n && i < expected->n; i++) {
        if (strcmp(got->v[i], expected->v[i]) != 0) {
            fail_msg("row %u of %u (expected %u): %s, not %s", i, got->n, expected->n, got->v[i], expected->v[i]);
        }
    }
    assert_int_equal(got->n, expected->n);
}

static void check_fault(Run *r, Physical *root, const Rows *expected, bool io)
{
    Status st;
    ArenaMark mark = arena_mark(&r->b.arena);
    Rows got = run(r, root, &st);
    atomic_store(&r->b.fault.countdown, -1);
    if (st == ST_OK) {
        rows_sort(&got);
        rows_equal(&got, expected);
    } else {
        assert_int_equal(st, io ? ST_DISK_FULL : ST_OUT_OF_MEMORY);
        assert_int_equal(r->b.err.status, st);
    }
    arena_rewind(&r->b.arena, mark);
}

void run_with_faults(Run *r, Physical *root, const Rows *expected)
{
    for (int persistent = 0; persistent < 2; persistent++) {
        r->b.fault.persistent = persistent;
        for (int64_t n = 1;; n++) {
            uint64_t fired = r->b.fault.fired;
            atomic_store(&r->b.fault.countdown, n);
            check_fault(r, root, expected, false);
            if (r->b.fault.fired == fired) {
                break;
            }
        }
        for (uint64_t n = 1;; n++) {
            uint64_t fired = simdisk_faults_fired(r->disk);
            simdisk_fail_at(r->disk, SIM_ANY, n, persistent, ST_DISK_FULL);
            check_fault(r, root, expected, true);
            simdisk_heal(r->disk);
            if (simdisk_faults_fired(r->disk) == fired) {
                break;
            }
        }
    }
}
