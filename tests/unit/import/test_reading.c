/*
 * How a file is split into rows: separators, quotes, titles, headers, footers, JSON Lines, and bounds on memory.
 */
#include "outcome.h"

#define PARTS "part text, stock bigint: "

static void separators(void **state)
{
    (void)state;
    LOADS("part,stock\nbolt,4\nnut,7\n", PARTS "bolt|4/nut|7/", "separated by \",\"", NO_OPTIONS);
    LOADS("part;stock\r\nbolt, M4;4\rnut;7", PARTS "bolt, M4|4/nut|7/", "separated by \";\"", NO_OPTIONS);
    LOADS("part\tstock\nbolt;a\t4\n", PARTS "bolt;a|4/", "tabs", NO_OPTIONS);
    LOADS("part|stock\nbolt|4\n", PARTS "bolt|4/", "\"|\"", NO_OPTIONS);
    LOADS("sep=:\npart:stock\nbolt:4\n", PARTS "bolt|4/", "1 line above", NO_OPTIONS);
    LOADS("stock, part\n4, bolt\n7, \"a, b\"\n", "stock bigint, part text: 4|bolt/7|a, b/", "\", \"", NO_OPTIONS);
    LOADS("bolt;1,5\nnut;2,5\n", "column1 text, column2 numeric: bolt|1.5/nut|2.5/", "header: none", NO_OPTIONS);
    LOADS("part,stock,\nbolt,4,\nnut,7,\n", PARTS "bolt|4/nut|7/", "1 column without heading", NO_OPTIONS);
    LOADS("part,stock\nbolt,4,\nnut,7,\n", PARTS "bolt|4/nut|7/", "1 column without heading", NO_OPTIONS);
    LOADS("name\nLee\nRoy, Kim\n\nMax\n\n", "name text: Lee/Roy, Kim/~/Max/", "one column", NO_OPTIONS);
    REFUSES("a,b;c\nd,e;f\n", "could be the separator", "--separator ';'", NO_OPTIONS);
    REFUSES("weight\n1,5\n2,5\n", "line 1 has one field", "--separator none", NO_OPTIONS);
    LOADS("weight\n1,5\n2,5\n", "weight text: 1,5/2,5/", "a list", .options.separator = IMPORT_NONE);
}

static void aligned_columns(void **state)
{
    (void)state;
#define ALIGNED .options = {.separator = ' ', .is_aligned = true}
    LOADS("  part  stock \r\n  bolt      4\n   \n\"a  b\"   17  ", PARTS "bolt|4/a  b|17/", "aligned by spaces",
          ALIGNED);
    REFUSES("part  stock\nbolt      4\nnut\npin       2\n", "line 3", "--pad", ALIGNED);
#undef ALIGNED
    REFUSES("1958  3  315.7\n1958  4  317.4\n1958 10  313.2\n", "could be a header", "--separator spaces", NO_OPTIONS);
    LOADS("a  1\nb  2\n", "column1 text: a  1/b  2/", "--separator spaces would split into 2",
          .options.header = IMPORT_HEADER_NO);
}

static void quotes(void **state)
{
    (void)state;
    LOADS("part,stock\npipe 3\",4\npipe 5\",7\n", PARTS "pipe 3\"|4/pipe 5\"|7/", "", NO_OPTIONS);
    LOADS("part,stock\n\"a \"\"b\"\"\",4\n\"c\r\nd\\\",7\n", PARTS "a \"b\"|4/c\\r\\nd\\\\|7/",
          "line break in quotes (line 3)", NO_OPTIONS);
    LOADS("part,stock\n\"Big\" bolt,4\n", PARTS "\"Big\" bolt|4/", "only a part of a value", NO_OPTIONS);
    LOADS("part,stock\n\"a \\\"b\\\", c\",4\n", PARTS "a \"b\", c|4/", "escaped with \\", NO_OPTIONS);
    LOADS("'part','stock'\n'a, b','4'\n", PARTS "a, b|4/", "quoted with '", NO_OPTIONS);
    LOADS("part,stock\n'tis,4\n'a',7\n", PARTS "'tis|4/'a'|7/", "", NO_OPTIONS);
    REFUSES("part,stock\nbolt,4\n\"nut,7\npin,1\n", "line 3: a field begins with a quote that is never", "--quote none",
            NO_OPTIONS);
    REFUSES("part,stock\n\"nut,7\n\"pin\",1\n", "line 2: a field begins with a quote but", "--quote none", NO_OPTIONS);
    LOADS("part,stock\n\"nut,7\n", PARTS "\"nut|7/", "", .options.quote = IMPORT_NONE);
    Trial late = {.file = repeated("part,stock\n", "bolt,4\n", 1000, "\"a \\\"b\\\"\",7\n")};
    expect_refused(late, "line 1002", "--escape", __FILE__, __LINE__);
}

