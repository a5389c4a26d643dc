/*
 * Sorting, grouping, joining by SQL: the answers are PostgreSQL's, and the same whatever the vectors' size, the memory and the hashes.
 */
#include "sql_fixture.h"

static const struct {
    const char *sql;
    const char *rows;
} cases[] = {
    {"select k, count(*), sum(v), avg(v), min(s), max(s) from t group by k order by k nulls first",
     "NULL|16|800|50.0000000000000000|aatext of row 77|text of row 95\n0|17|816|48.0000000000000000|aaaatext of row "
     "84|text of row 90\n1|17|833|49.0000000000000000|aaaatext of row 49|text of row "
     "85\n2|17|850|50.0000000000000000|aaaatext of row 14|text of row 80\n3|17|867|51.0000000000000000|aaatext of row "
     "63|text of row 75\n4|16|784|49.0000000000000000|aaatext of row 28|text of row 70\n"},
    {"select count(*), sum(v), min(v) from t where v > 100000", "0|NULL|NULL\n"},
    {"select count(*) from t where v > 100000 group by k", ""},
    {"select k, count(distinct v % 5), sum(distinct v % 5) from t group by k order by k",
     "0|5|10\n1|5|10\n2|5|10\n3|5|10\n4|5|10\nNULL|5|10\n"},
    {"select string_agg(s, ',' order by v desc) from t where v < 7",
     "gtext of row 6,text of row 5,eeeetext of row 4,dddtext of row 3,cctext of row 2,btext of row 1,text of row 0\n"},
    {"select array_agg(distinct v % 4 order by v % 4 desc) from t", "{3,2,1,0}\n"},
    {"select k, count(*) filter (where v % 2 = 0) from t group by k having count(*) > 10 order by 1",
     "0|17\n1|0\n2|17\n3|0\n4|16\nNULL|0\n"},
    {"select k, v % 2, count(*) from t group by rollup (k, v % 2) order by 1, 2, 3",
     "0|0|17\n0|NULL|17\n1|1|17\n1|NULL|17\n2|0|17\n2|NULL|17\n3|1|17\n3|NULL|17\n4|0|16\n4|NULL|16\nNULL|1|16\nNULL|"
     "NULL|16\nNULL|NULL|100\n"},
    {"select k, v % 2, count(*) from t group by cube (k, v % 2) order by 1, 2, 3",
     "0|0|17\n0|NULL|17\n1|1|17\n1|NULL|17\n2|0|17\n2|NULL|17\n3|1|17\n3|NULL|17\n4|0|16\n4|NULL|16\nNULL|0|50\nNULL|1|"
     "16\nNULL|1|50\nNULL|NULL|16\nNULL|NULL|100\n"},
    {"select k, v % 3, sum(v) from t group by grouping sets ((k), (v % 3), ()) order by 1, 2, 3",
     "0|NULL|816\n1|NULL|833\n2|NULL|850\n3|NULL|867\n4|NULL|784\nNULL|0|1683\nNULL|1|1617\nNULL|2|1650\nNULL|NULL|"
     "800\nNULL|NULL|4950\n"},
    {"select count(*) from t group by ()", "100\n"},
    {"select k, sum(v) from t where false group by grouping sets ((k), ()) order by 1", "NULL|NULL\n"},
    {"select distinct k from t order by k desc", "NULL\n4\n3\n2\n1\n0\n"},
    {"select distinct on (k) k, v from t order by k, v desc", "0|96\n1|97\n2|98\n3|99\n4|94\nNULL|95\n"},
    {"select distinct v % 3, k is null from t order by 1, 2", "0|f\n1|f\n2|f\n2|t\n"},
    {"select v from t where v < 5 union select v from t where v between 3 and 6 order by 1", "0\n1\n2\n3\n4\n5\n6\n"},
    {"select k from t where v < 9 intersect select k from t where v > 90 order by 1", "0\n1\n2\n3\n4\nNULL\n"},
    {"select k from t where v < 9 intersect all select k from t where v > 95 order by 1", "0\n1\n2\n3\n"},
    {"select k from t except select k from t where v > 93 order by 1", ""},
    {"select k from t where v < 20 except all select k from t where v > 93 order by 1",
     "0\n0\n0\n1\n1\n1\n2\n2\n3\n3\n4\n4\nNULL\nNULL\n"},
    {"select a.v, b.v from t a join t b on a.v = b.v + 90 order by 1",
     "90|0\n91|1\n92|2\n93|3\n94|4\n95|5\n96|6\n97|7\n98|8\n99|9\n"},
    {"select a.v, b.v from t a left join t b on a.v = b.v * 10 and b.v > 2 where a.v < 41 and a.v % 5 = 0 order by 1",
     "0|NULL\n5|NULL\n10|NULL\n15|NULL\n20|NULL\n25|NULL\n30|3\n35|NULL\n40|4\n"},
    {"select a.v, b.v from t a right join t b on a.v = b.v * 30 where b.v < 6 order by 2, 1",
     "0|0\n30|1\n60|2\n90|3\nNULL|4\nNULL|5\n"},
    {"select a.v, b.v from (select * from t where v < 4) a full join (select * from t where v between 2 and 6) b on "
     "a.v = b.v order by 1, 2",
     "0|NULL\n1|NULL\n2|2\n3|3\nNULL|4\nNULL|5\nNULL|6\n"},
    {"select a.k, count(*) from t a join t b on a.k = b.k group by a.k order by 1",
     "0|289\n1|289\n2|289\n3|289\n4|256\n"},
    {"select count(*) from t a where exists (select from t b where b.v = a.v * 2)", "50\n"},
    {"select count(*) from t a where not exists (select from t b where b.v = a.v * 2)", "50\n"},
    {"select count(*) from t a where a.k in (select b.k from t b where b.v < 3)", "51\n"},
    {"select count(*) from t a where a.k not in (select b.v from t b where b.v < 3)", "33\n"},
    {"select s, v from t order by length(s), s desc limit 5 offset 3",
     "text of row 90|90\ntext of row 85|85\ntext of row 80|80\ntext of row 75|75\ntext of row 70|70\n"},
    {"select v from t order by k nulls first, v desc limit 4", "95\n89\n83\n77\n"},
    {"select s from t where v < 30 order by s limit 6",
     "aaaatext of row 14\naaatext of row 28\naatext of row 7\natext of row 21\nbbbbtext of row 29\nbbbtext of row 8\n"},
    {"select x from (values (1.50), (1.5), (null), (-2), ('NaN')) q(x) order by x desc", "NULL\nNaN\n1.50\n1.5\n-2\n"},
    {"select x, count(*) from (values (1.0::float8), ('-0'), (0), ('nan'), ('nan')) q(x) group by x order by x",
     "-0|2\n1|1\nNaN|2\n"},
    {"select interval '1 month' = interval '30 days', count(*) from (values (interval '1 month'), ('30 days')) q(x) "
     "group by x",
     "t|2\n"},
    {"select variance(v), stddev_pop(v) from t", "841.6666666666666667|28.8660700477221180\n"},
    /* Run again and again with other parameters: */
    {"select a.v, (select string_agg(b.v::text, ',' order by b.v desc) from t b where b.v % 30 = a.v) from t a where "
     "a.v < 4 order by 1",
     "0|90,60,30,0\n1|91,61,31,1\n2|92,62,32,2\n3|93,63,33,3\n"},
    {"select a.v, x.v from t a, lateral (select b.v from t b where b.v % 7 = a.v order by b.s desc limit 2) x where "
     "a.v < 4 order by 1, 2",
     "0|35\n0|70\n1|50\n1|85\n2|30\n2|65\n3|45\n3|80\n"},
    {"select a.v, x.n from t a, lateral (select count(*) n from t b where b.v < a.v group by b.k order by 1 desc limit "
     "1) x where a.v < 20 and a.v % 5 = 0 order by 1, 2",
     "5|1\n10|2\n15|3\n"},
    {"select a.v, x.k from t a, lateral (select distinct b.k from t b where b.v < a.v) x where a.v < 5 order by 1, 2",
     "1|0\n2|0\n2|1\n3|0\n3|1\n3|2\n4|0\n4|1\n4|2\n4|3\n"},
    {"select a.v, x.k from t a, lateral (select b.k from t b where b.v < a.v except select c.k from t c where c.v > "
     "97) x where a.v < 5 order by 1, 2",
     "1|0\n2|0\n2|1\n3|0\n3|1\n4|0\n4|1\n"},
    {"select a.v, (select count(*) from t b join t c on b.k = c.k where b.v < a.v and c.v < a.v) from t a where a.v in "
     "(0, 3, 50, 90) order by 1",
     "0|0\n3|3\n50|354\n90|1125\n"},
    {"select a.v, (select count(*) from t b full join t c on b.v = c.v + 1 and c.v < a.v where b.v < a.v or b.v is "
     "null) from t a where a.v in (0, 3, 50) order by 1",
     "0|100\n3|100\n50|100\n"},
    {"select s, count(*) from (select left(s, 30) s from t union all select left(s, 30) from t) x group by s having "
     "count(*) > 2 order by s",
     ""},
    {"select k, string_agg(distinct left(s, 3), ',') from t group by k order by k",
     "0|aaa,aat,bbb,bte,cct,ddd,dte,eee,fff,fft,fte,ggg,gte,tex\n1|aaa,aat,ate,bbb,bte,ccc,cct,ddd,dte,eet,fff,fte,ggg,"
     "ggt,tex\n2|aaa,ate,bbb,bbt,ccc,cct,cte,ddd,eee,eet,fff,fte,ggt,tex\n3|aaa,ate,bbb,bbt,ccc,cte,ddd,ddt,eee,ete,"
     "fff,ggg,ggt,tex\n4|aaa,bbb,bbt,ccc,cte,ddd,ddt,eee,ete,fft,ggg,gte,tex\nNULL|aat,bbb,bte,ccc,ddd,ddt,eee,ete,fff,"
     "fft,ggg,gte,tex\n"},
    {"select k, count(distinct s), max(length(s)) from t group by k order by k",
     "0|17|18\n1|17|18\n2|17|18\n3|17|18\n4|16|18\nNULL|16|18\n"},
    {"select sum(v::numeric / 7), sum(v::float8), avg(v::numeric(10,2)), sum(v::bigint) from t",
     "707.14285714285714290000|4950|49.5000000000000000|4950\n"},
    {"select a.s from t a join t b on a.s = b.s || '' where a.v between 40 and 43 order by a.v",
     "text of row 40\ngtext of row 41\naatext of row 42\nbbbtext of row 43\n"},
};

