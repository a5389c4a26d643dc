/*
 * bind/expr.c: expressions (parse_expr.c): literals, names, logic, CASE and its kin, casts, rows and arrays. Operators are
 * in expr_op.c, calls in expr_call.c.
 */
#include "bind/bind_int.h"
#include "bind/derive/collation.h"
#include "bind/stored/query_text.h"
#include "bind/json/json.h"
#include "bind/stored/repeated.h"
#include "bind/xml/xml.h"
#include "types/numeric/numeric.h"
#include "types/ops.h"

const char *bind_place_name(BindPlace place)
{
    static const char *const names[] = {
        [PLACE_SELECT] = "SELECT",
        [PLACE_FROM_FUNCTION] = "functions in FROM",
        [PLACE_FROM_SUBSELECT] = "FROM clause of their own query level",
        [PLACE_JOIN_ON] = "JOIN conditions",
        [PLACE_WHERE] = "WHERE",
        [PLACE_HAVING] = "HAVING",
        [PLACE_FILTER] = "FILTER",
        [PLACE_GROUP_BY] = "GROUP BY",
        [PLACE_ORDER_BY] = "ORDER BY",
        [PLACE_DISTINCT_ON] = "DISTINCT ON",
        [PLACE_WINDOW] = "window definitions",
        [PLACE_FRAME_ROWS] = "window ROWS",
        [PLACE_FRAME_RANGE] = "window RANGE",
        [PLACE_FRAME_GROUPS] = "window GROUPS",
        [PLACE_LIMIT] = "LIMIT",
        [PLACE_OFFSET] = "OFFSET",
        [PLACE_INSERTED_ROW] = "VALUES",
        [PLACE_VALUES] = "VALUES",
        [PLACE_RETURNING] = "RETURNING",
        [PLACE_UPDATE] = "UPDATE",
        [PLACE_CHECK] = "check constraints",
        [PLACE_DEFAULT] = "DEFAULT expressions",
        [PLACE_INDEX] = "index expressions",
        [PLACE_INDEX_WHERE] = "index predicates",
        [PLACE_PARTITION_KEY] = "partition key expressions",
        [PLACE_PARTITION_BOUND] = "partition bound",
        [PLACE_GENERATED] = "column generation expressions",
        [PLACE_TRANSFORM] = "transform expressions",
        [PLACE_CALL] = "CALL arguments",
        [PLACE_EXECUTE] = "EXECUTE parameters",
        [PLACE_TRIGGER_WHEN] = "trigger WHEN conditions",
        [PLACE_POLICY] = "policy expressions",
        [PLACE_COPY_WHERE] = "COPY FROM WHERE conditions",
        [PLACE_MERGE_WHEN] = "MERGE WHEN conditions",
    };
    return names[place];
}

bool bind_place_is_matched(BindPlace place)
{
    return place == PLACE_SELECT || place == PLACE_GROUP_BY || place == PLACE_HAVING || place == PLACE_ORDER_BY ||
           place == PLACE_DISTINCT_ON || place == PLACE_WINDOW || place == PLACE_FILTER;
}

Status bind_expr_at(Binder *b, Scope *s, AstNode *node, BindPlace place, const Expr **out)
{
    BindPlace was = s->place;
    s->place = place;
    Status st = bind_expr(b, s, node, out);
    s->place = was;
    return st;
}

Status bind_condition(Binder *b, Scope *s, AstNode *node, BindPlace place, const char *what, const Expr **out)
{
    const Expr *e;
    *out = NULL;
    if (node == NULL) {
        return ST_OK;
    }
    const bool filtered = b->filters_view;
    b->filters_view = b->views != NULL ? b->views->view >= OID_FIRST_NORMAL : filtered;
    const Status st = bind_expr_at(b, s, node, place, &e);
    b->filters_view = filtered;
    return st == ST_OK ? coerce_boolean(&b->c, e, what, out) : st;
}

static Status bind_list(Binder *b, Scope *s, const AstList *list, const Expr ***out)
{
    const Expr **v = ARENA_ARRAY(b->c.b.arena, const Expr *, list->count + 1u);
    if (v == NULL) {
        return ctx_nomem(b->cx, list->count * sizeof *v);
    }
    for (uint32_t i = 0; i < list->count; i++) {
        TRY(bind_expr(b, s, list->items[i], &v[i]));
    }
    *out = v;
    return ST_OK;
}

/* ---- literals and parameters ---- */

