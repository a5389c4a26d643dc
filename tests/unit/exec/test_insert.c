/*
 * Rows handed in go into a table with an index: what they say when they may not, and (with RDB_BENCH set) how fast they go.
 */
#include "unit/exec/write_fixture.h"

#include <time.h>

#include "expr/long_ref.h"

static Registry registry;

static const CatColumnNew columns[] = {
    {.name = {"id", 2}, .type = OID_INT4, .typmod = -1, .not_null = true},
    {.name = {"name", 4}, .type = OID_TEXT, .typmod = -1},
    {.name = {"n", 1}, .type = OID_INT8, .typmod = -1},
};

static Oid create(Fixture *f, CatView *v, bool unique)
{
    Oid table, index;
    CatKeyColumn key = {.attnum = 1};
    CatIndexNew x = {.name = STR_LIT("t_pkey"), .unique = unique, .columns = &key, .n_columns = 1, .n_keys = 1};
    begin(f, v);
    OK(f, catalog_create_table(&f->cx, v, OID_PUBLIC, STR_LIT("t"), columns, ARRAY_LEN(columns), &table));
    OK(f, catalog_create_index(&f->cx, v, table, &x, &index));
    commit(f, v);
    return table;
}

/* Rows from, from + 1, ...; a row with id `null_id` has none. */
static Chunk *rows_of(Fixture *f, const InsertPlan *p, int from, int n, int null_id)
{
    Chunk *c = ARENA_NEW(&f->arena, Chunk);
    assert_true(chunk_init(c, p->types, 3, VECTOR_SIZE, &f->arena));
    for (int i = 0; i < n; i++) {
        char text[32];
        int len = snprintf(text, sizeof text, "row number %d", from + i);
        ((int32_t *)c->columns[0].data)[i] = from + i;
        ((int64_t *)c->columns[2].data)[i] = i;
        assert_true(heap_str(&f->arena, text, (size_t)len, (StrView *)c->columns[1].data + i));
        if (from + i == null_id) {
            vec_set_null(&c->columns[0], (uint32_t)i);
        }
    }
    c->count = (uint32_t)n;
    return c;
}

static Status feed(Fixture *f, const ExecEnv *env, InsertPlan *p, Chunk *const *chunks, int n, uint64_t *out_changed)
{
    Exec *e;
    Chunk *out;
    ExecAnswer answer = EXEC_BLOCKED;
    OK(f, exec_start(env, &p->plan, &e));
    Status st = exec_next(e, &out, &answer);
    for (int i = 0; st == ST_OK && answer == EXEC_BLOCKED; i++) {
        exec_feed(e, i < n ? chunks[i] : NULL);
        st = exec_next(e, &out, &answer);
    }
    assert_true(st != ST_OK || answer == EXEC_DONE);
    *out_changed = exec_rows_changed(e);
    exec_free(e);
    return st;
}

static ExecEnv env_of(Fixture *f, CatView *v, SessionFacts *facts, const NameHooks *names)
{
    *facts = session_facts_default;
    facts->names = names;
    return (ExecEnv){.cx = &f->cx, .txn = v->txn, .registry = &registry, .facts = facts, .vector_size = VECTOR_SIZE};
}

/* The plan is not told of the reference, as if an operator had broken L1 of exec/long_values. */
static void a_reference_to_a_long_value_is_not_stored(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    SessionFacts facts;
    CatRelation *rel;
    uint64_t changed;
    const Oid table = create(f, &v, true);
    const NameHooks names = catalog_name_hooks(&v);
    begin(f, &v);
    OK(f, catalog_relation(&f->cx, &v, table, &rel));
    InsertPlan *p = insert_plan(f, &registry, rel);
    const ExecEnv env = env_of(f, &v, &facts, &names);
    Chunk *rows = rows_of(f, p, 0, 3, -1);
    HeapValue value = {.view.len = 5000, .state = HEAP_OVERFLOW};
    OK(f, long_ref_make(&f->cx, table, rel->table, &f->arena, &value));
    ((StrView *)rows->columns[1].data)[2] = strview_make(value.view.ptr, value.view.len);
    assert_int_equal(feed(f, &env, p, &rows, 1, &changed), ST_INTERNAL);
    assert_non_null(strstr(f->cx.err->message, "without being read"));
    assert_int_equal(changed, 0);
    err_clear(f->cx.err);
    catalog_release(rel);
    commit(f, &v);
    catalog_view_done(&v);
}

