/*
 * Changing rows by SQL: what INSERT, UPDATE and DELETE do to tables and indexes, alone and against each other.
 */
#include "change_fixture.h"

#include "exec/shard/copies.h"
#include "exec/shard/placed_rows.h"

/* ---- alone ---- */

static void insert_many(Sql *s, int from, int to)
{
    StrBuf sql;
    strbuf_init(&sql, &s->f.root);
    strbuf_puts(&sql, "insert into t (name, id) values ");
    for (int i = from; i <= to; i++) {
        strbuf_printf(&sql, "%s('row %d', %d)", i > from ? ", " : "", i, i);
    }
    run(s, sql.p);
    strbuf_done(&sql);
}

static void changes(void **state)
{
    Sql *s = *state;
    table_t(s);
    for (uint32_t vector = VECTOR_SIZE; vector > 0; vector = vector == VECTOR_SIZE ? 2 : 0) {
        s->vector_size = vector;
        EXPECT(s, "insert into t values (1, 'one', 10), (2, 'two', 20) returning id + 1, name, n",
               "2|one|10\n3|two|20\n");
        assert_int_equal(s->rows_changed, 2);
        insert_many(s, 3, 2100);
        assert_int_equal(s->rows_changed, 2098);
        /* It does not see its own rows. */
        EXPECT(s, "insert into t select id + 10000, name, n from t", "");
        EXPECT(s, "select count(*) from t", "4200\n");
        EXPECT(s, "update t set n = 5 where id < 4", "");
        EXPECT(s, "select * from t where id < 5 order by id", "1|one|5\n2|two|5\n3|row 3|5\n4|row 4|NULL\n");
        run(s, "update t set id = id + 100000, n = id where id > 10000 returning 1");
        EXPECT(s, "select min(id), max(id), count(*), sum(n) from t where id > 5000", "110001|112100|2100|23206050\n");
        EXPECT(s, "update t set name = repeat('x', 3000) where id between 100 and 110", "");
        run(s, "update t set id = -id where id between 100 and 110 returning id, length(name)");
        EXPECT(s, "select count(*), sum(length(name)) from t where id < 0", "11|33000\n");
        run(s, "delete from t where id < 0 or id > 3 returning name");
        check_tables(s);
        EXPECT(s, "delete from t returning id, n", "1|5\n2|5\n3|5\n");
        check_tables(s);
    }
}

static void rows_matched_twice_change_once(void **state)
{
    Sql *s = *state;
    s->plan.enable_nestloop = false;
    table_t(s);
    EXPECT(s, "insert into t values (1, 'a', 0), (2, 'b', 0)", "");
    EXPECT(s, "update t set n = t.n + 1 from (values (1), (1), (2)) v (i) where t.id = i returning t.id", "1\n2\n");
    assert_int_equal(s->rows_changed, 2);
    EXPECT(s, "update t set id = t.id + 10 from (values (1), (2), (1), (2)) v (i) where t.id = i returning t.id",
           "11\n12\n");
    EXPECT(s, "select id, n from t", "11|1\n12|1\n");
    EXPECT(s, "delete from t using (values (11), (12), (11), (12)) v (i) where id = i", "");
    assert_int_equal(s->rows_changed, 2);
    check_tables(s);
}

static void violations(void **state)
{
    Sql *s = *state;
    table_t(s);
    EXPECT(s, "insert into t values (1, 'a', 0), (2, 'b', 0), (3, null, null)", "");
    EXPECT_ERROR(s, "insert into t values (7, 'x', 1), (2, 'again', 0), (null, 'x', 1)", "23505");
    assert_string_equal(s->f.err.detail, "Key (id)=(2) already exists.");
    EXPECT_ERROR(s, "insert into t values (7, 'x', 1), (null, 'x', 1), (2, 'again', 0)", "23502");
    assert_string_equal(s->f.err.detail, "Failing row contains (null, x, 1).");
    EXPECT_ERROR(s, "update t set id = id + 1", "23505");
    EXPECT_ERROR(s, "update t set id = null where id = 3", "23502");
    assert_string_equal(s->f.err.detail, "Failing row contains (null, null, null).");
    EXPECT(s, "update t set id = id - 1", "");
    EXPECT(s, "select id, name from t order by id", "0|a\n1|b\n2|NULL\n");
    EXPECT(s, "delete from t where id = 1", "");
    EXPECT(s, "insert into t values (1, 'new', 1)", "");
    check_tables(s);
}

/* ---- against others ---- */

