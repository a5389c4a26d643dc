/*
 * plan/scan/scan_nearest.c: what an index can do for an order by distance, and for thresholds of a distance.
 *
 * Only ORDER BY with LIMIT may be approximate. A cursor, and a threshold by itself (a *radius*), get exact searches.
 */
#include "plan/scan/scan_nearest.h"

#include <math.h>

#include "catalog/method/method.h"
#include "plan/nearest.h"
#include "plan/scan/scan.h"

/* ---- forms ---- */

bool nearest_may_order(const Expr *key)
{
    DistanceForm f;
    return form_of(key, &f) && !build_is_correlated(key);
}

/* A distance fails only for vectors of different dimensions. */
Status nearest_is_harmless(Planner *p, const Expr *key, bool *out)
{
    DistanceForm f;
    *out = form_of(key, &f) && form_is_of_vectors(&f) && !build_is_correlated(key);
    for (uint32_t i = 0; *out && i < f.n + 2; i++) {
        const Expr *e = i < 2 ? f.distance->args[i] : f.steps[i - 2].operand;
        *out = e == NULL || !(e->facts & EXPR_HAS_COLUMN) || (i < 2 && e->kind == EXPR_COLUMN && e->type.typmod > 0);
    }
    TRY(*out ? form_fold(&p->b, &f) : ST_OK);
    *out = *out && !form_may_fail(&f);
    return ST_OK;
}

static bool is_fixed(const Expr *placed)
{
    return placed == NULL || (placed->facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE)) == 0;
}

/* Finds and folds the form of a placed expression, if nothing but its distance depends on the row. */
static Status fixed_form(Planner *p, const Expr *placed, DistanceForm *out, bool *out_found)
{
    *out_found = form_of(placed, out);
    for (uint32_t i = 0; *out_found && i < out->n; i++) {
        *out_found = is_fixed(out->steps[i].operand);
    }
    TRY(*out_found ? form_fold(&p->b, out) : ST_OK);
    for (uint32_t i = 0; *out_found && i < out->n; i++) {
        const Expr *e = out->steps[i].operand;
        *out_found =
            e == NULL || expr_is_const(e) || (e->facts & ~EXPR_HAS_LEAK) != 0; /* otherwise folding has failed */
    }
    return ST_OK;
}

/* Sets io->distance if the form's distance is one between a key of the index and a value. */
static Status match_distance(const Scan *s, const Match *m, const DistanceForm *f, PhysicalNearest *io)
{
    const Expr *call = f->distance;
    for (uint32_t i = 0; i < 2U * m->index->n_keys && io->distance.n == 0; i++) {
        const uint32_t k = i / 2, arg = i % 2;
        const IndexOperator *known = index_class_distance(m->index->sections->classes[k], f->fn, arg);
        PhysicalExprs placed = {0};
        bool is_key = false;
        TRY(known != NULL ? scan_is_method_key(s, m, k, call, arg, &is_key) : ST_OK);
        TRY(is_key ? place_exprs(s->p, &call, 1, &placed) : ST_OK);
        if (is_key && placed.exprs[0]->kind == EXPR_CALL && is_fixed(placed.exprs[0]->args[1 - arg])) {
            *io = (PhysicalNearest){.column = k,
                                    .strategy = known->strategy,
                                    .negated_distance = m->index->sections->classes[k]->negated_distance,
                                    .key_arg = arg,
                                    .bounds = {placed.exprs[0]->args[1 - arg]},
                                    .n_bounds = NEAREST_THRESHOLDS,
                                    .distance = placed};
        }
    }
    return ST_OK;
}

/* ---- the order ---- */

static bool serves(const CatIndex *x, IndexSearches searches)
{
    return x->ops->searches != NULL && x->ops->searches(x) >= searches;
}

static bool is_column(void *column, ColumnId id)
{
    return id == *(const ColumnId *)column;
}

static bool passes_nulls(const Scan *s, const Expr *key)
{
    ColumnId id = key->kind == EXPR_COLUMN ? key->u.column : NO_COLUMN;
    bool passes = true;
    for (uint32_t i = 0; i < s->conds->n && id != NO_COLUMN; i++) {
        passes &= !expr_rejects_nulls(s->conds->v[i], is_column, &id);
    }
    return passes;
}

