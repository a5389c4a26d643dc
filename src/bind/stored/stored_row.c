/*
 * bind/stored/stored_row.c: values of composite types in stored text (defaults, checks, views), which outlives ADD and DROP ATTRIBUTE.
 *
 * Key idea: such a value says which attribute each of its fields is of: ROW(1, 2)::pg_catalog."#16385"(1, 3). When the text is bound, fields
 * of attributes that are gone are left out, and attributes that have come are NULL. A literal is written in the same way, with "=" for "#"
 * (typename.c), and becomes a constant again. An attribute that the text reads cannot go: the definition depends on it.
 * In a change, a 0 behind the numbers says that the row is assigned and not cast: a string that is too long for its field is refused.
 * The literal of an array of such values is ARRAY[...], with its lower bounds unless all are 1: ARRAY[...]::pg_catalog."#16384"('0').
 */
#include <stdlib.h>

#include "bind/stored/query_text.h"
#include "catalog/objects/record_domain.h"
#include "expr/deparse.h"
#include "expr/fold.h"
#include "types/array/array.h"
#include "types/enum.h"

Status bind_attributes(void *binder, Oid composite, ExprAttributes *out)
{
    const Binder *b = binder;
    const BindCatalog *c = b->env->catalog;
    CatComposite type;
    TRY(c->composite(c->arg, b->cx, composite, &type));
    *out = (ExprAttributes){type.n, type.types, type.attnums};
    return ST_OK;
}

static Status note_attribute(Binder *b, BindField read)
{
    for (uint32_t i = 0; i < b->fields.n; i++) {
        if (b->fields.v[i].type == read.type && b->fields.v[i].attribute == read.attribute) {
            return ST_OK;
        }
    }
    return PUSH(b, &b->fields, read);
}

Status bind_note_field(Binder *b, const Expr *field)
{
    ExprAttributes a;
    Oid composite = field->args[0]->type.domain;
    if (composite == 0) { /* a routine's output parameter */
        return ST_OK;
    }
    TRY(catalog_below_domains(b->cx, b->c.view, composite, &composite));
    TRY(bind_attributes(b, composite, &a));
    return note_attribute(b, (BindField){composite, a.numbers[field->u.number]});
}

Status bind_note_column(Binder *b, const RangeColumn *column)
{
    ASSERT(b->notes != NULL);
    return column->field.type != 0 ? note_attribute(b, column->field)
                                   : bind_uses(b, column->table, column->attribute, ACL_SELECT);
}

bool bind_is_stored_row(const AstTypeCast *e, const ValueType *to)
{
    return e->type->stored && e->type->typmods.count > 0 && type_is_composite_or_array(to) &&
           e->arg->tag == (type_is_composite(to) ? AST_ROW_EXPR : AST_ARRAY_EXPR);
}

/* The field's place in the type of today; type->n: its attribute is gone. */
static uint32_t place_of(const CatComposite *type, const AstNode *number)
{
    uint32_t at = 0;
    while (at < type->n && type->attnums[at] != AST_CAST(number, Const, CONST)->ival) {
        at++;
    }
    return at;
}

/* The fields of a literal have passed the checks of their domains. */
static Status as_attribute(Binder *b, const Expr *value, ValueType to, bool literal, CoerceContext context,
                           const Expr **out)
{
    to.domain = literal && !type_is_composite(&to) ? 0 : to.domain;
    Status st = coerce_expr(&b->c, value, &to, context, EXPR_FORM_CAST_IMPLICIT, -1, out);
    return st != ST_NOT_FOUND ? st
                              : bind_error(b, -1, ST_CANNOT_COERCE, "cannot cast type %s to %s",
                                           type_text(type_declared(&value->type)).s, type_text(type_declared(&to)).s);
}

