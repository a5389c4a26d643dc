/*
 * sysinfo/page_statistics.c: the functions of the extensions pgstattuple and pg_prewarm, which read a relation's pages.
 */
#include <inttypes.h>
#include <math.h>

#include "access/usage.h"
#include "catalog/shard/whole.h"
#include "storage/object/shrink.h"
#include "storage/page.h"
#include "sysinfo/sysinfo_int.h"
#include "types/extensions/extension.h"

/* The table that has the relation's storage, locked, and that storage. The caller releases *out_table. */
static Status open_storage(const SysRow *r, const void *argument, bool needs_index, CatRelation **out_table,
                           StoreObject **out_object)
{
    const ValueType regclass = value_type_of(OID_REGCLASS);
    CatRelation *rel = NULL;
    Oid oid = 0;
    if (r->fx->call->args[0].oid == OID_TEXT) {
        TRY(type_in(r->fx, &regclass, strview_str(argument), r->fx->arena, &oid));
    } else {
        oid = *(const Oid *)argument;
    }
    Status st = catalog_relation(r->cx, r->view, oid, &rel);
    if (st == ST_OK) {
        const Oid table = rel->index_of != 0 ? rel->index_of : oid;
        catalog_release(rel);
        st = catalog_open_oid(r->cx, r->view, table, LOCK_ACCESS_SHARE, &rel);
    }
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? err_set(r->cx->err, st, "could not open relation with OID %u", oid) : st;
    }
    *out_table = rel;
    *out_object = rel->oid == oid && rel->table != NULL && !needs_index ? txn_table_object(rel->table) : NULL;
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].oid == oid && rel->indexes[i].tree != NULL) {
            *out_object = btree_object(rel->indexes[i].tree);
        }
    }
    return *out_object != NULL ? ST_OK
                               : err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "relation \"%s\" %s", rel->name,
                                         needs_index ? "is not a btree index" : "has no storage");
}

static Status usage_of(FnCtx *fx, const void *argument, bool needs_index, PageUsage *out)
{
    SysRow r;
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    *out = (PageUsage){0};
    TRY(sys_begin(fx, &r));
    Status st = open_storage(&r, argument, needs_index, &table, &object);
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
    const Status st = open_storage(r, r->args[0], false, &table, &object);
    r->value.i64 = st == ST_OK ? object_length(object, true) : 0;
    catalog_release(table);
    return st;
}

/* ---- pg_prewarm ---- */

enum { ARG_RELATION, ARG_MODE, ARG_FORK, ARG_FIRST, ARG_LAST };

static bool argument_is(const SysRow *r, unsigned i, const char *word)
{
    return r->args[i] != NULL && str_eq(sys_str(r, i), str_from(word));
}

static Status read_block_number(SysRow *r, unsigned i, int64_t n_blocks, int64_t *io_block)
{
    *io_block = r->args[i] != NULL ? sys_i64(r, i) : *io_block;
    return r->args[i] == NULL || (*io_block >= 0 && *io_block < n_blocks)
               ? ST_OK
               : err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "%s block number must be between 0 and %" PRId64,
                         i == ARG_FIRST ? "starting" : "ending", n_blocks - 1);
}

static Status load_pages(SysRow *r, const CatRelation *table, StoreObject *o)
{
    const int64_t n_blocks = argument_is(r, ARG_FORK, "main") ? object_length(o, true) : 0;
    int64_t first = 0, last = n_blocks - 1;
    ReadAhead ahead = {0};
    TRY(catalog_may_use(r->cx, r->view, table, ACL_SELECT));
    TRY(whole_require_table(r->cx, r->view, table, "pg_prewarm", "Read the table with a query."));
    TRY(read_block_number(r, ARG_FIRST, n_blocks, &first));
    TRY(read_block_number(r, ARG_LAST, n_blocks, &last));
    for (uint32_t ordinal = (uint32_t)first; ordinal <= last; ordinal++, r->value.i64++) {
        BufFrame *frame = NULL;
        PageId id;
        TRY(ctx_poll(r->cx));
        object_read_ahead(r->cx, o, &ahead, ordinal);
        const bool is_used = object_page_at(o, ordinal, &id);
        const Status st = is_used ? object_fix_page(r->cx, o, id, LATCH_SHARED, &frame) : ST_NOT_FOUND;
        if (st != ST_NOT_FOUND) {
            TRY(st);
            buf_unfix(frame);
        }
    }
    return ST_OK;
}

/* The buffer pool is the only cache, so all modes fill it. */
SYS_FN(prewarm)
{
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    if (r->args[ARG_RELATION] == NULL) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "relation cannot be null");
    }
    if (!argument_is(r, ARG_MODE, "buffer") && !argument_is(r, ARG_MODE, "read") &&
        !argument_is(r, ARG_MODE, "prefetch")) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "invalid prewarm type");
    }
    if (!argument_is(r, ARG_FORK, "main") && !argument_is(r, ARG_FORK, "fsm") && !argument_is(r, ARG_FORK, "vm")) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "invalid fork name");
    }
    Status st = open_storage(r, r->args[ARG_RELATION], false, &table, &object);
    st = st == ST_OK ? load_pages(r, table, object) : st;
    catalog_release(table);
    return st;
}

#define FUNCTION_OID(n) EXTENSION_OID(EXTENSION_PGSTATTUPLE, BLOCK_FUNCTIONS + (n))

static const KernelDef kernels[] = {SYS("pg_relpages", relation_pages, FN_READS_STORAGE),
                                    SYS("pg_prewarm", prewarm, FN_READS_STORAGE)};
static const SrfDef srfs[] = {
    {.fn = FUNCTION_OID(0), .rows = table_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(1), .rows = table_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(2), .rows = approximate_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(3), .rows = index_rows, .flags = FN_READS_STORAGE},
    {.fn = FUNCTION_OID(4), .rows = index_rows, .flags = FN_READS_STORAGE},
};
const SysList sys_page_statistics_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
