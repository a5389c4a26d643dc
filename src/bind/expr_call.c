/*
 * bind/expr_call.c: function calls: plain, set-returning, aggregate, window (ParseFuncOrColumn, parse_agg.c).
 *
 * An aggregate belongs to the innermost level whose columns its arguments name, or to its own when they name none; that
 * level's grouping (group.c) replaces it by a column.
 */
#include "bind/json/json.h"
#include "bind/record_fields.h"
#include "bind/routine/routine_int.h"
#include "bind/routine/function_format.h"
#include "bind/routine/authors.h"
#include "bind/routine/restore.h"
#include "bind/routine/written_arguments.h"
#include "catalog/upgrade/features.h"
#include "catalog/upgrade/functions.h"
#include "expr/record_call.h"
#include "types/json/sql_json.h"
#include "types/srf_record.h"

/* ---- arguments ---- */

static Status default_args(Binder *b, const FnRow *fn, uint32_t given, const Expr **args)
{
    StrBuf sb;
    AstNode *node = NULL;
    Scope *none = scope_new(b, NULL);
    if (none == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    strbuf_init(&sb, b->cx->budget);
    strbuf_printf(&sb, "ROW(%s)", fn->defaults);
    Status st = sb.failed ? ctx_nomem(b->cx, sb.len) : parse_expr(NULL, b->cx, sb.p, sb.len, &node);
    strbuf_done(&sb);
    TRY(st);
    const AstList *list = &AST_CAST(node, RowExpr, ROW_EXPR)->args;
    for (uint32_t i = 0; i < fn->nargs; i++) {
        if (i >= given || args[i] == NULL) {
            TRY(bind_expr(b, none, list->items[list->count - (fn->nargs - i)], &args[i]));
        }
    }
    return ST_OK;
}

/* A key is spelled as in a JSON value. The cast to text differs for times, char(n) and inet, and may be a user's. */
static Status json_key(Binder *b, const Expr **io)
{
    enum { JSON_PATH_TEXT = 3967 }; /* json #>> text[] */
    const int32_t at = (*io)->location;
    const ValueType text = value_type_of(OID_TEXT);
    const Expr *no_steps;
    if ((*io)->type.oid == OID_TEXT || (*io)->type.oid == OID_VARCHAR) {
        return coerce_cast(&b->c, *io, &text, at, io);
    }
    TRY(bind_call(b, "to_json", io, 1, at, io));
    TRY(expr_array(&b->c.b, type_array(OID_TEXT), io, 0, at, &no_steps));
    return expr_operator(&b->c.b, oper_by_oid(JSON_PATH_TEXT), *io, no_steps, OID_TEXT, text.collation, at, io);
}

/* What json_build_object and json_build_array take, and their twins of jsonb: keys as text, values as `json_type`. */
static Status json_args(Binder *b, Oid json_type, bool keys, const Expr **args, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(coerce_known(&b->c, args[i], &args[i]));
        Oid type = args[i]->type.oid;
        if (keys && i % 2 == 0) {
            if (type == OID_RECORD || type == OID_JSON || type == OID_JSONB || type_element(type) != 0) {
                return bind_error(b, -1, ST_INVALID_PARAMETER_VALUE,
                                  "key value must be scalar, not array, composite, or json");
            }
            TRY(json_key(b, &args[i]));
        } else if (type != json_type) {
            TRY(bind_call(b, json_type == OID_JSON ? "to_json" : "to_jsonb", &args[i], 1, args[i]->location, &args[i]));
        }
    }
    return ST_OK;
}

static bool is_concat(const FnRow *fn)
{
    return strcmp(fn->src, "text_concat") == 0 || strcmp(fn->src, "text_concat_ws") == 0;
}

/* VARIADIC for a parameter of any type: the function itself must take the array apart. */
static Status check_variadic_any(Binder *b, const CallArgs *call, const FnRow *fn)
{
    const Expr *array = call->args[call->n - 1];
    if (type_element(array->type.oid) == 0) {
        return bind_error(b, expr_leftmost(array), ST_DATATYPE_MISMATCH, "VARIADIC argument must be an array");
    }
    const uint32_t properties = fn_properties(b->c.b.registry, fn);
    if (properties & FN_SPREADS_ARRAY) {
        return ST_OK;
    }
    return properties & FN_SPREADS_ARRAY_F4 ? bind_require_format(b, "VARIADIC")
                                            : bind_unsupported(b, call->location, "VARIADIC with this function");
}

/* The text that a value is put out as. For three types the cast to text gives another, and so may a user's cast. */
static Status as_printed(Binder *b, const Expr **io)
{
    const ValueType text = value_type_of(OID_TEXT);
    const Oid type = (*io)->type.oid;
    const char *output = type == OID_BOOL     ? "boolout"
                         : type == OID_BPCHAR ? "bpcharout"
                         : type == OID_INET   ? "inet_out"
                                              : NULL;
    TRY(output != NULL ? bind_call(b, output, io, 1, (*io)->location, io) : ST_OK);
    TRY(coerce_known(&b->c, *io, io));
    return expr_cast(&b->c.b, *io, &text, EXPR_FORM_CAST_EXPLICIT, true, (*io)->location, io);
}

