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

/* `loads` may be NULL if the report has the size. */
static Status add_database(FnCtx *fx, SrfState *state, const DatabaseReport *report, bool is_measured,
                           DatabaseLoads *loads)
{
    Session *s = fx->cx->session;
    CatObject database;
    double load = 0;
    uint64_t bytes = report->bytes;
    TRY(catalog_object(fx->cx, &s->view, CAT_DATABASE, report->database, &database));
    if (database.oid == 0) {
        return ST_OK;
    }
    const bool has_load =
        loads != NULL && partitioner_has_placed_databases(s->engine) && loads_get(loads, report->database, &load);
    const bool has_size = report->has_answered && (is_measured || loads_get_size(loads, report->database, &bytes));
    const char *reason = move_obstacle_text(report->obstacle);
    const StrView name = view_of(database.name), obstacle = view_of(reason != NULL ? reason : "");
    const void *cells[] = {&name,
                           &report->group,
                           report->node != 0 ? &report->node : NULL,
                           has_size ? &bytes : NULL,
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
    DatabaseLoads *loads = s->engine->partitioner != NULL ? &s->engine->partitioner->balancer.loads : NULL;
    const ReportScope scope = loads != NULL ? loads_scope_for_sizes(loads) : REPORT_ALL;
    TRY(reports_collect(fx->cx, s->engine, scope, &reports));
    if (loads != NULL) {
        TRY(loads_update(fx->cx, loads, &reports));
    }
    for (uint32_t i = 0; i < reports.n; i++) {
        TRY(add_database(fx, state, &reports.v[i], reports.has_sizes, loads));
    }
    return ST_OK;
}

void cluster_databases_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_DATABASES, .rows = get_databases, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}
