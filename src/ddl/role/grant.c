/*
 * ddl/role/grant.c: GRANT and REVOKE of privileges.
 *
 * Key idea: all objects are found and locked against other GRANTs first; then each gets a new ACL (acl_change.c). Nobody who uses the object has
 * to wait. A role that can change nothing of a relation takes no lock on it: it would wait, and make others wait, for a refusal.
 */
#include <stdio.h>

#include "catalog/rights/loan.h"
#include "catalog/rights/parameter.h"
#include "catalog/rights/role_rights.h"
#include "catalog/upgrade/features.h"
#include "ddl/extension/extension.h"
#include "ddl/object_class.h"
#include "ddl/role/grant_parameter.h"
#include "ddl/routine/language.h"
#include "ddl/shard/steps.h"
#include "types/extensions/extension.h"

/* An object that has an ACL. */
typedef struct Target {
    char kind; /* as in acl_default_owner */
    CatTableNo table;
    Oid oid;
    bool powerless; /* the role had no grant option: the object is not locked, and must not be changed */
} Target;

/* Where the catalogs have what all such objects have. */
typedef struct Secured {
    CatTableNo table;
    CatIndexNo by_oid;
    uint8_t name, owner, acl;
} Secured;

static const Secured secured[] = {
    {CAT_pg_class, pg_class_oid_index, pg_class_relname, pg_class_relowner, pg_class_relacl},
    {CAT_pg_namespace, pg_namespace_oid_index, pg_namespace_nspname, pg_namespace_nspowner, pg_namespace_nspacl},
    {CAT_pg_database, pg_database_oid_index, pg_database_datname, pg_database_datdba, pg_database_datacl},
    {CAT_pg_type, pg_type_oid_index, pg_type_typname, pg_type_typowner, pg_type_typacl},
};

typedef struct Grant {
    Ddl *d;
    const AstGrantStmt *q;
    GrantTerms terms;
    VEC(Target) targets;
} Grant;

static Secured secured_in(CatTableNo table)
{
    const ObjectClass *c = object_class_of_table(table);
    const Secured *s = secured;
    if (c != NULL) {
        return (Secured){table, c->by_oid, c->name, c->owner, c->acl};
    }
    while (s->table != table) {
        s++;
    }
    return *s;
}

/* ---- objects ---- */

static Status add_target(Grant *g, char kind, CatTableNo table, Oid oid)
{
    Target t = {kind, table, oid, false};
    return VEC_PUSH(&g->targets, t) ? ST_OK : ctx_nomem(g->d->cx, sizeof t);
}

static Status has_option(const Grant *g, Oid relation, const HeapValue *row, bool *out)
{
    Ddl *d = g->d;
    const char kind = row[pg_class_relkind].u8 == 'S' ? 's' : 'r';
    const Oid owner = cat_get_oid(&row[pg_class_relowner]);
    AclMode allowed, may_grant;
    const CatSecured object = {kind, relation, owner, &row[pg_class_relacl]};
    TRY(catalog_rights(d->cx, d->v, &object, d->s->role, acl_possible(kind), &allowed, &may_grant));
    *out = may_grant != 0;
    return *out ? ST_OK : grant_columns_have_option(d, relation, owner, out);
}

/* False too when there is no such relation. */
static Status is_powerless(const Grant *g, Oid relation, bool *out)
{
    CatRow row;
    HeapValue key = cat_oid(relation);
    bool option = true;
    TRY(cat_find_one(g->d->cx, g->d->v, pg_class_oid_index, &key, 1, &row));
    TRY(row.values != NULL && !g->d->s->superuser ? has_option(g, relation, row.values, &option) : ST_OK);
    *out = !option;
    return ST_OK;
}

