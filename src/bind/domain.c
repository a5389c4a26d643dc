/*
 * bind/domain.c: values that become a domain's: EXPR_DOMAIN with the domain's checks (CoerceToDomain).
 *
 * A check is stored as text over VALUE. Its conditions do not depend on what they judge, so a statement binds them once for each domain.
 *
 * A record that was read as a whole, from text or a message, has fields that no domain has seen yet. It is judged by its type as by a domain, whose conditions
 * put the fields into theirs.
 */
#include "bind/input_check.h"
#include "bind/modify/modify_int.h"
#include "bind/routine/authors.h"
#include "catalog/objects/record_domain.h"
#include "types/extensions/extension.h"
#include "types/system_row.h"

struct BoundDomain {
    Oid oid;
    ExprDomain domain;
    const Expr **conditions;
    uint32_t n;
    Oid array; /* judges first; 0 = none (CatDomain) */
    const char *default_text;
};

/* One column, VALUE. */
Status bind_value_scope(Binder *b, const ValueType *value, Scope **out)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *column = ARENA_NEW(b->c.b.arena, RangeColumn);
    Scope *s = scope_new(b, NULL);
    if (item == NULL || column == NULL || s == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    column->name = "value";
    TRY(expr_domain_value(&b->c.b, value, &column->expr));
    *item = (RangeItem){.columns = column, .n_columns = 1};
    ScopeEntry e = {.item = item, .columns_visible = true};
    *out = s;
    return PUSH(b, &s->names, e);
}

static Status bind_conditions(Binder *b, const CatDomain *d, BoundDomain *out)
{
    Scope *s = NULL;
    out->conditions = ARENA_ARRAY(b->c.b.arena, const Expr *, d->n_checks + 1u);
    if (out->conditions == NULL) {
        return ctx_nomem(b->cx, d->n_checks * sizeof *out->conditions);
    }
    TRY(bind_value_scope(b, &d->value, &s));
    for (uint32_t i = 0; i < d->n_checks; i++) {
        const Expr *e;
        TRY(modify_stored_expr(b, s, 0, d->checks[i], PLACE_CHECK, &e));
        TRY(coerce_boolean(&b->c, e, "CHECK", &out->conditions[i]));
    }
    out->n = d->n_checks;
    return ST_OK;
}

/* The composite type's fields, each as its domain takes it; fields without domains are left out. */
static Status bind_fields(Binder *b, const ValueType *record, BoundDomain *out)
{
    const BindCatalog *c = b->env->catalog;
    CatComposite type;
    const Expr *value;
    TRY(c->composite(c->arg, b->cx, record->domain, &type));
    TRY(expr_domain_value(&b->c.b, record, &value));
    out->domain.of_fields = true;
    out->conditions = ARENA_ARRAY(b->c.b.arena, const Expr *, type.n + 1u);
    if (out->conditions == NULL) {
        return ctx_nomem(b->cx, type.n * sizeof *out->conditions);
    }
    for (uint32_t i = 0; i < type.n; i++) {
        ValueType unchecked = type.types[i];
        const Expr *field, *checked;
        unchecked.domain = type_is_composite_or_array(&unchecked) ? unchecked.domain : 0;
        if (type.types[i].domain == 0) {
            continue;
        }
        TRY(expr_field(&b->c.b, value, i, &unchecked, -1, &field));
        TRY(bind_domain(b, field, &type.types[i], EXPR_FORM_CAST_IMPLICIT, -1, &checked));
        if (checked != field) {
            out->conditions[out->n++] = checked;
        }
    }
    return ST_OK;
}

/* The elements of an array of composite values, each as its type takes it. */
static Status bind_elements(Binder *b, const ValueType *array, BoundDomain *out)
{
    ValueType element = value_type_of(OID_RECORD);
    const Expr *value = NULL;
    out->domain.of_fields = out->domain.of_elements = true;
    out->conditions = ARENA_NEW(b->c.b.arena, const Expr *);
    if (out->conditions == NULL) {
        return ctx_nomem(b->cx, sizeof *out->conditions);
    }
    TRY(bind_counterpart(b, array, &element.domain));
    TRY(expr_domain_value(&b->c.b, &element, &value));
    TRY(bind_domain(b, value, &element, EXPR_FORM_CAST_IMPLICIT, -1, &out->conditions[0]));
    out->n = out->conditions[0] != value;
    return out->n > 0 ? bind_require_format(b, "input of arrays of a composite type that has domains") : ST_OK;
}

