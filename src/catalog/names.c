/*
 * catalog/names.c: from names to objects and back.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/many_tables.h"
#include "catalog/objects/collation.h"
#include "catalog/partition/referencing.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/barrier.h"
#include "txn/losers/losers.h"

/* ---- relations by name ---- */

static Status load_name(Ctx *cx, CatView *v, CatEntry *e)
{
    CatRow row;
    HeapValue key[2] = {cat_str((Str){e->name, e->name_len}), cat_oid(e->oid)};
    ArenaMark mark = arena_mark(cx->arena);
    Status st = cat_find_one(cx, v, pg_class_relname_nsp_index, key, 2, &row);
    if (st == ST_OK) {
        e->found = row.values != NULL ? cat_get_oid(&row.values[pg_class_oid]) : 0;
    }
    arena_rewind(cx->arena, mark);
    return st;
}

static STATUS name_in_schema(Ctx *cx, CatView *v, Oid schema, Str name, Oid *out_oid)
{
    CatEntry *e;
    *out_oid = 0;
    if (name.len == 0 || name.len > CAT_NAME_MAX) {
        return ST_OK;
    }
    Status st = cat_entry(cx, v, &(CatKey){.kind = ENTRY_NAME, .database = v->database, .oid = schema, .name = name},
                          load_name, &e);
    if (st == ST_OK) {
        *out_oid = e->found;
        cache_release(e);
    }
    return st;
}

/*
 * A bare name has led to a temporary object of `owner`. A lower role's code may have made that, to get what is meant for
 * the relation or type that it hides. Choosing the hidden one could mislead an honest program, so the name is refused.
 */
static Status refuse_hiding(Ctx *cx, CatView *v, bool is_type, Str name, Oid owner)
{
    CatObject hidden = {0};
    RoleStanding standing;
    TRY(catalog_role_standing(cx, v, owner, &standing));
    for (unsigned i = 0; hidden.oid == 0 && i < v->n_path && owner != v->role && !standing.is_protected; i++) {
        TRY(v->path[i] == v->temp ? ST_OK
            : is_type             ? catalog_object_named(cx, v, CAT_TYPE, v->path[i], name, &hidden)
                                  : name_in_schema(cx, v, v->path[i], name, &hidden.oid));
    }
    if (hidden.oid == 0) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_AMBIGUOUS_ALIAS, "name \"%.*s\" is ambiguous", (int)name.len, name.p);
    err_detail(cx->err, "Code of another role has made a temporary object that hides a permanent one.");
    err_hint(cx->err, "Qualify the name with pg_temp or with its schema.");
    return authorship_explain(cx->err, st);
}

STATUS catalog_relation_oid(Ctx *cx, CatView *v, Oid schema, Str name, Oid *out_oid)
{
    if (schema != 0) {
        return name_in_schema(cx, v, schema, name, out_oid);
    }
    Status st = ST_OK;
    *out_oid = 0;
    for (unsigned i = 0; st == ST_OK && *out_oid == 0 && i < v->n_path; i++) {
        schema = v->path[i];
        st = name_in_schema(cx, v, schema, name, out_oid);
    }
    TRY(st);
    if (*out_oid != 0 && schema == v->temp && catalog_suspects_temporaries(cx, v)) {
        CatRelation *rel = NULL;
        TRY(catalog_relation(cx, v, *out_oid, &rel));
        const Oid owner = rel->owner;
        catalog_release(rel);
        TRY(refuse_hiding(cx, v, false, name, owner));
    }
    TRY(catalog_check_bare_name(cx, v, &(BareName){BARE_RELATION, name, *out_oid != 0 ? schema : 0}));
    return far_temp_refuse(cx, v, FAR_RELATION, name, *out_oid != 0 ? schema : 0);
}

static STATUS no_relation(Ctx *cx, Str schema, Str name)
{
    if (schema.len != 0) {
        return err_set(cx->err, ST_UNDEFINED_TABLE, "relation \"%.*s.%.*s\" does not exist", (int)schema.len, schema.p,
                       (int)name.len, name.p);
    }
    return err_set(cx->err, ST_UNDEFINED_TABLE, "relation \"%.*s\" does not exist", (int)name.len, name.p);
}