static Status find_relation(Grant *g, const AstRangeVar *rv)
{
    const CatRelation *rel = NULL;
    bool sequence = g->q->object_kind == AST_OBJECT_SEQUENCE;
    bool no_schema, powerless = false;
    Oid oid;
    bool skips = false;
    TRY(ddl_skips_temporary(g->d, rv->schema, rv->name, &skips));
    if (skips) {
        return ST_OK;
    }
    TRY(ddl_lookup(g->d, rv->schema, rv->name, &oid, &no_schema));
    TRY(is_powerless(g, oid, &powerless));
    TRY((powerless ? ddl_open_owned : ddl_open)(g->d, rv, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel));
    if (rel->kind == 'i') {
        return ddl_fail(g->d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is an index", rel->name);
    }
    if (sequence && rel->kind != 'S') {
        return ddl_fail(g->d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", rel->name);
    }
    TRY(add_target(g, rel->kind == 'S' ? 's' : 'r', CAT_pg_class, rel->oid));
    g->targets.v[g->targets.n - 1].powerless = powerless;
    return ST_OK;
}

/* Locked against other GRANTs. */
static Status find_object(Grant *g, Str name)
{
    Ddl *d = g->d;
    CatObject o;
    bool schema = g->q->object_kind == AST_OBJECT_SCHEMA;
    CatKind kind = schema ? CAT_SCHEMA : CAT_DATABASE;
    TRY(ddl_lock_named(d, kind, 0, name, LOCK_SHARE_UPDATE_EXCLUSIVE, &o));
    if (o.oid == 0) {
        return ddl_fail(d, -1, schema ? ST_INVALID_SCHEMA_NAME : ST_INVALID_CATALOG_NAME, "%s \"%s\" does not exist",
                        schema ? "schema" : "database", name.p);
    }
    return add_target(g, schema ? 'n' : 'd', schema ? CAT_pg_namespace : CAT_pg_database, o.oid);
}

static Status find_type(Grant *g, const AstNames *names)
{
    Ddl *d = g->d;
    CatObject o;
    char name[TYPE_NAME_BYTES];
    TRY(ddl_open_type(d, names, &o));
    type_name_text(o.oid, name);
    if (o.element != 0 && o.array == 0) {
        Status st = ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "cannot set privileges of array types");
        err_hint(d->cx->err, "Set the privileges of the element type instead.");
        return st;
    }
    return g->q->object_kind != AST_OBJECT_DOMAIN || o.kind == 'd'
               ? add_target(g, 'T', CAT_pg_type, o.oid)
               : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a domain", o.name);
}

static Status add_of_class(Grant *g, const ObjectClass *c, Oid oid)
{
    CatRow language = {0};
    TRY(c == &LANGUAGE_CLASS ? object_row(g->d, c, oid, &language) : ST_OK);
    if (language.values != NULL && language.values[pg_language_lanpltrusted].u8 == 0) {
        const Str name = cat_get_str(&language.values[c->name]);
        return ddl_fail(g->d, -1, ST_WRONG_OBJECT_TYPE, "language \"%.*s\" is not trusted", (int)name.len, name.p);
    }
    TRY(c == &LANGUAGE_CLASS ? feature_require(g->d->v->catalog, FEATURE_LANGUAGE_RIGHTS, "LANGUAGE", g->d->cx->err)
                             : ST_OK);
    if (oid < OID_FIRST_NORMAL && c->table == CAT_pg_proc) {
        TRY(feature_require(g->d->v->catalog, FEATURE_BUILTIN_RIGHTS, "FUNCTION", g->d->cx->err));
    } else if (oid < OID_FIRST_NORMAL && !c->any_oid && c != &LANGUAGE_CLASS) {
        return ddl_fail(g->d, -1, ST_FEATURE_NOT_SUPPORTED, "%s on a built-in %s is not supported",
                        g->q->is_grant ? "GRANT" : "REVOKE", ast_object_name(g->q->object_kind));
    }
    TRY(object_lock(g->d, c, oid, LOCK_SHARE_UPDATE_EXCLUSIVE));
    return add_target(g, c->acl_kind, c->table, oid);
}

/* A dump has a GRANT for each function of an extension that ALL FUNCTIONS or a default privilege has reached. */
static Status skip_omitted(Ddl *d, const AstNames *names, Status missing)
{
    const char *name = names->items[names->count - 1].p;
    const Extension *x = extension_omitting(name);
    CatRow installed = {0};
    TRY(x != NULL ? extension_find_row(d, str_from(x->name), &installed) : ST_OK);
    if (x == NULL || installed.values == NULL) {
        return missing;
    }
    err_clear(d->cx->err);
    session_notice(d->s, "NOTICE", ST_OK, NULL, "extension \"%s\" has no function %s here, skipping", x->name, name);
    return ST_OK;
}

static Status find_of_class(Grant *g, const ObjectClass *c, const AstNode *name)
{
    Oid oid = 0;
    const Status st = c->lookup(g->d, g->q->object_kind, name, false, &oid);
    if (c->table == CAT_pg_proc && (st == ST_UNDEFINED_FUNCTION || st == ST_UNDEFINED_OBJECT)) {
        return skip_omitted(g->d, &AST_CAST(name, ObjectWithArgs, OBJECT_WITH_ARGS)->name, st);
    }
    TRY(st);
    return add_of_class(g, c, oid);
}

typedef struct InSchema {
    Grant *g;
    Oid schema;
} InSchema;

static Status note_relation(void *arg, Ctx *cx, const CatRow *row)
{
    const InSchema *in = arg;
    char kind = cat_plain_kind((char)row->values[pg_class_relkind].u8);
    bool wanted =
        in->g->q->object_kind == AST_OBJECT_SEQUENCE ? kind == 'S' : strchr("rvmf", kind) != NULL;
    (void)cx;
    return wanted && cat_get_oid(&row->values[pg_class_relnamespace]) == in->schema
               ? add_target(in->g, kind == 'S' ? 's' : 'r', CAT_pg_class, cat_get_oid(&row->values[pg_class_oid]))
               : ST_OK;
}

/* ALL FUNCTIONS leaves out the procedures. */
static Status find_routines_in(Grant *g, Oid schema)
{
    Ddl *d = g->d;
    CatDependency *members;
    uint32_t n;
    const ObjectClass *c = object_class_of_table(CAT_pg_proc);
    if (schema < OID_FIRST_NORMAL && schema != OID_PUBLIC) {
        return ddl_unsupported(d, -1, "GRANT on functions of the system");
    }
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_NAMESPACE, schema, 0}, &members, &n));
    for (uint32_t i = 0; i < n; i++) {
        CatRow row = {0};
        TRY(members[i].object.class_id == CLASS_FUNCTION ? object_row(d, c, members[i].object.oid, &row) : ST_OK);
        if (row.values != NULL &&
            (g->q->object_kind == AST_OBJECT_ROUTINE ||
             (row.values[pg_proc_prokind].u8 == 'p') == (g->q->object_kind == AST_OBJECT_PROCEDURE))) {
            TRY(add_of_class(g, c, members[i].object.oid));
        }
    }
    return ST_OK;
}

