/*
 * ddl/ddl.c: statements that define things: what they share: errors, names, relations held.
 */
#include <stdio.h>

#include "catalog/objects/foreign.h"
#include "catalog/objects/role_lock.h"
#include "catalog/partition/referencing.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/rules.h"
#include "catalog/upgrade/features.h"
#include "ddl/table_scope.h"
#include "parse/parse.h"
#include "ddl/ddl_int.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/steps.h"
#include "session/in_use.h"

enum { OID_PG_TOAST = 99 };

/* ---- errors and texts ---- */

Status ddl_fail(Ddl *d, int32_t location, Status st, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    st = err_setv(d->cx->err, st, fmt, ap);
    va_end(ap);
    if (location >= 0) {
        err_position(d->cx->err, parse_position(d->text.p, d->text.len, location));
    }
    return st;
}

Status ddl_unsupported(Ddl *d, int32_t location, const char *what)
{
    return ddl_fail(d, location, ST_FEATURE_NOT_SUPPORTED, "%s is not supported", what);
}

void ddl_tag(char out_tag[TAG_BYTES], const char *tag)
{
    (void)snprintf(out_tag, TAG_BYTES, "%s", tag);
}

char *ddl_text(Ddl *d, const char *fmt, ...)
{
    StrBuf sb;
    va_list ap;
    strbuf_init(&sb, d->cx->budget);
    va_start(ap, fmt);
    strbuf_vprintf(&sb, fmt, ap);
    va_end(ap);
    char *p = sb.failed ? NULL : arena_strndup(d->cx->arena, sb.p, sb.len);
    if (p == NULL) {
        (void)ctx_nomem(d->cx, sb.len);
    }
    strbuf_done(&sb);
    return p;
}

static Status take_text(Ddl *d, Status st, StrBuf *sb, const char **out)
{
    const char *p = st == ST_OK && !sb->failed ? arena_strndup(d->cx->arena, sb->p, sb->len) : NULL;
    if (st == ST_OK && p == NULL) {
        st = ctx_nomem(d->cx, sb->len);
    }
    strbuf_done(sb);
    *out = p;
    return st;
}

STATUS ddl_schema_text(Ddl *d, Oid schema, Str *out)
{
    CatObject o;
    TRY(catalog_object(d->cx, d->v, CAT_SCHEMA, schema, &o));
    const char *p = arena_strdup(d->cx->arena, o.name);
    *out = p != NULL ? str_from(p) : (Str){0};
    return p != NULL ? ST_OK : ctx_nomem(d->cx, sizeof o.name);
}

STATUS ddl_full_name(Ddl *d, const CatRelation *rel, const char **out)
{
    StrBuf sb;
    Str schema;
    TRY(ddl_schema_text(d, rel->schema, &schema));
    strbuf_init(&sb, d->cx->budget);
    catalog_quote(schema, &sb);
    strbuf_putc(&sb, '.');
    catalog_quote(str_from(rel->name), &sb);
    return take_text(d, ST_OK, &sb, out);
}

STATUS ddl_shown_name(Ddl *d, Oid relation, const char **out)
{
    StrBuf sb;
    bool found;
    strbuf_init(&sb, d->cx->budget);
    return take_text(d, catalog_relation_text(d->cx, d->v, relation, &sb, &found), &sb, out);
}

/* ---- relations ---- */

static Status hold(Ddl *d, CatRelation *rel, const CatRelation **out)
{
    DdlHeld *h = ARENA_NEW(d->cx->arena, DdlHeld);
    if (h == NULL) {
        catalog_release(rel);
        return ctx_nomem(d->cx, sizeof *h);
    }
    const Status st = in_use_open(d->s, rel);
    if (st != ST_OK) {
        catalog_release(rel);
        return st;
    }
    *h = (DdlHeld){rel, d->held};
    d->held = h;
    *out = rel;
    return ST_OK;
}

Status ddl_check_database(Ddl *d, const AstRangeVar *rv)
{
    CatObject o;
    if (rv->catalog.p == NULL) {
        return ST_OK;
    }
    TRY(catalog_object(d->cx, d->v, CAT_DATABASE, d->v->database, &o));
    return str_eq(rv->catalog, str_from(o.name))
               ? ST_OK
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                          "cross-database references are not implemented: \"%s.%s.%s\"", rv->catalog.p, rv->schema.p,
                          rv->name.p);
}

