/*
 * expr/deparse.c: expressions as text (see deparse.h). The rules are those of PostgreSQL's ruleutils.c; where one
 * surprises, its reason is named.
 */
#include "expr/deparse.h"

#include "base/try.h"
#include "base/work.h"
#include "expr/deparse_json.h"
#include "expr/expr_int.h"
#include "os/thread.h"
#include "parse/keywords.h"
#include "types/array/array.h"
#include "types/array/record.h"
#include "types/user_fn.h"
#include "types/ops.h"
#include "types/system_row.h"

typedef struct Deparse {
    Ctx *cx;
    const ExprNames *names;
    bool pretty;
    int indent;
    StrBuf *out;
    FnCtx fx;
    Arena scratch;
    const Expr *case_value; /* is written for EXPR_CASE_VALUE; may be NULL */
} Deparse;

static Status put_type(Deparse *d, const ValueType *t, bool literal);

/* show_implicit: casts that were not written are shown here, because the operator or function chosen depends on them. */
static Status put(Deparse *d, const Expr *e, bool show_implicit);
/* As a sort key: a constant with its type, a call in parentheses. */
static Status put_key(Deparse *d, const Expr *e);

static const Expr *shown(const Expr *e)
{
    while ((e->kind == EXPR_CALL && e->op == EXPR_FORM_REP) || (e->kind == EXPR_DOMAIN && e->u.domain->of_fields) ||
           (e->kind == EXPR_COLLATE && e->op != 0) ||
           (e->kind == EXPR_CALL && user_fn_casts_parts(user_fn(e->u.call->call.fn)))) {
        e = e->args[0];
    }
    return e;
}

/* ---- where pretty text needs parentheses ---- */

static bool is_cast(const Expr *e)
{
    return e->kind == EXPR_CALL && (e->op == EXPR_FORM_CAST_EXPLICIT || e->op == EXPR_FORM_CAST_IMPLICIT);
}

static bool is_operator(const Expr *e)
{
    return e->kind == EXPR_CALL && e->op == EXPR_FORM_OPERATOR;
}

static const UserFn *user_operator_of(const Expr *e)
{
    return is_operator(e) ? user_fn(e->u.call->call.fn) : NULL;
}

/* 1 for + and -, 2 for * / %, 0 for all others: nobody remembers their precedence. */
static int arithmetic_level(const Expr *e)
{
    const OperRow *o = is_operator(e) ? oper_by_oid(e->u.call->oper) : NULL;
    if (o == NULL || o->name[1] != '\0' || e->nargs != 2) {
        return 0;
    }
    return strchr("+-", o->name[0]) != NULL ? 1 : strchr("*/%", o->name[0]) != NULL ? 2 : 0;
}

static bool operator_is_simple(const Expr *e, const Expr *parent)
{
    int own = arithmetic_level(e);
    int above = arithmetic_level(parent);
    if (own == 0 || above == 0) {
        return false;
    }
    return own > above || (own == above && shown(parent->args[0]) == e);
}

/* A construct that delimits what stands in it. */
static bool delimits(const Expr *parent)
{
    switch (parent->kind) {
    case EXPR_CALL: return !is_cast(parent) && !is_operator(parent) && parent->op != EXPR_FORM_SQL;
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_ARRAY:
    case EXPR_ROW:
    case EXPR_COALESCE:
    case EXPR_MIN_MAX:
    case EXPR_NULLIF:
    case EXPR_AGGREGATE:
    case EXPR_WINDOW:
    case EXPR_SET:
    case EXPR_CASE: return true;
    default: return false;
    }
}

static bool is_simple(const Expr *e, const Expr *parent)
{
    e = shown(e);
    switch (e->kind) {
    case EXPR_CALL:
        if (is_operator(e)) { /* casts bind tightly, and put what is in them in parentheses */
            return is_operator(parent) ? operator_is_simple(e, parent) : delimits(parent);
        }
        return true;
    case EXPR_AND:
    case EXPR_NOT: return delimits(parent) && parent->kind != EXPR_NOT;
    case EXPR_OR: return delimits(parent) && parent->kind != EXPR_NOT && parent->kind != EXPR_AND;
    case EXPR_DISTINCT:
    case EXPR_NULL_TEST:
    case EXPR_FIELDS_TEST:
    case EXPR_SUBLINK:
    case EXPR_BOOL_TEST: return delimits(parent);
    case EXPR_ANY_ALL:
    case EXPR_ROW_COMPARE:
    case EXPR_COLLATE: return false;
    default: return true;
    }
}

/* Who wants the base type of a domain's value gets it by a cast, which is shown. */
static Status put_as_base(Deparse *d, const Expr *e)
{
    ValueType base = e->type;
    base.domain = 0;
    base.typmod = -1;
    strbuf_puts(d->out, d->pretty ? "" : "(");
    Status st = put(d, e, false);
    strbuf_puts(d->out, d->pretty ? "" : ")");
    return st == ST_OK ? put_type(d, &base, false) : st;
}

static Status put_operand(Deparse *d, const Expr *e, const Expr *parent, bool show_implicit)
{
    const UserFn *u = user_operator_of(parent);
    bool base = u != NULL ? !type_has_domain(&u->args[e != parent->args[0]].type)
                          : is_operator(parent) || parent->kind == EXPR_ANY_ALL || parent->kind == EXPR_DISTINCT;
    e = shown(e)->kind == EXPR_CASE_VALUE && d->case_value != NULL ? d->case_value : e;
    const Expr *value = shown(e);
    if (base && type_has_domain(&value->type)) {
        return put_as_base(d, value);
    }
    bool parens = d->pretty && !is_simple(e, parent);
    strbuf_puts(d->out, parens ? "(" : "");
    Status st = put(d, e, show_implicit);
    strbuf_puts(d->out, parens ? ")" : "");
    return st;
}

/* Not when its parameters take any type. */
static bool takes_base(const FnRow *fn)
{
    const TypeRow *first = fn->nargs > 0 ? type_by_oid(fn->args[0]) : NULL;
    return first != NULL && first->kind != 'p';
}

static void open_paren(Deparse *d)
{
    strbuf_puts(d->out, d->pretty ? "" : "(");
}
static void close_paren(Deparse *d)
{
    strbuf_puts(d->out, d->pretty ? "" : ")");
}

/* One of several values; `base`: they are taken as of the base type if they are of a domain. */
static Status put_value(Deparse *d, const Expr *e, bool base)
{
    return base && type_has_domain(&shown(e)->type) ? put_as_base(d, shown(e)) : put(d, e, true);
}

static Status put_list(Deparse *d, const Expr *const *args, uint32_t n, bool base, const char *last_prefix)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        strbuf_puts(d->out, i > 0 ? ", " : "");
        strbuf_puts(d->out, i + 1 == n ? last_prefix : "");
        st = put_value(d, args[i], base);
    }
    return st;
}

/* Among the fields of a row, t.* without a cast would stand for all its columns. */
static Status put_fields(Deparse *d, const Expr *const *fields, uint32_t n, bool base)
{
    for (uint32_t i = 0; i < n; i++) {
        strbuf_puts(d->out, i > 0 ? ", " : "");
        TRY(put_value(d, fields[i], base));
        TRY(d->out->len > 0 && d->out->p[d->out->len - 1] == '*' ? put_type(d, &fields[i]->type, false) : ST_OK);
    }
    return ST_OK;
}

