/*
 * bind/routine/lookup.c: which functions, operators and casts of users a name may mean.
 *
 * Stored text must mean the same under any search path, and after any renaming. So it names a user's function as
 * pg_catalog."#OID" and a user's operator as OPERATOR("#OID".+), and its other names are those of built-in objects.
 * Syntax that has no place for an operator's name (NULLIF, CASE x, USING) finds those of extensions in all schemas. With a user's
 * operator it is written in another form: USING as (a, a, "#OID"), where the repeated name keeps the OID from being a column.
 */
#include <stdlib.h>

#include "bind/routine/routine_int.h"
#include "bind/routine/authors.h"
#include "bind/routine/restore.h"
#include "catalog/objects/record_domain.h"
#include "catalog/rights/authorship.h"
#include "catalog/upgrade/operators.h"
#include "types/binary_cast.h"
#include "types/extensions/extension.h"

static bool is_stored(const Coercer *c)
{
    return c->in_stored_node || ((const Binder *)c->param_arg)->stored > 0;
}

/* 0 unless the name is "#" and a number. */
static Oid stored_oid(Str name)
{
    char *end = NULL;
    const unsigned long oid = name.len > 1 && name.p[0] == '#' ? strtoul(name.p + 1, &end, 10) : 0;
    return end == name.p + name.len && oid <= UINT32_MAX ? (Oid)oid : 0;
}

/* The temporary schema is not searched for functions and operators. */
static uint32_t place_of(const CatView *v, Oid schema)
{
    for (uint32_t i = 0; i < v->n_path && schema != v->temp; i++) {
        if (v->path[i] == schema) {
            return i;
        }
    }
    return PLACE_NOWHERE;
}

/* Keeps those in `schema`, or with 0 those on the search path. In ANY_SCHEMA an extension's operator hides a user's. */
static Status keep_visible(const Coercer *c, const CatCandidates *all, Oid schema, Visible *io)
{
    if (all->n == 0) {
        return ST_OK;
    }
    VisibleRow *rows = ARENA_ARRAY(c->b.arena, VisibleRow, all->n);
    if (rows == NULL) {
        return ctx_nomem(c->b.cx, all->n * sizeof *rows);
    }
    for (uint32_t i = 0; i < all->n; i++) {
        const CatCandidate *x = &all->v[i];
        const uint32_t place = schema == 0            ? place_of(c->view, x->schema)
                               : schema == ANY_SCHEMA ? 1U + !oid_is_of_extension(x->oper->oid)
                               : schema == x->schema  ? 1
                                                      : PLACE_NOWHERE;
        if (place != PLACE_NOWHERE) {
            rows[io->n++] = (VisibleRow){x->fn, x->oper, place};
        }
    }
    io->rows = rows;
    if (schema == 0 && place_of(c->view, OID_PG_CATALOG) != PLACE_NOWHERE) {
        io->built_in_place = place_of(c->view, OID_PG_CATALOG);
    }
    return ST_OK;
}

static Status only_row(const Coercer *c, const FnRow *fn, const OperRow *oper, Oid oid, Visible *out)
{
    const VisibleRow row = {fn, oper, 0};
    if (fn == NULL && oper == NULL) {
        return err_set(c->b.cx->err, ST_UNDEFINED_FUNCTION, "function or operator with OID %u does not exist", oid);
    }
    *out = (Visible){arena_copy(c->b.arena, &row, sizeof row), 1, PLACE_NOWHERE};
    return out->rows != NULL ? ST_OK : ctx_nomem(c->b.cx, sizeof row);
}

Oid routine_stored_function(const AstNames *name)
{
    const bool in_catalog = name->count > 1 && str_eq(name->items[name->count - 2], STR_LIT("pg_catalog"));
    return in_catalog ? stored_oid(name->items[name->count - 1]) : 0;
}

