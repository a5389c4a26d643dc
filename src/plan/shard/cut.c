/*
 * plan/shard/cut.c: the first pass by kind of operator, and the simple kinds.
 *
 * Each group's planner places the conditions of a fragment again. They go down here to get below the cut, and to pin scans.
 */
#include "plan/equal_values.h"
#include "plan/shard/cutter.h"

static const Exprs no_conds;

/* ---- conditions through operators ---- */

typedef struct Definitions {
    const LogicalColumns *columns;
    const LogicalExprs *by;
    bool is_possible;
} Definitions;

static const Expr *definition(void *arg, const Expr *column)
{
    Definitions *d = arg;
    const uint32_t at = columns_find(d->columns, column->u.column);
    if (at == NO_COLUMN) {
        return NULL;
    }
    d->is_possible &= at < d->by->n && build_is_movable(d->by->v[at]);
    return d->is_possible ? d->by->v[at] : NULL;
}

/* What a correlated subquery names cannot be rewritten. */
static Status rewrite(Cutter *c, const Logical *l, const LogicalExprs *by, const Expr *e, bool takes_tests,
                      const Expr **out)
{
    const bool may_go = !(e->facts & EXPR_HAS_SUBLINK) || build_is_movable(e) ||
                        (takes_tests && !(e->facts & EXPR_HAS_VOLATILE) && !build_is_correlated(e));
    Definitions d = {&l->columns, by, may_go && !rel_is_huge(e)};
    TRY(d.is_possible ? expr_substitute(&c->p.b, e, definition, &d, &e) : ST_OK);
    *out = d.is_possible ? e : NULL;
    return ST_OK;
}

Status cut_definitions(Cutter *c, const Logical *l, const LogicalExprs *by, const Expr *e, const Expr **out)
{
    return rewrite(c, l, by, e, false, out);
}

/* A test such as NOT IN (SELECT ...) goes into a view or a union together with a condition that it may guard. */
Status cut_push(Cutter *c, const Logical *l, const LogicalExprs *by, const Exprs *conds, Exprs *below, Exprs *above)
{
    bool takes_tests = false;
    for (uint32_t i = 0; i < conds->n && (l->kind == LOGICAL_PROJECT || l->kind == LOGICAL_SET_OPERATION); i++) {
        takes_tests |= build_may_fail(conds->v[i]);
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(rewrite(c, l, by, conds->v[i], takes_tests, &e));
        /* as in build_push_through */
        const bool is_guarded =
            l->kind == LOGICAL_SET_PROJECT || (above->n > 0 && (conds->v[i]->facts & EXPR_HAS_SUBLINK));
        TRY(e != NULL && !(is_guarded && build_may_fail(e)) ? ADD(c, below, e) : ADD(c, above, conds->v[i]));
    }
    return ST_OK;
}

Status cut_push_by_keys(Cutter *c, const LogicalExprs *keys, const Exprs *conds, Exprs *below, Exprs *above)
{
    Columns columns = {0};
    for (uint32_t i = 0; i < keys->n; i++) {
        const Expr *key = keys->v[i];
        TRY(key->kind == EXPR_COLUMN ? ADD(c, &columns, ((LogicalColumn){.id = key->u.column})) : ST_OK);
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        Named named;
        TRY(tree_names(c, conds->v[i], &(LogicalColumns){columns.v, columns.n}, &named));
        TRY(exprs_add(c, named.own && !named.other && build_is_movable(conds->v[i]) ? below : above, conds->v[i]));
    }
    return ST_OK;
}

/* ---- sources ---- */

static bool reads_system_column(const Logical *scan)
{
    for (uint32_t i = 0; i < scan->columns.n; i++) {
        if (scan->u.scan.attributes[i] < 0 && scan->u.scan.attributes[i] != ATTRIBUTE_TABLEOID) {
            return true;
        }
    }
    return false;
}

/* The copies of a reference table have addresses and pasts of their own, and its rows are locked and changed in home. */
static Spread spread_of_reference(const Cutter *c, const Logical *scan, bool is_locked)
{
    if (is_locked && c->options->here != GROUP_HOME) {
        return (Spread){.site = SITE_GROUP, .group = GROUP_HOME, .relation = scan->u.scan.relation};
    }
    return (Spread){.site = scan->u.scan.past || reads_system_column(scan) ? SITE_COORDINATOR : SITE_ANY};
}