/* Integers beyond 32 bits are bigint, beyond 64 numeric; up to 18 digits numeric is fixed point. */
static Status number(Binder *b, const AstConst *c, const Expr **out)
{
    ExprValue v;
    ValueType t = value_type_of(OID_NUMERIC);
    int digits = 0, scale = 0;
    bool point = false, plain = true;
    memset(&v, 0, sizeof v);
    for (size_t i = 0; i < c->text.len; i++) {
        char ch = c->text.p[i];
        bool digit = ch >= '0' && ch <= '9';
        plain = plain && (digit || (ch == '.' && !point) || (ch == '-' && i == 0));
        point = point || ch == '.';
        digits += digit;
        scale += digit && point;
    }
    if (plain && !point && digits <= 19) {
        Int128 wide = 0;
        for (size_t i = c->text.p[0] == '-'; i < c->text.len; i++) {
            wide = wide * 10 + (c->text.p[i] - '0');
        }
        wide = c->text.p[0] == '-' ? -wide : wide;
        if (wide == INT32_MIN) { /* the scanner sees the digits alone, which are too many for an integer */
            t = value_type_of(OID_INT4);
            v.i32 = INT32_MIN;
            return expr_const(&b->c.b, &t, &v, c->node.location, out);
        }
        if (wide >= INT64_MIN && wide <= INT64_MAX) {
            t = value_type_of(OID_INT8);
            v.i64 = (int64_t)wide;
            return expr_const(&b->c.b, &t, &v, c->node.location, out);
        }
    }
    if (plain && digits <= 18) {
        t.phys = P_I64;
        t.precision = (uint8_t)(digits > 0 ? digits : 1);
        t.scale = (int16_t)scale;
    }
    FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena, .facts = b->c.facts};
    Status st = type_in(&fx, &t, c->text, b->c.b.arena, &v);
    if (st != ST_OK) {
        err_position(b->cx->err, c->node.location + 1);
        return st;
    }
    return expr_const(&b->c.b, &t, &v, c->node.location, out);
}

/* 1_000 and 0xFF have the types that their decimal digits would have. */
static Status spelled_number(Binder *b, const AstConst *c, const Expr **out)
{
    AstConst plain = *c;
    StrBuf digits;
    Num value;
    if (strpbrk(c->text.p, "_xXoObB") == NULL) {
        return number(b, c, out);
    }
    TRY(bind_require_format(b, c->text.p));
    TRY(num_parse_literal(b->cx, b->c.b.arena, c->text, &value));
    strbuf_init(&digits, b->cx->budget);
    num_append(&value, &digits);
    strbuf_puts(&digits,
                value.dscale == 0 && strpbrk(c->text.p, "xX") == NULL && strpbrk(c->text.p, ".eE") != NULL ? "." : "");
    plain.text = strbuf_str(&digits);
    const Status st = digits.failed ? ctx_nomem(b->cx, digits.len) : number(b, &plain, out);
    strbuf_done(&digits);
    return st;
}

/* B'101' and X'1F': as many bits as are written. */
static Status bits(Binder *b, const AstConst *c, const Expr **out)
{
    StrView v;
    const ValueType t = value_type_of(OID_BIT);
    FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena, .facts = b->c.facts};
    Status st = type_in(&fx, &t, c->text, b->c.b.arena, &v);
    if (st != ST_OK) {
        err_position(b->cx->err, c->node.location + 1);
        return st;
    }
    return expr_const(&b->c.b, &t, &v, c->node.location, out);
}

static Status literal(Binder *b, const AstConst *c, const Expr **out)
{
    ExprValue v;
    memset(&v, 0, sizeof v);
    ValueType t = value_type_of(c->kind == AST_CONST_INT    ? OID_INT4
                                : c->kind == AST_CONST_BOOL ? OID_BOOL
                                                            : OID_UNKNOWN);
    switch (c->kind) {
    case AST_CONST_NULL: return expr_const(&b->c.b, &t, NULL, c->node.location, out);
    case AST_CONST_INT: v.i32 = c->ival; break;
    case AST_CONST_BOOL: v.b = c->ival != 0; break;
    case AST_CONST_STRING: v.str = strview_make(c->text.p, (uint32_t)c->text.len); break;
    case AST_CONST_FLOAT: return spelled_number(b, c, out);
    case AST_CONST_BIT: return bits(b, c, out);
    }
    return expr_const(&b->c.b, &t, &v, c->node.location, out);
}

static Status parameter(Binder *b, const AstParamRef *p, const Expr **out)
{
    if (bind_sees_variables(b)) {
        return bind_numbered_variable(b, p, out);
    }
    if (p->number < 1 || p->number > UINT16_MAX) {
        const Status st = bind_error(b, p->node.location, ST_UNDEFINED_PARAMETER, "there is no parameter $%d", p->number);
        if (p->number > UINT16_MAX) {
            err_hint(b->cx->err, "A statement can have at most %d parameters.", UINT16_MAX);
        }
        return st;
    }
    uint32_t at = (uint32_t)p->number - 1;
    if (b->inlined != NULL && at >= b->inlined->first && at - b->inlined->first < b->inlined->n) {
        *out = b->inlined->v[at - b->inlined->first];
        return ST_OK;
    }
    while (b->params.n < (uint32_t)p->number) {
        TRY(PUSH(b, &b->params, value_type_of(OID_UNKNOWN)));
    }
    ValueType declared = b->params.v[p->number - 1], read = declared;
    read.domain = type_has_domain(&read) ? 0 : read.domain; /* no domain has seen it yet */
    if (b->env->params_are_rows && b->param_columns == NULL) {
        return bind_error(b, p->node.location, ST_FEATURE_NOT_SUPPORTED,
                          "an INSERT of added rows can have parameters only in VALUES");
    }
    TRY(b->param_columns != NULL
            ? expr_column(&b->c.b, b->param_columns[at].id, &read, p->node.location, out)
            : expr_param(&b->c.b, EXPR_PARAM_EXTERN, (uint32_t)p->number, &read, p->node.location, out));
    return declared.domain == 0 ? ST_OK
                                : bind_domain(b, *out, &declared, EXPR_FORM_CAST_IMPLICIT, p->node.location, out);
}

