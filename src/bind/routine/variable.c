/*
 * bind/routine/variable.c: names that may be columns or variables (variable.h).
 */
#include "bind/routine/variable.h"

#include <stdio.h>

#include "base/guard.h"
#include "bind/modify/modify_int.h"

bool bind_sees_variables(const Binder *b)
{
    const BindVariables *variables = b->env->variables;
    return variables != NULL && b->stored == (variables->conflict == BIND_STORED_QUERY) && b->inlined == NULL;
}

/* ---- variables as expressions ---- */

static Status parameter(Binder *b, uint32_t number, const ValueType *type, int32_t location, const Expr **out)
{
    ASSERT(number > 0);
    while (b->params.n < number) {
        TRY(PUSH(b, &b->params, value_type_of(OID_BOOL)));
    }
    b->params.v[number - 1] = *type;
    return expr_param(&b->c.b, EXPR_PARAM_EXTERN, number, type, location, out);
}

/* Returns the index of the field called `name`, or v->n_fields if there is none. It tries the index `likely` first. */
static uint32_t field_named(const BindVariable *v, const char *name, uint32_t likely)
{
    uint32_t at = likely < v->n_fields && strcmp(v->field_names[likely], name) == 0 ? likely : 0;
    while (at < v->n_fields && strcmp(v->field_names[at], name) != 0) {
        at++;
    }
    return at;
}

/* Has the variable's type lost an attribute while the routine ran? Its fields then stand at other places. */
static Status find_shift(Binder *b, const BindVariable *v, CatComposite *out_type, bool *out_is)
{
    const BindCatalog *c = b->env->catalog;
    TRY(c->composite(c->arg, b->cx, v->type.domain, out_type));
    *out_is = out_type->n < v->n_fields;
    for (uint32_t i = 0; i < out_type->n; i++) {
        const uint32_t at = field_named(v, out_type->names[i], i);
        *out_is |= at != i && at < v->n_fields;
    }
    return ST_OK;
}

/* Takes the variable's fields by the names of its type's present attributes. */
static Status record_by_names(Binder *b, const BindVariable *v, const CatComposite *type, const Expr *const *own,
                              int32_t location, const Expr **out)
{
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, type->n + 1U);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, type->n + 1U);
    if (fields == NULL || names == NULL) {
        return ctx_nomem(b->cx, type->n * sizeof *fields);
    }
    for (uint32_t i = 0; i < type->n; i++) {
        const uint32_t at = field_named(v, type->names[i], i);
        names[i] = arena_strdup(b->c.b.arena, type->names[i]);
        TRY(names[i] != NULL ? ST_OK : ctx_nomem(b->cx, CAT_NAME_MAX));
        fields[i] = at < v->n_fields ? own[at] : NULL;
        TRY(fields[i] == NULL ? expr_const_null(&b->c.b, &type->types[i], &fields[i]) : ST_OK);
    }
    TRY(expr_row(&b->c.b, fields, names, type->n, location, out));
    TRY(expr_of_composite(&b->c.b, *out, v->type.domain, out));
    return PUSH(b, &b->shapes, ((RecordShape){.row = *out, .names = names}));
}

static Status record_of_parts(Binder *b, const BindVariable *v, int32_t location, const Expr **out)
{
    const ValueType boolean = value_type_of(OID_BOOL);
    const Expr *witness = NULL;
    const Expr **fields = ARENA_ARRAY(b->c.b.arena, const Expr *, v->n_fields + 1u);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, v->n_fields + 1u);
    if (fields == NULL || names == NULL) {
        return ctx_nomem(b->cx, v->n_fields * sizeof *fields);
    }
    for (uint32_t i = 0; i < v->n_fields; i++) {
        names[i] = arena_strdup(b->c.b.arena, v->field_names[i]);
        if (names[i] == NULL) {
            return ctx_nomem(b->cx, strlen(v->field_names[i]));
        }
        TRY(parameter(b, v->number + 1 + i, &v->field_types[i], location, &fields[i]));
    }
    CatComposite type = {0};
    bool is_shifted = false;
    TRY(v->type.domain != 0 ? find_shift(b, v, &type, &is_shifted) : ST_OK);
    if (is_shifted) {
        TRY(record_by_names(b, v, &type, fields, location, out));
    } else {
        TRY(expr_row(&b->c.b, fields, names, v->n_fields, location, out));
        TRY(expr_of_composite(&b->c.b, *out, v->type.domain, out));
        TRY(PUSH(b, &b->shapes, ((RecordShape){.row = *out, .names = names})));
    }
    TRY(parameter(b, v->number, &boolean, location, &witness));
    return bind_record_guard(b, witness, out);
}

