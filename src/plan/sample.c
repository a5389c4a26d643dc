/*
 * plan/sample.c: see sample.h.
 *
 * The values may be of rows that the reader must not see. So they go only to built-in functions that do not ask the session, an error
 * about one of them is dropped, and what stands above a security barrier gets no sample.
 */
#include "plan/sample.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "expr/fold.h"
#include "plan/box_condition.h"
#include "plan/facts.h"
#include "types/search/search.h"

enum { ROWS_MIN = 1000, COMMON_MAX = 100, BOUNDS_MAX = 101, VALUES_MAX = 1 + COMMON_MAX + BOUNDS_MAX };
enum { BOUNDS_TELLING = 50, SCRATCH_BYTES = 8192 };

/* ---- which expressions ---- */

typedef struct Inspection {
    const Registry *registry;
    const Expr *column;
    bool suits;
} Inspection;

/* Parsing a hundred documents would take longer than most searches. */
static bool call_suits(const Registry *registry, const Expr *e)
{
    const FnCall *call = &e->u.call->call;
    return (call->fn == NULL || (!(call->fn->flags & FN_USER) && call->fn->parallel == 's')) &&
           (call->def == NULL || !registry_kernel_is_added(registry, call->def)) && e->type.oid != OID_TSVECTOR;
}

/* Clears `suits` unless the node can be evaluated on a sample of one column, and notes that column. */
static ExprVisit inspect(void *arg, const Expr *e)
{
    Inspection *x = arg;
    switch ((ExprKind)e->kind) {
    case EXPR_COLUMN:
        x->suits &= x->column == NULL || x->column->u.column == e->u.column;
        x->column = e;
        break;
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_ANY_ALL:
    case EXPR_SUBSCRIPT: x->suits &= e->u.call == NULL || call_suits(x->registry, e); break;
    case EXPR_CONST:
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
    case EXPR_CASE:
    case EXPR_COALESCE:
    case EXPR_COLLATE: break;
    default: x->suits = false; break;
    }
    return x->suits ? EXPR_DESCEND : EXPR_STOP;
}

/* A search for the boxes of a column that meet that of a constant: the column; otherwise NULL. */
static const Expr *searched_column(const Expr *e)
{
    bool is_search = box_condition_meets(e);
    const Expr *column = is_search ? e->args[expr_is_const(e->args[0])] : NULL;
    for (uint32_t i = 0; is_search && i < e->nargs; i++) {
        const Expr *arg = e->args[i];
        is_search =
            i == expr_is_const(e->args[0]) ? arg->kind == EXPR_COLUMN : expr_is_const(arg) && arg->u.value != NULL;
    }
    return is_search ? column : NULL;
}

/* The one column that the expression is computed from; NULL: there is none, or the expression may not be evaluated here. */
static const Expr *only_column(const Planner *p, const Expr *e)
{
    const Expr *searched = searched_column(e);
    if (searched != NULL) {
        return searched;
    }
    const unsigned harmless = EXPR_HAS_LEAK | EXPR_HAS_STABLE;
    Inspection x = {.registry = p->b.registry, .suits = e->nargs > 0 && (e->facts & ~harmless) == EXPR_HAS_COLUMN};
    Error too_deep;
    err_clear(&too_deep);
    return x.suits && expr_walk(e, inspect, &x, &too_deep) == ST_OK && x.suits ? x.column : NULL;
}

/* ---- the values ---- */

/* Row 0 is NULL. The common values follow, and then the bounds, which stand for all other values. */
typedef struct Values {
    Chunk rows;
    double weights[VALUES_MAX];
    uint32_t first_bound;
    double bound_weight;
} Values;

static void add_value(Values *v, const ArrayView *from, uint32_t i, double weight)
{
    array_element(from, i, vec_at(&v->rows.columns[0], v->rows.count));
    v->weights[v->rows.count++] = weight;
}

/* The bounds of integers often lie at equal distances, and would all agree on a remainder or on a bit. */
static bool has_sample(const Facts *f, const ValueType *type)
{
    const bool is_integer = type->oid == OID_INT2 || type->oid == OID_INT4 || type->oid == OID_INT8;
    if (f->histogram.n > 0) {
        return !is_integer && f->histogram.elem == type->oid;
    }
    return f->common.n > 0 && f->common.elem == type->oid;
}