static void rows_go_in_with_their_entries_or_say_why_not(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    SessionFacts facts;
    uint64_t changed;
    Oid table = create(f, &v, true);
    NameHooks names = catalog_name_hooks(&v);
    begin(f, &v);
    CatRelation *rel;
    OK(f, catalog_relation(&f->cx, &v, table, &rel));
    InsertPlan *p = insert_plan(f, &registry, rel);
    ExecEnv env = env_of(f, &v, &facts, &names);
    Chunk *good[] = {rows_of(f, p, 0, 1000, -1), rows_of(f, p, 1000, 1000, -1)};
    OK(f, feed(f, &env, p, good, 2, &changed));
    assert_int_equal(changed, 2000);

    txn_statement(v.txn);
    TxnSavepoint sp;
    txn_savepoint(v.txn, &sp);
    Chunk *twice[] = {rows_of(f, p, 1990, 20, 2005)};
    assert_int_equal(feed(f, &env, p, twice, 1, &changed), ST_UNIQUE_VIOLATION);
    assert_string_equal(f->err.message, "duplicate key value violates unique constraint \"t_pkey\"");
    assert_string_equal(f->err.detail, "Key (id)=(1990) already exists.");
    assert_string_equal(f->err.schema_name, "public");
    assert_string_equal(f->err.table_name, "t");
    assert_string_equal(f->err.constraint_name, "t_pkey");
    err_clear(&f->err);
    OK(f, txn_rollback_to(&f->cx, v.txn, &sp));

    Chunk *mixed[] = {rows_of(f, p, 4000, 5, -1)};
    static const int32_t ids[] = {4003, 4001, 4002, 4003,
                                  4001}; /* the first row that repeats one is to blame, not the least key */
    memcpy(mixed[0]->columns[0].data, ids, sizeof ids);
    assert_int_equal(feed(f, &env, p, mixed, 1, &changed), ST_UNIQUE_VIOLATION);
    assert_int_equal(changed, 3);
    assert_string_equal(f->err.detail, "Key (id)=(4003) already exists.");
    err_clear(&f->err);
    OK(f, txn_rollback_to(&f->cx, v.txn, &sp));

    Chunk *null[] = {rows_of(f, p, 3000, 20, 3005)};
    assert_int_equal(feed(f, &env, p, null, 1, &changed), ST_NOT_NULL_VIOLATION);
    assert_string_equal(f->err.message, "null value in column \"id\" of relation \"t\" violates not-null constraint");
    assert_string_equal(f->err.detail, "Failing row contains (null, row number 3005, 5).");
    assert_string_equal(f->err.column_name, "id");
    err_clear(&f->err);
    OK(f, txn_rollback_to(&f->cx, v.txn, &sp));
    catalog_release(rel);
    commit(f, &v);
    catalog_view_done(&v);
    check_store(f);
}

static void bench(void **state)
{
    if (getenv("RDB_BENCH") == NULL) {
        return;
    }
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    SessionFacts facts;
    uint64_t changed;
    Oid table = create(f, &v, true);
    CatRelation *rel;
    begin(f, &v);
    OK(f, catalog_relation(&f->cx, &v, table, &rel));
    InsertPlan *p = insert_plan(f, &registry, rel);
    ExecEnv env = env_of(f, &v, &facts, NULL);
    enum { CHUNKS = 100 };
    Chunk *chunks[CHUNKS];
    for (int i = 0; i < CHUNKS; i++) {
        chunks[i] = rows_of(f, p, i * VECTOR_SIZE, VECTOR_SIZE, -1);
    }
    struct timespec a, b;
    clock_gettime(CLOCK_MONOTONIC, &a);
    OK(f, feed(f, &env, p, chunks, CHUNKS, &changed));
    clock_gettime(CLOCK_MONOTONIC, &b);
    double ns = (double)(b.tv_sec - a.tv_sec) * 1e9 + (double)(b.tv_nsec - a.tv_nsec);
    fprintf(stderr, "# %.0f ns a row\n", ns / (double)changed);
    catalog_release(rel);
    commit(f, &v);
    catalog_view_done(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rows_go_in_with_their_entries_or_say_why_not, setup, teardown),
        cmocka_unit_test_setup_teardown(a_reference_to_a_long_value_is_not_stored, setup, teardown),
        cmocka_unit_test_setup_teardown(bench, setup, teardown),
    };
    Budget budget;
    Error err;
    budget_init(&budget, "registry", NULL, 0, 0);
    if (registry_init(&registry, &budget, &err) != ST_OK) {
        return 1;
    }
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    registry_done(&registry);
    budget_done(&budget);
    return failed;
}