static Status read_domain(Binder *b, Oid oid, BoundDomain *out)
{
    const BindCatalog *c = b->env->catalog;
    CatDomain d;
    TRY(c->domain(c->arg, b->cx, oid, &d));
    out->default_text = d.default_text;
    out->array = d.array;
    out->domain = (ExprDomain){.oid = d.oid,
                               .schema = d.schema,
                               .name = d.name,
                               .not_null = d.not_null,
                               .of_elements = d.of_elements,
                               .names = d.names};
    /* The conditions serve the whole statement, so they are the same wherever the domain comes first. */
    const Author author = b->author;
    Status st = ST_OK;
    if (d.n_checks > 0) {
        b->author = b->in_index ? author : (Author){0};
        st = author_enter_statement(b);
        st = st == ST_OK ? author_enter_domain(b, d.oid) : st;
    }
    st = st == ST_OK ? bind_conditions(b, &d, out) : st;
    b->author = author;
    return st;
}

/* record: of a composite type or an array of one; NULL: a domain, or arrays of one. */
static Status domain_of(Binder *b, Oid oid, const ValueType *record, const BoundDomain **out)
{
    for (uint32_t i = 0; i < b->domains.n; i++) {
        if (b->domains.v[i]->oid == oid) {
            *out = b->domains.v[i];
            return ST_OK;
        }
    }
    TRY(bind_deeper(b)); /* a check may name its own domain */
    BoundDomain *made = ARENA_NEW(b->c.b.arena, BoundDomain);
    if (made == NULL) {
        return ctx_nomem(b->cx, sizeof *made);
    }
    *made = (BoundDomain){.oid = oid};
    const uint32_t n_ids = b->owners.n;
    TRY(record == NULL              ? read_domain(b, oid, made)
        : type_is_composite(record) ? bind_fields(b, record, made)
                                    : bind_elements(b, record, made));
    *out = made;
    /* Conditions that took an id, as EXPR_ONCE does, are bound for each use: all nodes with that id have one value. */
    return b->owners.n == n_ids ? PUSH(b, &b->domains, made) : ST_OK;
}

Status bind_domain(void *arg, const Expr *value, const ValueType *to, ExprForm form, int32_t location, const Expr **out)
{
    Binder *b = arg;
    const BoundDomain *d;
    ValueType base = *to;
    const bool of_records = type_is_composite_or_array(to);
    TRY(of_records ? catalog_below_domains(b->cx, b->c.view, to->domain, &base.domain) : ST_OK);
    TRY(base.domain != to->domain ? bind_domain(b, value, &base, EXPR_FORM_CAST_IMPLICIT, location, &value) : ST_OK);
    TRY(domain_of(b, to->domain, of_records && base.domain == to->domain ? to : NULL, &d));
    if (d->domain.of_fields && d->n == 0) {
        *out = value;
        return ST_OK;
    }
    if (d->array != 0 && !of_records) {
        ValueType array = *to;
        array.domain = d->array;
        TRY(bind_domain(b, value, &array, EXPR_FORM_CAST_IMPLICIT, location, &value));
    }
    TRY(expr_rep(&b->c.b, value, to, &value));
    return expr_domain(&b->c.b, &d->domain, form, value, d->conditions, d->n, to, location, out);
}

Status bind_input_check(Ctx *cx, CatView *view, const Registry *registry, const SessionFacts *facts,
                        const ValueType *type, ColumnId id, const Expr **out_check)
{
    const BindCatalog catalog = bind_catalog(view);
    const BindEnv env = {.catalog = &catalog, .registry = registry, .facts = facts, .user = view->role};
    Frame frame = {0};
    Binder b = {.cx = cx, .env = &env, .next_range = 1, .frame = &frame};
    const Expr *value = NULL;
    ASSERT(type->domain != 0);
    b.c = bind_coercer(&b);
    TRY(expr_column(&b.c.b, id, type, -1, &value));
    return bind_domain(&b, value, type, EXPR_FORM_CAST_IMPLICIT, -1, out_check);
}

Status bind_known_domain(Binder *b, Oid domain, const Expr **io)
{
    Expr *copy = arena_copy(b->c.b.arena, *io, sizeof **io);
    if (copy == NULL) {
        return ctx_nomem(b->cx, sizeof *copy);
    }
    copy->type.domain = domain; /* no part of its hash */
    *io = copy;
    return ST_OK;
}

Status bind_domain_default(Binder *b, Oid domain, const char **out_text)
{
    const BoundDomain *d;
    TRY(domain_of(b, domain, NULL, &d));
    *out_text = d->default_text;
    return ST_OK;
}

Status bind_value_type(Binder *b, Oid oid, int32_t typmod, ValueType *out)
{
    const BindCatalog *c = b->env->catalog;
    return !type_needs_catalog(oid) || c->value_type == NULL
               ? value_type(oid, typmod, b->cx->err, out)
               : c->value_type(c->arg, b->cx, oid, typmod, out);
}
