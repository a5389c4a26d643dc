/*
 * The extended protocol's calls: prepared statements, parameters, portals that stop and go on.
 */
#include "sql_fixture.h"

static Sql fixture;

static int setup(void **state)
{
    sql_open(&fixture);
    SQL(&fixture,
        "CREATE TABLE t (a int PRIMARY KEY, b text); INSERT INTO t VALUES (1, 'x'), (2, 'y'), (3, 'z'), (4, NULL)",
        "CREATE TABLE\nINSERT 0 4\n");
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    sql_close(*state);
    return 0;
}

/* ---- calls, with answers as the fixture writes them ---- */

static const char *answer(Sql *q, Status st)
{
    if (st != ST_OK) {
        strbuf_reset(&q->answer);
        sql_put_error(q->session, &q->answer);
    }
    return st == ST_OK ? "" : q->answer.p;
}

static const char *parse(Sql *q, const char *name, const char *text, const Oid *types, uint32_t n)
{
    return answer(q, session_parse(q->session, name, text, strlen(text), types, n));
}

static SessionValue text(const char *s)
{
    return (SessionValue){.p = s, .len = s != NULL ? (uint32_t)strlen(s) : 0};
}

static const char *bind(Sql *q, const char *portal, const char *statement, const SessionValue *v, uint32_t n)
{
    Portal *p;
    return answer(q, session_bind(q->session, portal, statement, v, n, &p));
}

static const char *execute(Sql *q, const char *portal, uint64_t max_rows)
{
    Portal *p;
    strbuf_reset(&q->answer);
    if (session_portal(q->session, portal, &p) != ST_OK) {
        sql_put_error(q->session, &q->answer);
    } else {
        (void)!sql_run_portal(q->session, p, max_rows, &q->answer);
    }
    return q->answer.p;
}

static const char *sync_up(Sql *q)
{
    return answer(q, session_end_of_batch(q->session));
}

#define SAYS(call, expected) assert_string_equal(call, expected)

/* ---- tests ---- */

static void parameters(void **state)
{
    Sql *q = *state;
    const Oid *types;
    uint32_t n;
    const LogicalColumns *columns;
    SAYS(parse(q, "p", "SELECT $1 + 1, $2 || 'a', $3 FROM t WHERE a = $4", NULL, 0), "");
    assert_int_equal(session_describe_statement(q->session, "p", &types, &n, &columns), ST_OK);
    assert_int_equal(n, 4);
    assert_int_equal(types[0], OID_INT4);
    assert_int_equal(types[1], OID_TEXT);
    assert_int_equal(types[2], OID_TEXT);
    assert_int_equal(types[3], OID_INT4);
    assert_int_equal(columns->n, 3);
    const char four[] = {0, 0, 0, 2};
    const SessionValue v[] = {text("41"), text("b"), text(NULL), {.p = four, .len = 4, .binary = true}};
    SAYS(bind(q, "", "p", v, 4), "");
    SAYS(execute(q, "", 0), "42|ba|~\nSELECT 1\n");
    SAYS(bind(q, "", "p", v, 3),
         "ERROR 08P01: bind message supplies 3 parameters, but prepared statement \"p\" requires 4\n");
    SAYS(sync_up(q), "");
    const SessionValue bad[] = {text("x"), text("b"), text(NULL), text("1")};
    SAYS(bind(q, "", "p", bad, 4), "ERROR 22P02: invalid input syntax for type integer: \"x\"\n");
    SAYS(sync_up(q), "");
    SAYS(parse(q, "p", "SELECT 1", NULL, 0), "ERROR 42P05: prepared statement \"p\" already exists\n");
    SAYS(sync_up(q), "");
    session_close_statement(q->session, "p");
    SAYS(bind(q, "", "p", NULL, 0), "ERROR 26000: prepared statement \"p\" does not exist\n");
    SAYS(sync_up(q), "");
    SAYS(parse(q, "", "SELECT 1; SELECT 2", NULL, 0),
         "ERROR 42601: cannot insert multiple commands into a prepared statement\n");
    SAYS(sync_up(q), "");
    SAYS(parse(q, "", "", NULL, 0), "");
    SAYS(bind(q, "", "", NULL, 0), "");
    SAYS(execute(q, "", 0), "\n");
    SAYS(sync_up(q), "");
}

