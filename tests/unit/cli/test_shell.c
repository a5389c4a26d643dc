/*
 * Where the shell sees statements end, whatever the portions in which lines come, and how it prints results.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "cli/shell.h"
#include "types/registry.h"

/* Statements and commands, each with "|" behind it. */
static void split(const char *text, size_t portion, char *out)
{
    Budget budget;
    Splitter s;
    size_t len = strlen(text);
    Str statement;
    budget_init(&budget, "test", NULL, 0, 0);
    splitter_init(&s, &budget);
    out[0] = '\0';
    for (size_t at = 0; at < len; at += portion) {
        splitter_add(&s, (Str){text + at, len - at < portion ? len - at : portion});
        while (splitter_next(&s, &statement) != SPLIT_MORE) {
            strncat(out, statement.p, statement.len);
            strcat(out, "|");
        }
    }
    strcat(out, s.something ? "more" : "");
    splitter_done(&s);
    budget_done(&budget);
}

static void statements_end_at_their_semicolons(void **state)
{
    static const char *const cases[][2] = {
        {"select 1; select 2;", "select 1;| select 2;|"},
        {"select ';' ; x", "select ';' ;|more"},
        {"select 'it''s;' ;", "select 'it''s;' ;|"},
        {"select e'\\';' ;", "select e'\\';' ;|"},
        {"select 'a\\'; b", "select 'a\\';|more"},
        {"select \"a;b\";", "select \"a;b\";|"},
        {"do $$ a; $x$ b; $$;", "do $$ a; $x$ b; $$;|"},
        {"do $x$ a; $$ b; $x$;", "do $x$ a; $$ b; $x$;|"},
        {"select a$b;c$;", "select a$b;|c$;|"},
        {"select $1;", "select $1;|"},
        {"create rule r (a; b);", "create rule r (a; b);|"},
        {"create procedure p() begin atomic a; end; b;", "create procedure p() begin atomic a; end;| b;|"},
        {"create function f(begin int) return begin; b;", "create function f(begin int) return begin;| b;|"},
        {"select begin atomic; end;", "select begin atomic;| end;|"},
        {"-- no; end\n;", "-- no; end\n;|"},
        {"/* a; /* b; */ c; */ ;", "/* a; /* b; */ c; */ ;|"},
        {"-- nothing", ""},
        {"\\dt", "\\dt|"},
        {"select 1 \\r\n;", "\\r|select 1 \n;|"},
        {"select '\\r' ;", "select '\\r' ;|"},
        {"select 1 -- \\r\n;", "select 1 -- \\r\n;|"},
        {"\\x \\\\ select 1;", "\\x |\\\\| select 1;|"},
        {"\\echo 'a\\b' \\dt", "\\echo 'a\\b' |\\dt|"},
        {"\\copy t from 'c:\\t;' \nselect 1;", "\\copy t from 'c:\\t;' |\nselect 1;|"},
    };
    char out[200];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        split(cases[i][0], SIZE_MAX / 2, out);
        assert_string_equal(out, cases[i][1]);
    }
}

/* A line of many statements is not copied for each of them. */
static void statements_are_taken_where_they_stand(void **state)
{
    Budget budget;
    Splitter s;
    Str first, second, third;
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    splitter_init(&s, &budget);
    splitter_add(&s, STR_LIT("select 1;select 2;sel"));
    assert_int_equal(splitter_next(&s, &first), SPLIT_STATEMENT);
    assert_int_equal(splitter_next(&s, &second), SPLIT_STATEMENT);
    assert_int_equal(splitter_next(&s, &third), SPLIT_MORE);
    assert_ptr_equal(second.p, first.p + first.len);
    assert_true(str_eq(splitter_rest(&s), STR_LIT("sel")));
    splitter_add(&s, STR_LIT("ect $$;$$;"));
    assert_int_equal(splitter_next(&s, &third), SPLIT_STATEMENT);
    assert_true(str_eq(third, STR_LIT("select $$;$$;")));
    splitter_done(&s);
    budget_done(&budget);
}

/* What a function writes to standard output. */
static void captured(void (*fn)(void *arg), void *arg, char *out, size_t bytes)
{
    char path[] = "/tmp/rustdb-test-XXXXXX";
    int file = mkstemp(path);
    fflush(stdout);
    int before = dup(STDOUT_FILENO);
    dup2(file, STDOUT_FILENO);
    fn(arg);
    fflush(stdout);
    dup2(before, STDOUT_FILENO);
    close(before);
    ssize_t n = pread(file, out, bytes - 1, 0);
    out[n > 0 ? n : 0] = '\0';
    close(file);
    unlink(path);
}

static void print_it(void *arg)
{
    table_print(arg, &format_default, stdout);
}