/* ---- logic ---- */

static Status boolean(Binder *b, Scope *s, const AstBoolExpr *e, const Expr **out)
{
    static const char *const names[] = {"AND", "OR", "NOT"};
    const Expr **args = ARENA_ARRAY(b->c.b.arena, const Expr *, e->args.count);
    if (args == NULL) {
        return ctx_nomem(b->cx, e->args.count * sizeof *args);
    }
    for (uint32_t i = 0; i < e->args.count; i++) {
        TRY(bind_expr(b, s, e->args.items[i], &args[i]));
        TRY(coerce_boolean(&b->c, args[i], names[e->op], &args[i]));
    }
    return e->op == AST_BOOL_NOT   ? expr_not(&b->c.b, args[0], out)
           : e->op == AST_BOOL_AND ? expr_and(&b->c.b, args, e->args.count, out)
                                   : expr_or(&b->c.b, args, e->args.count, out);
}

/* May the row be a group key: of this level, or of the one whose whole row it is? */
static bool may_be_grouped(const Binder *b, const Scope *s, const Expr *row)
{
    const RangeItem *item = bind_record_item(b, row);
    for (const Scope *at = s->parent; item != NULL && at != NULL; at = at->parent) {
        for (uint32_t i = 0; i < at->all.n; i++) {
            if (at->all.v[i] == item && bind_place_is_matched(at->place)) {
                return true;
            }
        }
    }
    return bind_place_is_matched(s->place);
}

/* A check or an index must not come to name the columns, or it would be dropped with any of them. */
static bool is_stored_whole(const Binder *b, const Scope *s, const Expr *row)
{
    const bool is_index = s->place == PLACE_INDEX || s->place == PLACE_INDEX_WHERE;
    const RangeItem *item = is_index || s->place == PLACE_CHECK ? bind_record_item(b, row) : NULL;
    return item != NULL && item->rel != NULL && bind_depends_exactly(b) &&
           (is_index || (item->rel->n_children == 0 && item->rel->partitioning == NULL));
}

/* A row is (not) null when all its fields are; so neither may hold. */
static Status null_test(Binder *b, Scope *s, const AstNullTest *e, const Expr **out)
{
    const Expr *arg;
    bool is_not = e->kind == AST_IS_NOT_NULL;
    TRY(bind_row_or_expr(b, s, e->arg, &arg));
    if (arg->type.oid != OID_RECORD) {
        return expr_null_test(&b->c.b, arg, is_not, out);
    }
    /* The planner makes more of a test for each field. But a row may be a group key, and one without fields has only its guard. */
    const Expr *row = bind_record_unguarded(b, arg);
    if (row->kind != EXPR_ROW || row->nargs == 0 || b->notes != NULL || is_stored_whole(b, s, row) || may_be_grouped(b, s, row)) {
        return expr_fields_test(&b->c.b, arg, is_not, out);
    }
    const Expr **tests = ARENA_ARRAY(b->c.b.arena, const Expr *, row->nargs);
    if (tests == NULL) {
        return ctx_nomem(b->cx, sizeof *tests);
    }
    for (uint32_t i = 0; i < row->nargs; i++) {
        TRY(expr_null_test(&b->c.b, row->args[i], is_not, &tests[i]));
    }
    return expr_and(&b->c.b, tests, row->nargs, out);
}

static Status boolean_test(Binder *b, Scope *s, const AstBooleanTest *e, const Expr **out)
{
    static const char *const names[] = {"IS TRUE",      "IS NOT TRUE", "IS FALSE",
                                        "IS NOT FALSE", "IS UNKNOWN",  "IS NOT UNKNOWN"};
    const Expr *arg;
    TRY(bind_expr(b, s, e->arg, &arg));
    TRY(coerce_boolean(&b->c, arg, names[e->kind], &arg));
    return expr_bool_test(&b->c.b, arg, (ExprBoolTest)e->kind, out);
}

/* ---- choices ---- */

/* The results of CASE: ELSE counts first (transformCaseExpr). */
static Status case_results(Binder *b, const Expr **args, uint32_t first, uint32_t n)
{
    uint32_t k = 0;
    Oid type;
    const Expr **results = ARENA_ARRAY(b->c.b.arena, const Expr *, n);
    if (results == NULL) {
        return ctx_nomem(b->cx, n * sizeof *results);
    }
    results[k++] = args[n - 1];
    for (uint32_t i = first + 1; i < n - 1; i += 2) {
        results[k++] = args[i];
    }
    TRY(coerce_common_type(&b->c, results, k, "CASE", &type));
    TRY(coerce_all(&b->c, results, k, type, "CASE"));
    args[n - 1] = results[0];
    k = 1;
    for (uint32_t i = first + 1; i < n - 1; i += 2) {
        args[i] = results[k++];
    }
    return ST_OK;
}

