/*
 * distributed/balancer/choose.c: see choose.h.
 */
#include "distributed/balancer/choose.h"

#include "base/minmax.h"
#include "catalog/shard/seed/seed.h"
#include "distributed/balancer/plan.h"
#include "distributed/move/partitioner_int.h"

static Status describe(Session *s, Oid database, PlanDatabase *out)
{
    Partitioner *partitioner = s->engine->partitioner;
    CatDatabaseOwner row;
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    *out =
        (PlanDatabase){.database = database, .group = MAX(row.owner, GROUP_HOME), .is_placed = row.owner != OWNER_NONE};
    if (partitioner != NULL) {
        (void)loads_get(&partitioner->balancer.loads, database, &out->load);
    }
    return ST_OK;
}

Status balancer_choose_group(Session *s, GroupId *out_group)
{
    CatGroup *groups = NULL;
    Oid *oids = NULL;
    uint32_t n_groups = 0, n = 0;
    ASSERT(session_group(s) == GROUP_HOME);
    TRY(catalog_groups(&s->cx, &s->view, &groups, &n_groups));
    TRY(catalog_database_oids(&s->cx, &s->view, &oids, &n));
    PlanDatabase *databases = ARENA_ARRAY(s->cx.arena, PlanDatabase, n + 1U);
    if (databases == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *databases);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(describe(s, oids[i], &databases[i]));
    }
    const GroupList active = layout_active_groups(&(ShardLayout){.groups = groups, .n_groups = n_groups});
    *out_group = plan_group_for_new(&(PlanInput){databases, n, active});
    return ST_OK;
}
