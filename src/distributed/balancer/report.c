/*
 * distributed/balancer/report.c: both ends of DATABASES_REPORT.
 *
 * The request is a ReportScope 1. The answer is the node 4, and for each database whose catalog the group has: its OID 4,
 * its busy time 8, its bytes 8 and its obstacle 1.
 */
#include "distributed/balancer/report.h"

#include <stdlib.h>

#include "base/minmax.h"
#include "catalog/shard/seed/seed.h"
#include "catalog/upgrade/features.h"
#include "distributed/databases/databases_int.h"
#include "session/replica/replica.h"
#include "session/stats/counts.h"
#include "session/worker.h"
#include "sysinfo/groups.h"

enum { LEADER_PATIENCE_US = 1000 * 1000 };

/* ---- in each group ---- */

typedef struct Reporting {
    GroupId here;
    ReportScope scope;
    U64Map busy_times;
    MoveObstacles obstacles;
    StrBuf *answer;
} Reporting;

static Status put_database(Ctx *cx, CatView *v, const Reporting *r, const CatDatabaseOwner *row)
{
    uint64_t busy_us = 0;
    SysSizes sizes = {0};
    MoveObstacle obstacle = OBSTACLE_NONE;
    (void)u64map_get(&r->busy_times, row->database, &busy_us);
    if (r->scope == REPORT_ALL) {
        TRY(sysinfo_database_sizes(cx, v, row->database, MEASURE_DISK, &sizes));
    }
    if (r->scope != REPORT_TIMES && MAX(row->owner, GROUP_HOME) == r->here) {
        TRY(move_obstacle_of(cx, v, &r->obstacles, row->database, &obstacle));
    }
    wire_put_u32(r->answer, row->database);
    wire_put_u64(r->answer, busy_us);
    wire_put_u64(r->answer, (uint64_t)(sizes.table + sizes.indexes));
    wire_put_u8(r->answer, obstacle);
    return ST_OK;
}

static Status put_databases(void *reporting, Ctx *cx, CatView *v)
{
    const Reporting *r = reporting;
    Oid *oids = NULL;
    uint32_t n = 0;
    TRY(catalog_database_oids(cx, v, &oids, &n));
    for (uint32_t i = 0; i < n; i++) {
        CatDatabaseOwner row;
        TRY(ctx_poll(cx));
        TRY(catalog_database_owner(cx, v, oids[i], &row));
        if (row.owner == OWNER_NONE || row.owner == r->here) {
            TRY(put_database(cx, v, r, &row));
        }
    }
    return r->answer->failed ? ctx_nomem(cx, r->answer->len) : ST_OK;
}

static GroupId group_of(const Engine *e)
{
    return e->links != NULL ? e->links->here : GROUP_HOME;
}

static Status report_here(Ctx *cx, Engine *e, ReportScope scope, StrBuf *answer)
{
    const EngineCluster *cluster = engine_cluster(e);
    Reporting r = {.here = group_of(e), .scope = scope, .answer = answer};
    wire_put_u32(answer, cluster != NULL ? (uint32_t)cluster->node_id : 0);
    u64map_init(&r.busy_times, cx->budget);
    u64map_init(&r.obstacles.by_database, cx->budget);
    Status st = database_busy_times(e, &r.busy_times) ? ST_OK : ctx_nomem(cx, r.busy_times.count * sizeof(uint64_t));
    if (st == ST_OK && scope != REPORT_TIMES) {
        st = move_obstacles_collect(cx, e, &r.obstacles);
    }
    if (st == ST_OK) {
        st = engine_transact(cx, e, put_databases, &r, NULL);
    }
    move_obstacles_done(&r.obstacles);
    u64map_done(&r.busy_times);
    return st;
}

Status databases_serve_report(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    const unsigned scope = wire_take_u8(r);
    (void)database;
    TRY(wire_check(&s->cx, r, scope <= REPORT_ALL));
    ASSERT(scope <= REPORT_ALL);
    return report_here(&s->cx, s->engine, (ReportScope)scope, answer);
}

/* ---- in the group that asks ---- */

static int compare_with_report(const void *database, const void *report)
{
    const Oid a = *(const Oid *)database, b = ((const DatabaseReport *)report)->database;
    return (a > b) - (a < b);
}

DatabaseReport *reports_find(const DatabaseReports *reports, Oid database)
{
    return reports->n > 0 ? bsearch(&database, reports->v, reports->n, sizeof *reports->v, compare_with_report) : NULL;
}

typedef struct Listing {
    Arena *arena; /* for the reports, which outlast the transaction */
    bool lists_groups;
    GroupList groups;
    DatabaseReports reports;
} Listing;