/* Brings the arguments to the chosen parameter types, defaults among them; what a variadic parameter takes becomes one array. */
static Status coerce_args(Binder *b, const CallArgs *call, Overload *o, const Expr **args, uint32_t *out_n)
{
    if (user_fn(o->fn) != NULL) {
        return routine_arguments(b, call, o, args, out_n);
    }
    memcpy(args, call->args, call->n * sizeof *args);
    bool gap = false;
    for (uint32_t i = 0; i < call->n; i++) {
        gap |= args[i] == NULL;
    }
    if ((gap || o->n > o->n_given) && !o->spread) {
        TRY(default_args(b, o->fn, o->n_given, args));
    }
    for (uint32_t i = 0; i < o->n; i++) {
        const TypeRow *row = type_by_oid(o->params[i]);
        const bool untyped = args[i]->type.oid == OID_UNKNOWN;
        const bool untyped_records = untyped && type_holds_records(o->params[i]);
        if (row == NULL || (row->kind == 'p' && !(untyped && coerce_reads_literal(o->params[i])))) {
            continue; /* "any" and what stayed polymorphic is taken as it is */
        }
        ValueType to;
        TRY(value_type(o->params[i], -1, b->cx->err, &to));
        TRY(untyped_records ? overload_literal_composite(&b->c, o->fn, args, o->n, &to) : ST_OK);
        TRY(coerce_expr(&b->c, args[i], &to, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, args[i]->location, &args[i]));
    }
    *out_n = o->n;
    if (call->variadic && o->fn->variadic == OID_ANY) {
        return check_variadic_any(b, call, o->fn);
    }
    if (b->notes != NULL && o->fn->variadic == OID_ANY) {
        return ST_OK; /* what is done to them below was not written */
    }
    if ((o->fn->rettype == OID_JSON || o->fn->rettype == OID_JSONB) && o->fn->variadic == OID_ANY) {
        return json_args(b, o->fn->rettype, (fn_properties(b->c.b.registry, o->fn) & FN_TAKES_PAIRS) != 0, args, o->n);
    }
    /* A kernel knows the types of its first arguments only: more of any types go on as text. */
    const bool many = o->fn->kind == 'f' && o->spread && o->fn->variadic == OID_ANY && o->n > FN_CALL_ARGS;
    for (uint32_t i = FN_CALL_ARGS - 1; many && i < o->n; i++) {
        TRY(as_printed(b, &args[i]));
    }
    if (o->spread && o->fn->variadic != OID_ANY) {
        Oid element = o->params[o->n_fixed];
        if (type_array(element) == 0) {
            return bind_unsupported(b, call->location, "this variadic call");
        }
        TRY(coerce_all(&b->c, args + o->n_fixed, o->n - o->n_fixed, element, "VARIADIC"));
        TRY(expr_array(&b->c.b, type_array(element), args + o->n_fixed, o->n - o->n_fixed, -1, &args[o->n_fixed]));
        *out_n = o->n_fixed + 1;
    }
    return ST_OK;
}

/* pgjdbc sends the output parameters of {? = call f(?)} as arguments of type void, which PostgreSQL leaves out. */
static bool is_void_parameter(const AstFuncCall *e, const AstNode *arg, const Expr *bound)
{
    return (arg->tag == AST_PARAM_REF || (arg->tag == AST_TYPE_CAST && ((const AstTypeCast *)arg)->arg->tag == AST_PARAM_REF)) &&
           bound->type.oid == OID_VOID && !e->within_group;
}

static Status gather(Binder *b, Scope *s, const AstFuncCall *e, CallArgs *call)
{
    *call = (CallArgs){.variadic = e->variadic, .location = e->node.location};
    uint32_t extra = e->within_group ? e->order_by.count : 0;
    if (e->args.count + extra > OVERLOAD_ARGS_MAX) {
        return bind_error(b, e->node.location, ST_TOO_MANY_ARGUMENTS,
                          "cannot pass more than %d arguments to a function", OVERLOAD_ARGS_MAX);
    }
    for (uint32_t i = 0; i < e->args.count; i++) {
        AstNode *arg = e->args.items[i];
        const uint32_t at = call->n;
        if (arg->tag == AST_NAMED_ARG) {
            call->names[at] = ((AstNamedArg *)arg)->name.p;
            for (uint32_t k = 0; k < at; k++) {
                if (call->names[k] != NULL && strcmp(call->names[k], call->names[at]) == 0) {
                    return bind_error(b, arg->location, ST_SYNTAX_ERROR, "argument name \"%s\" used more than once",
                                      call->names[at]);
                }
            }
            arg = ((AstNamedArg *)arg)->arg;
        } else if (at > 0 && call->names[at - 1] != NULL) {
            return bind_error(b, arg->location, ST_SYNTAX_ERROR, "positional argument cannot follow named argument");
        }
        TRY(bind_row_or_expr(b, s, arg, &call->args[at]));
        call->n += !is_void_parameter(e, e->args.items[i], call->args[at]);
    }
    for (uint32_t i = 0; i < extra; i++) {
        TRY(bind_expr(b, s, ((AstSortBy *)e->order_by.items[i])->expr, &call->args[call->n++]));
    }
    return ST_OK;
}

/* ---- levels ---- */

typedef struct LevelOf {
    Binder *b;
    Scope *s;
    Scope *found;      /* innermost level that is named */
    const Expr *inner; /* an aggregate of that level among the arguments */
    Status failed;
} LevelOf;

static Status note_query(LevelOf *l, const LogicalQuery *q);

