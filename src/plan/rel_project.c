/*
 * plan/rel_project.c: the part of the first pass that decides where a select list is computed.
 *
 * Key idea: a column is computed as late as possible, by whoever reads it. It is then an *alias* of its expression. So
 * conditions on it reach tables and indexes, and a row that a join or a LIMIT removes raises no error. A column stays
 * where it is written if it is volatile, if it would not become NULL above an outer join, or if it has grown too large.
 * A costly call also stays below a join that may repeat the rows of a LIMIT or of groups, and so does a column that may
 * be large.
 */
#include "base/testing/code_paths.h"
#include "plan/build.h"

/* ---- size ---- */

typedef struct Size {
    const Planner *p; /* NULL: aliases count as columns */
    uint32_t nodes, nodes_max;
} Size;

static ExprVisit count_node(void *arg, const Expr *e);

static void count_alias(Size *s, ColumnId id)
{
    const Expr *alias = s->p != NULL ? plan_column(s->p, id)->alias : NULL;
    const bool is_itself = alias == NULL || (alias->kind == EXPR_COLUMN && alias->u.column == id);
    if (!is_itself && expr_walk(alias, count_node, s, NULL) != ST_OK) {
        s->nodes = s->nodes_max;
    }
}

/*
 * Adds a node to the size of an expression with its aliases expanded. A correlated subquery counts as many nodes,
 * because it is planned with the aliases that it names, perhaps in several forms.
 */
static ExprVisit count_node(void *arg, const Expr *e)
{
    enum { SUBQUERY_NODES = 400 };
    Size *s = arg;
    const LogicalQuery *q = e->kind == EXPR_SUBLINK ? e->u.sublink->query : NULL;
    s->nodes += q != NULL && q->n_outer > 0 ? SUBQUERY_NODES : 1;
    for (uint32_t i = 0; q != NULL && i < q->n_outer && s->nodes < s->nodes_max; i++) {
        count_alias(s, q->outer[i]);
    }
    if (e->kind == EXPR_COLUMN && s->nodes < s->nodes_max) {
        count_alias(s, e->u.column);
    }
    const bool may_grow = (e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK)) != 0;
    return s->nodes >= s->nodes_max ? EXPR_STOP : may_grow ? EXPR_DESCEND : EXPR_SKIP;
}

static uint32_t size_of(const Planner *p, const Expr *e, uint32_t nodes_max)
{
    Size s = {.p = p, .nodes_max = nodes_max};
    return expr_walk(e, count_node, &s, NULL) == ST_OK ? s.nodes : nodes_max;
}

/* Each of n steps that names the last one's column three times would give 3^n nodes. */
static bool is_overgrown(const Planner *p, const Expr *e)
{
    enum { GROWTH_MAX = 2000 };
    if (!p->aliases || e->kind == EXPR_COLUMN) {
        return false;
    }
    const uint32_t bound = size_of(NULL, e, UINT32_MAX / 2) + GROWTH_MAX;
    return size_of(p, e, bound) >= bound;
}

bool rel_is_huge(const Expr *e)
{
    enum { NODES_MAX = 20000 };
    return size_of(NULL, e, NODES_MAX) >= NODES_MAX;
}

/* ---- operators with other columns ---- */

/* The columns and expressions of a project or a window that takes the place of a written one. */
typedef struct Kept {
    Planner *p;
    ComputedColumns list;
    const Expr *call; /* of a window: the one that is being taken apart */
} Kept;

static Status keep(Kept *k, const LogicalColumn *column, const Expr *e)
{
    TRY(PUSH(k->p, &k->list.columns, *column));
    return PUSH(k->p, &k->list.exprs, e);
}

static Status keep_new(Kept *k, const Expr *e, const Expr **out_column)
{
    LogicalColumn column = {.type = e->type, .name = "?column?"};
    TRY(plan_new_column(k->p, &column.id));
    TRY(keep(k, &column, e));
    return expr_column(&k->p->b, column.id, &column.type, -1, out_column);
}

static Status make_kept(const Kept *k, const Logical *written, const Logical **out)
{
    Logical *l = arena_copy(k->p->b.arena, written, sizeof *l);
    if (l == NULL) {
        return plan_nomem(k->p);
    }
    l->columns = (LogicalColumns){k->list.columns.v, k->list.columns.n};
    *(l->kind == LOGICAL_WINDOW ? &l->u.window.calls : &l->u.project) =
        (LogicalExprs){k->list.exprs.v, k->list.exprs.n};
    *out = l;
    return ST_OK;
}

static void make_alias(Planner *p, ColumnId id, const Expr *e)
{
    plan_column(p, id)->alias = e;
    p->aliases = true;
}

