/*
 * distributed/balancer/balancer.c: see balancer.h.
 */
#include "distributed/balancer/balancer.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "distributed/balancer/plan.h"
#include "distributed/move/partitioner_int.h"
#include "session/worker.h"

enum {
    SAMPLE_US = 10 * 1000 * 1000,
    OBSERVED_US_MIN = SAMPLE_US,   /* before a new leader of the home group trusts its loads */
    RESURVEY_US = 5 * 1000 * 1000, /* while a database cannot leave a group that must go */
    REORDER_US = 60 * 1000 * 1000, /* after the move of such a database has failed or was cancelled */
    SETBACKS_MAX = 5,
    QUEUED_MOVES_MAX = 4, /* Moves take turns, so one that is delayed does not hold up the others. */
};

typedef struct Surveyed {
    Oid database;
    double load;
    uint64_t bytes;
    MoveObstacle obstacle;
} Surveyed;

void balancer_init(Balancer *out_balancer, Budget *budget)
{
    *out_balancer = (Balancer){.surveyed = {.budget = budget}};
    loads_init(&out_balancer->loads, budget);
    u64map_init(&out_balancer->ordered_us, budget);
    u64map_init(&out_balancer->setbacks, budget);
}

void balancer_done(Balancer *b)
{
    loads_done(&b->loads);
    u64map_done(&b->ordered_us);
    u64map_done(&b->setbacks);
    VEC_DONE(&b->surveyed);
}

bool balancer_is_done(const Balancer *b, int64_t job)
{
    return b->job == job && b->awaited[0] == '\0';
}

/* ---- measuring ---- */

static Status sample(Ctx *cx, Engine *e, Balancer *b, ReportScope scope, DatabaseReports *out_reports)
{
    b->last_sample_us = os_monotonic_us();
    TRY(reports_collect(cx, e, scope, out_reports));
    b->first_sample_us = b->first_sample_us != 0 ? b->first_sample_us : b->last_sample_us;
    return loads_update(cx, &b->loads, out_reports);
}

Status balancer_sample(Ctx *cx, Engine *e, Balancer *b)
{
    DatabaseReports reports;
    const bool is_due = b->last_sample_us == 0 || os_monotonic_us() - b->last_sample_us >= SAMPLE_US;
    return is_due ? sample(cx, e, b, REPORT_TIMES, &reports) : ST_OK;
}

/* It leaves the previous survey as it is, unless every database's group answers. */
static Status survey(Ctx *cx, Engine *e, Balancer *b)
{
    DatabaseReports reports;
    TRY(sample(cx, e, b, loads_scope_for_sizes(&b->loads), &reports));
    for (uint32_t i = 0; i < reports.n; i++) {
        if (!reports.v[i].has_answered) {
            return ST_OK;
        }
    }
    b->surveyed.n = 0;
    if (!VEC_RESERVE(&b->surveyed, reports.n)) {
        return ctx_nomem(cx, reports.n * sizeof(Surveyed));
    }
    for (const DatabaseReport *r = reports.v; r < reports.v + reports.n; r++) {
        Surveyed *found = &b->surveyed.v[b->surveyed.n++];
        *found = (Surveyed){.database = r->database, .obstacle = r->obstacle};
        (void)loads_get(&b->loads, r->database, &found->load);
        (void)loads_get_size(&b->loads, r->database, &found->bytes);
    }
    b->surveyed_us = os_monotonic_us();
    return ST_OK;
}

static int compare_with_surveyed(const void *database, const void *surveyed)
{
    const Oid a = *(const Oid *)database, b = ((const Surveyed *)surveyed)->database;
    return (a > b) - (a < b);
}

/* Returns NULL for a database that is newer than the survey. */
static const Surveyed *find_surveyed(const Balancer *b, Oid database)
{
    ASSERT(b->surveyed.n > 0);
    return bsearch(&database, b->surveyed.v, b->surveyed.n, sizeof(Surveyed), compare_with_surveyed);
}

