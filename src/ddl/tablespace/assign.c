/*
 * ddl/tablespace/assign.c: chooses and changes the tablespace of a relation.
 */
#include "catalog/rights/role_rights.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/tablespace/tablespace.h"
#include "settings/compatibility.h"

/* ---- finding ---- */

/* T1. *out_oid is 0 if there is no such tablespace. Each further round follows another session's definition. */
static Status lock_named(Ddl *d, Str name, Oid *out_oid)
{
    for (Oid locked = 0;; locked = *out_oid) {
        TRY(catalog_tablespace_named(d->cx, d->v, name, out_oid));
        if (*out_oid < OID_FIRST_NORMAL || *out_oid == locked) {
            return ST_OK;
        }
        TRY(object_lock(d, &TABLESPACE_CLASS, *out_oid, LOCK_ACCESS_SHARE));
    }
}

static Status may_create_in(Ddl *d, Oid oid, bool *out_may)
{
    AclMode allowed = 0, grantable = 0;
    CatRow row;
    TRY(object_row(d, &TABLESPACE_CLASS, oid, &row));
    ASSERT(row.values != NULL); /* It is locked. */
    const CatSecured object = {'t', oid, cat_get_oid(&row.values[pg_tablespace_spcowner]),
                               &row.values[pg_tablespace_spcacl]};
    TRY(catalog_rights(d->cx, d->v, &object, d->s->role, ACL_CREATE, &allowed, &grantable));
    *out_may = allowed != 0;
    return ST_OK;
}

static Status refuse_missing(Ddl *d, Str name)
{
    return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist", (int)name.len, name.p);
}

static Status check_usable(Ddl *d, Oid oid, Str name, Oid usual)
{
    bool may = oid == usual;
    if (oid == OID_PG_GLOBAL) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                        "only shared relations can be placed in pg_global tablespace");
    }
    if (!may) {
        TRY(may_create_in(d, oid, &may));
    }
    return may ? ST_OK
               : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for tablespace %.*s", (int)name.len,
                          name.p);
}

Status tablespace_open(Ddl *d, Str name, Oid usual, Oid *out_oid)
{
    TRY(lock_named(d, name, out_oid));
    return *out_oid != 0 ? check_usable(d, *out_oid, name, usual) : refuse_missing(d, name);
}

/* Gives the value of reltablespace for a clause: 0 for the default tablespace of the database. */
static Status stored_form(Ddl *d, Str name, Oid *out_stored)
{
    Oid usual = 0, oid = 0;
    TRY(catalog_database_tablespace(d->cx, d->v, d->v->database, &usual));
    TRY(tablespace_open(d, name, usual, &oid));
    *out_stored = oid == usual ? 0 : oid;
    return ST_OK;
}

STATUS ddl_check_tablespace(Ddl *d, Str name)
{
    Oid unused = 0;
    return name.p != NULL ? stored_form(d, name, &unused) : ST_OK;
}

/* ---- the settings ---- */

/* A tablespace that has been dropped since the setting was made counts as none. */
static Status by_default_tablespace(Ddl *d, Oid *out_stored)
{
    const Str name = setting_str(d->s->settings, SETTING_default_tablespace);
    Oid oid = 0;
    if (name.len > 0) {
        TRY(lock_named(d, name, &oid));
    }
    return oid != 0 ? stored_form(d, name, out_stored) : ST_OK;
}