/* ALL TABLES IN SCHEMA, and its like. */
static Status find_all_in(Grant *g, Str name)
{
    Ddl *d = g->d;
    InSchema in = {.g = g};
    const CatRelation *rel = NULL;
    size_t first = g->targets.n, kept = first;
    bool relations = g->q->object_kind == AST_OBJECT_TABLE || g->q->object_kind == AST_OBJECT_SEQUENCE;
    TRY(catalog_schema(d->cx, d->v, name, &in.schema));
    if (!relations) {
        return find_routines_in(g, in.schema);
    }
    TRY(cat_scan(d->cx, d->v, CAT_pg_class, note_relation, &in));
    for (size_t i = first; i < g->targets.n; i++) {
        Target *t = &g->targets.v[i];
        TRY(is_powerless(g, t->oid, &t->powerless));
        Status st = t->powerless ? ST_OK : ddl_open_oid(d, t->oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel);
        if (st == ST_UNDEFINED_TABLE) { /* dropped meanwhile */
            err_clear(d->cx->err);
            continue;
        }
        TRY(st);
        g->targets.v[kept++] = g->targets.v[i];
    }
    g->targets.n = kept;
    return ST_OK;
}

static Status find_targets(Grant *g)
{
    const AstGrantStmt *q = g->q;
    const ObjectClass *c = object_class_of_kind(q->object_kind);
    for (uint32_t i = 0; i < q->objects.count; i++) {
        const AstNode *n = q->objects.items[i];
        if (n->tag == AST_RANGE_VAR) {
            TRY(find_relation(g, (const AstRangeVar *)n));
        } else if (q->target == AST_GRANT_ALL_IN_SCHEMA) {
            TRY(find_all_in(g, AST_CAST(n, Name, NAME)->names.items[0]));
        } else if (q->object_kind == AST_OBJECT_SCHEMA || q->object_kind == AST_OBJECT_DATABASE) {
            TRY(find_object(g, AST_CAST(n, Name, NAME)->names.items[0]));
        } else if (q->object_kind == AST_OBJECT_TYPE || q->object_kind == AST_OBJECT_DOMAIN) {
            TRY(find_type(g, &AST_CAST(n, Name, NAME)->names));
        } else if (c != NULL && c->acl != 0) {
            TRY(find_of_class(g, c, n));
        } else {
            return ddl_fail(g->d, -1, ST_FEATURE_NOT_SUPPORTED, "%s on a %s is not supported",
                            q->is_grant ? "GRANT" : "REVOKE", ast_object_name(q->object_kind));
        }
    }
    return ST_OK;
}