static void stray_quotes_join_no_rows(void **state)
{
    (void)state;
    REFUSES("id,place,n\n1,Rome,1\n2,\",2\n3,\",3\n", "line 3: a value in quotes takes in", "--quote none", NO_OPTIONS);
    REFUSES("id\tt\r\n1\t\"Open\r\n2\tPlain\r\n3\t7\"", "line 2", "--quote none", NO_OPTIONS);
    REFUSES("id,t\n1,\"a, b\"\n2,\"\n3,\"\n", "line 3", "--quote none", NO_OPTIONS);
    REFUSES("name,city\nLee,Rome\nKim,\"\nMax,\"\n", "line 3", "--quote none", NO_OPTIONS);
    REFUSES("name\nLee\n\"Kim\nMax\"\n", "line 3", "--quote none", NO_OPTIONS);
    REFUSES("a,b,c\n1,x,y\n2,\",\"\n3,x,y\n", "line 3 has 2 fields", "--quote none", NO_OPTIONS);
    REFUSES("id,t\n1,\"Big\" day\n2,\"Help\"\n", "line 3", "--quote none", NO_OPTIONS);
    LOADS("id,t\n1,\"a\n2,b\"\n", "id bigint, t text: 1|a\\n2,b/", "", .options.quote = '"');
    LOADS("id,t\n1,\"Hello\nworld, again\"\n", "id bigint, t text: 1|Hello\\nworld, again/", "", NO_OPTIONS);
    LOADS("name,city\nLee,\"a\nb,c\"\nKim,\"d, e\"\n", "name text, city text: Lee|a\\nb,c/Kim|d, e/", "", NO_OPTIONS);
    LOADS("id,t\n1,\"a\n2,b\"\n2,\"c\nd\"\n", "id bigint, t text: 1|a\\n2,b/2|c\\nd/", "", NO_OPTIONS);
    Trial late = {.file = repeated("part,stock\n", "bolt,4\n", 1000, "\",5\n\",7\n")};
    expect_refused(late, "line 1002", "--quote none", __FILE__, __LINE__);
}

static void a_row_of_units_is_no_data(void **state)
{
    (void)state;
    LOADS("at,temp,wind\n,\u00b0C,m/s\nx,1,2\n", "at text, temp bigint, wind bigint: x|1|2/", "1 row of units",
          NO_OPTIONS);
    LOADS("a;b\r\n[kg];(W m-2)\r\n1;2\r\n\r\na;b\r\n[kg];(W m-2)\r\n3;4\r\n", "a bigint, b bigint: 1|2/3|4/",
          "2 rows of units", NO_OPTIONS);
    REFUSES("part,stock\nname,pcs\nbolt,4\n", "line 2 could be a row of units", "--units 1", NO_OPTIONS);
    REFUSES("Sales report;Q1 2024\nProduct;Price\nbolt;4\n", "line 1", "title, use --skip 1.", NO_OPTIONS);
    REFUSES("part,stock\nname,pcs\nbolt,4\n", "line 2", "header, use --skip 1.", NO_OPTIONS);
    REFUSES("Sales report; Q1 2024;\nProduct;Price;Qty\nbolt;4;5\n", "line 1 or at line 2", "--skip 1", NO_OPTIONS);
    REFUSES("Sales;Q1;\nProduct;Region;Qty\nbolt;north;5\n", "line 1 or at line 2", "--skip 1", NO_OPTIONS);
    REFUSES("Sales;Q1;\nPrinted;2024-01-31;\nProduct;Price;Qty\nbolt;4;5\n", "or at line 3", "--skip 2", NO_OPTIONS);
    LOADS("Sales report; Q1 2024;\nProduct;Price;Qty\nbolt;4;5\n", "product text, price bigint, qty bigint: bolt|4|5/",
          "", .options = {.has_skip = true, .skip = 1});
    REFUSES("a,b\nm,s\n1,2\n", "line 2", "--skip 2 --no-header", .options.header = IMPORT_HEADER_YES);
    REFUSES("id,b\nkg,cm\nAvg,Max\n1,2\n", "line 3", "--units 2", NO_OPTIONS);
    LOADS("part,stock\nname,pcs\nbolt,4\n", PARTS "bolt|4/", "", .options = {.has_units = true, .units = 1});
    LOADS("a,b\nkg,cm\n1,2\n", "a text, b text: kg|cm/1|2/", "", .options.has_units = true);
    LOADS("name,a,b\nLee,absent,absent\nKim,1,2\n", "name text, a text, b text: Lee|absent|absent/Kim|1|2/", "",
          NO_OPTIONS);
    LOADS("id,b\n<1,$3\n1,2\n", "id text, b text: <1|$3/1|2/", "", NO_OPTIONS);
    LOADS("name,unit\nmass,kg\nsize,cm\n", "name text, unit text: mass|kg/size|cm/", "", NO_OPTIONS);
    REFUSES("1,2\n3,4\n", "--units needs", "", .options = {.has_units = true, .units = 1});
}

