/*
 * bind/group.c: GROUP BY, grouping sets and aggregates: what stands above their operator is rewritten to name the columns that it
 * computes (parse_agg.c). Windows, which do the same, are in window.c.
 */
#include "base/work.h"
#include "bind/record_fields.h"
#include "bind/record_values.h"
#include "bind/stored/query_text.h"
#include "types/json/sql_json.h"

/* ---- replacing from the top down ---- */

typedef struct Map {
    Binder *b;
    BindReplaceFn *fn;
    void *arg;
    uint32_t depth;
} Map;

static Status map_expr(Map *m, const Expr *e, const Expr **out);

static Status map_in_query(void *arg, const Expr **io)
{
    return map_expr(arg, *io, io);
}

static Status map_query(Map *m, const LogicalQuery *q)
{
    m->depth++;
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(map_query(m, q->ctes[i].query));
    }
    for (uint32_t i = 0; i < m->b->unread.n; i++) {
        TRY(m->b->unread.v[i].owner == q ? map_query(m, m->b->unread.v[i].query) : ST_OK);
    }
    TRY(logical_each_expr(m->b, q->root, map_in_query, m));
    m->depth--;
    return ST_OK;
}

static Status map_expr(Map *m, const Expr *e, const Expr **out)
{
    const Expr *found = NULL;
    const Expr *args[FN_CALL_ARGS];
    const Expr **v = args;
    TRY(bind_deeper(m->b));
    TRY(m->fn(m->arg, e, m->depth, &found));
    if (found != NULL) {
        *out = found;
        return ST_OK;
    }
    if (e->kind == EXPR_SUBLINK) {
        TRY(map_query(m, e->u.sublink->query));
    }
    if (e->nargs > ARRAY_LEN(args) && (v = ARENA_ARRAY(m->b->c.b.arena, const Expr *, e->nargs)) == NULL) {
        return ctx_nomem(m->b->cx, e->nargs * sizeof *v);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(map_expr(m, e->args[i], &v[i]));
    }
    return expr_with_args(&m->b->c.b, e, v, out);
}

Status bind_replace(Binder *b, BindReplaceFn *fn, void *arg, const Expr **io)
{
    Map m = {.b = b, .fn = fn, .arg = arg};
    return map_expr(&m, *io, io);
}

static Status each(LogicalExprFn *fn, void *arg, const Expr *const *v, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const Expr **slot = (const Expr **)(uintptr_t)&v[i]; /* the arrays are the binder's own */
        if (*slot != NULL) {
            TRY(fn(arg, slot));
        }
    }
    return ST_OK;
}

static Status each_sort(LogicalExprFn *fn, void *arg, const LogicalSort *v, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(each(fn, arg, &v[i].key, 1));
    }
    return ST_OK;
}

static Status each_set(LogicalExprFn *fn, void *arg, const LogicalModifyColumn *v, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(each(fn, arg, &v[i].value, 1));
    }
    return ST_OK;
}

static Status each_of_modify(const LogicalModify *m, LogicalExprFn *fn, void *arg)
{
    TRY(each_set(fn, arg, m->set, m->n_set));
    for (uint32_t i = 0; i < m->n_checks; i++) {
        TRY(each(fn, arg, &m->checks[i].condition, 1));
    }
    if (m->conflict != NULL) {
        TRY(each_set(fn, arg, m->conflict->set, m->conflict->n_set));
        TRY(each(fn, arg, m->conflict->view_conditions, m->conflict->n_views));
        TRY(each(fn, arg, &m->conflict->condition, 1));
    }
    for (uint32_t i = 0; m->merge != NULL && i < m->merge->n_whens; i++) {
        const LogicalWhen *w = &m->merge->whens[i];
        TRY(each(fn, arg, &w->condition, 1));
        TRY(w->action != NULL ? each_of_modify(w->action, fn, arg) : ST_OK);
    }
    TRY(m->merge != NULL ? each(fn, arg, &m->merge->has_source, 1) : ST_OK);
    TRY(each_set(fn, arg, m->generated, m->n_generated));
    return each(fn, arg, m->returning.v, m->returning.n);
}