static Status put_row_of(Deparse *d, const Expr *const *fields, uint32_t n)
{
    strbuf_puts(d->out, "ROW(");
    TRY(put_fields(d, fields, n, false));
    strbuf_putc(d->out, ')');
    return ST_OK;
}

/* ---- constants ---- */

static void put_literal(StrBuf *out, const char *p, size_t len, bool escapes_backslashes)
{
    const bool escapes = escapes_backslashes && memchr(p, '\\', len) != NULL;
    strbuf_puts(out, escapes ? "E'" : "'");
    for (size_t i = 0; i < len; i++) {
        strbuf_append(out, &p[i], p[i] == '\'' || (escapes && p[i] == '\\'));
        strbuf_putc(out, p[i]);
    }
    strbuf_putc(out, '\'');
}

/* With hooks that know it by its name of today; else by OID, as the binder reads it (typename.c), `literal`: behind an enum's key, or a record that may hold some. */
static Status put_user_type(Deparse *d, const ValueType *t, bool literal)
{
    Oid oid = type_declared(t);
    const NameHooks *hooks = d->names->hooks;
    bool found = false;
    Status st = hooks != NULL ? hooks->reg_out(hooks->arg, &d->fx, OID_REGTYPE, oid, d->out, &found) : ST_OK;
    if (st == ST_OK && !found) {
        bool by_key = literal && (t->oid >= OID_ENUM_FIRST || type_is_composite(t));
        strbuf_printf(d->out, "pg_catalog.\"%c%u\"", by_key ? '=' : '#', oid);
    }
    type_add_modifier(oid, t->typmod, d->out);
    return st;
}

void expr_put_type(const ValueType *t, StrBuf *out)
{
    if (t->typmod < 0 && (t->oid == OID_BPCHAR || type_element(t->oid) == OID_BPCHAR)) {
        strbuf_puts(out, t->oid == OID_BPCHAR ? "bpchar" : "bpchar[]"); /* "character" would be character(1) */
    } else if (t->typmod < 0 && (t->oid == OID_BIT || type_element(t->oid) == OID_BIT)) {
        strbuf_puts(out, t->oid == OID_BIT ? "\"bit\"" : "\"bit\"[]"); /* likewise */
    } else {
        type_format(t->oid, t->typmod, out);
    }
}

static Status put_type(Deparse *d, const ValueType *t, bool literal)
{
    strbuf_puts(d->out, "::");
    if (type_declared(t) >= OID_FIRST_NORMAL || type_is_system_row(t)) {
        return put_user_type(d, t, literal);
    }
    expr_put_type(t, d->out);
    return ST_OK;
}

Status expr_deparse_type(Ctx *cx, const ValueType *t, const NameHooks *hooks, StrBuf *out)
{
    const ExprNames names = {.hooks = hooks};
    Deparse d = {.cx = cx, .names = &names, .out = out, .fx = {.cx = cx, .arena = cx->arena}};
    if (type_declared(t) >= OID_FIRST_NORMAL || type_is_system_row(t)) {
        return put_user_type(&d, t, false);
    }
    expr_put_type(t, out);
    return ST_OK;
}

/* Does the lexer give the text this type by itself? */
static bool types_itself(const ValueType *t, Str text)
{
    bool digit = text.len > 0 && text.p[0] >= '0' && text.p[0] <= '9';
    if (t->oid == OID_INT4) {
        return digit;
    }
    bool fraction = false;
    for (size_t i = 0; i < text.len; i++) {
        fraction = fraction || text.p[i] == '.' || text.p[i] == 'e' || text.p[i] == 'E';
    }
    return t->oid == OID_NUMERIC && digit && fraction;
}

/* The type behind ROW(...). In stored text its modifiers are the numbers of the attributes; 0 stands for none. */
static Status put_row_type(Deparse *d, const ValueType *t, bool literal)
{
    ExprAttributes a;
    TRY(put_type(d, t, literal));
    if (d->names->attributes == NULL) {
        return ST_OK;
    }
    TRY(d->names->attributes(d->names->arg, t->domain, &a));
    strbuf_puts(d->out, a.n == 0 ? "(0" : "(");
    for (uint32_t i = 0; i < a.n; i++) {
        strbuf_printf(d->out, "%s%d", i > 0 ? ", " : "", a.numbers[i]);
    }
    strbuf_putc(d->out, ')');
    return ST_OK;
}

static Status put_const(Deparse *d, const Expr *e, bool label);

/* The types of the fields are the composite type's business: the hooks do not hear of them. */
static Status put_const_fields(Deparse *d, const Expr *e)
{
    ExprAttributes a;
    RecordField field;
    ExprNames names = *d->names;
    Deparse inner = {.cx = d->cx, .names = &names, .out = d->out, .fx = d->fx};
    RecordWalk walk = record_walk(e->u.value);
    names.hooks = NULL;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(names.attributes(names.arg, e->type.domain, &a));
    for (uint32_t i = 0; i < a.n && record_next(&walk, &field); i++) {
        ExprValue value;
        memcpy(&value, field.value, sizeof value);
        Expr c = {.kind = EXPR_CONST, .type = field.type, .u.value = &value};
        const bool is_typed =
            names.element != NULL ? type_is_composite_or_array(&a.types[i]) : type_is_composite(&a.types[i]);
        c.type.domain = is_typed ? a.types[i].domain : 0;
        strbuf_puts(d->out, i > 0 ? ", " : "");
        strbuf_puts(d->out, field.is_null ? "NULL" : "");
        TRY(field.is_null ? ST_OK : put_const(&inner, &c, true));
    }
    return ST_OK;
}

/* Field by field, since the attributes of a type in it may change as well. */
static Status put_stored_record(Deparse *d, const Expr *e)
{
    strbuf_puts(d->out, "ROW(");
    TRY(put_const_fields(d, e));
    strbuf_putc(d->out, ')');
    return put_row_type(d, &e->type, true);
}

static Status put_dimension(Deparse *d, const ArrayView *a, const ValueType *type, int dimension, uint32_t *io_at)
{
    if (dimension == a->ndim) {
        ExprValue value;
        const uint32_t at = (*io_at)++;
        const Expr element = {.kind = EXPR_CONST, .type = *type, .u.value = array_is_null(a, at) ? NULL : &value};
        if (element.u.value != NULL) {
            array_element(a, at, &value);
        }
        return put_const(d, &element, true);
    }
    for (int32_t i = 0; i < a->dims[dimension]; i++) {
        strbuf_puts(d->out, i == 0 ? "ARRAY[" : ", ");
        TRY(put_dimension(d, a, type, dimension + 1, io_at));
    }
    strbuf_putc(d->out, ']');
    return ST_OK;
}

