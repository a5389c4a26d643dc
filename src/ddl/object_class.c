/*
 * ddl/object_class.c: the table of object classes, and the statements that treat all of them alike (object_class.h).
 */
#include "ddl/object_class.h"

#include <stdio.h>

#include "ddl/foreign/foreign.h"
#include "ddl/maintain/statistics_define.h"
#include "ddl/role/handover.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/support_objects.h"
#include "ddl/locale/text_search.h"
#include "ddl/locale/collation.h"
#include "ddl/publication/publication.h"
#include "ddl/publication/subscription.h"
#include "ddl/role/grant_parameter.h"
#include "ddl/tablespace/tablespace.h"
#include "ddl/trigger/table_part.h"
#include "ddl/locale/conversion.h"
#include "ddl/routine/language.h"
#include "ddl/routine/named.h"

/* clang-format off */
const ObjectClass *const object_classes[] = {
    &SUBSCRIPTION_CLASS,
    &PUBLICATION_CLASS,
    &PUBLISHED_TABLE_CLASS,
    &PUBLISHED_SCHEMA_CLASS,
    &POLICY_CLASS,
    &EVENT_TRIGGER_CLASS,
    &COLLATION_CLASS,
    &LARGE_OBJECT_CLASS,
    &TABLESPACE_CLASS,
    &TRIGGER_CLASS,
    &ROUTINE_CLASS,
    &OPERATOR_CLASS,
    &CAST_CLASS,
    &EXTENSION_CLASS,
    &STATISTICS_CLASS,
    &RULE_CLASS,
    &LANGUAGE_CLASS,
    &SEARCH_CONFIG_CLASS,
    &DICTIONARY_CLASS,
    &OPCLASS_CLASS,
    &OPFAMILY_CLASS,
    &FAMILY_OPERATOR_CLASS,
    &FAMILY_FUNCTION_CLASS,
    &ACCESS_METHOD_CLASS,
    &SEARCH_PARSER_CLASS,
    &SEARCH_TEMPLATE_CLASS,
    &CONVERSION_CLASS,
    &WRAPPER_CLASS,
    &FOREIGN_SERVER_CLASS,
    &USER_MAPPING_CLASS,
    NULL,
};
/* clang-format on */

/* ---- classes ---- */

const ObjectClass *object_class_of_kind(AstObjectKind kind)
{
    for (const ObjectClass *const *c = object_classes; *c != NULL; c++) {
        for (unsigned i = 0; i < (*c)->n_kinds; i++) {
            if ((*c)->kinds[i] == kind) {
                return *c;
            }
        }
    }
    return NULL;
}

const ObjectClass *object_class_of_id(Oid class_id)
{
    const ObjectClass *const *c = object_classes;
    while (*c != NULL && (*c)->class_id != class_id) {
        c++;
    }
    return *c;
}

const ObjectClass *object_class_of_table(CatTableNo table)
{
    const ObjectClass *const *c = object_classes;
    while (*c != NULL && (*c)->table != table) {
        c++;
    }
    return *c;
}

/* ---- one object ---- */

Status object_row(Ddl *d, const ObjectClass *c, Oid oid, CatRow *out_row)
{
    const HeapValue key = cat_oid(oid);
    return cat_find_one(d->cx, d->v, c->by_oid, &key, 1, out_row);
}

Status object_lock(Ddl *d, const ObjectClass *c, Oid oid, LockMode mode)
{
    const LockTag tag = lock_tag_object(d->v->database, c->class_id, oid);
    return c->lock != NULL ? c->lock(d, oid, mode)
                           : lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, mode, LOCK_WAIT, -1);
}

static Oid oid_of(const HeapValue *row)
{
    return cat_get_oid(&row[0]);
}