static void empty_and_null(void **state)
{
    (void)state;
    LOADS("part,stock\n,1\n\"\",\"2\"\nx,\"\"\n\\N, \n", PARTS "~|1/|2/x|~/\\\\N|~/", "", NO_OPTIONS);
    LOADS("part,stock\n,1\nx,\n", PARTS "|1/x|~/", "", .options.keep_empty = true);
    LOADS("part,stock\nNA,1\nx,NA\n", PARTS "~|1/x|~/", "", .options.nulls = LIST("NA"));
}

static void titles(void **state)
{
    (void)state;
    LOADS("Stock list\n\npart,stock\nbolt,4\n", PARTS "bolt|4/", "2 lines above the table: \"Stock list\"", NO_OPTIONS);
    LOADS("Stock list,\n,\npart,stock\nbolt,4\n", PARTS "bolt|4/", "header: line 3", NO_OPTIONS);
    LOADS("By,Lee,2024\npart,stock\nbolt,4\nnut,7\n", PARTS "bolt|4/nut|7/", "header: line 2", NO_OPTIONS);
    LOADS("# made by a script\n1,2\n3,4\n", "column1 bigint, column2 bigint: 1|2/3|4/", "1 line above", NO_OPTIONS);
    LOADS("1,\n2,3\n", "column1 bigint, column2 bigint: 1|~/2|3/", "", NO_OPTIONS);
    REFUSES("By,Lee\nFor,Kim\n\npart,stock\nbolt,4\n", "at line 1 or at line 4", "--skip 3", NO_OPTIONS);
    LOADS("By,Lee\nFor,Kim\n\npart,stock\nbolt,4\n", PARTS "bolt|4/", "", .options = {.has_skip = true, .skip = 3});
    REFUSES("part,stock\n1,2,3\n4,5,6\n", "line 2 has 3 fields, but the header (line 1) has 2", "quotes", NO_OPTIONS);
}

static void headers(void **state)
{
    (void)state;
    LOADS("name,city\nLee,Oslo\n", "name text, city text: Lee|Oslo/", "header: line 1", NO_OPTIONS);
    LOADS("who,whence\nLee,Oslo\nKim,Rome\n", "who text, whence text: Lee|Oslo/Kim|Rome/", "", NO_OPTIONS);
    LOADS("Lee,Oslo\nKim,Oslo\n", "column1 text, column2 text: Lee|Oslo/Kim|Oslo/", "header: none", NO_OPTIONS);
    LOADS("land,2023,2024\nPeru,5,6\n", "land text, _2023 bigint, _2024 bigint: Peru|5|6/", "", NO_OPTIONS);
    LOADS("Month,1978,1979,1980\nMay,,5,6\nJune,,7,8\n",
          "month text, _1978 text, _1979 bigint, _1980 bigint: May|~|5|6/June|~|7|8/", "header: line 1", NO_OPTIONS);
    LOADS("Lee,n/a\nKim,\n3,4\n", "column1 text, column2 text: Lee|n/a/Kim|~/3|4/", "",
          .options.header = IMPORT_HEADER_NO);
    LOADS("land,2024-01-01,2024-02-01,2024-03-01\nPeru,5,6,\n",
          "land text, _2024_01_01 bigint, _2024_02_01 bigint, _2024_03_01 text: Peru|5|6|~/", "", NO_OPTIONS);
    REFUSES("land,2024-01-01\nPeru,5\n", "line 1 could be a header", "--header", NO_OPTIONS);
    REFUSES("Lee,Oslo\nKim,Rome\n", "line 1 could be a header", "--no-header", NO_OPTIONS);
    REFUSES("Lee,absent\nKim,1\nMay,4\n", "line 1 could be a header", "--no-header", NO_OPTIONS);
    REFUSES("a17,pending\nb2,2024-01-31\n", "line 1 could be a header", "--no-header", NO_OPTIONS);
    LOADS("fruit,crates\nplum,4\n", "fruit text, crates bigint: plum|4/", "--no-header loads it", NO_OPTIONS);
    REFUSES("Lee,unknown,3\nKim,1,4\n", "line 1 could be a header", "--header", NO_OPTIONS);
    LOADS("Lee,Oslo\nKim,Rome\n", "lee text, oslo text: Kim|Rome/", "", .options.header = IMPORT_HEADER_YES);
    LOADS("part,stock\nbolt,4\n\xef\xbb\xbfpart,stock\nnut,7\n", PARTS "bolt|4/nut|7/", "repeated header (line 3)",
          NO_OPTIONS);
    LOADS("part,stock\n", "part text, stock text: ", "", .options.header = IMPORT_HEADER_YES);
    REFUSES("", "no data", "", NO_OPTIONS);
    REFUSES("\n \n", "no data", "", NO_OPTIONS);
}

