/*
 * cli/stop.c: stopping a server within shutdown_timeout.
 *
 * Running statements get most of the time. The rest is for rolling back what they leave unfinished and for the last checkpoint.
 * Recovery can do both from the log, so at the deadline the process ends wherever it stands.
 *
 * An engine that has failed can do neither, so its server is only torn down, within a shorter time.
 */
#include "cli/stop.h"

#include <unistd.h>

#include "base/minmax.h"
#include "cli/cli_int.h"
#include "net/cluster/cluster.h"
#include "os/signal.h"
#include "os/thread.h"
#include "pgwire/protocol.h"

enum {
    LOOK_EVERY_US = 20000,
    SAY_EVERY_US = 2000000,
    STOP_MIN_US = 1000000,   /* with a shutdown_timeout of 0, and after a second signal */
    CLOSING_MIN_US = 500000, /* statements are ended a quarter of the time before the deadline, within these two */
    CLOSING_MAX_US = 5000000,
    LOG_WAIT_US = 1000000, /* for the last asynchronous commits, after the deadline */
    AFTER_FAILURE_US = 5000000,
};

typedef struct Stop {
    Log *log;
    const char *last_step;                          /* for the log */
    int64_t statements_until_us, until_us, said_us; /* monotonic */
    bool was_told;                                  /* a signal has begun the stop */
    _Atomic bool closed;                            /* the engine is: the thread that keeps the deadline ends */
} Stop;

static _Atomic bool
    has_failed; /* an engine of the process; the hook that sets it has no argument, like a signal's handler */

void stop_note_failure(void)
{
    atomic_store(&has_failed, true);
    os_signal_raise();
}

bool stop_has_noted_failure(void)
{
    return atomic_load(&has_failed);
}

static void plan(Stop *stop, int64_t timeout_us)
{
    const int64_t now = os_monotonic_us();
    int64_t closing_us = timeout_us / 4;
    closing_us = MAX(CLOSING_MIN_US, closing_us);
    closing_us = MIN(CLOSING_MAX_US, closing_us);
    stop->statements_until_us = now + timeout_us - closing_us;
    stop->until_us = now + MAX(timeout_us, STOP_MIN_US);
    stop->said_us = now;
}

/* Waits a moment, in which a signal or a failure may bring the deadlines forward. Returns whether it is time for a line in the log. */
static bool wait_a_moment(Stop *stop)
{
    const OsSignal signal = os_signal_wait(LOOK_EVERY_US);
    const int64_t now = os_monotonic_us();
    if ((signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_INTERRUPT) && now + STOP_MIN_US < stop->until_us) {
        log_line(stop->log, LOG_NOTICE, "told %sto stop: leaving within a second", stop->was_told ? "again " : "");
        stop->statements_until_us = now;
        stop->until_us = now + STOP_MIN_US;
    }
    if (stop_has_noted_failure() && now + AFTER_FAILURE_US < stop->until_us) {
        stop->until_us = now + AFTER_FAILURE_US;
    }
    if (now - stop->said_us < SAY_EVERY_US) {
        return false;
    }
    stop->said_us = now;
    return true;
}

static long long seconds_until(int64_t time_us)
{
    return (time_us - os_monotonic_us()) / 1000000;
}

/* Returns whether all connections have ended by *until_us, which a signal may change. A failure ends the wait. */
static bool wait_for_connections(Stop *stop, Server *server, const int64_t *until_us, const char *doing)
{
    while (server_connection_count(server) > 0 && os_monotonic_us() < *until_us && !stop_has_noted_failure()) {
        if (wait_a_moment(stop)) {
            log_line(stop->log, LOG_INFO, "stopping: %u connections %s; %lld s are left",
                     server_connection_count(server), doing, seconds_until(*until_us));
        }
    }
    return server_connection_count(server) == 0;
}

/* Synchronous commits were durable before they were acknowledged; this is for the others. */
static void flush_log(Stop *stop, Store *store)
{
    const Lsn end = wal_end(store);
    const int64_t until_us = stop->until_us + LOG_WAIT_US;
    wal_request(store, end);
    while (!lsn_le(end, wal_durable(store)) && store_state(store, NULL) == ST_OK && os_monotonic_us() < until_us) {
        os_sleep_us(LOOK_EVERY_US / 20);
    }
    if (!lsn_le(end, wal_durable(store)) && store_state(store, NULL) == ST_OK) {
        log_line(stop->log, LOG_ERROR,
                 "the log could not be written in time: the last asynchronous commits may be lost");
        _exit(EXIT_FAILED);
    }
}

