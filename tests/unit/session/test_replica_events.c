/*
 * The event store and its consumers on followers, and across a failover.
 */
#include "feed/store.h"
#include "replica_fixture.h"
#include "session/feed/feeds.h"

enum { TEXT_BYTES = 256 };

/* The first value of the answer, between the two texts. */
static const char *with_value(Group *g, int node, const char *query, const char *before, const char *after,
                              char out[TEXT_BYTES])
{
    group_run(g, g->nodes[node].session, query);
    (void)snprintf(out, TEXT_BYTES, "%s%.*s%s", before, (int)strcspn(g->q.answer.p, "\n"), g->q.answer.p, after);
    return out;
}

static void tidy(Group *g, int node)
{
    MUST(&g->q.err, feed_tidy(&g->q.cx, engine_feed(g->nodes[node].engine)));
}

#define LAST "SELECT last_lsn FROM rustdb_event_store"
#define IDS_AFTER "SELECT string_agg(new->>'a', ',' ORDER BY lsn) FROM rustdb_changes('{t}', '"

static void a_cursor_goes_on(void **state)
{
    Group g;
    char from_start[TEXT_BYTES], from_cursor[TEXT_BYTES];
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int PRIMARY KEY) WITH (history = '1 day')");
    (void)with_value(&g, 0, LAST, IDS_AFTER, "')", from_start);
    group_write(&g, "INSERT INTO t VALUES (1)");
    tidy(&g, 0); /* the first commit is stored, the others may only be queued */
    group_write(&g, "INSERT INTO t VALUES (2)");
    (void)with_value(&g, 0, LAST, IDS_AFTER, "')", from_cursor);
    group_write(&g, "BEGIN; INSERT INTO t VALUES (5); PREPARE TRANSACTION 'p'");
    group_write(&g, "INSERT INTO t VALUES (3)");
    group_write(&g, "BEGIN; INSERT INTO t SELECT generate_series(100, 5000)");
    ON(&g, 2, from_start, "1,2,3\nSELECT 1\n");
    group_fail_over(&g, 1);
    group_write(&g, "INSERT INTO t VALUES (4)");
    group_write(&g, "COMMIT PREPARED 'p'");
    for (int i = 0; i < REPLICAS; i++) {
        ON(&g, i, from_cursor, "3,4,5\nSELECT 1\n");
    }
    tidy(&g, 1);
    group_sync(&g);
    tidy(&g, 2);
    assert_int_equal(feed_stats(engine_feed(g.nodes[2].engine)).queued, 0);
    ON(&g, 2, from_start, "1,2,3,4,5\nSELECT 1\n");
    group_close(&g);
}

static void a_follower_knows_what_is_gone(void **state)
{
    Group g;
    char from_start[TEXT_BYTES];
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int PRIMARY KEY) WITH (history = '1 day')");
    (void)with_value(&g, 0, LAST, IDS_AFTER, "')", from_start);
    group_write(&g, "INSERT INTO t VALUES (1)");
    feed_set_max_bytes(engine_feed(g.leader->engine), 1);
    tidy(&g, 0);
    feed_set_max_bytes(engine_feed(g.leader->engine), UINT64_MAX);
    group_write(&g, "INSERT INTO t VALUES (2)");
    assert_non_null(strstr(sql_answer_of(&g.q, g.nodes[1].session, from_start), "ERROR 72000"));
    ON(&g, 1, "SELECT new FROM rustdb_changes('{t}')", "{\"a\": 2}\nSELECT 1\n");
    group_close(&g);
}

static void the_past_is_the_same_everywhere(void **state)
{
    Group g;
    char by_time[TEXT_BYTES], by_position[TEXT_BYTES];
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int PRIMARY KEY) WITH (history = '1 day'); INSERT INTO t VALUES (1)");
    group_write(&g, "UPDATE t SET a = 2");
    (void)with_value(&g, 0, "SELECT max(time) FROM rustdb_changes('{t}')", "SET as_of = '", "'", by_time);
    (void)with_value(&g, 0, LAST, "SET as_of = '", "'", by_position);
    group_write(&g, "UPDATE t SET a = 3");
    group_fail_over(&g, 1);
    group_write(&g, "UPDATE t SET a = 4");
    for (int i = 0; i < 2 * REPLICAS; i++) {
        group_run(&g, g.nodes[i / 2].session, i % 2 == 0 ? by_time : by_position);
        ON(&g, i / 2, "SELECT * FROM t; RESET as_of; SELECT * FROM t", "2\nSELECT 1\nRESET\n4\nSELECT 1\n");
    }
    group_close(&g);
}

static void slots_survive(void **state)
{
    static const char get[] = "SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE 'table%'";
    Group g;
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t");
    group_write(&g, "SELECT pg_create_logical_replication_slot('s', 'test_decoding')");
    group_write(&g, "SELECT pg_create_logical_replication_slot('gone', 'pgoutput', true)");
    group_write(&g, "INSERT INTO t VALUES (1)");
    ON(&g, 0, get, "table public.t: INSERT: a[integer]:1\nSELECT 1\n");
    tidy(&g, 0); /* saves the slot's position */
    group_write(&g, "INSERT INTO t VALUES (2)");
    ON(&g, 1, "SELECT tablename FROM pg_publication_tables; SELECT slot_name FROM pg_replication_slots",
       "t\nSELECT 1\nSELECT 0\n");
    group_fail_over(&g, 1);
    group_write(&g, "INSERT INTO t VALUES (3)");
    ON(&g, 1, "SELECT slot_name FROM pg_replication_slots", "s\nSELECT 1\n");
    ON(&g, 1, get, "table public.t: INSERT: a[integer]:2\ntable public.t: INSERT: a[integer]:3\nSELECT 2\n");
    group_close(&g);
}

static void projections_go_on(void **state)
{
    Group g;
    (void)state;
    group_open(&g);
    group_write(&g, "CREATE TABLE t (a int); INSERT INTO t VALUES (1)");
    group_write(&g, "CREATE MATERIALIZED VIEW v WITH (incremental) AS SELECT count(*), sum(a) FROM t");
    group_write(&g, "INSERT INTO t VALUES (2)");
    group_await(&g, g.nodes[2].session, "SELECT * FROM v", "2|3\nSELECT 1\n");
    ON(&g, 2, "SELECT state FROM rustdb_projections", "active\nSELECT 1\n");
    ON(&g, 2, "SELECT rustdb_wait('v')", "ERROR 25006: cannot execute rustdb_wait() during recovery\n");
    group_write(&g, "INSERT INTO t VALUES (3)");
    group_fail_over(&g, 1);
    group_write(&g, "INSERT INTO t VALUES (4)");
    for (int i = 0; i < REPLICAS; i++) {
        group_await(&g, g.nodes[i].session, "SELECT * FROM v", "4|10\nSELECT 1\n");
    }
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cursor_goes_on),
        cmocka_unit_test(a_follower_knows_what_is_gone),
        cmocka_unit_test(the_past_is_the_same_everywhere),
        cmocka_unit_test(slots_survive),
        cmocka_unit_test(projections_go_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