static void answers_are_postgresqls(void **state)
{
    Sql *s = *state;
    sql_table(s, "t", "k int", "v int", "s text", NULL);
    sql_fill(s, "t",
             "select nullif(i % 6, 5), i, repeat(chr(97 + i % 7), i % 5) || 'text of row ' || i "
             "from generate_series(0, 99) i");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        EXPECT(s, cases[i].sql, cases[i].rows);
    }
    s->plan.enable_nestloop = false;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        EXPECT(s, cases[i].sql, cases[i].rows);
    }
}

static void types_without_order(void **state)
{
    Sql *s = *state;
    EXPECT_ERROR(s, "select x from (values ('{1,2,3}'::line), ('{1,2,4}')) v(x) order by x", "42883");
    EXPECT_ERROR(s, "select x from (values ('{1,2,3}'::line), ('{1,2,4}')) v(x) group by x", "42883");
}

static int tiny_setup(void **state)
{
    int failed = sql_setup(state);
    ((Sql *)*state)->vector_size = 2;
    return failed;
}

static int spilling_setup(void **state)
{
    int failed = sql_setup(state);
    ((Sql *)*state)->vector_size = 9;
    ((Sql *)*state)->spill_always = true;
    return failed;
}

static int hostile_setup(void **state)
{
    int failed = sql_setup(state);
    ((Sql *)*state)->spill_always = true;
    ((Sql *)*state)->all_hashes_equal = true;
    return failed;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(answers_are_postgresqls, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(types_without_order, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(answers_are_postgresqls, tiny_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(answers_are_postgresqls, spilling_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(answers_are_postgresqls, hostile_setup, sql_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
