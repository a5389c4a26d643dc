/*
 * ddl/foreign/user_mapping.c: CREATE, ALTER and DROP USER MAPPING.
 *
 * A mapping has no name and no owner. The server's owner manages all mappings, and a role with USAGE on the server
 * manages its own.
 */
#include "catalog/shard/oid_tape.h"
#include "ddl/foreign/foreign.h"

const ObjectClass USER_MAPPING_CLASS = {.class_id = FOREIGN_CLASS_MAPPING,
                                        .table = CAT_pg_user_mapping,
                                        .by_oid = pg_user_mapping_oid_index,
                                        .invalidate = foreign_invalidate};

/* A mapping as a statement names it. */
typedef struct Mapping {
    CatObject role; /* oid 0: PUBLIC */
    Str server_name;
    CatRow server;
    CatRow row; /* values NULL: there is no such mapping */
} Mapping;

static Oid server_of(const Mapping *m)
{
    return cat_get_oid(&m->server.values[pg_foreign_server_oid]);
}

static Status find_row(Ddl *d, Mapping *m)
{
    const HeapValue key[] = {cat_oid(m->role.oid), cat_oid(server_of(m))};
    return cat_find_one(d->cx, d->v, pg_user_mapping_user_server_index, key, ARRAY_LEN(key), &m->row);
}

/* Keeps the role and the server from being dropped. */
static Status find_mapping(Ddl *d, const AstRoleSpec *spec, Str server, Mapping *out)
{
    *out = (Mapping){.role = {.name = "public"}, .server_name = server};
    if (spec->kind != AST_ROLE_PUBLIC) {
        Oid role = 0;
        TRY(ddl_role(d, spec, &role));
        TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &out->role));
    }
    TRY(foreign_open_named(d, &FOREIGN_SERVER_CLASS, server, &out->server));
    return find_row(d, out);
}

static Status may_manage(Ddl *d, const Mapping *m)
{
    const Status st = FOREIGN_SERVER_CLASS.must_own(d, m->server.values);
    if (st != ST_INSUFFICIENT_PRIVILEGE || m->role.oid != d->s->role) {
        return st;
    }
    err_clear(d->cx->err);
    return catalog_may_use_server(d->cx, d->v, server_of(m), d->s->role);
}

/* Checks the privilege on a mapping that exists, locks it and reads it again. It may be gone by then. */
static Status lock_mapping(Ddl *d, Mapping *m)
{
    for (Oid locked = 0; m->row.values != NULL && cat_get_oid(&m->row.values[pg_user_mapping_oid]) != locked;) {
        locked = cat_get_oid(&m->row.values[pg_user_mapping_oid]);
        TRY(may_manage(d, m));
        TRY(object_lock(d, &USER_MAPPING_CLASS, locked, LOCK_ACCESS_EXCLUSIVE));
        TRY(find_row(d, m));
    }
    return ST_OK;
}

static Status change_options(Ddl *d, const Mapping *m, const AstList *changes, HeapValue *io_options)
{
    Oid validator = 0;
    TRY(server_validator(d, server_of(m), &validator));
    return foreign_change_options(d, FOREIGN_CLASS_MAPPING, validator, changes, io_options);
}

/* Reports that the mapping "already exists" or "does not exist": as a notice if `skips`, otherwise as the error `st`. */
static Status report(Ddl *d, const Mapping *m, Status st, bool skips)
{
    const char *problem = st == ST_DUPLICATE_OBJECT ? "already exists" : "does not exist";
    if (!skips) {
        return ddl_fail(d, -1, st, "user mapping for \"%s\" %s for server \"%s\"", m->role.name, problem,
                        m->server_name.p);
    }
    session_notice(d->s, "NOTICE", st == ST_DUPLICATE_OBJECT ? st : ST_OK, NULL,
                   "user mapping for \"%s\" %s for server \"%s\", skipping", m->role.name, problem, m->server_name.p);
    return ST_OK;
}

Status ddl_create_user_mapping(Ddl *d, const AstCreateUserMappingStmt *q)
{
    CatAddress self = {.class_id = FOREIGN_CLASS_MAPPING};
    HeapValue options = heap_null();
    Mapping m;
    TRY(find_mapping(d, q->role, q->server, &m));
    TRY(may_manage(d, &m));
    if (m.row.values != NULL) {
        return report(d, &m, ST_DUPLICATE_OBJECT, q->if_not_exists);
    }
    TRY(change_options(d, &m, &q->options, &options));
    TRY(catalog_draw_oid(d->cx, d->v, &self.oid));
    const HeapValue row[] = {[pg_user_mapping_oid] = cat_oid(self.oid),
                             [pg_user_mapping_umuser] = cat_oid(m.role.oid),
                             [pg_user_mapping_umserver] = cat_oid(server_of(&m)),
                             [pg_user_mapping_umoptions] = options};
    TRY(foreign_invalidate(d, row)); /* Plans may have used the mapping of PUBLIC. */
    TRY(cat_insert(d->cx, d->v, CAT_pg_user_mapping, row));
    return object_depend(d, self, (CatAddress){FOREIGN_CLASS_SERVER, server_of(&m), 0});
}

Status ddl_alter_user_mapping(Ddl *d, const AstAlterUserMappingStmt *q)
{
    Mapping m;
    TRY(find_mapping(d, q->role, q->server, &m));
    TRY(lock_mapping(d, &m));
    if (m.row.values == NULL) {
        return report(d, &m, ST_UNDEFINED_OBJECT, false);
    }
    CatSet set = {pg_user_mapping_umoptions, m.row.values[pg_user_mapping_umoptions]};
    TRY(change_options(d, &m, &q->options, &set.value));
    return object_set(d, &USER_MAPPING_CLASS, &m.row, &set, 1);
}

Status ddl_drop_user_mapping(Ddl *d, const AstDropUserMappingStmt *q)
{
    Mapping m;
    const Status st = find_mapping(d, q->role, q->server, &m);
    if (st == ST_UNDEFINED_OBJECT && q->missing_ok) { /* The role or the server is missing. */
        const char *problem = ddl_text(d, "%s", d->cx->err->message);
        if (problem == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        err_clear(d->cx->err);
        session_notice(d->s, "NOTICE", ST_OK, NULL, "%s, skipping", problem);
        return ST_OK;
    }
    TRY(st);
    TRY(lock_mapping(d, &m));
    if (m.row.values == NULL) {
        return report(d, &m, ST_UNDEFINED_OBJECT, q->missing_ok);
    }
    const CatAddress mapping = {FOREIGN_CLASS_MAPPING, cat_get_oid(&m.row.values[pg_user_mapping_oid]), 0};
    return ddl_drop_objects(d, &mapping, 1, true);
}
