/*
 * distributed/link/aligned.c: see aligned.h. The owner of the view is the session itself.
 */
#include "distributed/link/aligned.h"

#include "catalog/shard/placement.h"
#include "distributed/link/link_int.h"
#include "txn/distributed.h"

static GroupList groups_with_shards(const LogicalStatement *l)
{
    GroupList groups = {0};
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        for (uint32_t k = 0; cat_is_distributed(rel) && k < rel->placement->colocation.groups.n; k++) {
            group_list_add(&groups, rel->placement->colocation.groups.v[k]);
        }
    }
    return groups;
}

Status aligned_view_begin(Session *s, const LogicalStatement *l)
{
    const GroupList groups = groups_with_shards(l);
    bool is_current = false;
    ASSERT(aligned_view(s) == NULL);
    if (groups.n == 0 || (s->engine->links == NULL && groups.n == 1 && groups.v[0] == GROUP_HOME)) {
        return ST_OK;
    }
    TRY(shards_lock_statement(s, l, &is_current));
    TRY(is_current ? ST_OK : fragment_refuse_moved(s));
    txn_read_in_log_order(s->txn);
    return remote_view_of_newest(s, s, &groups);
}

void aligned_view_end(Session *s)
{
    remote_plan_ends(s, s);
}

const ExecRemote *aligned_view(const Session *s)
{
    const Coordinator *co = s->own->cluster.coordinator;
    for (size_t i = co != NULL ? co->holds.n : 0; i-- > 0;) {
        if (co->holds.v[i].owner == s) {
            return &co->holds.v[i].view->ops;
        }
    }
    return NULL;
}