static void fill_values(const Facts *f, Values *v)
{
    const uint32_t n_bounds = MIN(f->histogram.n, BOUNDS_MAX);
    double rest = 1 - f->nulls;
    memset(vec_at(&v->rows.columns[0], 0), 0, phys_bytes((PhysType)v->rows.columns[0].phys));
    vec_set_null(&v->rows.columns[0], 0);
    v->weights[v->rows.count++] = f->nulls;
    for (uint32_t i = 0; i < f->common.n && i < COMMON_MAX; i++) {
        add_value(v, &f->common, i, facts_common_fraction(f, i));
        rest -= facts_common_fraction(f, i);
    }
    v->first_bound = v->rows.count;
    v->bound_weight = facts_fraction(rest) / fmax(1, n_bounds);
    for (uint32_t i = 0; i < n_bounds; i++) {
        add_value(v, &f->histogram, (uint32_t)((uint64_t)i * f->histogram.n / n_bounds), v->bound_weight);
    }
}

/* ---- what the results say ---- */

/* A single bound that passes may be chance. */
static void weigh_truth(const Values *v, const Vector *results, Sampled *out)
{
    uint32_t bounds = 0;
    for (uint32_t i = 0; i < v->rows.count; i++) {
        const bool holds = !vec_is_null(results, i) && *(const uint8_t *)vec_at(results, i) != 0;
        out->holds += holds && i < v->first_bound ? v->weights[i] : 0;
        bounds += holds && i >= v->first_bound;
    }
    out->holds += bounds > 1 ? bounds * v->bound_weight : 0;
    out->unseen = bounds > 1 ? 0 : v->bound_weight;
}

/*
 * Estimates the expression's number of distinct values. Those that the sample lacks follow from those that it has once
 * and twice (Chao, Scand. J. Statist. 11, 1984).
 */
static double count_distinct(const Values *v, const Expr *e, const Vector *results, const Facts *f)
{
    uint64_t hashes[VALUES_MAX];
    double seen = 0, once = 0, twice = 0;
    type_hash(&e->type, results, NULL, v->rows.count, false, hashes);
    for (uint32_t i = 1; i < v->rows.count; i++) {
        uint32_t before = 0, all = 0;
        for (uint32_t k = 1; k < v->rows.count; k++) {
            all += hashes[k] == hashes[i];
            before += hashes[k] == hashes[i] && k < i;
        }
        seen += before == 0;
        once += i >= v->first_bound && all == 1;
        twice += i >= v->first_bound && all == 2 && before == 0;
    }
    /* Bounds are in order, so those of numbers and times also differ where the expression rounds them. */
    const bool is_like_column =
        once >= BOUNDS_TELLING && once == v->rows.count - v->first_bound && v->rows.columns[0].phys == P_STR;
    return is_like_column ? f->distinct : fmin(f->distinct, seen + once * (once - 1) / (2 * twice + 2));
}

typedef struct Run {
    Arena arena;
    Values values;
    ExprEnv env;
    ExprState *state;
} Run;

/* `arg` is the column in the representation that statistics have. */
static Status put_plain_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    *out = e;
    return e->kind == EXPR_COLUMN ? expr_rep(b, arg, &e->type, out) : ST_OK;
}

static Status evaluate(const Planner *p, const Expr *e, const Expr *column, const Facts *f, Run *run, Sampled *out)
{
    const ExprBuilder b = {p->cx, &run->arena, p->b.registry};
    const ValueType type = column->type.phys == P_STR ? column->type : value_type_of(column->type.oid);
    const ExprLayout layout = {&column->u.column, &type, 1};
    const ExprProgram *program;
    const Vector *results;
    const Expr *plain;
    TRY(expr_column(&b, column->u.column, &type, -1, &plain));
    TRY(expr_rewrite(&b, e, put_plain_column, (void *)(uintptr_t)plain, &e));
    TRY(expr_compile(p->cx, &run->arena, &e, 1, &layout, &program));
    TRY(expr_state_new(p->cx, program, &run->env, VALUES_MAX, &run->arena, &run->state));
    TRY(chunk_init(&run->values.rows, &type, 1, VALUES_MAX, &run->arena) ? ST_OK : plan_nomem(p));
    fill_values(f, &run->values);
    TRY(expr_eval(run->state, &run->values.rows, NULL, run->values.rows.count, &results));
    if (e->type.oid == OID_BOOL) {
        weigh_truth(&run->values, results, out);
    }
    out->distinct = e->type.oid == OID_BOOL ? 2 : count_distinct(&run->values, e, results, f);
    out->is_known = true;
    return ST_OK;
}

