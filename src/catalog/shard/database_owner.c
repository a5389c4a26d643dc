/*
 * catalog/shard/database_owner.c: the rows of rdb_database, and what a group has of a database (see database_owner.h).
 */
#include "catalog/shard/database_owner.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/define/template.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/upgrade/features.h"
#include "txn/losers/losers.h"
#include "txn/objects.h"

void catalog_set_group(Catalog *c, GroupId group)
{
    ASSERT(group >= GROUP_HOME && c->ts == NULL);
    c->group = group;
}

GroupId catalog_group(const Catalog *c)
{
    return c->group;
}

/* ---- rows ---- */

static CatKey owner_key(Oid database)
{
    return (CatKey){.kind = ENTRY_USER_ROWS, .database = database, .oid = cat_table_defs[CAT_rdb_database].oid};
}

static bool may_be_placed(const Catalog *c, Oid database)
{
    return database >= OID_FIRST_NORMAL && feature_is_active(c, FEATURE_PLACED_DATABASES); /* O3 */
}

static CatDatabaseOwner decode(const HeapValue *row)
{
    return (CatDatabaseOwner){cat_get_oid(&row[rdb_database_dbid]), row[rdb_database_owner].u32,
                              row[rdb_database_copy_group].u32};
}

static Status load_owner(Ctx *cx, CatView *v, CatEntry *e)
{
    const HeapValue key = cat_oid(e->database);
    CatDatabaseOwner *content = ARENA_NEW(&e->arena, CatDatabaseOwner);
    CatRow row;
    if (content == NULL) {
        return ctx_nomem(cx, sizeof *content);
    }
    TRY(cat_find_one(cx, v, rdb_database_dbid_index, &key, 1, &row));
    *content = row.values != NULL ? decode(row.values) : (CatDatabaseOwner){.database = e->database};
    e->content = content;
    return ST_OK;
}

static Status load_owner_consistently(Ctx *cx, CatView *v, CatEntry *e)
{
    return load_consistently(cx, v, e, load_owner);
}

Status catalog_database_owner(Ctx *cx, CatView *v, Oid database, CatDatabaseOwner *out_row)
{
    const CatKey key = owner_key(database);
    CatEntry *e = NULL;
    if (!may_be_placed(v->catalog, database)) {
        *out_row = (CatDatabaseOwner){.database = database};
        return ST_OK;
    }
    TRY(cat_entry(cx, v, &key, load_owner_consistently, &e));
    *out_row = *(const CatDatabaseOwner *)e->content;
    cache_release(e);
    return ST_OK;
}

Status catalog_placed_databases(Ctx *cx, CatView *v, CatDatabaseOwner **out_rows, uint32_t *out_n)
{
    CatRowSet set = {0};
    if (feature_is_active(v->catalog, FEATURE_PLACED_DATABASES)) {
        TRY(cat_find(cx, v, rdb_database_dbid_index, NULL, 0, &set));
    }
    CatDatabaseOwner *rows = ARENA_ARRAY(cx->arena, CatDatabaseOwner, set.n + 1U);
    if (rows == NULL) {
        return ctx_nomem(cx, set.n * sizeof *rows);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        rows[i] = decode(set.rows[i].values);
    }
    *out_rows = rows;
    *out_n = set.n;
    return ST_OK;
}

static Status stop_at_first(void *arg, Ctx *cx, const CatRow *row)
{
    (void)arg, (void)cx, (void)row;
    return ST_END;
}

Status catalog_has_placed_databases(Ctx *cx, CatView *v, bool *out_has)
{
    const bool may_have = feature_is_active(v->catalog, FEATURE_PLACED_DATABASES);
    const Status st = may_have ? cat_scan(cx, v, CAT_rdb_database, stop_at_first, NULL) : ST_OK;
    *out_has = st == ST_END;
    return st == ST_END ? ST_OK : st;
}

Status catalog_note_owner_change(Ctx *cx, CatView *v, Oid database)
{
    const CatKey key = owner_key(database);
    return cat_changed(cx, v, &key);
}

Status catalog_put_database_owner(Ctx *cx, CatView *v, const CatDatabaseOwner *row)
{
    const HeapValue values[] = {[rdb_database_dbid] = cat_oid(row->database),
                                [rdb_database_owner] = cat_int4((int32_t)row->owner),
                                [rdb_database_copy_group] = cat_int4((int32_t)row->copy_group)};
    CatRow old;
    if (!may_be_placed(v->catalog, row->database)) {
        ASSERT(row->owner == OWNER_NONE);
        return ST_OK;
    }
    TRY(catalog_note_owner_change(cx, v, row->database));
    TRY(cat_find_one(cx, v, rdb_database_dbid_index, &values[rdb_database_dbid], 1, &old));
    if (row->owner == OWNER_NONE) {
        return old.values != NULL ? cat_delete(cx, v, CAT_rdb_database, &old) : ST_OK;
    }
    return old.values != NULL ? cat_update(cx, v, CAT_rdb_database, &old, values)
                              : cat_insert(cx, v, CAT_rdb_database, values);
}

LockTag catalog_ownership_tag(Oid database)
{
    return lock_tag_table(database, cat_table_defs[CAT_rdb_database].oid);
}

