/* session/settings: values as PostgreSQL reads and shows them, and what of them a transaction leaves behind. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "settings/settings.h"

typedef struct Fixture {
    MemFault fault;
    Budget budget;
    Error err;
    StrBuf sb;
    ServerSettings *server;
    SessionSettings *s;
} Fixture;

static int setup(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    budget_init(&f->budget, "test", NULL, 0, 0);
    f->fault.countdown = -1;
    f->budget.fault = &f->fault;
    strbuf_init(&f->sb, &f->budget);
    assert_int_equal(server_settings_new(&f->budget, &f->err, &f->server), ST_OK);
    assert_int_equal(session_settings_new(&f->budget, f->server, &f->err, &f->s), ST_OK);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    Fixture *f = *state;
    session_settings_free(f->s);
    server_settings_free(f->server);
    strbuf_done(&f->sb);
    budget_done(&f->budget);
    free(f);
    return 0;
}

static const char *show(Fixture *f, const char *name)
{
    strbuf_reset(&f->sb);
    return setting_show(f->s, str_from(name), &f->sb) ? f->sb.p : "(none)";
}

static Status set(Fixture *f, const char *name, const char *value, SettingHow how)
{
    err_clear(&f->err);
    return setting_set(f->s, str_from(name), value != NULL ? str_from(value) : (Str){0}, how, false, &f->err);
}

#define SET(name, value) assert_int_equal(set(f, name, value, SETTING_SET), ST_OK)
#define LOCAL(name, value) assert_int_equal(set(f, name, value, SETTING_LOCAL), ST_OK)
#define SHOWS(name, value) assert_string_equal(show(f, name), value)

static void values_are_read_and_shown_like_postgresql(void **state)
{
    static const struct {
        const char *name, *value, *shown;
    } cases[] = {
        {"work_mem", "1.5MB", "1536kB"},
        {"WORK_MEM", "4096", "4MB"},
        {"statement_timeout", "2min", "2min"},
        {"statement_timeout", "1.5s", "1500ms"},
        {"seq_page_cost", "2.5", "2.5"},
        {"enable_seqscan", "f", "off"},
        {"constraint_exclusion", "yes", "on"},
        {"client_min_messages", "NOTICE", "notice"},
        {"client_encoding", "'utf-8'", "UTF8"},
        {"client_encoding", "sql_ascii", "SQL_ASCII"},
        {"DateStyle", "dmy", "ISO, DMY"},
        {"DateStyle", "postgres", "Postgres, DMY"},
        {"a.b", "x y", "x y"},
        {"search_path", "a, \"B c\"", "a, \"B c\""},
        {"vacuum_cost_delay", "1us", "1us"},
    };
    Fixture *f = *state;
    SHOWS("shared_buffers", "128MB");
    SHOWS("wal_segment_size", "16MB");
    SHOWS("no_such", "(none)");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        SET(cases[i].name, cases[i].value);
        SHOWS(cases[i].name, cases[i].shown);
    }
}

static void errors_are_those_of_postgresql(void **state)
{
    static const struct {
        const char *name, *value;
        Status st;
        const char *message, *more;
    } cases[] = {
        {"work_mem", "1kB", ST_INVALID_PARAMETER_VALUE,
         "1 kB is outside the valid range for parameter \"work_mem\" (64 .. 2147483647)", NULL},
        {"work_mem", "1XB", ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"work_mem\": \"1XB\"",
         "Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\"."},
        {"work_mem", "99999999999", ST_INVALID_PARAMETER_VALUE,
         "invalid value for parameter \"work_mem\": \"99999999999\"", "Value exceeds integer range."},
        {"seq_page_cost", "-1", ST_INVALID_PARAMETER_VALUE,
         "-1 is outside the valid range for parameter \"seq_page_cost\" (0 .. 1.79769e+308)", NULL},
        {"enable_seqscan", "maybe", ST_INVALID_PARAMETER_VALUE, "parameter \"enable_seqscan\" requires a Boolean value",
         NULL},
        {"bytea_output", "foo", ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"bytea_output\": \"foo\"",
         "Available values: escape, hex."},
        {"max_prepared_transactions", "3", ST_CANT_CHANGE_RUNTIME_PARAM,
         "parameter \"max_prepared_transactions\" cannot be changed without restarting the server", NULL},
        {"server_version", "3", ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"server_version\" cannot be changed", NULL},
        {"log_connections", "on", ST_CANT_CHANGE_RUNTIME_PARAM,
         "parameter \"log_connections\" cannot be set after connection start", NULL},
        {"foo", "1", ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"foo\"", NULL},
        {"1.a", "1", ST_INVALID_NAME, "invalid configuration parameter name \"1.a\"", NULL},
        {"DateStyle", "sql,mdy,dmy", ST_INVALID_PARAMETER_VALUE,
         "invalid value for parameter \"DateStyle\": \"sql,mdy,dmy\"", NULL},
        {"log_statement", "all", ST_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"log_statement\"",
         NULL},
    };
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(set(f, cases[i].name, cases[i].value, SETTING_SET), cases[i].st);
        assert_string_equal(f->err.message, cases[i].message);
        if (cases[i].more != NULL) {
            assert_string_equal(f->err.hint, cases[i].more);
        }
    }
}

static void a_transaction_puts_back_what_it_must(void **state)
{
    Fixture *f = *state;
    settings_begin_level(f->s, 1);
    SET("work_mem", "1MB");
    LOCAL("work_mem", "2MB");
    LOCAL("a.b", "local");
    settings_begin_level(f->s, 2);
    SET("work_mem", "3MB");
    settings_begin_level(f->s, 3);
    SET("seq_page_cost", "7");
    settings_rollback_to(f->s, 1);
    SHOWS("work_mem", "2MB");
    SHOWS("seq_page_cost", "1");
    SHOWS("a.b", "local");
    settings_commit(f->s);
    SHOWS("work_mem", "1MB");
    SHOWS("a.b", "");

    settings_begin_level(f->s, 1);
    LOCAL("work_mem", "5MB");
    settings_begin_level(f->s, 2);
    SET("work_mem", "6MB");
    settings_commit(f->s);
    SHOWS("work_mem", "6MB");

    settings_begin_level(f->s, 1);
    SET("work_mem", NULL);
    SHOWS("work_mem", "4MB");
    settings_rollback_to(f->s, 0);
    SHOWS("work_mem", "6MB");
    LOCAL("work_mem", "9MB"); /* outside of a transaction: nothing */
    SHOWS("work_mem", "6MB");
    assert_int_equal(setting_reset_all(f->s, &f->err), ST_OK);
    SHOWS("work_mem", "4MB");
}