static Status case_expr(Binder *b, Scope *s, const AstCaseExpr *e, const Expr **out)
{
    AstOpExpr *original;
    TRY(repeated_original(b, e, &original));
    if (original != NULL) {
        return bind_op_expr(b, s, original, out);
    }
    uint32_t first = e->arg != NULL;
    uint32_t n = first + 2 * e->whens.count + 1;
    const Expr **args = ARENA_ARRAY(b->c.b.arena, const Expr *, n);
    const Expr *value = NULL;
    Coercer comparer = b->c;
    comparer.in_stored_node = e->stored;
    comparer.operator_schema = (Str){0};
    if (args == NULL) {
        return ctx_nomem(b->cx, n * sizeof *args);
    }
    if (first) {
        TRY(bind_expr(b, s, e->arg, &args[0]));
        TRY(coerce_known(&b->c, args[0], &args[0]));
        TRY(expr_case_value(&b->c.b, &args[0]->type, &value));
    }
    for (uint32_t i = 0; i < e->whens.count; i++) {
        const AstCaseWhen *w = AST_CAST(e->whens.items[i], CaseWhen, CASE_WHEN);
        const Expr *condition;
        TRY(bind_expr(b, s, w->condition, &condition));
        if (value != NULL) {
            TRY(bind_operator(&comparer, "=", value, condition, w->node.location, &condition));
        }
        TRY(coerce_boolean(&b->c, condition, "CASE/WHEN", &args[first + 2 * i]));
        TRY(bind_expr(b, s, w->result, &args[first + 2 * i + 1]));
    }
    if (e->default_result != NULL) {
        TRY(bind_expr(b, s, e->default_result, &args[n - 1]));
    } else {
        ValueType unknown = value_type_of(OID_UNKNOWN);
        TRY(expr_const_null(&b->c.b, &unknown, &args[n - 1]));
    }
    TRY(case_results(b, args, first, n));
    return expr_case(&b->c.b, first != 0, args, n, e->node.location, out);
}

static Status unified(Binder *b, Scope *s, const AstList *list, const char *what, const Expr ***out)
{
    Oid type;
    TRY(bind_list(b, s, list, out));
    TRY(coerce_common_type(&b->c, *out, list->count, what, &type));
    return coerce_all(&b->c, *out, list->count, type, what);
}

/* ---- arrays, rows, casts ---- */

/* int2vector and oidvector have array types of their own. */
static bool adds_dimension(Oid element)
{
    return type_array(element) == 0 && type_element(element) != 0;
}

/* `cast_to`: the array type of a cast around the constructor; NULL: that of the common type of the elements. */
static Status array(Binder *b, Scope *s, const AstArrayExpr *e, const ValueType *cast_to, const Expr **out)
{
    const bool of_composite = cast_to != NULL && type_is_composite_or_array(cast_to);
    Oid want = cast_to != NULL ? cast_to->oid : 0;
    uint32_t n = e->elements.count;
    const Expr **v = ARENA_ARRAY(b->c.b.arena, const Expr *, n + 1u);
    if (v == NULL) {
        return ctx_nomem(b->cx, n * sizeof *v);
    }
    bool nested = false;
    for (uint32_t i = 0; i < n; i++) {
        AstNode *el = e->elements.items[i];
        TRY(el->tag == AST_ARRAY_EXPR ? array(b, s, (AstArrayExpr *)el, cast_to, &v[i]) : bind_expr(b, s, el, &v[i]));
        nested |= el->tag == AST_ARRAY_EXPR || adds_dimension(v[i]->type.oid);
    }
    Oid type = nested ? want : type_element(want);
    if (want == 0) {
        if (n == 0) {
            Status st =
                bind_error(b, e->node.location, ST_INDETERMINATE_DATATYPE, "cannot determine type of empty array");
            err_hint(b->cx->err, "Explicitly cast to the desired type, for example ARRAY[]::integer[].");
            return st;
        }
        TRY(coerce_common_type(&b->c, v, n, "ARRAY", &type));
        TRY(coerce_all(&b->c, v, n, type, "ARRAY"));
        want = adds_dimension(type) ? type : type_array(type);
        if (want == 0) {
            return bind_error(b, e->node.location, ST_UNDEFINED_OBJECT, "could not find array type for data type %s",
                              type_text(type).s);
        }
    } else {
        /* The modifier is the elements' own: a number as bit(3) is not one as bit(1), made longer. */
        const bool modified = cast_to->domain == 0 && type < OID_FIRST_NORMAL && !type_holds_records(type);
        ValueType to;
        TRY(value_type(type, modified ? cast_to->typmod : -1, b->cx->err, &to));
        to.domain = of_composite ? cast_to->domain : 0;
        TRY(of_composite && !nested ? bind_counterpart(b, cast_to, &to.domain) : ST_OK);
        for (uint32_t i = 0; i < n; i++) {
            TRY(coerce_cast(&b->c, v[i], &to, -1, &v[i]));
        }
    }
    TRY(expr_array(&b->c.b, want, v, n, e->node.location, out));
    return of_composite ? expr_of_composite(&b->c.b, *out, cast_to->domain, out)
                        : coerce_keep_composite(&b->c, v, n, out);
}