bool catalog_is_ownership_tag(const LockTag *tag)
{
    return tag->kind == LOCK_KIND_TABLE && tag->field[1] == cat_table_defs[CAT_rdb_database].oid;
}

LockTag catalog_entry_tag(Oid database)
{
    return lock_tag_table(database, cat_index_defs[rdb_database_dbid_index].oid);
}

/* ---- storage ---- */

Status catalog_database_is_stored(Ctx *cx, CatView *v, Oid database, bool *out_is)
{
    const HeapValue key = cat_oid(database);
    const ArenaMark mark = arena_mark(cx->arena);
    CatRowSet stored;
    TRY(cat_find_last(cx, v, rdb_storage_relation_index, &key, 1, 1, &stored));
    *out_is = stored.n > 0;
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

/* A program that opens the directory of one group by itself takes it for the home group, so the storage is asked too. */
Status catalog_database_is_absent(Ctx *cx, CatView *v, Oid database, bool *out_is)
{
    CatDatabaseOwner row;
    bool is_stored = false;
    TRY(catalog_database_owner(cx, v, database, &row));
    if (row.owner == OWNER_NONE) {
        return catalog_is_deferred(cx, v, database, out_is);
    }
    if (row.owner == v->catalog->group) {
        TRY(catalog_database_is_stored(cx, v, database, &is_stored));
    }
    *out_is = !is_stored;
    return ST_OK;
}

Status database_drop_objects(Ctx *cx, CatView *v, Oid database)
{
    const HeapValue key = cat_oid(database);
    CatRowSet set;
    TRY(txn_wait_losers(cx, v->catalog->ts));
    TRY(shared_depend_forget(cx, v, database));
    TRY(cat_find(cx, v, rdb_storage_relation_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *r = set.rows[i].values;
        const ObjectRef object = {{r[rdb_storage_object].u64}, {r[rdb_storage_header].u64}};
        /* It has no sessions, and those of other databases read only its catalogs. */
        const bool is_of_user = cat_get_oid(&r[rdb_storage_relid]) >= OID_FIRST_NORMAL;
        TRY(is_of_user ? txn_drop_locked_object(cx, v->txn, object) : txn_drop_object(cx, v->txn, object));
        TRY(cat_delete(cx, v, CAT_rdb_storage, &set.rows[i]));
    }
    return ST_OK;
}

Status catalog_drop_database_storage(Ctx *cx, CatView *v, Oid database)
{
    ASSERT(database >= OID_FIRST_NORMAL && database != v->database); /* O3 */
    TRY(catalog_touch_all_entries(cx, v));
    return database_drop_objects(cx, v, database);
}

/* ---- the view's own database ---- */

/* The database may have left and come back, with new storage, since the view was opened. */
static Status read_own_row(Ctx *cx, const CatView *own, CatDatabaseOwner *out_row, bool *out_is_here)
{
    Catalog *c = own->catalog;
    CatDatabase *current = NULL;
    CatView shared;
    TRY(internal_begin(cx, c, 0, &shared));
    TRY(internal_end(cx, &shared, catalog_database_owner(cx, &shared, own->database, out_row)));
    if (out_row->owner == OWNER_NONE || out_row->owner == c->group) {
        TRY(database_get(cx, c, own->database, &current));
    }
    *out_is_here = current == own->db;
    database_release(current);
    return ST_OK;
}

Status catalog_view_refresh_owner(Ctx *cx, CatView *v, bool *out_is_here)
{
    const CatKey key = owner_key(v->database);
    const uint64_t version = cache_version(v->catalog, cache_hash(&key));
    if (LIKELY(version == v->owner_version && version != 0)) {
        *out_is_here = true;
        return ST_OK;
    }
    CatDatabaseOwner row = {0};
    Arena arena;
    Ctx sub = *cx;
    arena_init(&arena, cx->budget, PAGE_BYTES);
    sub.arena = &arena;
    const Status st = read_own_row(&sub, v, &row, out_is_here);
    arena_done(&arena);
    TRY(st);
    v->owner = row.owner;
    v->owner_version = *out_is_here ? version : 0;
    return ST_OK;
}

bool catalog_view_is_owner(const CatView *v)
{
    return catalog_view_is_placed(v) || v->catalog->group == GROUP_HOME;
}

Status catalog_database_groups(Ctx *cx, CatView *v, GroupList *out_groups)
{
    if (!catalog_view_is_placed(v)) {
        return catalog_member_groups(cx, v, out_groups);
    }
    *out_groups = (GroupList){1, {v->owner}};
    return ST_OK;
}

Status catalog_check_local_write(Ctx *cx, CatView *v, CatTableNo table)
{
    GroupList members = {0};
    if (table == CAT_pg_auth_members || table == CAT_pg_authid || table == CAT_pg_database ||
        table == CAT_pg_db_role_setting || table == CAT_pg_parameter_acl || table == CAT_pg_shdescription ||
        table == CAT_pg_shseclabel || table == CAT_pg_tablespace) {
        TRY(catalog_member_groups(cx, v, &members));
    }
    return members.n > 1 ? err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                                   "this way of changing \"%s\" is not supported in a cluster of several groups",
                                   cat_table_defs[table].name)
                         : ST_OK;
}