/* Unless all are 1, they follow ARRAY[...] as the modifiers of its type (bind/stored/stored_row.c). */
static Status put_lower_bounds(Deparse *d, const ArrayView *a, const ValueType *type)
{
    bool are_default = true;
    for (int i = 0; i < a->ndim; i++) {
        are_default &= a->lower[i] == 1;
    }
    if (are_default) {
        return ST_OK;
    }
    TRY(put_type(d, type, false));
    for (int i = 0; i < a->ndim; i++) {
        strbuf_printf(d->out, "%s'%d'", i == 0 ? "(" : ", ", a->lower[i]);
    }
    strbuf_putc(d->out, ')');
    return ST_OK;
}

/* The literal of an array of composite values would not follow the attributes of their type. ARRAY[...] does. */
static Status put_stored_records(Deparse *d, const Expr *e)
{
    ArrayView a;
    ValueType type = value_type_of(OID_RECORD);
    uint32_t at = 0;
    array_view(&e->u.value->str, &a);
    TRY(d->names->element != NULL ? d->names->element(d->names->arg, e->type.domain, &type.domain) : ST_OK);
    if (type.domain != 0) {
        TRY(put_dimension(d, &a, &type, 0, &at));
        return put_lower_bounds(d, &a, &e->type);
    }
    Status st =
        err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED, "a definition cannot have a literal array of composite values");
    err_hint(d->cx->err, "Write it as ARRAY[...].");
    return st;
}

static bool is_empty_array(const Expr *e)
{
    ArrayView a;
    array_view(&e->u.value->str, &a);
    return a.n == 0;
}

static void drop_added_zeros(const Expr *constant, StrBuf *text)
{
    const char *point = constant->added_zeros > 0 ? memchr(text->p, '.', text->len) : NULL; /* NaN has none. */
    if (point != NULL) {
        ASSERT(point + constant->added_zeros < text->p + text->len);
        text->len -= constant->added_zeros;
        text->len -= text->p[text->len - 1] == '.';
    }
}

static Status put_const(Deparse *d, const Expr *e, bool label)
{
    StrBuf text;
    if (e->u.value == NULL) {
        strbuf_puts(d->out, "NULL");
        return label ? put_type(d, &e->type, true) : ST_OK;
    }
    if (d->names->hides_constants) {
        strbuf_puts(d->out, "'***'");
        return ST_OK;
    }
    if (type_is_composite(&e->type) && d->names->attributes != NULL) {
        return put_stored_record(d, e);
    }
    if (type_is_composite_or_array(&e->type) && d->names->attributes != NULL && !is_empty_array(e)) {
        return put_stored_records(d, e);
    }
    if (e->type.oid == OID_BOOL) {
        strbuf_puts(d->out, e->u.value->b ? "true" : "false");
        return ST_OK;
    }
    strbuf_init(&text, d->cx->budget);
    Status st = type_out(&d->fx, &e->type, e->u.value, &text);
    if (st == ST_OK && text.failed) {
        st = ctx_nomem(d->cx, text.len);
    }
    if (st == ST_OK) {
        drop_added_zeros(e, &text);
        bool bare = types_itself(&e->type, strbuf_str(&text));
        if (bare) {
            strbuf_append(d->out, text.p, text.len);
        } else {
            put_literal(d->out, text.p, text.len, d->names->escapes_backslashes);
        }
        if (label && e->type.oid != OID_UNKNOWN && (!bare || (e->type.oid == OID_NUMERIC && e->type.typmod >= 0))) {
            st = put_type(d, &e->type, true);
        }
    }
    strbuf_done(&text);
    return st;
}

/* ---- calls ---- */

/* The hooks write a signature, of which the name is wanted: what stands before the first parenthesis outside quotes. */
static Status put_user_name(Deparse *d, Oid reg_type, Oid oid, bool *out_found)
{
    const NameHooks *hooks = d->names->hooks;
    size_t end = d->out->len;
    *out_found = false;
    TRY(hooks != NULL ? hooks->reg_out(hooks->arg, &d->fx, reg_type, oid, d->out, out_found) : ST_OK);
    for (bool quoted = false; end < d->out->len && (quoted || d->out->p[end] != '('); end++) {
        quoted ^= d->out->p[end] == '"';
    }
    d->out->len = end;
    return ST_OK;
}

/* Does the search path find a user's function or operator before this built-in one? */
static Status is_hidden(Deparse *d, Oid reg_type, Oid oid, bool *out_is)
{
    static const char schema[] = "pg_catalog.";
    const size_t mark = d->out->len;
    *out_is = false;
    TRY(d->names->exact ? ST_OK : put_user_name(d, reg_type, oid, out_is));
    *out_is = *out_is && d->out->len - mark > strlen(schema) && memcmp(d->out->p + mark, schema, strlen(schema)) == 0;
    d->out->len = mark;
    return ST_OK;
}

/* A user's function has its name of today, or in stored text its OID (bind/routine/lookup.c). */
static Status put_function_name(Deparse *d, const FnRow *fn)
{
    bool found = false, hidden = false;
    if (fn->oid < OID_FIRST_NORMAL) {
        TRY(is_hidden(d, OID_REGPROCEDURE, fn->oid, &hidden));
        strbuf_puts(d->out, hidden ? "pg_catalog." : "");
        strbuf_put_ident(d->out, str_from(fn->name));
        return ST_OK;
    }
    TRY(put_user_name(d, OID_REGPROCEDURE, fn->oid, &found));
    if (!found) {
        strbuf_printf(d->out, "pg_catalog.\"#%u\"", fn->oid);
    }
    return ST_OK;
}

static Status put_operator_name(Deparse *d, Oid oid, const char *name)
{
    static const char word[] = "OPERATOR(";
    const size_t mark = d->out->len;
    bool found = false, hidden = false;
    TRY(oid < OID_FIRST_NORMAL ? is_hidden(d, OID_REGOPERATOR, oid, &hidden) : ST_OK);
    if (oid >= OID_FIRST_NORMAL || hidden) {
        strbuf_puts(d->out, word);
        TRY(put_user_name(d, OID_REGOPERATOR, oid, &found));
        if (!found) {
            strbuf_printf(d->out, "\"#%u\".%s", oid, name);
        }
        if (d->out->len - mark != strlen(word) + strlen(name)) { /* it has a schema */
            strbuf_putc(d->out, ')');
            return ST_OK;
        }
        d->out->len = mark;
    }
    strbuf_puts(d->out, name);
    return ST_OK;
}

static Status put_operator_of(Deparse *d, const ExprCall *call)
{
    const UserFn *u = user_fn(call->call.fn);
    return u != NULL ? put_operator_name(d, u->oper, u->oper_name)
                     : put_operator_name(d, call->oper, oper_by_oid(call->oper)->name);
}

static Status put_cast(Deparse *d, const Expr *e)
{
    const Expr *arg = shown(e->args[0]);
    Status st;
    if (arg->kind == EXPR_CONST && arg->type.oid == e->type.oid && arg->type.typmod == -1) {
        st = put_const(d, arg, false); /* the cast to the length says the type */
    } else {
        open_paren(d);
        st = put_operand(d, arg, e, false);
        close_paren(d);
    }
    return st == ST_OK ? put_type(d, &e->type, false) : st;
}

