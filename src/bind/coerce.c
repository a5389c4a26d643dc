/*
 * bind/coerce.c: see coerce.h.
 */
#include "bind/coerce.h"

#include "base/try.h"
#include "bind/parent_row.h"
#include "catalog/objects/record_domain.h"
#include "catalog/upgrade/features.h"
#include "catalog/upgrade/upgrade.h"
#include "expr/fold.h"
#include "os/thread.h"
#include "types/enum.h"
#include "types/range/range.h"

TypeText type_text(Oid oid)
{
    TypeText t;
    type_name_text(oid, t.s);
    return t;
}

int32_t expr_leftmost(const Expr *e)
{
    int32_t at = e->location;
    bool infix = e->kind == EXPR_CALL || e->kind == EXPR_AND || e->kind == EXPR_OR || e->kind == EXPR_DISTINCT ||
                 e->kind == EXPR_NULLIF || e->kind == EXPR_ANY_ALL || e->kind == EXPR_NULL_TEST ||
                 e->kind == EXPR_FIELDS_TEST || e->kind == EXPR_BOOL_TEST || e->kind == EXPR_COLLATE ||
                 e->kind == EXPR_SUBLINK;
    if (infix && e->nargs > 0 && os_stack_ok(OS_STACK_RESERVE)) {
        int32_t first = expr_leftmost(e->args[0]);
        return first >= 0 && (at < 0 || first < at) ? first : at;
    }
    return at;
}

/* ---- what is possible ---- */

char type_category(Oid oid)
{
    const TypeRow *t = type_by_oid(oid);
    return t != NULL ? t->category : 'X';
}

bool coerce_reads_literal(Oid pseudo_type)
{
    return type_holds_records(pseudo_type) || pseudo_type == OID_ANYARRAY || pseudo_type == OID_VOID;
}

static bool is_array(Oid oid)
{
    return type_element(oid) != 0;
}

/* int2vector and oidvector are read as arrays, but nothing is turned into them: they would attract what is meant for true arrays. */
static bool is_vector(Oid oid)
{
    return oid == OID_INT2VECTOR || oid == OID_OIDVECTOR;
}

/* Does the polymorphic (or other pseudo) type take a value of `from`? Consistency among arguments is overload.c's. */
static bool pseudo_accepts(Oid from, Oid to)
{
    switch (to) {
    case OID_ANY:
    case OID_ANYELEMENT:
    case OID_ANYCOMPATIBLE: return true;
    case OID_ANYARRAY:
    case OID_ANYCOMPATIBLEARRAY: return is_array(from) || from == OID_ANYARRAY;
    case OID_ANYNONARRAY:
    case OID_ANYCOMPATIBLENONARRAY: return !is_array(from);
    case OID_ANYENUM: return type_category(from) == 'E';
    case OID_ANYRANGE:
    case OID_ANYCOMPATIBLERANGE: return type_is_range(from);
    case OID_ANYMULTIRANGE:
    case OID_ANYCOMPATIBLEMULTIRANGE: return type_is_multirange(from);
    default: return false;
    }
}

static bool context_allows(char cast_context, CoerceContext context)
{
    return cast_context == 'i' || context == COERCE_EXPLICIT || (cast_context == 'a' && context == COERCE_ASSIGNMENT);
}

/* Without an entry in pg_cast: through the text form, to string types by assignment, from them explicitly. */
static bool text_form_allows(Oid from, Oid to, CoerceContext context)
{
    if (type_category(to) == 'S' && to != OID_CHAR && context != COERCE_IMPLICIT) {
        return true;
    }
    return type_category(from) == 'S' && context == COERCE_EXPLICIT;
}

static bool arrays_coerce(Oid from, Oid to, CoerceContext context)
{
    return is_array(from) && is_array(to) && !is_vector(to) &&
           coerce_possible(type_element(from), type_element(to), context);
}

bool coerce_possible(Oid from, Oid to, CoerceContext context)
{
    const TypeRow *target = type_by_oid(to);
    if (from == to || target == NULL) {
        return from == to;
    }
    if (from == OID_UNKNOWN) {
        return to != OID_INTERNAL;
    }
    if (to == OID_CSTRING) {
        return text_form_allows(from, to, context);
    }
    if (target->kind == 'p') {
        return pseudo_accepts(from, to);
    }
    const CastRow *row = cast_find(from, to);
    if (row != NULL) {
        return context_allows(row->context, context);
    }
    return arrays_coerce(from, to, context) || text_form_allows(from, to, context);
}