/* ---- strictness ---- */

typedef struct Strict {
    const Planner *p;
    const Rel *input; /* NULL: any column will do */
    bool yes;
} Strict;

/* A column of an outer query, or of the left side of a LATERAL, does not become NULL with the input. */
static ExprVisit check_strict(void *arg, const Expr *e)
{
    Strict *s = arg;
    if (expr_is_row_free(e)) {
        return EXPR_SKIP;
    }
    s->yes &= e->kind == EXPR_COLUMN ? s->input == NULL || rel_has(s->input, plan_column(s->p, e->u.column)->place)
              : e->kind == EXPR_CALL ? e->u.call->call.strict
                                     : e->kind == EXPR_COLLATE || e->kind == EXPR_NOT || e->kind == EXPR_FIELD;
    return s->yes ? EXPR_DESCEND : EXPR_STOP;
}

/* Is `e`, which has no aliases, NULL without calling anything when the columns of the input are? */
static bool is_strict(const Planner *p, const Expr *e, const Rel *input)
{
    Strict s = {p, input, (e->facts & EXPR_HAS_COLUMN) != 0};
    return expr_walk(e, check_strict, &s, NULL) == ST_OK && s.yes;
}

/* ---- select lists ---- */

static Status pass_column(void *kept, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)b;
    *out = e;
    return e->kind == EXPR_COLUMN ? keep_new(kept, e, out) : ST_OK;
}

/*
 * Splits a projection below an outer join. Strict expressions that could fail become aliases, and their inputs are
 * passed through. The others must be computed below the join, and stay in *out_kept.
 */
static Status defer_strict(Planner *p, const Logical *l, const Rel *input, const Logical **out_kept)
{
    Kept k = {.p = p};
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const Expr *e;
        TRY(place_aliases(p, l->u.project.v[i], &e));
        if (expr_is_leakproof(e) || !is_strict(p, e, input)) {
            TRY(keep(&k, &l->columns.v[i], l->u.project.v[i]));
            continue;
        }
        COUNT_PATH(plan_projection_split);
        TRY(expr_rewrite(&p->b, e, pass_column, &k, &e));
        make_alias(p, l->columns.v[i].id, e);
    }
    return make_kept(&k, l, out_kept);
}

typedef struct Collected {
    const Logical *aggregate;
    bool is_in_call, is_found;
} Collected;

/* Returns whether the column is the result of an aggregate that grows with its rows, such as an array or a union of shapes. */
static bool is_collected(const Logical *aggregate, const Expr *column)
{
    const LogicalExprs *calls = &aggregate->u.aggregate.aggregates;
    for (uint32_t i = 0; i < calls->n && column->type.phys == P_STR && column->type.oid != OID_NUMERIC; i++) {
        if (aggregate->columns.v[aggregate->u.aggregate.keys.n + i].id == column->u.column) {
            const AggRow *agg = calls->v[i]->u.aggregate->agg;
            return agg == NULL || agg->sort_operator == 0; /* min and max have one */
        }
    }
    return false;
}

static ExprVisit find_collected(void *arg, const Expr *e)
{
    Collected *c = arg;
    if (e->kind == EXPR_CALL && !e->u.call->relabel && !c->is_in_call) {
        Collected arguments = {c->aggregate, true, false};
        c->is_found |= expr_walk(e, find_collected, &arguments, NULL) == ST_OK && arguments.is_found;
        return EXPR_SKIP;
    }
    c->is_found |= c->is_in_call && e->kind == EXPR_COLUMN && is_collected(c->aggregate, e);
    return EXPR_DESCEND;
}

/* Returns whether `e` passes a collected value to a function. It must not fail for groups that the join removes. */
static bool converts_collected(const Logical *aggregate, const Expr *e)
{
    Collected c = {.aggregate = aggregate};
    return expr_walk(e, find_collected, &c, NULL) == ST_OK && c.is_found && !build_may_refuse_values(e);
}

/*
 * Splits a projection of groups that a join may repeat. The calls on collected values stay in *out_kept, which is NULL
 * if there are none. The other columns become aliases, and their inputs are passed through.
 */
static Status keep_conversions(Planner *p, const Logical *l, const Logical *aggregate, const Logical **out_kept)
{
    Kept k = {.p = p};
    bool has_conversion = false;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        has_conversion |= converts_collected(aggregate, l->u.project.v[i]);
    }
    *out_kept = NULL;
    for (uint32_t i = 0; i < l->columns.n && has_conversion; i++) {
        const Expr *e = l->u.project.v[i];
        if (e->kind == EXPR_COLUMN || converts_collected(aggregate, e)) {
            TRY(keep(&k, &l->columns.v[i], e));
            continue;
        }
        TRY(expr_rewrite(&p->b, e, pass_column, &k, &e));
        make_alias(p, l->columns.v[i].id, e);
    }
    return has_conversion ? make_kept(&k, l, out_kept) : ST_OK;
}