/* Replaces *io by its field, or else by the call of the function that has this name. */
static Status select_field(Binder *b, Scope *s, Str name, int32_t location, const Expr **io)
{
    ASSERT(*io != NULL && s != NULL);
    const Expr *whole = *io, *field = NULL;
    const Oid type = type_declared(&whole->type);
    if (whole->type.oid != OID_RECORD) {
        return bind_error(b, location, ST_WRONG_OBJECT_TYPE,
                          "column notation .%s applied to type %s, which is not a composite type", name.p,
                          type_text(type).s);
    }
    TRY(bind_open_record(b, io));
    field = bind_record_field(b, *io, name.p);
    if (field == NULL) {
        TRY(bind_field_as_function(b, s, whole, name, &field));
    }
    *io = field;
    return field != NULL ? ST_OK
                         : bind_error(b, location, ST_UNDEFINED_COLUMN, "column \"%s\" not found in data type %s",
                                      name.p, type_text(type).s);
}

/* *out is NULL if the names denote no variable. */
static Status variable(Binder *b, Scope *s, const Str *names, uint32_t n, int32_t location, const Expr **out)
{
    const BindVariables *variables = b->env->variables;
    BindVariable v = {0};
    uint32_t used = 0;
    *out = NULL;
    const Status st = variables->find(variables->arg, names, n, &used, &v);
    if (st != ST_OK) {
        err_position(b->cx->err, location + 1);
    }
    if (st != ST_OK || used == 0) {
        return st;
    }
    TRY(v.in_parts ? record_of_parts(b, &v, location, out) : parameter(b, v.number, &v.type, location, out));
    for (uint32_t i = used; i < n; i++) {
        TRY(select_field(b, s, names[i], location, out));
    }
    return ST_OK;
}

Status bind_numbered_variable(Binder *b, const AstParamRef *p, const Expr **out)
{
    char name[16];
    const Str text = {name, (size_t)snprintf(name, sizeof name, "$%d", p->number)};
    TRY(variable(b, NULL, &text, 1, p->node.location, out));
    return *out != NULL ? ST_OK
                        : bind_error(b, p->node.location, ST_UNDEFINED_PARAMETER, "there is no parameter %s", name);
}

/* ---- columns or variables ---- */

static bool names_variable(const Binder *b, const AstColumnRef *ref)
{
    const BindVariables *variables = b->env->variables;
    uint32_t used = 0;
    return variables->find(variables->arg, ref->names.items, ref->names.count, &used, NULL) == ST_OK && used > 0;
}

static bool may_be_variable(const Binder *b, const AstColumnRef *ref)
{
    return bind_sees_variables(b) && ref->names.count > 0;
}

bool bind_names_variable(const Binder *b, const AstColumnRef *ref)
{
    return may_be_variable(b, ref) && names_variable(b, ref);
}

static bool prefers_variable(const Binder *b, const AstColumnRef *ref)
{
    return b->env->variables->conflict == BIND_USE_VARIABLE && names_variable(b, ref);
}

static Status ambiguous(Binder *b, const AstColumnRef *ref)
{
    StrBuf name;
    strbuf_init(&name, b->cx->budget);
    for (uint32_t i = 0; i < ref->names.count; i++) {
        strbuf_printf(&name, "%s%s", i > 0 ? "." : "", ref->names.items[i].p);
    }
    const Status st = bind_error(b, ref->node.location, ST_AMBIGUOUS_COLUMN, "column reference \"%s%s\" is ambiguous",
                                 name.failed ? "" : name.p, ref->star ? ".*" : "");
    err_detail(b->cx->err, "It could refer to either a PL/pgSQL variable or a table column.");
    strbuf_done(&name);
    return st;
}