/* ---- literals and parameters ---- */

static bool is_unknown_literal(const Expr *e)
{
    return e->kind == EXPR_CONST && e->type.oid == OID_UNKNOWN;
}

/* Of enums and records the modifier says how a literal is written. */
static ValueType as_made(const ValueType *t)
{
    ValueType made = *t;
    made.typmod = t->oid >= OID_ENUM_FIRST || type_is_composite_or_array(t) ? -1 : t->typmod;
    return made;
}

/* Reads the literal by the type's input function. Length modifiers are applied by expr_cast, as a cast or assignment. */
static Status read_literal(const Coercer *c, const Expr *e, const ValueType *to, const Expr **out)
{
    ValueType made = as_made(to);
    if (e->u.value == NULL) {
        return expr_const_null(&c->b, &made, out);
    }
    FnCtx fx = {.cx = c->b.cx, .arena = c->b.arena, .facts = c->facts};
    ExprValue v;
    memset(&v, 0, sizeof v);
    Status st = type_in(&fx, to, strview_str(&e->u.value->str), c->b.arena, &v);
    if (st != ST_OK) {
        err_position(c->b.cx->err, e->location + 1); /* in bytes here; the statement turns it into characters */
        return st;
    }
    return expr_const_shared(&c->b, &made, &v, e->location, out);
}

static ValueType without_typmod(const ValueType *t)
{
    return t->typmod == -1 ? *t : value_type_of(t->oid);
}

static Status literal_to(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                         int32_t location, const Expr **out)
{
    /* The input functions of interval and enums need the modifier. */
    ValueType plain = to->oid == OID_INTERVAL || to->oid >= OID_ENUM_FIRST ? *to : without_typmod(to);
    if (plain.oid != to->oid) {
        return ST_NOT_FOUND;
    }
    plain.collation = to->collation;
    const Expr *value;
    Status st = read_literal(c, e, &plain, &value);
    if (st != ST_OK || plain.typmod == to->typmod) {
        *out = value;
        return st;
    }
    return expr_cast(&c->b, value, to, form, context == COERCE_EXPLICIT, location, out);
}

static Status param_to(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                       int32_t location, const Expr **out)
{
    if (c->params_are_literals && to->oid == OID_INTERVAL && to->typmod != -1) { /* '30' is days for an interval DAY */
        return err_set(c->b.cx->err, ST_INDETERMINATE_DATATYPE, NULL);
    }
    ValueType plain = without_typmod(to);
    Status st = c->param_type(c->param_arg, e->u.number, to->oid, e->location);
    const Expr *param;
    if (st == ST_OK) {
        st = expr_param(&c->b, EXPR_PARAM_EXTERN, e->u.number, &plain, e->location, &param);
    }
    if (st != ST_OK || to->typmod == -1) {
        *out = st == ST_OK ? param : *out;
        return st;
    }
    return expr_cast(&c->b, param, to, form, context == COERCE_EXPLICIT, location, out);
}

static Status note_param_domain(const Coercer *c, const Expr *e, Oid domain)
{
    const bool is_untyped_param = e->type.oid == OID_UNKNOWN && e->kind == EXPR_PARAM;
    return is_untyped_param && c->param_domain != NULL ? c->param_domain(c->param_arg, e->u.number, domain) : ST_OK;
}

/* ---- records ---- */

/* A literal is checked as it is read; one that was stored (ENUM_BY_KEY) has been. */
static Status record_literal(const Coercer *c, const Expr *e, const ValueType *to, const Expr **out)
{
    const Expr *value, *checked;
    Status st = read_literal(c, e, to, &value);
    if (st != ST_OK || to->typmod == ENUM_BY_KEY) {
        *out = value;
        return st;
    }
    st = c->domain(c->param_arg, value, to, EXPR_FORM_CAST_IMPLICIT, -1, &checked);
    if (st == ST_OK && checked != value) {
        st = expr_fold_now(&c->b, c->facts, checked, &checked);
    }
    if (st != ST_OK) {
        err_position(c->b.cx->err, e->location + 1);
    }
    *out = checked;
    return st;
}

