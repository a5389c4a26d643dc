/*
 * bind/json/user_casts.c: users' casts to json, for the fields of a row that a built-in function writes as JSON.
 *
 * Kernels cannot call a user's function. So the binder builds the row again from fields that it has cast.
 * The elements of arrays are not cast.
 */
#include "bind/json/json.h"
#include "bind/routine/routine_int.h"
#include "types/extensions/hstore/hstore.h"

/* Built-in types, rows and arrays have their own JSON, and the kernels know that of hstore. */
static Status cast_of(Binder *b, const ValueType *t, const CastRow **out_cast)
{
    const ValueType json = value_type_of(OID_JSON);
    const bool has_own = t->oid < OID_FIRST_NORMAL || t->oid == OID_HSTORE || type_element(t->oid) != 0;
    const CastRow *cast = NULL;
    TRY(has_own ? ST_OK : routine_find_cast(&b->c, t, &json, &cast));
    *out_cast = cast != NULL && cast->method == 'f' ? cast : NULL;
    return ST_OK;
}

/* Sets *io_has if the type or one of its fields has such a cast. */
static Status find_cast(Binder *b, const ValueType *t, bool *io_has)
{
    const BindCatalog *catalog = b->env->catalog;
    const CastRow *cast = NULL;
    CatComposite row = {0};
    TRY(bind_deeper(b));
    TRY(type_is_composite(t) ? catalog->composite(catalog->arg, b->cx, t->domain, &row) : cast_of(b, t, &cast));
    *io_has |= cast != NULL;
    for (uint32_t i = 0; i < row.n && !*io_has; i++) {
        TRY(find_cast(b, &row.types[i], io_has));
    }
    return ST_OK;
}

/* The type of an anonymous row does not tell its fields. */
static Status needs_cast(Binder *b, const Expr *e, bool *io_needs)
{
    TRY(bind_deeper(b));
    TRY(e->type.oid == OID_RECORD && !type_is_composite(&e->type) ? bind_open_record(b, &e) : ST_OK);
    if (e->kind != EXPR_ROW) {
        return find_cast(b, &e->type, io_needs);
    }
    for (uint32_t i = 0; i < e->nargs && !*io_needs; i++) {
        TRY(needs_cast(b, e->args[i], io_needs));
    }
    return ST_OK;
}

/* `shape` has the same value as *io, and tells its fields. They are read from the whole of *io, which GROUP BY may name. */
static Status cast_value(Binder *b, const Expr *shape, const Expr **io)
{
    const CastRow *cast = NULL;
    ExprVec fields = {0};
    bool needs = false;
    TRY(needs_cast(b, shape, &needs));
    TRY(cast_of(b, &shape->type, &cast));
    if (!needs) {
        return ST_OK;
    }
    TRY(bind_evaluate_once(b, io));
    const Expr *value = *io;
    if (cast != NULL) {
        return coerce_unless_null(&b->c, cast, io);
    }
    TRY(bind_open_record(b, &shape));
    for (uint32_t i = 0; i < shape->nargs; i++) {
        const Expr *field = shape->args[i];
        /* Records hold numerics in variable form. */
        const ValueType type = field->type.oid == OID_NUMERIC ? value_type_of(OID_NUMERIC) : field->type;
        TRY(expr_field(&b->c.b, value, i, &type, value->location, &field));
        TRY(cast_value(b, shape->args[i], &field));
        TRY(PUSH(b, &fields, field));
    }
    const char *const *names = shape->u.names != NULL ? shape->u.names : bind_record_names(b, shape);
    TRY(bind_record(b, fields.v, names, fields.n, value->location, io));
    return bind_record_guard(b, value, io);
}

/* As in PostgreSQL, a definition neither shows these casts nor depends on them, but uses those that exist when it runs. */
Status json_cast_fields(Binder *b, const Expr **io)
{
    const bool is_row = (*io)->type.oid == OID_RECORD && !((*io)->facts & EXPR_HAS_SET);
    const bool will_run = b->inlines || (b->stored > 0 && b->notes == NULL);
    return is_row && will_run && b->c.view != NULL ? cast_value(b, *io, io) : ST_OK;
}