static bool may_meet_move(const Ddl *d, LockMode mode)
{
    return mode >= LOCK_ROW_EXCLUSIVE && definition_others(d->s) != NULL;
}

/* A definition that waited for a move with the table locked would keep everybody waiting, the move too. */
static Status await_move(Ddl *d, Oid relation, LockMode mode)
{
    return may_meet_move(d, mode) ? placement_await_move(d->cx, d->v, relation) : ST_OK;
}

STATUS ddl_open(Ddl *d, const AstRangeVar *rv, LockMode mode, const CatRelation **out)
{
    CatRelation *rel;
    Oid oid = 0;
    bool no_schema;
    TRY(ddl_check_database(d, rv));
    TRY(may_meet_move(d, mode) ? ddl_lookup(d, rv->schema, rv->name, &oid, &no_schema) : ST_OK);
    TRY(await_move(d, oid, mode));
    TRY(catalog_open_relation(d->cx, d->v, rv->schema, rv->name, mode, &rel));
    TRY(hold(d, rel, out));
    return rel->placement != NULL ? await_move(d, rel->oid, mode) : ST_OK; /* it may have been converted meanwhile */
}

/*
 * A relation that the role does not own, as it is now and not locked: all that can follow is a refusal, and nobody is to wait for that. NULL:
 * it is his, or there is none.
 */
static Status find_unowned(Ddl *d, const AstRangeVar *rv, CatRelation **out)
{
    CatRelation *rel;
    Oid oid;
    bool no_schema, own;
    *out = NULL;
    TRY(ddl_lookup(d, rv->schema, rv->name, &oid, &no_schema));
    if (oid == 0 || d->s->superuser) {
        return ST_OK;
    }
    Status st = catalog_relation(d->cx, d->v, oid, &rel);
    if (st == ST_UNDEFINED_TABLE) { /* dropped this moment */
        err_clear(d->cx->err);
        return ST_OK;
    }
    TRY(st);
    st = ddl_owns(d, rel->oid, rel->owner, &own);
    if (st == ST_OK && !own) {
        *out = rel;
    } else {
        catalog_release(rel);
    }
    return st;
}

STATUS ddl_open_owned(Ddl *d, const AstRangeVar *rv, LockMode mode, const CatRelation **out)
{
    CatRelation *rel;
    TRY(ddl_check_database(d, rv));
    TRY(find_unowned(d, rv, &rel));
    return rel != NULL ? hold(d, rel, out) : ddl_open(d, rv, mode, out);
}

STATUS ddl_open_oid(Ddl *d, Oid oid, LockMode mode, const CatRelation **out)
{
    CatRelation *rel;
    TRY(await_move(d, oid, mode));
    TRY(catalog_open_oid(d->cx, d->v, oid, mode, &rel));
    TRY(hold(d, rel, out));
    return rel->placement != NULL ? await_move(d, oid, mode) : ST_OK;
}

STATUS ddl_open_referencing(Ddl *d, const CatReference *reference, LockMode mode, const CatRelation **out)
{
    CatRelation *rel;
    TRY(await_move(d, reference->table, mode));
    TRY(catalog_open_referencing(d->cx, d->v, reference, mode, &rel));
    TRY(hold(d, rel, out));
    return rel->placement != NULL ? await_move(d, reference->table, mode) : ST_OK;
}

STATUS ddl_require_newest_format(Ddl *d, const char *kind, const char *name)
{
    return catalog_require_format(d->v->catalog, feature_format(FEATURE_NEWER_DDL), kind, name, d->cx->err);
}

STATUS ddl_again(Ddl *d, Oid oid, const CatRelation **out)
{
    CatRelation *rel;
    TRY(catalog_relation(d->cx, d->v, oid, &rel));
    return hold(d, rel, out);
}

const char *ddl_kind_name(char kind)
{
    return kind == 'v'   ? "view"
           : kind == 'm' ? "materialized view"
           : kind == 'i' ? "index"
           : kind == 'S' ? "sequence"
           : kind == 'f' ? "foreign table"
                         : "table";
}