/* An aggregate that stands below an argument, in a subquery: that of an outer level, or its own grouping had replaced it. */
static void note_aggregate(LevelOf *l, const Expr *e)
{
    for (Scope *at = l->s; at != NULL; at = at->parent) {
        for (uint32_t i = 0; i < at->aggregates.n; i++) {
            if (at->aggregates.v[i] == e) {
                l->inner = e;
                l->found = at;
                return;
            }
        }
        if (at == l->found) {
            return;
        }
    }
}

static ExprVisit note_level(void *arg, const Expr *e)
{
    LevelOf *l = arg;
    if (e->kind == EXPR_AGGREGATE) {
        note_aggregate(l, e);
    }
    if (e->kind == EXPR_COLUMN) {
        Scope *owner = l->b->owners.v[e->u.column].scope;
        for (Scope *at = l->s; at != NULL && at != l->found; at = at->parent) {
            if (at == owner) {
                l->found = at;
                l->inner = NULL;
            }
        }
    }
    if (e->kind == EXPR_SUBLINK) {
        l->failed = note_query(l, e->u.sublink->query);
    }
    return l->failed != ST_OK ? EXPR_STOP : EXPR_DESCEND;
}

static Status note_expr(void *arg, const Expr **e)
{
    LevelOf *l = arg;
    Status st = expr_walk(*e, note_level, l, l->b->cx->err);
    return st != ST_OK ? st : l->failed;
}

/* The columns of a subquery's own levels are none of s and its parents, so they do not count. */
static Status note_query(LevelOf *l, const LogicalQuery *q)
{
    TRY(bind_deeper(l->b));
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(note_query(l, q->ctes[i].query));
    }
    for (uint32_t i = 0; i < l->b->unread.n; i++) {
        TRY(l->b->unread.v[i].owner == q ? note_query(l, l->b->unread.v[i].query) : ST_OK);
    }
    return logical_each_expr(l->b, q->root, note_expr, l);
}

static Status level_of_args(Binder *b, Scope *s, const Expr *const *args, uint32_t n, Scope **out)
{
    LevelOf l = {.b = b, .s = s};
    for (uint32_t i = 0; i < n; i++) {
        const Expr *arg = args[i];
        TRY(note_expr(&l, &arg));
    }
    if (l.inner != NULL) {
        return bind_error(b, l.inner->location, ST_GROUPING_ERROR, "aggregate function calls cannot be nested");
    }
    *out = l.found == NULL ? s : l.found;
    return ST_OK;
}

typedef struct Locate {
    ExprKind kind;
    int32_t location;
} Locate;

static ExprVisit locate_kind(void *arg, const Expr *e)
{
    Locate *l = arg;
    if (e->kind == l->kind) {
        l->location = e->location;
        return EXPR_STOP;
    }
    return EXPR_DESCEND;
}

static Status refuse_inside(Binder *b, const Expr *const *args, uint32_t n, ExprKind kind, Status status,
                            const char *text)
{
    unsigned fact = kind == EXPR_WINDOW ? EXPR_HAS_WINDOW : kind == EXPR_AGGREGATE ? EXPR_HAS_AGGREGATE : EXPR_HAS_SET;
    for (uint32_t i = 0; i < n; i++) {
        if (args[i]->facts & fact) {
            Locate l = {kind, -1};
            TRY(expr_walk(args[i], locate_kind, &l, b->cx->err));
            return bind_error(b, l.location, status, "%s", text);
        }
    }
    return ST_OK;
}

static Status refuse_sets(Binder *b, const Expr *const *args, uint32_t n, const char *text)
{
    Status st = refuse_inside(b, args, n, EXPR_SET, ST_FEATURE_NOT_SUPPORTED, text);
    if (st == ST_FEATURE_NOT_SUPPORTED) {
        err_hint(b->cx->err, "You might be able to move the set-returning function into a LATERAL FROM item.");
    }
    return st;
}

Status bind_sets_on_top(Binder *b, const Expr *e)
{
    bool is_set = e->kind == EXPR_SET;
    return refuse_inside(b, is_set ? e->args : &e, is_set ? e->nargs : 1, EXPR_SET, ST_FEATURE_NOT_SUPPORTED,
                         "set-returning functions must appear at top level of FROM");
}

static bool place_takes_aggregate(BindPlace p)
{
    return p == PLACE_SELECT || p == PLACE_HAVING || p == PLACE_ORDER_BY || p == PLACE_DISTINCT_ON || p == PLACE_WINDOW;
}

static bool place_takes_window(BindPlace p)
{
    return p == PLACE_SELECT || p == PLACE_ORDER_BY || p == PLACE_DISTINCT_ON;
}

static bool place_takes_set(BindPlace p)
{
    return p == PLACE_SELECT || p == PLACE_ORDER_BY || p == PLACE_FROM_FUNCTION || p == PLACE_GROUP_BY ||
           p == PLACE_DISTINCT_ON || p == PLACE_INSERTED_ROW;
}

/* ---- aggregates and windows ---- */

static Status filter_of(Binder *b, Scope *s, const AstFuncCall *e, const Expr **out)
{
    return bind_condition(b, s, e->filter, PLACE_FILTER, "FILTER", out);
}

static Status order_of(Binder *b, Scope *s, const AstFuncCall *e, const Expr **keys, uint8_t *flags)
{
    for (uint32_t i = 0; i < e->order_by.count; i++) {
        const AstSortBy *sb = AST_CAST(e->order_by.items[i], SortBy, SORT_BY);
        LogicalSort sort;
        if (keys[i] == NULL) {
            TRY(bind_expr(b, s, sb->expr, &keys[i]));
        }
        TRY(coerce_known(&b->c, keys[i], &keys[i]));
        TRY(bind_order_key(b, sb, keys[i], &sort));
        flags[i] = (uint8_t)(sort.descending | sort.nulls_first << 1);
    }
    return ST_OK;
}

