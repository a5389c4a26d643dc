/*
 * With --databases: a database that moves between the groups, and its clients. They write numbered notes, which draw
 * from a sequence, and during some moves they create a role and grant it a privilege. All of that must be there at the
 * end.
 *
 * A client finds the owner by trying the engines that lead, since the others refuse its login.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "os/thread.h"
#include "session/replica/replica.h"
#include "simulator.h"

enum { MOVES_MAX = 8 }; /* of a run, because each copies a whole catalog */

Status make_tenant(Visit *v)
{
    Engine *engine = v->engine;
    TRY(visit_run(v, "CREATE DATABASE tenant"));
    visit_end(v);
    v->database = "tenant";
    visit_adopt(v, engine);
    return visit_run(v, "CREATE TABLE notes (id int PRIMARY KEY, serial bigserial)");
}

/* ---- the engines of further groups ---- */

static Status on_ready(void *replica, Engine *engine, Error *err)
{
    Replica *r = replica;
    TRY(r->hooks.ready != NULL ? r->hooks.ready(r->hooks.arg, engine, err) : ST_OK);
    r->seat.engine = engine;
    return ST_OK;
}

static void on_promoted(void *replica, Engine *engine, uint64_t term)
{
    const Replica *r = replica;
    if (r->hooks.promoted != NULL) {
        r->hooks.promoted(r->hooks.arg, engine, term);
    }
}

static void on_reloaded(void *replica, Engine *engine)
{
    const Replica *r = replica;
    if (r->hooks.reloaded != NULL) {
        r->hooks.reloaded(r->hooks.arg, engine);
    }
}

static void on_closing(void *replica, Engine *engine, NodeClosing how)
{
    Replica *r = replica;
    machine_end_visits(&r->seat, engine);
    if (r->hooks.closing != NULL) {
        r->hooks.closing(r->hooks.arg, engine, how);
    }
}

static void on_ended(void *replica)
{
    const Replica *r = replica;
    if (r->hooks.ended != NULL) {
        r->hooks.ended(r->hooks.arg);
    }
}

static void on_releasing(void *replica)
{
    const Replica *r = replica;
    if (r->hooks.releasing != NULL) {
        r->hooks.releasing(r->hooks.arg);
    }
}

void tenant_watch_replica(World *w, NodeOptions *io_options)
{
    const Machine *m = w->machines;
    while (strcmp(m->address, io_options->address) != 0) {
        m++;
        ASSERT(m < w->machines + MACHINES);
    }
    Replica *r = mem_alloc0(&w->hardware, sizeof *r);
    MUST_HAVE(r != NULL);
    *r = (Replica){.seat = {.world = w, .number = m->number}, .hooks = io_options->hooks, .next = w->tenant.replicas};
    w->tenant.replicas = r;
    io_options->hooks = (NodeHooks){r, on_ready, on_promoted, on_reloaded, on_closing, on_ended, on_releasing};
}

static bool visit_owner(Visit *v)
{
    for (Replica *r = v->world->tenant.replicas; r != NULL; r = r->next) {
        if (r->seat.engine != NULL && !engine_is_follower(r->seat.engine) && visit_begin(v, &r->seat)) {
            return true;
        }
    }
    return visit_begin(v, machine_that_leads(v->world));
}

/* ---- clients ---- */

/* Commits the next note or role, and records what the client was told. */
static bool commit_numbered(Visit *v, Outcomes *outcomes, bool is_role)
{
    const size_t id = outcomes->n;
    MUST_HAVE(VEC_PUSH(outcomes, UNKNOWN));
    const Status st = is_role ? visit_run(v, "CREATE ROLE r%zu; GRANT SELECT ON notes TO r%zu", id, id)
                              : visit_run(v, "INSERT INTO notes VALUES (%zu)", id);
    if (st == ST_OK) {
        outcomes->v[id] = ACKNOWLEDGED;
    }
    return st == ST_OK;
}