Status logical_each_expr(Binder *b, Logical *l, LogicalExprFn *fn, void *arg)
{
    if (l == NULL) {
        return ST_OK;
    }
    if (b != NULL) {
        TRY(bind_deeper(b));
    }
    TRY(logical_each_expr(b, l->left, fn, arg));
    TRY(logical_each_expr(b, l->right, fn, arg));
    switch (l->kind) {
    case LOGICAL_VALUES: return each(fn, arg, l->u.values.rows, l->u.values.n_rows * l->columns.n);
    case LOGICAL_FUNCTIONS: return each(fn, arg, l->u.functions.calls.v, l->u.functions.calls.n);
    case LOGICAL_FILTER: return each(fn, arg, &l->u.filter.condition, 1);
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: return each(fn, arg, l->u.project.v, l->u.project.n);
    case LOGICAL_JOIN: return each(fn, arg, &l->u.join.condition, 1);
    case LOGICAL_AGGREGATE:
        TRY(each(fn, arg, l->u.aggregate.keys.v, l->u.aggregate.keys.n));
        return each(fn, arg, l->u.aggregate.aggregates.v, l->u.aggregate.aggregates.n);
    case LOGICAL_WINDOW:
        TRY(each(fn, arg, l->u.window.calls.v, l->u.window.calls.n));
        TRY(each(fn, arg, l->u.window.partition.v, l->u.window.partition.n));
        TRY(each_sort(fn, arg, l->u.window.order, l->u.window.n_order));
        TRY(each(fn, arg, &l->u.window.start_offset, 1));
        return each(fn, arg, &l->u.window.end_offset, 1);
    case LOGICAL_DISTINCT: return each(fn, arg, l->u.distinct.on.v, l->u.distinct.on.n);
    case LOGICAL_SORT: return each_sort(fn, arg, l->u.sort.keys, l->u.sort.n);
    case LOGICAL_LIMIT: TRY(each(fn, arg, &l->u.limit.count, 1)); return each(fn, arg, &l->u.limit.offset, 1);
    case LOGICAL_MODIFY: return each_of_modify(&l->u.modify, fn, arg);
    default: return ST_OK;
    }
}

/* ---- grouping ---- */

typedef BIND_VEC(uint64_t) SetVec;

enum { GROUPING_ARGS_MAX = 31, GROUPING_SETS_MAX = 4096, GROUPING_KEYS_MAX = 64 };

typedef struct Grouping {
    Binder *b;
    Scope *s;
    ExprVec keys;
    ExprVec aggregates;
    ExprVec groupings; /* GROUPING() */
    ColumnVec key_columns;
    ColumnVec aggregate_columns;
    ColumnVec grouping_columns;
    BIND_VEC(int32_t) grouping_values; /* see LogicalAggregate */
    SetVec all_sets;                   /* by bits of keys; without grouping sets there is one, and it means nothing */
    bool sets;
} Grouping;

static bool is_constant(const Expr *e)
{
    return e->kind == EXPR_CONST || e->kind == EXPR_PARAM;
}

/* A grouping set makes a constant NULL only in the item of the select list that GROUP BY means, not wherever an equal one stands. */
static Status is_key(const Grouping *g, uint32_t key, const Expr *e, bool *out)
{
    if (g->sets && is_constant(e)) {
        *out = e == g->keys.v[key];
        return ST_OK;
    }
    return expr_equal(g->keys.v[key], e, g->b->cx->err, out);
}

static bool is_in_all_sets(const Grouping *g, uint32_t key)
{
    for (uint32_t i = 0; g->sets && i < g->all_sets.n; i++) {
        if (!(g->all_sets.v[i] >> key & 1)) {
            return false;
        }
    }
    return true;
}