static void what_was_given_when_connecting_is_the_default(void **state)
{
    Fixture *f = *state;
    assert_int_equal(set(f, "work_mem", "8MB", SETTING_CONNECT), ST_OK);
    SET("work_mem", "9MB");
    SET("work_mem", NULL);
    SHOWS("work_mem", "8MB");
}

static unsigned reports(Fixture *f, const char **out_name)
{
    unsigned n = 0;
    const char *name;
    strbuf_reset(&f->sb);
    while (settings_next_report(f->s, &name, &f->sb)) {
        *out_name = name;
        n++;
    }
    return n;
}

static void only_what_changed_is_reported(void **state)
{
    Fixture *f = *state;
    const char *name = NULL;
    assert_true(reports(f, &name) >= 13);
    assert_int_equal(reports(f, &name), 0);
    SET("work_mem", "9MB");
    assert_int_equal(reports(f, &name), 0);
    settings_begin_level(f->s, 1);
    SET("application_name", "x");
    assert_int_equal(reports(f, &name), 1);
    assert_string_equal(name, "application_name");
    assert_string_equal(f->sb.p, "x");
    settings_rollback_to(f->s, 0);
    assert_int_equal(reports(f, &name), 1);
    assert_string_equal(f->sb.p, "");
}

static void note(void *arg, const char *name, const Error *refusal)
{
    (void)refusal;
    *(const char **)arg = name;
}