static void blank_short_and_last_lines(void **state)
{
    (void)state;
    LOADS("part,stock\nbolt,4\n\n  \n,\nnut,7\n\n", PARTS "bolt|4/nut|7/", "4 lines without values (first: line 3)",
          NO_OPTIONS);
    REFUSES("part,stock\n\"a\nb\",4\n\nnut\npin,1\n", "line 5 has 1 field", "--pad", NO_OPTIONS);
    LOADS("part,stock\nbolt,4\nnut\n", PARTS "bolt|4/nut|~/", "1 short row", .options.pad = true);
    REFUSES("part,stock\nbolt,4\nnut,7\nTotal,11\n", "line 4, the last, looks like a total", "--footer 1", NO_OPTIONS);
    REFUSES("part,stock\nbolt,4\nTotal,4\n\nNotes,\n", "line 3 looks like a total", "--footer 2", NO_OPTIONS);
    REFUSES("part,stock\nbolt,4\nSubtotal,4\nnut,7\nTotal,11\n", "line 5, the last", "--footer 1", NO_OPTIONS);
    REFUSES("part,stock\nbolt,4\n\nprice,\n1,\n2,\n", "at line 1 or at line 4", "--skip 3", NO_OPTIONS);
    REFUSES("part,stock\nbolt,4\n\nname,\nLee,\n", "at line 1 or at line 4", "--skip 3", NO_OPTIONS);
    LOADS("name,city\nEni,Rome\nTotal,Paris\nBP,\n", "name text, city text: Eni|Rome/Total|Paris/BP|~/", "",
          NO_OPTIONS);
    LOADS("part,stock\nTotal,4\nnut,7\nTotal,7\n", PARTS "Total|4/nut|7/Total|7/", "", NO_OPTIONS);
    LOADS("part,stock\nbolt,4\nTotal,4\nnut,7\n", PARTS "bolt|4/Total|4/nut|7/", "", NO_OPTIONS);
    LOADS("part,stock\nbolt,4\nTotal,4\n(1 row)\n\n", PARTS "bolt|4/", "2 rows at the end",
          .options = {.has_footer = true, .footer = 2});
    LOADS("part,stock\nbolt,4\nTotal,4\n", PARTS "bolt|4/Total|4/", "", .options.has_footer = true);
}