static bool take_turn(Visit *v)
{
    Tenant *t = &v->world->tenant;
    if (t->grant_at_us != 0 && os_monotonic_us() >= t->grant_at_us) {
        t->grant_at_us = 0;
        return commit_numbered(v, &t->roles, true);
    }
    return commit_numbered(v, &t->notes, false);
}

static void pause_client(Visit *v)
{
    World *w = v->world;
    const bool is_busy = os_monotonic_us() < w->tenant.busy_until_us;
    os_park(&v->intr, 0, (int64_t)draw(w, is_busy ? 40 : 400) * MS);
}

void tenant_client_main(void *world)
{
    World *w = world;
    Visit v;
    visit_init(w, &v);
    v.database = "tenant";
    while (!w->are_clients_done) {
        if (os_monotonic_us() >= w->idle_until_us && visit_owner(&v)) {
            while (!w->are_clients_done && os_monotonic_us() >= w->idle_until_us && take_turn(&v)) {
                pause_client(&v);
            }
            visit_end(&v);
        }
        os_sleep_us((int64_t)draw(w, 200) * MS);
    }
    visit_done(&v);
}

/* ---- the operator ---- */

void move_database(World *w)
{
    Tenant *t = &w->tenant;
    char text[256];
    if (t->n_moves == MOVES_MAX) {
        return;
    }
    (void)snprintf(
        text, sizeof text,
        "SELECT rustdb_move_database('tenant', (array_agg(DISTINCT group_id))[1 + %u %% count(DISTINCT group_id)::int])"
        " FROM rustdb_shards",
        ++t->n_moves);
    w->idle_until_us = 0;
    t->busy_until_us = os_monotonic_us() + 4 * SECONDS;
    t->grant_at_us = draw(w, 2) == 0 ? os_monotonic_us() + (int64_t)draw(w, 1500) * MS : 0;
    run_at_leader(w, text);
}

/* ---- at the end ---- */

/* v->rows has ascending numbers. */
static void expect_acknowledged(const Visit *v, const Outcomes *outcomes, const char *what)
{
    char *at = v->rows.p;
    size_t id = 0;
    while (id < outcomes->n) {
        const size_t next = at != NULL && *at != '\0' ? strtoull(at, &at, 10) : outcomes->n;
        at += next < outcomes->n;
        for (; id < next; id++) {
            if (outcomes->v[id] == ACKNOWLEDGED) {
                violation(v->world, "%s %zu of the tenant was acknowledged, and is lost", what, id);
            }
        }
        id++;
    }
}

static Status check_rows(Visit *v)
{
    const Tenant *t = &v->world->tenant;
    TRY(visit_run(v, "INSERT INTO notes VALUES (-1) ON CONFLICT (id) DO UPDATE SET serial = DEFAULT"));
    TRY(visit_run(v, "SELECT id FROM notes WHERE id >= 0 ORDER BY id"));
    expect_acknowledged(v, &t->notes, "note");
    TRY(visit_run(v, "SELECT substr(rolname, 2)::int FROM pg_roles"
                     " WHERE rolname ~ '^r[0-9]+$' AND has_table_privilege(oid, 'notes', 'SELECT') ORDER BY 1"));
    expect_acknowledged(v, &t->roles, "the privilege of role");
    TRY(visit_run(v, "SELECT serial FROM notes GROUP BY 1 HAVING count(*) > 1"));
    if (v->rows.len > 0) {
        violation(v->world, "the tenant's sequence has repeated %s", v->rows.p);
    }
    return ST_OK;
}

void check_tenant(World *w)
{
    const int64_t deadline_us = os_monotonic_us() + 60 * SECONDS;
    Visit v;
    visit_init(w, &v);
    v.database = "tenant";
    while (!visit_owner(&v) || check_rows(&v) != ST_OK) {
        visit_end(&v);
        if (os_monotonic_us() > deadline_us) {
            violation(w, "the healed cluster cannot serve the tenant: %s", v.err.message != NULL ? v.err.message : "");
        }
        os_sleep_us(100 * MS);
    }
    visit_done(&v);
}