static const Expr *without_implicit_casts(const Expr *e)
{
    while (e->kind == EXPR_CALL && e->op == EXPR_FORM_CAST_IMPLICIT) {
        e = e->args[0];
    }
    return e;
}

/*
 * DISTINCT aggregates are sorted by their arguments, so other keys would not do. A key that is written like an argument is that argument,
 * brought to the function's type as it is.
 */
static Status match_distinct_order(Binder *b, const AstFuncCall *e, const Expr *const *args, uint32_t n,
                                   const Expr **keys)
{
    for (uint32_t i = 0; e->distinct && i < n; i++) {
        TRY(bind_check_equality(b, args[i], expr_leftmost(args[i])));
    }
    for (uint32_t i = 0; e->distinct && i < e->order_by.count; i++) {
        bool same = false;
        for (uint32_t k = 0; k < n && !same; k++) {
            TRY(expr_equal(keys[i], args[k], b->cx->err, &same));
            if (!same) {
                TRY(expr_equal(keys[i], without_implicit_casts(args[k]), b->cx->err, &same));
            }
            keys[i] = same ? args[k] : keys[i];
        }
        if (!same) {
            return bind_error(b, expr_leftmost(keys[i]), ST_INVALID_COLUMN_REFERENCE,
                              "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list");
        }
    }
    return ST_OK;
}

static Status check_aggregate(Binder *b, const Scope *owner, int32_t location, const char *what,
                              const Expr *const *args, uint32_t n)
{
    TRY(refuse_inside(b, args, n, EXPR_WINDOW, ST_GROUPING_ERROR,
                      "aggregate function calls cannot contain window function calls"));
    TRY(refuse_sets(b, args, n, "aggregate function calls cannot contain set-returning function calls"));
    if (!place_takes_aggregate(owner->place)) {
        return bind_error(b, location, ST_GROUPING_ERROR, "%s are not allowed in %s", what,
                          bind_place_name(owner->place));
    }
    return ST_OK;
}

static Status check_window(Binder *b, const Scope *s, const AstFuncCall *e, const FnRow *fn, const Expr *const *args,
                           uint32_t n)
{
    const char *missing = e->distinct             ? "DISTINCT is not implemented for window functions"
                          : e->within_group       ? "OVER is not supported for ordered-set aggregate"
                          : e->order_by.count > 0 ? "aggregate ORDER BY is not implemented for window functions"
                          : e->filter != NULL && fn->kind == 'w'
                              ? "FILTER is not implemented for non-aggregate window functions"
                              : NULL;
    if (missing != NULL) {
        return bind_error(b, e->node.location, ST_FEATURE_NOT_SUPPORTED, "%s%s%s", missing,
                          e->within_group && !e->distinct ? " " : "", e->within_group && !e->distinct ? fn->name : "");
    }
    TRY(refuse_sets(b, args, n, "window function calls cannot contain set-returning function calls"));
    TRY(refuse_inside(b, args, n, EXPR_WINDOW, ST_WINDOWING_ERROR, "window function calls cannot be nested"));
    if (!place_takes_window(s->place)) {
        bool in_frame = s->place >= PLACE_FRAME_ROWS && s->place <= PLACE_FRAME_GROUPS;
        return bind_error(b, e->node.location, ST_WINDOWING_ERROR, "window functions are not allowed in %s",
                          bind_place_name(in_frame ? PLACE_WINDOW : s->place));
    }
    return ST_OK;
}

/* Is it a built-in function that writes values of any type as JSON? */
static bool writes_json(const FnRow *fn)
{
    const Oid first = user_fn(fn) == NULL && fn->nargs > 0 ? fn->args[0] : 0;
    return (first == OID_ANY || first == OID_ANYELEMENT || first == OID_ANYARRAY || first == OID_RECORD) &&
           (fn->rettype == OID_JSON || fn->rettype == OID_JSONB);
}

