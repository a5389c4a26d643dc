/*
 * Which type a new table's column gets, and that no value changes on the way.
 */
#include "outcome.h"

/* One column "v" beside one that decides nothing, so that the separator is clear. */
#define COLUMN(a, b) "k;v\nx;" a "\ny;" b "\n"
#define AS(type, a, b) "k text, v " type ": x|" a "/y|" b "/"
#define STAYS_TEXT(a, b, said) LOADS(COLUMN(a, b), AS("text", a, b), said, NO_OPTIONS)

static void numbers(void **state)
{
    (void)state;
    LOADS(COLUMN("0", " -9223372036854775808 "), AS("bigint", "0", "-9223372036854775808"), "", NO_OPTIONS);
    LOADS(COLUMN("2.50", "0.12345678901234567890123"), AS("numeric", "2.50", "0.12345678901234567890123"), "",
          NO_OPTIONS);
    LOADS(COLUMN("2,50", "1.234.567,8"), AS("numeric", "2.50", "1234567.8"), "decimal comma; thousands", NO_OPTIONS);
    LOADS(COLUMN("1\u00a0234,5", "\u22123"), AS("numeric", "1234.5", "-3"), "", NO_OPTIONS);
    LOADS(COLUMN("1'234.5", "12,34,567"), AS("numeric", "1234.5", "1234567"), "", NO_OPTIONS);
    LOADS(COLUMN("1,234,567", "1,234"), AS("bigint", "1234567", "1234"), "", NO_OPTIONS);
    LOADS(COLUMN("0,123", "1,234"), AS("numeric", "0.123", "1.234"), "", NO_OPTIONS);
    LOADS(COLUMN("1.5E+3", "NaN"), AS("numeric", "1.5e3", "NaN"), "", NO_OPTIONS);
}

static void what_only_looks_like_a_number_stays_text(void **state)
{
    (void)state;
    STAYS_TEXT("10115", "01067", "line 3 has \"01067\", whose leading zero");
    STAYS_TEXT("1", "9223372036854775808", "too long for bigint");
    STAYS_TEXT("+4930123", "12", "plus sign");
    STAYS_TEXT("12E3", "17", "a code");
    STAYS_TEXT("123 456 789", "17", "a code");
    STAYS_TEXT("192.168.100.200", "172.116.100.200", "a code");
    STAYS_TEXT("1.5", "1,5", "another decimal mark");
    STAYS_TEXT("4", "n/a", "--null 'n/a'");
    STAYS_TEXT("4", "12,34,56", "line 3");
}

static void lists_and_addresses_stay_text(void **state)
{
    (void)state;
    LOADS("a;b\n192.168.100.200;1,5\n", "a text, b numeric: 192.168.100.200|1.5/", "", NO_OPTIONS);
    LOADS("a;b\n12.345.678;1,5\n", "a text, b numeric: 12.345.678|1.5/", "", NO_OPTIONS);
    LOADS("a;b;c\n10.100.200.201;12.345.678;612 045 678\n",
          "a text, b bigint, c text: 10.100.200.201|12345678|612 045 678/", "", .options.decimal = ',');
    STAYS_TEXT("101,102,103", "104", "a list");
    STAYS_TEXT("80,443,993", "22", "a list");
    STAYS_TEXT("10,20,300", "7", "a list");
    LOADS(COLUMN("101,102,103", "250,000"), AS("bigint", "101102103", "250000"), "", NO_OPTIONS);
    LOADS(COLUMN("101,102,103", "7"), AS("bigint", "101102103", "7"), "", .options.types = LIST("v=bigint"));
    LOADS("k,v\nx,\"1,2\"\ny,3\n", AS("text", "1,2", "3"), "--decimal comma", NO_OPTIONS);
    LOADS("k,v\nx,\"1,2\"\ny,3\n", AS("numeric", "1.2", "3"), "", .options.decimal = ',');
    LOADS("k,v\nx,\"1,2\"\ny,\"3,05\"\n", AS("numeric", "1.2", "3.05"), "", NO_OPTIONS);
    LOADS("a\tb\n1,2\t5\n", "a text, b bigint: 1,2|5/", "a list", NO_OPTIONS);
    LOADS("a;b\n1,2;0.5\n", "a text, b numeric: 1,2|0.5/", "a list", NO_OPTIONS);
    LOADS("a\tb\n1,2\t0.5\n", "a text, b numeric: 1,2|0.5/", "--decimal", .options.decimal = '.');
}

