/*
 * catalog/shard/transfer/import.c: the target's side of a transfer (see transfer.h).
 *
 * Nobody looks anything up in a hidden copy before it is complete, so the cache has no entry that the rows would
 * outdate.
 */
#include "catalog/database_copy.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/transfer/transfer_int.h"

Status catalog_import_begin(Ctx *cx, CatView *v, Oid database)
{
    return database_create_empty(cx, v, database);
}

Status transfer_take_table(Ctx *cx, const Catalog *c, Str *io, CatTableNo *out_table)
{
    uint64_t stamp = 0;
    TRY(seed_take(cx, io, &stamp));
    for (unsigned table = 0; table < CAT_TABLE_COUNT; table++) {
        if (seed_table_stamp(c, (CatTableNo)table) == stamp) {
            *out_table = (CatTableNo)table;
            return ST_OK;
        }
    }
    return seed_malformed(cx);
}

/* ---- rows ---- */

/* The source also sends the statistics of temporary tables, which the copy lacks. */
static Status is_orphan(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, bool *out_is)
{
    CatRow owner;
    *out_is = false;
    if (table == CAT_pg_statistic || table == CAT_pg_statistic_ext_data) {
        STATIC_ASSERT(pg_statistic_starelid == 0 && pg_statistic_ext_data_stxoid == 0, "the owner comes first");
        STATIC_ASSERT(CAT_pg_statistic_ext < CAT_pg_statistic_ext_data, "the owner is sent first");
        TRY(cat_find_one(cx, v, table == CAT_pg_statistic ? pg_class_oid_index : pg_statistic_ext_oid_index, row, 1,
                         &owner));
        *out_is = owner.values == NULL;
    }
    return ST_OK;
}

static Status insert_rows(Ctx *cx, CatView *v, CatTableNo table, Str rows)
{
    while (rows.len > 0) {
        const ArenaMark mark = arena_mark(cx->arena);
        HeapValue row[CAT_COLUMNS_MAX];
        bool is_unwanted = false;
        TRY(ctx_poll(cx));
        TRY(seed_take_row(cx, v->catalog, table, &rows, row));
        TRY(is_orphan(cx, v, table, row, &is_unwanted));
        if (!is_unwanted) {
            TRY(cat_insert(cx, v, table, row));
        }
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

static Status take_rows(Ctx *cx, CatView *v, Str *io)
{
    CatTableNo table = CAT_pg_class;
    Str rows = {0};
    TRY(transfer_take_table(cx, v->catalog, io, &table));
    TRY(seed_take_part(cx, io, &rows));
    return cat_table_defs[table].shared ? seed_malformed(cx) : insert_rows(cx, v, table, rows);
}

static Status take_storage(Ctx *cx, CatView *v, Str *io)
{
    HeapValue row[CAT_COLUMNS_MAX];
    TRY(seed_take_row(cx, v->catalog, CAT_rdb_storage, io, row));
    return seed_create_storage(cx, v, row);
}

static Status take_completion(Ctx *cx, CatView *v, Str *io)
{
    (void)io;
    return shared_depend_rebuild(cx, v);
}

/* ---- changes ---- */

static Status replace_counts(Ctx *cx, CatView *v, const CatRowSet *old, Str rows)
{
    HeapValue row[CAT_COLUMNS_MAX];
    if (old->n == 0 || rows.len == 0) { /* The table is a temporary one. */
        return ST_OK;
    }
    TRY(seed_take_row(cx, v->catalog, CAT_pg_class, &rows, row));
    const CatSet sets[] = {{pg_class_relpages, row[pg_class_relpages]},
                           {pg_class_reltuples, row[pg_class_reltuples]},
                           {pg_class_relallvisible, row[pg_class_relallvisible]}};
    TRY(cat_changed_relation(cx, v, cat_get_oid(&row[pg_class_oid])));
    return cat_set(cx, v, CAT_pg_class, &old->rows[0], sets, ARRAY_LEN(sets));
}

static Status take_key(Ctx *cx, CatView *v, Str *io)
{
    CatTableNo table = CAT_pg_class;
    uint64_t oid = 0, page = 0;
    Str rows = {0};
    CatRowSet old;
    TRY(transfer_take_table(cx, v->catalog, io, &table));
    TRY(seed_take(cx, io, &oid));
    TRY(seed_take(cx, io, &page));
    TRY(seed_take_part(cx, io, &rows));
    if (table != CAT_pg_class && !transfer_is_keyed(table)) {
        return seed_malformed(cx);
    }
    TRY(transfer_find_key(cx, v, &(WatchedKey){.table = table, .oid = (Oid)oid, .page = (int32_t)page}, &old));
    if (table == CAT_pg_class) {
        return replace_counts(cx, v, &old, rows);
    }
    for (uint32_t i = 0; i < old.n; i++) {
        TRY(cat_delete(cx, v, table, &old.rows[i]));
    }
    return insert_rows(cx, v, table, rows);
}

static Status take_sequence(Ctx *cx, CatView *v, Str *io)
{
    uint64_t oid = 0, last = 0, called = 0;
    CatRelation *rel = NULL;
    TRY(seed_take(cx, io, &oid));
    TRY(seed_take(cx, io, &last));
    TRY(seed_take(cx, io, &called));
    TRY(catalog_relation(cx, v, (Oid)oid, &rel));
    const Status st = rel->sequence != NULL ? sequence_write(cx, v, rel->sequence->state, (int64_t)last, called != 0)
                                            : seed_malformed(cx);
    catalog_release(rel);
    return st;
}

Status catalog_import(Ctx *cx, CatView *v, Str entries)
{
    static Status (*const takers[TRANSFER_ENTRIES])(Ctx * cx, CatView * v, Str * io) = {
        [TRANSFER_ROWS] = take_rows, [TRANSFER_STORAGE] = take_storage,   [TRANSFER_COMPLETE] = take_completion,
        [TRANSFER_KEY] = take_key,   [TRANSFER_SEQUENCE] = take_sequence,
    };
    while (entries.len > 0) {
        const ArenaMark mark = arena_mark(cx->arena);
        uint64_t kind = 0;
        TRY(ctx_poll(cx));
        TRY(seed_take(cx, &entries, &kind));
        if (kind >= TRANSFER_ENTRIES || takers[kind] == NULL) {
            return seed_malformed(cx);
        }
        TRY(takers[kind](cx, v, &entries));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}