STATUS ddl_own_relation(Ddl *d, const CatRelation *rel)
{
    if (rel->oid < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog", rel->name);
    }
    return ddl_must_own(d, rel->oid, rel->owner, ddl_kind_name(rel->kind), rel->name);
}

STATUS ddl_own_table(Ddl *d, const CatRelation *rel)
{
    if (rel->kind != 'r') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table", rel->name);
    }
    return ddl_own_relation(d, rel);
}

STATUS ddl_own_table_or_foreign(Ddl *d, const CatRelation *rel)
{
    return cat_is_foreign(rel) ? ddl_own_relation(d, rel) : ddl_own_table(d, rel);
}

STATUS ddl_not_in_use(Ddl *d, const CatRelation *rel, const char *command)
{
    if (rel->kind == 'v') {
        return ST_OK; /* nobody reads a view once its query is planned */
    }
    if (session_reads(d->s, rel->oid)) {
        return ddl_fail(d, -1, ST_OBJECT_IN_USE,
                        "cannot %s \"%s\" because it is being used by active queries in this session", command,
                        rel->name);
    }
    return !references_wait(d->s, rel->oid)
               ? ST_OK
               : ddl_fail(d, -1, ST_OBJECT_IN_USE, "cannot %s \"%s\" because it has pending trigger events", command,
                          rel->name);
}

STATUS ddl_open_table(Ddl *d, const AstRangeVar *rv, LockMode mode, const CatRelation **out)
{
    TRY(ddl_open_owned(d, rv, mode, out));
    return ddl_own_table(d, *out);
}

STATUS ddl_lookup(Ddl *d, Str schema, Str name, Oid *out_oid, bool *out_schema_missing)
{
    CatObject o = {.oid = 0};
    *out_oid = 0;
    *out_schema_missing = false;
    if (schema.len != 0) {
        TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, schema, &o));
        if (o.oid == 0) {
            *out_schema_missing = true;
            return ST_OK;
        }
        TRY(catalog_may_use_object(d->cx, d->v, CAT_SCHEMA, o.oid, ACL_USAGE));
    }
    return catalog_relation_oid(d->cx, d->v, o.oid, name, out_oid);
}

bool ddl_is_system_column(Str name)
{
    static const char *const names[] = {"ctid", "xmin", "xmax", "cmin", "cmax", "tableoid"};
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        if (str_eq(name, str_from(names[i]))) {
            return true;
        }
    }
    return false;
}

const CatColumn *ddl_column(const CatRelation *rel, Str name)
{
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (!c->dropped && str_eq(str_from(c->name), name)) {
            return c;
        }
    }
    return NULL;
}

/* ---- schemas and roles ---- */

STATUS ddl_may_create_in(Ddl *d, Oid schema)
{
    return catalog_may_use_object(d->cx, d->v, CAT_SCHEMA, schema, ACL_CREATE);
}

static Status schema_of_path(Ddl *d, int32_t location, Oid *out)
{
    for (unsigned i = 0; i < d->v->n_path; i++) {
        if (d->v->path[i] != OID_PG_CATALOG && d->v->path[i] != d->v->temp) {
            TRY(catalog_check_bare_name(d->cx, d->v, &(BareName){.kind = BARE_NEW_OBJECT, .schema = d->v->path[i]}));
            *out = d->v->path[i];
            return ST_OK;
        }
    }
    return ddl_fail(d, location, ST_INVALID_SCHEMA_NAME, "no schema has been selected to create in");
}

static LockTag tag_of(const Ddl *d, CatKind kind, Oid oid)
{
    switch (kind) {
    case CAT_SCHEMA: return lock_tag_object(d->v->database, CLASS_NAMESPACE, oid);
    case CAT_ROLE: return lock_tag_object(0, CLASS_ROLE, oid);
    case CAT_DATABASE: return lock_tag_object(0, CLASS_DATABASE, oid);
    case CAT_TYPE:
        return lock_tag_object(d->v->database, CLASS_TYPE, oid >= OID_ENUM_FIRST && type_element(oid) != 0 ? type_element(oid) : oid);
    }
    UNREACHABLE();
}

STATUS ddl_lock_object(Ddl *d, CatKind kind, Oid oid, LockMode mode)
{
    LockTag tag = tag_of(d, kind, oid);
    return lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, mode, LOCK_WAIT, -1);
}