static void portals_stop_and_go_on(void **state)
{
    Sql *q = *state;
    SAYS(parse(q, "", "SELECT a FROM t ORDER BY a", NULL, 0), "");
    SAYS(bind(q, "c", "", NULL, 0), "");
    SAYS(execute(q, "c", 3), "1\n2\n3\n(more)\n");
    SAYS(execute(q, "c", 3), "4\nSELECT 1\n");
    SAYS(execute(q, "c", 3), "SELECT 0\n");
    SAYS(sync_up(q), "");
    SAYS(execute(q, "c", 3), "ERROR 34000: portal \"c\" does not exist\n");
    SAYS(sync_up(q), "");
}

/* A portal keeps its snapshot whatever else the transaction does meanwhile. */
static void portals_side_by_side(void **state)
{
    Sql *q = *state;
    SQL(q, "BEGIN", "BEGIN\n");
    SAYS(parse(q, "s", "SELECT a FROM t ORDER BY a", NULL, 0), "");
    SAYS(bind(q, "c", "s", NULL, 0), "");
    SAYS(execute(q, "c", 1), "1\n(more)\n");
    SAYS(sync_up(q), "");
    SAYS(parse(q, "", "DELETE FROM t WHERE a = 3", NULL, 0), "");
    SAYS(bind(q, "", "", NULL, 0), "");
    SAYS(execute(q, "", 0), "DELETE 1\n");
    SAYS(bind(q, "d", "s", NULL, 0), "");
    SAYS(execute(q, "d", 2), "1\n2\n(more)\n");
    SAYS(sync_up(q), "");
    SAYS(execute(q, "c", 2), "2\n3\n(more)\n");
    SAYS(execute(q, "d", 2), "4\nSELECT 1\n");
    SAYS(execute(q, "c", 2), "4\nSELECT 1\n");
    SAYS(sync_up(q), "");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    session_close_statement(q->session, "s");
}

/* A portal with a name is a cursor, also when its statement was planned before it had one. */
static void rows_are_changed_through_portals(void **state)
{
    Sql *q = *state;
    SQL(q, "BEGIN", "BEGIN\n");
    SAYS(parse(q, "s", "SELECT b FROM t WHERE a > $1", NULL, 0), "");
    SessionValue one = text("1");
    SAYS(bind(q, "", "s", &one, 1), "");
    SAYS(execute(q, "", 0), "y\nz\n~\nSELECT 3\n");
    SAYS(bind(q, "c", "s", &one, 1), "");
    SAYS(execute(q, "c", 2), "y\nz\n(more)\n");
    SAYS(parse(q, "u", "UPDATE t SET b = $1 WHERE CURRENT OF c RETURNING a, b", NULL, 0), "");
    SessionValue now = text("now");
    SAYS(bind(q, "", "u", &now, 1), "");
    SAYS(execute(q, "", 0), "3|now\nUPDATE 1\n");
    SAYS(execute(q, "c", 1), "~\n(more)\n");
    SAYS(bind(q, "", "u", &now, 1), "");
    SAYS(execute(q, "", 0), "4|now\nUPDATE 1\n");
    SAYS(execute(q, "c", 1), "SELECT 0\n");
    SAYS(bind(q, "", "u", &now, 1), "");
    SAYS(execute(q, "", 0), "ERROR 24000: cursor \"c\" is not positioned on a row\n");
    SAYS(sync_up(q), "");
    SQL(q, "ROLLBACK", "ROLLBACK\n");
    session_close_statement(q->session, "s");
    session_close_statement(q->session, "u");
}

