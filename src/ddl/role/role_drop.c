/*
 * ddl/role/role_drop.c: DROP ROLE: not while something is its own, in whatever database.
 */
#include "catalog/define/template.h"
#include "catalog/rights/membership.h"
#include "ddl/object_class.h"
#include "ddl/role/grant_parameter.h"
#include "ddl/role/role_int.h"
#include "ddl/role/role_password.h"
#include "ddl/role/stand_in.h"
#include "ddl/trigger/table_part.h"
#include "session/engine/part.h"

enum { OWNED_LISTED_MAX = 100 };

typedef struct Owned {
    Ddl *d;
    Oid role;
    StrBuf text;
    uint32_t n;
    CatTableNo table;
    bool elsewhere; /* in another database, whose objects are only counted */
} Owned;

static Status note_column(Owned *o, Ctx *cx, const HeapValue *row)
{
    const char *table;
    bool named;
    TRY(acl_mentions(cx, o->d->v, &row[pg_attribute_attacl], o->role, &named));
    if (!named || o->n++ >= OWNED_LISTED_MAX) {
        return ST_OK;
    }
    Str name = cat_get_str(&row[pg_attribute_attname]);
    TRY(ddl_shown_name(o->d, cat_get_oid(&row[pg_attribute_attrelid]), &table));
    strbuf_printf(&o->text, "%sprivileges for column %.*s of table %s", o->text.len > 0 ? "\n" : "", (int)name.len,
                  name.p, table);
    return o->text.failed ? ctx_nomem(cx, o->text.len) : ST_OK;
}

static Status note_owned(void *arg, Ctx *cx, const CatRow *row)
{
    static const struct {
        CatTableNo table;
        uint8_t owner, name, acl;
        const char *kind;
    } kinds[] = {{CAT_pg_class, pg_class_relowner, pg_class_relname, pg_class_relacl, "table"},
                 {CAT_pg_namespace, pg_namespace_nspowner, pg_namespace_nspname, pg_namespace_nspacl, "schema"},
                 {CAT_pg_database, pg_database_datdba, pg_database_datname, pg_database_datacl, "database"},
                 {CAT_pg_type, pg_type_typowner, pg_type_typname, pg_type_typacl, "type"}};
    Owned *o = arg;
    unsigned k = 0;
    if (o->table == CAT_pg_attribute) {
        return note_column(o, cx, row->values);
    }
    while (kinds[k].table != o->table) {
        k++;
    }
    char kind = o->table == CAT_pg_class ? cat_plain_kind((char)row->values[pg_class_relkind].u8) : '\0';
    bool owned = cat_get_oid(&row->values[kinds[k].owner]) == o->role, named = owned;
    TRY(owned ? ST_OK : acl_mentions(cx, o->d->v, &row->values[kinds[k].acl], o->role, &named));
    if (kind == 'i' || !named || (owned && o->table == CAT_pg_type && !ddl_is_whole_type(row->values))) {
        return ST_OK;
    }
    Str name = cat_get_str(&row->values[kinds[k].name]);
    if (o->n++ < OWNED_LISTED_MAX) {
        strbuf_printf(&o->text, "%s%s %s %.*s", o->text.len > 0 ? "\n" : "", owned ? "owner of" : "privileges for",
                      kind != '\0' ? ddl_kind_name(kind) : kinds[k].kind, (int)name.len, name.p);
    }
    return o->text.failed ? ctx_nomem(cx, o->text.len) : ST_OK;
}

static Status scan_owned(Owned *o, CatView *v, CatTableNo table)
{
    o->table = table;
    return cat_scan(o->d->cx, v, table, note_owned, o);
}

static Status note_object(void *arg, Ctx *cx, const CatRow *row)
{
    Owned *o = arg;
    const ObjectClass *c = object_class_of_table(o->table);
    const bool owned = cat_get_oid(&row->values[c->owner]) == o->role;
    bool named = owned;
    const char *words;
    TRY(owned || c->acl == 0 ? ST_OK : acl_mentions(cx, o->d->v, &row->values[c->acl], o->role, &named));
    if (!named || o->n++ >= OWNED_LISTED_MAX || o->elsewhere) {
        return ST_OK;
    }
    TRY(ddl_in_words(o->d, (CatAddress){c->class_id, cat_get_oid(&row->values[0]), 0}, &words));
    strbuf_printf(&o->text, "%s%s %s", o->text.len > 0 ? "\n" : "", owned ? "owner of" : "privileges for", words);
    return o->text.failed ? ctx_nomem(cx, o->text.len) : ST_OK;
}

static Status scan_object_classes(Owned *o, CatView *v)
{
    for (const ObjectClass *const *c = object_classes; *c != NULL; c++) {
        o->table = (*c)->table;
        TRY((*c)->owner != 0 ? cat_scan(o->d->cx, v, o->table, note_object, o) : ST_OK);
    }
    return ST_OK;
}

/* A copy that is under way may have objects of the role which its template has lost since. */
static Status await_copies(void *ddl, Ctx *cx, const CatRow *database)
{
    const Ddl *d = ddl;
    const LockTag tag = lock_tag_object(0, CLASS_DATABASE, cat_get_oid(&database->values[pg_database_oid]));
    return lock_acquire(cx, txn_lock_owner(d->v->txn), &tag, LOCK_ROW_EXCLUSIVE, LOCK_WAIT, -1);
}