static Status put_domain(Deparse *d, const Expr *e, bool show_implicit)
{
    if (e->u.domain->of_fields || (e->op != EXPR_FORM_CAST_EXPLICIT && !show_implicit) ||
        deparse_json_has_domain(e->args[0], e->type.domain)) {
        return put(d, e->args[0], show_implicit);
    }
    open_paren(d);
    Status st = put_operand(d, shown(e->args[0]), e, false);
    close_paren(d);
    return st == ST_OK ? put_type(d, &e->type, false) : st;
}

static bool is_row_constructor(const Expr *e)
{
    return e->kind == EXPR_ROW && e->u.names == NULL && !type_is_composite(&e->type);
}

static Status put_operator(Deparse *d, const Expr *e)
{
    Status st = ST_OK;
    open_paren(d);
    if (e->nargs == 2) {
        st = put_operand(d, e->args[0], e, true);
        /* Without a cast, two row constructors would be read back as a comparison of their fields. */
        const bool are_rows = is_row_constructor(e->args[0]) && is_row_constructor(e->args[1]);
        strbuf_puts(d->out, are_rows ? "::record " : " ");
    }
    st = st == ST_OK ? put_operator_of(d, e->u.call) : st;
    strbuf_putc(d->out, ' ');
    const Expr *last = e->args[e->nargs - 1];
    if (st == ST_OK) {
        const bool must_parse_alike = d->names->exact || d->names->place == EXPR_IS_KEY; /* - 1 would be a position */
        bool literal = e->nargs == 1 && must_parse_alike && shown(last)->kind == EXPR_CONST;
        st = literal ? put_key(d, last) : put_operand(d, last, e, true);
    }
    close_paren(d);
    return st;
}

/* The word of EXTRACT's field; NULL: not a constant that can stand there. */
static bool put_extract_field(Deparse *d, const Expr *field)
{
    field = shown(field);
    if (!expr_is_const(field) || field->u.value == NULL) {
        return false;
    }
    Str s = strview_str(&field->u.value->str);
    bool is_word = s.len > 0;
    for (size_t i = 0; i < s.len; i++) {
        is_word &= s.p[i] == '_' || ((s.p[i] | 0x20) >= 'a' && (s.p[i] | 0x20) <= 'z');
    }
    if (is_word) { /* Any other text would be read back as SQL, so it stays the argument of a plain call. */
        strbuf_append(d->out, s.p, s.len);
    }
    return is_word;
}

static Status put_parts(Deparse *d, const char *head, const Expr *e, const char *const *words, uint32_t n)
{
    Status st = ST_OK;
    strbuf_puts(d->out, head);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        strbuf_puts(d->out, words[i]);
        st = put(d, e->args[i], false);
    }
    strbuf_putc(d->out, ')');
    return st;
}

static Status put_at_time_zone(Deparse *d, const Expr *e)
{
    strbuf_putc(d->out, '(');
    Status st = put_operand(d, e->args[1], e, false);
    strbuf_puts(d->out, " AT TIME ZONE ");
    if (st == ST_OK) {
        st = put_operand(d, e->args[0], e, false);
    }
    strbuf_putc(d->out, ')');
    return st;
}

static Status put_trim(Deparse *d, const Expr *e, const char *side)
{
    Status st = ST_OK;
    strbuf_printf(d->out, "TRIM(%s", side);
    if (e->nargs == 2) {
        strbuf_putc(d->out, ' ');
        st = put(d, e->args[1], false);
    }
    strbuf_puts(d->out, " FROM ");
    if (st == ST_OK) {
        st = put(d, e->args[0], false);
    }
    strbuf_putc(d->out, ')');
    return st;
}

/* Returns the keyword that the grammar has turned into the second argument: "" without one, NULL if it is no keyword. */
static const char *normal_form(const Expr *e)
{
    static const char *const forms[] = {"NFC", "NFD", "NFKC", "NFKD"};
    if (e->u.call->written != NULL) {
        return "";
    }
    const Expr *form = shown(e->args[1]);
    for (size_t i = 0; expr_is_const(form) && form->u.value != NULL && i < ARRAY_LEN(forms); i++) {
        if (str_eq(strview_str(&form->u.value->str), str_from(forms[i]))) {
            return forms[i];
        }
    }
    return NULL;
}

static Status put_normalize(Deparse *d, const Expr *e, const char *form)
{
    strbuf_puts(d->out, "NORMALIZE(");
    TRY(put(d, e->args[0], false));
    strbuf_printf(d->out, "%s%s)", form[0] != '\0' ? ", " : "", form);
    return ST_OK;
}

static Status put_is_normalized(Deparse *d, const Expr *e, const char *form)
{
    const bool is_compound = d->pretty && shown(e->args[0])->nargs > 0;
    strbuf_puts(d->out, is_compound ? "((" : "(");
    TRY(put(d, e->args[0], false));
    strbuf_printf(d->out, "%s IS %s%sNORMALIZED)", is_compound ? ")" : "", form, form[0] != '\0' ? " " : "");
    return ST_OK;
}

static Status put_overlaps(Deparse *d, const Expr *e)
{
    static const char *const separators[] = {"", ", ", ") OVERLAPS (", ", "};
    TRY(put_parts(d, "((", e, separators, e->nargs));
    strbuf_putc(d->out, ')');
    return ST_OK;
}

/* Functions that SQL gives a syntax of their own; *out_done false: printed as a plain call. */
static Status put_sql_syntax(Deparse *d, const Expr *e, bool *out_done)
{
    static const char *const overlay[] = {"", " PLACING ", " FROM ", " FOR "};
    static const char *const substring[] = {"", " FROM ", " FOR "};
    const char *name = e->u.call->call.fn->name;
    *out_done = true;
    if (strcmp(name, "timezone") == 0 && e->nargs == 2) {
        return put_at_time_zone(d, e);
    }
    if (strcmp(name, "timezone") == 0) {
        strbuf_puts(d->out, "((");
        TRY(put(d, e->args[0], true));
        strbuf_puts(d->out, ") AT LOCAL)");
        return ST_OK;
    }
    if (strcmp(name, "extract") == 0 && e->nargs == 2) {
        size_t mark = d->out->len;
        strbuf_puts(d->out, "EXTRACT(");
        if (put_extract_field(d, e->args[0])) {
            strbuf_puts(d->out, " FROM ");
            Status st = put(d, e->args[1], false);
            strbuf_putc(d->out, ')');
            return st;
        }
        d->out->len = mark;
    }
    if (strcmp(name, "overlaps") == 0) {
        return put_overlaps(d, e);
    }
    if (strcmp(name, "normalize") == 0 && normal_form(e) != NULL) {
        return put_normalize(d, e, normal_form(e));
    }
    if (strcmp(name, "is_normalized") == 0 && normal_form(e) != NULL) {
        return put_is_normalized(d, e, normal_form(e));
    }
    if (strcmp(name, "pg_collation_for") == 0) {
        return put_parts(d, "COLLATION FOR (", e, (const char *const[]){""}, 1);
    }
    if (strcmp(name, "overlay") == 0) {
        return put_parts(d, "OVERLAY(", e, overlay, e->nargs);
    }
    if (strcmp(name, "substring") == 0 && e->nargs == 3 && e->args[2]->type.oid != OID_INT4) {
        return put_parts(d, "SUBSTRING(", e, (const char *const[]){"", " SIMILAR ", " ESCAPE "}, 3);
    }
    if (strcmp(name, "substring") == 0) {
        return put_parts(d, "SUBSTRING(", e, substring, e->nargs);
    }
    if (strcmp(name, "position") == 0) { /* the grammar takes only b_expr here: always in parentheses */
        const Expr *swapped[2] = {e->args[1], e->args[0]};
        strbuf_puts(d->out, "POSITION((");
        Status st = put(d, swapped[0], false);
        strbuf_puts(d->out, ") IN (");
        if (st == ST_OK) {
            st = put(d, swapped[1], false);
        }
        strbuf_puts(d->out, "))");
        return st;
    }
    const char *side = strcmp(name, "btrim") == 0   ? "BOTH"
                       : strcmp(name, "ltrim") == 0 ? "LEADING"
                       : strcmp(name, "rtrim") == 0 ? "TRAILING"
                                                    : NULL;
    if (side != NULL && e->nargs <= 2) {
        return put_trim(d, e, side);
    }
    *out_done = false;
    return ST_OK;
}