static void json_lines(void **state)
{
    (void)state;
    LOADS("{\"a\":1,\"b\":\"x\\n\\ud83d\\ude00\"}\r\n\n {\"c\" : [1, "
          "{\"d\":2}],\"a\":1.10,\"b\":\"\"}\n{\"c\":\"s\",\"b\":null}",
          "a numeric, b text, c json: 1|x\\n\xf0\x9f\x98\x80|~/1.10||[1, {\"d\":2}]/~|~|\"s\"/", "JSON Lines",
          NO_OPTIONS);
    LOADS("{\"zip\":\"123\",\"n\":123456789012345678901234,\"on\":\"2024-02-29\",\"ok\":true}",
          "zip text, n numeric, on_ date, ok boolean: 123|123456789012345678901234|2024-02-29|true/", "", NO_OPTIONS);
    LOADS("{\"a\":1.234}\n", "a numeric: 1.234/", "", .options.decimal = ',');
    REFUSES("{\"a\":1}\n{\"a\":1,}\n", "line 2 is not valid JSON", "", NO_OPTIONS);
    REFUSES("{\"a\":1}\n{\"a\":\n2}\n", "line 2 is not one complete", "jq", NO_OPTIONS);
    REFUSES("{\"a\":1} \"x\n", "line 1 is not one complete", "", NO_OPTIONS);
    REFUSES("{\"a\":1}{\"a\":2}\n", "line 1 is not one complete", "", NO_OPTIONS);
    LOADS("{\"a\":NaN,\"b\":\"\\\" NaN \",\"c\":[NaN]}\n{\"a\": -Infinity ,\"c\":[1]}\n{\"a\":Infinity}\n{\"a\":2}\n",
          "a numeric, b text, c text: NaN|\" NaN |[NaN]/-Infinity|~|[1]/Infinity|~|~/2|~|~/", "", NO_OPTIONS);
    REFUSES("{\"a\":1NaN}\n", "not valid JSON", "", NO_OPTIONS);
    LOADS("[{\"a\":\"}\\\"\"},\r\n {\"b\":\nNaN\n}, {\"b\":1}]\n", "a text, b numeric: }\"|~/~|NaN/~|1/",
          "a JSON array", NO_OPTIONS);
    LOADS("{\n \"a\": 1\n}\n{\n \"a\": 2\n}\n", "a bigint: 1/2/", "JSON objects", NO_OPTIONS);
    REFUSES("[{\"a\":1},\n2]", "line 2 has \"2]\" where a JSON object", "", NO_OPTIONS);
    REFUSES("[{\"a\":1}{\"a\":2}]", "a comma", "", NO_OPTIONS);
    REFUSES("[{\"a\":1}][{\"a\":2}]", "the end of the file", "", NO_OPTIONS);
    REFUSES("[{\"a\":1}", "truncated", "", NO_OPTIONS);
    REFUSES("[{\"a\":1},{\"a\"", "ends within", "", NO_OPTIONS);
    REFUSES("{\"a\":null,\"a\":2}\n", "the key \"a\" twice", "", NO_OPTIONS);
    REFUSES("{\"a\":\"\\ud800x\"}\n", "surrogate", "", NO_OPTIONS);
    REFUSES("{\"a\":\"\\u0000\"}\n", "\\u0000", "", NO_OPTIONS);
}

static void a_file_that_changes_is_refused(void **state)
{
    (void)state;
    REFUSES("part,stock\nbolt,4\n", "has changed", "", .changed = STR_LIT("part,stock\nbolt,5\n"));
}

/* The row's length is odd, so that the ends of blocks fall on each of its bytes. */
static void memory_does_not_grow_with_the_file(void **state)
{
    (void)state;
    static const char row[] = "\"a\"\"\r\n\xc3\xa9\",421\r\n";
    Outcome small = outcome_of((Trial){.file = repeated("part,stock\n", row, 30000, "")});
    Outcome large = outcome_of((Trial){.file = repeated("part,stock\n", row, 150000, "x\n")});
    assert_int_equal(small.status, ST_OK);
    assert_non_null(strstr(large.said, "line 300002 has 1 field"));
    assert_true(large.peak_bytes <= small.peak_bytes);
}

static void every_allocation_may_fail(void **state)
{
    (void)state;
    static const ImportColumn table[] = {{"part", "text", ""}, {"stock", "numeric", ""}, {"more", "date", ""}, {0}};
    const Trial trials[] = {
        {.file = STR_LIT("Part;Stock\n"), .next_file = STR_LIT("b\xfcgel;1,5\n")},
        {.file = STR_LIT("Part;Stock\na;1,5\n"), .next_file = STR_LIT("stock,part\n2.5,b\n"), .table = table},
        {.file = STR_LIT("Title\n\nPart;Stock\n\"b\xfc\"\"gel\";1,5\n"), .table = table},
        {.file = STR_LIT("{\"a\":\"\\n\",\"A\":1}\n")},
    };
    for (size_t i = 0; i < ARRAY_LEN(trials); i++) {
        for (int64_t n = 1;; n++) {
            MemFault fault = {.countdown = n};
            Trial trial = trials[i];
            trial.fault = &fault;
            Status st = outcome_of(trial).status;
            assert_int_equal(st, fault.fired > 0 ? ST_OUT_OF_MEMORY : ST_OK);
            if (st == ST_OK) {
                break;
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(separators),
        cmocka_unit_test(aligned_columns),
        cmocka_unit_test(quotes),
        cmocka_unit_test(stray_quotes_join_no_rows),
        cmocka_unit_test(a_row_of_units_is_no_data),
        cmocka_unit_test(empty_and_null),
        cmocka_unit_test(titles),
        cmocka_unit_test(headers),
        cmocka_unit_test(blank_short_and_last_lines),
        cmocka_unit_test(json_lines),
        cmocka_unit_test(a_file_that_changes_is_refused),
        cmocka_unit_test(memory_does_not_grow_with_the_file),
        cmocka_unit_test(every_allocation_may_fail),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