Status bind_row_or_expr(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    const AstColumnRef *ref = (const AstColumnRef *)node;
    if (node->tag != AST_COLUMN_REF || !ref->star) {
        return bind_expr(b, s, node, out);
    }
    if (ref->names.count == 0) {
        return bind_unsupported(b, node->location, "row expansion via \"*\" here");
    }
    return scope_row(b, s, ref, out);
}

static bool ends_with_star(const AstNode *node)
{
    const AstList *path = node->tag == AST_INDIRECTION ? &((const AstIndirection *)node)->path : NULL;
    return path != NULL && path->count > 0 && path->items[path->count - 1]->tag == AST_STAR;
}

/* ROW(t.*, 1) has the columns of t as fields. */
static Status row(Binder *b, Scope *s, const AstRowExpr *e, const Expr **out)
{
    Targets fields = {0};
    for (uint32_t i = 0; i < e->args.count; i++) {
        AstNode *node = e->args.items[i];
        if (node->tag == AST_COLUMN_REF && ((AstColumnRef *)node)->star) {
            TRY(scope_star(b, s, (AstColumnRef *)node, &fields));
        } else if (ends_with_star(node)) {
            AstResTarget all = {.node = {AST_RES_TARGET, node->location}, .value = node};
            AstNode *item = &all.node;
            TRY(bind_require_format(b, "ROW((value).*)"));
            TRY(bind_targets(b, s, &(AstList){&item, 1}, s->place, &fields));
        } else {
            Target t = {0};
            TRY(bind_expr(b, s, node, &t.expr));
            TRY(PUSH(b, &fields, t));
        }
    }
    if (fields.n > ROW_COLUMNS_MAX) {
        return bind_error(b, e->node.location, ST_TOO_MANY_COLUMNS, "ROW expressions can have at most %d entries",
                          ROW_COLUMNS_MAX);
    }
    const Expr **v = ARENA_ARRAY(b->c.b.arena, const Expr *, fields.n + 1u);
    if (v == NULL) {
        return ctx_nomem(b->cx, fields.n * sizeof *v);
    }
    for (uint32_t i = 0; i < fields.n; i++) {
        v[i] = fields.v[i].expr;
    }
    return expr_row(&b->c.b, v, NULL, fields.n, e->node.location, out);
}

static Status cast(Binder *b, Scope *s, const AstTypeCast *e, const Expr **out)
{
    ValueType to;
    const Expr *arg;
    TRY(bind_type_name(b, e->type, &to));
    if (bind_is_stored_row(e, &to)) {
        return bind_stored_row(b, s, e, &to, out);
    }
    Oid element = type_element(to.oid);
    /* What is written around the constructor goes for its elements; in stored text these have their types, and the cast is one of the array. */
    bool of_elements = e->arg->tag == AST_ARRAY_EXPR && element != 0 &&
                       (!e->type->stored || ((const AstArrayExpr *)e->arg)->elements.count == 0);
    if (of_elements) {
        TRY(array(b, s, (AstArrayExpr *)e->arg, &to, &arg));
    } else {
        TRY(bind_row_or_expr(b, s, e->arg, &arg));
    }
    int32_t at = e->node.location >= 0 ? e->node.location : e->type->node.location;
    if (e->type->stored && b->c.facts->xml_document) { /* a stored constant is valid under any xmloption */
        SessionFacts facts = *b->c.facts;
        Coercer of_content = b->c;
        facts.xml_document = false;
        of_content.facts = &facts;
        return coerce_cast(&of_content, arg, &to, at, out);
    }
    return coerce_cast(&b->c, arg, &to, at, out);
}

static Status collate(Binder *b, Scope *s, const AstCollateClause *e, const Expr **out)
{
    const Expr *arg;
    TRY(bind_expr(b, s, e->arg, &arg));
    return bind_collate(b, e, arg, out);
}

/* name[i], as pg_dump asks: the byte at i, from 0. */
static Status name_subscript(Binder *b, Scope *s, const Expr *base, const AstIndices *x, const Expr **out)
{
    ValueType text = value_type_of(OID_TEXT), int4 = value_type_of(OID_INT4), one_char = value_type_of(OID_CHAR);
    const Expr *at, *args[3];
    int32_t one = 1;
    TRY(expr_const(&b->c.b, &int4, &one, -1, &args[2]));
    TRY(bind_expr(b, s, x->upper, &at));
    TRY(coerce_cast(&b->c, at, &int4, -1, &at));
    TRY(bind_call(b, "int4pl", (const Expr *[]){at, args[2]}, 2, base->location, &args[1]));
    TRY(coerce_cast(&b->c, base, &text, -1, &args[0]));
    TRY(bind_call(b, "substr", args, 3, base->location, out));
    return coerce_cast(&b->c, *out, &one_char, -1, out);
}

