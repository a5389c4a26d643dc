/*
 * A power cut anywhere in a statement that writes a table anew: what is found is the old table or the new one, whole, and no temporary one.
 */
#include "sql_fixture.h"

static const char before[] = "create table p (a int primary key, b varchar(20), c text); create index on p (b); "
                             "insert into p select i, 'b' || i, repeat('c', i * 20) from generate_series(1, 300) i; "
                             "create table r (a int references p); insert into r values (1), (300); "
                             "create table here (a int)";
static const char rewriting[] =
    "alter table p alter a type bigint, alter b type int using a, add d int not null default 7";
static const char widening[] = "alter table p alter a type bigint; update p set a = a * 1e10 where a between 100 and 200";
static const char question[] =
    "select count(*), sum(a), min(pg_typeof(b)::text), sum(length(c)), (select count(*) from r) from p";

typedef struct Answers {
    char *old, *changed;
} Answers;

/* A disk that records, with what `before` makes on it, and the engine open. */
static void open_recording(Sql *q)
{
    Sql made = {0};
    sql_open(&made);
    assert_null(strstr(sql_answer(&made, before), "ERROR"));
    session_close(made.session);
    sql_close_engine(&made, true);
    sql_prepare(q);
    simdisk_free(q->disk);
    assert_int_equal(simdisk_survivor(made.disk, UINT64_MAX, &q->err, &q->disk), ST_OK);
    assert_int_equal(simdisk_record(q->disk, true, &q->err), ST_OK);
    sql_done(&made);
    assert_int_equal(sql_try_open_engine(q, NULL), ST_OK);
    q->session = sql_session(q);
}

static void count_problem(void *arg, const char *text)
{
    (void)arg;
    fprintf(stderr, "%s\n", text);
}

static void look(const Sql *q, uint64_t io, uint64_t seed, const Answers *want, unsigned *io_changed)
{
    Sql found = {0};
    sql_prepare(&found);
    simdisk_free(found.disk);
    assert_int_equal(simdisk_survivor_at(q->disk, io, seed, &found.err, &found.disk), ST_OK);
    assert_int_equal(sql_try_open_engine(&found, NULL), ST_OK);
    found.session = sql_session(&found);
    const char *is = sql_answer(&found, question);
    if (strcmp(is, want->changed) == 0) {
        ++*io_changed;
    } else {
        assert_string_equal(is, want->old);
    }
    SQL(&found, "select a from p where b::text in ('b77', '77')", "77\nSELECT 1\n");
    SQL(&found, "select nspname from pg_namespace where nspname like 'pg_temp%'", "SELECT 0\n");
    session_close(found.session);
    CatalogCheck check = {.report = count_problem};
    assert_int_equal(engine_check(found.engine, &check, &found.err), ST_OK);
    assert_int_equal(check.problems, 0);
    sql_close_engine(&found, false);
    sql_done(&found);
}

static void cut_anywhere(const char *change, const char *answer, unsigned cuts)
{
    Sql q = {0};
    unsigned changed = 0;
    open_recording(&q);
    Answers want = {.old = strdup(sql_answer(&q, question))};
    SQL(&q, "create temp table t as select * from p", "SELECT 300\n");
    uint64_t first = simdisk_io_count(q.disk);
    SQL(&q, change, answer);
    assert_int_equal(wal_wait(&q.cx, engine_store(q.engine), session_gate(q.session)), ST_OK);
    uint64_t last = simdisk_io_count(q.disk);
    want.changed = strdup(sql_answer(&q, question));
    assert_string_not_equal(want.old, want.changed);
    for (uint64_t i = 0; i <= cuts; i++) {
        look(&q, first + (last - first) * i / cuts, i % 3 == 0 ? 0 : i, &want, &changed);
    }
    assert_in_range(changed, 1, cuts); /* the last one at least, and not the first */
    free(want.old);
    free(want.changed);
    sql_close(&q);
}

static void cut_in_a_rewrite(void **state)
{
    (void)state;
    cut_anywhere(rewriting, "ALTER TABLE\n", 60);
}

static void cut_in_a_widening(void **state)
{
    (void)state;
    cut_anywhere(widening, "ALTER TABLE\nUPDATE 101\n", 9);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(cut_in_a_rewrite), cmocka_unit_test(cut_in_a_widening)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
