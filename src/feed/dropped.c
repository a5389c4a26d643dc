/*
 * feed/dropped.c: see dropped.h.
 *
 * A description is committed even if its DROP is rolled back. But DROP locks the table, so the last attempt is the one
 * that has succeeded. The grants include the end of the log, so each attempt has a new description with a greater id.
 */
#include "feed/dropped.h"

#include "feed/feed_int.h"

enum { HAS_ROW_SECURITY = 1, FORCES_ROW_SECURITY = 2 };

/* ---- writing ---- */

static Status put_grants(Ctx *cx, CatView *v, CatIndexNo index, Oid oid, unsigned owner_column, unsigned acl_column,
                         StrBuf *out)
{
    const HeapValue key = cat_oid(oid);
    CatRow row = {0};
    TRY(cat_find_one(cx, v, index, &key, 1, &row));
    const bool has_acl = row.values != NULL && row.values[acl_column].state == HEAP_PRESENT;
    put_number(out, row.values != NULL ? cat_get_oid(&row.values[owner_column]) : OID_ADMIN);
    put_bytes(out, has_acl ? cat_get_str(&row.values[acl_column]) : STR_LIT(""));
    return ST_OK;
}

Status dropped_encode_grants(Ctx *cx, Feed *f, CatView *v, const CatRelation *rel, StrBuf *out)
{
    put_number(out, v->database);
    put_number(out, wal_end(feed_store(f)).v);
    put_number(out, (rel->row_security ? HAS_ROW_SECURITY : 0u) | (rel->force_row_security ? FORCES_ROW_SECURITY : 0u));
    put_number(out, rel->schema);
    TRY(put_grants(cx, v, pg_class_oid_index, rel->oid, pg_class_relowner, pg_class_relacl, out));
    TRY(put_grants(cx, v, pg_namespace_oid_index, rel->schema, pg_namespace_nspowner, pg_namespace_nspacl, out));
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* ---- reading ---- */

void feed_drops_init(FeedDrops *drops, Budget *budget)
{
    u64map_init(&drops->descriptions, budget);
}

void feed_drops_done(FeedDrops *drops)
{
    u64map_done(&drops->descriptions);
}

typedef struct Indexing {
    CatView *view;
    FeedDrops *drops;
} Indexing;

static Status note_description(void *arg, Ctx *cx, const CatRow *row)
{
    const Indexing *x = arg;
    const uint64_t id = row->values[rdb_description_id].u64;
    const Described *d = NULL;
    CatRow in_class = {0};
    uint64_t known_id = 0;
    TRY(description_decode(cx, cx->arena, id, cat_get_str(&row->values[rdb_description_data]), &d));
    Input grants = input_of(d->grants.len > 0 ? d->grants : STR_LIT(""));
    if (d->grants.len == 0 || take_number(&grants) != x->view->database) {
        return ST_OK;
    }
    const HeapValue key = cat_oid(d->table.oid);
    TRY(cat_find_one(cx, x->view, pg_class_oid_index, &key, 1, &in_class));
    if (in_class.values != NULL || (u64map_get(&x->drops->descriptions, d->table.oid, &known_id) && known_id > id)) {
        return ST_OK;
    }
    return u64map_put(&x->drops->descriptions, d->table.oid, id) ? ST_OK : ctx_nomem(cx, sizeof id);
}

/* One snapshot serves all reads: if it does not see a table, it sees the description of the DROP that has succeeded. */
static Status index_descriptions(Ctx *cx, CatView *v, FeedDrops *drops)
{
    u64map_clear(&drops->descriptions);
    const TxnFresh fresh = txn_fresh_begin(v->txn);
    v->fresh++;
    const Status st = cat_scan(cx, v, CAT_rdb_description, note_description, &(Indexing){v, drops});
    v->fresh--;
    txn_fresh_end(v->txn, fresh);
    return st;
}

/* The ACL is copied, because arrays need alignment. */
static Status take_grants(Ctx *cx, Input *in, FeedGrants *out)
{
    out->owner = (Oid)take_number(in);
    const Str acl = take_bytes(in);
    const char *copy = arena_strndup(cx->arena, acl.p, acl.len);
    if (copy == NULL) {
        return ctx_nomem(cx, acl.len);
    }
    out->acl = acl.len > 0 ? cat_str((Str){copy, acl.len}) : heap_null();
    return ST_OK;
}

static Status decode(Ctx *cx, const Described *d, const FeedDropped **out_dropped)
{
    Input in = input_of(d->grants);
    FeedDropped *dropped = ARENA_NEW(cx->arena, FeedDropped);
    if (dropped == NULL) {
        return ctx_nomem(cx, sizeof *dropped);
    }
    (void)take_number(&in); /* the database */
    (void)take_number(&in); /* the end of the log */
    const uint64_t flags = take_number(&in);
    *dropped = (FeedDropped){.name = d->table.name,
                             .schema = (Oid)take_number(&in),
                             .row_security = (flags & HAS_ROW_SECURITY) != 0,
                             .force_row_security = (flags & FORCES_ROW_SECURITY) != 0};
    TRY(take_grants(cx, &in, &dropped->on_table));
    TRY(take_grants(cx, &in, &dropped->on_schema));
    if (in.failed) {
        return feed_damaged(cx, "the description of a table");
    }
    *out_dropped = dropped;
    return ST_OK;
}

Status feed_find_dropped(Ctx *cx, CatView *v, FeedDrops *drops, Oid table, const FeedDropped **out_dropped)
{
    uint64_t id = 0;
    KeyedRow row = {0};
    const Described *d = NULL;
    *out_dropped = NULL;
    if (!u64map_get(&drops->descriptions, table, &id)) {
        TRY(index_descriptions(cx, v, drops));
    }
    if (!u64map_get(&drops->descriptions, table, &id)) {
        return ST_OK;
    }
    const HeapValue key = heap_i64((int64_t)id);
    TRY(keyed_get(cx, v, rdb_description_id_index, &key, KEYED_WHOLE, &row));
    if (!row.found) {
        return ST_OK;
    }
    TRY(description_decode(cx, cx->arena, id, cat_get_str(&row.values[rdb_description_data]), &d));
    return decode(cx, d, out_dropped);
}
