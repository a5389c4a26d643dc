/*
 * catalog/shard/whole.c: guards for what would take a part of the rows for the whole (see whole.h).
 */
#include "catalog/shard/whole.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/features.h"

Status whole_require_owner(Ctx *cx, const CatView *v, const char *feature)
{
    return catalog_view_is_owner(v) ? ST_OK : whole_require_home(cx, v, feature);
}

Status whole_require_home(Ctx *cx, const CatView *v, const char *feature)
{
    if (v->catalog->group == GROUP_HOME) {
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
        return rel->placement != NULL || cat_is_home_table(rel) ? whole_require_owner(cx, v, feature) : ST_OK;
    }
    TRY(has_had_other_members(cx, v, &is_spread));
    return is_spread
               ? placement_refuse(cx, hint, "%s is not supported for table \"%s\", which is distributed over groups",
                                  feature, rel->name)
               : ST_OK;
}

Status whole_database_is_spread(Ctx *cx, CatView *v, bool *out_is_spread)
{
    const ArenaMark mark = arena_mark(cx->arena);
    GroupList members = {0};
    CatColocation *colocations = NULL;
    uint32_t n = 0;
    TRY(catalog_database_groups(cx, v, &members));
    TRY(members.n > 1 ? catalog_colocations(cx, v, &colocations, &n) : ST_OK);
    arena_rewind(cx->arena, mark);
    *out_is_spread = n > 0;
    return ST_OK;
}

Status whole_require_database(Ctx *cx, CatView *v, const char *feature, const char *hint)
{
    bool is_spread = false;
    TRY(whole_require_owner(cx, v, feature));
    TRY(whole_database_is_spread(cx, v, &is_spread));
    return is_spread ? placement_refuse(
                           cx, hint, "%s is not supported in a database with tables distributed over groups", feature)
                     : ST_OK;
}

/* ---- changes ---- */

/* The row of rdb_horizon with the end of the log when a cluster with several groups was upgraded. */
enum { HORIZON_UNGATHERED = 6 };

Status whole_note_gathering(Ctx *cx, CatView *v)
{
    const Lsn end = wal_end(txn_store(catalog_txns(v->catalog)));
    const HeapValue row[] = {cat_oid(0), cat_oid(HORIZON_UNGATHERED), heap_i64((int64_t)end.v)};
    bool has_groups = false;
    TRY(has_had_other_members(cx, v, &has_groups));
    return has_groups ? cat_insert(cx, v, CAT_rdb_horizon, row) : ST_OK;
}

Status whole_require_changes(Ctx *cx, CatView *v, const CatRelation *rel, Lsn since, const char *feature)
{
    const HeapValue key[] = {cat_oid(0), cat_oid(HORIZON_UNGATHERED)};
    const char *hint = "Upgrade all nodes first.";
    bool has_shards = rel != NULL && cat_is_distributed(rel);
    TRY(rel == NULL ? whole_database_is_spread(cx, v, &has_shards) : ST_OK);
    if (has_shards && feature_is_active(v->catalog, FEATURE_GATHERED_CHANGES)) {
        const ArenaMark mark = arena_mark(cx->arena);
        CatRow upgrade;
        TRY(cat_find_one(cx, v, rdb_horizon_relation_index, key, ARRAY_LEN(key), &upgrade));
        const bool is_gathered = upgrade.values == NULL || upgrade.values[rdb_horizon_value].u64 < since.v;
        arena_rewind(cx->arena, mark);
        if (is_gathered) {
            return whole_require_home(cx, v, feature);
        }
        hint = rel != NULL ? "Its history is older than the cluster's upgrade. RESET (history), and set it again."
                           : "The slot is older than the cluster's upgrade. Create it again.";
    }
    return rel != NULL ? whole_require_table(cx, v, rel, feature, hint) : whole_require_database(cx, v, feature, hint);
}
