/*
 * ddl/ddl_schema.c: CREATE SCHEMA; COMMENT ON.
 */
#include "catalog/extension/members.h"
#include "catalog/objects/tablespace.h"
#include "catalog/rights/authorship.h"
#include "ddl/object_class.h"
#include "ddl/table/not_null.h"
#include "ddl/trigger/table_part.h"
#include "ddl/type/domain_not_null.h"

/* The relation with the new schema, where none is written; another is refused. */
static Status place(Ddl *d, const AstRangeVar *rv, Str schema, AstRangeVar **out)
{
    if (rv->schema.p != NULL && !str_eq(rv->schema, schema)) {
        return ddl_fail(d, -1, ST_INVALID_SCHEMA_DEFINITION,
                        "CREATE specifies a schema (%s) different from the one being created (%s)", rv->schema.p,
                        schema.p);
    }
    *out = arena_copy(d->cx->arena, rv, sizeof *rv);
    if (*out == NULL) {
        return ctx_nomem(d->cx, sizeof *rv);
    }
    (*out)->schema = schema;
    return ST_OK;
}

static Status create_element(Ddl *d, const AstNode *element, Str schema)
{
    if (element->tag == AST_CREATE_STMT) {
        AstCreateStmt table = *(const AstCreateStmt *)element;
        TRY(place(d, table.relation, schema, &table.relation));
        return ddl_create_table(d, &table);
    }
    if (element->tag == AST_VIEW_STMT) {
        AstViewStmt view = *(const AstViewStmt *)element;
        TRY(place(d, view.view, schema, &view.view));
        return ddl_create_view(d, &view);
    }
    if (element->tag == AST_CREATE_SEQ_STMT) {
        AstCreateSeqStmt sequence = *(const AstCreateSeqStmt *)element;
        TRY(place(d, sequence.sequence, schema, &sequence.sequence));
        return ddl_create_sequence(d, &sequence);
    }
    if (element->tag == AST_CREATE_TRIGGER_STMT) {
        AstCreateTriggerStmt trigger = *(const AstCreateTriggerStmt *)element;
        TRY(place(d, trigger.relation, schema, &trigger.relation));
        return ddl_create_trigger(d, &trigger);
    }
    if (element->tag == AST_GRANT_STMT) {
        TRY(ddl_grant(d, (const AstGrantStmt *)element));
        ddl_tag(d->tag, "CREATE SCHEMA");
        return ST_OK;
    }
    AstIndexStmt index = *(const AstIndexStmt *)element;
    if (index.concurrent) {
        return ddl_fail(d, -1, ST_ACTIVE_SQL_TRANSACTION,
                        "CREATE INDEX CONCURRENTLY cannot be executed from a function");
    }
    TRY(place(d, index.relation, schema, &index.relation));
    return ddl_create_index(d, &index);
}

/* All kinds that the grammar allows, each before those that may name it. */
static Status create_elements(Ddl *d, const AstList *elements, Str schema)
{
    static const AstTag order[] = {AST_CREATE_SEQ_STMT, AST_CREATE_STMT,         AST_VIEW_STMT,
                                   AST_INDEX_STMT,      AST_CREATE_TRIGGER_STMT, AST_GRANT_STMT};
    for (unsigned k = 0; k < ARRAY_LEN(order); k++) {
        for (uint32_t i = 0; i < elements->count; i++) {
            if (elements->items[i]->tag == order[k]) {
                TRY(create_element(d, elements->items[i], schema));
            }
        }
    }
    return ST_OK;
}