static Status record_param(const Coercer *c, const Expr *e, const ValueType *to, const Expr **out)
{
    Status st = c->param_type(c->param_arg, e->u.number, to->domain, e->location);
    st = st == ST_OK ? expr_param(&c->b, EXPR_PARAM_EXTERN, e->u.number, to, e->location, &e) : st;
    return st == ST_OK ? c->domain(c->param_arg, e, to, EXPR_FORM_CAST_IMPLICIT, -1, out) : st;
}

/* ---- expressions ---- */

static Status require_feature(const Coercer *c, Feature feature, const char *name)
{
    return c->view != NULL ? feature_require(c->view->catalog, feature, name, c->b.cx->err) : ST_OK;
}

static Status to_composite(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                           int32_t location, const Expr **out)
{
    if (e->type.domain == to->domain) {
        *out = e;
        return ST_OK;
    }
    if (expr_is_null_const(e)) {
        ValueType made = as_made(to);
        return expr_const_null(&c->b, &made, out);
    }
    if (is_unknown_literal(e)) {
        return record_literal(c, e, to, out);
    }
    if (e->type.oid == OID_UNKNOWN && e->kind == EXPR_PARAM && c->param_type != NULL) {
        return record_param(c, e, to, out);
    }
    if (e->type.oid == OID_RECORD && e->type.domain == 0 && to->oid == OID_RECORD) {
        return c->composite(c->param_arg, e, to, context, location, out);
    }
    if (type_is_composite(&e->type) && type_is_composite(to)) {
        return parent_row_convert(c, e, to, out);
    }
    /* The text of an array of strings is that of the array of the values which the strings stand for. */
    if (to->oid == OID_RECORD_ARRAY && type_category(type_element(e->type.oid)) == 'S' && context == COERCE_EXPLICIT) {
        const ValueType text = value_type_of(OID_TEXT);
        TRY(expr_cast(&c->b, e, &text, EXPR_FORM_CAST_EXPLICIT, true, location, &e));
    }
    if (type_category(e->type.oid) != 'S' || context != COERCE_EXPLICIT) {
        return ST_NOT_FOUND;
    }
    Status st = expr_cast(&c->b, e, to, form, true, location, &e);
    return st == ST_OK ? c->domain(c->param_arg, e, to, EXPR_FORM_CAST_IMPLICIT, location, out) : st;
}

/* Makes a value of a domain over composite values one of the base type. */
static Status leave_record_domain(const Coercer *c, const Expr **io)
{
    Oid base = 0;
    if (!type_is_composite_or_array(&(*io)->type)) {
        return ST_OK;
    }
    TRY(catalog_below_domains(c->b.cx, c->view, (*io)->type.domain, &base));
    return expr_of_composite(&c->b, *io, base, io);
}

/* To a composite type, an array of one, or a domain over these. */
static Status to_records(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                         int32_t location, const Expr **out)
{
    const ValueType made = as_made(to);
    ValueType base = *to;
    if (e->kind == EXPR_DOMAIN && e->type.domain == to->domain) {
        *out = e;
        return ST_OK;
    }
    TRY(catalog_below_domains(c->b.cx, c->view, to->domain, &base.domain));
    if (base.domain != to->domain) {
        TRY(note_param_domain(c, e, to->domain));
    }
    TRY(e->type.domain != base.domain ? leave_record_domain(c, &e) : ST_OK);
    TRY(to_composite(c, e, &base, context, form, location, out));
    return base.domain != to->domain ? c->domain(c->param_arg, *out, &made, form, location, out) : ST_OK;
}

/* First the base type, then the checks. What comes from a column, or was just checked, is of the domain already. */
static Status to_domain(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                        int32_t location, const Expr **out)
{
    ValueType base = *to;
    base.domain = 0;
    if (e->type.domain == to->domain && (e->kind == EXPR_COLUMN || e->kind == EXPR_DOMAIN)) {
        *out = e;
        return ST_OK;
    }
    TRY(note_param_domain(c, e, to->domain));
    /* In PostgreSQL a parameter gets the domain as its type, whose input truncates no text. */
    if (e->type.oid == OID_UNKNOWN && e->kind == EXPR_PARAM && !c->params_are_literals && context == COERCE_EXPLICIT) {
        context = COERCE_ASSIGNMENT;
    }
    Status st = coerce_expr(c, e, &base, context, EXPR_FORM_CAST_IMPLICIT, location, &e);
    return st == ST_OK ? c->domain(c->param_arg, e, to, form, location, out) : st;
}

