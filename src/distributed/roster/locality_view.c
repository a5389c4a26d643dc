/*
 * distributed/roster/locality_view.c: the rows of rustdb_locality, with the advice for a group whose work mostly crosses groups.
 */
#include "catalog/upgrade/features.h"
#include "distributed/activity.h"
#include "distributed/roster/cluster_sql.h"
#include "session/core.h"

enum { OID_GET_LOCALITY = 16164, ADVISED_FROM_COMMITS = 100 }; /* that have crossed groups */

/* NULL = none. */
static const char *advice_for(const uint64_t counts[REACHES])
{
    const uint64_t crossing = counts[REACH_REMOTE] + counts[REACH_SPANNING];
    if (crossing < ADVISED_FROM_COMMITS || crossing <= counts[REACH_LOCAL]) {
        return NULL;
    }
    return counts[REACH_REMOTE] >= counts[REACH_SPANNING]
               ? "Most transactions use the rows of another group. Keep a pool for each node with cluster_route = any "
                 "and choose it by rustdb_node_of(), or connect with cluster_key."
               : "Most transactions use several groups. Filter by the distribution key, distribute related tables by "
                 "the same key, and make small shared tables reference tables.";
}

typedef struct Listing {
    FnCtx *fx;
    SrfState *state;
} Listing;

static Status add_group(void *listing, GroupId group, const uint64_t counts[REACHES])
{
    const Listing *l = listing;
    const char *text = advice_for(counts);
    const StrView advice = text != NULL ? strview_make(text, (uint32_t)strlen(text)) : strview_make("", 0);
    StrView address;
    bool is_known = false;
    TRY(cluster_leader_address(l->fx->cx, ((Session *)l->fx->cx->session)->engine, group, l->fx->cx->arena, &address,
                               &is_known));
    const void *cells[] = {&group,
                           is_known ? &address : NULL,
                           &counts[REACH_LOCAL],
                           &counts[REACH_REMOTE],
                           &counts[REACH_SPANNING],
                           text != NULL ? &advice : NULL};
    return srf_add(l->fx, l->state, cells);
}

static Status get_locality(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = fx->cx->session;
    (void)values;
    if (s == NULL || s->engine->links == NULL || !feature_is_active(s->engine->catalog, FEATURE_LOCALITY)) {
        return ST_OK;
    }
    return activity_locality(s, fx->cx, add_group, &(Listing){fx, state});
}

void cluster_locality_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_LOCALITY, .rows = get_locality, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}