static void changes_are_made_in_full(void **state)
{
    Sql *q = *state;
    SAYS(parse(q, "", "UPDATE t SET b = 'new' RETURNING a", NULL, 0), "");
    SAYS(bind(q, "", "", NULL, 0), "");
    SAYS(execute(q, "", 1), "1\n(more)\n");
    SAYS(sync_up(q), "");
    SQL(q, "SELECT count(*) FROM t WHERE b = 'new'", "4\nSELECT 1\n");
}

static void errors_until_sync(void **state)
{
    Sql *q = *state;
    SAYS(parse(q, "", "INSERT INTO t VALUES (9)", NULL, 0), "");
    SAYS(bind(q, "", "", NULL, 0), "");
    SAYS(execute(q, "", 0), "INSERT 0 1\n");
    SAYS(parse(q, "", "SELECT 1/0", NULL, 0), "");
    SAYS(bind(q, "", "", NULL, 0), "");
    SAYS(execute(q, "", 0), "ERROR 22012: division by zero\n");
    SAYS(sync_up(q), "");
    SQL(q, "SELECT a FROM t WHERE a = 9", "SELECT 0\n");
    /* In a block: failed, and its portals with it. */
    SQL(q, "BEGIN", "BEGIN\n");
    SAYS(parse(q, "s", "SELECT a FROM t", NULL, 0), "");
    SAYS(bind(q, "c", "s", NULL, 0), "");
    SAYS(parse(q, "", "SELECT nosuch", NULL, 0), "ERROR 42703: column \"nosuch\" does not exist at 8\n");
    SAYS(sync_up(q), "");
    assert_int_equal(session_status(q->session), 'E');
    SAYS(bind(q, "", "s", NULL, 0),
         "ERROR 25P02: current transaction is aborted, commands ignored until end of transaction block\n");
    SAYS(execute(q, "c", 0),
         "ERROR 25P02: current transaction is aborted, commands ignored until end of transaction block\n");
    SAYS(parse(q, "", "ROLLBACK", NULL, 0), "");
    SAYS(bind(q, "", "", NULL, 0), "");
    SAYS(execute(q, "", 0), "ROLLBACK\n");
    SAYS(sync_up(q), "");
    assert_int_equal(session_status(q->session), 'I');
    session_close_statement(q->session, "s");
}

static void plans_follow_definitions(void **state)
{
    Sql *q = *state;
    SAYS(parse(q, "s", "SELECT * FROM t WHERE a = $1", NULL, 0), "");
    SAYS(sync_up(q), "");
    const SessionValue v = text("1");
    SQL(q, "CREATE INDEX ON t (b); UPDATE t SET b = 'x' WHERE a = 1", "CREATE INDEX\nUPDATE 1\n");
    SAYS(bind(q, "", "s", &v, 1), "");
    SAYS(execute(q, "", 0), "1|x\nSELECT 1\n");
    SAYS(sync_up(q), "");
    SQL(q, "ALTER TABLE t ADD c int", "ALTER TABLE\n");
    SAYS(bind(q, "", "s", &v, 1), "ERROR 0A000: cached plan must not change result type\n");
    assert_string_equal(session_error(q->session)->routine, "RevalidateCachedQuery");
    SAYS(sync_up(q), "");
    SQL(q, "ALTER TABLE t DROP c", "ALTER TABLE\n");
    SAYS(bind(q, "", "s", &v, 1), "");
    SAYS(execute(q, "", 0), "1|x\nSELECT 1\n");
    SAYS(sync_up(q), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(parameters),
        cmocka_unit_test(portals_stop_and_go_on),
        cmocka_unit_test(portals_side_by_side),
        cmocka_unit_test(rows_are_changed_through_portals),
        cmocka_unit_test(changes_are_made_in_full),
        cmocka_unit_test(errors_until_sync),
        cmocka_unit_test(plans_follow_definitions),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
