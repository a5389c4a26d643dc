/*
 * Definitions: PostgreSQL's answers; and random ones in transactions with savepoints: what is rolled back leaves everything as it was,
 * what is committed is what others see.
 */
#include "answers.h"

#include "base/rng.h"

static const Answer answers[] = {
#define ANSWER_CASE(sql, data, bytes, answer) {sql, data, bytes, answer},
#include "definitions.def"
};
static const Answer about_columns[] = {
#include "columns.def"
};

static void assert_answers(const Answer *list, size_t n)
{
    Sql f;
    SqlSession q;
    sql_open(&f);
    sql_session_open(&f, &q);
    assert_int_equal(answers_differ(&q, list, n), 0);
    sql_session_close(&q);
    sql_close(&f);
}

static void answers_as_postgresql(void **state)
{
    (void)state;
    assert_answers(answers, sizeof answers / sizeof answers[0]);
}

static void answers_about_columns(void **state)
{
    (void)state;
    assert_answers(about_columns, sizeof about_columns / sizeof about_columns[0]);
}

static void stored_records_lose_an_attribute_by_cascade(void **state)
{
    (void)state;
    Sql f;
    SqlSession q;
    sql_open(&f);
    sql_session_open(&f, &q);
    sql(&q, "create type part as enum ('a'); create type whole as (e part, z text); create type outside as (w whole); "
            "create table t (o outside); insert into t values ('(\"(a,hello)\")')");
    assert_string_equal(sql(&q, "drop type part cascade"),
                        "NOTICE:  00000: drop cascades to column e of composite type whole\nDROP TYPE\n");
    assert_string_equal(sql(&q, "select length(((o).w).z) from t"), "5\nSELECT 1\n");
    assert_string_equal(sql(&q, "select '(hello)'::whole"), "(hello)\nSELECT 1\n");
    sql_session_close(&q);
    sql_close(&f);
}

/* ---- random definitions ---- */

enum { TABLES = 3, COLUMNS = 3, LEVELS = 4, TRANSACTIONS = 60, STEPS = 12 };