static Status cut_scan(Cutter *c, const Logical *l, Part *out)
{
    const CatRelation *rel = l->u.scan.relation;
    *out = (Part){.spread = spread_of_table(c, rel)};
    for (uint32_t i = 0; i < c->anchors.n; i++) {
        out->anchors += c->anchors.v[i].scan == l;
    }
    if (cat_is_reference(rel)) {
        out->spread = spread_of_reference(c, l, out->anchors > 0);
    }
    estimate_note_scan(c, l);
    for (uint32_t i = 0; out->spread.site == SITE_SHARDS && i < l->columns.n; i++) {
        const int16_t key = rel->placement->key;
        if (l->u.scan.attributes[i] == key) {
            TRY(spread_add_key(c, &out->spread, (Key){NULL, l->columns.v[i].id, true, rel->columns[key - 1].not_null}));
        }
    }
    TRY(tree_over(c, l, NULL, NULL, &out->tree));
    return c->widens_ctids ? ctids_widen(c, out->tree) : ST_OK;
}

static Status cut_source(Cutter *c, const Logical *l, Site site, Part *out)
{
    bool travel;
    TRY(fit_columns(c, &l->columns, &travel));
    *out = (Part){.spread = {.site = travel ? site : SITE_COORDINATOR}};
    return part_put(c, l, out);
}

/* ---- operators over one input ---- */

/* Cuts a filter by pushing its conditions down. A volatile one stays here, since it must see exactly these rows. */
static Status cut_filter(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    Exprs own = {0}, below = {0}, here = {0};
    TRY(tree_conjuncts(c, l->u.filter.condition, &own));
    for (uint32_t i = 0; i < own.n; i++) {
        TRY(exprs_add(c, own.v[i]->facts & EXPR_HAS_VOLATILE ? &here : &below, own.v[i]));
    }
    TRY(plan_append(&c->p, &below, conds));
    TRY(cut(c, l->left, &below, out));
    if (here.n == 0) {
        return ST_OK;
    }
    TRY(part_apply(c, out, &here));
    return part_settle(c, out);
}

/* The barrier stays in the tree, so the planner of whoever runs it keeps the order too. */
static Status cut_barrier(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    Exprs below = {0}, above = {0};
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e = conds->v[i];
        TRY(exprs_add(c, expr_leaks_no_column(e) && !(e->facts & EXPR_HAS_SUBLINK) ? &below : &above, e));
    }
    TRY(cut_settled(c, l->left, &below, out));
    cost_note_barriers(&c->p, l, NULL);
    TRY(part_put(c, l, out));
    return part_apply(c, out, &above);
}

Status cut_put_project(Cutter *c, const Logical *project, Part *io)
{
    TRY(part_put(c, project, io));
    return spread_rename(c, &io->spread, &project->u.project, &project->columns);
}

/* COPY FROM computes defaults also for the rows that its WHERE leaves out. */
static Status cut_project(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    Exprs below = {0}, above = {0};
    const bool pushes = l->left->kind != LOGICAL_INPUT;
    TRY(pushes ? cut_push(c, l, &l->u.project, conds, &below, &above) : plan_append(&c->p, &above, conds));
    TRY(cut_settled(c, l->left, &below, out));
    TRY(cut_put_project(c, l, out));
    return part_apply(c, out, &above);
}

static Status cut_window(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    TRY(ctids_add_keys(c, &l));
    const LogicalExprs *keys = &l->u.window.partition;
    Exprs rest = {0}, below = {0}, above = {0};
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(exprs_add(c, equal_values_differ_in(conds->v[i], keys->v, keys->n) ? &above : &rest, conds->v[i]));
    }
    TRY(cut_push_by_keys(c, keys, &rest, &below, &above));
    TRY(cut_settled(c, l->left, &below, out));
    const Spread *s = &out->spread;
    if (part_is_remote(out) && !spread_is_single(s) && !spread_has_exact_key(s, keys)) {
        TRY(part_gather(c, out));
    }
    out->is_unsettled |= s->site == SITE_ANY;
    TRY(part_put(c, l, out));
    return part_apply(c, out, &above);
}

static bool has_exact_column(const Spread *s, const LogicalColumn *column)
{
    const Expr e = {.kind = EXPR_COLUMN, .type = column->type, .u.column = column->id};
    return spread_has_exact_key(s, &(LogicalExprs){&(const Expr *){&e}, 1});
}

