/*
 * ddl/type/ddl_domain.c: CREATE DOMAIN, ALTER DOMAIN.
 *
 * A change that values must satisfy is tried on all columns of the domain, and of domains over it, before it is made; their tables are locked
 * against changes.
 */
#include "catalog/rights/authorship.h"
#include "ddl/locale/collation.h"
#include "ddl/type/domain_not_null.h"
#include "parse/parse.h"
#include "ddl/ddl_int.h"
#include "session/access/code_privileges.h"

static Status not_for_domains(Ddl *d, const AstConstraint *c)
{
    switch (c->kind) {
    case AST_CONSTRAINT_UNIQUE: return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unique constraints not possible for domains");
    case AST_CONSTRAINT_PRIMARY:
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "primary key constraints not possible for domains");
    case AST_CONSTRAINT_EXCLUSION:
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "exclusion constraints not possible for domains");
    case AST_CONSTRAINT_FOREIGN:
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "foreign key constraints not possible for domains");
    default:
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "specifying constraint deferrability not supported for domains");
    }
}

/* PostgreSQL gives no positions here. */
static BindEnv without_text(const Ddl *d)
{
    BindEnv env = d->bind;
    env.text = NULL;
    env.text_len = 0;
    return env;
}

/* ---- defaults ---- */

typedef struct Default {
    BindDefinition def; /* all zero: there is none */
    Str shown;          /* as people read it */
} Default;

/* `node` NULL, and DEFAULT NULL, are none. */
static Status read_default(Ddl *d, const ValueType *base, const char *name, AstNode *node, Default *out)
{
    BindDefinition def;
    *out = (Default){0};
    if (node == NULL) {
        return ST_OK;
    }
    TRY(bind_domain_definition(d->cx, &d->expressions, base, name, true, node, &def));
    if (expr_is_null_const(def.expr)) {
        return ST_OK;
    }
    out->def = def;
    return bind_shown(d->cx, &d->expressions, NULL, def.text, false, &out->shown);
}

/* Leaves what the domain needs without a default: its schema and its base type. */
static Status forget_default(Ddl *d, Oid domain, const ValueType *base)
{
    const CatAddress self = {CLASS_TYPE, domain, 0};
    CatDependency *on;
    uint32_t n;
    TRY(catalog_dependencies(d->cx, d->v, self, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(on[i].object.class_id == CLASS_NAMESPACE ? ST_OK : catalog_independent(d->cx, d->v, self, on[i].object));
    }
    return catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_TYPE, type_declared(base), 0}, 'n');
}

/* ---- CHECK ---- */

static Status has_constraint(Ddl *d, Oid domain, Str name, CatRow *out)
{
    HeapValue key[3] = {cat_oid(0), cat_oid(domain), cat_str(name)};
    return cat_find_one(d->cx, d->v, pg_constraint_conrelid_contypid_conname_index, key, 3, out);
}

static Status bind_check(Ddl *d, const CatObject *o, const ValueType *base, const AstConstraint *c, Str *out_name,
                         BindDefinition *out)
{
    CatRow same;
    char shown[TYPE_NAME_BYTES];
    *out_name = c->name;
    if (c->no_inherit) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "check constraints for domains cannot be marked NO INHERIT");
    }
    if (c->name.p != NULL && d->s->facts.postgres_version < 17) { /* There a NOT NULL does not occupy its name. */
        TRY(domain_not_null_forget(d, o->oid, c->name));
    }
    if (c->name.p != NULL) {
        TRY(has_constraint(d, o->oid, c->name, &same));
        if (same.values != NULL) {
            type_name_text(o->oid, shown);
            return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "constraint \"%s\" for domain \"%s\" already exists", c->name.p,
                            shown);
        }
    } else {
        TRY(ddl_choose_name(d, o->schema, o->name, NULL, "check", DDL_NAME_CONSTRAINT, out_name));
    }
    return bind_domain_definition(d->cx, &d->expressions, base, o->name, false, c->expr, out);
}

static Status add_check(Ddl *d, Oid domain, Str name, const BindDefinition *def, bool validated)
{
    Oid oid;
    TRY(catalog_add_domain_check(d->cx, d->v, domain, name, def->text, validated, &oid));
    return ddl_depends_on_named(d, (CatAddress){CLASS_CONSTRAINT, oid, 0}, def);
}

/* ---- CREATE DOMAIN ---- */

