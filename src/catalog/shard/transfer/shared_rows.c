/*
 * catalog/shard/transfer/shared_rows.c: a database's rows in the shared catalogs of its owner (see transfer.h).
 *
 * Each is sent as its table's stamp and the row. A subscription is followed by its origin's position and options.
 */
#include "catalog/objects/origin.h"
#include "catalog/objects/subscription.h"
#include "catalog/shard/transfer/transfer_int.h"

static const struct SharedTable {
    CatTableNo table;
    unsigned database_column;
} SHARED_TABLES[] = {{CAT_pg_subscription, pg_subscription_subdbid},
                     {CAT_rdb_loan, rdb_loan_dbid},
                     {CAT_rdb_cron_due, rdb_cron_due_dbid}};

typedef struct Taking {
    CatView *v;
    Oid database;
    const struct SharedTable *shared;
    StrBuf *out;
} Taking;

static Status take_origin(Ctx *cx, CatView *v, Oid subscription, StrBuf *out)
{
    char name[SUBSCRIPTION_ORIGIN_BYTES];
    OriginProgress progress = {0};
    uint32_t options = 0;
    Oid origin = 0;
    TRY(catalog_origin_named(cx, v, subscription_origin_name(subscription, name), &origin));
    if (origin != 0) {
        TRY(catalog_origin_progress(cx, v, origin, &progress));
        TRY(catalog_origin_options(cx, v, origin, &options));
        TRY(catalog_drop_origin(cx, v, origin));
    }
    seed_put(out, origin != 0);
    seed_put(out, progress.remote_lsn);
    seed_put(out, options);
    return ST_OK;
}

static Status put_origin(Ctx *cx, CatView *v, Oid subscription, Str *io)
{
    char name[SUBSCRIPTION_ORIGIN_BYTES];
    uint64_t exists = false, remote_lsn = 0, options = 0;
    Oid origin = 0;
    TRY(seed_take(cx, io, &exists));
    TRY(seed_take(cx, io, &remote_lsn));
    TRY(seed_take(cx, io, &options));
    if (exists == 0) {
        return ST_OK;
    }
    TRY(catalog_create_origin(cx, v, subscription_origin_name(subscription, name), &origin));
    TRY(catalog_set_origin_progress(cx, v, origin, (OriginProgress){.remote_lsn = remote_lsn}));
    return catalog_set_origin_options(cx, v, origin, (uint32_t)options);
}

static Status take_row(void *taking, Ctx *cx, const CatRow *row)
{
    const Taking *t = taking;
    const CatTableNo table = t->shared->table;
    if (cat_get_oid(&row->values[t->shared->database_column]) != t->database) {
        return ST_OK;
    }
    seed_put(t->out, seed_table_stamp(t->v->catalog, table));
    seed_put_row(t->v->catalog, table, row->values, t->out);
    if (table == CAT_pg_subscription) {
        TRY(take_origin(cx, t->v, cat_get_oid(&row->values[pg_subscription_oid]), t->out));
    }
    return cat_delete(cx, t->v, table, row);
}

Status catalog_take_shared_rows(Ctx *cx, CatView *v, Oid database, StrBuf *out)
{
    for (size_t i = 0; i < ARRAY_LEN(SHARED_TABLES); i++) {
        TRY(cat_scan(cx, v, SHARED_TABLES[i].table, take_row, &(Taking){v, database, &SHARED_TABLES[i], out}));
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static bool is_listed(CatTableNo table)
{
    bool is = false;
    for (size_t i = 0; i < ARRAY_LEN(SHARED_TABLES); i++) {
        is |= SHARED_TABLES[i].table == table;
    }
    return is;
}

Status catalog_put_shared_rows(Ctx *cx, CatView *v, Str rows)
{
    while (rows.len > 0) {
        HeapValue row[CAT_COLUMNS_MAX];
        CatTableNo table = CAT_pg_class;
        TRY(transfer_take_table(cx, v->catalog, &rows, &table));
        if (!is_listed(table)) {
            return seed_malformed(cx);
        }
        TRY(seed_take_row(cx, v->catalog, table, &rows, row));
        TRY(cat_insert(cx, v, table, row));
        if (table == CAT_pg_subscription) {
            TRY(put_origin(cx, v, cat_get_oid(&row[pg_subscription_oid]), &rows));
        }
    }
    return ST_OK;
}