/* Finds a correlated subquery that returns a string, or a call that makes a document, a row, an array or a shape of a column. */
static ExprVisit find_structure(void *found, const Expr *e)
{
    const Oid type = e->type.oid;
    const bool is_string = e->type.phys == P_STR && type != OID_NUMERIC;
    const bool is_text = type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_NAME;
    if (e->kind == EXPR_SUBLINK) {
        *(bool *)found |= is_string && ((const LogicalQuery *)e->u.sublink->query)->n_outer > 0;
    } else if (e->kind == EXPR_ROW || (e->kind == EXPR_CALL && !e->u.call->relabel)) {
        *(bool *)found |= is_string && !is_text && (e->facts & EXPR_HAS_COLUMN) != 0;
    }
    return EXPR_DESCEND;
}

static bool may_be_large(const Expr *e)
{
    bool found = false;
    return expr_walk(e, find_structure, &found, NULL) == ST_OK && found && !build_may_refuse_values(e);
}

bool rel_has_costly_column(const Planner *p, const Logical *l)
{
    bool has = false;
    for (; !has && (l->kind == LOGICAL_PROJECT || l->kind == LOGICAL_SORT || l->kind == LOGICAL_FILTER); l = l->left) {
        for (uint32_t i = 0; l->kind == LOGICAL_PROJECT && i < l->u.project.n && !has; i++) {
            const Expr *e = l->u.project.v[i];
            has = build_is_costly(e) || (!p->settings->defers_large_columns && may_be_large(e));
        }
    }
    return has;
}

Status rel_defer_project(Planner *p, const Logical *project, const Rel *input, RelMode mode, const Logical **out_kept)
{
    const LogicalExprs *list = &project->u.project;
    const Rel *source = input->kind == LOGICAL_FILTER ? input->left : input;
    const bool is_grouped = source->kind == LOGICAL_AGGREGATE; /* A join above may repeat each group many times. */
    const unsigned stays = EXPR_HAS_VOLATILE | EXPR_HAS_SET | (is_grouped && mode != REL_OUTPUT ? EXPR_HAS_SUBLINK : 0);
    if (is_grouped && mode == REL_NULLABLE) {
        mode = REL_COLUMNS;
    }
    *out_kept = project;
    for (uint32_t i = 0; i < list->n; i++) {
        if ((list->v[i]->facts & stays) || is_overgrown(p, list->v[i]) ||
            (is_grouped && p->is_below_join && build_is_costly(list->v[i]))) {
            return ST_OK;
        }
    }
    for (uint32_t i = 0; i < list->n && mode < REL_ANY; i++) {
        const Expr *e;
        TRY(place_aliases(p, list->v[i], &e));
        if (!is_strict(p, e, input) || (mode == REL_COLUMNS && e->kind != EXPR_COLUMN)) {
            return mode == REL_NULLABLE ? defer_strict(p, project, input, out_kept) : ST_OK;
        }
    }
    if (is_grouped && p->is_below_join && mode >= REL_ANY && source->l != NULL && !p->settings->defers_large_columns) {
        TRY(keep_conversions(p, project, source->l, out_kept));
        if (*out_kept != NULL) {
            return ST_OK;
        }
    }
    for (uint32_t i = 0; i < list->n; i++) {
        make_alias(p, project->columns.v[i].id, list->v[i]);
        if ((source->kind == LOGICAL_JOIN || source->kind == LOGICAL_WINDOW) &&
            (list->v[i]->facts & EXPR_HAS_SUBLINK) && build_may_fail(list->v[i])) {
            plan_column(p, project->columns.v[i].id)->guard = source;
        }
    }
    COUNT_PATH(plan_projection_dropped);
    *out_kept = NULL;
    return ST_OK;
}

typedef struct Guard {
    const Planner *p;
    const Rel *rel;
} Guard;

static bool has_guard(void *arg, ColumnId id)
{
    const Guard *g = arg;
    const Column *c = plan_column(g->p, id);
    const bool is_itself = c->alias == NULL || (c->alias->kind == EXPR_COLUMN && c->alias->u.column == id);
    return c->guard == g->rel || (!is_itself && rel_guards(g->p, g->rel, c->alias));
}