/* `everywhere`: one that is there already will do only if all grouping sets have it. */
static Status add_key(Grouping *g, const Expr *key, bool everywhere, uint32_t *out)
{
    Binder *b = g->b;
    for (uint32_t i = 0; i < g->keys.n; i++) {
        bool same;
        TRY(is_key(g, i, key, &same));
        same = same && (!everywhere || is_in_all_sets(g, i));
        if (same && (!(key->facts & EXPR_HAS_VOLATILE) || key == g->keys.v[i])) {
            *out = i;
            return ST_OK;
        }
    }
    if (g->sets && g->keys.n == GROUPING_KEYS_MAX) {
        return bind_unsupported(b, key->location, "more than 64 grouping columns");
    }
    LogicalColumn c = {.type = key->type, .name = "?column?"};
    if (key->kind == EXPR_COLUMN && b->owners.v[key->u.column].name != NULL) {
        c.name = b->owners.v[key->u.column].name;
    }
    TRY(bind_new_column(b, NULL, NULL, c.name, &c.id));
    *out = g->keys.n;
    TRY(PUSH(b, &g->keys, key));
    return PUSH(b, &g->key_columns, c);
}

/* The columns of a primary key are keys of every set: then so may be all columns of its table. NULL: they are not. */
static const CatConstraint *determined_by(const Grouping *g, const ColumnOwner *o)
{
    const CatRelation *rel = o->item != NULL ? o->item->rel : NULL;
    for (uint32_t c = 0; rel != NULL && c < rel->n_constraints; c++) {
        const CatConstraint *k = &rel->constraints[c];
        uint32_t have = 0;
        for (uint32_t i = 0; k->type == 'p' && i < k->n_keys; i++) {
            bool found = false;
            for (uint32_t n = 0; n < o->item->n_columns; n++) {
                for (uint32_t key = 0; key < g->keys.n && o->item->columns[n].attribute == k->keys[i]; key++) {
                    found |= g->keys.v[key]->kind == EXPR_COLUMN &&
                             g->keys.v[key]->u.column == o->item->columns[n].expr->u.column && is_in_all_sets(g, key);
                }
            }
            have += found;
        }
        if (k->type == 'p' && !k->deferrable && have == k->n_keys) {
            return k;
        }
    }
    return NULL;
}

/* A column that the primary key determines is one more key, which parts no groups. */
static Status dependent_column(Grouping *g, const Expr *e, const Expr **out)
{
    uint32_t at;
    TRY(add_key(g, e, true, &at));
    for (uint32_t i = 0; g->sets && i < g->all_sets.n; i++) {
        g->all_sets.v[i] |= UINT64_C(1) << at;
    }
    return expr_column(&g->b->c.b, g->key_columns.v[at].id, &g->key_columns.v[at].type, e->location, out);
}

static Status aggregate_column(void *arg, const Expr *e, const Expr **out);

/* The children of a table may repeat its key. As in PostgreSQL, a group then shows the other columns of one of its rows. */
static Status column_of_first_row(Grouping *g, const Expr *e, const Expr **out)
{
    const ExprAggregate first = {.fn = fn_by_oid(PROC_FIRST_OF_GROUP), .agg = agg_row(PROC_FIRST_OF_GROUP), .nargs = 1};
    const ValueType type = e->type.oid == OID_NUMERIC ? value_type_of(OID_NUMERIC) : e->type;
    TRY(expr_aggregate(&g->b->c.b, EXPR_AGGREGATE, &first, &e, &type, e->location, out));
    TRY(aggregate_column(g, *out, out));
    return bind_known_domain(g->b, e->type.domain, out);
}

static bool key_may_repeat(const RangeItem *item)
{
    return item->scan != NULL && item->scan->u.scan.hierarchy != NULL && item->rel->partitioning == NULL;
}

