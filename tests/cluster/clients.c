/*
 * The clients. A writer moves money between two accounts and leaves a receipt in the same transaction. A reader must see every
 * receipt that anybody knew of before it began, and balances that add up.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "cluster/route/route.h"
#include "os/sim/sched_machine.h"
#include "os/thread.h"
#include "session/replica/replica.h"
#include "simulator.h"

enum { TEXT_BYTES = 1024 };

Status make_tables(Visit *v)
{
    const char *with = v->world->has_shards ? "WITH (distributed_by = 'id', shards = 6)" : "";
    return visit_run(v,
                     "CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL) %s;"
                     "INSERT INTO accounts SELECT i, 0 FROM generate_series(0, %d) i;"
                     "CREATE TABLE receipts (id int PRIMARY KEY, serial bigserial %s, payer int, payee int,"
                     "    amount int) %s;"
                     "CREATE TABLE ballast (id int, filling text);"
                     "ALTER TABLE ballast ALTER filling SET STORAGE EXTERNAL;"
                     "CREATE VIEW shape AS SELECT 0 AS number;",
                     with, ACCOUNTS - 1, v->world->has_shards ? "" : "UNIQUE", with);
}

/* ---- visits ---- */

void visit_init(World *w, Visit *v)
{
    *v = (Visit){.world = w};
    err_clear(&v->err);
    ctx_init(&v->cx, &v->err, &w->hardware, NULL);
    v->cx.intr = &v->intr;
    strbuf_init(&v->rows, &w->hardware);
}

void visit_done(Visit *v)
{
    visit_end(v);
    strbuf_done(&v->rows);
}

static bool open_session(Visit *v, Engine *engine)
{
    /* A timeout tries cancelling, but could hide a wait without a bound. */
    const char *const settings[] = {"statement_timeout", v->is_patient ? "0" : "5s", "cluster_offload_cost", "-1"};
    const SessionOptions options = {.user = "postgres",
                                    .database = v->database != NULL ? v->database : "postgres",
                                    .pid = engine_new_pid(engine),
                                    .settings = settings,
                                    .n_settings = ARRAY_LEN(settings) / 2};
    Session *session = NULL;
    err_clear(&v->err);
    v->engine = engine;
    const Status st = session_open(&v->cx, engine, &options, &session);
    v->session = session;
    return st == ST_OK && atomic_load(&v->intr) == 0;
}

void visit_adopt(Visit *v, Engine *engine)
{
    must(v->world, open_session(v, engine) ? ST_OK : v->err.status, &v->err, "opening a session");
}

bool visit_enter(Visit *v, Machine *m)
{
    ASSERT(v->machine == NULL);
    if (m == NULL || m->engine == NULL) {
        return false;
    }
    atomic_store(&v->intr, 0);
    v->machine = m;
    v->next = m->visits;
    m->visits = v;
    sched_enter_machine(m->number);
    return true;
}

bool visit_begin(Visit *v, Machine *m)
{
    if (visit_enter(v, m) && !open_session(v, m->engine)) {
        visit_end(v);
    }
    return v->machine != NULL;
}

void visit_end(Visit *v)
{
    Session *session = v->session;
    v->session = NULL;
    if (session != NULL) {
        session_close(session);
    }
    if (v->machine != NULL) {
        Visit **at = &v->machine->visits;
        while (*at != v) {
            at = &(*at)->next;
        }
        *at = v->next;
        v->machine = NULL;
        sched_enter_machine(0);
    }
}

static Status take_rows(Visit *v, Portal *portal)
{
    for (;;) {
        Chunk *chunk = NULL;
        PortalState state;
        TRY(portal_next(portal, 0, &chunk, &state));
        if (chunk == NULL) {
            return ST_OK;
        }
        const LogicalColumns *columns = portal_columns(portal);
        for (uint32_t i = 0; i < chunk_rows(chunk) * columns->n; i++) {
            const uint32_t row = sel_row(chunk->sel, i / columns->n), column = i % columns->n;
            const Vector *values = &chunk->columns[column];
            if (!vec_is_null(values, row)) {
                TRY(session_write_value(v->session, &columns->v[column].type, vec_at(values, row), false, &v->rows));
            }
            strbuf_putc(&v->rows, '|');
        }
    }
}

static Status run_batch(Visit *v, const char *text)
{
    Portal *portal = NULL;
    Status st = session_submit(v->session, text, strlen(text));
    while (st == ST_OK && (st = session_next_statement(v->session, &portal)) == ST_OK) {
        strbuf_reset(&v->rows);
        st = take_rows(v, portal);
    }
    if (st != ST_END) {
        err_copy(&v->err, session_error(v->session));
    }
    const Status ended = session_end_of_batch(v->session);
    if (st == ST_END && ended != ST_OK) {
        err_copy(&v->err, session_error(v->session));
    }
    return st == ST_END ? ended : st;
}