/* `as_column` is the outcome of binding the reference to the FROM items. *out_variable stays NULL if that stands. */
static Status decide(Binder *b, Scope *s, const AstColumnRef *ref, Status as_column, const Expr **out_variable)
{
    if (as_column == ST_OK) {
        const bool conflicts = b->env->variables->conflict == BIND_CONFLICT_ERROR && names_variable(b, ref);
        return conflicts ? ambiguous(b, ref) : ST_OK;
    }
    if (as_column != ST_UNDEFINED_COLUMN && as_column != ST_UNDEFINED_TABLE) {
        return as_column;
    }
    Error *missing = ARENA_NEW(b->c.b.arena, Error);
    if (missing == NULL) {
        return as_column;
    }
    err_copy(missing, b->cx->err);
    err_clear(b->cx->err);
    const Status st = variable(b, s, ref->names.items, ref->names.count, ref->node.location, out_variable);
    if (st == ST_OK && *out_variable == NULL) {
        err_copy(b->cx->err, missing);
        return as_column;
    }
    return st;
}

/* Without FROM items a name can only be a variable, and no error of a missing column needs to be made first. */
static bool has_no_columns(const Scope *s)
{
    while (s != NULL && s->names.n == 0) {
        s = s->parent;
    }
    return s == NULL;
}

static Status variable_first(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out)
{
    return has_no_columns(s) || prefers_variable(b, ref)
               ? variable(b, s, ref->names.items, ref->names.count, ref->node.location, out)
               : ST_OK;
}

/* The parser reads SYSTEM_USER as a name, so that a column may keep it. */
static Status name_system_user(Binder *b, const Scope *s, const AstColumnRef *ref, Status st, const Expr **out)
{
    const Status no_column = s->place == PLACE_DEFAULT ? ST_FEATURE_NOT_SUPPORTED : ST_UNDEFINED_COLUMN;
    if (st != no_column || ref->names.count != 1 || !str_eq(ref->names.items[0], STR_LIT("system_user"))) {
        return st;
    }
    err_clear(b->cx->err);
    TRY(bind_require_format(b, "SYSTEM_USER"));
    return bind_call(b, "system_user", NULL, 0, ref->node.location, out);
}

Status scope_column_ref(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out, Target *out_target)
{
    const Expr *v = NULL;
    if (!may_be_variable(b, ref)) {
        return name_system_user(b, s, ref, scope_from_column(b, s, ref, out, out_target), out);
    }
    TRY(variable_first(b, s, ref, &v));
    TRY(v == NULL
            ? name_system_user(b, s, ref, decide(b, s, ref, scope_from_column(b, s, ref, out, out_target), &v), out)
            : ST_OK);
    if (v != NULL) {
        *out = v;
    }
    return ST_OK;
}

Status scope_row(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out)
{
    const Expr *v = NULL;
    if (!may_be_variable(b, ref)) {
        return scope_from_row(b, s, ref, out);
    }
    TRY(variable_first(b, s, ref, &v));
    TRY(v == NULL ? decide(b, s, ref, scope_from_row(b, s, ref, out), &v) : ST_OK);
    if (v != NULL) {
        *out = v;
    }
    return ST_OK;
}

Status scope_star(Binder *b, Scope *s, const AstColumnRef *ref, Targets *out)
{
    const Expr *v = NULL;
    if (!may_be_variable(b, ref)) {
        return scope_from_star(b, s, ref, out);
    }
    TRY(variable_first(b, s, ref, &v));
    TRY(v == NULL ? decide(b, s, ref, scope_from_star(b, s, ref, out), &v) : ST_OK);
    if (v == NULL) {
        return ST_OK;
    }
    const Oid type = type_declared(&v->type);
    TRY(bind_open_record(b, &v));
    const char *const *names = bind_record_names(b, v);
    if (names == NULL) {
        return bind_error(b, ref->node.location, ST_WRONG_OBJECT_TYPE, "type %s is not composite", type_text(type).s);
    }
    for (uint32_t i = 0; i < v->nargs; i++) {
        const Target target = {.expr = v->args[i], .name = names[i]};
        TRY(PUSH(b, out, target));
    }
    return ST_OK;
}