static Status ungrouped(Grouping *g, const Expr *e, uint32_t depth, const Expr **out)
{
    Binder *b = g->b;
    const ColumnOwner *o = &b->owners.v[e->u.column];
    const CatConstraint *key = determined_by(g, o);
    if (key != NULL) {
        TRY(b->notes != NULL ? PUSH(b, &b->keys, key->oid) : ST_OK);
        /* A type without equality (json) makes no key. Keys that are records pass over such fields. */
        Oid incomparable = 0;
        TRY(e->type.oid != OID_RECORD ? bind_incomparable(b, e, &incomparable) : ST_OK);
        return (incomparable != 0 || key_may_repeat(o->item)) && b->notes == NULL ? column_of_first_row(g, e, out)
                                                                                  : dependent_column(g, e, out);
    }
    const char *table = o->item != NULL && o->item->name != NULL ? o->item->name : "unnamed_join";
    return bind_error(b, e->location, ST_GROUPING_ERROR,
                      depth > 0
                          ? "subquery uses ungrouped column \"%s.%s\" from outer query"
                          : "column \"%s.%s\" must appear in the GROUP BY clause or be used in an aggregate function",
                      table, o->name);
}

/* Which of the arguments are not grouped by in the set, the last one in the lowest bit; `keys`: their numbers. */
static int32_t not_grouped(uint64_t set, const uint32_t *keys, uint32_t n)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < n; i++) {
        bits = bits << 1 | !(set >> keys[i] & 1);
    }
    return (int32_t)bits;
}

static Status grouping_column(Grouping *g, const Expr *e, const Expr **out)
{
    Binder *b = g->b;
    uint32_t keys[GROUPING_ARGS_MAX];
    for (uint32_t i = 0; i < e->nargs; i++) {
        bool same = false;
        for (keys[i] = 0; keys[i] < g->keys.n; keys[i]++) {
            TRY(expr_equal(g->keys.v[keys[i]], e->args[i], b->cx->err, &same));
            if (same) {
                break;
            }
        }
        if (!same) {
            return bind_error(b, expr_leftmost(e->args[i]), ST_GROUPING_ERROR,
                              "arguments to GROUPING must be grouping expressions of the associated query level");
        }
    }
    LogicalColumn c = {.type = e->type, .name = "grouping"};
    TRY(bind_new_column(b, NULL, NULL, c.name, &c.id));
    for (uint32_t i = 0; i < g->all_sets.n; i++) {
        TRY(PUSH(b, &g->grouping_values, g->sets ? not_grouped(g->all_sets.v[i], keys, e->nargs) : 0));
    }
    TRY(PUSH(b, &g->groupings, e));
    TRY(PUSH(b, &g->grouping_columns, c));
    return expr_column(&b->c.b, c.id, &c.type, e->location, out);
}

static Status above_group(void *arg, const Expr *e, uint32_t depth, const Expr **out);

static Status refuse_partial_key(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    const Grouping *g = arg;
    (void)depth;
    (void)out;
    for (uint32_t i = 0; e->kind == EXPR_COLUMN && i < g->keys.n; i++) {
        if (g->key_columns.v[i].id == e->u.column && !is_in_all_sets(g, i)) {
            return bind_unsupported(g->b, e->location, "a direct argument that is not in all grouping sets");
        }
    }
    return ST_OK;
}

static bool has_fraction(const Expr *e)
{
    const AggRow *agg = e->u.aggregate->agg;
    return agg != NULL && agg->kind == 'o' && agg->direct_args == 1 && e->args[0]->type.oid == OID_FLOAT8;
}

/* A fraction that is NULL wherever such a key is does no harm: judge_fraction makes the percentile NULL. */
static Status refuse_unless_strict(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    (void)depth;
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    if (e->kind == EXPR_COLUMN || (fn != NULL && (fn->flags & FN_STRICT))) {
        return ST_OK;
    }
    *out = e;
    return bind_replace(((Grouping *)arg)->b, refuse_partial_key, arg, out);
}

