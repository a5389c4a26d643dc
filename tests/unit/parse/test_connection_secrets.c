/*
 * The passwords of connection strings, in each form of literal.
 */
#include <string.h>

#include "parse/connection_secrets.h"
#include "parse/hide.h"
#include "parse_fixture.h"

enum { TEXT_BYTES = 256 };

static const char *const HIDDEN[][2] = {
    {"f('host=a password=maple x=1', 2)", "f('host=a password=*** x=1', 2)"},
    {"f($$host=a password=maple$$, 2)", "f($$host=a password=***$$, 2)"},
    {"f($c$password = maple$c$, $$pwd\t=\tmaple$$)", "f($c$password = ***$c$, $$pwd\t=\t***$$)"},
    {"f($$password='maple tree' x=1$$, 2)", "f($$password=***$$, 2)"},
    {"f($$password=it's\\ maple$$, 'passwd=it''s\\ maple')", "f($$password=***$$, 'passwd=***')"},
    {"f($$postgres://u:maple@h/d$$, $$pg://h?password=maple$$)",
     "f($$postgres://u:***@h/d$$, $$pg://h?password=***$$)"},
    {"f($$it's$$, 'password=maple')", "f($$it's$$, 'password=***')"},
    {"f(E'it\\'s', E'a=\\'b\\' password=maple')", "f(E'it\\'s', E'a=\\'b\\' password=***')"},
    {"f(U&'password=m\\0061ple', N'password=maple')", "f(U&'password=***', N'password=***')"},
    {"f(E'password\\x3dmaple', U&'pass\\0077ord=maple', 2)", "f(E'***', U&'***', 2)"},
    {"f(E'pg://u\\072maple\\u0040h')", "f(E'***')"},
    {"f('password=a'\n'maple', 'pg://u:'\n'maple@h', 'pass'\n'word=maple')", "f('***', '***', '***')"},
    {"-- it's\nf('password=maple') /* pwd=maple*/", "-- it's\nf('password=***') /* pwd=****/"},
    {"do $a$ begin f($b$password=maple$b$, 'pwd=maple'); end $a$",
     "do $a$ begin f($b$password=***$b$, 'pwd=***'); end $a$"},
    {"do 'begin f($$password=maple $$); end'", "do 'begin f($$password=*** $$); end'"},
};

static const char *const KEPT[] = {
    "select 1 from t where pwd=other",
    "/* it's */ select 1 from t where pwd=other",
    "create function f(p text) returns bool as $$ begin return pwd=p; end $$",
    "do $$ begin execute $q$ alter table t add check (pwd=p) $q$; end $$",
    "select format($$update t set pwd=crypt(%L)$$, 1)",
    "select $$postgres://db:5432$$, E'see\\nhttp://db:port', $$pwd=$1$$",
};

static const char *hide(const char *sql, size_t len, char out[TEXT_BYTES])
{
    assert_true(len < TEXT_BYTES);
    memcpy(out, sql, len);
    out[hide_connection_secrets(out, len, TEXT_IS_SQL)] = '\0';
    return out;
}

static void each_form_of_literal_is_searched(void **state)
{
    char text[TEXT_BYTES];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(HIDDEN); i++) {
        assert_string_equal(hide(HIDDEN[i][0], strlen(HIDDEN[i][0]), text), HIDDEN[i][1]);
    }
}

static void comparisons_in_code_stay(void **state)
{
    char text[TEXT_BYTES];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(KEPT); i++) {
        assert_string_equal(hide(KEPT[i], strlen(KEPT[i]), text), KEPT[i]);
    }
}

static void the_server_shows_none_of_them(void **state)
{
    char text[TEXT_BYTES];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(HIDDEN); i++) {
        const Str sql = str_from(HIDDEN[i][0]);
        assert_true(text_has_password(sql));
        memcpy(text, sql.p, sql.len);
        text[hide_passwords(text, sql.len)] = '\0';
        assert_null(strstr(text, "ple"));
    }
}

static void a_text_may_be_cut_anywhere(void **state)
{
    char text[TEXT_BYTES];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(HIDDEN); i++) {
        const bool is_hidden_whole = strstr(HIDDEN[i][1], "'***'") != NULL;
        for (size_t len = 0; len < strlen(HIDDEN[i][0]); len++) {
            assert_true(strstr(hide(HIDDEN[i][0], len, text), "map") == NULL || is_hidden_whole);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_form_of_literal_is_searched),
        cmocka_unit_test(comparisons_in_code_stay),
        cmocka_unit_test(the_server_shows_none_of_them),
        cmocka_unit_test(a_text_may_be_cut_anywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