/* ---- roles and privileges ---- */

static Status read_grantees(Ddl *d, const AstGrantStmt *q, GrantTerms *out)
{
    out->grantees = ARENA_ARRAY(d->cx->arena, Oid, q->grantees.count);
    if (out->grantees == NULL) {
        return ctx_nomem(d->cx, q->grantees.count * sizeof *out->grantees);
    }
    for (uint32_t i = 0; i < q->grantees.count; i++) {
        const AstRoleSpec *spec = AST_CAST(q->grantees.items[i], RoleSpec, ROLE_SPEC);
        Oid role = 0;
        TRY(spec->kind != AST_ROLE_PUBLIC ? ddl_role(d, spec, &role) : ST_OK);
        if (role == 0 && q->is_grant && q->grant_option) {
            return ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "grant options can only be granted to roles");
        }
        out->grantees[out->n_grantees++] = role;
    }
    return ST_OK;
}

static const char *const privilege_words[ACL_BITS] = {
    "INSERT", "SELECT", "UPDATE",    "DELETE",  "TRUNCATE", "REFERENCES",   "TRIGGER",  "EXECUTE",
    "USAGE",  "CREATE", "TEMPORARY", "CONNECT", "SET",      "ALTER SYSTEM", "MAINTAIN",
};

AclMode grant_mode_named(Str name)
{
    for (unsigned i = 0; i < ACL_BITS; i++) {
        if (str_eq_ascii_nocase(name, str_from(privilege_words[i]))) {
            return (AclMode)1 << i;
        }
    }
    return str_eq_ascii_nocase(name, STR_LIT("temp")) ? ACL_CREATE_TEMP : 0;
}

static const char *mode_word(AclMode mode)
{
    return privilege_words[__builtin_ctz(mode)];
}

/* A table may turn out to be a sequence. */
static AclMode modes_of(const AstGrantStmt *q)
{
    const ObjectClass *c = object_class_of_kind(q->object_kind);
    switch (q->object_kind) {
    case AST_OBJECT_TABLE: return acl_possible('r') | acl_default_owner('s');
    case AST_OBJECT_SEQUENCE: return acl_default_owner('s');
    case AST_OBJECT_SCHEMA: return acl_default_owner('n');
    case AST_OBJECT_DATABASE: return acl_default_owner('d');
    case AST_OBJECT_TYPE:
    case AST_OBJECT_DOMAIN: return acl_default_owner('T');
    default: return c != NULL ? acl_default_owner(c->acl_kind) : 0;
    }
}