/* They are computed for each row, so they must be the same for all rows of a group. */
static Status check_direct_args(Grouping *g, const Expr *e)
{
    for (uint32_t i = 0; i < e->u.aggregate->ndirect; i++) {
        const Expr *arg = e->args[i];
        Status st = bind_replace(g->b, above_group, g, &arg);
        if (st == ST_GROUPING_ERROR) {
            err_detail(g->b->cx->err, "Direct arguments of an ordered-set aggregate must use only grouped columns.");
        }
        TRY(st);
        if (e->args[i]->facts & EXPR_HAS_VOLATILE) {
            return bind_unsupported(g->b, expr_leftmost(e->args[i]), "a volatile direct argument");
        }
        TRY(bind_replace(g->b, has_fraction(e) ? refuse_unless_strict : refuse_partial_key, g, &arg));
    }
    return ST_OK;
}

static Status aggregate_column(void *arg, const Expr *e, const Expr **out)
{
    Grouping *g = arg;
    Binder *b = g->b;
    if (e->u.aggregate->fn == &expr_grouping) {
        return grouping_column(g, e, out);
    }
    TRY(check_direct_args(g, e));
    if (e->u.aggregate->agg != NULL && e->u.aggregate->agg->kind == 'h') {
        return bind_hypothetical(b, e, aggregate_column, g, out);
    }
    TRY(ctx_work(b->cx, (size_t)g->aggregates.n * WORK_CACHE_MISS));
    for (uint32_t i = 0; i < g->aggregates.n; i++) {
        bool same;
        TRY(expr_equal(g->aggregates.v[i], e, b->cx->err, &same));
        if (same && !(e->facts & EXPR_HAS_VOLATILE)) {
            const LogicalColumn *c = &g->aggregate_columns.v[i];
            return expr_column(&b->c.b, c->id, &c->type, e->location, out);
        }
    }
    LogicalColumn c = {.type = e->type, .name = e->u.aggregate->fn->name};
    TRY(bind_new_column(b, NULL, NULL, c.name, &c.id));
    TRY(PUSH(b, &g->aggregates, e));
    TRY(PUSH(b, &g->aggregate_columns, c));
    return expr_column(&b->c.b, c.id, &c.type, e->location, out);
}

enum { PROC_PERCENTILE_FINAL = 3975 };

/* A percentile gets its fraction with its rows, and there may be none: so the fraction is judged for each group, above the aggregate. */
static Status judge_fraction(Grouping *g, const Expr *e, const Expr **io)
{
    const ExprBuilder *b = &g->b->c.b;
    if (!has_fraction(e)) {
        return ST_OK;
    }
    const Expr *fraction = e->args[0], *judged, *arms[3] = {NULL, *io, NULL};
    TRY(bind_replace(g->b, above_group, g, &fraction));
    TRY(expr_function(b, fn_by_oid(PROC_PERCENTILE_FINAL), EXPR_FORM_FUNCTION, &fraction, 1, OID_FLOAT8, 0, -1,
                      &judged));
    TRY(expr_null_test(b, judged, true, &arms[0]));
    TRY(expr_const_null(b, &e->type, &arms[2]));
    return expr_case(b, false, arms, 3, e->location, io);
}

/* Of several equal volatile keys, an item of the select list is the one that names it. 0 where that says nothing. */
static uint32_t first_key_for(const Grouping *g, const Expr *e)
{
    for (uint32_t i = 0; i < g->keys.n && (e->facts & EXPR_HAS_VOLATILE); i++) {
        if (g->keys.v[i] == e) {
            return i;
        }
    }
    return 0;
}