/* A user's cast WITH INOUT between two types serves their arrays too. Returns ST_NOT_FOUND if there is none. */
static Status by_cast_of_elements(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context,
                                  int32_t location, const Expr **out)
{
    const ValueType text = value_type_of(OID_TEXT);
    const CastRow *cast = NULL;
    if (!is_array(e->type.oid) || !is_array(to->oid)) {
        return ST_NOT_FOUND;
    }
    const ValueType from_element = value_type_of(type_element(e->type.oid));
    const ValueType to_element = value_type_of(type_element(to->oid));
    TRY(coerce_find_user_cast(c, &from_element, &to_element, context, &cast));
    if (cast == NULL || cast->method != 'i') {
        return ST_NOT_FOUND;
    }
    TRY(expr_cast(&c->b, e, &text, EXPR_FORM_CAST_EXPLICIT, true, location, &e));
    return expr_cast(&c->b, e, to, EXPR_FORM_CAST_EXPLICIT, context == COERCE_EXPLICIT, location, out);
}

Status coerce_expr(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                   int32_t location, const Expr **out)
{
    const CastRow *of_user = NULL;
    TRY(!type_has_domain(to) ? coerce_find_user_cast(c, &e->type, to, context, &of_user) : ST_OK);
    if (of_user != NULL) {
        return coerce_by_user_cast(c, of_user, e, to, context, form, location, out);
    }
    if (type_is_composite_or_array(to)) {
        return to_records(c, e, to, context, form, location, out);
    }
    if (e->type.oid == to->oid && type_holds_records(to->oid)) {
        *out = e; /* a cast to record keeps the composite type */
        return ST_OK;
    }
    if (to->domain != 0) {
        return to_domain(c, e, to, context, form, location, out);
    }
    if (e->type.oid == to->oid && (to->typmod == -1 || to->typmod == e->type.typmod)) {
        *out = e;
        const bool widens = e->type.domain != 0 || (form == EXPR_FORM_CAST_EXPLICIT && to->typmod != e->type.typmod);
        return widens && context == COERCE_EXPLICIT ? expr_relabel(&c->b, e, to->typmod, location, out) : ST_OK;
    }
    if (!coerce_possible(e->type.oid, to->oid, context)) {
        return by_cast_of_elements(c, e, to, context, location, out);
    }
    if (to->oid == OID_CSTRING && e->type.oid != OID_UNKNOWN) {
        TRY(require_feature(c, FEATURE_CSTRING_CASTS, "cstring"));
        return expr_cast(&c->b, e, to, form, true, location, out);
    }
    bool literal = is_unknown_literal(e);
    if (type_by_oid(to->oid)->kind == 'p' && !(e->type.oid == OID_UNKNOWN && coerce_reads_literal(to->oid))) {
        *out = e; /* taken as it is by a polymorphic argument */
        return ST_OK;
    }
    if (literal) {
        return literal_to(c, e, to, context, form, location, out);
    }
    if (e->type.oid == OID_UNKNOWN && e->kind == EXPR_PARAM && c->param_type != NULL) {
        return param_to(c, e, to, context, form, location, out);
    }
    return expr_cast(&c->b, e, to, form, context == COERCE_EXPLICIT, location, out);
}

Status coerce_for_output(const Coercer *c, const Expr **io)
{
    const ValueType type = value_type_of(OID_TEXT);
    const Expr *value = *io, *arms[3];
    const CastRow *cast = NULL;
    TRY(coerce_find_user_cast(c, &value->type, &type, COERCE_EXPLICIT, &cast));
    if (cast == NULL || cast->method != 'f') {
        return ST_OK;
    }
    TRY(coerce_by_user_cast(c, cast, value, &type, COERCE_EXPLICIT, EXPR_FORM_CAST_EXPLICIT, value->location, io));
    /* NULL stays NULL also if the function is not strict. The test evaluates the value a second time. */
    arms[1] = *io;
    TRY(expr_null_test(&c->b, value, true, &arms[0]));
    TRY(expr_const_null(&c->b, &arms[1]->type, &arms[2]));
    return value->kind != EXPR_ONCE && (value->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SET))
               ? ST_OK
               : expr_case(&c->b, false, arms, ARRAY_LEN(arms), value->location, io);
}

