/*
 * Names of tables and columns, and appending to a table whose columns and types are given.
 */
#include "outcome.h"

#define TABLE(...) .table = ((const ImportColumn[]){__VA_ARGS__, {0}})
#define ONE(type) TABLE({"k", "text", ""}, {"v", type, ""})
#define LONG "abcdefghij_abcdefghij_abcdefghij_abcdefghij_abcdefghij_abcdef"

static void column_names(void **state)
{
    (void)state;
    LOADS(" Unit Price ($) ,Order,xmin,Gro\u0308\u00dfe,a,A,a_2,,%\n1,2,3,4,5,6,7,8,9\n",
          "unit_price bigint, order_ bigint, xmin_ bigint, gr\u00f6\u00dfe bigint, a bigint, a_3 bigint, a_2 bigint, "
          "column8 bigint, column9 bigint: 1|2|3|4|5|6|7|8|9/",
          "unit_price: from \"Unit Price ($)\"", NO_OPTIONS);
    LOADS(LONG "g\u00e9x," LONG "g\u00e9y\n1,2\n", LONG "g bigint, " LONG "_2 bigint: 1|2/", "", NO_OPTIONS);
    LOADS("Unit Price,\"a\"\"b\"\n1,2\n", "Unit Price bigint, a\"b bigint: 1|2/", "", .options.keep_names = true);
    LOADS("1,2\n", "x bigint: 1/", "", .options = {.columns = "x, y", .ignored = LIST("y")});
    REFUSES("1,2\n", "--columns has 1 name, but the file has 2", "", .options.columns = "x");
    LOADS("a\x1b[2Jb,c\n1,2\n", "a_2jb bigint, c bigint: 1|2/", "from \"a\\x1b[2Jb\"", NO_OPTIONS);
    expect_refused((Trial){.file = repeated("", "a,", IMPORT_COLUMNS_MAX, "a\n")}, "1601 fields", "", __FILE__,
                   __LINE__);
}

static void expect_table(const char *given, const char *path, const char *sql)
{
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    StrBuf text;
    ImportTable table;
    budget_init(&budget, "test", NULL, 0, 0);
    arena_init(&arena, &budget, 256);
    strbuf_init(&text, &budget);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    if (import_table_name(&cx, given, path, &table) == ST_OK) {
        import_put_table(&table, &text);
    }
    assert_string_equal(text.p, sql);
    strbuf_done(&text);
    arena_done(&arena);
    budget_done(&budget);
}

static void table_names(void **state)
{
    (void)state;
    expect_table(NULL, "a.b/Stock list (2).CSV.gz", "stock_list_2");
    expect_table(NULL, "user.csv", "user_");
    expect_table(NULL, "--.csv", "");
    expect_table("Shop.\"A.\"\"b\"", "", "shop.\"A.\"\"b\"");
    expect_table("t; drop table u", "", "\"t; drop table u\"");
    expect_table("a.b.c", "", "");
    expect_table(LONG "ghi", "", "");
}

static void columns_are_matched(void **state)
{
    (void)state;
    LOADS("Unit Price,ID\n2,1\n", "unit_price integer, Id integer: 2|1/", "the file lacks: note",
          TABLE({"Id", "integer", ""}, {"note", "text", ""}, {"unit_price", "integer", ""}));
    LOADS("A,a\n1,2\n", "A integer, a integer: 1|2/", "", TABLE({"a", "integer", ""}, {"A", "integer", ""}));
    LOADS("V,K\nLee,Kim\n", "v text, k text: Lee|Kim/", "header: line 1", ONE("text"));
    LOADS("x,1,\ny,2,\n", "k text, v integer: x|1/y|2/", "header: none", ONE("integer"));
    REFUSES("k,w\nx,1\n", "the file's column \"w\"", "--ignore w", ONE("integer"));
    REFUSES("x,1,2\n", "3 columns and no header", "--columns", ONE("integer"));
    REFUSES("k,v\nx,1\n", "for a new table", "", ONE("integer"), .options.all_text = true);
}

static void the_table_decides_how_values_are_read(void **state)
{
    (void)state;
    LOADS("k;v\n1,50;1 234,50\n", "k text, v numeric(8,1): 1,50|1234.50/", "", ONE("numeric(8,1)"));
    LOADS("k,v\nx,12.0\ny,1.25e2\n", "k text, v integer: x|12/y|125/", "", ONE("integer"));
    LOADS("k,v\nx,31/01/2024 00:00\ny,infinity\n", "k text, v date: x|2024-01-31 00:00:00/y|infinity/", "",
          ONE("date"));
    LOADS("k,v\nx,0.1\ny,16777216\n", "k text, v real: x|0.1/y|16777216/", "", ONE("real"));
    LOADS("{\"k\":[1],\"v\":\"2,5\"}\n", "k text, v numeric: [1]|2.5/", "", ONE("numeric"));
    REFUSES("k,v\nx,1\ny,-\n", "line 3, column v: \"-\" is not a number", "--null '-'", ONE("integer"));
    REFUSES("k,v\nx,1.5\n", "is not an integer", "", ONE("integer"));
    REFUSES("k;v\nx;1.5\ny;1,5\n", "line 2 has \"1.5\" and line 3 has \"1,5\"", "", ONE("numeric"));
    REFUSES("k;v\n52.5201;1,799\n", "column v", "--decimal", ONE("numeric(10,3)"));
    LOADS("k;v\n52.5201;1,799\n", "k numeric, v numeric: 52.5201|1.799/", "",
          TABLE({"k", "numeric", ""}, {"v", "numeric", ""}), .options.decimal = ',');
    REFUSES("k;v\nx;1,799\ny;2.5\n", "differ in the decimal mark", "", ONE("numeric"), .options.decimal = ',');
    LOADS("k;v\n12/25/2024;01/02/2024\n", "k date, v date: 2024-12-25|2024-02-01/", "",
          TABLE({"k", "date", ""}, {"v", "date", ""}), .options.date_order = IMPORT_ORDER_DMY);
    REFUSES("k,v\nx,01/02/24\n", "line 2", "--date-order", ONE("date"));
    REFUSES("k,v\nx,01/02/2024 10:00 EST\n", "is not a date", "", ONE("timestamp with time zone"));
}

static void a_type_must_not_change_a_value(void **state)
{
    (void)state;
    REFUSES("k,v\nx,01067\n", "lose its leading zero", "--coerce", ONE("integer"));
    REFUSES("k,v\nx,1.239\n", "as numeric(8,2), \"1.239\" would be rounded", "--coerce", ONE("numeric(8,2)"));
    REFUSES("k,v\nx,16777217\n", "rounded", "", ONE("real"));
    REFUSES("k,v\nx,9007199254740993\n", "rounded", "", ONE("double precision"));
    REFUSES("k,v\nx,2024-01-31 10:00\n", "time of day", "", ONE("date"));
    REFUSES("k,v\nx,2024-01-31 10:00+02\n", "time zone", "", ONE("timestamp without time zone"));
    REFUSES("k,v\nx,2024-01-31 10:00:00.5\n", "rounded", "", ONE("timestamp(0) with time zone"));
    LOADS("k,v\nx,01.239\n", "k text, v numeric(8,2): x|01.239/", "", ONE("numeric(8,2)"), .options.coerce = true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(column_names),
        cmocka_unit_test(table_names),
        cmocka_unit_test(columns_are_matched),
        cmocka_unit_test(the_table_decides_how_values_are_read),
        cmocka_unit_test(a_type_must_not_change_a_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