static Status above_group(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    Grouping *g = arg;
    bool same = false;
    /* In a subquery only columns and whole rows mean what is grouped by: an expression there is its own, as in PostgreSQL. */
    bool may_be_key = depth == 0
                          ? g->sets || e->kind != EXPR_CONST
                          : e->kind == EXPR_COLUMN || bind_record_item(g->b, bind_record_unguarded(g->b, e)) != NULL;
    for (uint32_t i = first_key_for(g, e); i < g->keys.n && may_be_key; i++) {
        TRY(is_key(g, i, e, &same));
        if (same) {
            const LogicalColumn *c = &g->key_columns.v[i];
            return expr_column(&g->b->c.b, c->id, &c->type, e->location, out);
        }
    }
    /* One that names no columns belongs to the subquery it stands in, however much it looks like one of ours. */
    if (e->kind == EXPR_AGGREGATE && (depth == 0 || e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK))) {
        for (uint32_t i = 0; i < g->s->aggregates.n; i++) {
            TRY(expr_equal(g->s->aggregates.v[i], e, g->b->cx->err, &same));
            if (same) {
                TRY(aggregate_column(g, e, out));
                return judge_fraction(g, e, out);
            }
        }
    }
    bool ours = e->kind == EXPR_COLUMN && g->b->owners.v[e->u.column].scope == g->s;
    return ours ? ungrouped(g, e, depth, out) : ST_OK;
}

static bool is_column_of_from(const Scope *s, const char *name)
{
    bool found = false;
    for (uint32_t i = 0; i < s->names.n; i++) {
        const RangeItem *item = s->names.v[i].item;
        for (uint32_t k = 0; s->names.v[i].columns_visible && k < item->n_columns; k++) {
            found |= strcmp(item->columns[k].name, name) == 0;
        }
    }
    return found;
}

/* What a GROUP BY item means: a column of FROM before an output name. A constant of the select list is that very node (see is_key). */
static Status group_item(Grouping *g, AstNode *node, const Targets *t, const Expr **out)
{
    Binder *b = g->b;
    const AstColumnRef *ref = (const AstColumnRef *)node;
    const bool bare = node->tag == AST_COLUMN_REF && ref->names.count == 1 && !ref->star;
    bool found = node->tag == AST_CONST;
    uint32_t at = 0;
    if (found) {
        TRY(bind_target_at(b, t, (const AstConst *)node, "GROUP BY", &at));
    } else if (bare && !is_column_of_from(g->s, ref->names.items[0].p)) {
        TRY(bind_target_named(b, t, ref, "GROUP BY", &at, &found));
    }
    if (found) {
        TRY(g->sets ? coerce_known(&b->c, t->v[at].expr, &t->v[at].expr) : ST_OK);
        *out = t->v[at].expr;
        return ST_OK;
    }
    TRY(bind_expr_at(b, g->s, node, PLACE_GROUP_BY, out));
    TRY(coerce_known(&b->c, *out, out));
    for (uint32_t i = 0; i < t->n && !found && is_constant(*out); i++) {
        TRY(expr_equal(t->v[i].expr, *out, b->cx->err, &found));
        *out = found ? t->v[i].expr : *out;
    }
    return ST_OK;
}

const AstList *bind_group_list(const AstNode *node)
{
    const AstRowExpr *row = (const AstRowExpr *)node;
    return node->tag == AST_ROW_EXPR && row->format == AST_CALL_IMPLICIT ? &row->args : NULL;
}

static Status bits_of(Grouping *g, AstNode *node, const Targets *t, uint64_t *out)
{
    const AstList *several = bind_group_list(node);
    const AstList list = several != NULL ? *several : (AstList){&node, 1};
    *out = 0;
    for (uint32_t i = 0; i < list.count; i++) {
        const Expr *e;
        uint32_t key;
        TRY(group_item(g, list.items[i], t, &e));
        TRY(g->s->note != NULL ? PUSH(g->b, &g->s->note->group, e) : ST_OK);
        TRY(bind_check_equality(g->b, e, expr_leftmost(e)));
        TRY(add_key(g, e, false, &key));
        *out |= g->sets ? UINT64_C(1) << key : 0;
    }
    return ST_OK;
}