/* ---- planning ---- */

/* B1: a database is ordered once in a round, unless it is still in a group that must go. */
static bool may_order(const Balancer *b, const PlanDatabase *d)
{
    uint64_t ordered_us = 0;
    return !u64map_get(&b->ordered_us, d->database, &ordered_us) ||
           (!group_list_has(&b->active, d->group) && os_monotonic_us() - (int64_t)ordered_us >= REORDER_US);
}

static PlanDatabase describe(const Balancer *b, const CatDatabaseOwner *row, Roster *roster)
{
    const Surveyed *found = find_surveyed(b, row->database);
    const RosterJob *move = roster_database_move(roster, row->database);
    PlanDatabase d = {.database = row->database,
                      .group = move != NULL ? move->group : MAX(row->owner, GROUP_HOME),
                      .is_placed = row->owner != OWNER_NONE};
    if (found != NULL) {
        d.load = found->load;
        d.bytes = found->bytes;
        /* A move waits for the conversion of a database that is common, but need not stay so. */
        d.is_placed |= found->obstacle == OBSTACLE_COMMON;
        d.may_move = move == NULL && may_order(b, &d) &&
                     (found->obstacle == OBSTACLE_NONE || found->obstacle == OBSTACLE_COMMON);
    }
    return d;
}

static Status make_input(Ctx *cx, const Balancer *b, const ShardLayout *layout, Roster *roster, PlanInput *out_input)
{
    PlanDatabase *databases = ARENA_ARRAY(cx->arena, PlanDatabase, layout->n_databases + 1U);
    if (databases == NULL) {
        return ctx_nomem(cx, layout->n_databases * sizeof *databases);
    }
    for (uint32_t i = 0; i < layout->n_databases; i++) {
        databases[i] = describe(b, &layout->databases[i].row, roster);
    }
    *out_input = (PlanInput){databases, layout->n_databases, b->active};
    return ST_OK;
}

/* ---- ordering ---- */

typedef struct Order {
    PlannedMove move;
    bool is_given;
} Order;

/* A move that an administrator has just ordered is not replaced. */
static Status give_order(void *order, Ctx *cx, Roster *r)
{
    Order *o = order;
    const Oid database = o->move.database->database;
    (void)cx;
    o->is_given = roster_database_move(r, database) == NULL &&
                  roster_start_database_move(r, database, o->move.to, os_wall_us()) != NULL;
    return ST_OK;
}

static Status order_move(Ctx *cx, Engine *e, Balancer *b, PlannedMove move, Roster **io_roster)
{
    Order order = {.move = move};
    Lsn gate = LSN_NONE;
    TRY(jobs_edit(cx, e, give_order, &order, io_roster, &gate));
    if (order.is_given && !u64map_put(&b->ordered_us, move.database->database, (uint64_t)os_monotonic_us())) {
        return ctx_nomem(cx, b->ordered_us.count * sizeof(uint64_t));
    }
    return engine_await_log(cx, e, gate);
}

bool balancer_gives_up(Balancer *b, Oid database, GroupId owner)
{
    uint64_t ordered_us = 0, n = 0;
    if (b->job == 0 || !u64map_get(&b->ordered_us, database, &ordered_us) || !group_list_has(&b->active, owner)) {
        return false;
    }
    (void)u64map_get(&b->setbacks, database, &n);
    return ++n >= SETBACKS_MAX || !u64map_put(&b->setbacks, database, n);
}

static uint32_t count_moves(const Roster *r)
{
    uint32_t n = 0;
    for (const RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        n += job->kind == JOB_MOVE_DATABASE && job->state == JOB_RUNNING;
    }
    return n;
}

/* ---- a step ---- */

static void await(Balancer *b, const char *what)
{
    (void)snprintf(b->awaited, sizeof b->awaited, "%s", what);
}