/* *out_is_whole false: each group has dropped its own duplicates, and the coordinator must drop the rest. */
Status cut_put_distinct(Cutter *c, const Logical *distinct, Part *io, bool *out_is_whole)
{
    const LogicalExprs *on = &distinct->u.distinct.on;
    const Spread *s = &io->spread;
    bool has_key = spread_has_exact_key(s, on);
    for (uint32_t i = 0; on->n == 0 && i < distinct->columns.n; i++) {
        has_key |= has_exact_column(s, &distinct->columns.v[i]);
    }
    io->is_unsettled |= s->site == SITE_ANY && on->n > 0;
    TRY(part_put(c, distinct, io));
    *out_is_whole = !part_is_remote(io) || spread_is_single(s) || has_key;
    return ST_OK;
}

static Status cut_distinct(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    TRY(ctids_add_keys(c, &l));
    const LogicalExprs *on = &l->u.distinct.on;
    Exprs below = {0}, above = {0};
    bool is_whole;
    TRY(on->n == 0 ? plan_append(&c->p, &below, conds) : cut_push_by_keys(c, on, conds, &below, &above));
    TRY(cut_settled(c, l->left, &below, out));
    TRY(cut_put_distinct(c, l, out, &is_whole));
    if (!is_whole) {
        TRY(part_gather(c, out));
        TRY(part_put(c, l, out));
    }
    return part_apply(c, out, &above);
}

/* ---- set operations ---- */

static Status side_columns(Cutter *c, const Logical *l, const Logical *side, LogicalExprs *out)
{
    Exprs columns = {0};
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const Expr *column;
        TRY(tree_column(c, &side->columns.v[i], &column));
        TRY(ADD(c, &columns, column));
    }
    *out = (LogicalExprs){columns.v, columns.n};
    return ST_OK;
}

/* Adds to `io` the columns of a set operation that are distribution keys on both sides. */
static Status common_keys(Cutter *c, const Logical *l, const Part sides[2], const LogicalExprs columns[2], Spread *io,
                          bool *out_has_exact)
{
    *out_has_exact = false;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const Key *a = spread_key(&sides[0].spread, columns[0].v[i]),
                  *b = spread_key(&sides[1].spread, columns[1].v[i]);
        if (a != NULL && b != NULL) {
            const Key key = {NULL, l->columns.v[i].id, a->is_exact && b->is_exact, a->not_null && b->not_null};
            TRY(spread_add_key(c, io, key));
            *out_has_exact |= has_exact_column(io, &l->columns.v[i]);
        }
    }
    return ST_OK;
}

/* Finds where a set operation can run without moving rows. *out is the coordinator if there is no such place. */
static Status set_spread(Cutter *c, const Logical *l, const Part sides[2], const LogicalExprs columns[2], Spread *out)
{
    const Spread *a = &sides[0].spread, *b = &sides[1].spread;
    *out = (Spread){.site = SITE_COORDINATOR};
    if (a->site == SITE_ANY || b->site == SITE_ANY || (a->site == SITE_GROUP && b->site == SITE_GROUP)) {
        const Spread *s = a->site == SITE_ANY ? b : a;
        const bool meet = a->site != b->site || a->group == b->group;
        if (s->site == SITE_ANY || (meet && spread_is_single(s))) {
            *out = (Spread){.site = s->site, .group = s->group, .relation = s->relation, .pins = s->pins};
        }
        return out->site == SITE_SHARDS ? spread_undivide(c, out) : ST_OK;
    }
    if (!spread_same_shards(a, b)) {
        return ST_OK;
    }
    Spread s = {.site = SITE_SHARDS, .relation = a->relation};
    const Expr *pin;
    bool has_key;
    TRY(common_keys(c, l, sides, columns, &s, &has_key));
    TRY(spread_common_pin(c, a, b, &pin));
    TRY(pin != NULL ? spread_add_pin(c, &s, pin) : ST_OK);
    s.is_divided =
        a->is_divided && b->is_divided && (l->u.set_operation.kind == LOGICAL_UNION_ALL || has_key || pin != NULL);
    if (s.is_divided || pin != NULL) {
        *out = s;
    }
    return ST_OK;
}