/* PostgreSQL 18's casts between integers and bytea. They are not in pg_cast, so that users may keep their own. */
static Status cast_bytes(const Coercer *c, const Expr *e, const ValueType *to, int32_t location, const Expr **out)
{
    static const struct {
        Oid type, to_bytes, from_bytes;
    } casts[] = {{OID_INT2, 16240, 16237}, {OID_INT4, 16241, 16238}, {OID_INT8, 16242, 16239}};
    for (size_t i = 0; i < ARRAY_LEN(casts); i++) {
        const Oid fn = e->type.oid == casts[i].type && to->oid == OID_BYTEA   ? casts[i].to_bytes
                       : e->type.oid == OID_BYTEA && to->oid == casts[i].type ? casts[i].from_bytes
                                                                              : 0;
        if (fn != 0) {
            TRY(c->view != NULL
                    ? catalog_require_format(c->view->catalog, catalog_format_of_builtin(casts[i].from_bytes),
                                             "a cast between an integer and", "bytea", c->b.cx->err)
                    : ST_OK);
            TRY(expr_function(&c->b, fn_by_oid(fn), EXPR_FORM_FUNCTION, &e, 1, to->oid, 0, location, &e));
            return coerce_expr(c, e, to, COERCE_EXPLICIT, EXPR_FORM_CAST_EXPLICIT, location, out);
        }
    }
    return ST_NOT_FOUND;
}

Status coerce_cast(const Coercer *c, const Expr *e, const ValueType *to, int32_t location, const Expr **out)
{
    Status st = coerce_expr(c, e, to, COERCE_EXPLICIT, EXPR_FORM_CAST_EXPLICIT, location, out);
    st = st == ST_NOT_FOUND ? cast_bytes(c, e, to, location, out) : st;
    if (st == ST_NOT_FOUND) {
        st = err_set(c->b.cx->err, ST_CANNOT_COERCE, "cannot cast type %s to %s", type_text(type_declared(&e->type)).s,
                     type_text(type_declared(to)).s);
        err_position(c->b.cx->err, (location >= 0 ? location : expr_leftmost(e)) + 1);
    }
    return st;
}

Status coerce_boolean(const Coercer *c, const Expr *e, const char *what, const Expr **out)
{
    ValueType boolean = value_type_of(OID_BOOL);
    if (e->facts & EXPR_HAS_SET) {
        Status st = err_set(c->b.cx->err, ST_DATATYPE_MISMATCH, "argument of %s must not return a set", what);
        err_position(c->b.cx->err, e->location + 1);
        return st;
    }
    Status st = coerce_expr(c, e, &boolean, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, e->location, out);
    if (st == ST_NOT_FOUND) {
        st = err_set(c->b.cx->err, ST_DATATYPE_MISMATCH, "argument of %s must be type boolean, not type %s", what,
                     type_text(type_declared(&e->type)).s);
        err_position(c->b.cx->err, expr_leftmost(e) + 1);
    }
    return st;
}

Status coerce_known(const Coercer *c, const Expr *e, const Expr **out)
{
    ValueType text = value_type_of(OID_TEXT);
    *out = e;
    return e->type.oid == OID_UNKNOWN
               ? coerce_expr(c, e, &text, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, e->location, out)
               : ST_OK;
}

/* ---- lists ---- */

static Status cannot_match(const Coercer *c, const char *what, Oid a, const Expr *b)
{
    Status st = err_set(c->b.cx->err, ST_DATATYPE_MISMATCH, "%s types %s and %s cannot be matched", what,
                        type_text(a).s, type_text(type_declared(&b->type)).s);
    err_position(c->b.cx->err, expr_leftmost(b) + 1);
    return st;
}

/*
 * The candidate is the first known type; a later one takes its place when it is preferred (or the candidate is not) and the candidate can
 * be converted to it but not the other way round (select_common_type).
 */