bool rel_guards(const Planner *p, const Rel *r, const Expr *cond)
{
    bool names = false;
    return p->aliases && (expr_uses_columns(cond, has_guard, &(Guard){p, r}, NULL, &names) != ST_OK || names);
}

/* ---- windows ---- */

/* k->call for another value, and with another default (NULL: none). */
static Status fetch(Kept *k, const Expr *value, const Expr *otherwise, const Expr **out_column)
{
    const Expr *args[] = {value, k->call->nargs > 1 ? k->call->args[1] : NULL, otherwise}, *call;
    ExprAggregate *how = arena_copy(k->p->b.arena, k->call->u.aggregate, sizeof *how);
    if (how == NULL) {
        return plan_nomem(k->p);
    }
    how->nargs = otherwise != NULL ? 3 : args[1] != NULL ? 2 : 1;
    TRY(expr_aggregate(&k->p->b, EXPR_WINDOW, how, args, &value->type, k->call->location, &call));
    return keep_new(k, call, out_column);
}

static Status fetch_column(void *kept, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    (void)b;
    *out = e;
    return e->kind == EXPR_COLUMN ? fetch(kept, e, NULL, out) : ST_OK;
}

/*
 * Rewrites lag(a / b) as lag(a) / lag(b). If the value is not strict, or there is a default d, that stands in CASE WHEN
 * found THEN ... WHEN NOT found THEN d END, where `found` is lag(true, n, false), and NULL if n is.
 */
static Status take_apart(Kept *k, const Expr *call, const Expr **out)
{
    const ExprBuilder *b = &k->p->b;
    const bool has_default = call->nargs == 3;
    const Expr *arms[5], *yes, *no;
    COUNT_PATH(plan_window_argument_deferred);
    k->call = call;
    TRY(expr_rewrite(b, call->args[0], fetch_column, k, out));
    if (!has_default && is_strict(k->p, call->args[0], NULL)) {
        return ST_OK;
    }
    TRY(expr_const_bool(b, true, &yes));
    TRY(expr_const_bool(b, false, &no));
    TRY(fetch(k, yes, has_default ? no : NULL, &arms[0]));
    arms[1] = *out;
    if (has_default) {
        TRY(expr_not(b, arms[0], &arms[2]));
        arms[3] = call->args[2];
    }
    const uint32_t n = has_default ? 5 : 3;
    TRY(expr_const_null(b, &arms[1]->type, &arms[n - 1]));
    return expr_case(b, false, arms, n, call->location, out);
}

Status rel_split_window_call(Planner *p, const Expr *call, ComputedColumns *io_fetches, const Expr **out)
{
    Kept k = {.p = p, .list = *io_fetches};
    TRY(take_apart(&k, call, out));
    for (uint32_t i = io_fetches->columns.n; i < k.list.columns.n; i++) {
        plan_column(p, k.list.columns.v[i].id)->shown_as = k.list.exprs.v[i];
    }
    *io_fetches = k.list;
    return ST_OK;
}

/* *out is the call without aliases, if it takes one row's value and that may fail; otherwise NULL. */
static Status failing_fetch(const Planner *p, const Expr *call, const Expr **out)
{
    *out = NULL;
    if (build_window_function(call->u.aggregate->fn) < WINDOW_LAG || is_overgrown(p, call)) {
        return ST_OK;
    }
    TRY(place_aliases(p, call, &call));
    const bool may_fail = build_may_fail(call->args[0]) || (call->nargs == 3 && build_may_fail(call->args[2]));
    *out = may_fail && build_is_movable(call) ? call : NULL;
    return ST_OK;
}

Status rel_defer_window(Planner *p, const Logical *window, const Logical **out_kept)
{
    const uint32_t n_passed = window->left->columns.n;
    Kept k = {.p = p};
    for (uint32_t i = 0; i < n_passed; i++) {
        TRY(PUSH(p, &k.list.columns, window->columns.v[i]));
    }
    for (uint32_t i = 0; i < window->u.window.calls.n; i++) {
        const LogicalColumn *column = &window->columns.v[n_passed + i];
        const Expr *call = window->u.window.calls.v[i], *failing;
        TRY(failing_fetch(p, call, &failing));
        TRY(failing != NULL ? take_apart(&k, failing, &call) : keep(&k, column, call));
        if (failing != NULL) {
            const int32_t typmod = column->type.typmod;
            TRY(call->type.typmod != typmod && call->type.domain == 0 ? expr_relabel(&p->b, call, typmod, -1, &call)
                                                                      : ST_OK);
            make_alias(p, column->id, call);
        }
    }
    return make_kept(&k, window, out_kept);
}