static void a_file_is_taken_whole_or_not_at_all(void **state)
{
    static const char good[] =
        "# comment\nwork_mem = 7MB\n\nsearch_path = 'a, ''b'' # no comment' # comment\nmax_prepared_transactions 5\n";
    Fixture *f = *state;
    const char *skipped = NULL;
    assert_int_equal(server_settings_parse(f->server, "f", str_from(good), false, note, &skipped, &f->err), ST_OK);
    session_settings_refresh(f->s);
    SHOWS("work_mem", "7MB");
    SHOWS("search_path", "a, 'b' # no comment");
    SHOWS("max_prepared_transactions", "5");
    assert_null(skipped);

    assert_int_equal(
        server_settings_parse(f->server, "f", str_from("work_mem=1MB\nnope=3\n"), true, NULL, NULL, &f->err),
        ST_UNDEFINED_OBJECT);
    assert_string_equal(f->err.context, "line 2 of configuration file \"f\"");
    err_clear(&f->err);
    assert_int_equal(server_settings_parse(f->server, "f", str_from("work_mem"), true, NULL, NULL, &f->err),
                     ST_CONFIG_FILE_ERROR);
    session_settings_refresh(f->s);
    SHOWS("work_mem", "7MB");

    assert_int_equal(server_settings_parse(f->server, "f", str_from("max_prepared_transactions=9\nstatement_timeout=3"),
                                           true, note, &skipped, &f->err),
                     ST_OK);
    session_settings_refresh(f->s);
    assert_string_equal(skipped, "max_prepared_transactions");
    SHOWS("max_prepared_transactions", "5");
    SHOWS("work_mem", "4MB");
    SHOWS("statement_timeout", "3ms");
    assert_int_equal(setting_scaled(SETTING_statement_timeout, setting_i64(f->s, SETTING_statement_timeout)), 3000);

    const size_t used = budget_used(&f->budget);
    for (int i = 0; i < 100; i++) {
        const char *text = i % 2 == 0 ? "max_prepared_transactions=9\nstatement_timeout=3" : good;
        assert_int_equal(server_settings_parse(f->server, "f", str_from(text), true, NULL, NULL, &f->err), ST_OK);
        assert_int_equal(budget_used(&f->budget), used);
    }
    session_settings_refresh(f->s);
    SHOWS("search_path", "a, 'b' # no comment");
}

/* Once such a value is stored, nobody could begin a transaction. */
static void what_the_server_cannot_do_is_refused(void **state)
{
    Fixture *f = *state;
    Status st = setting_set(f->s, STR_LIT("debug_skip_validation"), STR_LIT("on"), SETTING_SET, true, &f->err);
#ifdef RDB_SLOW_CHECKS
    assert_int_equal(st, ST_OK);
#else
    assert_int_equal(st, ST_FEATURE_NOT_SUPPORTED);
#endif
}

static void the_file_is_refused_what_set_is(void **state)
{
    static const char *const lines[] = {"array_nulls = off", "transform_null_equals = on",
                                        "password_encryption = md5",
                                        "default_table_access_method = columnar"};
    Fixture *f = *state;
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        const char *skipped = NULL;
        assert_int_equal(server_settings_parse(f->server, "f", str_from(lines[i]), true, note, &skipped, &f->err),
                         ST_OK);
        assert_non_null(skipped);
        assert_memory_equal(skipped, lines[i], strlen(skipped));
        assert_int_equal(server_setting(f->server, SETTING_array_nulls).i, 1);
    }
}

static void every_allocation_may_fail(void **state)
{
    Fixture *f = *state;
    for (int64_t i = 1;; i++) {
        atomic_store(&f->fault.fired, 0);
        atomic_store(&f->fault.countdown, i);
        settings_begin_level(f->s, 1);
        Status a = set(f, "a.long_name_of_a_parameter", "a text that is long enough", SETTING_SET);
        Status b = set(f, "DateStyle", "german", SETTING_LOCAL);
        Status c = set(f, "work_mem", "1MB", SETTING_SET);
        settings_rollback_to(f->s, i % 2 == 0 ? 1 : 0);
        settings_commit(f->s);
        atomic_store(&f->fault.countdown, -1);
        if (atomic_load(&f->fault.fired) == 0) {
            assert_int_equal(a | b | c, ST_OK);
            break;
        }
        assert_true((a == ST_OK || a == ST_OUT_OF_MEMORY) && (b == ST_OK || b == ST_OUT_OF_MEMORY) &&
                    (c == ST_OK || c == ST_OUT_OF_MEMORY));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(values_are_read_and_shown_like_postgresql, setup, teardown),
        cmocka_unit_test_setup_teardown(errors_are_those_of_postgresql, setup, teardown),
        cmocka_unit_test_setup_teardown(a_transaction_puts_back_what_it_must, setup, teardown),
        cmocka_unit_test_setup_teardown(what_was_given_when_connecting_is_the_default, setup, teardown),
        cmocka_unit_test_setup_teardown(only_what_changed_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(a_file_is_taken_whole_or_not_at_all, setup, teardown),
        cmocka_unit_test_setup_teardown(what_the_server_cannot_do_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(the_file_is_refused_what_set_is, setup, teardown),
        cmocka_unit_test_setup_teardown(every_allocation_may_fail, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