static void end_connections(Stop *stop, Engine *engine, Server *server)
{
    server_drain(server);
    const bool have_finished =
        wait_for_connections(stop, server, &stop->statements_until_us, "run statements or roll back");
    if (stop_has_noted_failure()) {
        return;
    }
    if (!have_finished) {
        log_line(stop->log, LOG_NOTICE, "ending %u connections", server_connection_count(server));
        server_interrupt_all(server);
    }
    const bool ended = wait_for_connections(stop, server, &stop->until_us, "roll back");
    flush_log(stop, engine_store(engine));
    if (!ended && !stop_has_noted_failure()) {
        log_line(stop->log, LOG_WARNING,
                 "%u connections have not ended in time: stopped; the next start rolls them back",
                 server_connection_count(server));
        _exit(store_state(engine_store(engine), NULL) == ST_OK ? EXIT_WELL : EXIT_FAILED);
    }
}

/* Runs beside the closing of the engine, which it does not touch. */
static void keep_deadline(void *arg)
{
    Stop *stop = arg;
    while (!atomic_load(&stop->closed)) {
        if (os_monotonic_us() >= stop->until_us) {
            log_line(stop->log, LOG_WARNING, "%s has not ended in time: stopped; the next start recovers",
                     stop->last_step);
            _exit(stop_has_noted_failure() ? EXIT_FAILED : EXIT_WELL);
        }
        if (wait_a_moment(stop)) {
            log_line(stop->log, LOG_INFO, "stopping: waiting for %s; %lld s are left", stop->last_step,
                     seconds_until(stop->until_us));
        }
    }
}

/* NULL: there is no time limit. */
static OsThread *start_watchdog(Stop *stop)
{
    OsThread *watchdog = NULL;
    Error err;
    err_clear(&err);
    if (os_thread_start("stop", keep_deadline, stop, &err, &watchdog) != ST_OK) {
        log_error(stop->log, LOG_WARNING, &err, "stopping without a time limit");
    }
    return watchdog;
}

static void end_watchdog(Stop *stop, OsThread *watchdog)
{
    if (watchdog != NULL) {
        atomic_store(&stop->closed, true);
        os_signal_raise();
        os_thread_join(watchdog);
    }
}

/* Tells new clients and probes of the failure, until the room is closed. NULL: they get no answer. */
static WaitingRoom *report_failure(Engine *engine, const Server *server, Log *log)
{
    WaitingRoom *room = NULL;
    Listeners shared;
    Error err;
    const ServerOptions options = {.settings = engine_settings(engine), .listeners = &shared, .reports_failure = true};
    err_clear(&err);
    server_share_listeners(server, &shared);
    if (waiting_open(&options, &err, &room) != ST_OK) {
        log_error(log, LOG_WARNING, &err, "answering clients while the server ends");
    }
    return room;
}

/* A statement that does not look for interrupts, or a thread that waits for the failed disk, can hold this up for ever. */
static void tear_down(Stop *stop, Engine *engine, Server *server)
{
    stop->last_step = "the teardown of the failed engine";
    OsThread *watchdog = start_watchdog(stop);
    if (watchdog == NULL) {
        _exit(EXIT_FAILED);
    }
    WaitingRoom *room = report_failure(engine, server, stop->log);
    server_failed(server);
    server_free(server);
    engine_close(engine, false);
    waiting_close(room);
    end_watchdog(stop, watchdog);
}

static void close_with_checkpoint(Stop *stop, Engine *engine, Server *server)
{
    stop->last_step = "the last checkpoint";
    OsThread *watchdog = start_watchdog(stop);
    server_free(server);
    engine_close(engine, true);
    end_watchdog(stop, watchdog);
}

Status stop_server(Engine *engine, Server *server, Log *log, Error *err)
{
    Stop stop = {.log = log, .was_told = !stop_has_noted_failure()};
    plan(&stop, engine_setting(engine, "shutdown_timeout"));
    if (stop.was_told) {
        log_line(log, LOG_NOTICE, "told to stop: waiting for running statements");
        end_connections(&stop, engine, server);
    }
    const Status state = engine_state(engine, err);
    if (state != ST_OK) {
        stop_note_failure(); /* the thread that has met the error may not have come so far yet */
    }
    if (stop_has_noted_failure()) {
        tear_down(&stop, engine, server);
    } else {
        close_with_checkpoint(&stop, engine, server);
    }
    if (state == ST_OK && stop_has_noted_failure()) {
        return err_set(err, ST_CRASH_SHUTDOWN, "the engine has stopped; the log has the reason");
    }
    return state;
}

void stop_within(Log *log, int64_t timeout_us, void (*stop_node)(void *arg), void *arg)
{
    Stop stop = {.log = log, .last_step = "the node's work", .was_told = true};
    plan(&stop, timeout_us);
    OsThread *watchdog = start_watchdog(&stop);
    stop_node(arg);
    end_watchdog(&stop, watchdog);
}
