/*
 * INSERT ... ON CONFLICT, alone and against others; new indexes on tables with rows; and changes when memory is short.
 */
#include "change_fixture.h"

#include "exec/write/write.h"

static void nothing_or_update(void **state)
{
    Sql *s = *state;
    table_t(s);
    run(s, "insert into t values (1, 'a', 10), (2, 'b', 20)");
    EXPECT(s,
           "insert into t values (1, 'x', 0), (3, 'c', 30), (3, 'd', 0), (4, 'e', 40) on conflict do nothing returning "
           "id, name",
           "3|c\n4|e\n");
    assert_int_equal(s->rows_changed, 2);
    EXPECT(s,
           "insert into t values (5, 'new', 5), (1, 'x', 1), (6, 'new', 6), (2, 'y', 2) on conflict (id) "
           "do update set n = t.n + excluded.n, name = excluded.name where t.id < 2 or excluded.n > 100 returning id, "
           "name, n",
           "5|new|5\n1|x|11\n6|new|6\n");
    assert_int_equal(s->rows_changed, 3);
    EXPECT(s, "insert into t values (1, 'x', 1) on conflict (id) do update set id = 100 returning *", "100|x|11\n");
    EXPECT_ERROR(s, "insert into t values (7, 'x', 1), (7, 'y', 1) on conflict (id) do update set n = 0", "21000");
    EXPECT_ERROR(s, "insert into t values (2, 'x', 1), (2, 'y', 1) on conflict (id) do update set n = 0", "21000");
    EXPECT_ERROR(s, "insert into t values (2, 'x', 1) on conflict (id) do update set id = 3", "23505");
    EXPECT_ERROR(s, "insert into t values (2, 'x', 1) on conflict (id) do update set id = null", "23502");
    EXPECT(s, "insert into t (id) values (2) on conflict (id) do update set n = null where false returning 1", "");
    EXPECT(s, "select * from t order by id", "2|b|20\n3|c|30\n4|e|40\n5|new|5\n6|new|6\n100|x|11\n");
    check_tables(s);
}

static void newer_than_the_snapshot(void **state)
{
    Sql *s = *state, b;
    Job j;
    table_t(s);
    second_open(s, &b);
    sql_begin(s, TXN_READ_COMMITTED);
    run(s, "insert into t values (1, 'a', 1)");
    start_waiting(&j, &b,
                  "insert into t values (1, 'b', 10) on conflict (id) do update set n = t.n + excluded.n returning *");
    sql_end(s, true);
    finish(&j, ST_OK, "1|a|11\n");
    sql_begin(s, TXN_READ_COMMITTED);
    run(s, "insert into t values (2, 'a', 1)");
    start_waiting(&j, &b, "insert into t values (2, 'b', 10) on conflict do nothing returning *");
    sql_end(s, false);
    finish(&j, ST_OK, "2|b|10\n");
    sql_begin(&b, TXN_REPEATABLE_READ);
    EXPECT(&b, "select count(*) from t", "2\n");
    run(s, "insert into t values (3, 'a', 1)");
    EXPECT_ERROR(&b, "insert into t values (3, 'b', 1) on conflict do nothing", "40001");
    sql_end(&b, false);
    second_close(&b);
    check_tables(s);
}

enum { KEYS = 5 };

static void upsert(void *arg)
{
    Worker *w = arg;
    for (int i = 0; i < ROUNDS;) {
        char sql[160];
        snprintf(sql, sizeof sql, "insert into t values (%d, 'by %d', 1) on conflict (id) do update set n = t.n + 1",
                 (i + w->number) % KEYS, w->number);
        Status st = sql_run(&w->s, sql, NULL, NULL);
        if (st != ST_OK && st != ST_DEADLOCK_DETECTED) {
            fprintf(stderr, "%s %s\n", status_name(st), w->s.f.err.message);
            abort();
        }
        i += st == ST_OK;
    }
}

static void every_upsert_counts(void **state)
{
    Sql *s = *state;
    Worker *w = calloc(THREADS, sizeof *w);
    table_t(s);
    in_threads(s, w, upsert);
    EXPECT(s, "select count(*), sum(n) from t", "5|600\n");
    check_tables(s);
    free(w);
}

/* ---- new indexes ---- */