static Status read_constraint(Ddl *d, const AstConstraint *c, bool *io_nullable, AstNode **io_default,
                              CatDomainNew *out)
{
    switch (c->kind) {
    case AST_CONSTRAINT_DEFAULT:
        if (*io_default != NULL) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "multiple default expressions");
        }
        *io_default = c->expr;
        return ST_OK;
    case AST_CONSTRAINT_NULL:
    case AST_CONSTRAINT_NOT_NULL:
        if (c->kind == AST_CONSTRAINT_NULL ? out->not_null : *io_nullable) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "conflicting NULL/NOT NULL constraints");
        }
        *io_nullable |= c->kind == AST_CONSTRAINT_NULL;
        out->not_null |= c->kind == AST_CONSTRAINT_NOT_NULL;
        return ST_OK;
    case AST_CONSTRAINT_CHECK: return ST_OK; /* when there is a domain */
    default: return not_for_domains(d, c);
    }
}

static Status domain_collation(Ddl *d, const AstCreateDomainStmt *q, const ValueType *base, Oid *out)
{
    return q->collation != NULL ? ddl_collate_clause(d, &q->collation->name, base, -1, out) : ST_OK;
}

/* What a domain over a domain takes from it. */
static Status inherit_default(Ddl *d, const ValueType *base, AstNode **out)
{
    CatRow row;
    HeapValue key = cat_oid(base->domain);
    if (base->domain == 0) {
        return ST_OK;
    }
    TRY(cat_find_one(d->cx, d->v, pg_type_oid_index, &key, 1, &row));
    if (row.values == NULL || row.values[pg_type_typdefaultbin].state != HEAP_PRESENT) {
        return ST_OK;
    }
    Str text = cat_get_str(&row.values[pg_type_typdefaultbin]);
    const char *copy = arena_strndup(d->cx->arena, text.p, text.len);
    return copy != NULL ? parse_expr(&parse_stored, d->cx, copy, text.len, out) : ctx_nomem(d->cx, text.len);
}

STATUS ddl_create_domain(Ddl *d, const AstCreateDomainStmt *q)
{
    Oid schema;
    CatObject o = {0};
    CatDomainNew new = {0};
    ValueType base;
    Default value;
    AstNode *given = NULL;
    bool nullable = false;
    const Str domain = q->name.items[q->name.count - 1];
    d->bind = d->expressions = without_text(d);
    TRY(ddl_type_schema(d, &q->name, &schema));
    TRY(bind_type(d->cx, &d->bind, q->type, &base));
    const TypeRow *row = type_by_oid(base.oid);
    if (type_is_composite_or_array(&base)) {
        TRY(ddl_require_newest_format(d, "a domain over", "a composite type"));
    } else if (row->kind == 'p') {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "\"%s\" is not a valid base type for a domain", row->name);
    }
    TRY(ddl_keep_type(d, type_declared(&base)));
    new.type = type_declared(&base);
    new.typmod = base.domain != 0 ? -1 : base.typmod;
    new.dimensions = (int32_t)q->type->array_bounds.count;
    TRY(domain_collation(d, q, &base, &new.collation));
    for (uint32_t i = 0; i < q->constraints.count; i++) {
        TRY(read_constraint(d, AST_CAST(q->constraints.items[i], Constraint, CONSTRAINT), &nullable, &given, &new));
    }
    TRY(given == NULL ? inherit_default(d, &base, &given) : ST_OK);
    TRY(read_default(d, &base, domain.p, given, &value));
    new.default_text = value.def.text;
    new.default_shown = value.shown;
    TRY(catalog_create_domain(d->cx, d->v, schema, domain, &new, &o.oid));
    TRY(ddl_depends_on_named(d, (CatAddress){CLASS_TYPE, o.oid, 0}, &value.def));
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, o.oid, &o));
    TRY(default_acl_of_type(d, o.oid, schema));
    for (uint32_t i = 0; i < q->constraints.count; i++) {
        const AstConstraint *c = AST_CAST(q->constraints.items[i], Constraint, CONSTRAINT);
        BindDefinition def;
        Str name;
        if (c->kind == AST_CONSTRAINT_CHECK) {
            TRY(bind_check(d, &o, &base, c, &name, &def));
            TRY(add_check(d, o.oid, name, &def, true));
        } else if (c->kind == AST_CONSTRAINT_NOT_NULL) {
            TRY(domain_not_null_name(d, &o, c->name));
        }
    }
    return ST_OK;
}

/* ---- what is there ---- */

/* Tries a demand on one column; `condition` is over VALUE. */
typedef struct Trial {
    const char *condition;
    const char *complaint; /* "contains null values" */
    Status status;
    Oid owner; /* the author of the check, for ddl_any_row_by; 0 = none counts */
} Trial;

static Status in_a_container(Ddl *d, Oid domain, CatAddress column)
{
    const CatRelation *rel = NULL;
    char name[TYPE_NAME_BYTES];
    TRY(ddl_again(d, column.oid, &rel));
    type_name_text(domain, name);
    return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter type \"%s\" because column \"%s.%s\" uses it", name,
                    rel->name, rel->columns[column.sub - 1].name);
}

