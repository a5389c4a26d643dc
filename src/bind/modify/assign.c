/*
 * bind/modify/assign.c: assignment to parts of a column: SET a[2] = x, c.f = y, c.a[1:2] = z (transformAssignmentIndirection).
 *
 * The column gets its old value with the part replaced: an array by EXPR_STORE, a record as an EXPR_ROW of its fields. Further parts of the same column are put into what
 * the first ones made. An INSERT begins with NULL.
 */
#include "bind/modify/modify_int.h"
#include "catalog/objects/record_domain.h"
#include "types/ops.h"

/* One assignment, from the column down to the part. */
typedef struct Descent {
    Modify *m;
    const AstResTarget *to;
    const Expr *value;
    bool only_value; /* the value alone is wanted, as the part takes it */
    bool of_variable; /* of PL/pgSQL, which converts any value */
} Descent;

static Status cast_value(const Descent *d, const char *name, bool element, const ValueType *type, const Expr **out)
{
    Binder *b = d->m->b;
    const Expr *e = d->value;
    if (d->of_variable) {
        return bind_assigned(b, e, type, out);
    }
    int32_t at = d->to->node.location;
    Oid given = type_declared(&e->type);
    Status st = coerce_expr(&b->c, e, type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, at, out);
    if (st == ST_NOT_FOUND) {
        st = bind_error(b, at, ST_DATATYPE_MISMATCH,
                        element ? "subscripted assignment to \"%s\" requires type %s but expression is of type %s"
                                : "subfield \"%s\" is of type %s but expression is of type %s",
                        name, type_text(type_declared(type)).s, type_text(given).s);
        err_hint(b->cx->err, "You will need to rewrite or cast the expression.");
    }
    return st != ST_OK ? st : expr_rep(&b->c.b, *out, type, out);
}

static Status descend(const Descent *d, uint32_t at, const char *name, bool element, const ValueType *type,
                      const Expr *old, const Expr **out);

static Status note_subscripts(Binder *b, AstNode *const *steps, const Subscripts *place)
{
    for (uint32_t i = 0; i < place->n; steps++) {
        const AstIndices *x = AST_CAST(*steps, Indices, INDICES);
        TRY(place->slice ? note_part(b, x->lower, place->v[i++]) : ST_OK);
        TRY(note_part(b, x->upper, place->v[i++]));
    }
    return ST_OK;
}

static Status note_field(Binder *b, const AstNode *step, const ValueType *type, const Expr *row, uint32_t index)
{
    const Expr *field = NULL;
    TRY(expr_const_null(&b->c.b, type, &field));
    TRY(expr_field(&b->c.b, field, index, &row->args[index]->type, -1, &field));
    return note_part(b, step, field);
}

static Status into_array(const Descent *d, uint32_t at, const char *name, const ValueType *type, const Expr *old,
                         const Expr **out)
{
    Binder *b = d->m->b;
    const AstList *path = &d->to->path;
    Subscripts place;
    ValueType part = *type;
    const Expr *inner = old, *value;
    AstNode *const *steps = &path->items[at];
    TRY(bind_subscripts(b, d->m->s, old, path, &at, &place));
    TRY(b->notes != NULL ? note_subscripts(b, steps, &place) : ST_OK);
    part.domain = type_is_composite_or_array(type) ? type->domain : 0;
    TRY(catalog_below_domains(b->cx, b->c.view, part.domain, &part.domain));
    if (type_traits(type->oid)->subscript != NULL) {
        part = value_type_of(type_traits(type->oid)->subscript->result);
    } else if (!place.slice) {
        TRY(bind_value_type(b, type_element(type->oid), type->typmod, &part));
        TRY(type_is_composite_or_array(type) ? bind_counterpart(b, type, &part.domain) : ST_OK);
    }
    if (at < path->count) {
        for (uint32_t i = 0; i < place.n; i++) {
            if (place.v[i]->facts & EXPR_HAS_VOLATILE) {
                return bind_unsupported(b, d->to->node.location, "a volatile subscript before a part of an element");
            }
        }
        TRY(expr_subscript(&b->c.b, old, place.slice, place.v, place.n, -1, &inner));
        TRY(type_is_composite_or_array(&part) ? expr_of_composite(&b->c.b, inner, part.domain, &inner) : ST_OK);
    }
    TRY(descend(d, at, name, true, &part, inner, &value));
    if (d->only_value) {
        *out = value;
        return ST_OK;
    }
    TRY(expr_store(&b->c.b, old, value, place.slice, place.v, place.n, -1, out));
    return type_is_composite_or_array(type) ? expr_of_composite(&b->c.b, *out, type->domain, out) : ST_OK;
}

