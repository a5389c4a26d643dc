/*
 * Where settings come from, and what of a session stands in the log by its own settings.
 */
#include "os/thread.h"
#include "sql_fixture.h"

enum { LOG_BYTES = 16384 };

typedef struct Lines {
    Mutex mutex;
    size_t len;
    char text[LOG_BYTES];
} Lines;

static Sql fixture;
static Lines lines;
static Log sink;

static void keep_line(void *arg, const char *line, size_t len)
{
    Lines *l = arg;
    mutex_lock(&l->mutex);
    if (l->len + len < LOG_BYTES) {
        memcpy(l->text + l->len, line, len);
        l->len += len;
        l->text[l->len] = '\0';
    }
    mutex_unlock(&l->mutex);
}

/* Was it logged since the last time? */
static bool logged(const char *text)
{
    mutex_lock(&lines.mutex);
    bool is = strstr(lines.text, text) != NULL;
    lines.len = 0;
    lines.text[0] = '\0';
    mutex_unlock(&lines.mutex);
    return is;
}

static int setup(void **state)
{
    Sql *q = &fixture;
    mutex_init(&lines.mutex, RANK_LOG);
    sink = (Log){.write_line = keep_line, .sink = &lines};
    atomic_init(&sink.min_level, LOG_WARNING);
    sql_prepare(q);
    q->log = &sink;
    if (sql_try_open_engine(q, NULL) != ST_OK) {
        sql_fail("engine_open", &q->err);
    }
    q->session = sql_session(q);
    *state = q;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    mutex_done(&lines.mutex);
    return 0;
}

static void settings_say_where_they_come_from(void **state)
{
    Sql *q = *state;
    const char *of = "SELECT setting, boot_val, reset_val, source FROM pg_settings WHERE name = 'work_mem'";
    SQL(q, of, "4096|4096|4096|default\nSELECT 1\n");
    SQL(q, "ALTER DATABASE postgres SET work_mem = '5MB'", "ALTER DATABASE\n");
    Session *s = sql_session(q);
    SQL_AS(q, s, of, "5120|4096|5120|database\nSELECT 1\n");
    session_close(s);
    SQL(q, "ALTER ROLE postgres SET work_mem = '6MB'", "ALTER ROLE\n");
    s = sql_session(q);
    SQL_AS(q, s, of, "6144|4096|6144|user\nSELECT 1\n");
    SQL_AS(q, s, "SET work_mem = '7MB'", "SET\n");
    SQL_AS(q, s, of, "7168|4096|6144|session\nSELECT 1\n");
    SQL_AS(q, s, "RESET work_mem", "RESET\n");
    SQL_AS(q, s, of, "6144|4096|6144|user\nSELECT 1\n");
    session_close(s);
    SQL(q, "ALTER ROLE postgres RESET work_mem; ALTER DATABASE postgres RESET work_mem",
        "ALTER ROLE\nALTER DATABASE\n");
}

static void a_session_logs_as_it_is_set(void **state)
{
    Sql *q = *state;
    (void)logged("");
    SQL(q, "SET log_statement = 'all'; SELECT 11", "SET\n11\nSELECT 1\n");
    assert_true(logged("statement: SET log_statement = 'all'; SELECT 11")); /* above the engine's own level */
    SQL(q, "SET log_min_messages = 'fatal'", "SET\n");
    (void)logged("");
    SQL(q, "SELECT 12", "12\nSELECT 1\n");
    assert_false(logged("SELECT 12"));
    SQL(q, "RESET log_min_messages; SET log_statement = 'none'; SET log_duration = on", "RESET\nSET\nSET\n");
    (void)logged("");
    SQL(q, "SELECT 13", "13\nSELECT 1\n");
    assert_true(logged("duration: "));
    SQL(q, "RESET ALL", "RESET\n");
    (void)logged("");
    SQL(q, "SELECT 14", "14\nSELECT 1\n");
    assert_false(logged("SELECT 14"));
}

/* As the server does it: before the batch ends, and with it the error. */
static void log_division_by_zero(Session *s)
{
    Portal *p;
    Chunk *c;
    PortalState now;
    const char *text = "SELECT 1/0";
    Status st = session_submit(s, text, strlen(text));
    st = st == ST_OK ? session_next_statement(s, &p) : st;
    st = st == ST_OK ? portal_next(p, 0, &c, &now) : st;
    assert_int_equal(st, ST_DIVISION_BY_ZERO);
    session_log_error(s);
    (void)!session_end_of_batch(s);
}

static void errors_are_logged_with_their_statement(void **state)
{
    Sql *q = *state;
    log_division_by_zero(q->session);
    assert_true(logged("postgres@postgres] 22012: division by zero"));
    log_division_by_zero(q->session);
    assert_true(logged("STATEMENT: SELECT 1/0"));
    SQL(q, "SET log_min_error_statement = 'panic'", "SET\n");
    log_division_by_zero(q->session);
    assert_false(logged("STATEMENT"));
    SQL(q, "SET log_min_messages = 'log'", "SET\n");
    log_division_by_zero(q->session);
    assert_false(logged("division"));
    SQL(q, "RESET ALL", "RESET\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_say_where_they_come_from),
        cmocka_unit_test(a_session_logs_as_it_is_set),
        cmocka_unit_test(errors_are_logged_with_their_statement),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
