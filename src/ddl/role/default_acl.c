/*
 * ddl/role/default_acl.c: ALTER DEFAULT PRIVILEGES, and the ACLs that new objects begin with.
 *
 * Key idea, PostgreSQL's: what a role sets everywhere stands instead of the defaults of the kind; what it sets in a schema is added to that. A
 * row of pg_default_acl that would say what holds anyway is not kept.
 */
#include <stdlib.h>

#include "catalog/rights/role_rights.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/ddl_int.h"
#include "ddl/role/role_int.h"

typedef struct DefaultKind {
    AstObjectKind object;
    char type; /* pg_default_acl.defaclobjtype */
    char acl;  /* as in acl_default_owner */
} DefaultKind;

static const DefaultKind default_kinds[] = {
    {AST_OBJECT_TABLE, 'r', 'r'},    {AST_OBJECT_SEQUENCE, 'S', 's'},
    {AST_OBJECT_FUNCTION, 'f', 'f'}, {AST_OBJECT_TYPE, 'T', 'T'},
    {AST_OBJECT_SCHEMA, 'n', 'n'},   {AST_OBJECT_LARGEOBJECT, 'L', 'L'},
};

static const DefaultKind *kind_of_type(char type)
{
    const DefaultKind *k = default_kinds;
    while (k->type != type) {
        k++;
    }
    return k;
}

static Status find_row(Ddl *d, Oid role, Oid schema, const DefaultKind *k, CatRow *out)
{
    HeapValue key[3] = {cat_oid(role), cat_oid(schema), cat_char(k->type)};
    return cat_find_one(d->cx, d->v, pg_default_acl_role_nsp_obj_index, key, 3, out);
}

/* What holds when nothing is set: everywhere the defaults of the kind, in a schema nothing more. */
static Status read_standard(Ddl *d, Oid role, Oid schema, const DefaultKind *k, Acl *out)
{
    static const HeapValue none = {.state = HEAP_NULL};
    *out = (Acl){0};
    return schema == 0 ? acl_read(d->cx, d->v, k->acl, role, &none, out) : ST_OK;
}

/* ---- comparing ---- */

static int by_roles(const void *a, const void *b)
{
    const AclItem *x = a, *y = b;
    return x->grantee != y->grantee ? (x->grantee > y->grantee) - (x->grantee < y->grantee)
                                    : (x->grantor > y->grantor) - (x->grantor < y->grantor);
}

/* Sorts both: PostgreSQL keeps and shows them in this order, too. */
static bool same_acl(Acl *a, Acl *b)
{
    Acl *both[] = {a, b};
    for (unsigned i = 0; i < 2; i++) {
        if (both[i]->n > 1) {
            qsort(both[i]->items, both[i]->n, sizeof *both[i]->items, by_roles);
        }
    }
    return a->n == b->n && (a->n == 0 || memcmp(a->items, b->items, a->n * sizeof *a->items) == 0);
}

/* ---- ALTER DEFAULT PRIVILEGES ---- */

/* Writes the row, or takes it away when it says nothing; row->values NULL: there is none yet. */
static Status write_row(Ddl *d, Oid role, Oid schema, const DefaultKind *k, const CatRow *row, Acl *acl)
{
    Acl standard;
    HeapValue value;
    Oid oid;
    TRY(read_standard(d, role, schema, k, &standard));
    if (same_acl(acl, &standard)) {
        return row->values != NULL ? cat_delete(d->cx, d->v, CAT_pg_default_acl, row) : ST_OK;
    }
    TRY(acl_write(d->cx, acl, &value));
    if (row->values != NULL) {
        const CatSet set = {pg_default_acl_defaclacl, value};
        return cat_set(d->cx, d->v, CAT_pg_default_acl, row, &set, 1);
    }
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    HeapValue now[] = {cat_oid(oid), cat_oid(role), cat_oid(schema), cat_char(k->type), value};
    return cat_insert(d->cx, d->v, CAT_pg_default_acl, now);
}

