/*
 * catalog/objects/large_object.c: large objects (see large_object.h).
 */
#include "catalog/objects/large_object.h"

#include <inttypes.h>

#include "base/minmax.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/oids.h"
#include "catalog/objects/role_lock.h"
#include "catalog/shard/whole.h"
#include "txn/snapshot.h"

enum { DESCRIPTORS_MAX = 65536 };

struct LargeObjects {
    VEC(LargeObject) open;
};

/* NULL beyond the last descriptor; the slot may be free. */
static LargeObject *slot(CatView *v, int32_t i)
{
    return v->large_objects != NULL && i >= 0 && (size_t)i < v->large_objects->open.n ? &v->large_objects->open.v[i]
                                                                                      : NULL;
}

/* ---- rows ---- */

static void read_by(CatView *v, TxnView view)
{
    const TxnView left = txn_view_swap(v->txn, view);
    (void)left;
}

/* Rows of the object's index, by its view if it has one. Own changes are always seen. Backward if `last` > 0. */
static Status find(Ctx *cx, CatView *v, const LargeObject *o, CatIndexNo index, int32_t page, uint32_t last,
                   CatRowSet *out_rows)
{
    const HeapValue key[] = {cat_oid(o->oid), cat_int4(page)};
    const TxnFresh fresh = txn_fresh_begin(v->txn);
    const TxnView now = txn_view_swap(v->txn, o->view);
    const TxnView by = {o->has_view ? o->view.snapshot : now.snapshot, now.command};
    read_by(v, by);
    v->fresh++;
    const Status st = last > 0 ? cat_find_last(cx, v, index, key, ARRAY_LEN(key), last, out_rows)
                               : cat_find(cx, v, index, key, cat_index_defs[index].n_keys, out_rows);
    v->fresh--;
    read_by(v, now);
    txn_fresh_end(v->txn, fresh);
    return st;
}

static Status find_metadata(Ctx *cx, CatView *v, const LargeObject *o, CatRow *out_row)
{
    CatRowSet set;
    TRY(find(cx, v, o, pg_largeobject_metadata_oid_index, 0, 0, &set));
    *out_row = set.n > 0 ? set.rows[0] : (CatRow){0};
    return ST_OK;
}

/* Reads a page into a zeroed buffer. out_row->values is NULL if it is missing. */
static Status read_page(Ctx *cx, CatView *v, const LargeObject *o, int32_t page, CatRow *out_row,
                        char out_bytes[LARGE_PAGE_BYTES], size_t *out_len)
{
    CatRowSet set;
    TRY(ctx_poll(cx));
    TRY(find(cx, v, o, pg_largeobject_loid_pn_index, page, 0, &set));
    *out_row = set.n > 0 ? set.rows[0] : (CatRow){0};
    const Str data = set.n > 0 ? cat_get_str(&out_row->values[pg_largeobject_data]) : STR_LIT("");
    if (data.len > LARGE_PAGE_BYTES) {
        return err_set(cx->err, ST_CORRUPTED, "page %d of large object %u has %zu bytes", page, o->oid, data.len);
    }
    memcpy(out_bytes, data.p, data.len);
    memset(out_bytes + data.len, 0, LARGE_PAGE_BYTES - data.len);
    *out_len = data.len;
    return ST_OK;
}

