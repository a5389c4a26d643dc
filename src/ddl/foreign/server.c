/*
 * ddl/foreign/server.c: CREATE and ALTER SERVER.
 *
 * The owner of a server chooses the host that gets the passwords of its user mappings. So an administrator counts as
 * the owner only if it may act for the owning role, and never for a superuser's server.
 */
#include "catalog/extension/members.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/foreign/foreign.h"
#include "ddl/support_objects.h"

/* ---- the class ---- */

static Status must_own(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_foreign_server_srvname]);
    const Oid owner = cat_get_oid(&row[pg_foreign_server_srvowner]);
    bool owns = false;
    TRY(session_has_role(d->s, owner, &owns));
    if (!owns) {
        TRY(catalog_acts_for(d->cx, d->v, d->s->role, owner, &owns));
    }
    return owns ? ST_OK
                : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of foreign server %.*s", (int)name.len,
                           name.p);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    Oid other = 0;
    (void)row, (void)schema;
    TRY(catalog_foreign_server_named(d->cx, d->v, name, &other));
    return other == 0 ? ST_OK : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "server \"%s\" already exists", name.p);
}

static Status check_owner(Ddl *d, const HeapValue *row, Oid owner)
{
    return d->s->superuser ? ST_OK : wrapper_may_use(d, cat_get_oid(&row[pg_foreign_server_srvfdw]), owner);
}

const ObjectClass FOREIGN_SERVER_CLASS = {.class_id = FOREIGN_CLASS_SERVER,
                                          .table = CAT_pg_foreign_server,
                                          .by_oid = pg_foreign_server_oid_index,
                                          .kinds = {AST_OBJECT_FOREIGN_SERVER},
                                          .n_kinds = 1,
                                          .name = pg_foreign_server_srvname,
                                          .owner = pg_foreign_server_srvowner,
                                          .acl = pg_foreign_server_srvacl,
                                          .acl_kind = 'S',
                                          .lookup = support_lookup,
                                          .must_own = must_own,
                                          .check_name = check_name,
                                          .check_owner = check_owner,
                                          .invalidate = foreign_invalidate};

Status server_validator(Ddl *d, Oid server, Oid *out_validator)
{
    CatRow row;
    TRY(object_row(d, &FOREIGN_SERVER_CLASS, server, &row));
    return wrapper_validator(d, row.values != NULL ? cat_get_oid(&row.values[pg_foreign_server_srvfdw]) : 0,
                             out_validator);
}

/* ---- the statements ---- */

static HeapValue text_or_null(Str text)
{
    return text.p != NULL ? cat_str(text) : heap_null();
}

Status ddl_create_server(Ddl *d, const AstCreateServerStmt *q)
{
    CatAddress self = {.class_id = FOREIGN_CLASS_SERVER};
    HeapValue options = heap_null();
    CatRow wrapper;
    TRY(catalog_foreign_server_named(d->cx, d->v, q->name, &self.oid));
    if (self.oid != 0 && q->if_not_exists) {
        TRY(catalog_script_may_reuse(d->cx, d->v, self, "server", q->name));
        session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "server \"%s\" already exists, skipping", q->name.p);
        return ST_OK;
    }
    TRY(check_name(d, NULL, q->name, 0));
    TRY(foreign_open_named(d, &WRAPPER_CLASS, q->wrapper, &wrapper));
    const Oid wrapper_oid = cat_get_oid(&wrapper.values[pg_foreign_data_wrapper_oid]);
    TRY(wrapper_may_use(d, wrapper_oid, d->s->role));
    TRY(foreign_change_options(d, FOREIGN_CLASS_SERVER,
                               cat_get_oid(&wrapper.values[pg_foreign_data_wrapper_fdwvalidator]), &q->options,
                               &options));
    TRY(catalog_draw_oid(d->cx, d->v, &self.oid));
    const HeapValue row[] = {[pg_foreign_server_oid] = cat_oid(self.oid),
                             [pg_foreign_server_srvname] = cat_str(q->name),
                             [pg_foreign_server_srvowner] = cat_oid(d->s->role),
                             [pg_foreign_server_srvfdw] = cat_oid(wrapper_oid),
                             [pg_foreign_server_srvtype] = text_or_null(q->type),
                             [pg_foreign_server_srvversion] = text_or_null(q->version),
                             [pg_foreign_server_srvacl] = heap_null(),
                             [pg_foreign_server_srvoptions] = options};
    TRY(cat_insert(d->cx, d->v, CAT_pg_foreign_server, row));
    return object_depend(d, self, (CatAddress){FOREIGN_CLASS_WRAPPER, wrapper_oid, 0});
}

Status ddl_alter_server(Ddl *d, const AstAlterServerStmt *q)
{
    Str word = q->name;
    const AstName name = {.node = {AST_NAME, -1}, .names = {&word, 1}};
    CatRow row;
    TRY(object_open_owned(d, AST_OBJECT_FOREIGN_SERVER, &name.node, false, LOCK_ACCESS_EXCLUSIVE, &row));
    HeapValue options = row.values[pg_foreign_server_srvoptions];
    if (q->options.count > 0) {
        Oid validator = 0;
        TRY(wrapper_validator(d, cat_get_oid(&row.values[pg_foreign_server_srvfdw]), &validator));
        TRY(foreign_change_options(d, FOREIGN_CLASS_SERVER, validator, &q->options, &options));
    }
    const HeapValue version = q->has_version ? text_or_null(q->version) : row.values[pg_foreign_server_srvversion];
    const CatSet sets[] = {{pg_foreign_server_srvversion, version}, {pg_foreign_server_srvoptions, options}};
    return object_set(d, &FOREIGN_SERVER_CLASS, &row, sets, ARRAY_LEN(sets));
}