/* container: the column holds arrays of the domain's values. The attribute of a composite type stands for the columns of that type. */
static Status try_column(Ddl *d, const Trial *t, Oid domain, CatAddress column, bool container)
{
    const CatRelation *rel = NULL;
    const char *table;
    StrBuf sb;
    Str schema;
    bool any = false;
    TRY(ddl_open_oid(d, column.oid, LOCK_SHARE, &rel));
    CatAddress outer = {0};
    TRY(rel->row_type != 0 ? ddl_stored_column(d, rel->row_type, NULL, NULL, &outer) : ST_OK);
    if (outer.oid != 0) {
        return in_a_container(d, domain, outer);
    }
    if (rel->kind != 'r' && (rel->kind != 'm' || !rel->populated)) {
        return ST_OK;
    }
    if (container) {
        return in_a_container(d, domain, column);
    }
    const CatColumn *c = &rel->columns[column.sub - 1];
    TRY(ddl_full_name(d, rel, &table));
    strbuf_init(&sb, d->cx->budget);
    strbuf_puts(&sb, "SELECT 1 FROM (SELECT ");
    catalog_quote(str_from(c->name), &sb);
    strbuf_printf(&sb, " AS value FROM ONLY %s) AS x WHERE NOT (%s) LIMIT 1", table, t->condition);
    Status st = sb.failed ? ctx_nomem(d->cx, sb.len) : ddl_any_row_by(d, t->owner, sb.p, &any);
    strbuf_done(&sb);
    TRY(st);
    if (!any) {
        return ST_OK;
    }
    TRY(ddl_schema_text(d, rel->schema, &schema));
    st = ddl_fail(d, -1, t->status, "column \"%s\" of table \"%s\" %s", c->name, rel->name, t->complaint);
    err_object(d->cx->err, schema.p, rel->name, c->name, NULL);
    return st;
}

/* container: the type is that of the domain's arrays. */
static Status try_users(Ddl *d, const Trial *t, Oid domain, Oid type, bool container)
{
    CatDependency *by;
    uint32_t n;
    TRY(ddl_type_holders(d, type, &by, &n));
    /* The array type comes first, as in PostgreSQL. The order of the list depends on where purge has made room. */
    for (uint32_t i = 0; i < n; i++) {
        if (by[i].object.class_id == CLASS_TYPE && by[i].type == 'i') {
            TRY(try_users(d, t, domain, by[i].object.oid, true));
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        CatAddress a = by[i].object;
        if (a.class_id == CLASS_RELATION && a.sub > 0) {
            TRY(try_column(d, t, domain, a, container));
        } else if (a.class_id == CLASS_TYPE && by[i].type != 'i') {
            TRY(try_users(d, t, domain, a.oid, container));
        }
    }
    return ST_OK;
}

/* ---- ALTER DOMAIN ---- */

static Status open_domain(Ddl *d, const AstNames *names, CatObject *out, ValueType *out_base)
{
    char name[TYPE_NAME_BYTES];
    TRY(ddl_open_type(d, names, out));
    if (out->kind != 'd') {
        type_name_text(out->oid, name);
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "%s is not a domain", name);
    }
    TRY(ddl_must_own(d, out->oid, out->owner, "type", out->name));
    return catalog_domain_base(d->cx, d->v, out->oid, out_base);
}

static Status set_default(Ddl *d, const CatObject *o, const ValueType *base, AstNode *node)
{
    Default value;
    TRY(read_default(d, base, o->name, node, &value));
    TRY(forget_default(d, o->oid, base));
    TRY(ddl_depends_on_named(d, (CatAddress){CLASS_TYPE, o->oid, 0}, &value.def));
    const Str text = value.def.text, shown = value.shown;
    TRY(catalog_set_type(d->cx, d->v, o->oid, pg_type_typdefaultbin, text.len != 0 ? cat_str(text) : heap_null()));
    return catalog_set_type(d->cx, d->v, o->oid, pg_type_typdefault, text.len != 0 ? cat_str(shown) : heap_null());
}

static Status set_not_null(Ddl *d, const CatObject *o, bool not_null, Str name)
{
    static const Trial trial = {"pg_catalog.num_nulls(value) = 0", "contains null values", ST_NOT_NULL_VIOLATION, 0};
    TRY(not_null ? try_users(d, &trial, o->oid, o->oid, false) : ST_OK);
    TRY(not_null ? domain_not_null_name(d, o, name) : domain_not_null_forget(d, o->oid, (Str){0}));
    return catalog_set_type(d->cx, d->v, o->oid, pg_type_typnotnull, cat_bool(not_null));
}

static Status try_check(Ddl *d, const CatObject *o, const char *text)
{
    Trial trial = {text, "contains values that violate the new constraint", ST_CHECK_VIOLATION, 0};
    TRY(catalog_author(d->cx, d->v, CAT_pg_type, o->oid, o->owner, &trial.owner));
    trial.owner = code_privileges_binding_author(d->s, trial.owner, o->owner);
    return try_users(d, &trial, o->oid, o->oid, false);
}