/* Faults explain failures of connections, transactions, resources and roles. They explain no wrong data and no missing table. */
static void check_failure(const Visit *v, const char *text)
{
    static const char *const excused[] = {"08", "25", "40", "53", "55", "57", "58", "72"};
    for (size_t i = 0; i < ARRAY_LEN(excused); i++) {
        if (strncmp(v->err.sqlstate, excused[i], 2) == 0) {
            return;
        }
    }
    if (strstr(text, "rustdb_") == NULL || strncmp(v->err.sqlstate, "XX", 2) == 0) {
        violation(v->world, "\"%s\" has failed on m%u with %s: %s", text, v->machine != NULL ? v->machine->number : 0,
                  v->err.sqlstate, v->err.message);
    }
}

static Status run_text(Visit *v, const char *text)
{
    err_clear(&v->err);
    TRY(ctx_poll(&v->cx));
    v->running = text;
    v->running_since_us = os_monotonic_us();
    Status st = run_batch(v, text);
    if (st != ST_OK) {
        check_failure(v, text);
    } else {
        st = wal_wait(&v->cx, engine_store(v->engine), session_gate(v->session));
    }
    v->running = NULL;
    return st;
}

Status visit_run(Visit *v, const char *fmt, ...)
{
    char text[TEXT_BYTES];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    return run_text(v, text);
}

static Status confirm(Visit *v)
{
    err_clear(&v->err);
    TRY(ctx_poll(&v->cx));
    return router_confirm_read(&v->cx, cluster_node_router(v->machine->node), 0, 2 * SECONDS);
}

bool visit_once(Visit *v, Machine *m, const char *fmt, ...)
{
    char text[TEXT_BYTES];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (!visit_begin(v, m)) {
        return false;
    }
    const bool is_done = confirm(v) == ST_OK && run_text(v, text) == ST_OK;
    note(v->world, "m%u: %s: %.100s", m->number, text, is_done ? v->rows.p : v->err.message);
    visit_end(v);
    return is_done;
}

/* ---- what clients do ---- */

static void learn_count(World *w, uint64_t count)
{
    w->known_count = count > w->known_count ? count : w->known_count;
}

bool write_receipt(Visit *v)
{
    World *w = v->world;
    const size_t id = w->receipts.n;
    const int payer = (int)draw(w, ACCOUNTS - 1), payee = payer + 1 + (int)draw(w, (uint64_t)(ACCOUNTS - 1 - payer));
    const int amount = (int)draw(w, 1000);
    MUST_HAVE(VEC_PUSH(&w->receipts, ROLLED_BACK));
    if (visit_run(v,
                  "BEGIN; INSERT INTO receipts (id, payer, payee, amount) VALUES (%zu, %d, %d, %d);"
                  "UPDATE accounts SET balance = balance - %d WHERE id = %d;"
                  "UPDATE accounts SET balance = balance + %d WHERE id = %d",
                  id, payer, payee, amount, amount, payer, amount, payee) != ST_OK) {
        return false;
    }
    os_park(&v->intr, 0, (int64_t)draw(w, 4) == 0 ? 30 * MS : 0);
    if (draw(w, 10) == 0) {
        return visit_run(v, "ROLLBACK") == ST_OK && write_receipt(v);
    }
    w->receipts.v[id] = UNKNOWN;
    if (visit_run(v, "COMMIT") != ST_OK) {
        return false;
    }
    w->receipts.v[id] = ACKNOWLEDGED;
    w->last_acknowledged = (int64_t)id;
    learn_count(w, ++w->acknowledged_count);
    return true;
}

static int64_t next_number(const char **io_text)
{
    char *end = NULL;
    const int64_t number = strtoll(*io_text, &end, 10);
    ASSERT(*end == '|');
    *io_text = end + 1;
    return number;
}