STATUS ddl_lock_named(Ddl *d, CatKind kind, Oid schema, Str name, LockMode mode, CatObject *out)
{
    Oid locked = 0;
    TRY(catalog_object_named(d->cx, d->v, kind, schema, name, out));
    while (out->oid != 0 && out->oid != locked) { /* each round is somebody's dropping or renaming while we waited */
        locked = out->oid;
        TRY(ddl_lock_object(d, kind, locked, mode));
        TRY(catalog_object_named(d->cx, d->v, kind, schema, name, out));
    }
    return ST_OK;
}

/* The lock is looked behind: the schema may have been dropped while we waited for it. */
static Status keep_schema(Ddl *d, Oid schema)
{
    CatObject o;
    TRY(ddl_lock_object(d, CAT_SCHEMA, schema, LOCK_ACCESS_SHARE));
    TRY(catalog_object(d->cx, d->v, CAT_SCHEMA, schema, &o));
    return o.oid != 0 ? ST_OK : ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema with OID %u does not exist", schema);
}

STATUS ddl_extension_schema(Ddl *d, Str name, Oid *out_schema)
{
    CatObject schema;
    TRY(name.p != NULL ? catalog_schema(d->cx, d->v, name, out_schema) : schema_of_path(d, -1, out_schema));
    TRY(catalog_object(d->cx, d->v, CAT_SCHEMA, *out_schema, &schema));
    return strncmp(schema.name, "pg_temp", strlen("pg_temp")) != 0
               ? keep_schema(d, *out_schema)
               : ddl_unsupported(d, -1, "an extension in a temporary schema");
}

/* Do the words or the schema make it temporary? Both must then say so. */
static Status is_temporary(Ddl *d, const AstRangeVar *rv, bool *out)
{
    CatObject o = {.oid = 0};
    bool says = rv->persistence == 't';
    *out = rv->schema.len == 0 ? says || d->v->temp_default : str_eq(rv->schema, STR_LIT("pg_temp"));
    if (rv->schema.len != 0 && !*out) {
        TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, rv->schema, &o));
        *out = o.oid != 0 && o.oid == d->v->temp;
    }
    const char *problem =
        o.oid != 0 && !*out && temp_is_schema(o.name) ? "cannot create relations in temporary schemas of other sessions"
        : says && !*out                               ? "cannot create temporary relation in non-temporary schema"
        : rv->persistence == 'u' && *out              ? "only temporary relations may be created in temporary schemas"
                                                      : NULL;
    return problem != NULL ? ddl_fail(d, rv->node.location, ST_INVALID_TABLE_DEFINITION, "%s", problem) : ST_OK;
}

STATUS ddl_creation_schema(Ddl *d, const AstRangeVar *rv, Oid *out_schema)
{
    CatObject o;
    bool temporary;
    TRY(is_temporary(d, rv, &temporary));
    if (temporary) {
        return session_temp_schema(d->s, out_schema);
    }
    if (rv->schema.len == 0) {
        TRY(schema_of_path(d, rv->node.location, out_schema));
    } else {
        TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, rv->schema, &o));
        if (o.oid == 0) {
            return ddl_fail(d, rv->node.location, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", rv->schema.p);
        }
        *out_schema = o.oid;
    }
    if (*out_schema == OID_PG_CATALOG || *out_schema == OID_PG_TOAST) {
        Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to create \"%s.%s\"",
                             *out_schema == OID_PG_TOAST ? "pg_toast" : "pg_catalog", rv->name.p);
        err_detail(d->cx->err, "System catalog modifications are currently disallowed.");
        return st;
    }
    Status st = ddl_may_create_in(d, *out_schema);
    if (st != ST_OK && rv->node.location < 0) {
        return st;
    }
    if (st != ST_OK) {
        if (rv->node.location >= 0) {
            err_position(d->cx->err, parse_position(d->text.p, d->text.len, rv->node.location));
        }
        return st;
    }
    return keep_schema(d, *out_schema);
}

STATUS ddl_keep_role(Ddl *d, Oid role)
{
    return catalog_keep_role(d->cx, d->v, role);
}

STATUS ddl_view_schema(Ddl *d, const AstRangeVar *rv, Oid *out_schema)
{
    AstRangeVar nowhere = *rv; /* PostgreSQL tells no position here */
    nowhere.node.location = -1;
    return ddl_creation_schema(d, &nowhere, out_schema);
}

