/*
 * catalog/shard/seed/give.c: home's side of a seeding (see seed.h).
 */
#include "base/sort.h"
#include "catalog/shard/placement.h"
#include "catalog/shard/seed/seed_int.h"

typedef struct Giving {
    CatView *v;
    Str listing;
    StrBuf *out;
    U64Map temporary;
    CatTableNo table;
    U64Map theirs; /* the bag of the group's rows in `table` that home has not come across yet */
} Giving;

/* ---- catalog rows ---- */

static Status give_row(void *arg, Ctx *cx, const CatRow *row)
{
    Giving *g = arg;
    const size_t begin = g->out->len;
    if (seed_is_temporary(&g->temporary, g->table, row->values)) {
        return ST_OK;
    }
    /* The group counts its own rows. */
    if (g->table == CAT_pg_class && cat_get_oid(&row->values[pg_class_oid]) >= OID_FIRST_NORMAL &&
        row->values[pg_class_relkind].u8 != 'S') {
        row->values[pg_class_relpages] = row->values[pg_class_relallvisible] = cat_int4(0);
        row->values[pg_class_reltuples] = cat_float4(-1);
    }
    seed_put_row(g->v->catalog, g->table, row->values, g->out);
    if (g->out->failed) {
        return ctx_nomem(cx, g->out->len);
    }
    if (seed_bag_take(&g->theirs, seed_row_hash((Str){g->out->p + begin, g->out->len - begin}))) {
        g->out->len = begin;
    }
    return ST_OK;
}

static void give_surplus(const Giving *g)
{
    const size_t begin = seed_part_begin(g->out);
    size_t cursor = 0;
    uint64_t hash, count;
    while (u64map_next(&g->theirs, &cursor, &hash, &count)) {
        for (; count > 0; count--) {
            seed_put(g->out, hash);
        }
    }
    seed_part_end(g->out, begin);
}

static Status give_table(Ctx *cx, Giving *g, CatTableNo table, SeedTreatment treatment)
{
    Str hashes = {0};
    g->table = table;
    u64map_clear(&g->theirs);
    TRY(seed_take_stamp(cx, g->v->catalog, table, &g->listing));
    TRY(seed_take_part(cx, &g->listing, &hashes));
    TRY(seed_bag_fill(cx, hashes, &g->theirs));
    seed_put(g->out, seed_table_stamp(g->v->catalog, table));
    const size_t begin = seed_part_begin(g->out);
    TRY(treatment == SEED_COPIED ? cat_scan(cx, g->v, table, give_row, g) : ST_OK);
    seed_part_end(g->out, begin);
    give_surplus(g);
    return ST_OK;
}

/* ---- storage ---- */

static int by_object(const void *left, const void *right, void *arg)
{
    const uint64_t x = ((const CatRow *)left)->values[rdb_storage_object].u64;
    const uint64_t y = ((const CatRow *)right)->values[rdb_storage_object].u64;
    (void)arg;
    return (x > y) - (x < y);
}

/* In the order of their age, which orders the indexes of a table (I12 of the catalog's README). */
static Status give_storage(Ctx *cx, const Giving *g)
{
    const HeapValue key = cat_oid(g->v->database);
    CatRowSet set;
    TRY(cat_find(cx, g->v, rdb_storage_relation_index, &key, 1, &set));
    TRY(sort_array(cx, set.rows, set.n, sizeof *set.rows, by_object, NULL));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        if (cat_get_oid(&row[rdb_storage_relid]) >= OID_FIRST_NORMAL &&
            !seed_is_temporary(&g->temporary, CAT_rdb_storage, row)) {
            seed_put_row(g->v->catalog, CAT_rdb_storage, row, g->out);
        }
    }
    return ST_OK;
}

/* ---- the whole ---- */

static Status give_all(Ctx *cx, Giving *g)
{
    const Oid database = g->v->database;
    TRY(database != 0 ? seed_find_temporary(cx, g->v, &g->temporary) : ST_OK);
    for (unsigned table = 0; table < CAT_TABLE_COUNT; table++) {
        const SeedTreatment treatment = seed_treatment(g->v->catalog, (CatTableNo)table, database);
        TRY(treatment != SEED_LEFT ? give_table(cx, g, (CatTableNo)table, treatment) : ST_OK);
    }
    TRY(g->listing.len == 0 ? ST_OK : seed_malformed(cx));
    TRY(database != 0 ? give_storage(cx, g) : ST_OK);
    return g->out->failed ? ctx_nomem(cx, g->out->len) : ST_OK;
}

/* Temporary objects come and go meanwhile, so all rows are read by one snapshot. */
static Status give_consistently(void *arg, Ctx *cx, CatView *v)
{
    const ArenaMark mark = arena_mark(cx->arena);
    const TxnFresh fresh = txn_fresh_begin(v->txn);
    v->fresh++;
    const Status st = give_all(cx, arg);
    v->fresh--;
    txn_fresh_end(v->txn, fresh);
    arena_rewind(cx->arena, mark);
    return st;
}

Status catalog_seed_changes(Ctx *cx, CatView *v, Oid database, Str listing, StrBuf *out)
{
    Giving g = {.v = v, .listing = listing, .out = out};
    u64map_init(&g.temporary, cx->budget);
    u64map_init(&g.theirs, cx->budget);
    const Status st = catalog_in_database(cx, v, database, give_consistently, &g);
    u64map_done(&g.theirs);
    u64map_done(&g.temporary);
    return st;
}

static Status find_reference_tables(void *out_has, Ctx *cx, CatView *v)
{
    Oid *tables = NULL;
    uint32_t n = 0;
    TRY(catalog_colocated_tables(cx, v, 0, &tables, &n));
    *(bool *)out_has = n > 0;
    return ST_OK;
}

Status catalog_has_reference_tables(Ctx *cx, CatView *v, Oid database, bool *out_has)
{
    return catalog_in_database(cx, v, database, find_reference_tables, out_has);
}