static Status aggregate(Binder *b, Scope *s, const AstFuncCall *e, const Overload *o, const Expr *const *args,
                        uint32_t n, const Expr **out)
{
    uint32_t norder = e->order_by.count;
    const Expr **all = ARENA_ARRAY(b->c.b.arena, const Expr *, n + norder + 2u);
    uint8_t *flags = ARENA_ARRAY(b->c.b.arena, uint8_t, norder + 1u);
    const Expr *filter;
    static const AggRow of_user = {.kind = 'n'};
    const AggRow *row = user_fn(o->fn) != NULL ? &of_user : agg_row(o->fn->oid);
    if (all == NULL || flags == NULL) {
        return ctx_nomem(b->cx, n * sizeof *all);
    }
    bool ordered_set = row != NULL && row->kind != 'n';
    if (ordered_set != e->within_group && (ordered_set || row != NULL)) {
        return bind_error(b, e->node.location, ST_WRONG_OBJECT_TYPE,
                          ordered_set ? "WITHIN GROUP is required for ordered-set aggregate %s"
                                      : "%s is not an ordered-set aggregate, so it cannot have WITHIN GROUP",
                          o->fn->name);
    }
    TRY(row != NULL && row->sort_operator != 0 ? bind_check_comparable(b, args[0]) : ST_OK); /* min and max */
    ExprAggregate agg = {.fn = o->fn,
                         .agg = row,
                         .nargs = n,
                         .norder = norder,
                         .order_flags = flags,
                         .distinct = e->distinct,
                         .star = e->star};
    memcpy(all, args, n * sizeof *all);
    if (row != NULL && row->kind == 'h') {
        TRY(bind_hypothetical_args(b, o->fn, all, n, norder, e->node.location));
    }
    if (ordered_set) {
        agg.ndirect = n - norder;
        agg.nargs = norder;
        memcpy(all + n, all + agg.ndirect, norder * sizeof *all);
    }
    TRY(filter_of(b, s, e, &filter));
    TRY(order_of(b, s, e, all + n, flags));
    TRY(match_distinct_order(b, e, args, n, all + n));
    agg.has_filter = filter != NULL;
    all[n + norder] = filter;
    ValueType type;
    TRY(value_type(o->result, -1, b->cx->err, &type));
    TRY(coerce_shared_composite(&b->c, all + agg.ndirect, agg.nargs, type.oid, &type.domain));
    const bool picks = o->fn->rettype == OID_ANYELEMENT || o->fn->rettype == OID_ANYCOMPATIBLE; /* one of the values */
    if (user_fn(o->fn) != NULL) {
        type = user_fn(o->fn)->result;
    } else if (picks && type_has_domain(&all[agg.ndirect]->type)) {
        const ValueType *of = &all[agg.ndirect]->type;
        const bool other_default = agg.nargs == 3 && all[2]->type.domain != of->domain; /* of lag or lead */
        type.domain = other_default ? 0 : of->domain;
        type.typmod = other_default ? -1 : of->typmod;
    }
    bool conflict;
    type.collation = bind_collation(args, n, o->result, &conflict);
    if (e->over != NULL) {
        TRY(check_window(b, s, e, o->fn, all, n + norder + agg.has_filter));
        TRY(bind_window_over(b, s, e->over, &agg.window));
        return expr_aggregate(&b->c.b, EXPR_WINDOW, &agg, all, &type, e->node.location, out);
    }
    Scope *owner = s;
    uint32_t total = n + norder + agg.has_filter;
    TRY(level_of_args(b, s, all, total, &owner));
    TRY(check_aggregate(b, owner, e->node.location, "aggregate functions", all, total));
    TRY(expr_aggregate(&b->c.b, EXPR_AGGREGATE, &agg, all, &type, e->node.location, out));
    TRY(e->distinct && writes_json(o->fn) ? json_cast_distinct(b, out) : ST_OK);
    return PUSH(b, &owner->aggregates, *out);
}

Status bind_grouping_call(Binder *b, Scope *s, const AstGroupingFunc *e, const Expr **out)
{
    enum { ARGS_MAX = 31 }; /* bits of an integer */
    const Expr *args[ARGS_MAX];
    const ValueType int4 = value_type_of(OID_INT4);
    ExprAggregate grouping = {.fn = &expr_grouping, .nargs = e->args.count};
    Scope *owner = s;
    if (e->args.count > ARGS_MAX) {
        return bind_error(b, e->node.location, ST_TOO_MANY_ARGUMENTS, "GROUPING must have fewer than 32 arguments");
    }
    for (uint32_t i = 0; i < e->args.count; i++) {
        TRY(bind_expr(b, s, e->args.items[i], &args[i]));
    }
    TRY(level_of_args(b, s, args, e->args.count, &owner));
    TRY(check_aggregate(b, owner, e->node.location, "grouping operations", args, e->args.count));
    TRY(expr_aggregate(&b->c.b, EXPR_AGGREGATE, &grouping, args, &int4, e->node.location, out));
    return PUSH(b, &owner->aggregates, *out);
}

/* ---- the call ---- */

/* 42809 "f(integer) is a procedure" */
static Status wrong_kind(Binder *b, const char *name, const CallArgs *call, const char *what, const char *hint)
{
    const char *types = "";
    for (uint32_t i = 0; i < call->n && types != NULL; i++) {
        const Oid type = call->args[i] != NULL ? type_declared(&call->args[i]->type) : OID_UNKNOWN;
        types = arena_printf(b->c.b.arena, "%s%s%s", types, i > 0 ? ", " : "", type_text(type).s);
    }
    const Status st =
        bind_error(b, call->location, ST_WRONG_OBJECT_TYPE, "%s(%s) %s", name, types != NULL ? types : "", what);
    err_hint(b->cx->err, "%s", hint);
    return st;
}

static Status misuse(Binder *b, const AstFuncCall *e, const char *name, const CallArgs *call, const FnRow *fn)
{
    int32_t at = e->node.location;
    if (fn->kind == 'w' && e->over == NULL) {
        return bind_error(b, at, ST_WRONG_OBJECT_TYPE, "window function %s requires an OVER clause", name);
    }
    if (fn->kind == 'p') {
        return wrong_kind(b, name, call, "is a procedure", "To call a procedure, use CALL.");
    }
    if (fn->kind != 'f') {
        return ST_OK;
    }
    const char *what = e->distinct             ? "DISTINCT"
                       : e->within_group       ? "WITHIN GROUP"
                       : e->order_by.count > 0 ? "ORDER BY"
                       : e->filter != NULL     ? "FILTER"
                                               : NULL;
    if (e->star) {
        return bind_error(b, at, ST_WRONG_OBJECT_TYPE, "%s(*) specified, but %s is not an aggregate function", name,
                          name);
    }
    if (what != NULL) {
        return bind_error(b, at, ST_WRONG_OBJECT_TYPE, "%s specified, but %s is not an aggregate function", what, name);
    }
    return e->over == NULL
               ? ST_OK
               : bind_error(b, at, ST_WRONG_OBJECT_TYPE,
                            "OVER specified, but %s is not a window function nor an aggregate function", name);
}