/* A shared catalog is one table for all databases. */
static LockTag relation_tag(const CatView *v, Oid oid)
{
    CatTableNo no = oid < OID_FIRST_NORMAL ? cat_table_number(oid) : CAT_TABLE_COUNT;
    bool shared = no != CAT_TABLE_COUNT && cat_table_defs[no].shared;
    return lock_tag_table(shared ? 0 : v->database, oid);
}

void catalog_add_barrier(Catalog *c, CatBarrier *pass)
{
    atomic_store(&c->barrier, pass);
    atomic_fetch_add(&c->n_barriers, 1);
}

void catalog_remove_barrier(Catalog *c)
{
    atomic_fetch_sub(&c->n_barriers, 1);
}

/*
 * Stands in for the locks that a transaction had before a crash, while it is rolled back. On a table whose rows it has
 * changed that is ROW EXCLUSIVE, or ACCESS EXCLUSIVE if it has also changed the storage of any relation.
 */
static STATUS wait_for_losers(Ctx *cx, CatView *v, Oid oid, LockMode mode, LockWait wait)
{
    CatRelation *rel;
    const Status st = catalog_relation(cx, v, oid, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    const ObjId table = rel->object.id, storage = v->catalog->shared->tables[CAT_rdb_storage].storage.object.id;
    const bool matters = rel->table != NULL && rel->persistence != 't';
    catalog_release(rel);
    const ObjId other = mode > LOCK_ROW_EXCLUSIVE ? table : storage;
    return matters ? txn_wait_losers_of(cx, v->catalog->ts, table, other, wait) : ST_OK;
}

static STATUS lock_relation(Ctx *cx, CatView *v, Oid oid, LockMode mode, LockWait wait)
{
    const LockTag tag = relation_tag(v, oid);
    Status st = ST_OK;
    if (UNLIKELY(atomic_load(&v->catalog->n_barriers) != 0) && wait == LOCK_WAIT) {
        CatBarrier *pass = atomic_load(&v->catalog->barrier);
        st = pass(cx, v, oid);
    }
    if (UNLIKELY(txn_has_losers(v->catalog->ts)) && st == ST_OK && oid >= OID_FIRST_NORMAL) {
        st = wait_for_losers(cx, v, oid, mode, wait);
    }
    return st == ST_OK ? lock_acquire(cx, txn_lock_owner(v->txn), &tag, mode, wait, -1) : st;
}

STATUS catalog_lock_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode)
{
    return lock_relation(cx, v, oid, mode, LOCK_WAIT);
}

STATUS catalog_try_lock_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode)
{
    return atomic_load(&v->catalog->n_barriers) == 0 ? lock_relation(cx, v, oid, mode, LOCK_TRY) : ST_WOULD_BLOCK;
}

STATUS catalog_is_current(Ctx *cx, CatView *v, const CatRelation *held, bool *out_is)
{
    CatRelation *now = NULL;
    *out_is = catalog_is_cached(v, held);
    if (*out_is) {
        return ST_OK;
    }
    const Status st = catalog_relation(cx, v, held->oid, &now);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(cx->err);
        return ST_OK;
    }
    TRY(st);
    *out_is = now->version == held->version;
    catalog_release(now);
    return ST_OK;
}

/* Barriers and losers are passed table by table. */
STATUS catalog_try_lock_set(Ctx *cx, CatView *v, LockSet *tables)
{
    const bool is_free = atomic_load(&v->catalog->n_barriers) == 0 && !txn_has_losers(v->catalog->ts);
    return is_free ? lock_set_try(cx, txn_lock_owner(v->txn), tables) : ST_WOULD_BLOCK;
}

STATUS catalog_open_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode, CatRelation **out_rel)
{
    return catalog_open_oid_wait(cx, v, oid, mode, LOCK_WAIT, out_rel);
}

STATUS catalog_open_oid_wait(Ctx *cx, CatView *v, Oid oid, LockMode mode, LockWait wait, CatRelation **out_rel)
{
    Status st = lock_relation(cx, v, oid, mode, wait);
    return st == ST_OK ? catalog_relation(cx, v, oid, out_rel) : st;
}