/* A bound of a place. Those that a slice leaves out are the array's own; [n] beside a slice means [1:n]. */
static Status bind_bound(Binder *b, Scope *s, const AstIndices *x, bool upper, const Expr **out)
{
    ValueType int4 = value_type_of(OID_INT4);
    AstNode *bound = upper ? x->upper : x->lower;
    if (bound == NULL) {
        int32_t value = upper ? ARRAY_LAST : x->is_slice ? ARRAY_FIRST : 1;
        return expr_const(&b->c.b, &int4, &value, -1, out);
    }
    TRY(bind_expr(b, s, bound, out));
    int32_t at = expr_leftmost(*out);
    Status st = coerce_expr(&b->c, *out, &int4, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, at, out);
    return st == ST_NOT_FOUND ? bind_error(b, at, ST_DATATYPE_MISMATCH, "array subscript must have type integer") : st;
}

/* A subscript of jsonb is an integer or a text, whichever it can be implicitly. */
static Status bind_json_subscript(Binder *b, Scope *s, const AstIndices *x, const Expr **out)
{
    if (x->is_slice) {
        const AstNode *bound = x->upper != NULL ? x->upper : x->lower;
        return bind_error(b, bound != NULL ? bound->location : -1, ST_DATATYPE_MISMATCH,
                          "jsonb subscript does not support slices");
    }
    TRY(bind_expr(b, s, x->upper, out));
    const Oid given = (*out)->type.oid;
    const int32_t at = expr_leftmost(*out);
    const bool is_text = given == OID_UNKNOWN || coerce_possible(given, OID_TEXT, COERCE_IMPLICIT);
    if (!is_text && !coerce_possible(given, OID_INT4, COERCE_IMPLICIT)) {
        const Status st =
            bind_error(b, at, ST_DATATYPE_MISMATCH, "subscript type %s is not supported", type_text(given).s);
        err_hint(b->cx->err, "jsonb subscript must be coercible to either integer or text.");
        return st;
    }
    const ValueType type = value_type_of(is_text ? OID_TEXT : OID_INT4);
    return coerce_expr(&b->c, *out, &type, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, at, out);
}

/* `n` subscripts follow the value. */
static Status bind_key_subscript(Binder *b, Scope *s, Oid type, const AstIndices *x, uint32_t n, const Expr **out)
{
    const ValueType key = value_type_of(type_traits(type)->subscript->key);
    if (x->is_slice || n > 1) {
        return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "%s allows only one subscript", type_by_oid(type)->name);
    }
    TRY(bind_expr(b, s, x->upper, out));
    const int32_t at = expr_leftmost(*out);
    const Status st = coerce_expr(&b->c, *out, &key, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, at, out);
    return st != ST_NOT_FOUND ? st
                              : bind_error(b, at, ST_DATATYPE_MISMATCH, "%s subscript must have type %s",
                                           type_by_oid(type)->name, type_text(key.oid).s);
}

Status bind_subscripts(Binder *b, Scope *s, const Expr *base, const AstList *path, uint32_t *io_at, Subscripts *out)
{
    uint32_t end = *io_at;
    *out = (Subscripts){0};
    for (; end < path->count && path->items[end]->tag == AST_INDICES; end++) {
        out->slice |= ((const AstIndices *)path->items[end])->is_slice;
    }
    const TypeSubscript *own = type_traits(base->type.oid)->subscript;
    if (own != NULL && own->key != 0) {
        const uint32_t first = *io_at;
        *io_at = end;
        return bind_key_subscript(b, s, base->type.oid, (const AstIndices *)path->items[first], end - first,
                                  &out->v[out->n++]);
    }
    if (own != NULL && base->type.oid != OID_JSONB && out->slice) {
        return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "slices of fixed-length arrays not implemented");
    }
    if (type_element(base->type.oid) == 0 && own == NULL) {
        return bind_error(b, expr_leftmost(base), ST_DATATYPE_MISMATCH,
                          "cannot subscript type %s because it does not support subscripting",
                          type_text(base->type.oid).s);
    }
    if (end - *io_at > ARRAY_DIMS_MAX) {
        return bind_error(b, -1, ST_PROGRAM_LIMIT_EXCEEDED,
                          "number of array dimensions (%u) exceeds the maximum allowed (%d)", end - *io_at,
                          ARRAY_DIMS_MAX);
    }
    for (; *io_at < end; ++*io_at) {
        const AstIndices *x = (const AstIndices *)path->items[*io_at];
        if (base->type.oid == OID_JSONB) {
            TRY(bind_json_subscript(b, s, x, &out->v[out->n++]));
            continue;
        }
        TRY(out->slice ? bind_bound(b, s, x, false, &out->v[out->n++]) : ST_OK);
        TRY(bind_bound(b, s, x, true, &out->v[out->n++]));
    }
    return ST_OK;
}