static void changed_rows_are_looked_at_again(void **state)
{
    Sql *s = *state, b;
    Job j;
    table_t(s);
    EXPECT(s, "insert into t values (1, 'a', 0), (2, 'b', 0), (3, 'c', 0)", "");
    second_open(s, &b);
    /* The new value counts, for the condition as for the expression. */
    sql_begin(s, TXN_READ_COMMITTED);
    EXPECT(s, "update t set n = n + 1 where id < 3", "");
    start_waiting(&j, &b, "update t set n = n + 10 where n = 0 returning id, n");
    EXPECT(s, "update t set n = 0 where id = 2", "");
    sql_end(s, true);
    finish(&j, ST_OK, "2|10\n3|10\n");
    /* A row that moved is followed. */
    sql_begin(s, TXN_READ_COMMITTED);
    EXPECT(s, "update t set id = 100 where id = 1", "");
    start_waiting(&j, &b, "update t set n = n + 1, name = 'moved' where name = 'a' returning id, n");
    sql_end(s, true);
    finish(&j, ST_OK, "100|2\n");
    /* A deleted one is not there; a rolled back change never was. */
    sql_begin(s, TXN_READ_COMMITTED);
    EXPECT(s, "delete from t where id = 100", "");
    start_waiting(&j, &b, "delete from t where id > 2 returning id");
    sql_end(s, true);
    finish(&j, ST_OK, "3\n");
    sql_begin(s, TXN_READ_COMMITTED);
    EXPECT(s, "update t set n = 1000", "");
    start_waiting(&j, &b, "update t set n = n + 1 returning id, n");
    sql_end(s, false);
    finish(&j, ST_OK, "2|11\n");
    /* REPEATABLE READ gives up. */
    sql_begin(&b, TXN_REPEATABLE_READ);
    EXPECT(&b, "select n from t", "11\n");
    EXPECT(s, "update t set n = 12", "");
    EXPECT_ERROR(&b, "update t set n = n + 1", "40001");
    sql_end(&b, false);
    second_close(&b);
    check_tables(s);
}

static void given_back_by_a_savepoint(void **state)
{
    Sql *s = *state, b;
    Job j;
    TxnSavepoint sp;
    table_t(s);
    run(s, "insert into t values (1, 'a', 0)");
    second_open(s, &b);
    sql_begin(s, TXN_READ_COMMITTED);
    run(s, "insert into t values (3, 'kept', 0)");
    txn_savepoint(s->view.txn, &sp);
    run(s, "insert into t values (2, 'a', 0)");
    start_waiting(&j, &b, "insert into t values (2, 'b', 0) returning name");
    OK(&s->f, txn_rollback_to(&s->f.cx, s->view.txn, &sp));
    finish(&j, ST_OK, "b\n"); /* and the first transaction still runs */
    run(s, "update t set n = 7 where id = 1");
    start_waiting(&j, &b, "update t set n = n + 1 where id = 1 returning n");
    OK(&s->f, txn_rollback_to(&s->f.cx, s->view.txn, &sp));
    finish(&j, ST_OK, "1\n");
    sql_end(s, true);
    second_close(&b);
    check_tables(s);
}

static void locked_rows(void **state)
{
    Sql *s = *state, b;
    Job j;
    table_t(s);
    EXPECT(s, "insert into t values (1, 'a', 0), (2, 'b', 0), (3, 'c', 0)", "");
    second_open(s, &b);
    sql_begin(s, TXN_READ_COMMITTED);
    EXPECT(s, "select id from t where id = 2 for update", "2\n");
    EXPECT(&b, "select id from t for update skip locked", "1\n3\n");
    EXPECT_ERROR(&b, "select id from t for update nowait", "55P03");
    assert_string_equal(b.f.err.message, "could not obtain lock on row in relation \"t\"");
    start_waiting(&j, &b, "select id, n from t where n = 0 for share");
    EXPECT(s, "update t set n = 1 where id = 2", "");
    sql_end(s, true);
    finish(&j, ST_OK, "1|0\n3|0\n");
    sql_begin(s, TXN_READ_COMMITTED);
    EXPECT(s, "update t set n = 5 where id = 2", "");
    start_waiting(&j, &b, "select id, n from t for no key update");
    sql_end(s, true);
    finish(&j, ST_OK, "1|0\n2|5\n3|0\n");
    second_close(&b);
}