/* As they were written: without defaults, and with their names. */
static Status put_routine_arguments(Deparse *d, const Expr *e, const UserFn *u)
{
    const uint32_t n = u->written != NULL ? u->n_written : e->nargs;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t at = u->written != NULL ? u->written[i] : i;
        strbuf_puts(d->out, i > 0 ? ", " : "");
        strbuf_puts(d->out, i + 1 == n && u->row.variadic != 0 && at + 1 == u->row.nargs ? "VARIADIC " : "");
        if (u->written != NULL && i >= u->n_positional) {
            strbuf_put_ident(d->out, str_from(u->args[at].name));
            strbuf_puts(d->out, " => ");
        }
        TRY(put_value(d, e->args[at], u->args[at].type.domain == 0));
    }
    return ST_OK;
}

static Status put_written_arguments(Deparse *d, const Expr *e)
{
    const ExprWrittenArguments *written = e->u.call->written;
    for (uint32_t i = 0; i < written->n; i++) {
        strbuf_puts(d->out, i > 0 ? ", " : "");
        if (written->names[i] != NULL) {
            strbuf_put_ident(d->out, str_from(written->names[i]));
            strbuf_puts(d->out, " => ");
        }
        TRY(put_value(d, e->args[written->places[i]], takes_base(e->u.call->call.fn)));
    }
    return ST_OK;
}

static Status put_arguments(Deparse *d, const Expr *e)
{
    const FnRow *fn = e->u.call->call.fn;
    if (user_fn(fn) != NULL) {
        return put_routine_arguments(d, e, user_fn(fn));
    }
    if (e->u.call->written != NULL && !d->names->shows_defaults) {
        return put_written_arguments(d, e);
    }
    return put_list(d, e->args, e->nargs, takes_base(fn), e->op == EXPR_FORM_VARIADIC ? "VARIADIC " : "");
}

static Status put_json_operand(void *arg, const Expr *e)
{
    return put(arg, e, true);
}

static Status put_json_type(void *arg, const ValueType *type)
{
    Deparse *d = arg;
    return expr_deparse_type(d->cx, type, d->names->hooks, d->out);
}

static Status put_call(Deparse *d, const Expr *e)
{
    const FnRow *fn = e->u.call->call.fn;
    bool done = false;
    if (deparse_is_json(e)) {
        const JsonPrinter p = {d, put_json_operand, put_json_type, d->out, d->pretty, d->names->hides_constants};
        return deparse_json(&p, e);
    }
    if (e->op == EXPR_FORM_SQL && fn->oid < OID_FIRST_NORMAL) {
        Status st = put_sql_syntax(d, e, &done);
        if (st != ST_OK || done) {
            return st;
        }
    }
    TRY(put_function_name(d, fn));
    strbuf_putc(d->out, '(');
    const Status st = put_arguments(d, e);
    strbuf_putc(d->out, ')');
    return st;
}

/* ---- CASE ---- */

void deparse_line(StrBuf *out, int *io_indent, const char *word, int before, int after, int plus)
{
    enum {
        STEEP = 40,
        STEP = 4
    }; /* from there on a level takes a quarter of its width, and begins again at the left in the end */
    int at = *io_indent + before;
    *io_indent = at + after > 0 ? at + after : 0;
    at = at < STEEP ? (at > 0 ? at : 0) : (STEEP + (at - STEEP) / STEP) % STEEP;
    while (out->len > 0 && out->p[out->len - 1] == ' ') {
        out->len--;
    }
    strbuf_printf(out, "\n%*s%s", at + plus, "", word);
}

static void put_line(Deparse *d, const char *word, int before, int after)
{
    deparse_line(d->out, &d->indent, word, before, after, 0);
}

/* The right side of "case value = x"; NULL: the condition has another form. */
static const Expr *when_value(const Expr *condition)
{
    const Expr *e = shown(condition);
    if (e->kind != EXPR_CALL || e->nargs != 2 || (e->u.call->oper == 0 && !is_operator(e))) {
        return NULL;
    }
    const Expr *left = shown(e->args[0]);
    while (is_cast(left)) {
        left = shown(left->args[0]);
    }
    return left->kind == EXPR_CASE_VALUE ? e->args[1] : NULL;
}

static Status put_case_value(Deparse *d)
{
    const Expr *value = d->case_value;
    d->case_value = NULL; /* In a plan, the value may be that of an enclosing CASE. */
    strbuf_puts(d->out, value == NULL ? "CASE_TEST_EXPR" : "");
    const Status st = value != NULL ? put(d, value, true) : ST_OK;
    d->case_value = value;
    return st;
}

/* CASE x WHEN y cannot name a user's operator or cast, so it is then written as CASE WHEN x = y. */
static Status put_case(Deparse *d, const Expr *e)
{
    Status st = ST_OK;
    const Expr *outer = d->case_value;
    bool has_value = e->op == 1;
    for (uint32_t i = 1; has_value && i + 1 < e->nargs; i += 2) {
        has_value = when_value(e->args[i]) != NULL && user_operator_of(shown(e->args[i])) == NULL;
    }
    if (d->names->exact && e->op == 1 && !has_value && e->nargs > 4 && (e->args[0]->facts & EXPR_HAS_VOLATILE)) {
        return err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "a definition cannot compare a volatile value in CASE by a user-defined operator or cast");
    }
    d->case_value = e->op == 1 && !has_value ? e->args[0] : NULL;
    put_line(d, "CASE", 0, 4);
    if (has_value) {
        strbuf_putc(d->out, ' ');
        st = put(d, e->args[0], true);
    }
    for (uint32_t i = e->op; i + 1 < e->nargs && st == ST_OK; i += 2) {
        put_line(d, "WHEN ", 0, 0);
        st = put(d, has_value ? when_value(e->args[i]) : e->args[i], false);
        strbuf_puts(d->out, " THEN ");
        if (st == ST_OK) {
            st = put_value(d, e->args[i + 1], e->type.domain == 0);
        }
    }
    put_line(d, "ELSE ", 0, 0);
    if (st == ST_OK) {
        st = put_value(d, e->args[e->nargs - 1], e->type.domain == 0);
    }
    put_line(d, "END", -4, 0);
    d->case_value = outer;
    return st;
}