/* What was checked of each element holds for any part of the array. A domain over the array as a whole says nothing of these. */
static Status keep_element_domain(Binder *b, const ValueType *array, bool slice, const Expr **io)
{
    const BindCatalog *c = b->env->catalog;
    CatDomain d;
    TRY(c->domain(c->arg, b->cx, array->domain, &d));
    Oid type = d.of_elements ? array->domain : d.array;
    TRY(type != 0 && !slice ? c->element_type(c->arg, b->cx, type, &type) : ST_OK);
    return bind_known_domain(b, type, io);
}

static Status subscripts(Binder *b, Scope *s, const Expr *base, const AstList *path, uint32_t *io_at, const Expr **out)
{
    Subscripts at;
    const AstIndices *first = (const AstIndices *)path->items[*io_at];
    bool alone = *io_at + 1 == path->count || path->items[*io_at + 1]->tag != AST_INDICES;
    if (base->type.oid == OID_NAME && alone && !first->is_slice) {
        ++*io_at;
        return name_subscript(b, s, base, first, out);
    }
    TRY(bind_subscripts(b, s, base, path, io_at, &at));
    TRY(expr_subscript(&b->c.b, base, at.slice, at.v, at.n, base->location, out));
    if (type_element(base->type.oid) == 0) {
        return ST_OK;
    }
    return type_has_domain(&base->type) ? keep_element_domain(b, &base->type, at.slice, out)
                                        : coerce_keep_composite(&b->c, &base, 1, out);
}

static Status indirection(Binder *b, Scope *s, const AstIndirection *e, const Expr **out)
{
    const Expr *x;
    TRY(bind_expr(b, s, e->arg, &x));
    for (uint32_t i = 0; i < e->path.count;) {
        AstNode *step = e->path.items[i];
        if (step->tag == AST_INDICES) {
            TRY(subscripts(b, s, x, &e->path, &i, &x));
            continue;
        }
        const char *name = step->tag == AST_STRING ? ((const AstString *)step)->text.p : NULL;
        if (e->stored && name != NULL && type_is_composite(&x->type)) {
            TRY(bind_stored_field(b, x->type.domain, &name));
        }
        const Oid composite = type_is_composite(&x->type) && bind_record_item(b, x) == NULL ? x->type.domain : 0;
        const Expr *whole = x;
        TRY(bind_open_record(b, &x));
        const Expr *field = name != NULL ? bind_record_field(b, x, name) : NULL;
        if (field == NULL && name != NULL && !e->stored) {
            TRY(bind_field_as_function(b, s, whole, str_from(name), &field));
        }
        if (field == NULL && name != NULL && composite != 0) {
            return bind_error(b, expr_leftmost(x), ST_UNDEFINED_COLUMN, "column \"%s\" not found in data type %s", name,
                              type_text(composite).s);
        }
        if (field == NULL && x->type.oid == OID_RECORD) {
            return name == NULL ? bind_unsupported(b, expr_leftmost(x), "row expansion via \"*\" here")
                                : bind_error(b, expr_leftmost(x), ST_UNDEFINED_COLUMN,
                                             "could not identify column \"%s\" in record data type", name);
        }
        if (field == NULL) {
            return bind_error(b, expr_leftmost(x), ST_WRONG_OBJECT_TYPE,
                              "column notation .%s applied to type %s, which is not a composite type",
                              name != NULL ? name : "*", type_text(x->type.oid).s);
        }
        x = field;
        i++;
    }
    *out = x;
    return ST_OK;
}

/* ---- values of the session ---- */

static Status session_value(Binder *b, const AstSqlValueFunction *e, const Expr **out)
{
    static const struct {
        ExprSessionOp op;
        const char *fn;
        Oid type;
    } kinds[] = {
        [AST_CURRENT_DATE] = {EXPR_CURRENT_DATE, "now", OID_DATE},
        [AST_CURRENT_TIME] = {EXPR_CURRENT_TIME, "now", OID_TIMETZ},
        [AST_CURRENT_TIME_N] = {EXPR_CURRENT_TIME, "now", OID_TIMETZ},
        [AST_CURRENT_TIMESTAMP] = {EXPR_CURRENT_TIMESTAMP, "now", OID_TIMESTAMPTZ},
        [AST_CURRENT_TIMESTAMP_N] = {EXPR_CURRENT_TIMESTAMP, "now", OID_TIMESTAMPTZ},
        [AST_LOCALTIME] = {EXPR_LOCALTIME, "now", OID_TIME},
        [AST_LOCALTIME_N] = {EXPR_LOCALTIME, "now", OID_TIME},
        [AST_LOCALTIMESTAMP] = {EXPR_LOCALTIMESTAMP, "now", OID_TIMESTAMP},
        [AST_LOCALTIMESTAMP_N] = {EXPR_LOCALTIMESTAMP, "now", OID_TIMESTAMP},
        [AST_CURRENT_ROLE] = {EXPR_CURRENT_ROLE, "current_user", OID_NAME},
        [AST_CURRENT_USER] = {EXPR_CURRENT_USER, "current_user", OID_NAME},
        [AST_USER] = {EXPR_USER, "current_user", OID_NAME},
        [AST_SESSION_USER] = {EXPR_SESSION_USER, "session_user", OID_NAME},
        [AST_CURRENT_CATALOG] = {EXPR_CURRENT_CATALOG, "current_database", OID_NAME},
        [AST_CURRENT_SCHEMA] = {EXPR_CURRENT_SCHEMA, "current_schema", OID_NAME},
    };
    const Expr *body;
    ValueType to = value_type_of(kinds[e->op].type);
    TRY(bind_call(b, kinds[e->op].fn, NULL, 0, e->node.location, &body));
    to.typmod = e->typmod;
    TRY(coerce_cast(&b->c, body, &to, e->node.location, &body));
    return expr_session(&b->c.b, kinds[e->op].op, e->typmod, body, e->node.location, out);
}