/*
 * Accepts a descending order only if its key is a similarity. A merge of partitions also computes the key for rows that
 * a policy or a view will remove, so there it must not be able to fail.
 */
static Status match_similarity(Scan *s, PhysicalNearest *io)
{
    const Expr *key = NULL;
    DistanceForm f;
    bool found = false;
    TRY(place_expr(s->p, s->order->keys[0], &key));
    TRY(params_put(s->p, key, &key));
    TRY(fixed_form(s->p, key, &f, &found));
    io->descends =
        found && form_is_similarity(&f, io->negated_distance != NULL) && !(s->p->planning_member && form_may_fail(&f));
    io->nulls_first = s->order->order[0].nulls_first && passes_nulls(s, io->distance.exprs[0]->args[io->key_arg]);
    io->distance.n = io->descends;
    s->wants_params |= found && !io->descends && (key->facts & EXPR_HAS_PARAM); /* the sign of a factor, perhaps */
    return ST_OK;
}

/*
 * Matches the requested order with a distance that the index can search. An order without NULLs is that of min(), which
 * must not be approximate. As in PostgreSQL, a function call is exact too, and so is an ascending order by anything but
 * the distance itself.
 */
static Status match_order(Scan *s, const Match *m, PhysicalNearest *io)
{
    const PlanOrder *o = s->order;
    DistanceForm f;
    if (o == NULL || (o->n > 1 && !o->partial) || o->no_nulls || !form_of(o->keys[0], &f) ||
        f.distance->u.call->oper == 0) {
        return ST_OK;
    }
    const bool descends = o->order[0].descending;
    const bool may_serve = descends
                               ? f.n > 0 && !s->p->settings->only_plain_nearest && serves(m->index, SEARCHES_SIMILARITY)
                               : f.n == 0 && !o->order[0].nulls_first;
    TRY(may_serve ? match_distance(s, m, &f, io) : ST_OK);
    return descends && io->distance.n > 0 ? match_similarity(s, io) : ST_OK;
}

/* ---- thresholds ---- */

/* Operands that are not known yet count as 1 if they are compared with, added or subtracted. */
static bool may_have_ceiling(const DistanceForm *f)
{
    FormRange range = {-INFINITY, INFINITY};
    for (const FormStep *s = f->steps; s < f->steps + f->n; s++) {
        if (isnan(s->value) && s->op > FORM_MINUS_FROM) {
            return true;
        }
        range = form_step_back(s->op, isnan(s->value) ? 1 : s->value, range);
    }
    return range.high < INFINITY;
}

/* Sets *out to the other argument if the form's distance is the scan's, but perhaps for that argument. */
static Status match_call(Planner *p, const PhysicalNearest *nearest, DistanceForm *f, const Expr **out)
{
    const Expr *own = nearest->distance.exprs[0], *call = f->distance;
    const bool of_vectors = form_is_of_vectors(f);
    const bool is_negated = nearest->negated_distance != NULL && f->n < FORM_STEPS_MAX &&
                            strcmp(f->fn->src, nearest->negated_distance) == 0;
    if (is_negated) {
        f->steps[f->n++] = (FormStep){.op = FORM_MINUS_FROM};
    }
    for (unsigned arg = 0; arg < 2 && (is_negated || f->fn->oid == own->u.call->call.fn->oid); arg++) {
        bool is_key = (of_vectors || arg == nearest->key_arg) && is_fixed(call->args[1 - arg]);
        TRY(is_key ? expr_equal(call->args[arg], own->args[nearest->key_arg], p->cx->err, &is_key) : ST_OK);
        if (is_key) {
            *out = call->args[1 - arg];
        }
    }
    return ST_OK;
}

/* Of an optional threshold, as in $2 IS NULL OR distance < $2: takes off the test that disables it. NULL: there is none. */
static const Expr *take_disabling(const Expr **io_cond)
{
    const Expr *cond = *io_cond;
    if (cond->kind != EXPR_OR || cond->nargs != 2 || is_fixed(cond->args[0]) == is_fixed(cond->args[1])) {
        return NULL;
    }
    const bool at = is_fixed(cond->args[0]);
    *io_cond = cond->args[at];
    return cond->args[!at];
}