/* Calls that are replaced by something else while they are bound stay what they are when they are to become text. */
static bool stays_written(const Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n)
{
    bool replaced = fn->variadic == OID_ANY || (fn->language == 's' && registry_kernel(b->c.b.registry, fn) == NULL);
    for (uint32_t i = 0; i < n; i++) {
        replaced |= args[i]->kind == EXPR_ROW || args[i]->type.oid == OID_RECORD;
    }
    return b->notes != NULL && replaced && !fn_gives_rows(fn);
}

/* concat(VARIADIC a) and concat_ws(separator, VARIADIC a) are array_to_string, in what they do with NULLs too. */
static Status concat_array(Binder *b, const Expr *const *args, uint32_t n, int32_t location, const Expr **out)
{
    const Expr *pair[] = {args[n - 1], args[0]};
    const ValueType text = value_type_of(OID_TEXT);
    const StrView empty = strview_make("", 0);
    TRY(n == 1 ? expr_const(&b->c.b, &text, &empty, -1, &pair[1]) : ST_OK);
    return bind_call(b, "array_to_string", pair, ARRAY_LEN(pair), location, out);
}

/* Nodes of format 7 run a function that returns one record as a set. */
static bool gives_set(const Binder *b, const FnRow *fn)
{
    return fn_gives_one_record(fn) ? !record_fields_are_active(b) : fn_gives_rows(fn);
}

/* Finishes the call of a built-in function, or of one in LANGUAGE internal, that may have several OUT arguments. */
static Status place_record_call(Binder *b, Scope *s, const Overload *o, const Expr **io)
{
    if ((*io)->kind != EXPR_SET || o->result != OID_RECORD || o->fn->all_args == NULL) {
        return ST_OK;
    }
    if (!gives_set(b, o->fn)) {
        return expr_record_call_as(&b->c.b, EXPR_CALL, io);
    }
    return s != NULL && s->place != PLACE_FROM_FUNCTION ? bind_record_set(b, s, *io, io) : ST_OK;
}

static Status plain_call(Binder *b, Scope *s, ExprForm form, CallArgs *call, Overload *o, const Expr **out)
{
    const Expr *args[OVERLOAD_ARGS_MAX];
    uint32_t n;
    bool conflict;
    TRY(coerce_args(b, call, o, args, &n));
    if (o->spread && o->fn->variadic != OID_ANY) {
        form = EXPR_FORM_VARIADIC; /* the last ones have become an array */
    }
    if (user_fn(o->fn) == NULL && stays_written(b, o->fn, args, n)) {
        TRY(expr_written(&b->c.b, o->fn, form, args, n, o->result, call->location, out));
        return o->fn->rettype != OID_RECORD ? coerce_keep_composite(&b->c, args, n, out) : ST_OK;
    }
    if (call->variadic && is_concat(o->fn)) {
        return concat_array(b, args, n, call->location, out);
    }
    if (gives_set(b, o->fn)) {
        if (s != NULL && !place_takes_set(s->place) && fn_gives_one_record(o->fn)) {
            return feature_require(b->c.view->catalog, FEATURE_RECORD_FIELDS, o->fn->name, b->cx->err);
        }
        if (s != NULL && !place_takes_set(s->place)) {
            return bind_error(b, call->location, ST_FEATURE_NOT_SUPPORTED,
                              "set-returning functions are not allowed in %s", bind_place_name(s->place));
        }
        if (s != NULL) {
            s->has_set |= s->place != PLACE_FROM_FUNCTION && !(o->result == OID_RECORD && o->fn->all_args != NULL);
        }
    }
    if (user_fn(o->fn) != NULL) {
        TRY(routine_call(b, s, user_fn(o->fn), form, args, call->location, out));
        return place_record_call(b, s, o, out);
    }
    const BindCatalog *c = b->env->catalog;
    if (o->fn->language == 's' && !(o->fn->flags & FN_RETSET) && registry_kernel(b->c.b.registry, o->fn) == NULL &&
        c->sql_function != NULL) {
        BindSqlFunction f = {.body = {0}};
        TRY(c->sql_function(c->arg, b->cx, o->fn->oid, (Str){0}, (Str){0}, n, &f));
        if (f.body.p != NULL) {
            return bind_inline(b, &f, args, n, call->location, out);
        }
    }
    Oid collation = bind_collation(args, n, o->result, &conflict);
    const FnRow *fn = o->fn;
    TRY(author_mark_built_in(b, args, &fn));
    TRY(expr_function(&b->c.b, fn, form, args, n, o->result, collation, call->location, out));
    /* A row of OUT arguments is never of the composite type that an argument has. */
    TRY(o->fn->rettype != OID_RECORD ? coerce_keep_composite(&b->c, args, n, out) : ST_OK);
    if (type_is_composite(&(*out)->type) && type_is_composite(&args[0]->type)) {
        /* json_populate_record and its set read fields as their base types. */
        return bind_domain(b, *out, &(*out)->type, EXPR_FORM_CAST_IMPLICIT, call->location, out);
    }
    /* In FROM, a column definition list checks the fields. */
    TRY(s != NULL && s->place != PLACE_FROM_FUNCTION ? bind_json_check_populated(b, out) : ST_OK);
    return place_record_call(b, s, o, out);
}

