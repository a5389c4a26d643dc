/*
 * catalog/define/ddl_schema.c: schemas, roles, databases.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/database_copy.h"
#include "catalog/frozen_xid.h"
#include "catalog/objects/oids.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/oid_tape.h"
#include "txn/losers/losers.h"
#include "types/datetime/datetime.h"

enum { OID_NAMESPACE_CLASS = 2615 };

/* ---- schemas ---- */

STATUS catalog_create_schema(Ctx *cx, CatView *v, Str name, Oid owner, Oid *out_oid)
{
    CatObject o;
    Status st = check_name(cx, name);
    if (st == ST_OK) {
        st = catalog_object_named(cx, v, CAT_SCHEMA, 0, name, &o);
    }
    if (st == ST_OK && o.oid != 0) {
        st = err_set(cx->err, ST_DUPLICATE_SCHEMA, "schema \"%.*s\" already exists", (int)name.len, name.p);
    }
    if (st == ST_OK) {
        st = catalog_draw_oid(cx, v, out_oid);
    }
    if (st == ST_OK) {
        HeapValue row[] = {cat_oid(*out_oid), cat_str(name), cat_oid(owner), heap_null()};
        st = cat_insert(cx, v, CAT_pg_namespace, row);
    }
    if (st == ST_UNIQUE_VIOLATION) { /* another transaction was faster */
        err_clear(cx->err);
        st = err_set(cx->err, ST_DUPLICATE_SCHEMA, "schema \"%.*s\" already exists", (int)name.len, name.p);
    }
    return st;
}

STATUS catalog_drop_schema(Ctx *cx, CatView *v, Oid oid)
{
    CatRowSet users;
    CatObject o;
    HeapValue ref[2] = {cat_oid(OID_NAMESPACE_CLASS), cat_oid(oid)}, key = cat_oid(oid);
    Status st = catalog_object(cx, v, CAT_SCHEMA, oid, &o);
    if (st == ST_OK && (o.oid == 0 || oid == OID_PG_CATALOG)) {
        return err_set(cx->err, ST_INVALID_SCHEMA_NAME, "schema with OID %u cannot be dropped", oid);
    }
    if (st == ST_OK) {
        st = cat_find(cx, v, pg_depend_reference_index, ref, 2, &users);
    }
    if (st == ST_OK && users.n > 0) {
        st = err_set(cx->err, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                     "cannot drop schema %s because other objects depend on it", o.name);
        err_hint(cx->err, "Use DROP ... CASCADE to drop the dependent objects too.");
    }
    if (st == ST_OK) {
        st = depend_drop(cx, v, OID_NAMESPACE_CLASS, oid);
    }
    return st == ST_OK ? delete_where(cx, v, pg_namespace_oid_index, &key, 1) : st;
}

/* ---- roles ---- */

STATUS catalog_create_role(Ctx *cx, CatView *v, const CatRoleNew *role, Oid *out_oid)
{
    CatObject o;
    Status st = check_name(cx, role->name);
    if (st == ST_OK) {
        st = catalog_object_named(cx, v, CAT_ROLE, 0, role->name, &o);
    }
    if (st == ST_OK && o.oid != 0) {
        st = err_set(cx->err, ST_DUPLICATE_OBJECT, "role \"%.*s\" already exists", (int)role->name.len, role->name.p);
    }
    if (st == ST_OK) {
        st = catalog_draw_oid(cx, v, out_oid);
    }
    if (st != ST_OK) {
        return st;
    }
    HeapValue row[] = {cat_oid(*out_oid),
                       cat_str(role->name),
                       cat_bool(role->superuser),
                       cat_bool(role->inherit),
                       cat_bool(role->create_role),
                       cat_bool(role->create_db),
                       cat_bool(role->login),
                       cat_bool(role->replication),
                       cat_bool(role->bypass_rls),
                       cat_int4(role->connection_limit),
                       role->password.len != 0 ? cat_str(role->password) : heap_null(),
                       role->has_valid_until ? heap_i64(role->valid_until) : heap_null()};
    STATIC_ASSERT(ARRAY_LEN(row) == pg_authid_rolvaliduntil + 1, "all columns of pg_authid");
    const HeapValue created[] = {row[0], heap_i64(os_wall_us() - SECS_1970_TO_2000 * 1000000)};
    st = cat_insert(cx, v, CAT_pg_authid, row);
    return st == ST_OK ? cat_insert(cx, v, CAT_rdb_role, created) : st;
}