STATUS catalog_open_referencing(Ctx *cx, CatView *v, const CatReference *reference, LockMode mode,
                                CatRelation **out_rel)
{
    Status st = lock_relation(cx, v, reference->table, mode, LOCK_WAIT);
    return st == ST_OK ? referencing_load(cx, v, reference, out_rel) : st;
}

STATUS catalog_open_relation(Ctx *cx, CatView *v, Str schema, Str name, LockMode mode, CatRelation **out_rel)
{
    return catalog_open_relation_wait(cx, v, schema, name, mode, LOCK_WAIT, out_rel);
}

STATUS catalog_open_relation_wait(Ctx *cx, CatView *v, Str schema, Str name, LockMode mode, LockWait wait,
                                  CatRelation **out_rel)
{
    Oid schema_oid = 0, oid, again;
    Status st = schema.len != 0 ? catalog_schema(cx, v, schema, &schema_oid) : ST_OK;
    if (st == ST_OK) {
        st = catalog_relation_oid(cx, v, schema_oid, name, &oid);
    }
    /* Each round locks another relation: the name was given to it meanwhile. Bounded by the DDL of others, and interruptible. */
    while (st == ST_OK && oid != 0) {
        LockTag tag = relation_tag(v, oid);
        st = lock_relation(cx, v, oid, mode, wait);
        if (st == ST_OK) {
            st = catalog_relation_oid(cx, v, schema_oid, name, &again);
        }
        if (st == ST_OK && again == oid) {
            return catalog_relation(cx, v, oid, out_rel);
        }
        (void)lock_release(txn_lock_owner(v->txn), &tag, mode);
        oid = again;
        if (st == ST_OK) {
            st = ctx_poll(cx);
        }
    }
    return st == ST_OK ? no_relation(cx, schema, name) : st;
}

/* ---- small objects ---- */

static CatIndexNo id_index(CatKind kind)
{
    static const CatIndexNo index[] = {pg_namespace_oid_index, pg_authid_oid_index, pg_database_oid_index,
                                       pg_type_oid_index};
    return index[kind];
}

static void copy_name(const HeapValue *v, char out[CAT_NAME_MAX + 1])
{
    Str s = cat_get_str(v);
    size_t n = s.len < CAT_NAME_MAX ? s.len : CAT_NAME_MAX;
    memcpy(out, s.p, n);
    out[n] = '\0';
}

static void fill_object(CatKind kind, const HeapValue *r, CatObject *o)
{
    *o = (CatObject){.oid = cat_get_oid(&r[0])};
    switch (kind) {
    case CAT_SCHEMA:
        o->owner = cat_get_oid(&r[pg_namespace_nspowner]);
        copy_name(&r[pg_namespace_nspname], o->name);
        break;
    case CAT_DATABASE:
        o->owner = cat_get_oid(&r[pg_database_datdba]);
        copy_name(&r[pg_database_datname], o->name);
        break;
    case CAT_ROLE:
        o->superuser = r[pg_authid_rolsuper].u8 != 0;
        o->inherit = r[pg_authid_rolinherit].u8 != 0;
        o->create_role = r[pg_authid_rolcreaterole].u8 != 0;
        o->create_db = r[pg_authid_rolcreatedb].u8 != 0;
        o->login = r[pg_authid_rolcanlogin].u8 != 0;
        o->bypass_rls = r[pg_authid_rolbypassrls].u8 != 0;
        copy_name(&r[pg_authid_rolname], o->name);
        break;
    case CAT_TYPE:
        o->schema = cat_get_oid(&r[pg_type_typnamespace]);
        o->owner = cat_get_oid(&r[pg_type_typowner]);
        o->relation = cat_get_oid(&r[pg_type_typrelid]);
        o->element = cat_get_oid(&r[pg_type_typelem]);
        o->array = cat_get_oid(&r[pg_type_typarray]);
        o->kind = (char)r[pg_type_typtype].u8;
        copy_name(&r[pg_type_typname], o->name);
        break;
    }
}

