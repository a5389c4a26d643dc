/*
 * plan/scan/scan_nearest.c: what an index can do for ORDER BY a distance with LIMIT.
 */
#include "plan/scan/scan_nearest.h"

#include <math.h>

#include "catalog/method/method.h"
#include "plan/scan/scan.h"

/* ---- the order ---- */

static bool is_fixed(const Expr *placed)
{
    return (placed->facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE)) == 0;
}

/* Sets io->distance if the first key of the order is a distance between key k of the index and a value. */
static Status match_key(const Scan *s, const Match *m, uint32_t k, PhysicalNearest *io)
{
    const Expr *order = s->order->keys[0];
    for (unsigned arg = 0; arg < 2 && io->distance.n == 0; arg++) {
        const IndexOperator *known = index_class_distance(m->index->sections->classes[k], order->u.call->call.fn, arg);
        PhysicalExprs placed = {0};
        bool is_key = false;
        TRY(known != NULL ? scan_is_method_key(s, m, k, order, arg, &is_key) : ST_OK);
        TRY(is_key ? place_exprs(s->p, &order, 1, &placed) : ST_OK);
        if (is_key && placed.exprs[0]->kind == EXPR_CALL && is_fixed(placed.exprs[0]->args[1 - arg])) {
            *io = (PhysicalNearest){.column = k,
                                    .strategy = known->strategy,
                                    .bounds = {placed.exprs[0]->args[1 - arg]},
                                    .distance = placed};
        }
    }
    return ST_OK;
}

/* ---- a greatest distance ---- */

static bool calls(const Expr *e, const char *src)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    return fn != NULL && fn == fn_by_oid(fn->oid) && strcmp(fn->src, src) == 0;
}

/* Knows `distance < x`, and `y - distance > x` as similarities are written. */
static Status match_ceiling(const Scan *s, const Expr *cond, PhysicalNearest *io, bool *out_found)
{
    const bool descends = calls(cond, "float8gt") || calls(cond, "float8ge");
    *out_found = false;
    if (!descends && !calls(cond, "float8lt") && !calls(cond, "float8le")) {
        return ST_OK;
    }
    const Expr *less = cond->args[descends], *more = cond->args[!descends];
    const bool subtracts = is_fixed(less) && calls(more, "float8mi");
    const Expr *ceiling = subtracts ? more->args[0] : more;
    TRY(is_fixed(ceiling)
            ? expr_equal(subtracts ? more->args[1] : less, io->distance.exprs[0], s->p->cx->err, out_found)
            : ST_OK);
    if (*out_found) {
        io->bounds[NEAREST_CEILING] = ceiling;
        io->bounds[NEAREST_SUBTRAHEND] = subtracts ? less : NULL;
    }
    return ST_OK;
}

static Status fill_bounds(const Scan *s, PhysicalNearest *io)
{
    static const ValueType number = {.oid = OID_INT8, .typmod = -1, .phys = P_I64};
    const Expr *null = NULL;
    bool found = false;
    for (uint32_t i = 0; i < s->conds->n && !found; i++) {
        TRY(match_ceiling(s, s->conds->v[i], io, &found));
    }
    TRY(expr_const(&s->p->b, &number, NULL, -1, &null));
    for (size_t i = 0; i < NEAREST_BOUNDS; i++) {
        io->bounds[i] = io->bounds[i] != NULL ? io->bounds[i] : null;
    }
    return ST_OK;
}

/* ---- the cost ---- */

/*
 * The search tries a few rows for each one that it gives, and more as the filter passes fewer. Its pages count as
 * sequential ones, since the costs of other scans leave out the distance of each row.
 */
static void cost_nearest(const Scan *s, Match *m)
{
    enum { TRIED_FOR_A_ROW = 3, MORE_ROWS = 10, START_OPERATIONS = 1000, OPERATIONS_FOR_A_LIST = 20 };
    const PlanSettings *c = s->p->settings;
    m->part = m->predicate != NULL ? cost_selectivity(s->p, m->predicate, s->rows) : 1;
    const double rows = fmax(s->rows_out, s->rows * m->part), row_cost = TRIED_FOR_A_ROW * c->cpu_tuple_cost;
    const double tried = fmin(rows, TRIED_FOR_A_ROW * (s->order->limit + MORE_ROWS) * rows / s->rows_out);
    m->cost.startup = scan_unbounded_cost(s) +
                      (START_OPERATIONS + OPERATIONS_FOR_A_LIST * sqrt(rows)) * c->cpu_operator_cost +
                      scan_page_fetches(s->pages, tried, 1) * c->seq_page_cost + tried * row_cost;
    m->cost.total = m->cost.startup + s->pages * c->seq_page_cost + s->rows * row_cost;
}

/* An order without NULLs is that of min(), which must not be approximate. As in PostgreSQL, a function call is exact too. */
Status scan_match_nearest(Scan *s, uint32_t number, Match *m, bool *out_useful)
{
    const PlanOrder *o = s->order;
    PhysicalNearest nearest = {0};
    *out_useful = o != NULL && o->limit >= 0 && (o->n == 1 || o->partial) && !o->no_nulls && !o->order[0].descending &&
                  !o->order[0].nulls_first && o->keys[0]->kind == EXPR_CALL && o->keys[0]->u.call->oper != 0;
    TRY(*out_useful ? scan_match_computed(s, number, m, out_useful) : ST_OK);
    for (uint32_t k = 0; *out_useful && k < m->index->n_keys; k++) {
        TRY(match_key(s, m, k, &nearest));
    }
    *out_useful = nearest.distance.n > 0;
    if (!*out_useful) {
        return ST_OK;
    }
    TRY(fill_bounds(s, &nearest));
    nearest.rows_wanted = o->limit;
    nearest.table_rows = s->rows;
    m->nearest = arena_copy(s->p->b.arena, &nearest, sizeof nearest);
    m->n_sorted = 1;
    m->ordered = o->n == 1;
    cost_nearest(s, m);
    return m->nearest != NULL ? ST_OK : plan_nomem(s->p);
}