STATUS ddl_create_schema(Ddl *d, const AstCreateSchemaStmt *q)
{
    CatObject o, owner;
    Oid role = d->s->role, oid;
    if (q->role != NULL) {
        TRY(ddl_role(d, q->role, &role));
        TRY(ddl_may_give_to(d, role));
    }
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &owner));
    Str name = q->name.p != NULL ? q->name : str_from(owner.name);
    TRY(catalog_may_use_object(d->cx, d->v, CAT_DATABASE, d->v->database, ACL_CREATE));
    if (name.len >= 3 && memcmp(name.p, "pg_", 3) == 0) {
        Status st = ddl_fail(d, -1, ST_RESERVED_NAME, "unacceptable schema name \"%s\"", name.p);
        err_detail(d->cx->err, "The prefix \"pg_\" is reserved for system schemas.");
        return st;
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, name, &o));
    if (o.oid != 0 && q->if_not_exists) {
        TRY(catalog_script_may_reuse(d->cx, d->v, (CatAddress){CLASS_NAMESPACE, o.oid, 0}, "schema", name));
        session_notice(d->s, "NOTICE", ST_DUPLICATE_SCHEMA, NULL, "schema \"%s\" already exists, skipping", name.p);
        return ST_OK;
    }
    TRY(catalog_create_schema(d->cx, d->v, name, role, &oid));
    TRY(default_acl_of_schema(d, oid, role));
    if (q->elements.count == 0) {
        return ST_OK;
    }
    Oid creator = d->v->role;
    bool superuser = d->s->superuser;
    d->v->role = d->s->role = role; /* the elements are made by the schema's owner */
    d->s->superuser = owner.superuser;
    const Oid *path = d->v->path;
    unsigned n_path = d->v->n_path;
    Oid *own_path = ARENA_ARRAY(d->cx->arena, Oid, n_path + 1u); /* what they name is looked for in the schema first */
    if (own_path != NULL) {
        own_path[0] = oid;
        memcpy(own_path + 1, path, n_path * sizeof *path);
        d->v->path = own_path;
        d->v->n_path = n_path + 1;
    }
    Status st = own_path != NULL ? create_elements(d, &q->elements, name) : ctx_nomem(d->cx, n_path * sizeof *path);
    d->v->path = path;
    d->v->n_path = n_path;
    d->v->role = d->s->role = creator;
    d->s->superuser = superuser;
    return st;
}

/* ---- comments ---- */

typedef struct Commented {
    bool shared; /* in pg_shdescription: it has no sub-object */
    Oid class_id, oid;
    int32_t sub;
} Commented;

static Status put_comment(Ddl *d, const Commented *c, Str text)
{
    CatRow old;
    HeapValue key[3] = {cat_oid(c->oid), cat_oid(c->class_id), cat_int4(c->sub)};
    CatTableNo table = c->shared ? CAT_pg_shdescription : CAT_pg_description;
    if (c->shared) {
        TRY(cat_find_one(d->cx, d->v, pg_shdescription_o_c_index, key, 2, &old));
    } else {
        TRY(cat_find_one(d->cx, d->v, pg_description_o_c_o_index, key, 3, &old));
    }
    if (old.values != NULL) {
        TRY(cat_delete(d->cx, d->v, table, &old));
    }
    if (text.len == 0) { /* COMMENT ... IS NULL, or IS '' */
        return ST_OK;
    }
    HeapValue row[4] = {key[0], key[1], c->shared ? cat_str(text) : key[2], cat_str(text)};
    return cat_insert(d->cx, d->v, table, row);
}

STATUS ddl_drop_comment(Ddl *d, Oid class_id, Oid oid)
{
    bool shared = class_id == CLASS_ROLE || class_id == CLASS_DATABASE || class_id == CLASS_TABLESPACE;
    TRY(shared ? ST_OK : catalog_drop_labels(d->cx, d->v, (CatAddress){class_id, oid, 0}));
    return put_comment(d, &(Commented){.shared = shared, .class_id = class_id, .oid = oid}, (Str){0});
}

STATUS ddl_comment_of(Ddl *d, CatAddress a, Str *out)
{
    CatRow row;
    HeapValue key[3] = {cat_oid(a.oid), cat_oid(a.class_id), cat_int4(a.sub)};
    TRY(cat_find_one(d->cx, d->v, pg_description_o_c_o_index, key, 3, &row));
    *out = row.values != NULL ? cat_get_str(&row.values[pg_description_description]) : (Str){0};
    out->p = arena_strndup(d->cx->arena, out->len > 0 ? out->p : "", out->len);
    return out->p != NULL ? ST_OK : ctx_nomem(d->cx, out->len);
}

STATUS ddl_set_comment(Ddl *d, CatAddress a, Str text)
{
    const Commented object = {.shared = a.class_id == CLASS_TABLESPACE, .class_id = a.class_id, .oid = a.oid, .sub = a.sub};
    return put_comment(d, &object, text);
}