/* The sets that one element stands for. */
static Status expand(Grouping *g, AstNode *node, const Targets *t, SetVec *out)
{
    uint64_t bits = 0;
    Binder *b = g->b;
    if (node->tag != AST_GROUPING_SET) {
        TRY(bits_of(g, node, t, &bits));
        return PUSH(b, out, bits);
    }
    const AstGroupingSet *set = (const AstGroupingSet *)node;
    uint32_t n = set->content.count;
    if (set->kind == AST_GROUPING_EMPTY) {
        return PUSH(b, out, bits);
    }
    if (set->kind == AST_GROUPING_SETS) {
        for (uint32_t i = 0; i < n; i++) {
            TRY(expand(g, set->content.items[i], t, out));
        }
        return ST_OK;
    }
    if (set->kind == AST_GROUPING_CUBE && n > 12) {
        return bind_error(b, node->location, ST_TOO_MANY_COLUMNS, "CUBE is limited to 12 elements");
    }
    uint64_t *part = ARENA_ARRAY(b->c.b.arena, uint64_t, n);
    if (part == NULL) {
        return ctx_nomem(b->cx, n * sizeof *part);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(bits_of(g, set->content.items[i], t, &part[i]));
    }
    uint32_t count = set->kind == AST_GROUPING_CUBE ? 1u << n : n + 1;
    for (uint32_t k = 0; k < count; k++) {
        bits = 0;
        for (uint32_t i = 0; i < n; i++) {
            bool in = set->kind == AST_GROUPING_CUBE ? !(k >> (n - 1 - i) & 1) : i < n - k;
            bits |= in ? part[i] : 0;
        }
        TRY(PUSH(b, out, bits));
    }
    return ST_OK;
}

static void drop_repeated(SetVec *io)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < io->n; i++) {
        bool seen = false;
        for (uint32_t k = 0; k < kept && !seen; k++) {
            seen = io->v[k] == io->v[i];
        }
        io->v[kept] = io->v[i];
        kept += !seen;
    }
    io->n = kept;
}

/* One set of all keys is no grouping set. */
static Status plain_keys(Grouping *g)
{
    QueryNote *note = g->s->note;
    g->sets = false;
    if (note != NULL) {
        note->one_set = true;
        note->group = (ExprVec){0};
        for (uint32_t i = 0; i < g->keys.n; i++) {
            TRY(PUSH(g->b, &note->group, g->keys.v[i]));
        }
    }
    return ST_OK;
}

/* GROUP BY a, ROLLUP (b), ...: the product of its elements. */
static Status group_keys(Grouping *g, const AstSelectStmt *q, const Targets *t)
{
    SetVec *out = &g->all_sets;
    for (uint32_t i = 0; i < q->group_by.count; i++) {
        g->sets |= q->group_by.items[i]->tag == AST_GROUPING_SET;
    }
    TRY(PUSH(g->b, out, UINT64_C(0)));
    for (uint32_t i = 0; i < q->group_by.count; i++) {
        SetVec more = {0}, product = {0};
        TRY(expand(g, q->group_by.items[i], t, &more));
        if ((uint64_t)out->n * more.n > GROUPING_SETS_MAX) {
            return bind_error(g->b, -1, ST_STATEMENT_TOO_COMPLEX, "too many grouping sets present (maximum 4096)");
        }
        for (uint32_t x = 0; x < out->n; x++) {
            for (uint32_t y = 0; y < more.n; y++) {
                TRY(PUSH(g->b, &product, out->v[x] | more.v[y]));
            }
        }
        *out = product;
    }
    if (q->group_distinct) {
        drop_repeated(out);
    }
    return out->n == 1 && g->keys.n > 0 ? plain_keys(g) : ST_OK;
}