static Status add_constraint(Ddl *d, const CatObject *o, const ValueType *base, const AstConstraint *c)
{
    BindDefinition def;
    Str name;
    if (c->kind == AST_CONSTRAINT_NOT_NULL) {
        TRY(ddl_require_newest_format(d, "syntax", "ALTER DOMAIN ... ADD NOT NULL"));
        return set_not_null(d, o, true, c->name);
    }
    if (c->kind != AST_CONSTRAINT_CHECK) {
        return not_for_domains(d, c);
    }
    TRY(bind_check(d, o, base, c, &name, &def));
    TRY(c->skip_validation ? ST_OK : try_check(d, o, def.text.p));
    return add_check(d, o->oid, name, &def, !c->skip_validation);
}

static Status no_constraint(Ddl *d, const CatObject *o, Str name)
{
    char shown[TYPE_NAME_BYTES];
    type_name_text(o->oid, shown);
    return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" of domain \"%s\" does not exist", name.p, shown);
}

static Status drop_constraint(Ddl *d, const AstAlterDomainStmt *q, const CatObject *o)
{
    CatRow row;
    const bool spares_not_null = q->missing_ok && d->s->facts.postgres_version < 17;
    if (!spares_not_null) {
        TRY(domain_not_null_store(d, o, q->name));
    }
    TRY(has_constraint(d, o->oid, q->name, &row));
    const bool is_not_null = row.values != NULL && row.values[pg_constraint_contype].u8 == 'n';
    if (is_not_null && !spares_not_null) {
        return set_not_null(d, o, false, (Str){0});
    }
    if ((row.values == NULL || is_not_null) && q->missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "constraint \"%s\" of domain \"%s\" does not exist, skipping",
                       q->name.p, o->name);
        return ST_OK;
    }
    if (row.values == NULL) {
        return no_constraint(d, o, q->name);
    }
    CatAddress a = {CLASS_CONSTRAINT, cat_get_oid(&row.values[pg_constraint_oid]), 0};
    return ddl_drop_objects(d, &a, 1, q->behavior == AST_DROP_CASCADE);
}

static Status update_constraint(Ddl *d, const CatRow *row, unsigned column, HeapValue value)
{
    const CatSet set = {column, value};
    return cat_set(d->cx, d->v, CAT_pg_constraint, row, &set, 1);
}

static Status validate(Ddl *d, const CatObject *o, Str name)
{
    CatRow row;
    TRY(has_constraint(d, o->oid, name, &row));
    if (row.values == NULL) {
        return no_constraint(d, o, name);
    }
    if (row.values[pg_constraint_convalidated].u8 != 0) {
        return ST_OK;
    }
    Str text = cat_get_str(&row.values[pg_constraint_conbin]);
    const char *copy = arena_strndup(d->cx->arena, text.p, text.len);
    TRY(copy != NULL ? try_check(d, o, copy) : ctx_nomem(d->cx, text.len));
    return update_constraint(d, &row, pg_constraint_convalidated, cat_bool(true));
}

STATUS ddl_alter_domain(Ddl *d, const AstAlterDomainStmt *q)
{
    CatObject o;
    ValueType base;
    d->bind = d->expressions = without_text(d);
    TRY(open_domain(d, &q->domain, &o, &base));
    session_types_changed(d->s);
    switch (q->kind) {
    case 'T': return set_default(d, &o, &base, q->def);
    case 'N': return set_not_null(d, &o, false, (Str){0});
    case 'O': return set_not_null(d, &o, true, (Str){0});
    case 'C': return add_constraint(d, &o, &base, AST_CAST(q->def, Constraint, CONSTRAINT));
    case 'X': return drop_constraint(d, q, &o);
    case 'V': return validate(d, &o, q->name);
    default: return ddl_unsupported(d, -1, "this form of ALTER DOMAIN");
    }
}

STATUS ddl_rename_domain_constraint(Ddl *d, const AstNames *names, Str old_name, Str new_name)
{
    CatObject o;
    ValueType base;
    CatRow row, other;
    char shown[TYPE_NAME_BYTES];
    TRY(open_domain(d, names, &o, &base));
    type_name_text(o.oid, shown);
    TRY(domain_not_null_store(d, &o, old_name));
    TRY(has_constraint(d, o.oid, old_name, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" for domain %s does not exist", old_name.p,
                        shown);
    }
    TRY(has_constraint(d, o.oid, new_name, &other));
    if (other.values != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "constraint \"%s\" for domain %s already exists", new_name.p,
                        shown);
    }
    session_types_changed(d->s);
    return update_constraint(d, &row, pg_constraint_conname, cat_str(new_name));
}