static void an_ambiguous_mark_needs_its_own_column_or_an_option(void **state)
{
    (void)state;
    REFUSES(COLUMN("7", "1.234"), "line 3, column v: in \"1.234\"", "--decimal", NO_OPTIONS);
    REFUSES("k,v\nx,\"1,234\"\n", "line 2", "--decimal", NO_OPTIONS);
    LOADS("k,v\nx,1.234\n", "k text, v numeric: x|1.234/", "", NO_OPTIONS);
    REFUSES("a;b\n1.234;2,5\n", "column a", "--decimal", NO_OPTIONS);
    REFUSES("a;b\n1,234;2.5\n", "column a", "--decimal", NO_OPTIONS);
    REFUSES("a;b\n1.234;2.5\n", "column a", "--decimal", NO_OPTIONS);
    REFUSES("a,b\n1.234,\"2,5\"\n", "column a", "--decimal", NO_OPTIONS);
    REFUSES("k,v\nx,1.234\ny,\"2,5\"\nz,\"2,05\"\n", "line 2", "--decimal", NO_OPTIONS);
    REFUSES(COLUMN("1.234", "5678,5"), "line 2", "--decimal", NO_OPTIONS);
    REFUSES(COLUMN("52.520", "13,4"), "line 2", "--decimal", NO_OPTIONS);
    REFUSES(COLUMN("1,234", "0.5"), "line 2", "--decimal", NO_OPTIONS);
    REFUSES("k,v\nx,\"101,102\"\ny,5.5\n", "line 2", "--decimal", NO_OPTIONS);
    LOADS("k,v\nx,\"1,234\"\ny,5.5\n", AS("numeric", "1234", "5.5"), "thousands", NO_OPTIONS);
    LOADS(COLUMN("1.234", "2.345,5"), AS("numeric", "1234", "2345.5"), "thousands", NO_OPTIONS);
    LOADS(COLUMN("1.234", "2,5"), AS("numeric", "1234", "2.5"), "thousands", .options.decimal = ',');
    LOADS(COLUMN("7", "1.234"), AS("bigint", "7", "1234"), "", .options.decimal = ',');
    LOADS(COLUMN("7", "1.234"), AS("numeric", "7", "1.234"), "", .options.decimal = '.');
}

