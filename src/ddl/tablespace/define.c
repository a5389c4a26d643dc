/*
 * ddl/tablespace/define.c: CREATE, ALTER and DROP TABLESPACE.
 */
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/tablespace/tablespace.h"

/* ---- the class ---- */

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const Str text =
        name->tag == AST_STRING ? ((const AstString *)name)->text : ((const AstName *)name)->names.items[0];
    (void)kind;
    TRY(feature_require(d->v->catalog, FEATURE_TABLESPACES, text.p, d->cx->err));
    TRY(catalog_tablespace_named(d->cx, d->v, text, out_oid));
    if (*out_oid == 0 && !missing_ok) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "tablespace \"%s\" does not exist", text.p);
    }
    if (*out_oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "tablespace \"%s\" does not exist, skipping", text.p);
    }
    return ST_OK;
}

/* All databases share the lock. */
static Status lock(Ddl *d, Oid oid, LockMode mode)
{
    const LockTag tag = lock_tag_object(0, CLASS_TABLESPACE, oid);
    return lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, mode, LOCK_WAIT, -1);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    Oid other = 0;
    (void)schema;
    if (row != NULL && cat_get_oid(&row[pg_tablespace_oid]) < OID_FIRST_NORMAL) {
        return ddl_unsupported(d, -1, "renaming a built-in tablespace");
    }
    if (strncmp(name.p, "pg_", strlen("pg_")) == 0) {
        const Status st = ddl_fail(d, -1, ST_RESERVED_NAME, "unacceptable tablespace name \"%s\"", name.p);
        err_detail(d->cx->err, "The prefix \"pg_\" is reserved for system tablespaces.");
        return st;
    }
    TRY(catalog_tablespace_named(d->cx, d->v, name, &other));
    return other == 0 ? ST_OK : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "tablespace \"%s\" already exists", name.p);
}

const ObjectClass TABLESPACE_CLASS = {.class_id = CLASS_TABLESPACE,
                                      .table = CAT_pg_tablespace,
                                      .by_oid = pg_tablespace_oid_index,
                                      .kinds = {AST_OBJECT_TABLESPACE},
                                      .n_kinds = 1,
                                      .name = pg_tablespace_spcname,
                                      .owner = pg_tablespace_spcowner,
                                      .acl = pg_tablespace_spcacl,
                                      .acl_kind = 't',
                                      .any_oid = true, /* pg_default has privileges and options too */
                                      .lookup = lookup,
                                      .lock = lock,
                                      .check_name = check_name};

static Status open_owned(Ddl *d, Str name, bool missing_ok, LockMode mode, CatRow *out_row)
{
    const AstString node = {.node = {AST_STRING, -1}, .text = name};
    return object_open_owned(d, AST_OBJECT_TABLESPACE, &node.node, missing_ok, mode, out_row);
}

/* ---- statements ---- */

/* The rules are PostgreSQL's, so that a dump restores there. */
static Status check_location(Ddl *d, Str location)
{
    enum { LOCATION_BYTES_MAX = 970 };
    if (memchr(location.p, '\'', location.len) != NULL) {
        return ddl_fail(d, -1, ST_INVALID_NAME, "tablespace location cannot contain single quotes");
    }
    const bool is_in_place = location.len == 0 && setting_on(d->s->settings, SETTING_allow_in_place_tablespaces);
    if (location.p[0] != '/' && !is_in_place && !tape_replays(d->v)) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "tablespace location must be an absolute path");
    }
    return location.len <= LOCATION_BYTES_MAX
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "tablespace location \"%s\" is too long", location.p);
}

Status ddl_create_tablespace(Ddl *d, const AstCreateTablespaceStmt *q)
{
    Oid owner = d->s->role, oid = 0;
    HeapValue options;
    if (!d->s->superuser) {
        const Status st =
            ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to create tablespace \"%s\"", q->name.p);
        err_hint(d->cx->err, "Must be superuser to create a tablespace.");
        return st;
    }
    TRY(feature_require(d->v->catalog, FEATURE_TABLESPACES, q->name.p, d->cx->err));
    TRY(q->owner != NULL ? ddl_role(d, q->owner, &owner) : ddl_keep_role(d, owner));
    TRY(check_location(d, q->location));
    TRY(check_name(d, NULL, q->name, 0));
    TRY(ddl_tablespace_options(d, &(CatRow){0}, &q->options, false, &options));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    const HeapValue row[] = {[pg_tablespace_oid] = cat_oid(oid),
                             [pg_tablespace_spcname] = cat_str(q->name),
                             [pg_tablespace_spcowner] = cat_oid(owner),
                             [pg_tablespace_spcacl] = heap_null(),
                             [pg_tablespace_spcoptions] = options};
    TRY(cat_insert(d->cx, d->v, CAT_pg_tablespace, row));
    TRY(cat_insert(d->cx, d->v, CAT_rdb_tablespace, (const HeapValue[]){cat_oid(oid), cat_str(q->location)}));
    session_notice(d->s, "NOTICE", ST_OK, "Its location is kept for dumps, and is not used.",
                   "the data of tablespace \"%s\" stays in the data directory", q->name.p);
    return ST_OK;
}

Status ddl_alter_tablespace(Ddl *d, const AstAlterTablespaceStmt *q)
{
    CatSet set = {.column = pg_tablespace_spcoptions};
    CatRow row;
    TRY(open_owned(d, q->name, false, LOCK_SHARE_UPDATE_EXCLUSIVE, &row));
    TRY(ddl_tablespace_options(d, &row, &q->options, q->reset, &set.value));
    return object_set(d, &TABLESPACE_CLASS, &row, &set, 1);
}

/* A database that is being copied may have relations that its template has lost since. */
static Status check_empty(Ddl *d, Oid oid, Str name)
{
    Oid *databases = NULL;
    uint32_t n = 0;
    CatObject database;
    TRY(shared_depend_await_copies(d->cx, d->v));
    TRY(catalog_tablespace_databases(d->cx, d->v, oid, &databases, &n));
    if (n == 0) {
        return ST_OK;
    }
    TRY(catalog_object(d->cx, d->v, CAT_DATABASE, databases[0], &database));
    const Status st = ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "tablespace \"%s\" is not empty", name.p);
    err_detail(d->cx->err, "Database \"%s\" uses it.", database.name);
    return st;
}

Status ddl_drop_tablespace(Ddl *d, const AstDropTablespaceStmt *q)
{
    CatRow row, location;
    TRY(open_owned(d, q->name, q->missing_ok, LOCK_ACCESS_EXCLUSIVE, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Oid oid = cat_get_oid(&row.values[pg_tablespace_oid]);
    if (oid < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for tablespace %s", q->name.p);
    }
    TRY(check_empty(d, oid, q->name));
    TRY(cat_find_one(d->cx, d->v, rdb_tablespace_oid_index, &row.values[pg_tablespace_oid], 1, &location));
    if (location.values != NULL) {
        TRY(cat_delete(d->cx, d->v, CAT_rdb_tablespace, &location));
    }
    return object_remove(d, &TABLESPACE_CLASS, oid);
}