static Status change(Ddl *d, const GrantTerms *terms, const DefaultKind *k, Oid role, Oid schema)
{
    CatRow row;
    Acl acl;
    TRY(find_row(d, role, schema, k, &row));
    TRY(row.values != NULL ? acl_read(d->cx, d->v, k->acl, role, &row.values[pg_default_acl_defaclacl], &acl)
                           : read_standard(d, role, schema, k, &acl));
    TRY(grant_change_acl(d, terms, terms->all ? grant_all_modes(d, terms, k->acl) : terms->modes, role, role, &acl));
    return write_row(d, role, schema, k, &row, &acl);
}

static Status change_in(Ddl *d, const GrantTerms *terms, const DefaultKind *k, Oid role, const AstNames *schemas)
{
    if (schemas == NULL) {
        return change(d, terms, k, role, 0);
    }
    if (k->object == AST_OBJECT_SCHEMA || k->object == AST_OBJECT_LARGEOBJECT) {
        return ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "cannot use IN SCHEMA clause when using GRANT/REVOKE ON %s",
                        k->object == AST_OBJECT_SCHEMA ? "SCHEMAS" : "LARGE OBJECTS");
    }
    for (uint32_t i = 0; i < schemas->count; i++) {
        CatObject o;
        TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, schemas->items[i], &o));
        if (o.oid == 0) {
            return ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schemas->items[i].p);
        }
        TRY(change(d, terms, k, role, o.oid));
    }
    return ST_OK;
}

STATUS ddl_alter_default_privileges(Ddl *d, const AstAlterDefaultPrivilegesStmt *q)
{
    const AstNames *schemas = NULL;
    const AstList *roles = NULL;
    const DefaultKind *k = default_kinds;
    GrantTerms terms;
    for (uint32_t i = 0; i < q->options.count; i++) {
        const AstDefElem *e = AST_CAST(q->options.items[i], DefElem, DEF_ELEM);
        bool in_schemas = str_eq(e->name, STR_LIT("schemas"));
        if (in_schemas ? schemas != NULL : roles != NULL) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        if (in_schemas) {
            schemas = &AST_CAST(e->arg, Name, NAME)->names;
        } else {
            roles = &AST_CAST(e->arg, NodeList, NODE_LIST)->items;
        }
    }
    while (k->object != q->action->object_kind) {
        k++;
    }
    if (k->object == AST_OBJECT_LARGEOBJECT) {
        TRY(feature_require(d->v->catalog, FEATURE_DDL_OF_18, "ON LARGE OBJECTS", d->cx->err));
    }
    TRY(grant_read_terms(d, q->action, acl_possible(k->acl), &terms));
    if (terms.columns) {
        return ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "default privileges cannot be set for columns");
    }
    if (roles == NULL) {
        return change_in(d, &terms, k, d->s->role, schemas);
    }
    for (uint32_t i = 0; i < roles->count; i++) {
        Oid role;
        TRY(ddl_role(d, AST_CAST(roles->items[i], RoleSpec, ROLE_SPEC), &role));
        TRY(ddl_may_give_to(d, role));
        TRY(change_in(d, &terms, k, role, schemas));
    }
    return ST_OK;
}

/* ---- new objects ---- */

/* HEAP_NULL: no ACL of its own. */
static Status first_acl(Ddl *d, const DefaultKind *k, Oid owner, Oid schema, HeapValue *out)
{
    CatRow everywhere, here = {0};
    Acl acl, more = {0}, standard;
    *out = (HeapValue){.state = HEAP_NULL};
    TRY(find_row(d, owner, 0, k, &everywhere));
    TRY(schema != 0 ? find_row(d, owner, schema, k, &here) : ST_OK);
    if (everywhere.values == NULL && here.values == NULL) {
        return ST_OK;
    }
    TRY(read_standard(d, owner, 0, k, &standard));
    TRY(everywhere.values != NULL
            ? acl_read(d->cx, d->v, k->acl, owner, &everywhere.values[pg_default_acl_defaclacl], &acl)
            : read_standard(d, owner, 0, k, &acl));
    TRY(here.values != NULL ? acl_read(d->cx, d->v, k->acl, owner, &here.values[pg_default_acl_defaclacl], &more)
                            : ST_OK);
    for (uint32_t i = 0; i < more.n; i++) {
        TRY(acl_give(d->cx, d->v, owner, &more.items[i], &acl));
    }
    return same_acl(&acl, &standard) ? ST_OK : acl_write(d->cx, &acl, out);
}

