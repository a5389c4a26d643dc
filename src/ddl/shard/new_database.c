/*
 * ddl/shard/new_database.c: see new_database.h.
 *
 * A copy is made within one group. So it starts in the group that has the template's rows, unless there are none.
 */
#include "ddl/shard/new_database.h"

#include "catalog/database_copy.h"
#include "catalog/define/template.h"
#include "catalog/other_database.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/shard/placement.h"
#include "catalog/upgrade/features.h"
#include "distributed/balancer/choose.h"
#include "distributed/databases/databases.h"

typedef struct TemplateContents {
    bool has_placed_tables, has_rows;
} TemplateContents;

static Status stop_at_first(void *arg, Ctx *cx, const CatRow *row)
{
    (void)arg, (void)cx, (void)row;
    return ST_END;
}

static Status inspect(void *contents, Ctx *cx, CatView *v)
{
    TemplateContents *out = contents;
    TRY(catalog_has_placed_tables(cx, v, &out->has_placed_tables));
    TRY(catalog_database_has_storage(cx, v, v->database, &out->has_rows));
    const Status st = cat_scan(cx, v, CAT_pg_largeobject_metadata, stop_at_first, NULL);
    out->has_rows |= st == ST_END;
    return st == ST_END ? ST_OK : st;
}

static Status choose(Ddl *d, Oid template_db, GroupId *out_owner)
{
    TemplateContents contents = {0};
    CatDatabaseOwner row;
    bool is_deferred = false;
    TRY(catalog_database_owner(d->cx, d->v, template_db, &row));
    *out_owner = row.owner;
    if (row.owner != OWNER_NONE || !databases_are_spread(d->s->engine)) {
        return ST_OK;
    }
    TRY(catalog_is_deferred(d->cx, d->v, template_db, &is_deferred));
    if (template_db != 0 && !is_deferred) {
        TRY(catalog_in_database(d->cx, d->v, template_db, inspect, &contents));
    }
    if (contents.has_placed_tables || contents.has_rows) {
        *out_owner = contents.has_placed_tables ? OWNER_NONE : GROUP_HOME;
        return ST_OK;
    }
    return balancer_choose_group(d->s, out_owner);
}

Status ddl_choose_database_owner(Ddl *d, Oid template_db, GroupId *out_owner)
{
    GroupId owner = OWNER_NONE;
    if (feature_is_active(d->v->catalog, FEATURE_PLACED_DATABASES)) {
        if (!tape_replays(d->v)) {
            TRY(choose(d, template_db, &owner));
        }
        TRY(tape_agree(d->cx, d->v, &owner, sizeof owner));
    }
    *out_owner = owner;
    return ST_OK;
}

Status ddl_require_common_database(Ddl *d)
{
    CatDatabaseOwner row;
    TRY(catalog_database_owner(d->cx, d->v, d->v->database, &row));
    if (row.owner == OWNER_NONE) {
        return ST_OK;
    }
    if (!catalog_view_is_placed(d->v)) { /* Only a single server does not look at the row. */
        return catalog_put_database_owner(d->cx, d->v, &(CatDatabaseOwner){.database = row.database});
    }
    return placement_refuse(
        d->cx,
        "Turn cluster_spread_databases off, move the database to group 1 with rustdb_move_database, "
        "and call rustdb_cluster_wait().",
        "a database that belongs to one group cannot have distributed or reference tables");
}