/* The bounds of a disabled threshold are NULL, and are not computed, since that may fail. */
static Status add_bound(Planner *p, const Expr *disabling, FormOp op, const Expr *value, PhysicalNearest *io)
{
    const Expr *arms[] = {disabling, NULL, value};
    if (disabling != NULL) {
        TRY(expr_const_null(&p->b, &value->type, &arms[1]));
        TRY(expr_case(&p->b, false, arms, ARRAY_LEN(arms), -1, &value));
    }
    io->ops[io->n_bounds] = op;
    io->bounds[io->n_bounds++] = value;
    return ST_OK;
}

/*
 * Appends the operands of `cond` to the bounds if it limits the scan's distance. NaN passes FORM_AT_LEAST, and only a
 * vector index finds such rows.
 */
static Status add_threshold(Planner *p, const Expr *cond, PhysicalNearest *io)
{
    const ValueType float8 = value_type_of(OID_FLOAT8);
    const Expr *query = NULL, *disabling = take_disabling(&cond);
    DistanceForm f;
    bool found = false;
    if (io->may_be_approximate && p->settings->only_plain_nearest) {
        return ST_OK; /* As a mere filter, it keeps the search going until enough rows have passed. */
    }
    TRY(fixed_form(p, cond, &f, &found));
    TRY(found && (form_is_of_vectors(&f) || f.steps[0].op != FORM_AT_LEAST) ? match_call(p, io, &f, &query) : ST_OK);
    if (query == NULL || !may_have_ceiling(&f) || io->n_bounds + f.n >= NEAREST_BOUNDS_MAX) {
        return ST_OK;
    }
    for (FormStep *s = f.steps; s < f.steps + f.n; s++) {
        TRY(s->operand == NULL ? expr_const(&p->b, &float8, &s->value, -1, &s->operand) : ST_OK);
        TRY(add_bound(p, disabling, s->op, s->operand, io));
    }
    return add_bound(p, disabling, FORM_NONE, query, io);
}

Status nearest_add_threshold(Planner *p, const Expr *cond, PhysicalScan *io)
{
    TRY(add_threshold(p, cond, io->nearest));
    io->bounds.n = io->nearest->n_bounds;
    return ST_OK;
}

/* Takes the distance of the first threshold that the index serves. */
static Status match_radius(const Scan *s, const Match *m, PhysicalNearest *io)
{
    for (uint32_t i = 0; i < s->conds->n && io->distance.n == 0; i++) {
        DistanceForm f;
        bool found = false;
        TRY(fixed_form(s->p, s->conds->v[i], &f, &found));
        TRY(found && may_have_ceiling(&f) ? match_distance(s, m, &f, io) : ST_OK);
    }
    return ST_OK;
}

/* Fills the scan's bounds with its thresholds. *out_rows estimates how many rows satisfy the other conditions. */
static Status fill_bounds(const Scan *s, PhysicalNearest *io, double *out_rows)
{
    const ValueType int8 = value_type_of(OID_INT8);
    Exprs others = {0};
    TRY(expr_const_null(&s->p->b, &int8, &io->bounds[NEAREST_COUNT]));
    io->bounds[NEAREST_OFFSET] = io->bounds[NEAREST_COUNT];
    for (uint32_t i = 0; i < s->conds->n; i++) {
        const uint32_t n_before = io->n_bounds;
        TRY(add_threshold(s->p, s->conds->v[i], io));
        TRY(io->n_bounds == n_before ? PUSH(s->p, &others, s->conds->v[i]) : ST_OK);
    }
    *out_rows =
        others.n < s->conds->n ? fmax(s->rows_out, s->rows * cost_conditions(s->p, &others, s->rows)) : s->rows_out;
    return ST_OK;
}

/* ---- the cost ---- */

/*
 * The search tries a few rows for each one that it gives, and more as the filter passes fewer; thresholds only end it
 * sooner. Its pages count as sequential ones, since the costs of other scans leave out the distance of each row.
 */
