/*
 * catalog/define/template_hold.c: see template_hold.h.
 */
#include "catalog/define/template_hold.h"

#include "base/try.h"
#include "catalog/catalog_int.h"

enum { ATTEMPTS_MAX = 100 };

static Status add_relation(Ctx *cx, CatView *v, Oid oid, TemplateHold *hold)
{
    const HeapValue key = cat_oid(oid);
    const ArenaMark mark = arena_mark(cx->arena);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK; /* the copy reports it by `n_stored` */
    }
    const StoredRelation relation = {oid, (char)row.values[pg_class_relkind].u8,
                                     row.values[pg_class_relpersistence].u8 == 't'};
    arena_rewind(cx->arena, mark);
    return VEC_PUSH(&hold->relations, relation) ? ST_OK : ctx_nomem(cx, sizeof relation);
}

static Status list_relations(Ctx *cx, CatView *v, TemplateHold *hold)
{
    const HeapValue key = cat_oid(v->database);
    CatRowSet stored;
    TRY(cat_find(cx, v, rdb_storage_relation_index, &key, 1, &stored));
    for (const CatRow *row = stored.rows; row < stored.rows + stored.n; row++) {
        const Oid oid = cat_get_oid(&row->values[rdb_storage_relid]);
        hold->n_stored += oid >= OID_FIRST_NORMAL;
        if (oid >= OID_FIRST_NORMAL && row->values[rdb_storage_root].u64 == PAGE_NONE.v) {
            TRY(add_relation(cx, v, oid, hold));
        }
    }
    return ST_OK;
}

/* What the relation's pages depend on, as bytes. None if it does not exist. */
static Status describe(Ctx *cx, CatView *v, Oid oid, StrBuf *out)
{
    const HeapValue key[] = {cat_oid(v->database), cat_oid(oid)};
    CatRow storage;
    CatRowSet columns;
    TRY(cat_find_one(cx, v, rdb_storage_relation_index, key, ARRAY_LEN(key), &storage));
    if (storage.values == NULL) {
        return ST_OK;
    }
    strbuf_append(out, (const char *)storage.values[rdb_storage_object].bytes, sizeof(ObjId));
    TRY(cat_find(cx, v, pg_attribute_relid_attnum_index, &key[1], 1, &columns));
    for (const CatRow *row = columns.rows; row < columns.rows + columns.n; row++) {
        const uint32_t facts[] = {row->values[pg_attribute_atttypid].u32, row->values[pg_attribute_atttypmod].u32,
                                  row->values[pg_attribute_attisdropped].u8};
        strbuf_append(out, (const char *)facts, sizeof facts);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* Has the relation, which is locked now, changed since the snapshot? */
static Status has_changed(Ctx *cx, CatView *v, Oid oid, bool *out_has)
{
    StrBuf then, now;
    strbuf_init(&then, cx->budget);
    strbuf_init(&now, cx->budget);
    Status st = describe(cx, v, oid, &then);
    if (st == ST_OK) {
        const TxnFresh saved = txn_fresh_begin(v->txn);
        st = describe(cx, v, oid, &now);
        txn_fresh_end(v->txn, saved);
    }
    *out_has = !str_eq(strbuf_str(&then), strbuf_str(&now));
    strbuf_done(&then);
    strbuf_done(&now);
    return st;
}

static Status lock_relations(Ctx *cx, CatView *v, const TemplateHold *hold, U64Map *locked, bool *out_is_outdated)
{
    const bool is_first = locked->count == 0;
    for (size_t i = 0; i < hold->relations.n; i++) {
        const Oid oid = hold->relations.v[i].oid;
        const LockTag tag = lock_tag_table(v->database, oid);
        if (hold->relations.v[i].is_temporary || u64map_get(locked, oid, &(uint64_t){0})) {
            continue;
        }
        TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, -1));
        if (!u64map_put(locked, oid, 1)) {
            return ctx_nomem(cx, locked->count * sizeof oid);
        }
        *out_is_outdated |= is_first; /* a second snapshot costs less than comparing all */
        if (!*out_is_outdated) {
            TRY(has_changed(cx, v, oid, out_is_outdated));
        }
    }
    return ST_OK;
}

static Status hold_with(Ctx *cx, CatView *v, U64Map *locked, TemplateHold *hold)
{
    const ArenaMark mark = arena_mark(cx->arena);
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        bool is_outdated = false;
        *hold = (TemplateHold){.relations = {.budget = cx->budget}, .saved = txn_fresh_begin(v->txn)};
        v->fresh++;
        Status st = list_relations(cx, v, hold);
        if (st == ST_OK) {
            st = lock_relations(cx, v, hold, locked, &is_outdated);
        }
        arena_rewind(cx->arena, mark);
        if (st == ST_OK && !is_outdated) {
            return ST_OK;
        }
        template_release(v, hold);
        TRY(st);
    }
    return err_set(cx->err, ST_OBJECT_IN_USE, "the tables of the source database keep being redefined");
}

Status template_hold(Ctx *cx, CatView *v, TemplateHold *out_hold)
{
    U64Map locked;
    ASSERT(v->fresh == 0);
    u64map_init(&locked, cx->budget);
    const Status st = hold_with(cx, v, &locked, out_hold);
    u64map_done(&locked);
    return st;
}

void template_release(CatView *v, TemplateHold *hold)
{
    ASSERT(v->fresh == 1);
    v->fresh--;
    txn_fresh_end(v->txn, hold->saved);
    VEC_DONE(&hold->relations);
}