static Status read_privileges(Ddl *d, const AstGrantStmt *q, AclMode possible, GrantTerms *out)
{
    for (uint32_t i = 0; i < q->privileges.count; i++) {
        const AstAccessPriv *p = AST_CAST(q->privileges.items[i], AccessPriv, ACCESS_PRIV);
        bool columns = p->columns.count > 0;
        if (columns && q->object_kind != AST_OBJECT_TABLE) {
            return ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "column privileges are only valid for relations");
        }
        out->columns |= columns;
        if (columns && p->name.p == NULL) {
            continue; /* ALL (a, b) */
        }
        AclMode mode = grant_mode_named(p->name);
        if (mode == 0) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized privilege type \"%s\"", p->name.p);
        }
        if ((mode & (columns ? ACL_COLUMN_MODES : possible)) == 0) {
            return ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "invalid privilege type %s for %s", mode_word(mode),
                            columns                              ? "column"
                            : q->object_kind == AST_OBJECT_TABLE ? "relation"
                            : q->object_kind == AST_OBJECT_FOREIGN_SERVER ? "foreign server"
                                                                 : ast_object_name(q->object_kind));
        }
        TRY(mode == ACL_MAINTAIN ? ddl_require_newest_format(d, "privilege", "MAINTAIN") : ST_OK);
        out->modes |= columns ? 0 : mode;
    }
    return ST_OK;
}

STATUS grant_read_terms(Ddl *d, const AstGrantStmt *q, AclMode possible, GrantTerms *out)
{
    *out = (GrantTerms){.q = q, .all = q->privileges.count == 0};
    TRY(read_grantees(d, q, out));
    return read_privileges(d, q, possible, out);
}

AclMode grant_all_modes(const Ddl *d, const GrantTerms *t, char kind)
{
    const bool maintains = d->s->facts.postgres_version >= 17 &&
                           catalog_active_format(d->v->catalog) >= catalog_format_of_builtin(ROLE_MAINTAIN);
    return maintains || !t->q->is_grant ? acl_possible(kind) : acl_default_owner(kind);
}

STATUS grant_change_acl(Ddl *d, const GrantTerms *t, AclMode modes, Oid owner, Oid grantor, Acl *io)
{
    const AstGrantStmt *q = t->q;
    for (uint32_t i = 0; modes != 0 && i < t->n_grantees; i++) {
        AclItem item = {t->grantees[i], grantor, q->is_grant || !q->grant_option ? modes : 0,
                        !q->is_grant || q->grant_option ? modes : 0};
        TRY(q->is_grant ? acl_give(d->cx, d->v, owner, &item, io)
                        : acl_take(d->cx, d->v, owner, &item, q->behavior == AST_DROP_CASCADE, io));
    }
    return ST_OK;
}

/* ---- one object ---- */

/* What of the statement concerns the object. */
static Status modes_for(const Grant *g, const Target *t, const char *name, AclMode *out)
{
    AclMode all = acl_possible(t->kind);
    *out = g->terms.all ? grant_all_modes(g->d, &g->terms, t->kind) : g->terms.modes & all;
    if ((g->terms.modes & ~all) != 0 && t->kind == 's') {
        session_notice(g->d->s, "WARNING", ST_INVALID_GRANT_OPERATION, NULL,
                       "sequence \"%s\" only supports USAGE, SELECT, and UPDATE privileges", name);
    } else if ((g->terms.modes & ~all) != 0) {
        return ddl_fail(g->d, -1, ST_INVALID_GRANT_OPERATION, "invalid privilege type %s for table",
                        mode_word(g->terms.modes & ~all));
    }
    return ST_OK;
}

static const char *kind_word(const Target *t, const HeapValue *row)
{
    const ObjectClass *c = object_class_of_table(t->table);
    if (c != NULL) {
        return t->kind == 'S' ? "foreign server" : ast_object_name(c->kinds[0]);
    }
    switch (t->kind) {
    case 's': return "sequence";
    case 'n': return "schema";
    case 'd': return "database";
    case 'T': return "type";
    default: break;
    }
    switch (row[pg_class_relkind].u8) {
    case 'v': return "view";
    case 'm': return "materialized view";
    case 'f': return "foreign table";
    default: return "table";
    }
}

enum { OID_TEXT_BYTES = 16 };

/* A large object has no name, so its OID is written into `number`. */
static Str name_of(const Secured *s, Oid oid, const HeapValue *row, char number[OID_TEXT_BYTES])
{
    (void)snprintf(number, OID_TEXT_BYTES, "%u", oid);
    return s->name != 0 ? cat_get_str(&row[s->name]) : str_from(number);
}