static Status load_object(Ctx *cx, CatView *v, CatEntry *e)
{
    static const CatIndexNo by_name[] = {pg_namespace_nspname_index, pg_authid_rolname_index, pg_database_datname_index,
                                         pg_type_typname_nsp_index};
    bool named = e->kind >= ENTRY_OBJECT_NAME;
    CatKind kind = (CatKind)(e->kind - (named ? ENTRY_OBJECT_NAME : ENTRY_OBJECT));
    CatRow row;
    HeapValue key[2] = {named ? cat_str((Str){e->name, e->name_len}) : cat_oid(e->oid), cat_oid(e->oid)};
    ArenaMark mark = arena_mark(cx->arena);
    Status st =
        cat_find_one(cx, v, named ? by_name[kind] : id_index(kind), key, named && kind == CAT_TYPE ? 2 : 1, &row);
    if (st == ST_OK && row.values != NULL) {
        fill_object(kind, row.values, &e->object);
    }
    arena_rewind(cx->arena, mark);
    return st;
}

static STATUS object_of(Ctx *cx, CatView *v, CatKey key, CatObject *out_object)
{
    CatEntry *e;
    Status st = cat_entry(cx, v, &key, load_object, &e);
    if (st == ST_OK) {
        *out_object = e->object;
        cache_release(e);
    }
    return st;
}

STATUS catalog_object(Ctx *cx, CatView *v, CatKind kind, Oid oid, CatObject *out_object)
{
    return object_of(cx, v, object_key(v, kind, oid, (Str){NULL, 0}), out_object);
}

/* The shared catalogs hold characters. Under SQL_ASCII, a client names them by their bytes in UTF-8. */
static Status shared_object_by_bytes(Ctx *cx, CatView *v, CatKind kind, Str name, CatObject *out_object)
{
    char room[CAT_NAME_MAX + 1] = "";
    const Str bytes = {room, byte_encoding_encode(catalog_encoding(v), name, room)};
    TRY(object_of(cx, v, object_key(v, kind, 0, name), out_object));
    if (out_object->oid != 0 || bytes.len == name.len || !utf8_valid(bytes.p, bytes.len, NULL)) {
        return ST_OK;
    }
    return object_of(cx, v, object_key(v, kind, 0, bytes), out_object);
}

STATUS catalog_object_named(Ctx *cx, CatView *v, CatKind kind, Oid schema, Str name, CatObject *out_object)
{
    Status st = ST_OK;
    *out_object = (CatObject){.oid = 0};
    if (name.len == 0 || name.len > CAT_NAME_MAX) {
        return ST_OK;
    }
    if (kind == CAT_SCHEMA && v->temp != 0 && str_eq(name, STR_LIT("pg_temp"))) {
        return catalog_object(cx, v, kind, v->temp, out_object);
    }
    if ((kind == CAT_ROLE || kind == CAT_DATABASE) && byte_encoding_id(catalog_encoding(v)) == ENC_SQL_ASCII) {
        return shared_object_by_bytes(cx, v, kind, name, out_object);
    }
    if (kind != CAT_TYPE || schema != 0) {
        return object_of(cx, v, object_key(v, kind, kind == CAT_TYPE ? schema : 0, name), out_object);
    }
    for (unsigned i = 0; st == ST_OK && out_object->oid == 0 && i < v->n_path; i++) {
        st = object_of(cx, v, object_key(v, kind, v->path[i], name), out_object);
    }
    TRY(st);
    if (out_object->oid != 0 && out_object->schema == v->temp && catalog_suspects_temporaries(cx, v)) {
        TRY(refuse_hiding(cx, v, true, name, out_object->owner));
    }
    return far_temp_refuse(cx, v, FAR_TYPE, name, out_object->schema);
}

STATUS catalog_schema(Ctx *cx, CatView *v, Str name, Oid *out_oid)
{
    CatObject o;
    Status st = far_temp_refuse(cx, v, FAR_SCHEMA, name, 0);
    st = st == ST_OK ? catalog_object_named(cx, v, CAT_SCHEMA, 0, name, &o) : st;
    if (st == ST_OK && o.oid == 0) {
        return err_set(cx->err, ST_INVALID_SCHEMA_NAME, "schema \"%.*s\" does not exist", (int)name.len, name.p);
    }
    st = st == ST_OK ? catalog_may_use_object(cx, v, CAT_SCHEMA, o.oid, ACL_USAGE) : st;
    if (st == ST_OK) {
        *out_oid = o.oid;
    }
    return st;
}