/* Puts `bytes` at `at` of a page. With `cut` the page ends after them. */
static Status change_page(Ctx *cx, CatView *v, Oid oid, int32_t page, size_t at, Str bytes, bool cut)
{
    char data[LARGE_PAGE_BYTES] = {0};
    size_t len = 0;
    CatRow row;
    const ArenaMark mark = arena_mark(cx->arena);
    TRY(read_page(cx, v, &(LargeObject){.oid = oid}, page, &row, data, &len));
    memcpy(data + at, bytes.p, bytes.len);
    len = cut || at + bytes.len > len ? at + bytes.len : len;
    const HeapValue values[] = {cat_oid(oid), cat_int4(page), cat_str((Str){data, len})};
    TRY(row.values != NULL ? cat_update(cx, v, CAT_pg_largeobject, &row, values)
                           : cat_insert(cx, v, CAT_pg_largeobject, values));
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

static int32_t page_of(const CatRow *row)
{
    return (int32_t)row->values[pg_largeobject_pageno].u32;
}

static Status delete_pages_from(Ctx *cx, CatView *v, Oid oid, int32_t first)
{
    enum { PAGES_AT_ONCE = 64 };
    for (int32_t top = INT32_MAX; top >= first;) {
        CatRowSet set;
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(find(cx, v, &(LargeObject){.oid = oid}, pg_largeobject_loid_pn_index, top, PAGES_AT_ONCE, &set));
        for (uint32_t i = 0; i < set.n && page_of(&set.rows[i]) >= first; i++) {
            TRY(cat_delete(cx, v, CAT_pg_largeobject, &set.rows[i]));
        }
        top = set.n > 0 ? page_of(&set.rows[set.n - 1]) - 1 : -1;
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* ---- objects ---- */

Status large_object_create(Ctx *cx, CatView *v, Oid *io_oid)
{
    TRY(whole_require_owner(cx, v, "a large object"));
    TRY(catalog_keep_role(cx, v, v->role));
    /* A client may have chosen an OID that the counter has yet to reach. */
    for (bool taken = *io_oid == 0; taken;) {
        CatRow row;
        TRY(ctx_poll(cx));
        TRY(catalog_new_local_oid(cx, v, io_oid));
        TRY(find_metadata(cx, v, &(LargeObject){.oid = *io_oid}, &row));
        taken = row.values != NULL;
    }
    /* Large objects have no schema, so the role's one row of default privileges is the whole ACL. */
    const HeapValue key[] = {cat_oid(v->role), cat_oid(0), cat_char('L')};
    CatRow defaults;
    TRY(cat_find_one(cx, v, pg_default_acl_role_nsp_obj_index, key, ARRAY_LEN(key), &defaults));
    const HeapValue acl = defaults.values != NULL ? defaults.values[pg_default_acl_defaclacl] : heap_null();
    return cat_insert(cx, v, CAT_pg_largeobject_metadata, (const HeapValue[]){cat_oid(*io_oid), cat_oid(v->role), acl});
}

Status large_object_lock(Ctx *cx, CatView *v, Oid oid, LockMode mode)
{
    const LockTag tag = lock_tag_object(v->database, CLASS_LARGE_OBJECT, oid);
    return lock_acquire(cx, txn_lock_owner(v->txn), &tag, mode, LOCK_WAIT, -1);
}

Status large_object_remove(Ctx *cx, CatView *v, Oid oid)
{
    CatRow row;
    const HeapValue comment[] = {cat_oid(oid), cat_oid(CLASS_LARGE_OBJECT), cat_int4(0)};
    for (int32_t i = 0; slot(v, i) != NULL; i++) {
        if (slot(v, i)->oid == oid) {
            large_object_close(v, slot(v, i));
        }
    }
    TRY(delete_pages_from(cx, v, oid, 0));
    TRY(delete_where(cx, v, pg_description_o_c_o_index, comment, ARRAY_LEN(comment)));
    TRY(find_metadata(cx, v, &(LargeObject){.oid = oid}, &row));
    return row.values != NULL ? cat_delete(cx, v, CAT_pg_largeobject_metadata, &row) : ST_OK;
}

Status large_object_open(Ctx *cx, CatView *v, Oid oid, bool writes, LargeObject *out_object, CatRow *out_metadata)
{
    TRY(whole_require_owner(cx, v, "a large object"));
    *out_object = (LargeObject){.oid = oid, .writes = writes, .has_view = !writes && txn_snapshot_ts(v->txn).v != 0};
    TRY(writes ? large_object_lock(cx, v, oid, LOCK_ACCESS_SHARE) : ST_OK);
    if (out_object->has_view) {
        out_object->view = txn_view_keep(v->txn);
    }
    Status st = find_metadata(cx, v, out_object, out_metadata);
    if (st == ST_OK && out_metadata->values == NULL) {
        st = err_set(cx->err, ST_UNDEFINED_OBJECT, "large object %u does not exist", oid);
    }
    if (st != ST_OK) {
        large_object_close(v, out_object);
    }
    return st;
}

void large_object_close(CatView *v, LargeObject *o)
{
    if (o->has_view) {
        txn_view_drop(v->txn);
    }
    *o = (LargeObject){0};
}

Status large_object_size(Ctx *cx, CatView *v, const LargeObject *o, int64_t *out_size)
{
    CatRowSet last;
    TRY(find(cx, v, o, pg_largeobject_loid_pn_index, INT32_MAX, 1, &last));
    *out_size = last.n == 0 ? 0
                            : (int64_t)page_of(&last.rows[0]) * LARGE_PAGE_BYTES +
                                  (int64_t)cat_get_str(&last.rows[0].values[pg_largeobject_data]).len;
    return ST_OK;
}

/* How many of `len` bytes at the offset are in its page. */
static size_t in_page(const LargeObject *o, size_t len)
{
    const size_t room = LARGE_PAGE_BYTES - (size_t)(o->offset % LARGE_PAGE_BYTES);
    return MIN(len, room);
}

Status large_object_read(Ctx *cx, CatView *v, LargeObject *o, char *out, size_t len)
{
    for (size_t done = 0; done < len;) {
        char data[LARGE_PAGE_BYTES];
        size_t stored = 0;
        CatRow row;
        const size_t n = in_page(o, len - done);
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(read_page(cx, v, o, (int32_t)(o->offset / LARGE_PAGE_BYTES), &row, data, &stored));
        arena_rewind(cx->arena, mark);
        memcpy(out + done, data + o->offset % LARGE_PAGE_BYTES, n);
        done += n;
        o->offset += (int64_t)n;
    }
    return ST_OK;
}

Status large_object_write(Ctx *cx, CatView *v, LargeObject *o, Str bytes)
{
    if (o->offset + (int64_t)bytes.len > LARGE_OBJECT_BYTES_MAX) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid large object write request size: %zu", bytes.len);
    }
    for (size_t done = 0; done < bytes.len;) {
        const size_t n = in_page(o, bytes.len - done);
        TRY(change_page(cx, v, o->oid, (int32_t)(o->offset / LARGE_PAGE_BYTES), (size_t)(o->offset % LARGE_PAGE_BYTES),
                        (Str){bytes.p + done, n}, false));
        done += n;
        o->offset += (int64_t)n;
    }
    return ST_OK;
}

Status large_object_truncate(Ctx *cx, CatView *v, Oid oid, int64_t size)
{
    if (size < 0 || size > LARGE_OBJECT_BYTES_MAX) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid large object truncation target: %" PRId64, size);
    }
    const int32_t page = (int32_t)(size / LARGE_PAGE_BYTES);
    TRY(page < INT32_MAX ? delete_pages_from(cx, v, oid, page + 1) : ST_OK);
    return change_page(cx, v, oid, page, (size_t)(size % LARGE_PAGE_BYTES), STR_LIT(""), true);
}

/* ---- descriptors ---- */

Status large_object_keep(Ctx *cx, CatView *v, const LargeObject *o, int32_t *out_descriptor)
{
    if (v->large_objects == NULL) {
        v->large_objects = mem_alloc0(v->catalog->budget, sizeof *v->large_objects);
        TRY(v->large_objects != NULL ? ST_OK : ctx_nomem(cx, sizeof *v->large_objects));
        v->large_objects->open.budget = v->catalog->budget;
    }
    int32_t i = 0;
    while (large_object_of(v, i) != NULL) {
        i++;
    }
    if (i >= DESCRIPTORS_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "cannot open more than %d large objects at once", i);
    }
    TRY(slot(v, i) != NULL || VEC_PUSH(&v->large_objects->open, *o) ? ST_OK : ctx_nomem(cx, sizeof *o));
    *slot(v, i) = *o;
    *out_descriptor = i;
    return ST_OK;
}

LargeObject *large_object_of(CatView *v, int32_t descriptor)
{
    LargeObject *o = slot(v, descriptor);
    return o != NULL && o->oid != 0 ? o : NULL;
}

void large_objects_savepoint(CatView *v, uint32_t savepoint)
{
    for (int32_t i = 0; slot(v, i) != NULL; i++) {
        LargeObject *o = slot(v, i);
        o->savepoint = o->savepoint == 0 ? savepoint : o->savepoint;
    }
}

void large_objects_back_to(CatView *v, uint32_t savepoint)
{
    for (int32_t i = 0; slot(v, i) != NULL; i++) {
        LargeObject *o = slot(v, i);
        if (o->savepoint == 0 || o->savepoint > savepoint) {
            large_object_close(v, o);
        }
    }
}

void large_objects_forget(CatView *v)
{
    if (v->large_objects != NULL) {
        VEC_DONE(&v->large_objects->open);
        mem_free(v->catalog->budget, v->large_objects, sizeof *v->large_objects);
        v->large_objects = NULL;
    }
}