/* SQL/JSON and MERGE_ACTION(); any other node is refused. */
static Status keyword_call(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    AstFuncCall *call = NULL;
    TRY(bind_keyword_as_call(b, node, &call));
    if (call != NULL) {
        return bind_func_call(b, s, call, out);
    }
    return node->tag == AST_MERGE_ACTION ? bind_merge_action(b, s, node->location, out)
                                         : bind_json_expr(b, s, node, out);
}

static Status bind_node(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    const Expr **v;
    TRY(bind_deeper(b));
    switch (node->tag) {
    case AST_CONST: return literal(b, (AstConst *)node, out);
    case AST_COLUMN_REF:
        return ((AstColumnRef *)node)->star ? bind_row_or_expr(b, s, node, out)
                                            : scope_column_ref(b, s, (AstColumnRef *)node, out, NULL);
    case AST_PARAM_REF: return parameter(b, (AstParamRef *)node, out);
    case AST_OP_EXPR: return bind_op_expr(b, s, (AstOpExpr *)node, out);
    case AST_BOOL_EXPR: return boolean(b, s, (AstBoolExpr *)node, out);
    case AST_NULL_TEST: return null_test(b, s, (AstNullTest *)node, out);
    case AST_BOOLEAN_TEST: return boolean_test(b, s, (AstBooleanTest *)node, out);
    case AST_SUB_LINK: return bind_sublink(b, s, (AstSubLink *)node, out);
    case AST_CASE_EXPR: return case_expr(b, s, (AstCaseExpr *)node, out);
    case AST_COALESCE_EXPR:
        TRY(unified(b, s, &((AstCoalesceExpr *)node)->args, "COALESCE", &v));
        return expr_coalesce(&b->c.b, v, ((AstCoalesceExpr *)node)->args.count, node->location, out);
    case AST_MIN_MAX_EXPR: {
        const AstMinMaxExpr *m = (const AstMinMaxExpr *)node;
        TRY(unified(b, s, &m->args, m->op == AST_LEAST ? "LEAST" : "GREATEST", &v));
        TRY(bind_check_comparable(b, v[0]));
        return expr_min_max(&b->c.b, m->op == AST_LEAST, v, m->args.count, node->location, out);
    }
    case AST_ROW_EXPR: return row(b, s, (AstRowExpr *)node, out);
    case AST_ARRAY_EXPR: return array(b, s, (AstArrayExpr *)node, NULL, out);
    case AST_INDIRECTION: return indirection(b, s, (AstIndirection *)node, out);
    case AST_TYPE_CAST: return cast(b, s, (AstTypeCast *)node, out);
    case AST_COLLATE_CLAUSE: return collate(b, s, (AstCollateClause *)node, out);
    case AST_XML_EXPR: return bind_xml_expr(b, s, (AstXmlExpr *)node, out);
    case AST_XML_SERIALIZE: return bind_xml_serialize(b, s, (AstXmlSerialize *)node, out);
    case AST_FUNC_CALL: return bind_func_call(b, s, (AstFuncCall *)node, out);
    case AST_SQL_VALUE_FUNCTION: return session_value(b, (AstSqlValueFunction *)node, out);
    case AST_SET_TO_DEFAULT:
        return bind_error(b, node->location, ST_SYNTAX_ERROR, "DEFAULT is not allowed in this context");
    case AST_GROUPING_FUNC: return bind_grouping_call(b, s, (AstGroupingFunc *)node, out);
    case AST_CURRENT_OF: return bind_unsupported(b, node->location, "WHERE CURRENT OF");
    case AST_UNSUPPORTED: return bind_unsupported(b, node->location, ((AstUnsupported *)node)->feature.p);
    default: return keyword_call(b, s, node, out);
    }
}

Status bind_expr(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    TRY(bind_node(b, s, node, out));
    return bind_collations(b, *out);
}