Status coerce_common_type(const Coercer *c, const Expr *const *exprs, uint32_t n, const char *what, Oid *out_type)
{
    Oid type = OID_UNKNOWN;
    for (uint32_t i = 0; i < n; i++) {
        Oid next = exprs[i]->type.oid;
        if (next == OID_UNKNOWN || next == type) {
            continue;
        }
        if (type == OID_UNKNOWN) {
            type = next;
            continue;
        }
        if (type_category(next) != type_category(type)) {
            return cannot_match(c, what, type, exprs[i]);
        }
        if (!type_by_oid(type)->preferred && coerce_possible(type, next, COERCE_IMPLICIT) &&
            !coerce_possible(next, type, COERCE_IMPLICIT)) {
            type = next;
        }
    }
    *out_type = type == OID_UNKNOWN ? OID_TEXT : type;
    return ST_OK;
}

Status coerce_target(const Coercer *c, const Expr *const *exprs, uint32_t n, Oid type, ValueType *out)
{
    *out = value_type_of(type);
    for (uint32_t i = 0; i < n && type_holds_records(type); i++) {
        const ValueType *t = &exprs[i]->type;
        const CastRow *forth = NULL, *back = NULL;
        if (t->oid == OID_UNKNOWN) {
            continue;
        }
        const bool is_composite = type_is_composite_or_array(t), differs = out->domain != 0 && out->domain != t->domain;
        TRY(is_composite && differs ? coerce_find_user_cast(c, out, t, COERCE_IMPLICIT, &forth) : ST_OK);
        TRY(is_composite && differs ? coerce_find_user_cast(c, t, out, COERCE_IMPLICIT, &back) : ST_OK);
        bool is_parent = false, is_child = false;
        if (differs && type_is_composite(t)) {
            TRY(parent_row_applies(c, out->domain, t->domain, &is_parent));
            TRY(parent_row_applies(c, t->domain, out->domain, &is_child));
        }
        if (!is_composite || (differs && forth == NULL && back == NULL && !is_parent && !is_child)) {
            out->domain = 0;
            break;
        }
        out->domain = back == NULL && !is_child ? t->domain : out->domain;
    }
    return ST_OK;
}

Status coerce_all(const Coercer *c, const Expr **exprs, uint32_t n, Oid type, const char *what)
{
    bool are_alike = true; /* Only then do composite values keep their domain. */
    for (uint32_t i = 0; i < n; i++) {
        const ValueType *t = &exprs[i]->type;
        are_alike &= t->oid == type && type_is_composite(t) && t->domain == exprs[0]->type.domain;
    }
    if (are_alike) {
        return expr_unify(&c->b, exprs, n);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(leave_record_domain(c, &exprs[i]));
    }
    ValueType to;
    TRY(coerce_target(c, exprs, n, type, &to));
    for (uint32_t i = 0; i < n; i++) {
        Status st =
            coerce_expr(c, exprs[i], &to, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, exprs[i]->location, &exprs[i]);
        if (st == ST_NOT_FOUND) {
            st = err_set(c->b.cx->err, ST_CANNOT_COERCE, "%s could not convert type %s to %s", what,
                         type_text(type_declared(&exprs[i]->type)).s, type_text(type).s);
            err_position(c->b.cx->err, expr_leftmost(exprs[i]) + 1);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    return expr_unify(&c->b, exprs, n);
}

/* ---- composite types through polymorphic functions ---- */

Status coerce_shared_composite(const Coercer *c, const Expr *const *exprs, uint32_t n, Oid as, Oid *out_domain)
{
    Oid shared = 0;
    bool agree = type_holds_records(as);
    for (uint32_t i = 0; i < n && agree; i++) {
        const ValueType *t = &exprs[i]->type;
        Oid own = t->domain;
        if (!type_holds_records(t->oid)) {
            continue;
        }
        TRY(own != 0 && t->oid != as ? c->counterpart(c->param_arg, t, &own) : ST_OK);
        TRY(as == OID_RECORD_ARRAY ? catalog_below_domains(c->b.cx, c->view, own, &own) : ST_OK);
        agree = own != 0 && (shared == 0 || shared == own);
        shared = own;
    }
    *out_domain = agree ? shared : 0;
    return ST_OK;
}

Status coerce_keep_composite(const Coercer *c, const Expr *const *exprs, uint32_t n, const Expr **io)
{
    Oid type;
    TRY(coerce_shared_composite(c, exprs, n, (*io)->type.oid, &type));
    return type != 0 ? expr_of_composite(&c->b, *io, type, io) : ST_OK;
}