STATUS ddl_copy_comment(Ddl *d, CatAddress from, CatAddress to)
{
    Str text;
    TRY(ddl_comment_of(d, from, &text));
    return text.len > 0 ? ddl_set_comment(d, to, text) : ST_OK;
}

static Status open_named(Ddl *d, const AstNames *names, uint32_t n, const CatRelation **out)
{
    if (n == 0 || n > 2) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "improper relation name (too many dotted names)");
    }
    AstRangeVar rv = {.name = names->items[n - 1], .schema = n == 2 ? names->items[0] : (Str){0}};
    return ddl_open_owned(d, &rv, LOCK_SHARE_UPDATE_EXCLUSIVE, out);
}

static Status relation_comment(Ddl *d, const AstCommentStmt *q, Commented *out)
{
    const AstNames *names = &AST_CAST(q->object, Name, NAME)->names;
    const CatRelation *rel = NULL, *owned = NULL;
    bool part = q->kind == AST_OBJECT_COLUMN || q->kind == AST_OBJECT_TABCONSTRAINT;
    char kind = q->kind == AST_OBJECT_INDEX      ? 'i'
                : q->kind == AST_OBJECT_SEQUENCE ? 'S'
                : q->kind == AST_OBJECT_VIEW     ? 'v'
                : q->kind == AST_OBJECT_MATVIEW  ? 'm'
                : q->kind == AST_OBJECT_FOREIGN_TABLE ? 'f'
                                                 : 'r';
    if (part && names->count < 2) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "column name must be qualified");
    }
    TRY(open_named(d, names, names->count - part, &rel));
    bool has_columns = q->kind == AST_OBJECT_COLUMN && (rel->kind == 'v' || rel->kind == 'm' || rel->kind == 'c');
    if (rel->kind != kind && !has_columns && !(part && rel->kind == 'f')) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not %s", rel->name,
                        kind == 'i'   ? "an index"
                        : kind == 'S' ? "a sequence"
                        : kind == 'v' ? "a view"
                        : kind == 'm' ? "a materialized view"
                        : kind == 'f' ? "a foreign table"
                                      : "a table");
    }
    owned = rel;
    if (kind == 'i') {
        TRY(ddl_again(d, rel->index_of, &owned));
    }
    TRY(part ? ddl_must_own(d, rel->oid, rel->owner, "relation", rel->name) : ST_OK);
    TRY(ddl_own_relation(d, owned));
    *out = (Commented){.class_id = CLASS_RELATION, .oid = rel->oid};
    Str last = names->items[names->count - 1];
    if (q->kind == AST_OBJECT_COLUMN) {
        const CatColumn *c = ddl_column(rel, last);
        out->sub = c != NULL ? c->attnum : 0;
        return c != NULL ? ST_OK
                         : ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                                    last.p, rel->name);
    }
    if (q->kind == AST_OBJECT_TABCONSTRAINT) {
        TRY(not_null_store_name(d, last, &rel));
        for (uint32_t i = 0; i < rel->n_constraints; i++) {
            if (str_eq(str_from(rel->constraints[i].name), last)) {
                *out = (Commented){.class_id = CLASS_CONSTRAINT, .oid = rel->constraints[i].oid};
                return ST_OK;
            }
        }
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist", last.p,
                        rel->name);
    }
    return ST_OK;
}

static Status object_comment(Ddl *d, const AstCommentStmt *q, Commented *out)
{
    static const struct {
        AstObjectKind kind;
        CatKind cat;
        Oid class_id;
        Status missing;
    } kinds[] = {{AST_OBJECT_SCHEMA, CAT_SCHEMA, CLASS_NAMESPACE, ST_INVALID_SCHEMA_NAME},
                 {AST_OBJECT_DATABASE, CAT_DATABASE, CLASS_DATABASE, ST_INVALID_CATALOG_NAME},
                 {AST_OBJECT_ROLE, CAT_ROLE, CLASS_ROLE, ST_UNDEFINED_OBJECT}};
    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        CatObject o;
        if (kinds[i].kind != q->kind) {
            continue;
        }
        Str name = AST_CAST(q->object, Name, NAME)->names.items[0];
        const char *what = ast_object_name(q->kind);
        TRY(catalog_object_named(d->cx, d->v, kinds[i].cat, 0, name, &o));
        if (o.oid == 0) {
            return ddl_fail(d, -1, kinds[i].missing, "%s \"%s\" does not exist", what, name.p);
        }
        *out = (Commented){.shared = kinds[i].cat != CAT_SCHEMA, .class_id = kinds[i].class_id, .oid = o.oid};
        return kinds[i].cat == CAT_ROLE ? role_may_comment(d, &o) : ddl_must_own(d, o.oid, o.owner, what, o.name);
    }
    return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "a comment on a %s is not supported", ast_object_name(q->kind));
}