/* Every one of them counts, or no one does: 40P01 is tried again. */
static void work(void *arg)
{
    Worker *w = arg;
    static const char *const statements[] = {
        "update t set n = n + 1 where id = 1",
        "update t set n = n + 1, id = id where id = 1",
        "update t set n = n + 1, name = name || 'x' where id = 1",
    };
    for (int i = 0; i < ROUNDS;) {
        Status st = sql_run(&w->s, statements[(i + w->number) % 3], NULL, NULL);
        if (st != ST_OK && st != ST_DEADLOCK_DETECTED) {
            fprintf(stderr, "%s %s\n", status_name(st), w->s.f.err.message);
            abort();
        }
        if (st == ST_OK && w->s.rows_changed != 1) {
            fprintf(stderr, "round %d: %d rows\n", i, (int)w->s.rows_changed);
            abort();
        }
        i += st == ST_OK;
        w->retries += st != ST_OK;
    }
}

static void no_update_is_lost(void **state)
{
    Sql *s = *state;
    Worker *w = calloc(THREADS, sizeof *w);
    table_t(s);
    EXPECT(s, "insert into t values (1, 'a', 0), (2, 'b', 0)", "");
    in_threads(s, w, work);
    EXPECT(s, "select n from t where id = 1", "600\n");
    check_tables(s);
    free(w);
}

/* Each key is inserted by exactly one. */
static void race(void *arg)
{
    Worker *w = arg;
    for (int i = 0; i < ROUNDS; i++) {
        char sql[100];
        snprintf(sql, sizeof sql, "insert into t values (%d, 'by %d', 1)", i, w->number);
        Status st = sql_run(&w->s, sql, NULL, NULL);
        if (st != ST_OK && st != ST_UNIQUE_VIOLATION) {
            abort();
        }
        w->retries += st == ST_OK;
    }
}

static void keys_are_unique(void **state)
{
    Sql *s = *state;
    Worker *w = calloc(THREADS, sizeof *w);
    int inserted = 0;
    table_t(s);
    in_threads(s, w, race);
    for (int i = 0; i < THREADS; i++) {
        inserted += w[i].retries;
    }
    assert_int_equal(inserted, ROUNDS);
    EXPECT(s, "select count(*), count(distinct id) from t", "150|150\n");
    check_tables(s);
    free(w);
}

/* Another group may change only reference tables that way, and only by whole messages. */
static void a_malformed_change_of_a_copy_is_refused(void **state)
{
    Sql *s = *state;
    char change[CHANGE_HEAD_BYTES + 1] = {0};
    sql_table(s, "t", "a int", NULL);
    sql_begin(s, TXN_READ_COMMITTED);
    const ExecEnv env = {.cx = &s->f.cx, .txn = s->view.txn, .view = &s->view};
    CatRelation *plain = sql_relation(s, "t");
    store_u32(change, plain->oid);
    store_u32(change + CHANGE_HEAD_BYTES - sizeof(uint32_t), 1); /* the length of the new row */
    catalog_release(plain);
    for (size_t len = 1; len <= sizeof change; len++) {
        assert_int_equal(copies_apply(&env, (Str){change, len}), ST_PROTOCOL_VIOLATION);
        err_clear(&s->f.err);
    }
    sql_end(s, false);
}

/* Home deletes the row (NULL), which only the first time is there to be deleted. */
static void a_copy_that_lacks_a_row_is_reported(void **state)
{
    Sql *s = *state;
    CatPlacement reference = {.is_reference = true};
    char change[CHANGE_HEAD_BYTES + 2] = {[CHANGE_HEAD_BYTES] = TAG_NULL};
    sql_table(s, "t", "a int", NULL);
    run(s, "insert into t values (1), (null)");
    for (int round = 0; round < 2; round++) {
        sql_begin(s, TXN_READ_COMMITTED);
        run(s, "insert into t values (2)"); /* A change belongs to an earlier command. */
        const ExecEnv env = {.cx = &s->f.cx, .txn = s->view.txn, .view = &s->view, .vector_size = VECTOR_SIZE};
        CatRelation *rel = sql_relation(s, "t");
        rel->placement = &reference;
        store_u32(change, rel->oid);
        store_u32(change + CHANGE_HEAD_BYTES - 2 * sizeof(uint32_t), 2); /* the length of the old row */
        assert_int_equal(copies_apply(&env, (Str){change, sizeof change}), round == 0 ? ST_OK : ST_CORRUPTED);
        err_clear(&s->f.err);
        rel->placement = NULL;
        catalog_release(rel);
        sql_end(s, round == 0);
    }
    EXPECT(s, "select a from t order by a", "1\n2\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(changes, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(rows_matched_twice_change_once, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(violations, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(changed_rows_are_looked_at_again, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(given_back_by_a_savepoint, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(locked_rows, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(no_update_is_lost, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(keys_are_unique, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(a_malformed_change_of_a_copy_is_refused, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(a_copy_that_lacks_a_row_is_reported, sql_setup, sql_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
