/*
 * A number of a sequence that a client has seen does not come again after a power cut. The engine has no threads, so the log is flushed
 * exactly as far as a server must before it sends the answer: to the session's gate.
 */
#include "sql_fixture.h"

#include "base/rng.h"

#define DRAW "SELECT max(nextval('s')) FROM generate_series(1, 100)" /* more than are reserved at once */

/* The answer to `seen` has a number after a '#'. That to `unseen`, which another session runs before, never reaches its client. */
static const struct Story {
    const char *unseen, *seen;
} stories[] = {
    {"", "SELECT '#' || nextval('s')"},
    {"", "BEGIN; SELECT '#' || (" DRAW ")"},
    {"", "SELECT ('#' || (" DRAW "))::int"},
    {"", "BEGIN; SAVEPOINT p; SELECT ('#' || (" DRAW "))::int"},
    {"", "BEGIN; INSERT INTO t " DRAW "; ROLLBACK; SELECT '#' || currval('s')"},
    {"", "SET synchronous_commit = off; INSERT INTO t " DRAW " RETURNING '#' || k"},
    {"", "BEGIN; SELECT '#' || setval('s', nextval('s') + 1000); ROLLBACK"},
    {"BEGIN; " DRAW, "SELECT '#' || nextval('s')"},
    {"BEGIN; " DRAW, "SELECT '#' || last_value FROM s"},
    {"SET synchronous_commit = off; INSERT INTO t " DRAW, "SELECT '#' || max(k) FROM t"},
    {"SET synchronous_commit = off; ALTER SEQUENCE s INCREMENT 7 CACHE 50", "SELECT '#' || nextval('s')"},
    {"BEGIN; ALTER SEQUENCE s RESTART; ROLLBACK", "SELECT '#' || nextval('s')"},
    {DRAW "; CHECKPOINT", "SELECT '#' || nextval('s')"},
};

static long long number_in(const char *answer)
{
    const char *mark = strchr(answer, '#');
    assert_non_null(mark);
    return mark != NULL ? atoll(mark + 1) : 0;
}

static void start(Sql *q)
{
    assert_int_equal(sql_try_open_engine(q, NULL), ST_OK);
    q->session = sql_session(q);
}

static const char *answer_sent(Sql *q, const char *text)
{
    const char *answer = sql_answer(q, text);
    assert_int_equal(wal_force(&q->cx, engine_store(q->engine), session_gate(q->session)), ST_OK);
    return answer;
}

/* `survive_seed` chooses which of the writes that were not synced are found afterwards. */
static void play(Sql *q, const struct Story *story, uint64_t survive_seed)
{
    SimDisk *survivor;
    Session *other = sql_session(q);
    assert_null(strstr(sql_answer_of(q, other, story->unseen), "ERROR"));
    long long seen = number_in(answer_sent(q, story->seen));
    simdisk_cut_now(q->disk);
    session_close(other);
    session_close(q->session);
    sql_close_engine(q, false);
    assert_int_equal(simdisk_survivor(q->disk, survive_seed, &q->err, &survivor), ST_OK);
    simdisk_free(q->disk);
    q->disk = survivor;
    start(q);
    long long next = number_in(answer_sent(q, "SELECT '#' || nextval('s')"));
    if (next <= seen) {
        fail_msg("%s / %s: %lld was seen, and %lld comes after the cut", story->unseen, story->seen, seen, next);
    }
}

static void no_number_that_was_seen_comes_again(void **state)
{
    Sql q;
    (void)state;
    sql_prepare(&q);
    q.no_threads = true;
    start(&q);
    (void)answer_sent(&q, "CREATE SEQUENCE s; CREATE TABLE t (k bigint)");
    for (size_t i = 0; i < ARRAY_LEN(stories); i++) {
        play(&q, &stories[i], 0);
        play(&q, &stories[i], mix64(i + 1));
    }
    /* One reservation spans more than half of all 64-bit numbers. */
    assert_string_equal(
        answer_sent(
            &q,
            "ALTER SEQUENCE s MINVALUE -9000000000000000000 RESTART -9000000000000000000 INCREMENT 400000000000000000"),
        "ALTER SEQUENCE\n");
    play(&q, &stories[0], 0);
    sql_close(&q);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_number_that_was_seen_comes_again)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
