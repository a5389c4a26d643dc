/*
 * cli/migrate/waits.c: names the sessions that a step waits for, through sessions of its own (see migrate.h).
 *
 * It only informs, so its failures are ignored. But it also cancels a pg_dump that waits too long: that program limits
 * only the wait of its LOCK TABLE.
 */
#include "cli/migrate/migrate.h"
#include "os/thread.h"

enum { LOOK_US = 230 * 1000 }; /* out of step with the attempts of endpoint_run_politely */

typedef struct Lookout {
    Endpoint session;
    Error err;
    bool has_failed;
    U64Map named; /* process IDs */
} Lookout;

/* A prepared transaction has the process ID 0. */
static Status look(const Migration *m, Lookout *l)
{
    Endpoint *c = &l->session;
    ClientRows blockers;
    arena_reset(&c->arena);
    TRY(ASK(
        c, &blockers,
        "SELECT b, CASE b WHEN 0 THEN 'PREPARED TRANSACTION ' || (SELECT string_agg(gid, ', ') FROM pg_prepared_xacts)"
        " ELSE 'SESSION ' || b END, concat('the step waits for it in the %s', ': ' || nullif(" SESSION_TEXT ", '')),"
        " CASE WHEN w.application_name = %L AND now() - w.query_start > %L THEN pg_cancel_backend(w.pid) END"
        " FROM pg_stat_activity w CROSS JOIN unnest(pg_blocking_pids(w.pid)) b LEFT JOIN pg_stat_activity a ON a.pid"
        " = b WHERE w.wait_event_type = 'Lock' AND w.datname = current_database() AND now() - coalesce(w.query_start,"
        " w.backend_start) > '20 ms' AND (w.application_name LIKE 'rustdb migrate%%' OR concat(w.application_name,"
        " w.backend_type) LIKE 'logical replication%%')",
        c->address->role, m->dump_session, arena_printf(&c->arena, "%d s", c->address->wait_s)));
    for (size_t i = 0; i < blockers.n; i++) {
        const uint64_t key = (uint64_t)rows_number(&blockers, i, 0) + 1;
        uint64_t unused = 0;
        if (!u64map_get(&l->named, key, &unused) && u64map_put(&l->named, key, 0)) {
            report_finding(m->report, SEVERITY_NOTE, rows_text(&blockers, i, 1), rows_text(&blockers, i, 2), NULL);
        }
    }
    return ST_OK;
}

/* The target may not exist yet. Any other failure is final, so that a wrong password is not sent again and again. */
static void connect_and_look(const Migration *m, const Address *address, Lookout *l)
{
    if (l->has_failed) {
        return;
    }
    err_clear(&l->err);
    if ((l->session.address == NULL && endpoint_open(&l->session, address, (EndpointKind){0}, &l->err) != ST_OK) ||
        look(m, l) != ST_OK) {
        l->has_failed = strcmp(l->err.sqlstate, "3D000") != 0;
        endpoint_close(&l->session);
    }
}

static void watch(void *arg)
{
    Waits *waits = arg;
    const Migration *m = waits->migration;
    Lookout source = {.has_failed = m->given->from == NULL}, target = {.has_failed = m->given->to == NULL};
    Budget budget;
    budget_init(&budget, "waits", NULL, 0, 0);
    u64map_init(&source.named, &budget);
    u64map_init(&target.named, &budget);
    for (int64_t due_us = os_monotonic_us() + SECOND_US / 2; !atomic_load(&waits->is_ending); os_sleep_us(POLL_US)) {
        if (os_monotonic_us() >= due_us) {
            connect_and_look(m, &m->from, &source);
            connect_and_look(m, &m->to, &target);
            due_us = os_monotonic_us() + LOOK_US;
        }
    }
    endpoint_close(&source.session);
    endpoint_close(&target.session);
    u64map_done(&source.named);
    u64map_done(&target.named);
    budget_done(&budget);
}

Status waits_watch(Migration *m, Waits *io_waits)
{
    io_waits->migration = m;
    return os_thread_start("waits", watch, io_waits, &m->err, &io_waits->thread);
}

void waits_end(Waits *waits)
{
    atomic_store(&waits->is_ending, true);
    os_thread_join(waits->thread);
}