/* A set-returning function whose attribute is gone still says how many rows there are: the value is (ROW(row, set)).f1. */
static Status keep_set(Binder *b, const Expr *set, const Expr **io_row)
{
    const Expr *both[] = {*io_row, set}, *pair = NULL;
    TRY(expr_row(&b->c.b, both, NULL, ARRAY_LEN(both), -1, &pair));
    return expr_field(&b->c.b, pair, 0, &both[0]->type, both[0]->location, io_row);
}

static Status bind_with_bounds(Binder *b, Scope *s, const AstTypeCast *e, const Expr **out)
{
    const Expr *array = NULL;
    ArrayView a;
    ArrayBuilder builder;
    StrView value;
    TRY(bind_expr(b, s, e->arg, &array));
    TRY(expr_fold_now(&b->c.b, b->c.facts, array, &array));
    ASSERT(array->kind == EXPR_CONST);
    array_view(&array->u.value->str, &a);
    ASSERT((uint32_t)a.ndim == e->type->typmods.count);
    for (int i = 0; i < a.ndim; i++) {
        a.lower[i] = (int32_t)strtol(AST_CAST(e->type->typmods.items[i], Const, CONST)->text.p, NULL, 10);
    }
    array_builder_init(&builder, b->c.b.arena, a.elem);
    TRY(array_builder_add_range(&builder, b->cx, &a, 0, a.n));
    TRY(array_builder_finish_dims(&builder, b->cx, a.ndim, a.dims, a.lower, b->c.b.arena, &value));
    return expr_const(&b->c.b, &array->type, &value, e->arg->location, out);
}

static Status bind_by_attributes(Binder *b, Scope *s, const AstTypeCast *e, const ValueType *to, const Expr **out)
{
    const BindCatalog *c = b->env->catalog;
    const AstList *args = &AST_CAST(e->arg, RowExpr, ROW_EXPR)->args;
    const bool literal = to->typmod == ENUM_BY_KEY;
    const AstList *numbers = &e->type->typmods;
    const bool is_assigned = args->count > 0 && AST_CAST(numbers->items[numbers->count - 1], Const, CONST)->ival == 0;
    const CoerceContext context = is_assigned ? COERCE_ASSIGNMENT : COERCE_EXPLICIT;
    ValueType made = *to;
    CatComposite type;
    ExprVec sets = {0};
    ASSERT(args->count <= e->type->typmods.count);
    made.typmod = -1;
    TRY(c->composite(c->arg, b->cx, to->domain, &type));
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, type.n + 1u);
    if (fields == NULL) {
        return ctx_nomem(b->cx, type.n * sizeof *fields);
    }
    for (uint32_t i = 0; i < type.n; i++) {
        TRY(expr_const_null(&b->c.b, &type.types[i], &fields[i]));
    }
    for (uint32_t i = 0; i < args->count; i++) {
        const uint32_t at = place_of(&type, e->type->typmods.items[i]);
        const Expr *value;
        if (at == type.n && literal) { /* its type may be gone too */
            continue;
        }
        /* Even if it is left out: it may be the aggregate that makes its query one of groups. */
        TRY(bind_expr(b, s, args->items[i], &value));
        TRY(at < type.n ? as_attribute(b, value, type.types[at], literal, context, &fields[at]) : ST_OK);
        TRY(at == type.n && (value->facts & EXPR_HAS_SET) && b->notes == NULL ? PUSH(b, &sets, value) : ST_OK);
    }
    TRY(bind_composite_of(b, &made, fields, type.names, type.n, e->arg->location, out));
    TRY(is_assigned ? note_part(b, *out, *out) : ST_OK);
    for (uint32_t i = 0; i < sets.n; i++) {
        TRY(keep_set(b, sets.v[i], out));
    }
    return literal ? expr_fold_now(&b->c.b, b->c.facts, *out, out) : ST_OK;
}

Status bind_stored_row(Binder *b, Scope *s, const AstTypeCast *e, const ValueType *to, const Expr **out)
{
    return e->arg->tag == AST_ARRAY_EXPR ? bind_with_bounds(b, s, e, out) : bind_by_attributes(b, s, e, to, out);
}