/* ---- the rest ---- */

static Status put_nary(Deparse *d, const Expr *e, const char *word)
{
    Status st = ST_OK;
    open_paren(d);
    for (uint32_t i = 0; i < e->nargs && st == ST_OK; i++) {
        strbuf_puts(d->out, i > 0 ? word : "");
        st = put_operand(d, e->args[i], e, false);
        strbuf_puts(d->out, d->names->exact && shown(e->args[i])->kind == e->kind ? "::boolean" : "");
    }
    close_paren(d);
    return st;
}

static Status put_test(Deparse *d, const Expr *e, const char *word, bool show_implicit)
{
    open_paren(d);
    Status st = put_operand(d, e->args[0], e, show_implicit);
    strbuf_puts(d->out, word);
    close_paren(d);
    return st;
}

static Status put_null_test(Deparse *d, const Expr *e)
{
    if (e->kind == EXPR_NULL_TEST && e->args[0]->type.oid == OID_RECORD) { /* IS NULL would ask its fields */
        return put_test(d, e, e->op ? " IS DISTINCT FROM NULL" : " IS NOT DISTINCT FROM NULL", true);
    }
    return put_test(d, e, e->op ? " IS NOT NULL" : " IS NULL", true);
}

static Status put_between(Deparse *d, const Expr *e, const char *word)
{
    Status st = put_operand(d, e->args[0], e, true);
    strbuf_puts(d->out, word);
    return st == ST_OK ? put_operand(d, e->args[1], e, true) : st;
}

static Status put_distinct(Deparse *d, const Expr *e)
{
    open_paren(d);
    if (e->op) { /* PostgreSQL knows it as NOT ... IS DISTINCT FROM */
        strbuf_puts(d->out, d->pretty ? "NOT " : "NOT (");
    }
    Status st = put_between(d, e, " IS DISTINCT FROM ");
    if (e->op) {
        close_paren(d);
    }
    close_paren(d);
    return st;
}

static Status put_any_all(Deparse *d, const Expr *e)
{
    open_paren(d);
    Status st = put_operand(d, e->args[0], e, true);
    const bool all = e->kind == EXPR_ANY_ALL ? e->op != 0 : user_fn(e->u.call->call.fn)->is_for_all;
    strbuf_putc(d->out, ' ');
    st = st == ST_OK ? put_operator_of(d, e->u.call) : st;
    strbuf_puts(d->out, all ? " ALL (" : " ANY (");
    if (st == ST_OK) {
        st = put_operand(d, e->args[1], e, true);
    }
    const Expr *array = shown(e->args[1]);
    if (st == ST_OK && d->names->query != NULL && array->kind == EXPR_SUBLINK && array->op == EXPR_SUBLINK_SCALAR) {
        st = put_type(d, &array->type, false); /* or it would be ANY over the rows of the subquery */
    }
    strbuf_putc(d->out, ')');
    close_paren(d);
    return st;
}

static Status put_function_like(Deparse *d, const char *head, const Expr *const *args, uint32_t n, const char *tail)
{
    strbuf_puts(d->out, head);
    Status st = put_list(d, args, n, false, "");
    strbuf_puts(d->out, tail);
    return st;
}

static Status put_choice(Deparse *d, const char *head, const Expr *e, uint32_t n)
{
    strbuf_puts(d->out, head);
    Status st = put_list(d, e->args, n, e->type.domain == 0, "");
    strbuf_putc(d->out, ')');
    return st;
}

static Status put_row_compare(Deparse *d, const Expr *e)
{
    static const char *const words[] = {" < ", " <= ", " >= ", " > "};
    const uint32_t n = e->nargs / 2;
    strbuf_putc(d->out, '('); /* also when pretty */
    Status st = put_row_of(d, e->args, n);
    if (st == ST_OK) {
        strbuf_puts(d->out, words[e->op]);
        st = put_row_of(d, e->args + n, n);
    }
    strbuf_putc(d->out, ')');
    return st;
}

static bool left_out(const Expr *bound, bool upper)
{
    return bound->kind == EXPR_CONST && bound->u.value != NULL &&
           bound->u.value->i32 == (upper ? ARRAY_LAST : ARRAY_FIRST);
}

/* array[a][b] or array[a:b]; `first` of the arguments is the first subscript. */
static Status put_subscript(Deparse *d, const Expr *e, uint32_t first)
{
    const Expr *array = shown(e->args[0]);
    bool parens = array->kind != EXPR_COLUMN && array->kind != EXPR_FIELD;
    strbuf_puts(d->out, parens ? "(" : "");
    Status st = put(d, array, true);
    strbuf_puts(d->out, parens ? ")" : "");
    for (uint32_t i = first; i < e->nargs && st == ST_OK; i++) {
        bool upper = e->op == 1 && (i - first) % 2 == 1;
        strbuf_puts(d->out, upper ? ":" : "[");
        if (e->op == 0 || !left_out(e->args[i], upper)) {
            st = put(d, e->args[i], false);
        }
        strbuf_puts(d->out, e->op == 1 && !upper ? "" : "]");
    }
    return st;
}

/* As EXPLAIN shows what UPDATE sets. */
static Status put_store(Deparse *d, const Expr *e)
{
    Status st = put_subscript(d, e, 2);
    strbuf_puts(d->out, " := ");
    return st != ST_OK ? st : put(d, e->args[1], true);
}

static Status put_session(Deparse *d, const Expr *e)
{
    static const char *const words[] = {"CURRENT_DATE",   "CURRENT_TIME",    "CURRENT_TIMESTAMP", "LOCALTIME",
                                        "LOCALTIMESTAMP", "CURRENT_ROLE",    "CURRENT_USER",      "USER",
                                        "SESSION_USER",   "CURRENT_CATALOG", "CURRENT_SCHEMA"};
    strbuf_puts(d->out, words[e->op]);
    if (e->u.number > 0) {
        strbuf_printf(d->out, "(%u)", e->u.number - 1);
    }
    return ST_OK;
}

/* A constant says its type, or it would be the number of a column; calls might be taken for CUBE or ROLLUP. */
static Status put_key(Deparse *d, const Expr *e)
{
    e = shown(e);
    if (e->kind == EXPR_CONST && e->u.value != NULL) {
        size_t before = d->out->len;
        Status st = put_const(d, e, true);
        if (st == ST_OK && !d->out->failed && memchr(d->out->p + before, ':', d->out->len - before) == NULL) {
            st = put_type(d, &e->type, true);
        }
        return st;
    }
    bool grouping = e->kind == EXPR_AGGREGATE && e->u.aggregate->fn == &expr_grouping;
    bool call = (e->kind == EXPR_AGGREGATE && !grouping) || e->kind == EXPR_WINDOW || e->kind == EXPR_SET ||
                (e->kind == EXPR_CALL && e->op != EXPR_FORM_OPERATOR && e->u.call->call.fn != NULL);
    bool parens = e->kind != EXPR_COLUMN && e->kind != EXPR_CONST && (d->pretty || call);
    strbuf_puts(d->out, parens ? "(" : "");
    Status st = put(d, e, true);
    strbuf_puts(d->out, parens ? ")" : "");
    return st;
}