/* Takes the next name off a list as search_path has it: folded to lower case, unless it is quoted. */
static Str take_name(Str *io_list, char out_name[CAT_NAME_MAX])
{
    bool is_quoted = false;
    size_t len = 0, at = 0;
    for (; at < io_list->len && (is_quoted || io_list->p[at] != ','); at++) {
        const char c = io_list->p[at];
        const bool is_doubled = c == '"' && !is_quoted && at > 0 && io_list->p[at - 1] == '"';
        is_quoted ^= c == '"';
        if (len < CAT_NAME_MAX && (c == '"' ? is_doubled : is_quoted || c != ' ')) {
            out_name[len++] = (char)(!is_quoted && c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        }
    }
    at += at < io_list->len;
    *io_list = (Str){io_list->p + at, io_list->len - at};
    return (Str){out_name, len};
}

/* The first of the list that the role may use. */
static Status by_temp_tablespaces(Ddl *d, Oid *out_stored)
{
    for (Str list = setting_str(d->s->settings, SETTING_temp_tablespaces); list.len > 0;) {
        char bytes[CAT_NAME_MAX];
        const Str name = take_name(&list, bytes);
        Oid oid = 0;
        bool may = false;
        TRY(lock_named(d, name, &oid));
        if (oid != 0 && oid != OID_PG_GLOBAL) {
            TRY(may_create_in(d, oid, &may));
        }
        if (may) {
            return stored_form(d, name, out_stored);
        }
    }
    return ST_OK;
}

/* ---- one relation ---- */

Status tablespace_of(Ddl *d, Oid relation, Oid *out_stored)
{
    const HeapValue key = cat_oid(relation);
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, pg_class_oid_index, &key, 1, &row));
    *out_stored = row.values != NULL ? cat_get_oid(&row.values[pg_class_reltablespace]) : 0;
    return ST_OK;
}

Status tablespace_set(Ddl *d, Oid relation, Oid stored)
{
    Oid before = 0;
    TRY(tablespace_of(d, relation, &before));
    if (stored == before) {
        return ST_OK;
    }
    if (stored != 0) {
        TRY(object_lock(d, &TABLESPACE_CLASS, stored, LOCK_ACCESS_SHARE));
    }
    return catalog_set_relation(d->cx, d->v, relation, pg_class_reltablespace, cat_oid(stored));
}

static Status choose(Ddl *d, Str name, Oid model, bool is_temporary, Oid *out_stored)
{
    *out_stored = 0;
    if (name.p != NULL) {
        return stored_form(d, name, out_stored);
    }
    if (model != 0) {
        TRY(tablespace_of(d, model, out_stored));
    }
    if (*out_stored != 0) {
        return ST_OK;
    }
    return is_temporary ? by_temp_tablespaces(d, out_stored) : by_default_tablespace(d, out_stored);
}

/* The other groups of a cluster do not have the session's settings, so they follow the home group's choice. */
Status tablespace_place(Ddl *d, Oid relation, Str name, Oid model)
{
    const HeapValue key = cat_oid(relation);
    Oid stored = 0;
    CatRow row;
    if (!feature_is_active(d->v->catalog, FEATURE_TABLESPACES)) {
        return ST_OK;
    }
    TRY(cat_find_one(d->cx, d->v, pg_class_oid_index, &key, 1, &row));
    ASSERT(row.values != NULL);
    const bool is_temporary = row.values[pg_class_relpersistence].u8 == 't';
    if (!tape_replays(d->v)) {
        TRY(choose(d, name, model, is_temporary, &stored));
    }
    if (!is_temporary) {
        TRY(tape_agree(d->cx, d->v, &stored, sizeof stored));
    }
    return stored != 0 ? tablespace_set(d, relation, stored) : ST_OK;
}

Status tablespace_place_leniently(Ddl *d, Oid relation, Str name)
{
    Oid oid = 0;
    if (name.p != NULL && !setting_has_behavior(d->s->settings, BEHAVIOR_checked_tablespaces)) {
        TRY(catalog_tablespace_named(d->cx, d->v, name, &oid));
        if (oid == 0 || oid == OID_PG_GLOBAL) {
            name = (Str){0};
        }
    }
    return tablespace_place(d, relation, name, 0);
}

Status tablespace_move(Ddl *d, Oid relation, Str name)
{
    Oid stored = 0;
    TRY(stored_form(d, name, &stored));
    return tablespace_set(d, relation, stored);
}

/* ---- ALL IN TABLESPACE ---- */