/* Duplicates within a group need not travel. Below a project, neither need the columns of UNION ALL that nobody reads. */
static Status gather_side(Cutter *c, const Logical *l, const LogicalExprs *columns, Part *io)
{
    const LogicalSetKind kind = l->u.set_operation.kind;
    const bool drops = kind == LOGICAL_UNION || kind == LOGICAL_INTERSECT || kind == LOGICAL_EXCEPT;
    if (drops && part_is_remote(io) && io->tree->columns.n == l->columns.n && l->columns.n > 0) {
        TRY(tree_node(c, LOGICAL_DISTINCT, io->tree, NULL, &io->tree));
    }
    Exprs all = {0};
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(ADD(c, &all, columns->v[i]));
    }
    TRY(part_gather(c, io));
    return kind == LOGICAL_UNION_ALL && io->tree->kind != LOGICAL_PROJECT ? tree_project(c, &all, &io->tree) : ST_OK;
}

static Status cut_set_operation(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    const LogicalSetKind kind = l->u.set_operation.kind;
    const Logical *from[2] = {l->left, l->right};
    Part sides[2];
    LogicalExprs columns[2];
    Exprs above = {0};
    for (uint32_t i = 0; i < 2; i++) {
        Exprs below = {0};
        above = (Exprs){0};
        TRY(side_columns(c, l, from[i], &columns[i]));
        TRY(kind != LOGICAL_EXCEPT && kind != LOGICAL_EXCEPT_ALL ? cut_push(c, l, &columns[i], conds, &below, &above)
                                                                 : plan_append(&c->p, &above, conds));
        TRY(cut_settled(c, from[i], &below, &sides[i]));
    }
    *out = (Part){.is_unsettled = sides[0].is_unsettled || sides[1].is_unsettled};
    TRY(set_spread(c, l, sides, columns, &out->spread));
    for (uint32_t i = 0; i < 2 && out->spread.site == SITE_COORDINATOR; i++) {
        TRY(gather_side(c, l, &columns[i], &sides[i]));
    }
    TRY(tree_over(c, l, sides[0].tree, sides[1].tree, &out->tree));
    return part_apply(c, out, &above);
}

static Status cut_recursive(Cutter *c, const Logical *l, Part *out)
{
    Part step;
    TRY(cut_settled(c, l->left, &no_conds, out));
    TRY(cut_settled(c, l->right, &no_conds, &step));
    TRY(part_gather(c, out));
    TRY(part_gather(c, &step));
    return tree_over(c, l, out->tree, step.tree, &out->tree);
}

/* ---- everything ---- */

/* Cuts an operator of a kind through which no condition is pushed. */
static Status cut_opaque(Cutter *c, const Logical *l, Part *out)
{
    switch (l->kind) {
    case LOGICAL_SCAN: return cut_scan(c, l, out);
    case LOGICAL_VALUES:
    case LOGICAL_FUNCTIONS: return cut_source(c, l, SITE_ANY, out);
    case LOGICAL_INPUT:
    case LOGICAL_SOURCE: /* the other nodes may have other files */
    case LOGICAL_CTE_SCAN: return cut_source(c, l, SITE_COORDINATOR, out);
    case LOGICAL_RECURSIVE: return cut_recursive(c, l, out);
    case LOGICAL_MODIFY: return cut_change(c, l, out);
    default: UNREACHABLE();
    }
}

Status cut(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    TRY(plan_deeper(&c->p));
    switch (l->kind) {
    case LOGICAL_FILTER: return cut_filter(c, l, conds, out);
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: return cut_project(c, l, conds, out);
    case LOGICAL_WINDOW: return cut_window(c, l, conds, out);
    case LOGICAL_JOIN: return cut_join(c, l, conds, out);
    case LOGICAL_AGGREGATE: return cut_aggregate(c, l, conds, out);
    case LOGICAL_SET_OPERATION: return cut_set_operation(c, l, conds, out);
    case LOGICAL_LIMIT: return l->u.limit.barrier ? cut_barrier(c, l, conds, out) : cut_output(c, l, conds, out);
    case LOGICAL_DISTINCT:
        return l->left->kind == LOGICAL_SORT ? cut_output(c, l, conds, out) : cut_distinct(c, l, conds, out);
    case LOGICAL_SORT:
    case LOGICAL_LOCK: return cut_output(c, l, conds, out);
    default: TRY(cut_opaque(c, l, out)); return part_apply(c, out, conds);
    }
}

Status cut_settled(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    TRY(cut(c, l, conds, out));
    return part_settle(c, out);
}
