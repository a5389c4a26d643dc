/*
 * feed/history.c: the tables' windows, and from where their events are whole.
 *
 * Key idea: rdb_history is written by DDL alone and rdb_horizon by the background thread alone, so neither waits for
 * the other. A table's events are whole after the greatest of its `since`, its horizon and the store's.
 */
#include "feed/feed_int.h"

#include "base/minmax.h"

/* ---- horizons ---- */

static Status find_row(Ctx *cx, CatView *v, CatIndexNo index, Oid database, Oid table, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(database), cat_oid(table)};
    return cat_find_one(cx, v, index, key, ARRAY_LEN(key), out_row);
}

Status horizon_get(Ctx *cx, CatView *v, Oid database, Oid table, uint64_t *out_value)
{
    CatRow row;
    TRY(find_row(cx, v, rdb_horizon_relation_index, database, table, &row));
    *out_value = row.values != NULL ? row.values[rdb_horizon_value].u64 : 0;
    return ST_OK;
}

Status horizon_set(Ctx *cx, CatView *v, Oid database, Oid table, uint64_t value)
{
    const HeapValue values[] = {cat_oid(database), cat_oid(table), heap_i64((int64_t)value)};
    CatRow row;
    TRY(find_row(cx, v, rdb_horizon_relation_index, database, table, &row));
    return row.values != NULL ? cat_update(cx, v, CAT_rdb_horizon, &row, values)
                              : cat_insert(cx, v, CAT_rdb_horizon, values);
}

/* ---- ancestors ---- */

typedef VEC(Oid) Oids;

static Status add_parents(Ctx *cx, const CatRelation *rel, Oids *io)
{
    for (uint32_t i = 0; i < rel->n_parents; i++) {
        bool known = false;
        for (size_t k = 0; k < io->n; k++) {
            known |= io->v[k] == rel->parents[i];
        }
        if (!known && !VEC_PUSH(io, rel->parents[i])) {
            return ctx_nomem(cx, sizeof(Oid));
        }
    }
    return ST_OK;
}

Status table_ancestors(Ctx *cx, CatView *v, const CatRelation *rel, Oid **out_oids, uint32_t *out_n)
{
    Oids all = {.budget = cx->budget};
    Status st = add_parents(cx, rel, &all);
    for (size_t i = 0; st == ST_OK && i < all.n; i++) {
        CatRelation *parent = NULL;
        st = catalog_relation(cx, v, all.v[i], &parent);
        st = st == ST_OK ? add_parents(cx, parent, &all) : st == ST_UNDEFINED_TABLE ? ST_OK : st;
        catalog_release(parent);
    }
    Oid *oids = ARENA_ARRAY(cx->arena, Oid, all.n + 1);
    if (st == ST_OK && oids == NULL) {
        st = ctx_nomem(cx, all.n * sizeof *oids);
    }
    if (st == ST_OK) {
        for (size_t i = 0; i < all.n; i++) {
            oids[i] = all.v[i];
        }
        *out_oids = oids;
        *out_n = (uint32_t)all.n;
    }
    VEC_DONE(&all);
    return st;
}

/* ---- reading ---- */

Status feed_own_window(Ctx *cx, CatView *v, Oid table, int64_t *out_window_us)
{
    CatRow row;
    TRY(find_row(cx, v, rdb_history_relation_index, v->database, table, &row));
    *out_window_us = row.values != NULL ? row.values[rdb_history_window_us].i64 : 0;
    return ST_OK;
}

static Status add_window(Ctx *cx, CatView *v, Oid table, FeedHistory *io)
{
    CatRow row;
    Lsn horizon = LSN_NONE;
    TRY(find_row(cx, v, rdb_history_relation_index, v->database, table, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(horizon_get(cx, v, v->database, table, &horizon.v));
    const Lsn since = {row.values[rdb_history_since].u64}, whole_after = lsn_max(horizon, since);
    const int64_t window_us = row.values[rdb_history_window_us].i64;
    io->since = io->window_us == 0 ? since : lsn_min(io->since, since);
    io->whole_after = io->window_us == 0 ? whole_after : lsn_min(io->whole_after, whole_after);
    io->window_us = MAX(window_us, io->window_us);
    return ST_OK;
}

Status feed_history(Ctx *cx, Feed *f, CatView *v, Oid table, FeedHistory *out_history)
{
    FeedHistory history = {0};
    CatRelation *rel = NULL;
    Oid *ancestors = NULL;
    uint32_t n = 0;
    Status st = catalog_relation(cx, v, table, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        return err_set(cx->err, st, "relation with OID %u does not exist", table);
    }
    st = st == ST_OK ? table_ancestors(cx, v, rel, &ancestors, &n) : st;
    catalog_release(rel);
    TRY(st);
    TRY(add_window(cx, v, table, &history));
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_window(cx, v, ancestors[i], &history));
    }
    if (history.window_us != 0) {
        Lsn kept = LSN_NONE;
        TRY(feed_kept_for(cx, f, v, &kept));
        history.whole_after = lsn_max(history.whole_after, kept);
    }
    *out_history = history;
    return ST_OK;
}

/* ---- DDL ---- */

Status feed_set_history(Ctx *cx, Feed *f, CatView *v, Oid table, int64_t window_us)
{
    CatRow row;
    TRY(find_row(cx, v, rdb_history_relation_index, v->database, table, &row));
    if (window_us == 0) {
        return row.values != NULL ? cat_delete(cx, v, CAT_rdb_history, &row) : ST_OK;
    }
    if (row.values != NULL) {
        return cat_set(cx, v, CAT_rdb_history, &row, &(CatSet){rdb_history_window_us, heap_i64(window_us)}, 1);
    }
    /* The caller's lock has waited for every other writer of the table. */
    const HeapValue values[] = {cat_oid(v->database), cat_oid(table), heap_i64(window_us),
                                heap_i64((int64_t)wal_end(feed_store(f)).v)};
    return cat_insert(cx, v, CAT_rdb_history, values);
}

Status feed_copy_database(Ctx *cx, Feed *f, CatView *v, Oid from, Oid to)
{
    const HeapValue key = cat_oid(from);
    CatRowSet windows;
    ASSERT(v->database == to);
    TRY(cat_find(cx, v, rdb_history_relation_index, &key, 1, &windows));
    for (uint32_t i = 0; i < windows.n; i++) {
        HeapValue *values = windows.rows[i].values;
        CatRow table;
        TRY(cat_find_one(cx, v, pg_class_oid_index, &values[rdb_history_relid], 1, &table));
        if (table.values == NULL) { /* it was created during the copy */
            continue;
        }
        values[rdb_history_dbid] = cat_oid(to);
        values[rdb_history_since] = heap_i64((int64_t)feed_last_position(f).v);
        TRY(cat_insert(cx, v, CAT_rdb_history, values));
    }
    return ST_OK;
}

Status feed_drop_database(Ctx *cx, CatView *v, Oid database)
{
    const HeapValue key = cat_oid(database);
    CatRowSet windows;
    TRY(cat_find(cx, v, rdb_history_relation_index, &key, 1, &windows));
    for (uint32_t i = 0; i < windows.n; i++) {
        TRY(cat_delete(cx, v, CAT_rdb_history, &windows.rows[i]));
    }
    return ST_OK;
}
