/*
 * Temporary tables are of one session: others see that they are there and cannot read them; they go with it, however it ends.
 */
#include "session/engine/engine_int.h"
#include "sql_fixture.h"

static const char schemas[] = "select count(*) from pg_namespace where nspname like 'pg_temp%'";

/* "select ... pg_temp_7.t ..." for the schema that there is. */
static void in_schema(Sql *q, const char *format, char out[200])
{
    char name[64];
    snprintf(name, sizeof name, "%s", sql_answer(q, "select nspname from pg_namespace where nspname like 'pg_temp%'"));
    name[strcspn(name, "\n")] = '\0';
    snprintf(out, 200, format, name);
}

static void others_cannot_read_them(void **state)
{
    Sql q = {0};
    char text[200];
    (void)state;
    sql_open(&q);
    Session *other = sql_session(&q);
    SQL(&q, "create table t (a int); create temp table t (a text); insert into t values ('mine')",
        "CREATE TABLE\nCREATE TABLE\nINSERT 0 1\n");
    SQL_AS(&q, other, "select * from t", "SELECT 0\n");
    in_schema(&q, "select * from %s.t", text);
    SQL(&q, text, "mine\nSELECT 1\n");
    SQL_AS(&q, other, text, "ERROR 0A000: cannot access temporary tables of other sessions at 15\n");
    in_schema(&q, "create table %s.u (a int)", text);
    SQL_AS(&q, other, text, "ERROR 42P16: cannot create relations in temporary schemas of other sessions at 14\n");
    SQL_AS(&q, other, "analyze; create temp table t (a int); select * from t", "ANALYZE\nCREATE TABLE\nSELECT 0\n");
    SQL_AS(&q, other, schemas, "2\nSELECT 1\n");
    session_close(other);
    SQL(&q, schemas, "1\nSELECT 1\n");
    sql_close(&q);
}

/* In the middle of a transaction, after an error, when it was told to stop. */
static void they_go_with_the_session(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    for (int way = 0; way < 4; way++) {
        Session *s = sql_session(&q);
        SQL_AS(&q, s, "create temp table t (a serial primary key); insert into t default values",
               "CREATE TABLE\nINSERT 0 1\n");
        SQL(&q, schemas, "1\nSELECT 1\n");
        if (way == 1) {
            SQL_AS(&q, s, "begin; drop table t", "BEGIN\nDROP TABLE\n");
        } else if (way == 2) {
            SQL_AS(&q, s, "begin; select 1 / 0", "BEGIN\nERROR 22012: division by zero\n");
        } else if (way == 3) {
            session_interrupt(s, INTR_TERMINATE);
        }
        session_close(s);
        SQL(&q, schemas, "0\nSELECT 1\n");
        SQL(&q, "select relname from pg_class where relname like 't%' and oid > 16384", "SELECT 0\n");
    }
    sql_close(&q);
}

/* Which would fill the memory of a server that lives long. */
static void dropped_tables_are_counted_no_more(void **state)
{
    Sql q = {0};
    (void)state;
    sql_open(&q);
    Session *s = sql_session(&q);
    SQL_AS(&q, s,
           "create table stays (a int); insert into stays values (1); begin; savepoint a; drop table stays; rollback "
           "to a; commit",
           "CREATE TABLE\nINSERT 0 1\nBEGIN\nSAVEPOINT\nDROP TABLE\nROLLBACK\nCOMMIT\n");
    SQL_AS(&q, s,
           "create table t (a int); insert into t values (1); drop table t; create temp table t (a int); insert into t "
           "values (1)",
           "CREATE TABLE\nINSERT 0 1\nDROP TABLE\nCREATE TABLE\nINSERT 0 1\n");
    session_close(s);
    assert_int_equal(q.engine->tables.count, 1);
    sql_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(others_cannot_read_them),
        cmocka_unit_test(they_go_with_the_session),
        cmocka_unit_test(dropped_tables_are_counted_no_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