static void cost_nearest(const Scan *s, double passing, Match *m)
{
    enum { TRIED_FOR_A_ROW = 3, MORE_ROWS = 10 };
    const PlanSettings *c = s->p->settings;
    const double rows = fmax(passing, s->rows * m->part), row_cost = TRIED_FOR_A_ROW * c->cpu_tuple_cost;
    const double tried = fmin(rows, TRIED_FOR_A_ROW * (s->order->limit + MORE_ROWS) * rows / passing);
    m->cost.startup = scan_unbounded_cost(s) +
                      (COST_NEAREST_START + COST_NEAREST_LIST * sqrt(rows)) * c->cpu_operator_cost +
                      scan_page_fetches(s->pages, tried, 1) * c->seq_page_cost + tried * row_cost;
    m->cost.total = m->cost.startup + (s->pages * c->seq_page_cost + s->rows * row_cost) * s->rows_out / passing;
}

/* Estimates the share of the rows within the first threshold. Only the index can tell, and only for constants. */
static Status share_of_radius(Scan *s, const CatIndex *x, const PhysicalNearest *nearest, double *out)
{
    FormRange range = {-INFINITY, INFINITY};
    *out = 1;
    for (uint32_t i = NEAREST_THRESHOLDS; i < nearest->n_bounds && x->tree != NULL; i++) {
        const Expr *e = nearest->bounds[i];
        if (!expr_is_const(e) || e->u.value == NULL) {
            s->wants_params |= (e->facts & EXPR_HAS_PARAM) != 0;
            break;
        }
        if (nearest->ops[i] == FORM_NONE) {
            if (!scan_may_probe(s)) {
                break;
            }
            return x->ops->estimate(s->p->cx, x, e->u.value, range.high, out);
        }
        range = form_step_back(nearest->ops[i], e->u.value->f64, range);
    }
    return ST_OK;
}

/* An exact search reads all codes, and this `share` of the rows. */
static void cost_exact(const Scan *s, double share, Match *m)
{
    const PlanSettings *c = s->p->settings;
    const double table = s->pages * c->seq_page_cost + s->rows * c->cpu_tuple_cost;
    m->cost.startup = m->cost.total = scan_unbounded_cost(s) + COST_RADIUS_START * c->cpu_operator_cost +
                                      table * (COST_RADIUS_INDEX + COST_RADIUS_ROW * share);
}

/* ---- the match ---- */

Status scan_match_nearest(Scan *s, uint32_t number, Match *m, bool *out_useful)
{
    ASSERT(s->relation->indexes[number].sections != NULL);
    enum { CURSOR_ROWS = 10 };
    const bool can_be_exact = serves(&s->relation->indexes[number], SEARCHES_RADIUS);
    const bool is_limited = s->order != NULL && s->order->limit >= 0 && !s->p->limit_is_guess;
    const bool is_cursor = s->p->plan->statement->n_places > 0 && can_be_exact;
    PhysicalNearest nearest = {0};
    double passing = 0;
    *out_useful =
        (can_be_exact && s->p->settings->enable_indexscan) || (is_limited && nearest_may_order(s->order->keys[0]));
    TRY(*out_useful ? scan_match_computed(s, number, m, out_useful) : ST_OK);
    TRY(*out_useful && (is_limited || is_cursor) ? match_order(s, m, &nearest) : ST_OK);
    const bool has_order = nearest.distance.n > 0;
    TRY(*out_useful && can_be_exact ? match_radius(s, m, &nearest) : ST_OK);
    *out_useful = nearest.distance.n > 0;
    if (!*out_useful) {
        return ST_OK;
    }
    nearest.may_be_approximate = has_order && is_limited && m->index->ops->is_approximate;
    TRY(fill_bounds(s, &nearest, &passing));
    m->part = m->predicate != NULL ? cost_selectivity(s->p, m->predicate, s->rows) : 1;
    m->n_sorted = has_order;
    m->ordered = has_order && s->order->n == 1;
    nearest.table_rows = s->rows;
    if (has_order && is_limited) {
        nearest.rows_wanted = s->order->limit;
        cost_nearest(s, passing, m);
    } else {
        nearest.rows_wanted = has_order ? CURSOR_ROWS : INFINITY;
        double share = CURSOR_ROWS / passing;
        TRY(has_order ? ST_OK : share_of_radius(s, m->index, &nearest, &share));
        cost_exact(s, share, m);
    }
    m->nearest = arena_copy(s->p->b.arena, &nearest, sizeof nearest);
    return m->nearest != NULL ? ST_OK : plan_nomem(s->p);
}
