/*
 * distributed/balancer/view.c: the rows of rustdb_databases.
 */
#include "distributed/move/partitioner_int.h"
#include "distributed/roster/cluster_sql.h"

enum { OID_GET_DATABASES = 15955 };

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

/* `loads` may be NULL. */
static Status add_database(FnCtx *fx, SrfState *state, const DatabaseReport *report, DatabaseLoads *loads)
{
    Session *s = fx->cx->session;
    CatObject database;
    double load = 0;
    TRY(catalog_object(fx->cx, &s->view, CAT_DATABASE, report->database, &database));
    if (database.oid == 0) {
        return ST_OK;
    }
    const bool has_load = loads != NULL && loads_get(loads, report->database, &load);
    const char *reason = move_obstacle_text(report->obstacle);
    const StrView name = view_of(database.name), obstacle = view_of(reason != NULL ? reason : "");
    const void *cells[] = {&name,
                           &report->group,
                           report->node != 0 ? &report->node : NULL,
                           report->has_answered ? &report->bytes : NULL,
                           has_load ? &load : NULL,
                           reason != NULL ? &obstacle : NULL};
    return srf_add(fx, state, cells);
}

static Status get_databases(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Session *s = fx->cx->session;
    DatabaseReports reports;
    (void)values;
    if (s == NULL) {
        return ST_OK;
    }
    DatabaseLoads *loads = partitioner_has_placed_databases(s->engine) ? &s->engine->partitioner->balancer.loads : NULL;
    TRY(reports_collect(fx->cx, s->engine, REPORT_ALL, &reports));
    if (loads != NULL) {
        TRY(loads_update(fx->cx, loads, &reports));
    }
    for (uint32_t i = 0; i < reports.n; i++) {
        TRY(add_database(fx, state, &reports.v[i], loads));
    }
    return ST_OK;
}

void cluster_databases_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_DATABASES, .rows = get_databases, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}