Status bind_call(Binder *b, const char *name, const Expr *const *args, uint32_t n, int32_t location, const Expr **out)
{
    CallArgs call = {.n = n, .location = location};
    Overload o;
    if (n > 0) {
        memcpy(call.args, args, n * sizeof *args);
    }
    TRY(overload_function(&b->c, name, &call, &o));
    return plain_call(b, NULL, EXPR_FORM_SQL, &call, &o, out);
}

Status bind_aggregate_call(Binder *b, Scope *s, const AstFuncCall *e, const char *name, const Expr *const *args,
                           uint32_t n, const Expr **out)
{
    CallArgs call = {.n = n, .location = e->node.location};
    const Expr *coerced[OVERLOAD_ARGS_MAX];
    Overload o;
    ASSERT(n > 0 && n <= OVERLOAD_ARGS_MAX);
    memcpy(call.args, args, n * sizeof *args);
    TRY(overload_function(&b->c, name, &call, &o));
    TRY(coerce_args(b, &call, &o, coerced, &n));
    return aggregate(b, s, e, &o, coerced, n, out);
}

Status bind_require_format(Binder *b, const char *syntax)
{
    return b->stored == 0 && b->c.view != NULL
               ? feature_require(b->c.view->catalog, FEATURE_NEWER_SYNTAX, syntax, b->cx->err)
               : ST_OK;
}

Status bind_require_function_format(Binder *b, const FnRow *fn)
{
    if (b->stored > 0 || b->c.view == NULL) {
        return ST_OK;
    }
    return catalog_require_function(b->c.view->catalog, b->inlines ? NULL : b->c.b.registry, fn->oid, b->cx->err);
}

static const char *call_name(Binder *b, const AstFuncCall *e)
{
    Str last = e->name.items[e->name.count - 1];
    if (e->name.count == 1 || str_eq(e->name.items[e->name.count - 2], STR_LIT("pg_catalog"))) {
        return last.p;
    }
    return arena_printf(b->c.b.arena, "%s.%s", e->name.items[e->name.count - 2].p, last.p);
}

/*
 * For type(value). A built-in function or type of that name comes first, so that most calls need no look-up. A temporary type must be named
 * with its schema, as a temporary function must: otherwise any role could put the check of a domain in the place of another's function.
 */
static Status find_named_type(Binder *b, const AstFuncCall *e, const char *name, ValueType *room, CallArgs *io)
{
    const BindCatalog *c = b->env->catalog;
    const Str schema = e->name.count > 1 ? e->name.items[e->name.count - 2] : (Str){0};
    uint32_t first;
    Oid oid = 0;
    CatObject type = {0};
    if (io->n != 1 || e->stored || b->c.view == NULL || c->type == NULL || fn_by_name(str_from(name), &first) > 0 ||
        type_by_name(str_from(name)) != NULL) {
        return ST_OK;
    }
    TRY(restore_type_named(b, schema, e->name.items[e->name.count - 1], &oid));
    TRY(oid != 0 ? catalog_object(b->cx, b->c.view, CAT_TYPE, oid, &type) : ST_OK);
    if (type.oid == 0 || type.relation != 0 || (schema.p == NULL && type.schema == b->c.view->temp)) {
        return ST_OK;
    }
    io->named_type = room;
    return bind_value_type(b, oid, -1, room);
}

static Status choose_function(Binder *b, const AstFuncCall *e, const char *name, CallArgs *call, Overload *out)
{
    const Status st = routine_visible_functions(b, &e->name, e->stored, &call->visible);
    if (st != ST_OK) {
        err_position(b->cx->err, e->node.location + 1);
        return st;
    }
    Coercer coercer = b->c;
    coercer.in_stored_node = e->stored;
    TRY(overload_function(&coercer, name, call, out));
    if (out->fn != NULL && user_fn(out->fn) == NULL && out->fn->arg_names == NULL && e->args.count > 0 &&
        e->args.items[e->args.count - 1]->tag == AST_NAMED_ARG) {
        TRY(bind_require_format(b, "named arguments of the regexp_ functions"));
    }
    return out->fn != NULL && !e->stored ? bind_require_function_format(b, out->fn) : ST_OK;
}

Status bind_choose_procedure(Binder *b, Scope *s, const AstFuncCall *e, CallArgs *out_call, Overload *out)
{
    const char *name = call_name(b, e);
    TRY(name != NULL ? gather(b, s, e, out_call) : ctx_nomem(b->cx, 0));
    out_call->is_procedure = true;
    TRY(choose_function(b, e, name, out_call, out));
    return out->fn != NULL && out->fn->kind == 'p'
               ? ST_OK
               : wrong_kind(b, name, out_call, "is not a procedure", "To call a function, use SELECT.");
}

/* name(row) is (row).name where there is no such function. *out is NULL unless it is that. */
static Status field_as_call(Binder *b, const AstFuncCall *e, const CallArgs *call, const Expr **out)
{
    const Expr *row = call->n == 1 ? call->args[0] : NULL;
    *out = NULL;
    if (row == NULL || row->type.oid != OID_RECORD || e->name.count > 1 || call->names[0] != NULL || e->variadic ||
        e->distinct || e->order_by.count > 0 || e->filter != NULL || e->over != NULL) {
        return ST_OK;
    }
    TRY(bind_open_record(b, &row));
    *out = bind_record_field(b, row, e->name.items[0].p);
    return ST_OK;
}