/* Whoever owns a schema may drop what is in it. */
static Status must_own(Ddl *d, const ObjectClass *c, AstObjectKind kind, const HeapValue *row, bool to_drop)
{
    if (c->must_own != NULL) {
        return c->must_own(d, row);
    }
    const Str name = cat_get_str(&row[c->name]);
    const char *text = ddl_text(d, "%.*s", (int)name.len, name.p);
    const Oid owner = cat_get_oid(&row[c->owner]);
    if (text == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    return to_drop && c->schema != 0
               ? ddl_may_drop(d, cat_get_oid(&row[c->schema]), oid_of(row), owner, ast_object_name(kind), text)
               : ddl_must_own(d, oid_of(row), owner, ast_object_name(kind), text);
}

static Status refuse_built_in(Ddl *d, const ObjectClass *c, Oid oid, bool to_drop)
{
    const char *words;
    TRY(ddl_in_words(d, (CatAddress){c->class_id, oid, 0}, &words));
    return to_drop ? ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                              "cannot drop %s because it is required by the database system", words)
                   : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "changing the built-in %s is not supported", words);
}

typedef struct Opening {
    AstObjectKind kind;
    const AstNode *name;
    LockMode mode;
    bool missing_ok;
    bool to_drop;
    bool to_comment; /* built-in objects will do */
} Opening;

/* Ownership is checked before anybody has to wait for the lock. Each further round follows another session's definition. */
static Status open_object(Ddl *d, const Opening *o, CatRow *out_row)
{
    const ObjectClass *c = object_class_of_kind(o->kind);
    Oid locked = 0;
    ASSERT(c != NULL);
    for (;;) {
        Oid oid = 0;
        *out_row = (CatRow){0};
        TRY(c->lookup(d, o->kind, o->name, o->missing_ok, &oid));
        ASSERT(oid != 0 || o->missing_ok);
        if (oid == 0) {
            return ST_OK;
        }
        TRY(object_row(d, c, oid, out_row));
        if (out_row->values != NULL) {
            TRY(must_own(d, c, o->kind, out_row->values, o->to_drop));
            if (oid < OID_FIRST_NORMAL && !c->any_oid && !o->to_comment) {
                return refuse_built_in(d, c, oid, o->to_drop);
            }
            if (oid == locked) {
                return ST_OK;
            }
            TRY(object_lock(d, c, oid, o->mode));
            locked = oid;
        }
        TRY(ctx_poll(d->cx));
    }
}

Status object_open_owned(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, LockMode mode,
                         CatRow *out_row)
{
    return open_object(d, &(Opening){.kind = kind, .name = name, .mode = mode, .missing_ok = missing_ok}, out_row);
}

Status object_set(Ddl *d, const ObjectClass *c, const CatRow *row, const CatSet *sets, unsigned n)
{
    TRY(c->invalidate != NULL ? c->invalidate(d, row->values) : ST_OK);
    return cat_set(d->cx, d->v, c->table, row, sets, n);
}