static Status check_bare_name(Binder *b, Str name, const CatCandidates *all)
{
    BareName bare = {BARE_ROUTINE, name, 0};
    uint32_t first = PLACE_NOWHERE;
    for (uint32_t i = 0; i < all->n; i++) {
        const uint32_t place = place_of(b->c.view, all->v[i].schema);
        if (place < first) {
            first = place;
            bare.schema = all->v[i].schema;
        }
    }
    return bare.schema != 0 ? catalog_check_bare_name(b->cx, b->c.view, &bare) : ST_OK;
}

/* Finds the functions or operators of a name in a schema that a statement names, and checks that it may use the schema. */
static Status find_qualified(Binder *b, Str schema, Str name, bool is_operator, Oid *out_schema, CatCandidates *out)
{
    CatView *v = b->c.view;
    CatObject named;
    *out = (CatCandidates){0};
    TRY(catalog_object_named(b->cx, v, CAT_SCHEMA, 0, schema, &named));
    if (named.oid != 0) {
        TRY(is_operator ? catalog_operators_named(b->cx, v, named.oid, name, out)
                        : catalog_routines_named(b->cx, v, named.oid, name, out));
    }
    return restore_schema_of_call(b, schema, out, out_schema);
}

Status routine_visible_functions(Binder *b, const AstNames *name, bool stored, Visible *out)
{
    const Coercer *c = &b->c;
    const Str last = name->items[name->count - 1], schema = name->count > 1 ? name->items[name->count - 2] : (Str){0};
    const Oid oid = stored ? routine_stored_function(name) : 0;
    const bool in_catalog = schema.p != NULL && str_eq(schema, STR_LIT("pg_catalog"));
    CatCandidates all;
    Oid in = in_catalog ? OID_PG_CATALOG : 0;
    /* The one function of information_schema that has a kernel stands among those of pg_catalog. */
    const bool has_kernel = str_eq(last, STR_LIT("_pg_expandarray")) && str_eq(schema, STR_LIT("information_schema"));
    *out = (Visible){.built_in_place = schema.p == NULL || in_catalog || has_kernel ? 0 : PLACE_NOWHERE};
    if (oid != 0) {
        const FnRow *fn = NULL;
        TRY(catalog_routine(b->cx, c->view, oid, &fn));
        return only_row(c, fn, NULL, oid, out);
    }
    if (c->view == NULL || (schema.p == NULL && (stored || b->stored > 0))) {
        return ST_OK;
    }
    TRY(schema.p != NULL && !in_catalog ? find_qualified(b, schema, last, false, &in, &all)
                                        : catalog_routines_named(b->cx, c->view, in, last, &all));
    if (schema.p == NULL) {
        TRY(check_bare_name(b, last, &all));
    }
    return keep_visible(c, &all, in, out);
}