/* Some built-in functions convert a value of any type to JSON or text, by a user's cast if it has one. */
static Status apply_user_casts(Binder *b, const AstFuncCall *e, const char *name, CallArgs *call, Overload *io)
{
    const FnRow *fn = io->fn;
    if (fn == NULL || user_fn(fn) != NULL || fn->nargs == 0) {
        return ST_OK;
    }
    const bool makes_json = writes_json(fn) && !e->distinct; /* DISTINCT is left to json_cast_distinct */
    const bool has_keys = (fn_properties(b->c.b.registry, fn) & FN_TAKES_PAIRS) != 0 ||
                          (fn->nargs == 2 && fn->args[1] == OID_ANY); /* json_object_agg and its relatives */
    const bool quotes = fn->args[0] == OID_ANYELEMENT && fn->rettype == OID_TEXT; /* quote_literal, quote_nullable */
    bool is_changed = false;
    for (uint32_t i = has_keys; (makes_json || quotes) && i < call->n; i += 1U + has_keys) {
        const Expr *written = call->args[i];
        TRY(makes_json ? json_cast_parts(b, &call->args[i]) : coerce_for_output(&b->c, &call->args[i]));
        is_changed |= call->args[i] != written;
    }
    return is_changed ? choose_function(b, e, name, call, io) : ST_OK;
}

/* Binds a call whose arguments have been bound. */
static Status call_with(Binder *b, Scope *s, AstFuncCall *e, CallArgs *call, const Expr **out)
{
    Overload o;
    ValueType to = {0};
    const bool has_written_all = e->args.count == call->n; /* `row.f` has not written its argument as one */
    const char *name = call_name(b, e);
    if (name == NULL) {
        return ctx_nomem(b->cx, 0);
    }
    if (e->name.count > 1 && !str_eq(e->name.items[e->name.count - 2], STR_LIT("pg_catalog"))) {
        bool found;
        TRY(bind_schema_function(b, e->name.items[e->name.count - 2], e->name.items[e->name.count - 1], call, out,
                                 &found));
        if (found) {
            return ST_OK;
        }
    }
    TRY(find_named_type(b, e, name, &to, call));
    const Status chosen = choose_function(b, e, name, call, &o);
    if (chosen == ST_UNDEFINED_FUNCTION) {
        TRY(field_as_call(b, e, call, out));
        if (*out != NULL) {
            err_clear(b->cx->err);
            return bind_require_format(b, "field(row)");
        }
    }
    TRY(chosen);
    TRY(apply_user_casts(b, e, name, call, &o));
    if (o.cast_to != 0) {
        Status st = call->named_type != NULL ? ST_OK : value_type(o.cast_to, -1, b->cx->err, &to);
        if (st != ST_OK) {
            err_position(b->cx->err, e->node.location + 1);
            return st;
        }
        return coerce_cast(&b->c, call->args[0], &to, e->node.location, out);
    }
    TRY(misuse(b, e, name, call, o.fn));
    /* A new definition is checked too, because indexes and partition bounds run its calls without a statement. */
    const bool is_new = !e->stored || s->place == PLACE_INDEX || s->place == PLACE_INDEX_WHERE; /* or a copy */
    TRY(b->inlines || (is_new && b->stored == 0) ? routine_may_execute_builtin(b, o.fn) : ST_OK);
    Status st;
    if (o.fn->kind == 'f') {
        ExprForm form = e->variadic                        ? EXPR_FORM_VARIADIC
                        : e->format == AST_CALL_SQL_SYNTAX ? EXPR_FORM_SQL
                                                           : EXPR_FORM_FUNCTION;
        st = plain_call(b, s, form, call, &o, out);
        st = st != ST_OK || !has_written_all ? st : routine_note_written_arguments(b, e, o.fn, out);
    } else {
        const Expr *args[OVERLOAD_ARGS_MAX];
        uint32_t n;
        if (call->n == 0 && !e->star && o.fn->kind == 'a' && !e->within_group) {
            return bind_error(b, e->node.location, ST_WRONG_OBJECT_TYPE,
                              "%s(*) must be used to call a parameterless aggregate function", name);
        }
        st = coerce_args(b, call, &o, args, &n);
        st = st != ST_OK ? st : aggregate(b, s, e, &o, args, n, out);
    }
    if (st != ST_OK) {
        err_position(b->cx->err, e->node.location + 1);
    }
    return st;
}

Status bind_func_call(Binder *b, Scope *s, AstFuncCall *e, const Expr **out)
{
    CallArgs call;
    TRY(gather(b, s, e, &call));
    return call_with(b, s, e, &call, out);
}

Status bind_field_as_function(Binder *b, Scope *s, const Expr *value, Str name, const Expr **out)
{
    AstFuncCall e = {.node = {AST_FUNC_CALL, expr_leftmost(value)}, .name = {&name, 1}};
    CallArgs call = {.n = 1, .args = {value}, .location = e.node.location};
    const Status st = call_with(b, s, &e, &call, out);
    if (st != ST_UNDEFINED_FUNCTION && st != ST_AMBIGUOUS_FUNCTION) {
        return st;
    }
    err_clear(b->cx->err);
    *out = NULL;
    return ST_OK;
}