/* Who may grant nothing of it hears so; nobody else learns more of an object that he has no rights on (restrict_and_check_grant). */
static Status tell_missing(const Grant *g, const Target *t, const HeapValue *row, AclMode wanted, AclMode grantable)
{
    Ddl *d = g->d;
    const Secured columns = secured_in(t->table), *s = &columns;
    AclMode all = acl_possible(t->kind), allowed, may_grant;
    char number[OID_TEXT_BYTES];
    const Str name = name_of(s, t->oid, row, number);
    if (grantable == 0) {
        const CatSecured object = {t->kind, t->oid, cat_get_oid(&row[s->owner]), &row[s->acl]};
        TRY(catalog_rights(d->cx, d->v, &object, d->s->role, all, &allowed, &may_grant));
        if ((allowed | may_grant) == 0) {
            return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s", kind_word(t, row),
                            (int)name.len, name.p);
        }
    }
    if (grantable == 0 || (!g->terms.all && grantable != wanted)) {
        session_notice(d->s, "WARNING", g->q->is_grant ? ST_PRIVILEGE_NOT_GRANTED : ST_PRIVILEGE_NOT_REVOKED, NULL,
                       "%s privileges %s for \"%.*s\"", grantable == 0 ? "no" : "not all",
                       g->q->is_grant ? "were granted" : "could be revoked", (int)name.len, name.p);
    }
    return ST_OK;
}

static Status write_acl(Ddl *d, const Secured *s, Oid oid, const CatRow *row, const Acl *acl)
{
    CatSet set = {.column = s->acl};
    const ObjectClass *c = object_class_of_table(s->table);
    TRY(acl_write(d->cx, acl, &set.value));
    if (c != NULL) {
        return object_set(d, c, row, &set, 1);
    }
    return s->table == CAT_pg_class ? catalog_set_relation(d->cx, d->v, oid, pg_class_relacl, set.value)
                                    : cat_set(d->cx, d->v, s->table, row, &set, 1);
}

/* MAINTAIN lets its holder run the query of a materialized view as the owner, which an administrator may not always do. */
static Status may_grant_refresh(Ddl *d, Oid relation)
{
    const CatRelation *rel = NULL;
    bool owns = false;
    TRY(ddl_again(d, relation, &rel));
    TRY(rel->kind == 'm' ? ddl_owns(d, rel->oid, rel->owner, &owns) : ST_OK);
    return owns ? ddl_may_run_as_owner(d, rel) : ST_OK;
}

static Status change_target(const Grant *g, const Target *t)
{
    Ddl *d = g->d;
    const Secured columns = secured_in(t->table), *s = &columns;
    CatRow row;
    Acl acl;
    Oid grantor;
    AclMode wanted, modes;
    HeapValue key = cat_oid(t->oid);
    TRY(cat_find_one(d->cx, d->v, s->by_oid, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    Oid owner = cat_get_oid(&row.values[s->owner]);
    if (t->oid < OID_FIRST_NORMAL && t->table == CAT_pg_class && !d->s->superuser) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for table %s",
                        cat_get_str(&row.values[s->name]).p);
    }
    TRY(modes_for(g, t, s->name != 0 ? cat_get_str(&row.values[s->name]).p : "", &wanted));
    if (!g->terms.all && g->terms.modes == 0) {
        return grant_columns(d, &g->terms, t->oid, &row.values[s->acl], 0, t->powerless);
    }
    TRY(acl_read(d->cx, d->v, t->kind, owner, &row.values[s->acl], &acl));
    TRY(ddl_grantor(d, t->oid, owner, &acl, wanted, &grantor, &modes));
    modes = t->powerless ? 0 : modes;
    TRY(g->q->is_grant && (modes & ACL_MAINTAIN) != 0 ? may_grant_refresh(d, t->oid) : ST_OK);
    TRY(tell_missing(g, t, row.values, wanted, modes));
    TRY(grant_change_acl(d, &g->terms, modes, owner, grantor, &acl));
    TRY(modes != 0 ? write_acl(d, s, t->oid, &row, &acl) : ST_OK);
    AclMode taken = t->kind == 'r' && !g->q->is_grant ? modes & ACL_COLUMN_MODES : 0;
    return taken != 0 || g->terms.columns
               ? grant_columns(d, &g->terms, t->oid, &row.values[s->acl], taken, t->powerless)
               : ST_OK;
}

