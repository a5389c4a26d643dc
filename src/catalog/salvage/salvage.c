/*
 * catalog/salvage/salvage.c: the steps of a salvage.
 *
 * Key idea: nothing is patched in place. Rows that can be read are copied into new objects by the ordinary code for
 * inserts, so the result is as sound as any table, and the old objects are freed with all else that the catalog does not
 * name. Each step relies only on what the steps before it have made whole:
 *
 *   1. where everything is (rdb_storage)      placements.c
 *   2. the catalog tables and their indexes   catalogs.c
 *   3. built-in rows                          catalog_open, as after an upgrade
 *   4. definitions that have lost rows        definitions.c
 *   5. the users' tables and indexes          tables.c
 *   6. free space                             storage/salvage/salvage_space.c
 */
#include "catalog/salvage/salvage.h"

#include "base/try.h"
#include "catalog/salvage/salvage_int.h"
#include "txn/prepared/prepared.h"
#include "txn/repair/salvage.h"

const char *salvage_database_text(Ctx *cx, const CatSalvage *s, Oid database)
{
    uint64_t name;
    if (database == 0) {
        return "the shared catalogs";
    }
    const char *text = u64map_get(&s->database_names, database, &name)
                           ? arena_printf(cx->arena, "database \"%s\"", (const char *)(uintptr_t)name)
                           : arena_printf(cx->arena, "database %u", database);
    return text != NULL ? text : "a database";
}

bool salvage_can_pass(Status st)
{
    const char *state = status_sqlstate(st);
    return st != ST_OK && !(state[0] == '5' && strchr("3578", state[1]) != NULL);
}

static Status free_the_rest(Ctx *cx, CatSalvage *s)
{
    PreparedFootprint in_doubt;
    TRY(catalog_purge_everything(cx, s->ts));
    Status st = footprint_take(cx, s->ts, &in_doubt);
    if (st == ST_OK) {
        st = catalog_known_objects(cx, s->catalog, footprint_objects(&in_doubt));
    }
    if (st == ST_OK) {
        st = salvage_rebuild_space(cx, s->store, footprint_objects(&in_doubt));
    }
    footprint_done(&in_doubt);
    return st;
}

static Status run_steps(Ctx *cx, CatSalvage *s)
{
    TRY(txn_salvage_begin(cx, s->ts));
    TRY(placements_load(cx, s));
    TRY(catalogs_rewrite(cx, s));
    TRY(catalog_open(cx, s->catalog, s->ts));
    TRY(definitions_mend(cx, s));
    TRY(txn_sweep(cx, s->ts));
    TRY(tables_rebuild_damaged(cx, s));
    TRY(catalog_purge_everything(cx, s->ts));
    return tables_rebuild_inconsistent(cx, s);
}

Status catalog_salvage(Ctx *cx, Catalog *c, TxnSystem *ts, Status (*mend_more)(void *arg, Ctx *cx), void *arg)
{
    CatSalvage s = {.catalog = c, .ts = ts, .store = txn_store(ts), .placements = {.budget = cx->budget}};
    s.report = store_salvage(s.store);
    ASSERT(s.report != NULL && c->shared == NULL);
    c->ts = ts;
    arena_init(&s.arena, cx->budget, PAGE_BYTES);
    u64map_init(&s.by_relation, cx->budget);
    u64map_init(&s.database_names, cx->budget);
    u64map_init(&s.objects, cx->budget);
    u64map_init(&s.guessed, cx->budget);
    Status st = run_steps(cx, &s);
    st = st == ST_OK ? mend_more(arg, cx) : st;
    st = st == ST_OK ? free_the_rest(cx, &s) : st;
    u64map_done(&s.objects);
    u64map_done(&s.guessed);
    u64map_done(&s.database_names);
    u64map_done(&s.by_relation);
    VEC_DONE(&s.placements);
    arena_done(&s.arena);
    return st;
}