/* ---- expressions without a statement ---- */

Status bind_assigned(Binder *b, const Expr *e, const ValueType *to, const Expr **out)
{
    const ValueType text = value_type_of(OID_TEXT);
    const Expr *cast = NULL;
    /* A value of the domain is not checked again: a query without a row, or an outer join, may have made it NULL. */
    if (to->domain != 0 && e->type.domain == to->domain && e->type.oid == to->oid && !type_holds_records(to->oid) &&
        (e->kind == EXPR_PARAM || e->kind == EXPR_FIELD)) {
        return expr_rep(&b->c.b, e, to, out);
    }
    /* A record of unknown fields may be NULL, so it is not taken apart. */
    const bool is_opaque = e->type.oid == OID_RECORD && e->kind != EXPR_ROW && e->type.domain != to->domain;
    Status st = is_opaque && type_is_composite(to)
                    ? ST_NOT_FOUND
                    : coerce_expr(&b->c, e, to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, &cast);
    if (st == ST_NOT_FOUND) {
        /* The cast of a boolean to text spells it out, which its output function does not. */
        TRY(e->type.oid == OID_BOOL ? bind_call(b, "boolout", &e, 1, -1, &e) : ST_OK);
        TRY(expr_cast(&b->c.b, e, &text, EXPR_FORM_CAST_EXPLICIT, true, -1, &e));
        ValueType unmodified = *to;
        if (to->domain == 0 && to->typmod != -1) {
            unmodified = value_type_of(to->oid);
        }
        TRY(coerce_cast(&b->c, e, &unmodified, -1, &e));
        st = coerce_expr(&b->c, e, to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, &cast);
    }
    return st != ST_OK ? st : expr_rep(&b->c.b, cast, to, out);
}

static bool needs_statement(const Binder *b, const Scope *s, const Expr *e)
{
    const uint16_t of_queries =
        EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK | EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW | EXPR_HAS_SET;
    return (e->facts & of_queries) != 0 || s->record_sets.n > 0 || b->relations.n > 0;
}

static Status simple_expr(Binder *b, AstNode *node, const BindDestination *to, const Expr **out)
{
    const Expr *e = NULL;
    Scope *s = scope_new(b, NULL);
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(bind_expr_at(b, s, node, PLACE_SELECT, &e));
    if (needs_statement(b, s, e)) {
        return ST_OK;
    }
    if (to->part != NULL) {
        const Expr *whole = NULL;
        TRY(bind_expr(b, s, to->part->arg, &whole));
        TRY(modify_variable_part(b, s, to->part, whole, e, &e));
    }
    TRY(to->type != NULL ? bind_assigned(b, e, to->type, &e) : coerce_known(&b->c, e, &e));
    *out = needs_statement(b, s, e) ? NULL : e;
    return ST_OK;
}

Status bind_simple_expr(Ctx *cx, const BindEnv *env, AstNode *node, const BindDestination *to, const Expr **out)
{
    Frame frame = {0};
    Binder b = {.cx = cx, .env = env, .next_range = 1, .frame = &frame, .inlines = true};
    b.c = bind_coercer(&b);
    *out = NULL;
    const Status st = GUARDED(cx, simple_expr(&b, node, to, out));
    for (uint32_t i = 0; i < b.relations.n; i++) {
        env->catalog->release(env->catalog->arg, b.relations.v[i]);
    }
    if (st != ST_OK && cx->err->position > 0) {
        cx->err->position = parse_position(env->text, env->text_len, cx->err->position - 1);
    }
    return st;
}