static bool is_of_kind(const HeapValue *row, AstObjectKind kind)
{
    const char *kinds = kind == AST_OBJECT_INDEX ? "iI" : kind == AST_OBJECT_MATVIEW ? "m" : "rp";
    return strchr(kinds, row[pg_class_relkind].u8) != NULL && row[pg_class_relpersistence].u8 != 't' &&
           cat_get_oid(&row[pg_class_oid]) >= OID_FIRST_NORMAL;
}

static Status is_owned_by(Ddl *d, const HeapValue *row, const AstList *roles, bool *out_is)
{
    *out_is = roles->count == 0;
    for (uint32_t i = 0; i < roles->count; i++) {
        Oid role = 0;
        TRY(ddl_role(d, AST_CAST(roles->items[i], RoleSpec, ROLE_SPEC), &role));
        *out_is |= role == cat_get_oid(&row[pg_class_relowner]);
    }
    return ST_OK;
}

static Status lock_relation(Ddl *d, const CatRelation *rel, bool nowait)
{
    const Oid table = rel->kind == 'i' ? rel->index_of : rel->oid;
    if (nowait) {
        const LockTag tag = lock_tag_table(d->v->database, table);
        const Status st = lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_NOWAIT, -1);
        if (st == ST_LOCK_NOT_AVAILABLE) {
            err_clear(d->cx->err);
            return ddl_fail(d, -1, ST_OBJECT_IN_USE, "aborting because lock on relation \"%s\" is not available",
                            rel->name);
        }
        TRY(st);
    }
    return ddl_open_oid(d, table, LOCK_ACCESS_EXCLUSIVE, &rel);
}

static Status move_one(Ddl *d, Oid oid, bool nowait, Oid stored)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, oid, &rel));
    TRY(ddl_must_own(d, oid, rel->owner, ddl_kind_name(rel->kind), rel->name));
    TRY(lock_relation(d, rel, nowait));
    TRY(ddl_again(d, oid, &rel));
    return tablespace_set(d, oid, stored);
}

/* `from` and `to` are values of reltablespace. */
static Status move_assigned(Ddl *d, const AstMoveAllStmt *q, Oid from, Oid to, bool *io_any)
{
    CatRowSet rows;
    TRY(catalog_tablespace_relations(d->cx, d->v, d->v->database, from, &rows));
    for (const CatRow *row = rows.rows; row < rows.rows + rows.n; row++) {
        bool moves = false;
        TRY(is_owned_by(d, row->values, &q->roles, &moves));
        if (!moves || !is_of_kind(row->values, q->object_kind)) {
            continue;
        }
        const Status st = move_one(d, cat_get_oid(&row->values[pg_class_oid]), q->nowait, to);
        if (st != ST_OK && st != ST_UNDEFINED_TABLE) { /* It may have been dropped during the wait. */
            return st;
        }
        err_clear(d->cx->err);
        *io_any = true;
    }
    return ST_OK;
}

Status ddl_move_all(Ddl *d, const AstMoveAllStmt *q)
{
    Oid usual = 0, from = 0, to = 0;
    bool any = false;
    TRY(feature_require(d->v->catalog, FEATURE_TABLESPACES, q->from.p, d->cx->err));
    TRY(catalog_database_tablespace(d->cx, d->v, d->v->database, &usual));
    TRY(lock_named(d, q->from, &from));
    if (from == 0) {
        return refuse_missing(d, q->from);
    }
    if (from == OID_PG_GLOBAL) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                        "cannot move relations in to or out of pg_global tablespace");
    }
    TRY(tablespace_open(d, q->to, usual, &to));
    if (from == to) {
        return ST_OK;
    }
    TRY(move_assigned(d, q, from, to == usual ? 0 : to, &any));
    if (from == usual) { /* Those above were assigned to it before it became the default. */
        TRY(move_assigned(d, q, 0, to, &any));
    }
    if (!any) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "no matching relations in tablespace \"%s\" found",
                       from == usual ? "(database default)" : q->from.p);
    }
    return ST_OK;
}