static Status type_comment(Ddl *d, const AstCommentStmt *q, Commented *out)
{
    CatObject o;
    TRY(ddl_type_named(d, &AST_CAST(q->object, TypeName, TYPE_NAME)->names, &o));
    *out = (Commented){.class_id = CLASS_TYPE, .oid = o.oid};
    return ddl_must_own(d, o.oid, o.owner, "type", o.name);
}

static Status domain_constraint_comment(Ddl *d, const AstCommentStmt *q, Commented *out)
{
    const AstList *parts = &AST_CAST(q->object, NodeList, NODE_LIST)->items;
    const Str name = AST_CAST(parts->items[1], String, STRING)->text;
    CatObject domain;
    CatRow row;
    TRY(ddl_type_named(d, &AST_CAST(parts->items[0], TypeName, TYPE_NAME)->names, &domain));
    TRY(ddl_must_own(d, domain.oid, domain.owner, "type", domain.name));
    TRY(ddl_lock_object(d, CAT_TYPE, domain.oid, LOCK_SHARE_UPDATE_EXCLUSIVE));
    TRY(domain_not_null_store(d, &domain, name));
    const HeapValue key[] = {cat_oid(0), cat_oid(domain.oid), cat_str(name)};
    TRY(cat_find_one(d->cx, d->v, pg_constraint_conrelid_contypid_conname_index, key, ARRAY_LEN(key), &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" for domain %s does not exist", name.p, domain.name);
    }
    *out = (Commented){.class_id = CLASS_CONSTRAINT, .oid = cat_get_oid(&row.values[pg_constraint_oid])};
    return ST_OK;
}

static Status find_commented(Ddl *d, const AstCommentStmt *q, Commented *out)
{
    if (q->kind == AST_OBJECT_DOMCONSTRAINT) {
        return domain_constraint_comment(d, q, out);
    }
    bool relation = q->kind == AST_OBJECT_TABLE || q->kind == AST_OBJECT_INDEX || q->kind == AST_OBJECT_COLUMN ||
                    q->kind == AST_OBJECT_SEQUENCE || q->kind == AST_OBJECT_TABCONSTRAINT ||
                    q->kind == AST_OBJECT_VIEW || q->kind == AST_OBJECT_MATVIEW || q->kind == AST_OBJECT_FOREIGN_TABLE;
    bool type = q->kind == AST_OBJECT_TYPE || q->kind == AST_OBJECT_DOMAIN;
    return relation ? relation_comment(d, q, out) : type ? type_comment(d, q, out) : object_comment(d, q, out);
}

STATUS ddl_comment(Ddl *d, const AstCommentStmt *q)
{
    Commented c = {0};
    TRY(find_commented(d, q, &c));
    return put_comment(d, &c, q->comment);
}

STATUS ddl_open_object(Ddl *d, AstObjectKind kind, AstNode *name, CatAddress *out)
{
    const ObjectClass *class = object_class_of_kind(kind);
    Commented c = {0};
    CatRow row;
    if (class != NULL) {
        TRY(object_open_owned(d, kind, name, false, LOCK_SHARE_UPDATE_EXCLUSIVE, &row));
        *out = (CatAddress){class->class_id, cat_get_oid(&row.values[0]), 0};
        return ST_OK;
    }
    TRY(find_commented(d, &(AstCommentStmt){.kind = kind, .object = name}, &c));
    *out = (CatAddress){c.class_id, c.oid, c.sub};
    return c.class_id == CLASS_TYPE || c.class_id == CLASS_NAMESPACE
               ? ddl_lock_object(d, c.class_id == CLASS_TYPE ? CAT_TYPE : CAT_SCHEMA, c.oid, LOCK_SHARE_UPDATE_EXCLUSIVE)
               : ST_OK;
}