/* Returns a database that is in a group which must go, or NULL. */
static const CatDatabaseOwner *find_stranded(const Balancer *b, const ShardLayout *layout)
{
    for (const LayoutDatabase *d = layout->databases; d < layout->databases + layout->n_databases; d++) {
        if (d->row.owner != OWNER_NONE && !group_list_has(&b->active, d->row.owner)) {
            return &d->row;
        }
    }
    return NULL;
}

static Status read_database(void *object, Ctx *cx, CatView *v)
{
    return catalog_object(cx, v, CAT_DATABASE, ((CatObject *)object)->oid, object);
}

static Status await_stranded(Ctx *cx, Engine *e, Balancer *b, const CatDatabaseOwner *row)
{
    const Surveyed *found = find_surveyed(b, row->database);
    const char *obstacle = found != NULL ? move_obstacle_text(found->obstacle) : NULL;
    CatObject database = {.oid = row->database};
    TRY(engine_transact(cx, e, read_database, &database, NULL));
    (void)snprintf(b->awaited, sizeof b->awaited, "database \"%s\" to leave group %u%s%s", database.name, row->owner,
                   obstacle != NULL ? ", but " : "", obstacle != NULL ? obstacle : "");
    return os_monotonic_us() - b->surveyed_us >= RESURVEY_US ? survey(cx, e, b) : ST_OK;
}

static Status order_next(Ctx *cx, Engine *e, Balancer *b, const ShardLayout *layout, Roster **io_roster)
{
    PlanInput input;
    TRY(make_input(cx, b, layout, *io_roster, &input));
    PlannedMove move = plan_evacuation(&input);
    if (move.database == NULL && layout->is_spreading) {
        move = plan_leveling(&input);
    }
    const uint32_t n_moves = count_moves(*io_roster);
    if (move.database != NULL || n_moves > 0) {
        await(b, "databases to move");
        return move.database != NULL && n_moves < QUEUED_MOVES_MAX ? order_move(cx, e, b, move, io_roster) : ST_OK;
    }
    const CatDatabaseOwner *stranded = find_stranded(b, layout);
    await(b, "");
    return stranded != NULL ? await_stranded(cx, e, b, stranded) : ST_OK;
}

static void begin_round(Balancer *b, int64_t job, const GroupList *active)
{
    b->job = job;
    b->active = *active;
    b->surveyed.n = 0;
    u64map_clear(&b->ordered_us);
    u64map_clear(&b->setbacks);
}

static bool may_have_work(const Balancer *b, const ShardLayout *layout)
{
    bool has_own_databases = false;
    for (uint32_t i = 0; i < layout->n_databases; i++) {
        has_own_databases |= !layout->databases[i].must_stay_common;
    }
    return (layout->is_spreading && has_own_databases && b->active.n > 1) || find_stranded(b, layout) != NULL;
}

Status balancer_step(Ctx *cx, Engine *e, Balancer *b, const ShardLayout *layout, uint32_t n_nodes, Roster **io_roster)
{
    const RosterJob *job = roster_rebalancing(*io_roster);
    const GroupList active = layout_active_groups(layout);
    await(b, "");
    if (job == NULL || !policy_has_groups(layout, n_nodes)) {
        b->job = 0;
        return ST_OK;
    }
    if (b->job != job->id || b->active.n != active.n ||
        memcmp(b->active.v, active.v, active.n * sizeof *active.v) != 0) {
        begin_round(b, job->id, &active);
    }
    if (!may_have_work(b, layout)) {
        return ST_OK;
    }
    await(b, "the groups to report the loads of their databases");
    TRY(balancer_sample(cx, e, b));
    const bool has_choice = active.n > 1; /* In a restore all databases go to the home group, whatever their loads. */
    if (b->surveyed.n == 0 && (!has_choice || os_monotonic_us() - b->first_sample_us >= OBSERVED_US_MIN)) {
        TRY(survey(cx, e, b));
    }
    return b->surveyed.n > 0 ? order_next(cx, e, b, layout, io_roster) : ST_OK;
}