/* Letter for letter what psql 15 prints. */
static void tables_look_like_psql(void **state)
{
    Budget budget;
    Table t;
    char out[1000];
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    table_init(&t, &budget);
    const ShellColumn columns[] = {{STR_LIT("a"), OID_INT4},
                                   {STR_LIT("longname"), OID_TEXT},
                                   {STR_LIT("t"), OID_TEXT},
                                   {STR_LIT("n"), OID_TEXT},
                                   {STR_LIT("e"), OID_TEXT}};
    const Str row[] = {STR_LIT("1"), STR_LIT("x"), STR_LIT("two\nlines"), {NULL, 0}, STR_LIT("q")};
    table_begin(&t, columns, 5);
    table_row(&t, row);
    captured(print_it, &t, out, sizeof out);
    assert_string_equal(out, " a | longname |   t   | n | e \n"
                             "---+----------+-------+---+---\n"
                             " 1 | x        | two  +|   | q\n"
                             "   |          | lines |   | \n"
                             "(1 row)\n\n");
    table_done(&t);
    budget_done(&budget);
}

typedef struct Print {
    Table *t;
    Format f;
} Print;

static void print_so(void *arg)
{
    Print *p = arg;
    table_print(p->t, &p->f, stdout);
}

static void value_is_printed(Layout layout, Oid type, const char *value, const char *wanted)
{
    Budget budget;
    Table t;
    char out[1000];
    const Str row = str_from(value);
    budget_init(&budget, "test", NULL, 0, 0);
    table_init(&t, &budget);
    Print print = {&t, format_default};
    print.f.layout = layout;
    table_begin(&t, &(ShellColumn){STR_LIT("v"), type}, 1);
    table_row(&t, &row);
    captured(print_so, &print, out, sizeof out);
    if (strstr(out, wanted) == NULL) {
        fail_msg("%s is not in %s", wanted, out);
    }
    table_done(&t);
    budget_done(&budget);
}

static void json_has_arrays(void **state)
{
    (void)state;
    value_is_printed(LAYOUT_JSON, type_array(OID_INT4), "[0:1][1:2]={{1,-2},{NULL,4}}", ": [[1, -2], [null, 4]]}");
    value_is_printed(LAYOUT_JSON, type_array(OID_BOOL), "{t,f}", ": [true, false]}");
    value_is_printed(LAYOUT_JSON, type_array(OID_FLOAT8), "{}", ": []}");
    value_is_printed(LAYOUT_JSON, type_array(OID_TEXT), "{1,\"NULL\",\"\",\"},\\\"\n\"}",
                     ": [\"1\", \"NULL\", \"\", \"},\\\"\\n\"]}");
    value_is_printed(LAYOUT_JSON, type_array(OID_JSON), "{1,\"{\\\"a\\\": 2}\"}", ": [1, {\"a\": 2}]}");
    value_is_printed(LAYOUT_JSON, OID_TEXT, "{1}", ": \"{1}\"}");
}

static void markdown_has_no_markup_of_values(void **state)
{
    (void)state;
    value_is_printed(LAYOUT_MARKDOWN, OID_TEXT, "*a* <b> _c_d_ `e` &amp;",
                     "| \\*a\\* \\<b> \\_c_d\\_ \\`e\\` \\&amp; |");
    value_is_printed(LAYOUT_MARKDOWN, OID_TEXT, "a\rb\r\nc\n\rd\r", "| a<br>b<br>c<br><br>d<br> |");
}

/* Layouts that psql does not have; the others are compared with it by test_psql.py. */
static void json_and_markdown(void **state)
{
    static const char *const wanted[] = {
        [LAYOUT_JSON] = "[\n{\"n\": -1.5, \"b\": true, \"j\": {\"a\": [1]}, \"t|\": \"a\\\"\\\\\\n\\u0001\"},\n"
                        "{\"n\": \"NaN\", \"b\": null, \"j\": null, \"t|\": \"\"}\n]\n",
        [LAYOUT_MARKDOWN] =
            "| n | b | j | t\\| |\n| ---: | --- | --- | --- |\n| -1.5 | t | {\"a\": \\[1]} | a\"\\\\<br>\x01 |\n"
            "| NaN |  |  |  |\n\n",
    };
    const ShellColumn columns[] = {
        {STR_LIT("n"), OID_NUMERIC}, {STR_LIT("b"), OID_BOOL}, {STR_LIT("j"), OID_JSON}, {STR_LIT("t|"), OID_TEXT}};
    const Str first[] = {STR_LIT("-1.5"), STR_LIT("t"), STR_LIT("{\"a\": [1]}"), STR_LIT("a\"\\\n\x01")};
    const Str second[] = {STR_LIT("NaN"), {NULL, 0}, {NULL, 0}, STR_LIT("")};
    Budget budget;
    Table t;
    char out[1000];
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    table_init(&t, &budget);
    for (Layout layout = LAYOUT_JSON; layout <= LAYOUT_MARKDOWN; layout++) {
        Print print = {&t, format_default};
        print.f.layout = layout;
        table_begin(&t, columns, 4);
        table_row(&t, first);
        table_row(&t, second);
        captured(print_so, &print, out, sizeof out);
        assert_string_equal(out, wanted[layout]);
    }
    table_done(&t);
    budget_done(&budget);
}