static Status put_order(Deparse *d, const Expr *e, const ExprAggregate *a)
{
    Status st = ST_OK;
    const Expr *const *keys = e->args + a->ndirect + a->nargs;
    for (uint32_t i = 0; i < a->norder && st == ST_OK; i++) {
        bool desc = a->order_flags[i] & 1;
        bool first = a->order_flags[i] & 2;
        strbuf_puts(d->out, i > 0 ? ", " : "ORDER BY ");
        st = put_key(d, keys[i]);
        strbuf_puts(d->out, desc ? " DESC" : "");
        strbuf_puts(d->out, first == desc ? "" : first ? " NULLS FIRST" : " NULLS LAST");
    }
    return st;
}

static Status put_aggregate(Deparse *d, const Expr *e)
{
    const ExprAggregate *a = e->u.aggregate;
    if (a->fn == &expr_grouping) {
        strbuf_puts(d->out, a->fn->name); /* a word of the grammar */
    } else {
        TRY(put_function_name(d, a->fn));
    }
    const bool is_distinct = a->distinct || (a->norder > 0 && (a->order_flags[0] & EXPR_ORDER_UNIQUE) != 0);
    strbuf_puts(d->out, is_distinct ? "(DISTINCT " : "(");
    strbuf_puts(d->out, a->star ? "*" : "");
    bool ordered_set = a->agg != NULL && a->agg->kind != 'n';
    uint32_t n = a->star ? 0 : a->ndirect + (ordered_set ? 0 : a->nargs);
    Status st = user_fn(a->fn) != NULL ? put_routine_arguments(d, e, user_fn(a->fn))
 : put_list(d, e->args, n, takes_base(a->fn), "");
    strbuf_puts(d->out, ordered_set ? ") WITHIN GROUP (" : a->norder > 0 ? " " : "");
    if (st == ST_OK) {
        st = put_order(d, e, a);
    }
    strbuf_putc(d->out, ')');
    if (a->has_filter && st == ST_OK) {
        strbuf_puts(d->out, " FILTER (WHERE ");
        st = put(d, e->args[e->nargs - 1], false);
        strbuf_putc(d->out, ')');
    }
    return st;
}

static Status no_text(Deparse *d, const char *what)
{
    return err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED, "%s has no text", what);
}

/* The window of a call is the clause's, which only the query knows. */
static Status put_window(Deparse *d, const Expr *e)
{
    if (d->names->window == NULL) {
        return no_text(d, "a window function");
    }
    Status st = put_aggregate(d, e);
    strbuf_puts(d->out, " OVER ");
    return st == ST_OK ? d->names->window(d->names->arg, e, d->out) : st;
}

/* (t.p).x, but t.p[1].x and (t.p).x.y */
static Status put_field(Deparse *d, const Expr *e)
{
    const Expr *row = shown(e->args[0]);
    bool parens = row->kind != EXPR_SUBSCRIPT && row->kind != EXPR_FIELD;
    if (d->names->field == NULL) {
        return no_text(d, "a field of a row");
    }
    strbuf_puts(d->out, parens ? "(" : "");
    Status st = put(d, row, true);
    strbuf_puts(d->out, parens ? ")." : ".");
    return st == ST_OK ? d->names->field(d->names->arg, e, d->out) : st;
}

static Status put_row(Deparse *d, const Expr *e)
{
    bool done = false;
    Status st = d->names->row != NULL ? d->names->row(d->names->arg, e, d->out, &done) : ST_OK;
    if (st == ST_OK && !done) {
        st = put_row_of(d, e->args, e->nargs);
        st = st == ST_OK && type_is_composite(&e->type) ? put_row_type(d, &e->type, false) : st;
    }
    return st;
}

static bool sublink_tests(const Expr *e)
{
    return e->op == EXPR_SUBLINK_ANY || e->op == EXPR_SUBLINK_ALL || e->op == EXPR_SUBLINK_ROW;
}

static Status put_sublink_operator(Deparse *d, const Expr *e)
{
    const char *how = e->op == EXPR_SUBLINK_ANY ? "ANY " : e->op == EXPR_SUBLINK_ALL ? "ALL " : "";
    strbuf_putc(d->out, ' ');
    TRY(put_operator_name(d, e->u.sublink->opers[0]->oid, e->u.sublink->opers[0]->name));
    strbuf_printf(d->out, " %s(", how);
    return ST_OK;
}

/* IN cannot name the schema of a user's operator. Where the fields have different operators, nothing can. */
static Status put_in_or_operator(Deparse *d, const Expr *e)
{
    const OperRow *const *opers = e->u.sublink->opers;
    const size_t mark = d->out->len;
    bool is_mixed = false, must_name = false;
    for (uint32_t i = 0; i < e->nargs; i++) {
        is_mixed |= opers[i]->oid != opers[0]->oid;
        must_name |= d->names->exact && user_operator(opers[i]) != NULL;
    }
    if (is_mixed && must_name) {
        return err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "a definition cannot compare a row with a subquery by a user-defined operator");
    }
    TRY(put_sublink_operator(d, e));
    const bool is_plain = (d->names->exact && !must_name) || is_mixed || d->out->len - mark == strlen(" = ANY (");
    if (is_plain && e->op == EXPR_SUBLINK_ANY && strcmp(opers[0]->name, "=") == 0) {
        d->out->len = mark;
        strbuf_puts(d->out, " IN (");
    }
    return ST_OK;
}

/* x IN ( SELECT ...): the whole query, as SQL writes it. */
static Status put_subquery(Deparse *d, const Expr *e)
{
    const char *head = e->op == EXPR_SUBLINK_EXISTS ? "(EXISTS (" : e->op == EXPR_SUBLINK_ARRAY ? "ARRAY(" : "(";
    Status st = ST_OK;
    strbuf_puts(d->out, head);
    if (sublink_tests(e)) {
        const UserOperator *op = user_operator(e->u.sublink->opers[0]);
        const bool base = op == NULL || !type_has_domain(&op->left);
        strbuf_puts(d->out, e->nargs > 1 ? "(" : "");
        st = e->nargs > 1 ? put_fields(d, e->args, e->nargs, base) : put_value(d, e->args[0], base);
        strbuf_puts(d->out, e->nargs > 1 ? ")" : "");
        st = st == ST_OK ? put_in_or_operator(d, e) : st;
    }
    st = st == ST_OK ? d->names->query(d->names->arg, e, d->indent, d->out) : st;
    strbuf_puts(d->out, sublink_tests(e) || e->op == EXPR_SUBLINK_EXISTS ? "))" : ")");
    return st;
}