STATUS default_acl_of_relation(Ddl *d, char kind, Oid relation, Oid schema)
{
    HeapValue acl;
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, relation, &rel));
    TRY(first_acl(d, kind_of_type(kind), rel->owner, schema, &acl));
    return acl.state == HEAP_PRESENT ? catalog_set_relation(d->cx, d->v, relation, pg_class_relacl, acl) : ST_OK;
}

STATUS default_acl_of_type(Ddl *d, Oid type, Oid schema)
{
    HeapValue acl;
    TRY(first_acl(d, kind_of_type('T'), d->s->role, schema, &acl));
    return acl.state == HEAP_PRESENT ? catalog_set_type(d->cx, d->v, type, pg_type_typacl, acl) : ST_OK;
}

STATUS default_acl_of_routine(Ddl *d, Oid owner, Oid schema, HeapValue *out_acl)
{
    return first_acl(d, kind_of_type('f'), owner, schema, out_acl);
}

STATUS default_acl_of_schema(Ddl *d, Oid schema, Oid owner)
{
    CatRow row;
    HeapValue key = cat_oid(schema);
    CatSet acl = {.column = pg_namespace_nspacl};
    TRY(first_acl(d, kind_of_type('n'), owner, 0, &acl.value));
    if (acl.value.state != HEAP_PRESENT) {
        return ST_OK;
    }
    TRY(cat_find_one(d->cx, d->v, pg_namespace_oid_index, &key, 1, &row));
    return cat_set(d->cx, d->v, CAT_pg_namespace, &row, &acl, 1);
}

/* ---- roles and schemas that go ---- */

typedef struct SchemaDrop {
    Ddl *d;
    Oid schema;
} SchemaDrop;

static Status forget_in_schema(void *schema_drop, Ctx *cx, const CatRow *row)
{
    const SchemaDrop *drop = schema_drop;
    const bool is_in_schema = cat_get_oid(&row->values[pg_default_acl_defaclnamespace]) == drop->schema;
    return is_in_schema ? cat_delete(cx, drop->d->v, CAT_pg_default_acl, row) : ST_OK;
}

STATUS default_acl_forget_schema(Ddl *d, Oid schema)
{
    return cat_scan(d->cx, d->v, CAT_pg_default_acl, forget_in_schema, &(SchemaDrop){d, schema});
}

Status default_acl_forget_role(Ddl *d, Oid oid, Oid role)
{
    const HeapValue key = cat_oid(oid);
    CatRow row;
    Acl acl;
    TRY(cat_find_one(d->cx, d->v, pg_default_acl_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const HeapValue *r = row.values;
    const DefaultKind *k = kind_of_type((char)r[pg_default_acl_defaclobjtype].u8);
    const Oid owner = cat_get_oid(&r[pg_default_acl_defaclrole]);
    const Oid schema = cat_get_oid(&r[pg_default_acl_defaclnamespace]);
    if (owner == role) {
        return cat_delete(d->cx, d->v, CAT_pg_default_acl, &row);
    }
    bool may = false;
    TRY(ddl_can_give_to(d, owner, &may));
    if (!may) {
        CatObject other;
        TRY(catalog_object(d->cx, d->v, CAT_ROLE, owner, &other));
        session_notice(d->s, "WARNING", ST_PRIVILEGE_NOT_REVOKED, NULL,
                       "no default privileges of role \"%s\" could be revoked", other.name);
        return ST_OK;
    }
    TRY(acl_read(d->cx, d->v, k->acl, owner, &r[pg_default_acl_defaclacl], &acl));
    const AclItem all = {role, owner, (1u << ACL_BITS) - 1, (1u << ACL_BITS) - 1};
    const uint32_t before = acl.n;
    TRY(acl_take(d->cx, d->v, owner, &all, true, &acl));
    return acl.n != before ? write_row(d, owner, schema, k, &row, &acl) : ST_OK;
}