/* Colons in statements: what is a variable, what is not. */
static void variables_are_replaced(void **state)
{
    static const char *const cases[][2] = {
        {"select :x, :'q', :\"q\";", "select 1 + 1, 'it''s', \"it's\";"},
        {"select a::x, ':x', a[1:2];", "select a::x, ':x', a[1:2];"},
        {"select :unknown, :'unknown', :{?x}, :{?y};", "select :unknown, :'unknown', TRUE, FALSE;"},
        {"select :self;", "select :self;"},
    };
    Budget budget;
    Variables v;
    Str statement;
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    variables_init(&v, &budget);
    assert_true(variables_set(&v, STR_LIT("x"), STR_LIT("1 + 1")));
    assert_true(variables_set(&v, STR_LIT("q"), STR_LIT("it's")));
    assert_true(variables_set(&v, STR_LIT("self"), STR_LIT(":self")));
    assert_true(variables_set(&v, STR_LIT("y"), STR_LIT("")));
    variables_unset(&v, STR_LIT("y"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        Splitter s;
        splitter_init(&s, &budget);
        s.variables = &v;
        splitter_add(&s, str_from(cases[i][0]));
        assert_int_equal(splitter_next(&s, &statement), SPLIT_STATEMENT);
        assert_true(str_eq(statement, str_from(cases[i][1])));
        splitter_done(&s);
    }
    variables_done(&v);
    budget_done(&budget);
}

/* Values in the order of host, port, user, dbname, sslmode; "" = not given. */
static void connection_strings_are_taken_apart(void **state)
{
    (void)state;
    static const ConnParam shown[] = {CONN_HOST, CONN_PORT, CONN_USER, CONN_DATABASE, CONN_SSLMODE};
    static const struct {
        const char *text, *values[5], *error;
    } cases[] = {
        {"host=h port = 5 user='a b\\'c' dbname=d sslmode=require", {"h", "5", "a b'c", "d", "require"}, NULL},
        {"user=x\\ y host=''", {"", "", "x y", "", ""}, NULL},
        {"postgresql://", {"", "", "", "", ""}, NULL},
        {"postgres://h", {"h", "", "", "", ""}, NULL},
        {"postgresql://u:p@h:5/d?sslmode=verify-full", {"h", "5", "u", "d", "verify-full"}, NULL},
        {"postgresql://%75%40@%2Ftmp/d%20d?ssl=true", {"/tmp", "", "u@", "d d", "require"}, NULL},
        {"postgresql://[::1]:7?user=u&host=x", {"x", "7", "u", "", ""}, NULL},
        {"postgresql:///d?host=/tmp", {"/tmp", "", "", "d", ""}, NULL},
        {"postgresql://a:1,b,[::1]:3/d?requiressl=1", {"a,b,::1", "1,,3", "", "d", "require"}, NULL},
        {"postgresql://a%4/d", {NULL}, "invalid percent-encoded token: \"%4\""},
        {"postgresql://a%00/d", {NULL}, "invalid percent-encoded token: \"%00\""},
        {"postgresql://h/d?x", {NULL}, "missing key/value separator \"=\" in URI query parameter: \"x\""},
        {"postgresql://h/d?x=1", {NULL}, "invalid URI query parameter: \"x\""},
        {"host=h x", {NULL}, "missing \"=\" after text in connection info string: \"x\""},
        {"x=1", {NULL}, "invalid connection option \"x\""},
        {"host='h", {NULL}, "unterminated quoted string in connection info string"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        ConnInfo c = {0};
        Error err;
        err_clear(&err);
        assert_true(conninfo_is_string(cases[i].text));
        Status st = conninfo_parse(&c, cases[i].text, &err);
        if (cases[i].error != NULL) {
            assert_int_not_equal(st, ST_OK);
            assert_string_equal(err.message, cases[i].error);
        }
        for (size_t k = 0; cases[i].error == NULL && k < ARRAY_LEN(shown); k++) {
            const char *value = c.v[shown[k]];
            assert_string_equal(value != NULL ? value : "", cases[i].values[k]);
        }
        conninfo_done(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(statements_end_at_their_semicolons),
        cmocka_unit_test(statements_are_taken_where_they_stand),
        cmocka_unit_test(tables_look_like_psql),
        cmocka_unit_test(json_and_markdown),
        cmocka_unit_test(json_has_arrays),
        cmocka_unit_test(markdown_has_no_markup_of_values),
        cmocka_unit_test(variables_are_replaced),
        cmocka_unit_test(connection_strings_are_taken_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