/*
 * Estimates a spatial condition by comparing only the bounding boxes of the sample, since the function itself may take
 * far longer. The box of a long value on a globe is costly too, so fewer of those are tested.
 */
static Status evaluate_boxes(const Planner *p, const Expr *e, const Expr *column, const Facts *f, Run *run,
                             Sampled *out)
{
    enum { GLOBE_BYTES_FOR_A_STEP = 64, STEP_MAX = 8 };
    const BoxClass *class = box_class_of(column->type.oid)->boxes;
    const Expr *query = e->args[e->args[0] == column];
    FnCtx fx = {.cx = p->cx, .arena = &run->arena, .facts = run->env.facts};
    uint8_t meets[VALUES_MAX] = {0};
    Values *v = &run->values;
    Rect r, turns[BOX_TURNS_MAX];
    TRY(box_reach(class, &fx, query->type.oid, query->u.value, e->nargs > 2 ? e->args[2]->u.value->f64 : 0, &r));
    const unsigned n_turns = rect_exists(&r) ? box_turns(class, &r, turns) : 0;
    if (!chunk_init(&v->rows, &column->type, 1, VALUES_MAX, &run->arena)) {
        return plan_nomem(p);
    }
    fill_values(f, v);
    const uint32_t step =
        class->globe_radius != NULL ? (uint32_t)fmin(STEP_MAX, 1 + (double)f->s->width / GLOBE_BYTES_FOR_A_STEP) : 1;
    v->bound_weight *= step;
    for (uint32_t i = 1; i < v->rows.count; i += i < v->first_bound ? 1 : step) {
        TRY(class->rect(&fx, column->type.oid, vec_at(&v->rows.columns[0], i), &r));
        for (unsigned k = 0; k < n_turns; k++) {
            meets[i] |= rect_exists(&r) && rects_meet(&r, &turns[k]);
        }
    }
    weigh_truth(v, &(Vector){.phys = P_BOOL, .data = meets}, out);
    out->distinct = 2;
    out->is_known = true;
    return ST_OK;
}

static void take_sample(const Planner *p, const Expr *e, const Expr *column, Sampled *out)
{
    COUNT_PATH(plan_expression_sampled);
    const Facts f = facts_of(p, column, 1, true);
    if (!has_sample(&f, &column->type) || *p->failed != ST_OK) {
        return;
    }
    Run run = {.env.facts = p->statistics->facts};
    arena_init(&run.arena, p->cx->budget, SCRATCH_BYTES);
    const Status st = (searched_column(e) != NULL ? evaluate_boxes : evaluate)(p, e, column, &f, &run, out);
    expr_state_free(run.state);
    arena_done(&run.arena);
    if (expr_status_is_external(st)) {
        *p->failed = st;
    } else if (st != ST_OK) {
        err_clear(p->cx->err);
    }
}

const Sampled *sample_of(const Planner *p, const Expr *e, double rows)
{
    Samples *all = p->samples;
    int16_t attribute;
    const bool may = rows >= plan_threshold(p, ROWS_MIN) && p->statistics != NULL && p->statistics->facts != NULL;
    const Expr *column = may ? only_column(p, e) : NULL;
    const CatRelation *table = column != NULL ? cost_table(p, column, &attribute) : NULL;
    if (table == NULL || cost_is_hidden(p, column->u.column) || !type_is_hashable(e->type.oid)) {
        return NULL;
    }
    Sampled *s = all->v;
    while (s < all->v + all->n && (s->hash != e->hash || s->table != table->oid)) {
        s++;
    }
    if (s == all->v + all->n) {
        all->were_missed |= all->n < SAMPLES_MAX;
        if (all->are_put_off || all->n == SAMPLES_MAX) {
            return NULL;
        }
        all->v[all->n++] = (Sampled){.hash = e->hash, .table = table->oid};
        take_sample(p, e, column, s);
    }
    return s->is_known ? s : NULL;
}
