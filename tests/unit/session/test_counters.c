/*
 * The counters that can reach their end in a server's life (docs/reference/LIMITS.md), each put shortly before it.
 */
#include "access/long/piece.h"
#include "catalog/catalog_int.h"
#include "session/core.h"
#include "session/engine/engine_int.h"
#include "sql_fixture.h"
#include "txn/distributed.h"
#include "txn/txn_int.h"
#include "types/extensions/extension.h"

static void run_as(Sql *q, Session *s, const char *text)
{
    Session *own = q->session;
    q->session = s;
    const char *answer = sql_answer(q, text);
    q->session = own;
    if (strstr(answer, "ERROR") != NULL) {
        fail_msg("%s: %s", text, answer);
    }
}

static void run(Sql *q, const char *text)
{
    run_as(q, q->session, text);
}

static Oid number_of(Sql *q, const char *query)
{
    const Oid number = (Oid)strtoul(sql_answer(q, query), NULL, 10);
    assert_int_not_equal(number, 0);
    return number;
}

/* ---- OIDs ---- */

static void leave_oids(Sql *q, unsigned round, uint32_t left)
{
    Catalog *c = q->engine->catalog;
    const Oid end = OID_FIRST_NORMAL + round * (Oid)(OID_EXTENSION_FIRST - OID_FIRST_NORMAL);
    CatView v;
    assert_int_equal(internal_begin(&q->cx, c, 0, &v), ST_OK);
    assert_int_equal(internal_end(&q->cx, &v, catalog_skip_oids(&q->cx, &v, end - left - 1)), ST_OK);
    c->next_oid = c->oid_end;
}

static void purge(Sql *q)
{
    Status st;
    while ((st = catalog_purge_everything(&q->cx, q->engine->txns)) == ST_OBJECT_IN_USE) { /* by a background thread */
        err_clear(&q->err);
    }
    assert_int_equal(st, ST_OK);
}

static void oids_in_use_are_skipped_and_others_given_again(void **state)
{
    /* Statements, the query for an OID that they have taken, and what follows without freeing it. */
    static const char *const uses[][3] = {
        {"create table t (a int primary key)", "select 't_pkey'::regclass::oid", ""},
        {"truncate t", "select pg_relation_filenode('t')", ""},
        {"create type e as enum ('a')", "select ('e'::regtype::int8 - (1 << 30)) / 2", ""},
        {"create role r", "select 'r'::regrole::oid", ""},
        {"", "select lo_create(0)", ""},
        {"create function f() returns int return 1", "select 'f'::regproc::oid", ""},
        {"create view v as select 1", "select 'v'::regclass::oid", "create database copy template postgres"},
        {"drop view v; create temp table mine ()", "select 'mine'::regclass::oid", ""},
        {"create database gone", "select oid from pg_database where datname = 'gone'", "drop database gone"},
        {"create collation c from \"C\"", "select 'c'::regcollation::oid", "drop collation c"},
        {"create table fed as select 1 a", "select 'fed'::regclass::oid", "drop table fed"},
        {"begin; create schema prepared", "select 'prepared'::regnamespace::oid", "prepare transaction 'p'"},
        {"begin; create table uncommitted ()", "select 'uncommitted'::regclass::oid", ""},
    };
    Oid used[ARRAY_LEN(uses)], oid = 0;
    Sql q = {0};
    (void)state;
    sql_open(&q);
    run(&q, "create table dropped ()");
    const Oid unused = number_of(&q, "select 'dropped'::regclass::oid");
    run(&q, "drop table dropped");
    run(&q, "select pg_create_logical_replication_slot('s', 'test_decoding')");
    for (size_t i = 0; i < ARRAY_LEN(uses); i++) {
        purge(&q);
        run(&q, uses[i][0]);
        used[i] = number_of(&q, uses[i][1]);
        run(&q, uses[i][2]);
    }
    for (unsigned round = 1; round <= 2; round++) {
        bool is_given_again = false;
        leave_oids(&q, round, 3);
        for (int n = 0; n < 600; n++) {
            assert_int_equal(catalog_new_oid(&q.cx, q.engine->catalog, &oid), ST_OK);
            assert_in_range(oid, OID_FIRST_NORMAL, OID_EXTENSION_FIRST - 1);
            is_given_again |= oid == unused;
            for (size_t i = 0; i < ARRAY_LEN(uses); i++) {
                assert_string_equal(oid == used[i] ? uses[i][1] : "", "");
            }
        }
        assert_true(is_given_again);
    }
    sql_close(&q);
}

static void an_oid_that_is_given_again_brings_nothing_along(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    run(&q, "create table old (a serial primary key); insert into old values (default); comment on table old is 'x'");
    const Oid oid = number_of(&q, "select 'old'::regclass::oid");
    run(&q, "grant all on old to public; analyze old; table old");
    run(&q, "drop table old");
    purge(&q);
    leave_oids(&q, 1, 1);
    run(&q, "create schema s");
    run(&q, "create table s.new (b bigserial primary key, c text); create view s.v as table s.new");
    assert_int_equal(number_of(&q, "select 's.new'::regclass::oid"), oid);
    SQL(&q, "insert into s.v (c) values ('c') returning *", "1|c\nINSERT 0 1\n");
    SQL(&q,
        "select relacl, obj_description(oid), (select count(*) from pg_stats where schemaname = 's') "
        "from pg_class where relname = 'new'",
        "~|~|0\nSELECT 1\n");
    run(&q, "drop schema s cascade");
    SQL(&q, "select from pg_class where oid >= 16384", "SELECT 0\n");
    sql_close(&q);
}