/* The objects in another database are only counted. */
static Status note_database(void *arg, Ctx *cx, const CatRow *row)
{
    Owned *o = arg;
    CatView view;
    Oid oid = cat_get_oid(&row->values[pg_database_oid]);
    bool is_deferred = false;
    TRY(catalog_is_deferred(cx, o->d->v, oid, &is_deferred));
    if (is_deferred || oid == o->d->v->database) {
        return ST_OK;
    }
    Str name = cat_get_str(&row->values[pg_database_datname]);
    Owned there = {.d = o->d, .role = o->role, .elsewhere = true};
    TRY(catalog_view_init(cx, o->d->v->catalog, oid, o->role, &view));
    strbuf_init(&there.text, cx->budget);
    catalog_view_begin(&view, o->d->v->txn); /* the transaction ends through our own view */
    Status st = scan_owned(&there, &view, CAT_pg_class);
    st = st == ST_OK ? scan_owned(&there, &view, CAT_pg_attribute) : st;
    st = st == ST_OK ? scan_owned(&there, &view, CAT_pg_namespace) : st;
    st = st == ST_OK ? scan_owned(&there, &view, CAT_pg_type) : st;
    st = st == ST_OK ? scan_object_classes(&there, &view) : st;
    Ddl in_it = *o->d;
    in_it.v = &view;
    st = st == ST_OK ? default_acl_mentions(&in_it, o->role, &there.text, &there.n) : st;
    st = st == ST_OK ? policies_of_role(&in_it, o->role, NULL, &there.n) : st;
    view.txn = NULL;
    catalog_view_done(&view);
    strbuf_done(&there.text);
    if (st == ST_OK && there.n > 0) {
        o->n += there.n;
        strbuf_printf(&o->text, "%s%u object%s in database %.*s", o->text.len > 0 ? "\n" : "", there.n,
                      there.n == 1 ? "" : "s", (int)name.len, name.p);
    }
    return st;
}

static Status refuse_owner(Ddl *d, const CatObject *role)
{
    Owned o = {.d = d, .role = role->oid};
    TRY(cat_scan(d->cx, d->v, CAT_pg_database, await_copies, d));
    strbuf_init(&o.text, d->cx->budget);
    Status st = scan_owned(&o, d->v, CAT_pg_database);
    st = st == ST_OK ? scan_owned(&o, d->v, CAT_pg_namespace) : st;
    st = st == ST_OK ? scan_owned(&o, d->v, CAT_pg_type) : st;
    st = st == ST_OK ? scan_owned(&o, d->v, CAT_pg_class) : st;
    st = st == ST_OK ? scan_owned(&o, d->v, CAT_pg_attribute) : st;
    st = st == ST_OK ? scan_object_classes(&o, d->v) : st;
    st = st == ST_OK ? default_acl_mentions(d, role->oid, &o.text, &o.n) : st;
    st = st == ST_OK ? policies_of_role(d, role->oid, &o.text, &o.n) : st;
    st = st == ST_OK ? parameters_of_role(d, role->oid, &o.text, &o.n) : st;
    st = st == ST_OK ? cat_scan(d->cx, d->v, CAT_pg_database, note_database, &o) : st;
    if (st == ST_OK && o.n > 0) {
        st = ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                      "role \"%s\" cannot be dropped because some objects depend on it", role->name);
        err_detail(d->cx->err, "%s", o.text.p);
    }
    strbuf_done(&o.text);
    return st;
}

/* ---- the statement ---- */

static Status delete_memberships(Ddl *d, CatIndexNo index, Oid oid)
{
    CatRowSet rows;
    HeapValue key = cat_oid(oid);
    TRY(cat_find(d->cx, d->v, index, &key, 1, &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        const HeapValue *row = rows.rows[i].values;
        TRY(catalog_set_membership_options(d->cx, d->v, cat_get_oid(&row[pg_auth_members_roleid]),
                                           cat_get_oid(&row[pg_auth_members_member]), (MembershipOptions){0}));
        TRY(cat_delete(d->cx, d->v, CAT_pg_auth_members, &rows.rows[i]));
    }
    return ST_OK;
}

static Status may_drop(Ddl *d, const CatObject *o)
{
    bool allowed;
    if (o->oid == d->s->role || o->oid == d->s->session_role) {
        return ddl_fail(d, -1, ST_OBJECT_IN_USE, "%s user cannot be dropped",
                        o->oid == d->s->role ? "current" : "session");
    }
    TRY(role_may_manage(d, o->oid, &allowed));
    if (!allowed) {
        return role_refuse(d, "permission denied to drop role");
    }
    return o->superuser && !d->s->superuser ? role_refuse(d, "must be superuser to drop superusers") : ST_OK;
}

Status role_drop(Ddl *d, const AstRoleSpec *spec, bool missing_ok)
{
    CatObject o;
    if (spec->kind != AST_ROLE_NAME) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "cannot use special role specifier in DROP ROLE");
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, spec->name, &o));
    if (o.oid == 0 && missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "role \"%s\" does not exist, skipping", spec->name.p);
        return ST_OK;
    }
    if (o.oid == 0) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name.p);
    }
    TRY(may_drop(d, &o));
    if (o.oid < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                        "cannot drop role %s because it is required by the database system", o.name);
    }
    /* Against who is about to name it: see ddl_keep_role. */
    TRY(ddl_lock_object(d, CAT_ROLE, o.oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, o.oid, &o));
    if (o.oid == 0) { /* while we waited */
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name.p);
    }
    TRY(refuse_owner(d, &o));
    TRY(stand_in_release_name(d, &o, NULL));
    TRY(parts_name_changed(d->s, &(NameChange){NAME_ROLE, o.oid, o.name, NULL}));
    TRY(role_credentials_drop(d, o.oid));
    TRY(catalog_drop_role(d->cx, d->v, o.oid));
    TRY(ddl_drop_comment(d, CLASS_ROLE, o.oid));
    TRY(stored_settings_drop(d, 0, o.oid));
    TRY(delete_memberships(d, pg_auth_members_role_member_index, o.oid));
    return delete_memberships(d, pg_auth_members_member_role_index, o.oid);
}