static int by_text(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Appends the lines of an answer in their order as texts: rows have none. */
static void put_sorted(StrBuf *out, const char *answer)
{
    char *text = strdup(answer), *lines[4096], *at = text;
    size_t n = 0;
    for (char *line; (line = strsep(&at, "\n")) != NULL && n < 4096;) {
        lines[n++] = line;
    }
    qsort(lines, n, sizeof *lines, by_text);
    for (size_t i = 0; i < n; i++) {
        strbuf_printf(out, "%s\n", lines[i]);
    }
    free(text);
}

/* All that there is: columns, constraints, indexes, rows; and rows again, as the indexes know them. */
static char *dump(SqlSession *q)
{
    static const char *const catalogs[] = {"select relname, attnum, attname, atttypid, attnotnull, atthasdef from "
                                           "pg_class c join pg_attribute a on a.attrelid = c.oid "
                                           "where c.oid >= 16384 and attnum > 0",
                                           "select conname, conkey, conbin from pg_constraint where oid >= 16384",
                                           "select adnum, adbin from pg_attrdef where oid >= 16384"};
    StrBuf out;
    char text[200];
    strbuf_init(&out, q->out.budget);
    for (size_t i = 0; i < sizeof catalogs / sizeof catalogs[0]; i++) {
        put_sorted(&out, sql(q, catalogs[i]));
    }
    for (int t = 0; t < TABLES; t++) {
        snprintf(text, sizeof text, "select oid from pg_class where relname = 't%d'", t);
        if (strcmp(sql(q, text), "SELECT 0\n") != 0) {
            snprintf(text, sizeof text, "select * from t%d", t);
            put_sorted(&out, sql(q, text));
            for (int id = 0; id < 12; id++) {
                snprintf(text, sizeof text, "select * from t%d where id = %d", t, id);
                put_sorted(&out, sql(q, text));
            }
        }
    }
    char *copy = strdup(out.p);
    strbuf_done(&out);
    return copy;
}

static void random_change(Rng *r, char *text, size_t size)
{
    int t = (int)rng_below(r, TABLES), c = (int)rng_below(r, COLUMNS), n = (int)rng_below(r, 12);
    switch (rng_below(r, 18)) {
    case 0:
    case 1:
        snprintf(text, size, "create table t%d (id int primary key, c0 text default 'x', check (id >= 0))", t);
        break;
    case 2: snprintf(text, size, "drop table t%d", t); break;
    case 3: snprintf(text, size, "alter table t%d add c%d int default %d", t, c, n); break;
    case 4:
        snprintf(text, size, "alter table t%d add c%d text default repeat('long', %d) not null", t, c, 100 * n);
        break;
    case 5: snprintf(text, size, "alter table t%d drop c%d", t, c); break;
    case 6: snprintf(text, size, "create index on t%d (c%d)", t, c); break;
    case 7: snprintf(text, size, "drop index t%d_c%d_idx", t, c); break;
    case 8: snprintf(text, size, "truncate t%d", t); break;
    case 9: snprintf(text, size, "alter table t%d rename c%d to c%d", t, c, (int)rng_below(r, COLUMNS)); break;
    case 10: snprintf(text, size, "alter table t%d rename to t%d", t, (int)rng_below(r, TABLES)); break;
    case 11: snprintf(text, size, "update t%d set id = id + 1 where id = %d", t, n); break;
    case 12: snprintf(text, size, "delete from t%d where id < %d", t, n / 2); break;
    case 13:
        snprintf(text, size, "alter table t%d alter c%d type %s using length(c%d::text)", t, c, n < 6 ? "int" : "text",
                 c);
        break;
    case 14: snprintf(text, size, "alter table t%d alter id type %s", t, n < 6 ? "int" : "bigint"); break;
    default: snprintf(text, size, "insert into t%d (id) values (%d), (%d)", t, n, (n + 5) % 12); break;
    }
}

typedef struct Saved {
    char *levels[LEVELS + 1]; /* what there was at BEGIN and at each savepoint */
    int level;
} Saved;

static void assert_same(SqlSession *q, const char *want)
{
    char *now = dump(q);
    assert_string_equal(now, want);
    free(now);
}

/* One step of a transaction: a change, which may fail, or a savepoint, or back to one. */
static void step(SqlSession *q, Rng *r, Saved *s)
{
    char text[200];
    uint64_t kind = rng_below(r, 8);
    if (kind == 0 && s->level < LEVELS) {
        s->levels[++s->level] = dump(q);
        snprintf(text, sizeof text, "savepoint s%d", s->level);
        assert_string_equal(sql(q, text), "SAVEPOINT\n");
    } else if (kind == 1 && s->level > 0) {
        int to = 1 + (int)rng_below(r, (uint64_t)s->level);
        snprintf(text, sizeof text, "rollback to s%d", to);
        assert_string_equal(sql(q, text), "ROLLBACK\n");
        assert_same(q, s->levels[to]);
        for (; s->level > to; s->level--) {
            free(s->levels[s->level]);
        }
    } else {
        assert_string_equal(sql(q, "savepoint change"), "SAVEPOINT\n");
        random_change(r, text, sizeof text);
        bool failed = strncmp(sql(q, text), "ERROR", 5) == 0;
        assert_null(strstr(q->out.p, ": XX")); /* refused, not broken */
        assert_string_equal(sql(q, failed ? "rollback to change" : "release change"),
                            failed ? "ROLLBACK\n" : "RELEASE\n");
    }
}

static void rolled_back_definitions_leave_nothing(void **state)
{
    Sql f;
    SqlSession q, other;
    Rng r;
    (void)state;
    sql_open(&f);
    sql_session_open(&f, &q);
    sql_session_open(&f, &other);
    rng_seed(&r, 42);
    for (int i = 0; i < TRANSACTIONS; i++) {
        Saved s = {.level = 0};
        s.levels[0] = dump(&q);
        assert_string_equal(sql(&q, "begin"), "BEGIN\n");
        for (int k = 0; k < STEPS; k++) {
            step(&q, &r, &s);
        }
        if (rng_below(&r, 3) == 0) {
            assert_string_equal(sql(&q, "rollback"), "ROLLBACK\n");
            assert_same(&q, s.levels[0]);
        } else {
            char *now = dump(&q);
            assert_string_equal(sql(&q, "commit"), "COMMIT\n");
            assert_same(&other, now);
            free(now);
        }
        for (; s.level >= 0; s.level--) {
            free(s.levels[s.level]);
        }
    }
    sql_session_close(&other);
    sql_session_close(&q);
    sql_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_as_postgresql),
        cmocka_unit_test(answers_about_columns),
        cmocka_unit_test(stored_records_lose_an_attribute_by_cascade),
        cmocka_unit_test(rolled_back_definitions_leave_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
