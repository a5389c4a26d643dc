/*
 * contrib/pgstattuple/pgstattuple.c: the functions that count what a relation's pages hold.
 */
#include <math.h>

#include "access/usage.h"
#include "catalog/shard/whole.h"
#include "contrib/contrib.h"
#include "storage/object/shrink.h"
#include "storage/page.h"
#include "sysinfo/call.h"
#include "types/extensions/extension.h"

static Status usage_of(FnCtx *fx, const void *argument, bool needs_index, PageUsage *out)
{
    SysRow r;
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    *out = (PageUsage){0};
    TRY(sys_begin(fx, &r));
    Status st = sys_open_storage(&r, argument, needs_index, &table, &object);
    st = st == ST_OK ? whole_require_table(r.cx, r.view, table, "pgstattuple",
                                           "Use pg_total_relation_size() or the view rustdb_shards.")
                     : st;
    st = st == ST_OK ? page_usage(fx->cx, object, out) : st;
    catalog_release(table);
    return st;
}

/* To two decimals. */
static double percent(uint64_t part, uint64_t whole, double of_nothing)
{
    return whole > 0 ? round(1e4 * (double)part / (double)whole) / 100 : of_nothing;
}

static Status add_table_row(FnCtx *fx, SrfState *state, const void *argument, bool tells_scanned)
{
    PageUsage u;
    TRY(usage_of(fx, argument, false, &u));
    const uint64_t bytes = u.pages * PAGE_BYTES;
    const double scanned = percent(bytes, bytes, 0), live = percent(u.live_bytes, bytes, 0);
    const double dead = percent(u.dead_bytes, bytes, 0), unused = percent(u.free_bytes, bytes, 0);
    const void *row[] = {&bytes,  &scanned,      &u.live, &u.live_bytes, &live,
                         &u.dead, &u.dead_bytes, &dead,   &u.free_bytes, &unused};
    row[1] = tells_scanned ? &scanned : (const void *)&bytes;
    return srf_add(fx, state, row + !tells_scanned);
}

static Status table_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    return add_table_row(fx, state, values[0], false);
}

/* It reads all pages too. */
static Status approximate_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    return add_table_row(fx, state, values[0], true);
}

static Status index_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    const int32_t version = 4; /* of PostgreSQL's B-trees, which tools may test for */
    PageUsage u;
    TRY(usage_of(fx, values[0], true, &u));
    const uint64_t bytes = u.pages * PAGE_BYTES, root = u.root_ordinal;
    const double density = percent(u.leaf_bytes - u.leaf_free_bytes, u.leaf_bytes, (double)NAN);
    const double fragmentation = percent(u.scattered_leaves, u.leaf_pages, (double)NAN);
    return srf_add(fx, state,
                   (const void *[]){&version, &u.root_level, &bytes, &root, &u.inner_pages, &u.leaf_pages,
                                    &u.empty_leaves, &u.free_pages, &density, &fragmentation});
}

SYS_FN(relation_pages)
{
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    const Status st = sys_open_storage(r, r->args[0], false, &table, &object);
    r->value.i64 = st == ST_OK ? object_length(object, true) : 0;
    catalog_release(table);
    return st;
}

#define FUNCTION_OID(n) EXTENSION_OID(EXTENSION_pgstattuple, BLOCK_FUNCTIONS, n)

static const SrfDef srfs[] = {
    {.fn = FUNCTION_OID(0), .rows = table_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(1), .rows = table_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(2), .rows = approximate_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(3), .rows = index_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(4), .rows = index_rows, .flags = FN_READS_STORAGE},
};

static Status register_sql(Ctx *cx, Engine *e)
{
    static const KernelDef kernel = SYS("pg_relpages", relation_pages, FN_READS_STORAGE);
    registry_add_srfs(parts_registry(e), srfs, ARRAY_LEN(srfs));
    return registry_add_kernels(parts_registry(e), &kernel, 1, cx->err);
}

const Contrib pgstattuple_contrib = {.part.steps[STEP_REGISTER] = register_sql};