static Status list_databases(void *listing, Ctx *cx, CatView *v)
{
    Listing *l = listing;
    CatGroup *groups = NULL;
    Oid *oids = NULL;
    uint32_t n_groups = 0, n = 0;
    if (l->lists_groups) {
        TRY(catalog_groups(cx, v, &groups, &n_groups));
    }
    group_list_add(&l->groups, GROUP_HOME);
    for (uint32_t i = 0; i < n_groups; i++) {
        if (groups[i].state == GROUP_ACTIVE || groups[i].state == GROUP_DRAINING) {
            group_list_add(&l->groups, groups[i].id);
        }
    }
    TRY(catalog_database_oids(cx, v, &oids, &n));
    l->reports = (DatabaseReports){.v = ARENA_ARRAY(l->arena, DatabaseReport, n + 1U), .n = n};
    if (l->reports.v == NULL) {
        return ctx_nomem(cx, n * sizeof *l->reports.v);
    }
    for (uint32_t i = 0; i < n; i++) {
        CatDatabaseOwner row;
        ASSERT(i == 0 || oids[i - 1] < oids[i]);
        TRY(catalog_database_owner(cx, v, oids[i], &row));
        l->reports.v[i] = (DatabaseReport){
            .database = oids[i], .group = MAX(row.owner, GROUP_HOME), .is_placed = row.owner != OWNER_NONE};
    }
    return ST_OK;
}

/* A common database has bytes in every group. */
static Status take_answer(Ctx *cx, GroupId group, Str answer, const DatabaseReports *reports)
{
    WireReader r = {.left = answer};
    const uint32_t node = wire_take_u32(&r);
    const int64_t read_us = os_monotonic_us();
    while (r.left.len > 0) {
        DatabaseReport *report = reports_find(reports, wire_take_u32(&r));
        const uint64_t busy_us = wire_take_u64(&r), bytes = wire_take_u64(&r);
        const unsigned obstacle = wire_take_u8(&r);
        TRY(wire_check(cx, &r, true));
        if (report != NULL && (report->group == group || !report->is_placed)) {
            report->bytes += bytes;
        }
        if (report != NULL && report->group == group) {
            report->has_answered = true;
            report->node = node;
            report->read_us = read_us;
            report->busy_us = busy_us;
            report->obstacle = (MoveObstacle)MIN(obstacle, (unsigned)OBSTACLES);
        }
    }
    return ST_OK;
}

static Status ask_group(Ctx *cx, Engine *e, GroupId group, ReportScope scope, StrBuf *answer)
{
    const char argument = (char)scope;
    StrBuf request;
    strbuf_init(&request, cx->budget);
    databases_put_request(&(DatabasesRequest){.op = DATABASES_REPORT, .arguments = {&argument, 1}}, &request);
    const Status st =
        request.failed ? ctx_nomem(cx, request.len)
                       : remote_ask(cx, e, group, 0, CALL_DATABASES, strbuf_str(&request), LEADER_PATIENCE_US, answer);
    strbuf_done(&request);
    return st;
}

/* The group has no leader, its leader is stopping, or it has yet to follow the home group to the new format. */
static bool is_unavailable(Status st)
{
    const char *sqlstate = status_sqlstate(st);
    return strncmp(sqlstate, "08", 2) == 0 || strncmp(sqlstate, "57P", 3) == 0 ||
           st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

static Status collect_from(Ctx *cx, Engine *e, GroupId group, ReportScope scope, const DatabaseReports *reports)
{
    const bool is_here = group == group_of(e);
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = is_here ? report_here(cx, e, scope, &answer) : ask_group(cx, e, group, scope, &answer);
    if (st == ST_OK) {
        st = take_answer(cx, group, strbuf_str(&answer), reports);
    } else if (!is_here && is_unavailable(st)) {
        err_clear(cx->err);
        st = ctx_poll(cx);
    }
    strbuf_done(&answer);
    return st;
}

Status reports_collect(Ctx *cx, Engine *e, ReportScope scope, DatabaseReports *out_reports)
{
    Listing l = {.arena = cx->arena,
                 .lists_groups = e->links != NULL && feature_is_active(e->catalog, FEATURE_PLACED_DATABASES)};
    TRY(engine_transact(cx, e, list_databases, &l, NULL));
    for (uint32_t i = 0; i < l.groups.n; i++) {
        TRY(collect_from(cx, e, l.groups.v[i], scope, &l.reports));
    }
    l.reports.has_sizes = scope == REPORT_ALL;
    *out_reports = l.reports;
    return ST_OK;
}