/* Keys with set-returning functions multiply the rows before these are grouped: they become columns of a lateral subquery. */
static Status join_set_keys(Grouping *g, Logical **io)
{
    Binder *b = g->b;
    Targets sets = {0};
    Logical *row;
    Rows rows;
    for (uint32_t i = 0; i < g->keys.n; i++) {
        const Target key = {.expr = g->keys.v[i], .name = "?column?"};
        TRY(key.expr->facts & EXPR_HAS_SET ? PUSH(b, &sets, key) : ST_OK);
    }
    if (sets.n == 0) {
        return ST_OK;
    }
    TRY(bind_one_row(b, &row));
    TRY(bind_project(b, row, &sets, &rows));
    for (uint32_t i = 0, k = 0; i < g->keys.n; i++) {
        if (g->keys.v[i]->facts & EXPR_HAS_SET) {
            const LogicalColumn *c = &rows.columns[k++];
            TRY(expr_column(&b->c.b, c->id, &c->type, -1, &g->keys.v[i]));
        }
    }
    TRY(bind_logical(b, LOGICAL_JOIN, *io, rows.root, io));
    (*io)->u.join.kind = LOGICAL_INNER;
    (*io)->u.join.lateral = true;
    return ST_OK;
}

static Status make_aggregate(Grouping *g, Logical *child, Logical **out)
{
    Binder *b = g->b;
    const ColumnVec *parts[] = {&g->key_columns, &g->aggregate_columns, &g->grouping_columns};
    ColumnVec columns = {0};
    Logical *l;
    for (uint32_t i = 0; i < ARRAY_LEN(parts); i++) {
        for (uint32_t k = 0; k < parts[i]->n; k++) {
            TRY(PUSH(b, &columns, parts[i]->v[k]));
        }
    }
    TRY(bind_logical(b, LOGICAL_AGGREGATE, child, NULL, &l));
    l->columns = (LogicalColumns){columns.v, columns.n};
    l->u.aggregate = (LogicalAggregate){.keys = {g->keys.v, g->keys.n},
                                        .aggregates = {g->aggregates.v, g->aggregates.n},
                                        .groupings = {g->groupings.v, g->groupings.n},
                                        .grouping_values = g->grouping_values.v,
                                        .grouping_sets = g->sets ? g->all_sets.v : NULL,
                                        .n_grouping_sets = g->sets ? g->all_sets.n : 0};
    *out = l;
    return ST_OK;
}

Status bind_grouping(Binder *b, Scope *s, AstSelectStmt *q, Logical *child, Targets *targets, const Expr **having,
                     Logical **out)
{
    Grouping g = {.b = b, .s = s};
    *out = child;
    if (q->group_by.count == 0 && s->aggregates.n == 0 && *having == NULL) {
        return record_values_apply(b, s, targets, &g.keys);
    }
    TRY(group_keys(&g, q, targets));
    TRY(record_values_apply(b, s, targets, &g.keys));
    for (uint32_t i = 0; i < g.keys.n; i++) {
        TRY(record_fields_of(b, g.keys.v[i], &b->owners.v[g.key_columns.v[i].id].fields));
        if (g.keys.v[i]->facts & (EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW)) {
            bool aggregate = (g.keys.v[i]->facts & EXPR_HAS_AGGREGATE) != 0;
            return bind_error(b, expr_leftmost(g.keys.v[i]), aggregate ? ST_GROUPING_ERROR : ST_WINDOWING_ERROR,
                              "%s functions are not allowed in GROUP BY", aggregate ? "aggregate" : "window");
        }
    }
    for (uint32_t i = 0; i < targets->n; i++) {
        TRY(bind_replace(b, above_group, &g, &targets->v[i].expr));
    }
    if (*having != NULL) {
        TRY(bind_replace(b, above_group, &g, having));
    }
    TRY(bind_window_replace(b, s, above_group, &g));
    if (g.keys.n == 0 && g.aggregates.n == 0 && !g.sets) { /* HAVING alone: one row, whatever FROM has */
        TRY(bind_one_row(b, &child));
    }
    TRY(join_set_keys(&g, &child));
    return make_aggregate(&g, child, out);
}