Status object_set_owner(Ddl *d, const ObjectClass *c, Oid oid, Oid owner)
{
    CatRow row;
    TRY(object_row(d, c, oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(c->check_owner != NULL ? c->check_owner(d, row.values, owner) : ST_OK);
    CatSet sets[] = {{c->owner, cat_oid(owner)}, {c->acl, row.values[c->acl]}};
    TRY(c->acl != 0 ? acl_change_owner(d->cx, d->v, cat_get_oid(&row.values[c->owner]), owner, &sets[1].value) : ST_OK);
    return object_set(d, c, &row, sets, c->acl != 0 ? 2 : 1);
}

/* ---- dependencies ---- */

static Status delete_dependencies(Ddl *d, CatIndexNo index, CatAddress object, char spared_type)
{
    CatRowSet set;
    const HeapValue key[] = {cat_oid(object.class_id), cat_oid(object.oid)};
    TRY(cat_find(d->cx, d->v, index, key, ARRAY_LEN(key), &set));
    for (uint32_t i = 0; i < set.n; i++) {
        if ((char)set.rows[i].values[pg_depend_deptype].u8 != spared_type) {
            TRY(cat_delete(d->cx, d->v, CAT_pg_depend, &set.rows[i]));
        }
    }
    return ST_OK;
}

Status object_forget_dependencies(Ddl *d, CatAddress object)
{
    return delete_dependencies(d, pg_depend_depender_index, object, 'e');
}

Status object_depend(Ddl *d, CatAddress object, CatAddress on)
{
    const ObjectClass *c = object_class_of_id(on.class_id);
    CatRow row;
    if (on.oid >= OID_FIRST_NORMAL && on.class_id == CLASS_TYPE) {
        return ddl_depends_on_type(d, object, on.oid);
    }
    if (on.oid >= OID_FIRST_NORMAL && c != NULL) {
        TRY(object_lock(d, c, on.oid, LOCK_ACCESS_SHARE));
        TRY(object_row(d, c, on.oid, &row));
        if (row.values == NULL) {
            return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "%s %u was concurrently dropped", ast_object_name(c->kinds[0]),
                            on.oid);
        }
        TRY(ddl_may_choose(d, object, on));
    }
    return catalog_depend(d->cx, d->v, object, on, 'n');
}

/* ---- DROP ---- */

Status object_remove(Ddl *d, const ObjectClass *c, Oid oid)
{
    const CatAddress object = {c->class_id, oid, 0};
    CatRow row;
    TRY(object_row(d, c, oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(c->invalidate != NULL ? c->invalidate(d, row.values) : ST_OK);
    if (c->drop != NULL) {
        TRY(c->drop(d, row.values));
        TRY(object_row(d, c, oid, &row));
    }
    TRY(row.values != NULL ? cat_delete(d->cx, d->v, c->table, &row) : ST_OK);
    TRY(ddl_drop_comment(d, c->class_id, oid));
    if (cat_table_defs[c->table].shared) { /* pg_depend has no rows about it. */
        return ST_OK;
    }
    TRY(delete_dependencies(d, pg_depend_depender_index, object, '\0'));
    return delete_dependencies(d, pg_depend_reference_index, object, '\0');
}

/* "DROP FUNCTION" */
static void set_tag(Ddl *d, const char *verb, AstObjectKind kind)
{
    (void)snprintf(d->tag, TAG_BYTES, "%s %s", verb,
                   kind == AST_OBJECT_STATISTIC_EXT ? "statistics" : ast_object_name(kind));
    for (char *c = d->tag; *c != '\0'; c++) {
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c == '-' ? ' ' : *c;
    }
}

Status object_drop(Ddl *d, const AstDropStmt *q)
{
    const ObjectClass *c = object_class_of_kind(q->kind);
    uint32_t n = 0;
    if (c == NULL) {
        return ddl_drop(d, q);
    }
    CatAddress *found = ARENA_ARRAY(d->cx->arena, CatAddress, q->objects.count);
    if (found == NULL) {
        return ctx_nomem(d->cx, q->objects.count * sizeof *found);
    }
    set_tag(d, "DROP", q->kind);
    for (uint32_t i = 0; i < q->objects.count; i++) {
        const Opening o = {.kind = q->kind,
                           .name = q->objects.items[i],
                           .mode = LOCK_ACCESS_EXCLUSIVE,
                           .missing_ok = q->missing_ok,
                           .to_drop = true};
        CatRow row;
        TRY(open_object(d, &o, &row));
        if (row.values != NULL) {
            TRY(c->may_drop != NULL ? c->may_drop(d, row.values) : ST_OK);
            found[n++] = (CatAddress){c->class_id, oid_of(row.values), 0};
        }
    }
    return ddl_drop_objects(d, found, n, q->behavior == AST_DROP_CASCADE);
}

/* ---- ALTER ---- */

Status object_rename(Ddl *d, const AstRenameStmt *q)
{
    d->rebinds = true;
    const ObjectClass *c = object_class_of_kind(q->kind);
    Str parts[3];
    AstName on_table = {.node = {AST_NAME, -1}, .names = {parts, 0}};
    CatRow row;
    if (c == NULL) {
        return ddl_rename(d, q);
    }
    if (q->kind == AST_OBJECT_TABLESPACE) { /* The grammar has its name there. */
        parts[on_table.names.count++] = q->old_name;
    } else if (q->relation != NULL) {
        TRY(ddl_check_database(d, q->relation));
        parts[0] = q->relation->schema;
        on_table.names.count = q->relation->schema.p != NULL;
        parts[on_table.names.count++] = q->relation->name;
        parts[on_table.names.count++] = q->old_name;
    }
    set_tag(d, "ALTER", q->kind);
    TRY(object_open_owned(d, q->kind, on_table.names.count > 0 ? &on_table.node : q->object, q->missing_ok,
                          LOCK_ACCESS_EXCLUSIVE, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Oid schema = c->schema != 0 ? cat_get_oid(&row.values[c->schema]) : 0;
    TRY(schema != 0 ? ddl_may_create_in(d, schema) : ST_OK);
    TRY(c->check_name != NULL ? c->check_name(d, row.values, q->new_name, schema) : ST_OK);
    TRY(bodies_release_name(d, (CatAddress){c->class_id, oid_of(row.values), 0}, cat_get_str(&row.values[c->name])));
    return object_set(d, c, &row, &(CatSet){c->name, cat_str(q->new_name)}, 1);
}

Status object_alter_owner(Ddl *d, const AstAlterOwnerStmt *q)
{
    const ObjectClass *c = object_class_of_kind(q->kind);
    CatRow row;
    Oid owner;
    if (c == NULL || c->owner == 0) {
        return ddl_alter_owner(d, q);
    }
    set_tag(d, "ALTER", q->kind);
    TRY(ddl_role(d, q->new_owner, &owner));
    TRY(object_open_owned(d, q->kind, q->object, false, LOCK_ACCESS_EXCLUSIVE, &row));
    if (!cat_table_defs[c->table].shared) { /* Only the objects of a database have labels. */
        TRY(handover_adopt(d, (CatAddress){c->class_id, oid_of(row.values), 0}, owner));
    }
    if (cat_get_oid(&row.values[c->owner]) == owner) {
        return ST_OK;
    }
    TRY(c->schema != 0 ? ddl_may_give_in(d, owner, cat_get_oid(&row.values[c->schema])) : ddl_may_give_to(d, owner));
    return object_set_owner(d, c, oid_of(row.values), owner);
}

Status object_alter_schema(Ddl *d, const AstAlterSchemaStmt *q)
{
    const ObjectClass *c = object_class_of_kind(q->kind);
    CatRow row;
    Oid to;
    if (c == NULL || c->schema == 0) {
        return ddl_set_schema(d, q);
    }
    set_tag(d, "ALTER", q->kind);
    TRY(object_open_owned(d, q->kind, q->object, false, LOCK_ACCESS_EXCLUSIVE, &row));
    const Oid from = cat_get_oid(&row.values[c->schema]);
    const Str stored = cat_get_str(&row.values[c->name]);
    const Str name = {ddl_text(d, "%.*s", (int)stored.len, stored.p), stored.len};
    if (name.p == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(ddl_creation_schema(d, &(AstRangeVar){.node = {AST_RANGE_VAR, -1}, .schema = q->new_schema, .name = name},
                            &to));
    if (to == from) {
        return ST_OK;
    }
    if (to == d->v->temp || from == d->v->temp) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot move objects into or out of temporary schemas");
    }
    TRY(c->check_name != NULL ? c->check_name(d, row.values, name, to) : ST_OK);
    const CatAddress object = {c->class_id, oid_of(row.values), 0};
    TRY(bodies_release_name(d, object, name));
    TRY(object_set(d, c, &row, &(CatSet){c->schema, cat_oid(to)}, 1));
    TRY(catalog_independent(d->cx, d->v, object, (CatAddress){CLASS_NAMESPACE, from, 0}));
    return catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_NAMESPACE, to, 0}, 'n');
}

/* ---- COMMENT ---- */

Status object_comment_on(Ddl *d, const AstCommentStmt *q)
{
    const ObjectClass *c = object_class_of_kind(q->kind);
    const Opening o = {.kind = q->kind, .name = q->object, .mode = LOCK_SHARE_UPDATE_EXCLUSIVE, .to_comment = true};
    CatRow row;
    if (c == NULL) {
        return ddl_comment(d, q);
    }
    TRY(open_object(d, &o, &row));
    return ddl_set_comment(d, (CatAddress){c->class_id, oid_of(row.values), 0}, q->comment);
}
