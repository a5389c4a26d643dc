/*
 * catalog/shard/whole.c: guards for what would take a part of the rows for the whole (see whole.h).
 */
#include "catalog/shard/whole.h"

#include "base/try.h"
#include "catalog/catalog_int.h"

void catalog_leave_home(Catalog *c)
{
    c->is_outside_home = true;
}

Status whole_require_home(Ctx *cx, const CatView *v, const char *feature)
{
    if (!v->catalog->is_outside_home) {
        return ST_OK;
    }
    return placement_refuse(cx,
                            "Compute the value in a statement of its own, in a session with cluster_route = leader, "
                            "and pass it as a parameter.",
                            "%s is not supported outside the home group", feature);
}

static Status has_had_other_members(Ctx *cx, CatView *v, bool *out_has)
{
    const ArenaMark mark = arena_mark(cx->arena);
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &groups, &n));
    *out_has = false;
    for (uint32_t i = 0; i < n; i++) {
        *out_has |= groups[i].state != GROUP_FORMING;
    }
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

Status whole_require_table(Ctx *cx, CatView *v, const CatRelation *rel, const char *feature, const char *hint)
{
    bool is_spread = false;
    if (!cat_is_distributed(rel)) {
        return rel->placement != NULL || cat_is_home_table(rel) ? whole_require_home(cx, v, feature) : ST_OK;
    }
    TRY(has_had_other_members(cx, v, &is_spread));
    return is_spread
               ? placement_refuse(cx, hint, "%s is not supported for table \"%s\", which is distributed over groups",
                                  feature, rel->name)
               : ST_OK;
}

Status whole_require_database(Ctx *cx, CatView *v, const char *feature, const char *hint)
{
    const ArenaMark mark = arena_mark(cx->arena);
    GroupList members = {0};
    CatColocation *colocations = NULL;
    uint32_t n = 0;
    TRY(whole_require_home(cx, v, feature));
    TRY(catalog_member_groups(cx, v, &members));
    TRY(members.n > 1 ? catalog_colocations(cx, v, &colocations, &n) : ST_OK);
    arena_rewind(cx->arena, mark);
    return n > 0 ? placement_refuse(cx, hint, "%s is not supported in a database with tables distributed over groups",
                                    feature)
                 : ST_OK;
}