static void dates(void **state)
{
    (void)state;
    LOADS(COLUMN("2024-02-29", "2024/3/1"), AS("date", "2024-02-29", "2024-03-01"), "", NO_OPTIONS);
    LOADS(COLUMN("01/02/2024", "13/02/2024"), AS("date", "2024-02-01", "2024-02-13"), "day before month", NO_OPTIONS);
    LOADS(COLUMN("01/02/2024", "2/13/2024"), AS("date", "2024-01-02", "2024-02-13"), "month before day", NO_OPTIONS);
    LOADS(COLUMN("01.02.2024", "03.04.2024"), AS("date", "2024-02-01", "2024-04-03"), "day before month", NO_OPTIONS);
    LOADS(COLUMN("5-Mar-2024", "June 7, 2024"), AS("date", "2024-03-05", "2024-06-07"), "", NO_OPTIONS);
    LOADS(COLUMN("2024-01-02", "1/13/2024 12:05 AM"), AS("timestamp", "2024-01-02", "2024-01-13 00:05:00"), "",
          NO_OPTIONS);
    LOADS(COLUMN("2024-01-02T03:04:05.250000000Z", "2024-01-02 03:04+05:30"),
          AS("timestamptz", "2024-01-02 03:04:05.25 Z", "2024-01-02 03:04:00 +05:30"), "", NO_OPTIONS);
    LOADS(COLUMN("09:30:00", "1:05 pm"), AS("time", "09:30:00", "13:05:00"), "", NO_OPTIONS);
    REFUSES(COLUMN("01/01/2024", "03/04/2024"), "line 3, column v: in \"03/04/2024\"", "--date-order", NO_OPTIONS);
    LOADS(COLUMN("01/01/2024", "03/04/99"), AS("date", "2024-01-01", "1999-03-04"), "",
          .options.date_order = IMPORT_ORDER_MDY);
    REFUSES("a;b\n03/04/2024;04/13/2024\n", "column a", "--date-order", NO_OPTIONS);
    LOADS("a;b\n03.04.2024;04/13/2024\n", "a date, b date: 2024-04-03|2024-04-13/", "", NO_OPTIONS);
    LOADS("a;b\n03/04/2024;04/13/2024\n", "a date, b text: 2024-04-03|04/13/2024/", "",
          .options.date_order = IMPORT_ORDER_DMY);
    REFUSES("a;b\n03.04.2024;04.13.2024\n", "column a", "--date-order", NO_OPTIONS);
    REFUSES(COLUMN("03.04.2024", "04/13/2024"), "line 2", "--date-order", NO_OPTIONS);
    REFUSES(COLUMN("03/04/2024", "13.04.2024"), "line 2", "--date-order", NO_OPTIONS);
    STAYS_TEXT("2024-02-29", "2023-02-29", "line 3");
    STAYS_TEXT("13/01/2024", "01/13/2024", "another order");
    STAYS_TEXT("1.2.10", "1.3.11", "--date-order");
    STAYS_TEXT("2024-01-02 03:04Z", "2024-01-02 03:04", "time zone");
    STAYS_TEXT("2024-01-02", "2024-01-02 03:04:05.1234567", "microsecond");
}

static void other_types_and_options(void **state)
{
    (void)state;
    LOADS(COLUMN("TRUE", "false"), AS("boolean", "TRUE", "false"), "", NO_OPTIONS);
    LOADS(COLUMN("0b0e7f1c-52aa-4c0e-9d3b-7e5f00c1a2b4", ""), AS("uuid", "0b0e7f1c-52aa-4c0e-9d3b-7e5f00c1a2b4", "~"),
          "", NO_OPTIONS);
    LOADS(COLUMN("1,5", "2"), AS("text", "1,5", "2"), "", .options.all_text = true);
    LOADS(COLUMN("01", "2,0"), AS("smallint", "01", "2"), "", .options.types = LIST("v=smallint"));
    REFUSES(COLUMN("1", "2"), "no column \"w\"", "k, v", .options.types = LIST("w=text"));
    REFUSES(COLUMN("1", "2"), "COLUMN=TYPE", "", .options.types = LIST("v=int); DROP TABLE t; --"));
}

static void the_last_row_counts_like_the_first(void **state)
{
    (void)state;
    Outcome o =
        outcome_of((Trial){.file = repeated("a,b,c,d\n", "1,2,3,01/02/2024\n", 40000, "1.5,x,04,01/13/2024\n")});
    static const char expected[] = "a numeric, b text, c text, d date: 1|2|3|2024-01-02/";
    assert_memory_equal(o.loaded, expected, sizeof expected - 1);
    assert_non_null(strstr(o.said, "b: line 40002 has \"x\""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers),
        cmocka_unit_test(what_only_looks_like_a_number_stays_text),
        cmocka_unit_test(lists_and_addresses_stay_text),
        cmocka_unit_test(an_ambiguous_mark_needs_its_own_column_or_an_option),
        cmocka_unit_test(dates),
        cmocka_unit_test(other_types_and_options),
        cmocka_unit_test(the_last_row_counts_like_the_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