/* Whoever owns an extension can add an operator of their own to it. */
static Status is_installed(const Coercer *c, const OperRow *oper, bool *out_is)
{
    const HeapValue key = cat_oid(oper->oid);
    CatDependency *on = NULL;
    uint32_t n = 0;
    CatRow row = {0};
    *out_is = false;
    TRY(catalog_dependencies(c->b.cx, c->view, (CatAddress){cat_table_defs[CAT_pg_operator].oid, oper->oid, 0}, &on,
                             &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(on[i].type == 'e' ? cat_find_one(c->b.cx, c->view, pg_operator_oid_index, &key, 1, &row) : ST_OK);
    }
    return row.values != NULL ? catalog_is_member(c->b.cx, c->view, cat_get_oid(&row.values[pg_operator_oprowner]),
                                                  ROLE_ADMINISTRATOR, CAT_PRIVILEGED, out_is)
                              : ST_OK;
}

/*
 * A bare operator in a definition gets values that other roles may not read, and decides which rows they see. So it must not come
 * to mean one that any user can create later.
 */
static Status keep_trusted(const Coercer *c, bool has_oids, CatCandidates *io)
{
    CatCandidate *kept = ARENA_ARRAY(c->b.arena, CatCandidate, io->n + 1U);
    uint32_t n_kept = 0;
    if (kept == NULL) {
        return ctx_nomem(c->b.cx, io->n * sizeof *kept);
    }
    for (const CatCandidate *x = io->v; io->n > 0 && x < io->v + io->n; x++) {
        const OperRow *o = x->oper;
        bool keeps = oid_is_of_extension(o->oid);
        TRY(keeps      ? ST_OK
            : has_oids ? operator_may_be_unnamed(c->b.cx, c->view, o, &keeps)
                       : is_installed(c, o, &keeps));
        kept[n_kept] = *x;
        n_kept += keeps;
    }
    *io = (CatCandidates){.v = kept, .n = n_kept};
    return ST_OK;
}

/*
 * Is it a definition that a superuser restores? A dump empties the search path, but has no way to name the schema of the operator
 * in NULLIF, IS DISTINCT FROM or a comparison of rows. So that operator is found as in stored text, if it is an extension's.
 */
static Status is_text_of_dump(const Binder *b, bool *out_is)
{
    const CatView *v = b->c.view;
    CatObject role = {0};
    TRY(b->env->restores && v->n_path == 1 ? catalog_object(b->cx, b->c.view, CAT_ROLE, v->role, &role) : ST_OK);
    *out_is = role.superuser;
    return ST_OK;
}

Status overload_visible_operators(const Coercer *c, const char *name, Oid left, Oid right, Visible *out)
{
    const Str schema = c->operator_schema;
    CatCandidates all;
    Oid in = 0;
    *out = (Visible){0};
    if (c->view == NULL) {
        return ST_OK;
    }
    const Binder *b = c->param_arg;
    const bool is_bare_in_rule = schema.p == NULL && b->rule_text == b->stored + 1;
    const bool of_users = oid_is_of_extension(left) || oid_is_of_extension(right);
    bool is_bare_in_dump = false;
    const Oid oid = is_stored(c) && schema.p != NULL ? stored_oid(schema) : 0;
    if (oid != 0) {
        const OperRow *oper = NULL;
        TRY(catalog_operator(c->b.cx, c->view, oid, &oper));
        return only_row(c, NULL, oper, oid, out);
    }
    if (schema.p != NULL && str_eq(schema, STR_LIT("pg_catalog"))) {
        in = OID_PG_CATALOG;
    } else if (schema.p != NULL) {
        out->built_in_place = PLACE_NOWHERE;
    } else if (is_bare_in_rule) {
        in = ANY_SCHEMA;
    } else if (is_stored(c)) {
        if (!of_users) {
            return ST_OK;
        }
        in = ANY_SCHEMA;
    } else if (of_users) {
        TRY(is_text_of_dump(b, &is_bare_in_dump));
        in = is_bare_in_dump ? ANY_SCHEMA : 0;
    }
    TRY(schema.p != NULL && in == 0 ? find_qualified(c->param_arg, schema, str_from(name), true, &in, &all)
                                    : catalog_operators_named(c->b.cx, c->view, in, str_from(name), &all));
    TRY(in == ANY_SCHEMA ? keep_trusted(c, !is_bare_in_rule && !is_bare_in_dump, &all) : ST_OK);
    return keep_visible(c, &all, in, out);
}

/* ---- casts ---- */

/* As in PostgreSQL, a domain has the casts of its base type. */
static Status cast_type(const Coercer *c, const ValueType *t, Oid *out_type)
{
    *out_type = t->oid;
    return type_is_composite_or_array(t) ? catalog_below_domains(c->b.cx, c->view, t->domain, out_type) : ST_OK;
}

static Status load_casts(Binder *b)
{
    TRY(b->knows_casts ? ST_OK : catalog_casts(b->cx, b->c.view, &b->casts, &b->n_casts));
    b->knows_casts = true;
    return ST_OK;
}

Status routine_find_cast(const Coercer *c, const ValueType *from, const ValueType *to, const CastRow **out_cast)
{
    Binder *b = c->param_arg;
    CastRow key = {0};
    *out_cast = NULL;
    TRY(cast_type(c, from, &key.source));
    TRY(cast_type(c, to, &key.target));
    if (c->view == NULL || key.source == key.target || key.source == OID_UNKNOWN) {
        return ST_OK;
    }
    TRY(load_casts(b));
    if (b->casts != NULL) {
        *out_cast = bsearch(&key, b->casts, b->n_casts, sizeof key, cast_order);
        return ST_OK;
    }
    return b->n_casts > 0 ? catalog_cast(b->cx, c->view, key.source, key.target, out_cast) : ST_OK;
}

Status coerce_find_user_cast(const Coercer *c, const ValueType *from, const ValueType *to, CoerceContext context,
                             const CastRow **out_cast)
{
    const Binder *b = c->param_arg;
    const CastRow *cast = NULL;
    *out_cast = NULL;
    TRY(routine_find_cast(c, from, to, &cast));
    /* Stored text has a cast by a function as a call. So one that is written there is older than the user's. */
    const bool is_older = context == COERCE_EXPLICIT && is_stored(c) && b->rule_text != b->stored + 1;
    if (is_older && binary_cast_keeps_bits(from->oid, to->oid)) {
        /* A definition does not depend on the binary cast that it uses, which may have been dropped or replaced. */
        static const CastRow BINARY = {.target = OID_INT8, .context = 'e', .method = 'b'};
        *out_cast = &BINARY;
        return ST_OK;
    }
    if (cast == NULL) {
        return ST_OK;
    }
    if (cast->method == 'f' && is_older) {
        return ST_OK;
    }
    if (cast->context == 'i' || context == COERCE_EXPLICIT || (cast->context == 'a' && context == COERCE_ASSIGNMENT)) {
        *out_cast = cast;
    }
    return ST_OK;
}

/* The function may also take the modifier and the explicitness. */
static Status cast_by_function(Binder *b, const CastRow *cast, const Expr *e, int32_t modifier, bool is_explicit,
                               int32_t location, const Expr **out)
{
    const ValueType int4 = value_type_of(OID_INT4);
    const Expr *args[3] = {e};
    const FnRow *fn = NULL;
    TRY(catalog_routine(b->cx, b->c.view, cast->fn, &fn));
    if (fn == NULL) {
        return bind_error(b, location, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", cast->fn);
    }
    TRY(expr_const(&b->c.b, &int4, &modifier, -1, &args[1]));
    TRY(expr_const_bool(&b->c.b, is_explicit, &args[2]));
    const Author author = b->author;
    TRY(author_enter_cast(b, cast, fn));
    TRY(routine_plain_call(b, fn, args, fn->nargs, location, out));
    b->author = author;
    return ST_OK;
}

Status coerce_by_user_cast(const Coercer *c, const CastRow *cast, const Expr *e, const ValueType *to,
                           CoerceContext context, ExprForm form, int32_t location, const Expr **out)
{
    const ValueType text = value_type_of(OID_TEXT);
    if (cast->method == 'f') {
        const int32_t modifier = to->typmod >= 0 ? to->typmod : -1;
        TRY(cast_by_function(c->param_arg, cast, e, modifier, context == COERCE_EXPLICIT, location, &e));
        return coerce_expr(c, e, to, context, form, location, out);
    }
    if (cast->method == 'b' && binary_cast_keeps_bits(e->type.oid, to->oid)) { /* The others convert text. */
        return expr_cast(&c->b, e, to, EXPR_FORM_CAST_EXPLICIT, false, location, out);
    }
    TRY(type_category(e->type.oid) != 'S' ? expr_cast(&c->b, e, &text, form, true, location, &e) : ST_OK);
    TRY(expr_cast(&c->b, e, to, form, context == COERCE_EXPLICIT, location, out));
    return type_is_composite(to) ? c->domain(c->param_arg, *out, to, EXPR_FORM_CAST_IMPLICIT, location, out) : ST_OK;
}