static Status build(Sql *s, const char *name, int16_t attnum, bool unique)
{
    CatKeyColumn key = {.attnum = attnum};
    CatIndexNew x = {.name = str_from(name), .unique = unique, .columns = &key, .n_columns = 1, .n_keys = 1};
    Oid oid;
    err_clear(&s->f.err);
    sql_begin(s, TXN_READ_COMMITTED);
    txn_statement(s->view.txn);
    CatRelation *r = sql_relation(s, "t");
    OK(&s->f, catalog_create_index(&s->f.cx, &s->view, r->oid, &x, &oid));
    catalog_release(r);
    r = sql_relation(s, "t");
    ExecEnv env = {
        .cx = &s->f.cx,
        .txn = s->view.txn,
        .registry = &s->registry,
        .facts = &session_facts_default,
        .work_mem_bytes = s->work_mem_bytes,
        .vector_size = s->vector_size,
        .spill_always = s->spill_always,
        .vfs = s->f.vfs,
    };
    Status st = ST_NOT_FOUND;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        st = r->indexes[i].oid == oid ? exec_build_index(&env, r, i, NULL) : st;
    }
    catalog_release(r);
    sql_end(s, st == ST_OK);
    arena_reset(&s->f.arena);
    return st;
}

static void indexes_on_rows(void **state)
{
    Sql *s = *state;
    table_t(s);
    run(s,
        "insert into t values (1, 'a', 1), (2, 'a', null), (3, 'b', null), (4, 'c', 4), (5, repeat('long', 800), 5)");
    for (int n = 5; n < 2500; n *= 2) {
        char sql[100];
        snprintf(sql, sizeof sql, "insert into t select id + %d, name, n + %d from t", n, n);
        run(s, sql);
    }
    run(s, "delete from t where id % 7 = 0");
    run(s, "update t set name = name || id where id % 5 = 0");
    OK(&s->f, build(s, "by_n", 3, true)); /* NULLs are no duplicates */
    s->spill_always = true;
    s->work_mem_bytes = 65536;
    OK(&s->f, build(s, "by_name", 2, false));
    check_tables(s);
    run(s, "update t set n = -1 where id = 1");
    EXPECT_ERROR(s, "update t set n = -1 where id = 2", "23505");
    assert_int_equal(build(s, "names", 2, true), ST_UNIQUE_VIOLATION);
    assert_string_equal(s->f.err.message, "could not create unique index \"names\"");
    assert_string_equal(s->f.err.detail, "Key (name)=(a) is duplicated.");
    err_clear(&s->f.err);
    check_tables(s);
}

/* ---- faults ---- */

/* Whatever allocation fails: the statement has happened or not. */
static void statement_with_faults(Sql *s, const char *sql, const char *undo, const char *before, const char *after)
{
    MemFault fault = {.countdown = -1};
    s->f.root.fault = &fault;
    for (int64_t n = 1;; n++) {
        uint64_t fired = atomic_load(&fault.fired);
        sql_begin(s, TXN_READ_COMMITTED);
        atomic_store(&fault.countdown, n);
        Status st = sql_run(s, sql, NULL, NULL);
        atomic_store(&fault.countdown, -1);
        bool done = atomic_load(&fault.fired) == fired;
        if (st != ST_OK && st != ST_OUT_OF_MEMORY) {
            fprintf(stderr, "allocation %d: %s %s\n", (int)n, status_name(st), s->f.err.message);
            fail();
        }
        sql_end(s, st == ST_OK);
        arena_reset(&s->f.arena);
        EXPECT(s, "select count(*), sum(id), sum(n) from t", st == ST_OK ? after : before);
        if (st == ST_OK) {
            run(s, undo);
        }
        if (done) {
            break;
        }
    }
    s->f.root.fault = NULL;
    check_tables(s);
}

static void short_of_memory(void **state)
{
    Sql *s = *state;
    table_t(s);
    s->vector_size = 4;
    run(s, "insert into t values (1, 'a', 1), (2, 'b', 2), (3, 'c', 3)");
    statement_with_faults(s, "insert into t values (4, 'd', 4), (5, repeat('e', 3000), 5) returning id, name",
                          "delete from t where id > 3", "3|6|6\n", "5|15|15\n");
    statement_with_faults(s, "update t set id = id + 10, n = 0 returning id, name",
                          "update t set id = id - 10, n = id - 10", "3|6|6\n", "3|36|0\n");
    statement_with_faults(s, "update t set n = n + 1", "update t set n = n - 1", "3|6|6\n", "3|6|9\n");
    statement_with_faults(s, "delete from t where id = 3", "insert into t values (3, 'c', 3)", "3|6|6\n", "2|3|3\n");
    statement_with_faults(
        s, "insert into t values (3, 'x', 3), (4, 'd', 0) on conflict (id) do update set n = t.n + excluded.n",
        "with gone as (delete from t where id = 4) update t set n = 3 where id = 3", "3|6|6\n", "4|10|9\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nothing_or_update, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(newer_than_the_snapshot, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(every_upsert_counts, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(indexes_on_rows, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(short_of_memory, sql_setup, sql_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