/* ---- the statement ---- */

static Status run(Grant *g)
{
    if (g->q->grantor != NULL) {
        Oid grantor;
        TRY(ddl_role(g->d, g->q->grantor, &grantor));
        if (grantor != g->d->s->role) {
            return ddl_fail(g->d, -1, ST_FEATURE_NOT_SUPPORTED, "grantor must be current user");
        }
    }
    if (g->q->object_kind == AST_OBJECT_PARAMETER_ACL) {
        return grant_on_parameters(g->d, g->q);
    }
    TRY(find_targets(g));
    TRY(grant_read_terms(g->d, g->q, modes_of(g->q), &g->terms));
    for (size_t i = 0; i < g->targets.n; i++) {
        TRY(change_target(g, &g->targets.v[i]));
    }
    return ST_OK;
}

STATUS ddl_grant(Ddl *d, const AstGrantStmt *q)
{
    Grant g = {.d = d, .q = q, .targets = {.budget = d->cx->budget}};
    TRY(catalog_settle_loans(d->cx, d->v));
    Status st = run(&g);
    VEC_DONE(&g.targets);
    return st == ST_OK ? catalog_settle_loans(d->cx, d->v) : st;
}

/* ---- DROP OWNED ---- */

/* Only an owner also removes what the role has granted to others. */
static Status is_stripped(Ddl *d, const GrantStrip *strip, const AclItem *item, bool *out_is)
{
    *out_is = strip->as_owner && (item->grantee == strip->role || item->grantor == strip->role);
    return !strip->as_owner && item->grantee == strip->role ? session_has_role(d->s, item->grantor, out_is) : ST_OK;
}

/* What it granted goes with its own options, but for what it granted as the owner it no longer is. */
STATUS grant_strip_acl(Ddl *d, const GrantStrip *strip, Acl *io, bool *out_changed)
{
    const Oid owner = strip->owner, role = strip->role;
    bool keeps_some = false;
    *out_changed = false;
    for (uint32_t i = 0; owner != role && i < io->n;) {
        AclItem item = io->items[i++];
        bool goes = false;
        TRY(is_stripped(d, strip, &item, &goes));
        keeps_some |= !goes && item.grantee == role;
        if (goes) {
            const AclItem inherited = {strip->heir, owner, item.granted, 0}; /* so the grantor can lose its option */
            if (strip->heir != 0 && item.grantor != role && strip->as_owner) {
                TRY(acl_give(d->cx, d->v, owner, &inherited, io));
            }
            item.granted = item.grantable = (1u << ACL_BITS) - 1;
            TRY(acl_take(d->cx, d->v, owner, &item, true, io));
            *out_changed = true;
            keeps_some = false;
            i = 0;
        }
    }
    if (keeps_some) {
        session_notice(d->s, "WARNING", ST_PRIVILEGE_NOT_REVOKED, NULL, "%s privileges could be revoked for \"%.*s\"",
                       *out_changed ? "not all" : "no", (int)strip->name.len, strip->name.p);
    }
    return ST_OK;
}

STATUS grant_forget_role(Ddl *d, CatTableNo table, Oid oid, Oid role, Oid heir)
{
    const Secured columns = secured_in(table), *s = &columns;
    CatRow row;
    Acl acl;
    HeapValue key = cat_oid(oid);
    bool changed;
    TRY(cat_find_one(d->cx, d->v, s->by_oid, &key, 1, &row));
    if (row.values == NULL || row.values[s->acl].state != HEAP_PRESENT) {
        return ST_OK;
    }
    char number[OID_TEXT_BYTES];
    GrantStrip strip = {role, heir, cat_get_oid(&row.values[s->owner]), name_of(s, oid, row.values, number), false};
    TRY(ddl_owns(d, oid, strip.owner, &strip.as_owner));
    TRY(acl_read(d->cx, d->v, 'r', strip.owner, &row.values[s->acl], &acl));
    TRY(grant_strip_acl(d, &strip, &acl, &changed));
    return changed ? write_acl(d, s, oid, &row, &acl) : ST_OK;
}