/* With a pause, the snapshot grows old while the leader purges. */
static bool read_receipts(Visit *v)
{
    static const char query[] =
        "SELECT count(*), count(*) FILTER (WHERE id = %" PRId64 "),"
        " (SELECT sum(balance) FROM accounts), (SELECT count(*) FROM accounts),"
        " (SELECT number FROM shape), (SELECT last_value FROM receipts_serial_seq) FROM receipts";
    World *w = v->world;
    const uint64_t known_count = w->known_count, shape = w->shape;
    const int64_t newest = w->last_acknowledged;
    const bool pauses = draw(w, 8) == 0;
    if (confirm(v) != ST_OK || (pauses && visit_run(v, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1") != ST_OK)) {
        return false;
    }
    os_park(&v->intr, 0, pauses ? (int64_t)draw(w, 1500) * MS : 0);
    if (visit_run(v, query, newest) != ST_OK) {
        return false;
    }
    const char *at = v->rows.p;
    const uint64_t count = (uint64_t)next_number(&at);
    const bool has_newest = next_number(&at) == 1 || newest < 0;
    const int64_t balance = next_number(&at);
    const bool adds_up = next_number(&at) == ACCOUNTS && balance == 0;
    if (count < known_count || !has_newest || !adds_up || (uint64_t)next_number(&at) < shape) {
        violation(w,
                  "m%u has answered %s when %" PRIu64 " receipts, receipt %" PRId64 " and shape %" PRIu64 " were known",
                  v->machine->number, v->rows.p, known_count, newest, shape);
    }
    learn_count(w, count);
    w->read_count++;
    return !pauses || visit_run(v, "COMMIT") == ST_OK;
}

/* One at a time, so that the number only rises. */
static bool reshape(Visit *v)
{
    World *w = v->world;
    const uint64_t number = (uint64_t)os_monotonic_us() / MS;
    if (w->is_reshaping) {
        return true;
    }
    w->is_reshaping = true;
    const bool is_done = visit_run(v, "CREATE OR REPLACE VIEW shape AS SELECT %" PRIu64 " AS number; %s", number,
                                   draw(w, 2) == 0 ? "CREATE INDEX IF NOT EXISTS by_payer ON receipts (payer)"
                                                   : "DROP INDEX IF EXISTS by_payer") == ST_OK;
    w->shape = is_done ? number : w->shape;
    w->is_reshaping = false;
    return is_done;
}

static bool take_turn(Visit *v)
{
    const uint64_t choice = engine_is_follower(v->engine) ? 0 : draw(v->world, 30);
    if (choice < 6) {
        return read_receipts(v);
    }
    return choice == 6 ? reshape(v) : choice == 7 ? visit_run(v, "CHECKPOINT") == ST_OK : write_receipt(v);
}

static bool has_work(const World *w)
{
    return !w->are_clients_done && os_monotonic_us() >= w->idle_until_us;
}

void client_main(void *world)
{
    World *w = world;
    Visit v;
    visit_init(w, &v);
    while (!w->are_clients_done) {
        Machine *m = w->has_shards || draw(w, 2) == 0 ? machine_that_leads(w) : &w->machines[draw(w, MACHINES)];
        v.is_patient = draw(w, 2) == 0;
        if (has_work(w) && visit_begin(&v, m)) {
            for (uint64_t turns = draw(w, 12); turns-- > 0 && has_work(w) && take_turn(&v);) {
                os_park(&v.intr, 0, (int64_t)draw(w, 300) * MS);
            }
            visit_end(&v);
        }
        os_sleep_us((int64_t)draw(w, 50) * MS);
    }
    visit_done(&v);
}

/* ---- at the end ---- */

static void check_receipts(const Visit *v)
{
    const World *w = v->world;
    const char *at = v->rows.p;
    int64_t next = *at != '\0' ? next_number(&at) : -1;
    uint64_t count = 0;
    for (size_t id = 0; id < w->receipts.n; id++) {
        const bool is_there = next == (int64_t)id;
        if (w->receipts.v[id] == (is_there ? ROLLED_BACK : ACKNOWLEDGED)) {
            violation(w, "receipt %zu was %s", id,
                      is_there ? "rolled back, and is there" : "acknowledged, and is lost");
        }
        count += is_there;
        next = !is_there ? next : *at != '\0' ? next_number(&at) : -1;
    }
    if (next != -1 || count < w->known_count) {
        violation(w, "there are %" PRIu64 " receipts, and a client has seen %" PRIu64, count, w->known_count);
    }
}

Status check_contents(Visit *v)
{
    TRY(v->machine != NULL ? confirm(v) : ST_OK);
    TRY(visit_run(v, "SELECT id FROM receipts ORDER BY id"));
    check_receipts(v);
    TRY(visit_run(v, "SELECT a.id FROM accounts a WHERE balance <> (SELECT coalesce(sum(CASE a.id WHEN payer THEN"
                     " -amount WHEN payee THEN amount END), 0) FROM receipts)"));
    if (v->rows.len > 0) {
        violation(v->world, "the balances of the accounts %s do not match the receipts", v->rows.p);
    }
    TRY(visit_run(v, "SELECT serial FROM receipts GROUP BY 1 HAVING count(*) > 1"));
    if (v->rows.len > 0) {
        violation(v->world, "the sequence has repeated %s", v->rows.p);
    }
    if (v->world->has_shards) { /* Only the leader is asked, so there is nothing to compare. */
        return ST_OK;
    }
    return visit_run(v, "SELECT (SELECT md5(string_agg(r::text || ctid::text, '' ORDER BY id)) FROM receipts r),"
                        " (SELECT md5(string_agg(a::text || ctid::text, '' ORDER BY id)) FROM accounts a),"
                        " (SELECT sum(hashtext(filling)) FROM ballast), (SELECT number FROM shape)");
}