static Status into_record(const Descent *d, uint32_t at, const char *column, const ValueType *type, const Expr *old,
                          const Expr **out)
{
    Binder *b = d->m->b;
    const AstNode *step = d->to->path.items[at];
    if (step->tag != AST_STRING) {
        return bind_unsupported(b, d->to->node.location, "row expansion via \"*\" here");
    }
    const char *name = ((const AstString *)step)->text.p;
    if (!type_is_composite(type)) {
        return bind_error(b, d->to->node.location, ST_DATATYPE_MISMATCH,
                          "cannot assign to field \"%s\" of column \"%s\" because its type %s is not a composite type",
                          name, column, type_text(type_declared(type)).s);
    }
    TRY(d->m->by_number ? bind_stored_field(b, type->domain, &name) : ST_OK);
    TRY(bind_record_names(b, old) == NULL ? bind_open_record(b, &old) : ST_OK); /* else an earlier assignment made it */
    const char *const *names = bind_record_names(b, old);
    uint32_t i = 0;
    while (i < old->nargs && strcmp(names[i], name) != 0) {
        i++;
    }
    if (i == old->nargs) {
        return bind_error(
            b, d->to->node.location, ST_UNDEFINED_COLUMN,
            "cannot assign to field \"%s\" of column \"%s\" because there is no such column in data type %s", name,
            column, type_text(type->domain).s);
    }
    const Expr *value;
    TRY(b->notes != NULL ? note_field(b, step, type, old, i) : ST_OK);
    TRY(descend(d, at + 1, name, false, &old->args[i]->type, old->args[i], &value));
    if (d->only_value) {
        *out = value;
        return ST_OK;
    }
    const Expr **fields = arena_copy(b->c.b.arena, old->args, old->nargs * sizeof *fields);
    if (fields == NULL) {
        return ctx_nomem(b->cx, old->nargs * sizeof *fields);
    }
    fields[i] = value;
    return bind_composite_of(b, type, fields, names, old->nargs, -1, out);
}

/* `old` is what stands there, of `type` but for its domain: that judges the new value. */
static Status descend(const Descent *d, uint32_t at, const char *name, bool element, const ValueType *type,
                      const Expr *old, const Expr **out)
{
    Binder *b = d->m->b;
    const AstList *path = &d->to->path;
    TRY(bind_deeper(b));
    if (at == path->count) {
        return cast_value(d, name, element, type, out);
    }
    TRY(path->items[at]->tag == AST_INDICES ? into_array(d, at, name, type, old, out)
                                            : into_record(d, at, name, type, old, out));
    bool has_domain = false;
    TRY(catalog_has_domain(b->cx, b->c.view, type, &has_domain));
    return d->only_value || !has_domain ? ST_OK : bind_domain(b, *out, type, EXPR_FORM_CAST_IMPLICIT, -1, out);
}

/* The part of the row that the statement sees; an INSERT has none. */
static Status old_value(const Modify *m, const CatColumn *c, bool insert, const Expr **out)
{
    for (uint32_t i = 0; i < m->target->n_columns && !insert; i++) {
        if (strcmp(m->target->columns[i].name, c->name) == 0) {
            *out = m->target->columns[i].expr;
            return ST_OK;
        }
    }
    return expr_const_null(&m->b->c.b, &c->value_type, out);
}

Status modify_part_value(Modify *m, const CatColumn *c, const AstResTarget *to, const Expr *e, const Expr **out)
{
    const Expr *old;
    Descent d = {.m = m, .to = to, .value = e, .only_value = true};
    TRY(old_value(m, c, true, &old));
    return descend(&d, 0, c->name, false, &c->value_type, old, out);
}

Status modify_put_part(Modify *m, const CatColumn *c, const AstResTarget *to, const Expr *e, bool insert)
{
    Descent d = {.m = m, .to = to, .value = e};
    const Expr *value;
    TRY(modify_check_column(m, c));
    for (uint32_t i = 0; i < m->set.n; i++) {
        LogicalModifyColumn *set = &m->set.v[i];
        if (set->attribute != c->attnum || !set->part) {
            continue;
        }
        const Expr *old = set->value;
        while (old->kind == EXPR_DOMAIN) { /* judges the column once, when all parts are there */
            old = old->args[0];
        }
        return descend(&d, 0, c->name, false, &c->value_type, old, &set->value);
    }
    TRY(old_value(m, c, insert, &value));
    TRY(descend(&d, 0, c->name, false, &c->value_type, value, &value));
    TRY(modify_put(m, c, value));
    for (uint32_t i = 0; i < m->set.n; i++) {
        m->set.v[i].part |= m->set.v[i].attribute == c->attnum;
    }
    return ST_OK;
}

Status modify_variable_part(Binder *b, Scope *s, const AstIndirection *part, const Expr *whole, const Expr *value,
                            const Expr **out)
{
    Modify m = {.b = b, .s = s};
    const AstResTarget to = {.node = {AST_RES_TARGET, part->arg->location}, .path = part->path};
    const Descent d = {.m = &m, .to = &to, .value = value, .of_variable = true};
    return descend(&d, 0, bind_output_name(part->arg), false, &whole->type, whole, out);
}

Status modify_no_default(Modify *m, const AstResTarget *to)
{
    return to->path.count == 0
               ? ST_OK
               : bind_error(m->b, to->node.location, ST_FEATURE_NOT_SUPPORTED, "cannot set %s to DEFAULT",
                            to->path.items[0]->tag == AST_INDICES ? "an array element" : "a subfield");
}