STATUS ddl_role(Ddl *d, const AstRoleSpec *spec, Oid *out_role)
{
    CatObject o;
    switch (spec->kind) {
    case AST_ROLE_CURRENT_ROLE:
    case AST_ROLE_CURRENT_USER: *out_role = d->s->role; return ST_OK;
    case AST_ROLE_SESSION_USER: *out_role = d->s->session_role; return ST_OK;
    case AST_ROLE_PUBLIC: return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"public\" does not exist");
    case AST_ROLE_NAME: break;
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, spec->name, &o));
    *out_role = o.oid;
    return o.oid != 0 ? ddl_keep_role(d, o.oid)
                      : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name.p);
}

STATUS ddl_can_give_to(Ddl *d, Oid role, bool *out_may)
{
    TRY(catalog_is_member(d->cx, d->v, d->s->role, role, CAT_MEMBER, out_may));
    return *out_may ? ST_OK : catalog_acts_for(d->cx, d->v, d->s->role, role, out_may);
}

STATUS ddl_may_give_to(Ddl *d, Oid role)
{
    CatObject o;
    bool may;
    TRY(ddl_can_give_to(d, role, &may));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &o));
    return may ? ST_OK : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be member of role \"%s\"", o.name);
}

STATUS ddl_may_give_in(Ddl *d, Oid role, Oid schema)
{
    Oid giver = d->v->role;
    bool administers;
    TRY(ddl_may_give_to(d, role));
    TRY(session_has_role(d->s, ROLE_ADMINISTRATOR, &administers));
    if (administers) {
        return ST_OK;
    }
    d->v->role = role;
    Status st = ddl_may_create_in(d, schema);
    d->v->role = giver;
    return st;
}

/* ---- queries of our own ---- */

static Status note_row(void *arg, const Str *values, uint32_t n)
{
    (void)values;
    (void)n;
    *(bool *)arg = true;
    return ST_OK;
}

STATUS ddl_any_row_by(Ddl *d, Oid owner, const char *sql, bool *out_any)
{
    *out_any = false;
    return sql == NULL ? ST_OUT_OF_MEMORY
                       : frame_query(d->s, &(FrameOptions){.author = owner}, sql, note_row, out_any, NULL);
}

STATUS ddl_any_row(Ddl *d, const char *sql, bool *out_any)
{
    return ddl_any_row_by(d, 0, sql, out_any);
}

/* ---- around a statement ---- */

static void begin(Ddl *d, Session *s, Str text)
{
    *d = (Ddl){.s = s, .cx = &s->cx, .v = &s->view, .text = text, .exec = session_exec_env(s)};
    d->catalog = bind_catalog(d->v);
    d->bind = (BindEnv){.catalog = &d->catalog,
                        .registry = d->exec.registry,
                        .facts = d->exec.facts,
                        .text = text.p,
                        .text_len = text.len,
                        .restores = s->superuser && !setting_on(s->settings, SETTING_check_function_bodies)};
    d->expressions = d->bind;
}

/* Releases the relations that were opened after `kept`, or all if that is NULL. */
static void release_held(Ddl *d, const DdlHeld *kept)
{
    for (; d->held != kept; d->held = d->held->next) {
        catalog_release(d->held->rel);
        in_use_close(d->s);
    }
}

void table_scope_end(Ddl *d, TableScope scope)
{
    release_held(d, scope.held);
    arena_rewind(d->cx->arena, scope.mark);
}

Status ddl_end(Ddl *d, Status st)
{
    if (d->progress.command != SYS_NO_INDEX_COMMAND) {
        ddl_begin_progress(d, SYS_NO_INDEX_COMMAND, 0, 0);
    }
    release_held(d, NULL);
    return st;
}

Status ddl_begin(Ddl *d, Session *s, Str text, char tag[TAG_BYTES])
{
    begin(d, s, text);
    d->tag = tag;
    return ddl_keep_role(d, s->role); /* who will own what is made */
}

STATUS ddl_drop_quietly(Session *s, CatAddress object)
{
    Ddl d;
    begin(&d, s, (Str){0});
    d.quiet = true;
    return ddl_end(&d, ddl_drop_objects(&d, &object, 1, true));
}