static Status refuse_dependent(void *role, Ctx *cx, const SharedDependency *dependency)
{
    (void)dependency;
    return err_set(cx->err, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                   "role \"%s\" cannot be dropped because some objects depend on it", ((const CatObject *)role)->name);
}

STATUS catalog_drop_role(Ctx *cx, CatView *v, Oid oid)
{
    CatObject o;
    HeapValue key = cat_oid(oid);
    Status st = catalog_object(cx, v, CAT_ROLE, oid, &o);
    if (st == ST_OK && o.oid == 0) {
        st = err_set(cx->err, ST_UNDEFINED_OBJECT, "role with OID %u does not exist", oid);
    }
    if (st == ST_OK && oid < OID_FIRST_NORMAL) {
        st = err_set(cx->err, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                     "cannot drop role %s because it is required by the database system", o.name);
    }
    TRY(st);
    TRY(shared_depend_each(cx, v, oid, false, refuse_dependent, &o));
    st = delete_where(cx, v, rdb_role_role_index, &key, 1);
    st = st == ST_OK ? delete_where(cx, v, rdb_allowed_role_index, &key, 1) : st;
    st = st == ST_OK ? delete_where(cx, v, rdb_key_grant_role_index, &key, 1) : st;
    return st == ST_OK ? delete_where(cx, v, pg_authid_oid_index, &key, 1) : st;
}

/* ---- databases ---- */

static STATUS database_row(Ctx *cx, CatView *v, Oid oid, Str name, Oid owner)
{
    HeapValue r[CAT_COLUMNS_MAX];
    for (unsigned i = 0; i < v->catalog->columns[CAT_pg_database].n; i++) {
        r[i] = heap_null();
    }
    r[pg_database_oid] = cat_oid(oid);
    r[pg_database_datname] = cat_str(name);
    r[pg_database_datdba] = cat_oid(owner);
    r[pg_database_encoding] = cat_int4(6); /* UTF8 */
    r[pg_database_datlocprovider] = cat_char('c');
    r[pg_database_datistemplate] = cat_bool(false);
    r[pg_database_datallowconn] = cat_bool(true);
    r[pg_database_datconnlimit] = cat_int4(-1);
    r[pg_database_datfrozenxid] = cat_oid(CAT_FROZEN_XID);
    r[pg_database_datminmxid] = cat_oid(CAT_MIN_MULTIXACT);
    r[pg_database_dattablespace] = cat_oid(OID_PG_DEFAULT);
    r[pg_database_datcollate] = cat_text("C");
    r[pg_database_datctype] = cat_text("C");
    return cat_insert(cx, v, CAT_pg_database, r);
}

STATUS catalog_add_database(Ctx *cx, CatView *v, Str name, Oid owner, Oid *out_oid)
{
    CatObject o;
    TRY(txn_wait_losers(cx, v->catalog->ts));
    Status st = check_name(cx, name);
    if (st == ST_OK) {
        st = catalog_object_named(cx, v, CAT_DATABASE, 0, name, &o);
    }
    if (st == ST_OK && o.oid != 0) {
        st = err_set(cx->err, ST_DUPLICATE_DATABASE, "database \"%.*s\" already exists", (int)name.len, name.p);
    }
    if (st == ST_OK) {
        st = catalog_draw_oid(cx, v, out_oid);
    }
    return st == ST_OK ? database_row(cx, v, *out_oid, name, owner) : st;
}

STATUS catalog_create_database(Ctx *cx, CatView *v, Str name, Oid template_db, Oid owner, Oid *out_oid)
{
    TRY(catalog_add_database(cx, v, name, owner, out_oid));
    return database_copy(cx, v, template_db, *out_oid);
}

STATUS catalog_drop_database(Ctx *cx, CatView *v, Oid oid)
{
    HeapValue key = cat_oid(oid);
    if (oid < OID_FIRST_NORMAL && oid != OID_POSTGRES_DB) {
        return err_set(cx->err, ST_WRONG_OBJECT_TYPE, "cannot drop a template database");
    }
    TRY(database_drop_objects(cx, v, oid));
    TRY(catalog_put_database_owner(cx, v, &(CatDatabaseOwner){.database = oid, .owner = OWNER_NONE}));
    TRY(catalog_retire_oid(cx, v, oid));
    return delete_where(cx, v, pg_database_oid_index, &key, 1);
}