/* ---- others ---- */

static void transaction_ids_pass_32_bits_and_no_table_ages(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    run(&q, "create table t (a int); create materialized view m as table t");
    for (unsigned bits = 31; bits <= 32; bits++) {
        atomic_store(&q.engine->txns->next_txn, (UINT64_C(1) << bits) - 3);
        for (int i = 0; i < 6; i++) {
            run(&q, "insert into t values (0); update t set a = a + 1");
        }
        SQL(&q,
            "select age(relfrozenxid), mxid_age(relminmxid) from pg_class where relkind in ('r', 'm') "
            "union select age(datfrozenxid), mxid_age(datminmxid) from pg_database",
            "0|0\nSELECT 1\n");
    }
    SQL(&q, "select count(*), sum(a), txid_current() >> 32 from t", "12|78|1\nSELECT 1\n");
    sql_close(&q);
}

static void timestamps_pass_63_bits(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    Session *reader = sql_session(&q);
    run(&q, "create table t (a int) with (history = '1 day'); insert into t values (1)");
    run_as(&q, reader, "begin isolation level repeatable read; table t");
    atomic_store(&q.engine->txns->published, (uint64_t)INT64_MAX - 1);
    for (int i = 0; i < 4; i++) {
        run(&q, "update t set a = a + 1");
    }
    SQL_AS(&q, reader, "table t; commit", "1\nSELECT 1\nCOMMIT\n");
    run(&q, "create index on t (a); set enable_seqscan = off");
    SQL(&q, "select a from t where a > 0", "5\nSELECT 1\n");
    SQL(&q, "select count(*) from rustdb_changes('{t}') where op = 'update'", "4\nSELECT 1\n");
    session_close(reader);
    purge(&q);
    sql_close(&q);
}

static void the_last_command_ends_only_its_transaction(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    run(&q, "create table t (a int)");
    run(&q, "begin; insert into t values (0)");
    txn_raise_command(q.session->txn, UINT32_MAX - (1 << 28) - 20);
    const char *answer = sql_answer(&q, "do 'begin for i in 1..100 loop insert into t values (i); end loop; end'");
    assert_non_null(strstr(answer, "ERROR 54000"));
    SQL(&q, "rollback; insert into t values (7); table t", "ROLLBACK\nINSERT 0 1\n7\nSELECT 1\n");
    sql_close(&q);
}

static void process_ids_wrap_round_those_in_use(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    const int32_t own = (int32_t)number_of(&q, "select pg_backend_pid()");
    q.engine->last_pid = INT32_MAX - 1;
    assert_int_equal(engine_new_pid(q.engine), INT32_MAX);
    assert_in_range(engine_new_pid(q.engine), 1, 100);
    q.engine->last_pid = own - 1;
    assert_true(engine_new_pid(q.engine) > own);
    sql_close(&q);
}

static void exported_snapshots_wrap_round(void **state)
{
    Sql q = {0};
    char text[200];
    (void)state;
    sql_open(&q);
    Session *other = sql_session(&q);
    q.engine->txns->n_exported = UINT32_MAX - 1;
    run(&q, "begin");
    for (int i = 0; i < 3; i++) {
        const char *name = sql_answer(&q, "select pg_export_snapshot()");
        (void)snprintf(text, sizeof text, "begin isolation level repeatable read; set transaction snapshot '%.*s'; end",
                       (int)strcspn(name, "\n"), name);
        run_as(&q, other, text);
    }
    session_close(other);
    sql_close(&q);
}

static void a_shared_page_takes_no_value_after_its_last_number(void **state)
{
    alignas(64) uint8_t page[PAGE_BYTES] = {0};
    uint8_t first[PIECE_INIT_BYTES + 1] = {1}, last[PIECE_ADD_BYTES + 1] = {0};
    Str found;
    (void)state;
    store_u32(first + PIECE_INIT_BYTES - sizeof(uint32_t), PIECE_NUMBER_MAX - 1);
    assert_int_equal(piece_redo_init(&(WalPage){.data = first, .len = sizeof first}, page, NULL), ST_OK);
    store_u32(last, piece_next_number(page, 1));
    assert_int_equal(piece_redo_add(&(WalPage){.data = last, .len = sizeof last}, page, NULL), ST_OK);
    assert_true(piece_find(page, PIECE_NUMBER_MAX, &found));
    assert_int_equal(piece_next_number(page, 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(oids_in_use_are_skipped_and_others_given_again),
        cmocka_unit_test(an_oid_that_is_given_again_brings_nothing_along),
        cmocka_unit_test(transaction_ids_pass_32_bits_and_no_table_ages),
        cmocka_unit_test(timestamps_pass_63_bits),
        cmocka_unit_test(the_last_command_ends_only_its_transaction),
        cmocka_unit_test(process_ids_wrap_round_those_in_use),
        cmocka_unit_test(exported_snapshots_wrap_round),
        cmocka_unit_test(a_shared_page_takes_no_value_after_its_last_number),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