static Status put_sublink(Deparse *d, const Expr *e)
{
    Status st = ST_OK;
    if (d->names->query != NULL) {
        return put_subquery(d, e);
    }
    if (d->names->sublink == NULL) {
        return no_text(d, "a subquery");
    }
    bool row = e->nargs > 1;
    if (sublink_tests(e)) {
        strbuf_putc(d->out, '(');
        st = put_function_like(d, row ? "ROW(" : "", e->args, e->nargs, row ? ")" : "");
        st = st == ST_OK ? put_sublink_operator(d, e) : st;
    } else {
        strbuf_puts(d->out, e->op == EXPR_SUBLINK_EXISTS ? "(EXISTS (" : e->op == EXPR_SUBLINK_ARRAY ? "ARRAY(" : "(");
    }
    if (st == ST_OK) {
        st = d->names->sublink(d->names->arg, e, d->out);
    }
    strbuf_puts(d->out, e->op == EXPR_SUBLINK_SCALAR || e->op == EXPR_SUBLINK_ARRAY ? ")" : "))");
    return st;
}

static Status put_array(Deparse *d, const Expr *e)
{
    Status st = put_function_like(d, "ARRAY[", e->args, e->nargs, "]");
    return st == ST_OK && e->nargs == 0 ? put_type(d, &e->type, false) : st;
}

static Status put_call_form(Deparse *d, const Expr *e, bool show_implicit)
{
    const UserFn *u = user_fn(e->u.call->call.fn);
    switch ((ExprForm)e->op) {
    case EXPR_FORM_OPERATOR: return u != NULL && u->quantified != NULL ? put_any_all(d, e) : put_operator(d, e);
    case EXPR_FORM_CAST_IMPLICIT: return show_implicit ? put_cast(d, e) : put_operand(d, e->args[0], e, false);
    case EXPR_FORM_CAST_EXPLICIT: return put_cast(d, e);
    default: return put_call(d, e);
    }
}

/* With hooks that know it by its name of today; else by OID, as the catalog reads it (catalog/objects/collation.h). */
static Status put_collation(Deparse *d, Oid collation)
{
    const CollationRow *c = collation_by_oid(collation);
    const NameHooks *hooks = d->names->hooks;
    bool found = false;
    if (c != NULL) {
        strbuf_put_ident(d->out, str_from(c->name));
        return ST_OK;
    }
    TRY(hooks != NULL ? hooks->reg_out(hooks->arg, &d->fx, OID_REGCOLLATION, collation, d->out, &found) : ST_OK);
    if (!found) {
        strbuf_printf(d->out, "pg_catalog.\"#%u\"", collation);
    }
    return ST_OK;
}

Status expr_deparse_collation(Ctx *cx, Oid collation, const NameHooks *hooks, StrBuf *out)
{
    const ExprNames names = {.hooks = hooks};
    return put_collation(&(Deparse){.cx = cx, .names = &names, .out = out, .fx = {.cx = cx, .arena = cx->arena}}, collation);
}

static Status put_collate(Deparse *d, const Expr *e)
{
    open_paren(d);
    TRY(put_operand(d, e->args[0], e, false));
    strbuf_puts(d->out, " COLLATE ");
    TRY(put_collation(d, e->type.collation));
    close_paren(d);
    return ST_OK;
}

static Status put_not(Deparse *d, const Expr *e)
{
    open_paren(d);
    strbuf_puts(d->out, "NOT ");
    Status st = put_operand(d, e->args[0], e, false);
    close_paren(d);
    return st;
}

static Status put(Deparse *d, const Expr *e, bool show_implicit)
{
    static const char *const tests[] = {" IS TRUE",      " IS NOT TRUE", " IS FALSE",
                                        " IS NOT FALSE", " IS UNKNOWN",  " IS NOT UNKNOWN"};
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_work(d->cx, WORK_NODE));
    e = shown(e);
    switch ((ExprKind)e->kind) {
    case EXPR_CONST: return put_const(d, e, true);
    case EXPR_COLUMN: return d->names->column(d->names->arg, e, d->out);
    case EXPR_PARAM:
        if (e->op == EXPR_PARAM_EXEC) {
            return d->names->param != NULL ? d->names->param(d->names->arg, e, d->out)
                                           : no_text(d, "an executor parameter");
        }
        if (d->names->argument != NULL) {
            d->names->argument(d->names->arg, e->u.number, d->out);
        } else {
            strbuf_printf(d->out, "$%u", e->u.number);
        }
        return ST_OK;
    case EXPR_CASE_VALUE: return put_case_value(d);
    case EXPR_CALL:
    case EXPR_SET: return put_call_form(d, e, show_implicit);
    case EXPR_AND: return put_nary(d, e, " AND ");
    case EXPR_OR: return put_nary(d, e, " OR ");
    case EXPR_NOT: return put_not(d, e);
    case EXPR_NULL_TEST:
    case EXPR_FIELDS_TEST: return put_null_test(d, e);
    case EXPR_BOOL_TEST: return put_test(d, e, tests[e->op], false);
    case EXPR_DISTINCT: return put_distinct(d, e);
    case EXPR_CASE: return put_case(d, e);
    case EXPR_COALESCE: return put_choice(d, "COALESCE(", e, e->nargs);
    case EXPR_NULLIF: return put_choice(d, "NULLIF(", e, 2);
    case EXPR_MIN_MAX: return put_choice(d, e->op ? "LEAST(" : "GREATEST(", e, e->nargs);
    case EXPR_ANY_ALL: return put_any_all(d, e);
    case EXPR_ARRAY: return put_array(d, e);
    case EXPR_ROW: return put_row(d, e);
    case EXPR_ROW_COMPARE: return put_row_compare(d, e);
    case EXPR_SUBSCRIPT: return put_subscript(d, e, 1);
    case EXPR_STORE: return put_store(d, e);
    case EXPR_ONCE: return put(d, e->args[0], true);
    case EXPR_SESSION: return put_session(d, e);
    case EXPR_COLLATE: return put_collate(d, e);
    case EXPR_SUBLINK: return put_sublink(d, e);
    case EXPR_AGGREGATE: return put_aggregate(d, e);
    case EXPR_DOMAIN: return put_domain(d, e, show_implicit);
    case EXPR_DOMAIN_VALUE: strbuf_puts(d->out, "VALUE"); return ST_OK;
    case EXPR_FIELD: return put_field(d, e);
    case EXPR_WINDOW: return put_window(d, e);
    case EXPR_SUBPLAN:
        return d->names->param != NULL ? d->names->param(d->names->arg, e, d->out) : no_text(d, "a subplan");
    case EXPR_KIND_COUNT: break;
    }
    UNREACHABLE();
}

Status expr_deparse(Ctx *cx, const Expr *e, const ExprNames *names, bool pretty, StrBuf *out)
{
    SessionFacts facts = names->facts != NULL ? *names->facts : session_facts_default;
    facts.names = names->hooks;
    Deparse d = {.cx = cx, .names = names, .pretty = pretty, .out = out, .indent = names->indent};
    arena_init(&d.scratch, cx->budget, 4096);
    d.fx = (FnCtx){.cx = cx, .arena = &d.scratch, .facts = &facts, .site_arena = &d.scratch};
    Status st = names->place == EXPR_IS_KEY ? put_key(&d, e) : put(&d, e, names->place == EXPR_IS_TARGET);
    arena_done(&d.scratch);
    if (st == ST_OK && out->failed) {
        st = ctx_nomem(cx, out->len);
    }
    return st;
}
