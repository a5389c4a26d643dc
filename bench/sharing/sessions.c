/*
 * Sessions of the library, each on its own thread, that take turns after every statement, for sharing.py.
 *
 *     sessions SESSIONS ROUNDS SETUP STEP...
 *
 * A round runs each STEP, a prepared statement, in each session. As many rounds come first as a warm-up. $1 is a number
 * that no other session or round has.
 */
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#include "request.h"
#include "rustdb.h"

enum { SESSIONS_MAX = 64, STEPS_MAX = 16, FIRST_STEP_ARG = 4 };

static rdb_engine *engine;
static sem_t turns[SESSIONS_MAX];
static long n_sessions, n_rounds, n_steps;
static char **steps;

static void check(bool is_good, const char *message)
{
    if (!is_good) {
        (void)fprintf(stderr, "sessions: %s\n", message);
        _Exit(1);
    }
}

static rdb_conn *connect_and_run(const char *sql)
{
    rdb_error error;
    rdb_conn *conn = rdb_connect(engine, "postgres", "postgres", &error);
    check(conn != NULL, error.message);
    const int result = rdb_exec(conn, sql);
    check(result == RDB_OK, rdb_last_error(conn)->message);
    return conn;
}

static void run_step(rdb_conn *conn, rdb_stmt *statement, long step, long number)
{
    VALGRIND_DO_CLIENT_REQUEST_STMT(REQUEST_STEP, step, 0, 0, 0, 0);
    if (rdb_parameter_count(statement) > 0) {
        rdb_bind_int64(statement, 1, number);
    }
    int result = RDB_ROW;
    while (result == RDB_ROW) {
        result = rdb_step(statement);
    }
    VALGRIND_DO_CLIENT_REQUEST_STMT(REQUEST_STEP, STEP_NONE, 0, 0, 0, 0);
    check(result == RDB_DONE, rdb_last_error(conn)->message);
}

static void *session_main(void *turn)
{
    const long self = (sem_t *)turn - turns, n = n_steps;
    rdb_conn *conn = connect_and_run("set synchronous_commit = off");
    rdb_stmt *statements[STEPS_MAX] = {0};
    for (long i = 0; i < n; i++) {
        statements[i] = rdb_prepare(conn, steps[i]);
        check(statements[i] != NULL, rdb_last_error(conn)->message);
    }
    for (long round = 0; round < 2 * n_rounds; round++) {
        for (long i = 0; i < n; i++) {
            sem_wait(turn);
            run_step(conn, statements[i], round < n_rounds ? STEP_WARM_UP : i + 1, self * 2 * n_rounds + round);
            sem_post(&turns[(self + 1) % n_sessions]);
        }
    }
    for (long i = 0; i < n; i++) {
        rdb_free(statements[i]);
    }
    rdb_disconnect(conn);
    return NULL;
}

int main(int argc, char **argv)
{
    static const char *const settings[] = {"buffer_pool_size", "128MB", "memory_limit", "256MB", NULL};
    pthread_t threads[SESSIONS_MAX] = {0};
    rdb_error error;
    n_steps = argc - FIRST_STEP_ARG;
    check(n_steps > 0 && n_steps <= STEPS_MAX, "usage: sessions SESSIONS ROUNDS SETUP STEP...");
    steps = argv + FIRST_STEP_ARG;
    n_sessions = strtol(argv[1], NULL, 10);
    n_rounds = strtol(argv[2], NULL, 10);
    check(n_sessions > 0 && n_sessions <= SESSIONS_MAX, "SESSIONS must be 1 to 64");
    engine = rdb_open(NULL, &(rdb_options){.settings = settings}, &error);
    check(engine != NULL, error.message);
    rdb_disconnect(connect_and_run(argv[3]));
    rdb_disconnect(connect_and_run("vacuum analyze"));
    for (long i = 0; i < n_sessions; i++) {
        sem_init(&turns[i], 0, 0);
        check(pthread_create(&threads[i], NULL, session_main, &turns[i]) == 0, "cannot start a thread");
    }
    sem_post(&turns[0]);
    for (long i = 0; i < n_sessions; i++) {
        pthread_join(threads[i], NULL);
    }
    rdb_close(engine);
    return 0;
}
